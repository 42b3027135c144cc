package chaos

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// must stops the test if err is not nil.
func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newMesh returns a cluster of three heads, with a group for nodes.
func newMesh(t *testing.T, name string) *site.Site {
	t.Helper()
	l := labtest.New(t, name)
	bin := os.Getenv("LUNA_PROGRAMS")
	if bin == "" {
		var err error
		bin, err = site.Bin()
		must(t, err)
	}
	s, err := site.New(t.Context(), l, bin, 3)
	must(t, err)
	t.Cleanup(func() { must(t, s.NeverDiverged()) })
	must(t, s.Mesh(t.Context()))
	must(t, settle(t.Context(), s))
	tree := filepath.Join(l.Dir(), "tree") // smallest valid tree of an osimage
	for _, dir := range []string{"boot", "lib/modules/6.1.0"} {
		must(t, os.MkdirAll(filepath.Join(tree, dir), 0o755))
	}
	for _, file := range []string{"boot/vmlinuz-6.1.0", "lib/modules/6.1.0/modules.dep"} {
		must(t, os.WriteFile(filepath.Join(tree, file), nil, 0o644))
	}
	for _, args := range [][]string{
		{"network", "add", "-n", "cluster", "-N", site.Network.Addr().String(), "-P", "16"},
		{"osimage", "add", "-n", "compute", "-p", tree},
		{"group", "add", "-n", group, "-o", "compute", "-N", "cluster"},
	} {
		_, err := s.Heads[0].Luna(t.Context(), args...)
		must(t, err)
	}
	return s
}

// settle waits until every head is healthy. The long timeout gives the heads time to catch up on a
// busy machine.
func settle(ctx context.Context, s *site.Site) error {
	if err := site.Until(ctx, 2*time.Minute, "every head is healthy", func() error { return s.Settle(ctx) }); err != nil {
		return err
	}
	// After the repair of a link, gossip can be faster than Raft. Meanwhile, the head is "alive, cut off".
	return site.Until(ctx, 15*time.Second, "no head is cut off", func() error {
		for _, h := range s.Heads {
			var list []site.HeadStatus
			if err := h.JSON(ctx, &list, "head", "list"); err != nil {
				return err
			}
			if !slices.ContainsFunc(list, func(seen site.HeadStatus) bool { return seen.Leader }) {
				return fmt.Errorf("%s knows no leader", h.Name)
			}
		}
		return nil
	})
}

// sockets returns an endpoint for the socket of each head.
func sockets(s *site.Site) (endpoints []*endpoint) {
	for _, h := range s.Heads {
		endpoints = append(endpoints, socket(h))
	}
	return endpoints
}

// workstation returns a machine without an agent.
func workstation(t *testing.T, s *site.Site) *lab.Host {
	t.Helper()
	host, err := s.Lab.Host(t.Context(), "pc", netip.MustParsePrefix("10.30.254.1/16"))
	must(t, err)
	return host
}
