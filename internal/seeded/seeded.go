// Package seeded gives the property tests of a package a fixed seed, so every run tests the same cases. In the soak,
// the seed is random. RAPID_SEED and -rapid.seed select another seed. Only tests import the package.
package seeded

import (
	"flag"
	"os"
	"strconv"
	"testing"

	_ "pgregory.net/rapid" // defines the flag

	"github.com/clustervision/luna/internal/soak"
)

func init() {
	if os.Getenv("RAPID_SEED") != "" {
		return
	}
	const fixed, random = 1, 0
	if err := flag.Set("rapid.seed", strconv.Itoa(soak.Size(fixed, random))); err != nil {
		panic(err)
	}
}

// Halve gives a test half of the usual number of cases outside the soak. The test must not be parallel.
func Halve(tb testing.TB) {
	tb.Helper()
	checks := flag.Lookup("rapid.checks").Value
	set := func(count int) {
		if err := checks.Set(strconv.Itoa(count)); err != nil {
			tb.Fatal(err)
		}
	}
	usual := checks.(flag.Getter).Get().(int)
	set(soak.Rounds((usual+1)/2, usual))
	tb.Cleanup(func() { set(usual) })
}
