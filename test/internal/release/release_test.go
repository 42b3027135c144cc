package release

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"testing"
)

const advice = "A released format never changes: restore the file, and raise inventory.FormatVersion"

// unreleased matches the samples of the formats 3 to 7, which no release has stored.
var unreleased = regexp.MustCompile(`^(fsm/testdata/v|inventory/testdata/format)[3-7]\.`)

// TestSamplesOfReleasesStay verifies that the samples in the commit of each release still exist, with the same bytes. The tests
// of the formats would accept a changed format together with samples that were recorded again.
func TestSamplesOfReleasesStay(t *testing.T) {
	present := os.DirFS(Root(t))
	Each(t, func(t *testing.T, r Release) {
		released := os.DirFS(Source(t, r.Commit))
		var files []string
		for _, pattern := range []string{"fsm/testdata/v*", "inventory/testdata/format*", "test/upgrade/testdata/*/*"} {
			matches, err := fs.Glob(released, pattern)
			if err != nil {
				t.Fatal(err)
			}
			files = append(files, matches...)
		}
		if len(files) == 0 {
			t.Fatal("the release has no samples")
		}
		for _, file := range files {
			if !unreleased.MatchString(file) && checksum(t, present, file) != checksum(t, released, file) {
				t.Errorf("%s differs from the file in the release. %s", file, advice)
			}
		}
	})
}

// laterSamples has the SHA-256 checksums of the logs that the code of a release has recorded, but that its commit lacks.
var laterSamples = map[string]string{
	"fsm/testdata/v9.later.zst":   "f0bf194c68314051b04671cd559bb22605748b80bdd63820b683383f2908ec41",
	"fsm/testdata/v9.objects.zst": "020b845cc2d139ff836838cf832f50495f1f97c38a053bf25f06427b88c34bbf",
}

// TestLaterSamplesStay is TestSamplesOfReleasesStay for laterSamples.
func TestLaterSamplesStay(t *testing.T) {
	for file, want := range laterSamples {
		if got := checksum(t, os.DirFS(Root(t)), file); got != want {
			t.Errorf("%s has the checksum %s, want %s. %s", file, got, want, advice)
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
