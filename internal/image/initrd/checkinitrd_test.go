package initrd

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cavaliergopher/cpio"
)

func TestInitrdWithoutRequiredFile(t *testing.T) {
	for _, missing := range []string{"", "init", "etc/initrd-release", "usr/bin/luna-install"} {
		var initrd bytes.Buffer
		var err error
		w, dir := cpio.NewWriter(&initrd), t.TempDir()
		for _, name := range []string{"etc", "usr", "usr/bin"} {
			err = errors.Join(err, w.WriteHeader(&cpio.Header{Name: name, Mode: cpio.TypeDir | 0o755}))
		}
		for _, name := range []string{"init", "etc/initrd-release", "usr/bin/luna-install"} {
			if name != missing {
				err = errors.Join(err, w.WriteHeader(&cpio.Header{Name: name, Mode: cpio.TypeReg | 0o755}))
			}
		}
		if err := errors.Join(err, w.Close(), os.WriteFile(filepath.Join(dir, "initrd"), initrd.Bytes(), 0o600)); err != nil {
			t.Fatal(err)
		}
		err = checkInitrd(dir, "initrd", filepath.Join(dir, "unpacked"))
		if (err == nil) != (missing == "") || err != nil && !strings.Contains(err.Error(), "without /"+missing+",") {
			t.Errorf("without %q: %v", missing, err)
		}
	}
}
