package bootkill

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

const (
	// maxOutage is the longest permitted interruption of writes while the heads reboot in turn.
	maxOutage = 2 * time.Second
	// writeInterval is the time between two writes.
	writeInterval = 100 * time.Millisecond
	// downTime is the simulated reboot time of a head.
	downTime = 5 * time.Second
	// bootTimeout limits the boot of a third of the nodes, with two CPUs for every process.
	bootTimeout = 10 * time.Minute
	// stopTimeout limits the regular stop of an agent.
	stopTimeout = 30 * time.Second
)

// rolling reboots every head in turn while nodes boot.
type rolling struct {
	*site.Site
	drains bool // luna has the command "head drain"

	mu       sync.Mutex
	excluded *site.Head // the head under maintenance gets no writes

	fleet *site.Fleet
	began time.Time
}

// testRollingReboot drains, reboots and undrains every head in turn while nodes boot in a loop. No
// node may fail, and writes may only be refused for a short time.
func testRollingReboot(t *testing.T, s *site.Site) {
	count := soak.Size(6, 36)
	rate := soak.Size(100, 20)
	ctx := labtest.Context(t, 30*time.Minute)
	r := &rolling{Site: s, began: time.Now()}
	verbs, err := s.Heads[0].Luna(ctx, "head", "--help")
	must(t, err)
	r.drains = strings.Contains(verbs, "drain")
	t.Logf("%d nodes at %d Mbit/s boot in a loop; luna head drain exists: %v", count, rate, r.drains)

	for i := range count {
		must(t, bind(ctx, s, i+1))
	}
	suspended := suspendedTime(t)
	writing, stopWriting := context.WithCancel(ctx)
	var outage time.Duration
	var writes errgroup.Group
	writes.Go(func() (err error) {
		outage, err = r.write(writing, t)
		return err
	})
	var nodes []lab.NodeConfig
	for i := range count {
		nodes = append(nodes, lab.NodeConfig{Name: nodeName(i + 1), MAC: nodeMAC(i + 1), RateMbit: rate})
	}
	fleet, booting := site.NewFleet(ctx, s.Lab, s.Bin, nodes)
	r.fleet = fleet
	// Wait until a third of the nodes has booted before the next reboot. With more frequent
	// reboots, a slow link would never finish a download.
	turn := func(h *site.Head) error {
		enough := r.fleet.Boots() + int64(count/3)
		if err := r.reboot(booting, t, h); err != nil {
			return fmt.Errorf("%s: %w", h.Name, err)
		}
		return site.Until(booting, bootTimeout, "a third of the nodes has booted", func() error {
			if n := r.fleet.Boots(); n < enough {
				return fmt.Errorf("%d boots, want %d", n, enough)
			}
			return nil
		})
	}
	for _, h := range s.Heads {
		if err := turn(h); err != nil {
			t.Error(err)
			break
		}
	}
	again, err := fleet.Stop()
	must(t, err)
	stopWriting()
	must(t, writes.Wait())
	t.Logf("%d boots in %.0f s; %d restarts of the firmware; longest interruption of writes: %s", r.fleet.Boots(), time.Since(r.began).Seconds(), again, outage)
	labtest.Outage(t, "interruption of writes", outage-suspended(), maxOutage)
	if r.drains && again > 0 {
		t.Errorf("%d machines restarted the boot although the heads were drained", again)
	}
}

// reboot drains a head, stops the agent, starts the agent again after the reboot time, and undrains
// the head.
func (r *rolling) reboot(ctx context.Context, t *testing.T, h *site.Head) error {
	other := r.Other(h)
	start, before := time.Now(), r.fleet.Boots()
	if r.drains {
		out, err := other.Luna(ctx, "head", "drain", h.Name)
		if err != nil {
			return err
		}
		t.Logf("%6.1f s luna head drain %s took %.1f s: %s", time.Since(r.began).Seconds(), h.Name, time.Since(start).Seconds(), strings.ReplaceAll(out, "\n", " / "))
	}
	r.mu.Lock()
	r.excluded = h
	r.mu.Unlock()
	stopping := time.Now()
	if err := h.Agent.Stop(syscall.SIGTERM, stopTimeout); err != nil {
		return err
	}
	stopped := time.Since(stopping)
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-time.After(downTime):
	}
	if err := h.Start(ctx); err != nil {
		return err
	}
	if err := r.Settle(ctx); err != nil {
		return err
	}
	if err := site.Until(ctx, time.Minute, "every head has the image", func() error { return checkImage(ctx, r.Site) }); err != nil {
		return err
	}
	r.mu.Lock()
	r.excluded = nil
	r.mu.Unlock()
	if r.drains {
		if _, err := other.Luna(ctx, "head", "undrain", h.Name); err != nil {
			return err
		}
	}
	t.Logf("%6.1f s %s is back: stop took %.1f s, downtime %.1f s, %d boots in the meantime", time.Since(r.began).Seconds(), h.Name,
		stopped.Seconds(), time.Since(stopping).Seconds(), r.fleet.Boots()-before)
	return nil
}

// write changes a node on each available head in turn until ctx ends. The result is the longest
// interruption: the time from the start of the first refused write to the end of the next
// successful write.
func (r *rolling) write(ctx context.Context, t *testing.T) (longest time.Duration, err error) {
	clients := map[*site.Head]*api.Client{}
	for _, h := range r.Heads {
		dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
			return (&net.Dialer{}).DialContext(ctx, "unix", h.Socket())
		}
		clients[h] = &api.Client{Base: "http://luna", HTTP: &http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}}
	}
	tick := time.NewTicker(writeInterval)
	defer tick.Stop()
	var refused time.Time // start time of the first refused write since the last success
	for i := 0; ; i++ {
		select {
		case <-ctx.Done():
			return longest, nil
		case <-tick.C:
		}
		h := r.Heads[i%len(r.Heads)]
		r.mu.Lock()
		excluded := r.excluded == h
		r.mu.Unlock()
		if excluded {
			continue
		}
		began, comment := time.Now(), fmt.Sprintf("write %d", i)
		_, err := clients[h].Change(ctx, "node", nodeName(nodes), map[string]any{"comment": comment}, api.Edit{})
		switch {
		case ctx.Err() != nil:
			return longest, nil
		case err != nil && refused.IsZero():
			refused = began
			t.Logf("%6.1f s %s refuses a write: %v", time.Since(r.began).Seconds(), h.Name, err)
		case err == nil && !refused.IsZero():
			longest = max(longest, time.Since(refused))
			refused = time.Time{}
		case err == nil && time.Since(began) > time.Second:
			t.Logf("%6.1f s a write on %s took %.1f s", time.Since(r.began).Seconds(), h.Name, time.Since(began).Seconds())
		}
	}
}

// suspendedTime measures for how long the test machine does not run, for example because the host
// of a virtual machine is busy. The returned function returns the total time since the start.
func suspendedTime(t *testing.T) (sum func() time.Duration) {
	t.Helper()
	const interval, threshold = 10 * time.Millisecond, 100 * time.Millisecond
	var total atomic.Int64
	tick := time.NewTicker(interval)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for last := time.Now(); t.Context().Err() == nil; {
			now := <-tick.C
			if gap := now.Sub(last); gap > threshold {
				total.Add(int64(gap))
			}
			last = now
		}
	}()
	t.Cleanup(func() { <-ended; tick.Stop() })
	return func() time.Duration { return time.Duration(total.Load()) }
}
