package oci

import (
	"archive/tar"
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/test/imagetest"
)

var must, run, needRoot = imagetest.Must, imagetest.Run, imagetest.NeedRoot

// unpack imports a source into a new directory.
func unpack(t *testing.T, source string, o Options) (tree, digest string, err error) {
	t.Helper()
	s, err := Parse(source)
	if err != nil {
		return "", "", err
	}
	o.Scratch, tree = t.TempDir(), t.TempDir()
	image, err := Open(t.Context(), s, o)
	if err != nil {
		return "", "", err
	}
	defer image.Close()
	var done, total int64
	err = image.Unpack(t.Context(), tree, func(d, t int64) { done, total = d, t })
	if err == nil && (done != total || total == 0) {
		t.Errorf("the last progress is %d of %d", done, total)
	}
	return tree, image.Digest, err
}

func mustUnpack(t *testing.T, source string, o Options) (tree, digest string) {
	t.Helper()
	tree, digest, err := unpack(t, source, o)
	if err != nil {
		t.Fatalf("%s: %v", source, err)
	}
	return tree, digest
}

// refused verifies that an import fails with the words.
func refused(t *testing.T, source string, o Options, words string) {
	t.Helper()
	if _, _, err := unpack(t, source, o); err == nil || !strings.Contains(err.Error(), words) {
		t.Errorf("%s: want an error with %q, got %v", source, words, err)
	}
}

// tarOf writes a tar file. An entry is "directory/", "file=content", "link -> target" or "hard link => target".
func tarOf(t *testing.T, entries ...string) string {
	t.Helper()
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for i, e := range entries {
		hdr, content := &tar.Header{Mode: 0o750, Uid: i, ModTime: time.Unix(int64(1e9+len(e)), 0)}, ""
		var is bool
		if hdr.Name, hdr.Linkname, is = strings.Cut(e, " -> "); is {
			hdr.Typeflag = tar.TypeSymlink
		} else if hdr.Name, hdr.Linkname, is = strings.Cut(e, " => "); is {
			hdr.Typeflag = tar.TypeLink
		} else if hdr.Name, content, _ = strings.Cut(e, "="); strings.HasSuffix(hdr.Name, "/") {
			hdr.Typeflag = tar.TypeDir
		}
		hdr.Size = int64(len(content))
		must(t, w.WriteHeader(hdr))
		_, err := w.Write([]byte(content))
		must(t, err)
	}
	must(t, w.Close())
	file := filepath.Join(t.TempDir(), "layer.tar")
	must(t, os.WriteFile(file, b.Bytes(), 0o600))
	return file
}

// layoutOf creates an OCI layout with the image "v1".
func layoutOf(t *testing.T, layers ...string) string {
	t.Helper()
	needRoot(t, "umoci", "skopeo")
	dir := filepath.Join(t.TempDir(), "layout")
	run(t, "umoci", "init", "--layout", dir)
	run(t, "umoci", "new", "--image", dir+":v1")
	for _, l := range layers {
		run(t, "umoci", "raw", "add-layer", "--image", dir+":v1", l)
	}
	return dir
}

func skopeo(t *testing.T, args ...string) string {
	t.Helper()
	return strings.TrimSpace(run(t, "skopeo", append([]string{"--insecure-policy"}, args...)...))
}

func read(t *testing.T, elements ...string) string {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(elements...))
	must(t, err)
	return string(b)
}
