package artifact_test

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/cavaliergopher/cpio"
	"github.com/klauspost/compress/zstd"

	"github.com/clustervision/luna/image/artifact"
)

// As in the kernel, a file in a later archive replaces the file with the same name.
func TestUnpackInitrdReplacesFiles(t *testing.T) {
	var archives bytes.Buffer
	for _, content := range []string{"the first", "second"} {
		w := cpio.NewWriter(&archives)
		must(t, w.WriteHeader(&cpio.Header{Name: "file", Mode: cpio.TypeReg | 0o644, Links: 1, Size: int64(len(content))}))
		_, err := io.WriteString(w, content)
		must(t, errors.Join(err, w.Close()))
	}
	dir := t.TempDir()
	must(t, artifact.UnpackInitrd(&archives, dir))
	if got, err := os.ReadFile(filepath.Join(dir, "file")); string(got) != "second" {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestUnpackInitrdAcceptsOnlyWhatLinuxUnpacks(t *testing.T) {
	var archive bytes.Buffer
	w := cpio.NewWriter(&archive)
	must(t, errors.Join(w.WriteHeader(&cpio.Header{Name: "file", Mode: cpio.TypeReg | 0o644, Links: 1}), w.Close()))
	plain := archive.Bytes()
	zst := func(parts ...[]byte) []byte { return zstd.EncodeTo(nil, slices.Concat(parts...)) }
	gz := func(parts ...[]byte) []byte {
		var out bytes.Buffer
		w := gzip.NewWriter(&out)
		_, err := w.Write(slices.Concat(parts...))
		must(t, errors.Join(err, w.Close()))
		return out.Bytes()
	}
	zeros := func(n int) []byte { return make([]byte, n) }
	for name, tt := range map[string]struct {
		initrd  []byte
		refusal string
	}{
		"padding":                    {slices.Concat(plain, zeros(8), plain, zeros(3)), ""},
		"plain and zstd":             {slices.Concat(plain, zeros(1), zst(plain)), ""},
		"two archives in gzip":       {gz(plain, zeros(4), plain, zeros(1)), ""},
		"zstd in gzip":               {gz(plain, zst(plain)), "nested compression"},
		"gzip in zstd":               {zst(gz(plain)), "nested compression"},
		"junk in gzip":               {gz(plain, []byte("x")), "more than cpio archives"},
		"junk at the end":            {slices.Concat(plain, []byte("x")), "unknown format"},
		"unaligned archive":          {slices.Concat(plain, zeros(2), plain), "multiple of four"},
		"unaligned archive, in zstd": {zst(zeros(1), plain), "multiple of four"},
	} {
		err := artifact.UnpackInitrd(bytes.NewReader(tt.initrd), t.TempDir())
		if (err == nil) != (tt.refusal == "") || err != nil && !strings.Contains(err.Error(), tt.refusal) {
			t.Errorf("%s: got %v, want the refusal %q", name, err, tt.refusal)
		}
	}
}
