package netconf

import (
	"slices"
	"strings"
	"testing"
)

func TestParseOptions(t *testing.T) {
	for text, want := range map[string]struct{ usable, fault string }{
		"mode=4 lacp_rate=1 miimon=100 updelay=200":        {"mode=802.3ad lacp_rate=fast miimon=100 updelay=200", ""},
		"miimon=100 miimon=50":                             {"miimon=50", ""},
		"arp_interval=200 arp_ip_target=10.1.0.1,10.1.0.2": {"arp_interval=200 arp_ip_target=10.1.0.1,10.1.0.2", ""},
		"primary=eno1 downdelay=200":                       {"primary=eno1 downdelay=200", ""},
		"stp=yes":                                          {"stp=yes", ""},
		"stp=maybe":                                        {"", "stp=yes or stp=no"},
		"miimon=100ms mode=1":                              {"mode=active-backup", "without a unit"},
		"miimon=0100":                                      {"", "without a unit"},
		"miimon=$(true)":                                   {"", "without a unit"},
		"miimon=100,mode=802.3ad":                          {"", "separate options with blanks"},
		"min_links=-1":                                     {"", "write a number"},
		"arp_ip_target=gw":                                 {"", "IPv4 addresses"},
		"arp_ip_target=10.1.0.1":                           {"", "needs the option arp_interval"},
		"arp_interval=200":                                 {"", "needs the option arp_ip_target"},
		"miimon=1 arp_interval=2 arp_ip_target=10.1.0.1":   {"miimon=1", "only one of the two monitors"},
		"mode=4 arp_interval=2 arp_ip_target=10.1.0.1":     {"mode=802.3ad", "a mode other than 802.3ad"},
		"mode=802.3ad primary=eno1":                        {"mode=802.3ad", "needs the mode active-backup"},
		"mode=802.3ad lacp_rate=fast mode=1":               {"mode=active-backup", "needs mode=802.3ad"},
		"miimon=0 updelay=200":                             {"miimon=0", "needs the monitor miimon"},
	} {
		usable, faults := ParseOptions(text)
		if got := strings.Join(faults, "\n"); usable.String() != want.usable || !strings.Contains(got, want.fault) || (got == "") != (want.fault == "") {
			t.Errorf("%s: got %q and %q, want %+v", text, usable, got, want)
		}
	}
}

func TestParseParams(t *testing.T) {
	for _, test := range []struct {
		manager, params string
		bad             []int // numbers of lines
	}{
		{Ifcfg, "MTU=9000\r\n# it's a comment\nETHTOOL_OPTS=\"-K eth1\ngro off\" # isn't open\n\nexport A='b'", nil},
		{Ifcfg, "mtu 9000\n[ethernet]\noptional: true\nA=\"b", []int{1, 2, 3, 4}},
		{NetworkManager, "never-default=true\n[ethernet]\nmtu=9000\n[user]\nSite.rack=r1", nil},
		{NetworkManager, "CONNECTED_MODE=yes\nmtu 9000\n[Link]\nMTUBytes=9000\n[ipv4]\nmay-fail=false", []int{1, 2, 3}},
		{Networkd, "LLDP=yes\n; comment\nDNS=a \\\n b\n[Link]\nMTUBytes=9000", nil},
		{Networkd, "MTU=9000\nCONNECTED_MODE=yes\noptional: true\n[ethernet]\nmtu=9000", []int{1, 2, 3, 4}},
		{Ifupdown, "mtu 9000\n  up echo a=b \\\n  c", nil},
		{Ifupdown, "MTU=9000\nmtu\nmtu = 9000\noptional: true", []int{1, 2, 3, 4}},
		{Netplan, "  optional: true\n  routes:\n  - to: a\n    via: b\n\n  # comment\n  mtu: 9000", nil},
		{Netplan, "CONNECTED_MODE=yes\nmtu:9000\nmtu 9000\n[Link]", []int{1, 2, 3, 4}},
		{"of a later release", "anything", nil},
	} {
		var bad []int
		for _, e := range ParseParams(test.manager, test.params) {
			if e.Fault != "" {
				bad = append(bad, e.Line)
			}
		}
		if !slices.Equal(bad, test.bad) {
			t.Errorf("%s, %q: the lines %v are invalid, want %v", test.manager, test.params, bad, test.bad)
		}
	}
}
