// Package seeded gives the property tests of a package a fixed seed, so every run tests the same cases. With LUNA_SOAK,
// the seed is random. RAPID_SEED and -rapid.seed select another seed. Only tests import the package.
package seeded

import (
	"flag"
	"os"

	_ "pgregory.net/rapid" // defines the flag
)

func init() {
	if os.Getenv("LUNA_SOAK") == "" && os.Getenv("RAPID_SEED") == "" {
		if err := flag.Set("rapid.seed", "1"); err != nil {
			panic(err)
		}
	}
}
