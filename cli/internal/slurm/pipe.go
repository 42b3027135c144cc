package slurm

import (
	"bytes"
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// Pipe has the calls of the RebootProgram: one line for each call, with commas between the names.
type Pipe interface {
	Read([]byte) (int, error)
	SetReadDeadline(time.Time) error
}

// Serve calls reboot with the names that arrive within each second. The calls are concurrent. Serve returns when it has no work, or
// after the end of ctx. It waits for all calls, and leaves later lines in the pipe.
func Serve(ctx context.Context, pipe Pipe, reboot func(ctx context.Context, names []string)) error {
	var calls sync.WaitGroup
	defer calls.Wait()
	var running atomic.Int64
	var text bytes.Buffer
	for ctx.Err() == nil {
		if err := pipe.SetReadDeadline(time.Now().Add(time.Second)); err != nil {
			return err
		}
		size, err := text.ReadFrom(pipe)
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			return err
		}
		if size == 0 && running.Load() == 0 {
			break
		}
		lines := text.Next(bytes.LastIndexByte(text.Bytes(), '\n') + 1)
		names := strings.Fields(strings.ReplaceAll(string(lines), ",", " "))
		if len(names) == 0 {
			continue
		}
		slices.Sort(names)
		running.Add(1)
		calls.Go(func() {
			defer running.Add(-1)
			reboot(ctx, slices.Compact(names))
		})
	}
	return nil
}
