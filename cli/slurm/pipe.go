package slurm

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/clustervision/luna/cli/terminal"
	"github.com/clustervision/luna/inventory/hostlist"
)

// Pipe has the calls of the RebootProgram: one line for each call, with a hostlist. Slurm lists each name before release 26.05.
type Pipe interface {
	Read([]byte) (int, error)
	SetReadDeadline(time.Time) error
}

// Serve calls reboot with the names that arrive within each second. The calls are concurrent. Serve returns when it has no work, or
// after the end of ctx. It waits for all calls, and leaves later lines in the pipe.
func Serve(ctx context.Context, pipe Pipe, log func(line string), reboot func(ctx context.Context, names []string)) error {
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
		names := expand(string(lines), log)
		if len(names) == 0 {
			continue
		}
		running.Add(1)
		calls.Go(func() {
			defer running.Add(-1)
			reboot(ctx, names)
		})
	}
	return nil
}

// expand returns the sorted names in the lines, at most [hostlist.MaxNames]. A bad line does not affect the other lines.
func expand(lines string, log func(line string)) []string {
	var names []string
	for list := range strings.FieldsSeq(lines) {
		more, err := hostlist.Expand(list)
		if len(names)+len(more) > hostlist.MaxNames {
			err = fmt.Errorf("%.100s: the calls of one second have more than %d names", list, hostlist.MaxNames)
		}
		if err != nil {
			log("warning: not restarted: " + terminal.SingleLine(err.Error()))
			continue
		}
		names = append(names, more...)
	}
	slices.Sort(names)
	return slices.Compact(names)
}
