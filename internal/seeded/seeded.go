// Package seeded gives the property tests of a package a fixed seed, so every run tests the same cases. In the soak,
// the seed is random. RAPID_SEED and -rapid.seed select another seed. Only tests import the package.
package seeded

import (
	"flag"
	"os"
	"strconv"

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
