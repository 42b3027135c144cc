package release

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"testing"
)

const advice = "A released format never changes: restore the file, and raise inventory.FormatVersion"

// TestSamplesOfReleasesStay verifies that the samples of all releases have the same bytes as in the commit of the newest one. The
// tests of the formats would accept a changed format together with samples that were recorded again.
func TestSamplesOfReleasesStay(t *testing.T) {
	present := os.DirFS(Root(t))
	released := os.DirFS(Source(t, Newest().Commit))
	patterns := []string{"test/upgrade/testdata/*/*"}
	for _, r := range All {
		patterns = append(patterns, fmt.Sprintf("fsm/testdata/v%d.*", r.Format), fmt.Sprintf("inventory/testdata/format%d.*", r.Format))
	}
	for _, pattern := range patterns {
		files, err := fs.Glob(released, pattern)
		if err != nil || len(files) == 0 {
			t.Fatalf("the release has no samples %s: %v", pattern, err)
		}
		for _, file := range files {
			if checksum(t, present, file) != checksum(t, released, file) {
				t.Errorf("%s differs from the file in the release. %s", file, advice)
			}
		}
	}
}

func checksum(t *testing.T, source fs.FS, file string) string {
	t.Helper()
	content, err := fs.ReadFile(source, file)
	if err != nil {
		t.Fatalf("%v. %s", err, advice)
	}
	return fmt.Sprintf("%x", sha256.Sum256(content))
}
