package dns

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/clustervision/luna/inventory"
)

// TestReverseZonesForBIND: no zone is wider than its network, and BIND finds the reverse name of a device.
func TestReverseZonesForBIND(t *testing.T) {
	for _, c := range []struct{ network, server, device, lines, want string }{
		{"172.16.0.0/12", "172.31.255.254", "172.16.0.1", "", "16.172 31.172"},
		{"10.30.0.0/16", "10.30.255.254", "10.30.0.1", "", "30.10"},
		{"10.30.4.0/22", "10.30.7.254", "10.30.4.1", "9.5 CNAME x.org.\n9.9 PTR x.org.", "4.30.10 7.30.10 5.30.10 9.9.30.10"},
		{"192.0.2.32/27", "192.0.2.62", "192.0.2.33", "", "33.2.0.192 62.2.0.192"},
		{"192.0.2.32/27", "192.0.2.62", "192.0.2.33", "40 CNAME x.org.", "2.0.192 with a notice"},
	} {
		inv := state(
			&inventory.Network{ID: 10, Name: "cluster", Prefix: prefix(c.network), NSHostname: "master", NSIP: ip(c.server), RevInclude: &c.lines},
			&inventory.OtherDev{ID: 70, Name: "dev", Connected: map[inventory.ID]netip.Addr{10: ip(c.device)}},
		)
		files, notices, err := Files(inv, "/etc/zones", "/")
		if err != nil {
			t.Fatal(err)
		}
		var zones []string
		var content string
		for _, f := range files {
			if zone, isReverse := strings.CutSuffix(f.Path[1:], ".in-addr.arpa"+zoneSuffix); isReverse {
				zones = append(zones, zone)
				content += f.Text
			}
		}
		got := strings.Join(zones, " ") + strings.Repeat(" with a notice", len(notices))
		if got != c.want || !strings.Contains(content, "PTR\tdev.cluster.") {
			t.Errorf("%+v: got %s:\n%s", c, got, content)
		}
		loads(t, inv)
	}
}
