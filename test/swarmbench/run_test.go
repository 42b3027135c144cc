package main

import (
	"os"
	"testing"
	"time"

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
