package artifact_test

import (
	"archive/tar"
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/image/artifact"
	"github.com/clustervision/luna/test/imagetest"
)

// Holes of 8 TiB are not read. Otherwise the test would need hours.
func TestHolesNeedNoCPUTime(t *testing.T) {
	tree, dest := t.TempDir(), t.TempDir()
	const size = 8 << 40
	pieces := map[int64]string{0: "start", size - 3: "end"}
	for i := range int64(1000) {
		pieces[size/1000*i+i*4096] = "piece"
	}
	imagetest.Sparse(t, filepath.Join(tree, "pieces"), size, pieces)
	imagetest.Sparse(t, filepath.Join(tree, "hole"), size, nil)
	imagetest.Sparse(t, filepath.Join(tree, "hole-at-the-end"), size, map[int64]string{5000: "x"})
	must(t, os.WriteFile(filepath.Join(tree, "last"), []byte("what follows"), 0o644))

	encoded, packed := imagetest.Pack(t, tree)
	unpacked, err := artifact.Unpack(t.Context(), bytes.NewReader(encoded), dest, artifact.UnpackOptions{Unprivileged: true})
	must(t, err)
	if packed != unpacked || packed.Unpacked != int64(len(pieces)+1)*4096+int64(len("what follows")) {
		t.Errorf("packed %+v, unpacked %+v", packed, unpacked)
	}
	imagetest.SameTree(t, tree, dest)
}

// ramfs reports no holes, as NFS before version 4.2.
func TestUnreportedHoles(t *testing.T) {
	needRoot(t)
	tree, dest := t.TempDir(), t.TempDir()
	must(t, unix.Mount("ramfs", tree, "ramfs", 0, ""))
	t.Cleanup(func() { must(t, unix.Unmount(tree, 0)) })
	imagetest.Sparse(t, filepath.Join(tree, "file"), 80<<20, map[int64]string{10 << 20: "data"})
	encoded, packed := imagetest.Pack(t, tree)
	_, err := artifact.Unpack(t.Context(), bytes.NewReader(encoded), dest, artifact.UnpackOptions{})
	must(t, err)
	var st unix.Stat_t
	must(t, unix.Stat(filepath.Join(dest, "file"), &st))
	if packed.Unpacked != 4096 || st.Size != 80<<20 || st.Blocks*512 > 1<<20 {
		t.Errorf("packed %d bytes, unpacked a file of %d bytes on %d blocks", packed.Unpacked, st.Size, st.Blocks)
	}
}

// sparseTar returns a tar with a sparse file and a normal file.
func sparseTar(t *testing.T, version string, size int64, sparseMap string, data int) []byte {
	t.Helper()
	var b bytes.Buffer
	major, minor, _ := strings.Cut(version, ".")
	content := sparseMap + strings.Repeat("\x00", -len(sparseMap)&511) + strings.Repeat("d", data)
	var pax string
	for _, r := range []string{"GNU.sparse.major=" + major, "GNU.sparse.minor=" + minor, "GNU.sparse.name=file", "GNU.sparse.realsize=" + strconv.FormatInt(size, 10)} {
		pax += fmt.Sprintf("%d %s\n", len(r)+4, r) // all have two digits
	}
	for _, part := range []struct {
		kind    byte
		content string
	}{{'x', pax}, {tar.TypeReg, content}, {tar.TypeReg, "next"}} {
		// tar.Writer cannot write these types, so the type of the header is changed.
		hdr := &bytes.Buffer{}
		must(t, tar.NewWriter(hdr).WriteHeader(&tar.Header{Typeflag: tar.TypeReg, Name: "next", Mode: 0o644, Size: int64(len(part.content)), Format: tar.FormatUSTAR}))
		block := hdr.Bytes()
		block[156] = part.kind
		copy(block[148:], "        ")
		sum := 0
		for _, c := range block {
			sum += int(c)
		}
		copy(block[148:], fmt.Sprintf("%06o\x00 ", sum))
		b.Write(block)
		b.WriteString(part.content + strings.Repeat("\x00", -len(part.content)&511))
	}
	b.Write(make([]byte, 1024))
	return b.Bytes()
}

