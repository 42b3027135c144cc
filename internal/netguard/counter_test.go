package netguard

import (
	"net/netip"
	"testing"
)

func TestMachinesHaveOwnLimits(t *testing.T) {
	machines := map[string]bool{"fd00::1": true, "fd00::2": true, "fe80::1": true}
	c := NewShares(100, 1)
	c.Distinguish(func(a netip.Addr) bool { return machines[a.String()] })
	var open []netip.Addr
	for _, step := range []struct {
		from string
		want bool
	}{
		{"fd00::a", true},
		{"fd00::b", false},
		{"fd00::1", true},
		{"fd00::1", false},
		{"fd00::2", true},
		{"fe80::a%eth0", true},
		{"fe80::1%eth0", true},
		{"fe80::b%eth1", false},
	} {
		a := netip.MustParseAddr(step.from)
		if got := c.Add(a); got != step.want {
			t.Fatalf("%s is admitted: %t", a, got)
		}
		if step.want {
			open = append(open, a)
		}
	}
	machines = map[string]bool{"fd00::a": true} // nodes are added and deleted during their transfers
	for _, a := range open {
		c.Remove(a)
	}
	if c.total+len(c.of)+len(c.clients) != 0 {
		t.Errorf("%d transfers remain: %v, %v", c.total, c.of, c.clients)
	}
}
