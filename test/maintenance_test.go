package test

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// TestNodesInMaintenance has 600 nodes that answer pings, of which five fail and are then unplugged. They raise an alert until they
// are in maintenance.
func TestNodesInMaintenance(t *testing.T) {
	soak.Only(t, "the heads need two minutes to see the nodes come and go")
	s := newSite(t, "repair", 0)
	ctx := labtest.Context(t, 6*time.Minute)
	for i, address := range []string{"10.30.255.254", "10.30.255.253", "10.30.255.252"} {
		h, err := s.Add(ctx, fmt.Sprintf("h%d", i+1), netip.MustParseAddr(address))
		must(t, err)
		must(t, h.Start(ctx))
	}
	must(t, s.Mesh(ctx))
	must(t, s.Settle(ctx))
	h := s.Heads[0]
	p := startPrometheus(ctx, t, s)
	failBoot(ctx, t, s)
	luna(t, h, "node", "add", "node[002-005]", "group=compute", "BOOTIF=10.30.8.2+")
	luna(t, h, "node", "add", "node[006-600]", "group=compute", "BOOTIF=10.30.4.6+")
	answerPings(ctx, t, s.Lab, "healthy", "10.30.4.0/22")
	broken := answerPings(ctx, t, s.Lab, "broken", "10.30.8.0/24")
	awaitStatus := func(counts string) {
		must(t, site.Until(ctx, 2*time.Minute, counts, func() error {
			if out := luna(t, h, "status"); !strings.Contains(out, counts) {
				return errors.New(out)
			}
			return nil
		}))
	}
	awaitAlerts := func(want int) {
		must(t, site.Until(ctx, 20*time.Second, fmt.Sprint(want, " alerts"), func() error {
			alerts, err := p.query(ctx, "ALERTS")
			if err == nil && len(alerts) != want {
				err = fmt.Errorf("%v", alerts)
			}
			return err
		}))
	}
	awaitStatus("600: 1 failed, 599 up")
	must(t, broken.Cut(ctx))
	awaitStatus("600: 1 failed, 4 down, 595 up")
	awaitAlerts(1)
	if _, err := h.Luna(ctx, "status", "--check"); err == nil {
		t.Error("the status has no problem before the maintenance")
	}

	export := filepath.Join(s.Lab.Dir(), "export.yaml")
	must(t, os.WriteFile(export, []byte(luna(t, h, "export")), 0o600))
	luna(t, h, "node", "set", "node[001-005]", "maintenance=ticket 4712")
	awaitAlerts(0)
	program := []string{filepath.Join(s.Bin, "luna"), "--server", "unix://" + h.Socket()}
	for command, want := range map[string]string{
		"status --check":                    `(?s)600: 595 up, 5 maintenance\n.*node\[001-005\]: in maintenance \(ticket 4712\)`,
		"why":                               `No problem is known`,
		"why node001":                       `(?s)No problem is known.*ticket 4712`,
		"node list maintenance -o plain":    `node005 +down .* ticket 4712\n$`,
		"node status":                       `maintenance +4 +node\[002-005\].* ticket 4712 \(down\)`,
		"node redeploy node00[1-2] --force": `node\[001-002\].*skipped.*maintenance`,
		"apply --dry-run -f " + export:      `the maintenance of node\[001-005\] \(ticket 4712\) is over`,
	} {
		out, err := h.Host.Command(ctx, append(program, strings.Fields(command)...)...).CombinedOutput()
		if err != nil || !regexp.MustCompile(want).Match(out) {
			t.Errorf("luna %s: %v: %s", command, err, out)
		}
	}
}

// answerPings returns a host that answers for all addresses of a prefix.
func answerPings(ctx context.Context, t *testing.T, l *lab.Lab, name, prefix string) *lab.Host {
	t.Helper()
	host, err := l.Host(ctx, name, netip.PrefixFrom(netip.MustParsePrefix(prefix).Addr().Next(), 16))
	must(t, err)
	shell(t, "", `ip -n "$1" route add local "$2" dev lo`, host.Namespace(), prefix)
	return host
}
