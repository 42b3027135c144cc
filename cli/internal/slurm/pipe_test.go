package slurm

import (
	"context"
	"fmt"
	"net"
	"testing"
	"testing/synctest"
	"time"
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
		err := Serve(t.Context(), pipe, func(_ context.Context, names []string) {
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
