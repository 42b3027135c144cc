package initrd

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/cavaliergopher/cpio"
	"github.com/klauspost/compress/zstd"
)

// archiveWithout returns an archive with the required files, except one.
func archiveWithout(t *testing.T, missing string) []byte {
	t.Helper()
	var archive bytes.Buffer
	var err error
	w := cpio.NewWriter(&archive)
	for _, name := range []string{"etc"} {
		err = errors.Join(err, w.WriteHeader(&cpio.Header{Name: name, Mode: cpio.TypeDir | 0o755}))
	}
	for _, name := range []string{"init", "etc/initrd-release"} {
		if name != missing {
			err = errors.Join(err, w.WriteHeader(&cpio.Header{Name: name, Mode: cpio.TypeReg | 0o755}))
		}
	}
	if err := errors.Join(err, w.Close()); err != nil {
		t.Fatal(err)
	}
	return archive.Bytes()
}

// finish returns the initrd that Luna makes of a result of dracut.
func finish(t *testing.T, result []byte, compressor string) ([]byte, error) {
	t.Helper()
	work, out := t.TempDir(), t.TempDir()
	dir := filepath.Join(work, upperDir, buildDir)
	if err := errors.Join(os.MkdirAll(dir, 0o700), os.WriteFile(filepath.Join(dir, "initrd"), result, 0o600)); err != nil {
		t.Fatal(err)
	}
	if err := finishInitrd(nil, work, compressor, filepath.Join(out, "initrd")); err != nil {
		if left, _ := os.ReadDir(out); len(left) > 0 {
			t.Errorf("a failure has left %v", left)
		}
		return nil, err
	}
	return os.ReadFile(filepath.Join(out, "initrd"))
}

func TestInitrdWithoutRequiredFile(t *testing.T) {
	for _, missing := range []string{"", "init", "etc/initrd-release"} {
		_, err := finish(t, archiveWithout(t, missing), noCompressor)
		if (err == nil) != (missing == "") || err != nil && !strings.Contains(err.Error(), "without /"+missing+",") {
			t.Errorf("without %q: %v", missing, err)
		}
	}
}

// dracut 112 writes the modules, which are compressed already, into a plain archive before the compressed rest.
func TestPlainArchiveBeforeCompressedOne(t *testing.T) {
	mixed := slices.Concat(archiveWithout(t, "init"), zstd.EncodeTo(nil, archiveWithout(t, "")))
	if got, err := finish(t, mixed, "zstd"); err != nil || !bytes.Equal(got, mixed) {
		t.Errorf("the initrd is not the result of dracut: %v", err)
	}
	if _, err := finish(t, mixed, noCompressor); err == nil || !strings.Contains(err.Error(), "nested compression") {
		t.Errorf("an initrd that is compressed twice: %v", err)
	}
}
