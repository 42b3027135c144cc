package membership

import (
	"net/netip"
	"strings"
	"testing"
)

func TestSuccessor(t *testing.T) {
	// parse reads addresses with their devices. An address without a device is on an interface that is down.
	parse := func(text string) (list []netip.Prefix, devices map[netip.Addr]string) {
		devices = map[netip.Addr]string{}
		for word := range strings.FieldsSeq(text) {
			prefix, device, up := strings.Cut(word, "@")
			p := netip.MustParsePrefix(prefix)
			if list = append(list, p); up {
				devices[p.Addr()] = device
			}
		}
		return list, devices
	}
	known, _ := parse("10.30.0.9/16 10.98.0.9/24 10.30.0.1/16 192.0.2.9/24")
	for name, test := range map[string]struct{ device, present, want string }{
		"both addresses":                   {"eth0", "10.30.0.9/16@eth0 10.40.0.9/16@eth0", ""},
		"the interface is down":            {"eth0", "10.30.0.9/16 10.40.0.9/16@eth0", ""},
		"another prefix":                   {"eth0", "10.98.0.9/24@eth0 10.40.0.9/16@eth0 192.0.2.9/24@eth1", "10.40.0.9"},
		"between deletion and addition":    {"eth0", "10.98.0.9/24@eth0 192.0.2.9/24@eth1", ""},
		"no carrier, and a new bridge":     {"eth0", "192.0.2.9/24@eth1 172.17.0.1/16@docker0", ""},
		"two new networks":                 {"eth0", "10.40.0.9/16@eth0 10.41.0.9/16@eth0", ""},
		"beside a new floating address":    {"eth0", "10.40.0.9/16@eth0 10.40.0.1/32@eth0", "10.40.0.9"},
		"beside an old floating address":   {"eth0", "10.30.0.1/16@eth0 10.30.0.8/16@eth0", "10.30.0.8"},
		"the main address was floating":    {"eth0", "10.30.0.1/16@eth0", "10.30.0.1"},
		"only IPv6":                        {"eth0", "fd00::9/64@eth0", ""},
		"at the start":                     {"", "10.40.0.9/16@bond0 192.0.2.9/24@eth1", "10.40.0.9"},
		"at the start, before the network": {"", "192.0.2.9/24@eth1", ""},
		"at the start, two new addresses":  {"", "10.30.0.8/16@eth0 192.0.2.8/24@eth1", "10.30.0.8"},
	} {
		got := ""
		lost := lostAddress{address: known[0].Addr(), device: test.device, known: known}
		if a, found := lost.successor(parse(test.present)); found {
			got = a.String()
		}
		if got != test.want {
			t.Errorf("%s: %q, want %q", name, got, test.want)
		}
	}
}
