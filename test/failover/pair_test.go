package failover

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// pair is a failover pair of ISC dhcpd with the configuration exported by Luna.
type pair struct {
	lab      *lab.Lab
	offerLog *offerLog
	program  string
	servers  [2]server
}

// exportPair exports the dhcpd configuration for the heads h1 and h2, and returns the directory.
func (m *mesh) exportPair(tb testing.TB) (dir string) {
	tb.Helper()
	dir = tb.TempDir()
	luna(tb, m.Heads[0], "cluster", "makedhcp", "--native_dhcp_ha", "--export", dir)
	return dir
}

// newPair starts the pair with the addresses of h1 and h2, and waits for normal operation.
func newPair(tb testing.TB, conf string) *pair {
	tb.Helper()
	ctx := tb.Context()
	program, err := exec.LookPath("dhcpd")
	if err != nil {
		tb.Fatal("dhcpd is not installed: run make deps")
	}
	p := &pair{lab: labtest.New(tb, "pair"), offerLog: newOfferLog(), program: filepath.Join(tb.TempDir(), "dhcpd")}
	// Use a copy because the AppArmor profile of Debian denies the installed program access to the
	// files of the test.
	text, err := os.ReadFile(program)
	must(tb, err)
	must(tb, os.WriteFile(p.program, text, 0o755))
	for i, file := range []string{"dhcpd.conf", "dhcpd-secondary.conf"} {
		s := server{name: fmt.Sprintf("dhcpd%d", i+1), addr: netip.AddrFrom4([4]byte{10, 30, 255, byte(254 - i)})}
		s.host, err = p.lab.Host(ctx, s.name, netip.PrefixFrom(s.addr, 16))
		must(tb, err)
		text, err := os.ReadFile(filepath.Join(conf, file))
		must(tb, err)
		must(tb, os.WriteFile(p.file(s.name+".conf"), text, 0o644))
		must(tb, os.WriteFile(p.file(s.name+".leases"), nil, 0o644))
		p.servers[i] = s
		must(tb, p.start(ctx, &p.servers[i]))
	}
	must(tb, p.settle(ctx))
	return p
}

func (p *pair) file(name string) string { return filepath.Join(p.lab.Dir(), name) }

// start starts a server. Without the option -d, dhcpd logs to syslog. Printing each packet would
// distort the measurement.
func (p *pair) start(ctx context.Context, s *server) (err error) {
	s.process, err = s.host.Serve(ctx, "dhcpd", lab.Listens("udp", 67),
		p.program, "-4", "-f", "-cf", p.file(s.name+".conf"), "-lf", p.file(s.name+".leases"), "--no-pid", "eth0")
	return err
}

// settle waits until both lease files contain the state "normal" for both servers.
func (p *pair) settle(ctx context.Context) error {
	return site.Until(ctx, 2*time.Minute, "the pair is in normal operation", func() error {
		for _, s := range p.servers {
			if !s.process.Running() {
				return fmt.Errorf("%s is not running, see %s", s.name, s.process.Log())
			}
			text, err := os.ReadFile(p.file(s.name + ".leases"))
			if err != nil {
				return err
			}
			last := strings.LastIndex(string(text), "failover peer \"luna\" state {")
			if last < 0 {
				return errors.New(s.name + " has no state yet")
			}
			state, _, _ := strings.Cut(string(text)[last:], "\n}")
			if !strings.Contains(state, "my state normal") || !strings.Contains(state, "partner state normal") {
				return fmt.Errorf("%s: %s", s.name, strings.Join(strings.Fields(state), " "))
			}
		}
		return nil
	})
}

// target selects each server for two successive rounds, so each server fails in both ways.
func (p *pair) target(_ context.Context, round int) (server, error) {
	return p.servers[round/2%2], nil
}

func (p *pair) restart(ctx context.Context, dead server) error {
	for i := range p.servers {
		if p.servers[i].name == dead.name {
			if err := p.start(ctx, &p.servers[i]); err != nil {
				return err
			}
		}
	}
	return p.settle(ctx)
}
