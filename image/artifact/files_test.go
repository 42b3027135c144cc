package artifact_test

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/image/artifact"
	"github.com/clustervision/luna/test/imagetest"
)

func TestReadFilesFindsEachDifference(t *testing.T) {
	tree := imagetest.EveryKind(t)
	read := func() map[string]artifact.FileState {
		packed, summary := imagetest.Pack(t, tree)
		files, err := artifact.ReadFiles(t.Context(), bytes.NewReader(packed))
		imagetest.Must(t, err)
		if int64(len(files)) != summary.Files {
			t.Errorf("read %d files of %d", len(files), summary.Files)
		}
		return files
	}
	in := func(name string) string { return filepath.Join(tree, name) }
	overwrite := func(name string, offset int64) {
		f, err := os.OpenFile(in(name), os.O_WRONLY, 0)
		imagetest.Must(t, err)
		defer f.Close()
		_, err = f.WriteAt([]byte("!"), offset)
		imagetest.Must(t, err)
	}
	before := read()
	overwrite("a/b/big", 9_000_000)
	overwrite("a/sparse", 10<<20)
	imagetest.Must(t, os.Truncate(in("a/all-hole"), 4<<20))
	imagetest.Must(t, os.Chtimes(in("a/zeros"), time.Now(), time.Now()))
	imagetest.Must(t, os.Remove(in("a/b/hard"))) // another name of the file becomes the first one
	imagetest.Must(t, unix.Chmod(in("usr/bin/su"), 0o755))
	imagetest.Must(t, os.Chown(in("old"), 0, 7))
	imagetest.Run(t, "ln", "-sfn", "elsewhere", in("a/longlink"))
	imagetest.Run(t, "setfacl", "-m", "u:1002:r", in("acl"))
	imagetest.Run(t, "sh", "-ec", `cd "$0"; rmdir empty; touch empty; rm shared/disk; mknod -m 664 shared/disk b 8 0`, tree)

	got := map[string]string{}
	for name, now := range read() {
		if now != before[name] {
			got[name] = strings.Join(before[name].Differences(now), ",")
		}
	}
	want := map[string]string{
		"/a/b/big": "content", "/a/sparse": "content", "/shared/sparse-hard": "content", "/a/all-hole": "content", "/shared/disk": "content",
		"/usr/bin/su": "mode", "/old": "owner", "/a/longlink": "link", "/acl": "attributes", "/empty": "type",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestReadFilesRefusesTruncatedArtifact(t *testing.T) {
	packed, _ := imagetest.Pack(t, imagetest.Plant(t, "a", "b"))
	for _, size := range []int{0, len(packed) / 2, len(packed) - 8} {
		if _, err := artifact.ReadFiles(t.Context(), bytes.NewReader(packed[:size])); err == nil {
			t.Errorf("%d of %d bytes give no error", size, len(packed))
		}
	}
}
