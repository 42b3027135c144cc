package main

import (
	"cmp"
	"math/rand/v2"
	"os"
	"testing"
	"time"

	"github.com/clustervision/luna/test/internal/release"
	"github.com/clustervision/luna/test/lab/labtest"
)

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && programs[os.Args[1]] != nil {
		exit(runProgram(os.Args[1], os.Args[2:])) // a program of a run
	}
	os.Exit(m.Run())
}

// TestHeadKilled distributes a small image with the programs in this executable. One of two heads fails during the transfer.
func TestHeadKilled(t *testing.T) {
	labtest.RequireRoot(t)
	b := bench{nodeCount: 4, headCount: 2, imageSize: 2 << 20, rate: 10, dir: t.TempDir()}
	ctx := labtest.Context(t, time.Minute)
	if err := b.prepare(ctx); err != nil {
		t.Fatal(err)
	}
	for _, m := range []string{"relay", "luna"} {
		r, err := b.run(ctx, m, headKilled)
		if err != nil {
			t.Fatal(err)
		}
		if r.note != "" || r.last < b.limit() || r.copies < 1 || r.cpu == 0 {
			t.Errorf("%s: %+v", m, r)
		}
	}
}

// TestRacks counts the real packets on the uplinks, while the nodes arrive in a random order. During an upgrade,
// some nodes run the installer of the previous release.
func TestRacks(t *testing.T) {
	labtest.RequireRoot(t)
	for _, commit := range []string{"", release.Newest().Commit} {
		t.Run(cmp.Or(commit, "this release"), func(t *testing.T) {
			methods["mixed"] = mixedWith(t, commit)
			defer delete(methods, "mixed")
			b := bench{
				nodeCount: 18, headCount: 1, imageSize: 4 << 20, rate: 5, dir: t.TempDir(),
				shape: shape{rackCount: 2, uplink: 40, spread: 3, seed: rand.Uint64()},
			}
			ctx := labtest.Context(t, 3*time.Minute)
			if err := b.prepare(ctx); err != nil {
				t.Fatal(err)
			}
			r, err := b.run(ctx, "mixed", "")
			if err != nil {
				t.Fatal(err)
			}
			t.Logf("seed %d: %+v", b.seed, r)
			if r.note != "" || r.uplink < 1 {
				t.Error("the image has not arrived")
			}
			// On a busy machine, nodes count as slow and leave their racks.
			labtest.Limit(t, "copies of the image on an uplink", r.uplink, 1.5)
		})
	}
}

// mixedWith returns the method luna, in which each second node runs the program of a release.
func mixedWith(t *testing.T, commit string) method {
	t.Helper()
	m := methods["luna"]
	if commit == "" {
		return m
	}
	released := release.Result(t, commit, "swarmbench", func(file string) {
		release.Run(t, release.Source(t, commit), "go", "build", "-trimpath", "-o", file, "./test/swarmbench")
	})
	nodes := 0
	m.node = func(p *peer) []string {
		argv := methods["luna"].node(p)
		nodes++
		if nodes%2 == 0 {
			argv[0] = released
		}
		return argv
	}
	return m
}
