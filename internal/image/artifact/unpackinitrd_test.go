package artifact_test

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/cavaliergopher/cpio"

	"github.com/clustervision/luna/internal/image/artifact"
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
