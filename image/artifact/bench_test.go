package artifact_test

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/image/artifact"
	"github.com/clustervision/luna/test/imagetest"
)

func shell(b *testing.B, command string, args ...string) {
	b.Helper()
	if out, err := exec.Command("sh", append([]string{"-c", command, "sh"}, args...)...).CombinedOutput(); err != nil {
		b.Fatalf("%s: %v\n%s", command, err, out)
	}
}

func BenchmarkPack(b *testing.B) {
	tree := imagetest.BenchTree(b)
	out := filepath.Join(b.TempDir(), "peer")
	var sum artifact.Summary
	imagetest.Measure(b, func() {
		f, err := os.Create(out + ".ours")
		must(b, err)
		sum, err = artifact.Pack(b.Context(), tree, f, nil)
		must(b, err)
		must(b, f.Close())
	}, func() {
		shell(b, `tar -c -C "$1" --one-file-system --numeric-owner --xattrs --acls --sort=name . | zstd -q -3 -T0 -o "$2" -f`, tree, out)
	})
	info, err := os.Stat(out)
	must(b, err)
	b.ReportMetric(float64(sum.Packed)/float64(info.Size()), "size-ratio")
}

func BenchmarkUnpack(b *testing.B) {
	encoded := filepath.Join(b.TempDir(), "artifact")
	f, err := os.Create(encoded)
	must(b, err)
	_, err = artifact.Pack(b.Context(), imagetest.BenchTree(b), f, nil)
	must(b, err)
	dest := b.TempDir()
	must(b, unix.Mount("tmpfs", dest, "tmpfs", 0, ""))
	b.Cleanup(func() { must(b, unix.Unmount(dest, 0)) })
	fresh := func() string {
		dir := filepath.Join(dest, "tree")
		must(b, os.RemoveAll(dir)) // in the time of both
		must(b, os.Mkdir(dir, 0o755))
		return dir
	}
	imagetest.Measure(b, func() {
		_, err := f.Seek(0, io.SeekStart)
		must(b, err)
		_, err = artifact.Unpack(b.Context(), f, fresh(), artifact.UnpackOptions{})
		must(b, err)
	}, func() {
		shell(b, `zstd -dcq "$1" | tar -x -C "$2" --numeric-owner --xattrs --acls`, encoded, fresh())
	})
	must(b, f.Close())
}