func TestUnpackChecksTheMapOfASparseFile(t *testing.T) {
	const eib = 1 << 60
	tests := map[string]struct {
		version string
		size    int64
		text    string
		data    int
		want    string // "": the file is data, zeros, data, zeros
	}{
		"right":             {"1.0", 20000, "3\n0\n10\n8192\n20\n20000\n0\n", 30, ""},
		"nothing after it":  {"1.0", 20000, "2\n0\n10\n8192\n20\n", 30, ""},
		"overlapping":       {"1.0", 20000, "2\n0\n10\n5\n20\n", 30, "artifact is corrupt"},
		"backwards":         {"1.0", 20000, "2\n8192\n10\n0\n20\n", 30, "artifact is corrupt"},
		"behind the end":    {"1.0", 20000, "2\n0\n10\n19990\n20\n", 30, "artifact is corrupt"},
		"negative":          {"1.0", 20000, "2\n0\n10\n8192\n-20\n", 30, "artifact is corrupt"},
		"overflow":          {"1.0", 20000, "2\n0\n10\n9223372036854775807\n20\n", 30, "artifact is corrupt"},
		"more than it says": {"1.0", 20000, "1\n0\n10\n8192\n20\n", 30, "artifact is corrupt"},
		"endless":           {"1.0", 20000, "900000000\n" + strings.Repeat("0\n0\n", 1<<20), 0, "artifact is corrupt"},
		"less data":         {"1.0", 1 << 42, "1\n0\n1099511627776\n", 30, "artifact is corrupt"},
		"no file system":    {"1.0", eib, "1\n0\n30\n", 30, "file: create a sparse file of 1152921504606846976 bytes: file too large"},
		"an older format":   {"0.1", eib, "", 0, "artifact is corrupt"},
		"a newer format":    {"1.1", eib, "1\n0\n30\n", 30, "artifact is corrupt"},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			dest := t.TempDir()
			if strings.HasSuffix(tt.want, "file too large") { // for ext4, but not for XFS or a tmpfs
				dest, _ = disk(t, 8)
			}
			encoded := artifactOf(t, sparseTar(t, tt.version, tt.size, tt.text, tt.data))
			_, err := artifact.Unpack(t.Context(), bytes.NewReader(encoded), dest, artifact.UnpackOptions{Unprivileged: true})
			if tt.want != "" {
				if err == nil || !strings.Contains(err.Error(), tt.want) {
					t.Errorf("got %v, want %q", err, tt.want)
				}
				return
			}
			must(t, err)
			want := make([]byte, tt.size)
			copy(want, strings.Repeat("d", 10))
			copy(want[8192:], strings.Repeat("d", 20))
			got, err := os.ReadFile(filepath.Join(dest, "file"))
			must(t, err)
			if !bytes.Equal(got, want) {
				t.Error("the content is wrong")
			}
			if next, err := os.ReadFile(filepath.Join(dest, "next")); string(next) != "next" || err != nil {
				t.Errorf("the file after it: %q, %v", next, err)
			}
		})
	}
}

// The headers of one entry must not fill the memory.
func TestUnpackLimitsHeaders(t *testing.T) {
	one := sparseTar(t, "1.0", 1, "1\n0\n1\n", 1)[:1024] // 'x' and its records
	r, w := io.Pipe()
	go func() { _, _ = w.Write(artifactOf(t, bytes.Repeat(one, 20<<10))); w.Close() }()
	_, err := artifact.Unpack(t.Context(), r, t.TempDir(), artifact.UnpackOptions{Unprivileged: true})
	if err == nil || !strings.Contains(err.Error(), "a header is too long") {
		t.Errorf("got %v", err)
	}
}
