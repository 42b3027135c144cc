package bmc_test

import (
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/clustervision/luna/bmc"
	"github.com/clustervision/luna/test/lab/bmcsim"
)

// TestLostAnswer loses the answer to a reset and to a cycle. ipmi_sim would execute a repeated request.
func TestLostAnswer(t *testing.T) {
	t.Parallel()
	for op, call := range map[bmc.Op]string{bmc.Reset: "reset 1", bmc.Cycle: "power 0"} {
		t.Run(string(op), func(t *testing.T) {
			t.Parallel()
			s := bmcsim.Start(t, loopback, user, password)
			s.SetPower(true)
			to := target(s)
			var packets atomic.Int32
			to.Addr = lossyPath(t, s.Addr(), func(p []byte) bool {
				return p[5] == 0xc0 && packets.Add(1) == 4 // after the request and the answer for the privilege, and the command
			})
			_, err := bmc.Do(t.Context(), to, op)
			if !errors.Is(err, bmc.ErrNoAnswer) || !strings.Contains(err.Error(), "it is not known whether") {
				t.Errorf("got %v", err)
			}
			if calls := slices.DeleteFunc(s.Calls(), func(c string) bool { return c != call }); len(calls) != 1 {
				t.Errorf("the machine has got %q", s.Calls())
			}
		})
	}
}

// TestInputDuringOutage: input waits until the BMC is reachable again.
func TestInputDuringOutage(t *testing.T) {
	t.Parallel()
	s, machine := serialPort(t)
	to := target(s)
	var outage atomic.Bool
	to.Addr = lossyPath(t, s.Addr(), func([]byte) bool { return outage.Load() })
	r := newRecorder()
	c, err := consoles(t).Open(t.Context(), to, false, r.write, r.end)
	if err != nil {
		t.Fatal(err)
	}
	send(t, c, machine, "before\r")
	outage.Store(true)
	time.AfterFunc(5*time.Second, func() { outage.Store(false) })
	send(t, c, machine, "during the outage, and after it\r")
}

// TestIgnoredInput: OpenBMC ignores all input after a lost acknowledgement. The console ends, and the next console replaces the
// session, although the BMC has not learned of its end.
func TestIgnoredInput(t *testing.T) {
	t.Parallel()
	s, machine := serialPort(t)
	to := target(s)
	var ignores atomic.Bool
	var last atomic.Int64 // time of the last input, in ns
	to.Addr = lossyPath(t, s.Addr(), func(p []byte) bool {
		if p[5]&0x3f == 1 {
			last.Store(time.Now().UnixNano())
			return ignores.Load()
		}
		// Only the request that follows the input directly gets an answer. The requests that end the session are lost.
		return ignores.Load() && time.Since(time.Unix(0, last.Load())) > 400*time.Millisecond
	})
	all, first, second := consoles(t), newRecorder(), newRecorder()
	c, err := all.Open(t.Context(), to, false, first.write, first.end)
	if err != nil {
		t.Fatal(err)
	}
	send(t, c, machine, "before\r")
	ignores.Store(true)
	c.Send([]byte("lost"))
	select {
	case <-first.ended:
	case <-time.After(30 * time.Second):
		t.Fatal("the console did not end")
	}
	if _, err := consoles(t).Open(t.Context(), target(s), false, nil, nil); !errors.Is(err, bmc.ErrConsoleInUse) {
		t.Fatalf("the BMC must still have the session: %v", err)
	}
	ignores.Store(false)
	if c, err = all.Open(t.Context(), to, false, second.write, second.end); err != nil {
		t.Fatal(err)
	}
	send(t, c, machine, "after\r")
}
