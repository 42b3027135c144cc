package slurm

import (
	"context"
	"fmt"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/clustervision/luna/inventory/hostlist"
)

func TestServe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pipe, program := net.Pipe()
		go func() {
			for i := range 1000 {
				fmt.Fprintf(program, "n%d,n0\n", i)
			}
			fmt.Fprint(program, "la")
			time.Sleep(time.Minute)
			fmt.Fprint(program, "te\n")
		}()
		calls := make(chan []string, 2000)
		begin := time.Now()
		err := Serve(t.Context(), pipe, func(line string) { t.Error(line) }, func(_ context.Context, names []string) {
			time.Sleep(10 * time.Minute)
			calls <- names
		})
		if took := time.Since(begin); err != nil || len(calls) != 2 || took > 12*time.Minute {
			t.Fatalf("%d calls in %v, want two concurrent calls: %v", len(calls), took, err)
		}
		if got := fmt.Sprint(len(<-calls), <-calls); got != "1000 [late]" {
			t.Errorf("the calls have the names %s", got)
		}
	})
}

func TestHostlists(t *testing.T) {
	for lines, want := range map[string]struct {
		names    string
		warnings int
	}{
		"n1,n2\n":                                {"n[1-2]", 0},
		"node[001-002,004],gpu7\nnode002\n":      {"gpu7,node[001-002,004]", 0},
		"n[1-\nn2\n":                             {"n2", 1},
		"n[1-99999999999]\nn2\n":                 {"n2", 1},
		"a[1-60000]\nb[1-60000]\nc[1-9]\nn2\n\n": {"a[1-60000],c[1-9],n2", 1},
	} {
		var warnings []string
		names := expand(lines, func(line string) { warnings = append(warnings, line) })
		if got := hostlist.Compress(names); got != want.names || len(warnings) != want.warnings {
			t.Errorf("%q has the names %s, and the warnings:\n%s", lines, got, strings.Join(warnings, "\n"))
		}
	}
}
