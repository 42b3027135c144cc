package artifact

import (
	"os"
	"path/filepath"
	"testing"
)

func TestHasOldTrailer(t *testing.T) {
	for end, want := range map[string]bool{"\x5e\x2a\x4d\x18\x08\x00\x00\x00tar size": true, string(trailer): false, "": false} {
		path := filepath.Join(t.TempDir(), "artifact")
		if err := os.WriteFile(path, []byte("some frames"+end), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := HasOldTrailer(path); got != want {
			t.Errorf("%q: got %t", end, got)
		}
	}
}
