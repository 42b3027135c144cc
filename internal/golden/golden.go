// Package golden compares the output of tests with files. The package defines the flag -update, so only tests import it.
package golden

import (
	"flag"
	"os"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// Update is true if tests must write their golden files.
var Update = flag.Bool("update", false, "rewrite the golden files")

// Check compares got with a file. With -update, Check writes the file first.
func Check[Text string | []byte](tb testing.TB, path string, got Text) {
	tb.Helper()
	if *Update {
		if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
			tb.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		tb.Fatalf("%v: run the test with -update, and check the new file", err)
	}
	if diff := cmp.Diff(string(want), string(got)); diff != "" {
		tb.Errorf("%s differs; -update rewrites the file (-want +got):\n%s", path, diff)
	}
}
