package failover

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// must stops the test if err is not nil.
func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

// luna runs a luna command on a head and returns the output. The command must succeed.
func luna(tb testing.TB, h *site.Head, args ...string) string {
	tb.Helper()
	out, err := h.Luna(tb.Context(), args...)
	must(tb, err)
	return out
}

// mesh is a cluster of three heads with DHCP.
type mesh struct {
	*site.Site
	offerLog *offerLog
	// trunks contains the connection between the bridge of each head and the bridge "lan". The map
	// is empty if the heads share a bridge.
	trunks map[*site.Head]*lab.Trunk
}

// newMesh returns a cluster with the group "compute" and DHCP on the network "cluster". With apart,
// each head has a separate bridge, for example "rack1" for h1. A trunk connects the bridge with the
// bridge "lan".
func newMesh(tb testing.TB, name string, apart bool) *mesh {
	tb.Helper()
	ctx := tb.Context()
	l := labtest.New(tb, name)
	bin, err := site.Bin()
	must(tb, err)
	m := &mesh{Site: &site.Site{Lab: l, Bin: bin}, offerLog: newOfferLog(), trunks: map[*site.Head]*lab.Trunk{}}
	for i := range 3 {
		network := "lan"
		if apart {
			network = fmt.Sprintf("rack%d", i+1)
		}
		h, err := m.AddOn(ctx, network, fmt.Sprintf("h%d", i+1), netip.AddrFrom4([4]byte{10, 30, 255, byte(254 - i)}))
		must(tb, err)
		if apart {
			m.trunks[h], err = l.Trunk(ctx, "lan", network)
			must(tb, err)
		}
		must(tb, h.Start(ctx))
	}
	must(tb, m.Mesh(ctx))
	must(tb, m.Settle(ctx))
	_, err = m.ServeDHCP(ctx)
	must(tb, err)
	luna(tb, m.Heads[0], "osimage", "add", "-n", "compute", "-p", kernelTree(tb, l))
	luna(tb, m.Heads[0], "group", "add", "-n", "compute", "-o", "compute", "-N", "cluster")
	return m
}

// kernelTree creates the smallest valid tree of an osimage with a kernel.
func kernelTree(tb testing.TB, l *lab.Lab) string {
	tb.Helper()
	tree := filepath.Join(l.Dir(), "tree")
	for _, dir := range []string{"boot", "lib/modules/6.1.0"} {
		must(tb, os.MkdirAll(filepath.Join(tree, dir), 0o755))
	}
	for _, file := range []string{"boot/vmlinuz-6.1.0", "lib/modules/6.1.0/modules.dep"} {
		must(tb, os.WriteFile(filepath.Join(tree, file), []byte("nothing of this kind\n"), 0o644))
	}
	return tree
}

// holder returns the head holding DHCP, but waits until the holder differs from the head not.
func (m *mesh) holder(ctx context.Context, not *site.Head) (found *site.Head, err error) {
	asked := m.Other(not)
	if asked == nil {
		return nil, errors.New("no further head is running")
	}
	err = site.Until(ctx, 20*time.Second, "a different head holds DHCP", func() error {
		h, err := m.Holder(ctx, asked)
		if err == nil && h == not {
			err = fmt.Errorf("%s still holds DHCP", h.Name)
		}
		found = h
		return err
	})
	return found, err
}

// leader returns the current leader, according to the head asked.
func (m *mesh) leader(ctx context.Context, asked *site.Head) (*site.Head, error) {
	var list []site.HeadStatus
	if err := asked.JSON(ctx, &list, "head", "list"); err != nil {
		return nil, err
	}
	for _, h := range list {
		if h.Leader {
			return m.Head(h.Name), nil
		}
	}
	return nil, errors.New("no head is the leader")
}

// leaderChanges returns how many times the heads have logged a new leader since the first start.
func (m *mesh) leaderChanges() (n int, err error) {
	for _, h := range m.Heads {
		text, err := os.ReadFile(h.Agent.Log())
		if err != nil {
			return 0, err
		}
		n += strings.Count(string(text), "head leads")
	}
	return n, nil
}

// suspension measures for how long the test machine does not run, for example because the host of a
// virtual machine is busy. On a busy but running machine, timers are only late by some hundredths
// of a second, so delays up to 100 ms do not count.
type suspension struct {
	total       atomic.Int64
	stop, ended chan struct{}
}

func newSuspension() *suspension {
	const beat, late = 10 * time.Millisecond, 100 * time.Millisecond
	s := &suspension{stop: make(chan struct{}), ended: make(chan struct{})}
	go func() {
		defer close(s.ended)
		tick := time.NewTicker(beat)
		defer tick.Stop()
		for last := time.Now(); ; {
			select {
			case <-s.stop:
				return
			case now := <-tick.C:
				if gap := now.Sub(last); gap > late {
					s.total.Add(int64(gap))
				}
				last = now
			}
		}
	}()
	return s
}

// end stops the measurement and returns the total time.
func (s *suspension) end() time.Duration {
	close(s.stop)
	<-s.ended
	return time.Duration(s.total.Load())
}
