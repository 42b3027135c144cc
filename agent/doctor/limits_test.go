package doctor

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/clustervision/luna/inventory"
)

// crowdedSite returns an inventory in which the head is a neighbour of 1,000 IPv4 addresses and 500 IPv6 addresses.
func crowdedSite() (*inventory.Inventory, *inventory.Head) {
	tx := inventory.Empty().Begin()
	for i, network := range []struct {
		name, prefix string
		owners       map[inventory.OwnerType]int
	}{
		{"cluster", "10.30.0.0/16", map[inventory.OwnerType]int{inventory.OwnerNode: 490, inventory.OwnerReserved: 300, inventory.OwnerNetwork: 1}},
		{"bmcs", "10.31.0.0/16", map[inventory.OwnerType]int{inventory.OwnerNode: 490, inventory.OwnerSwitch: 15, inventory.OwnerOtherDev: 5}},
		{"routed", "10.32.0.0/16", map[inventory.OwnerType]int{inventory.OwnerNode: 2000}},
		{"six", "fd30::/64", map[inventory.OwnerType]int{inventory.OwnerNode: 500}},
	} {
		n := &inventory.Network{ID: inventory.ID(i + 1), Name: network.name}
		n.Prefix = netip.MustParsePrefix(network.prefix)
		tx.Put(n)
		a := n.Prefix.Addr()
		for kind, count := range network.owners {
			for range count {
				a = a.Next()
				tx.Put(&inventory.Owner{Addr: a, Network: n.ID, Type: kind})
			}
		}
	}
	further := []netip.Prefix{netip.MustParsePrefix("10.31.255.254/16"), netip.MustParsePrefix("fd30::fffe/64")}
	return tx.Commit(1), &inventory.Head{Name: "h1", Address: netip.MustParseAddr("10.30.255.254"), Addresses: further}
}

func TestLowLimits(t *testing.T) {
	const (
		limit4, limit6 = "sys/net/ipv4/neigh/default/gc_thresh3", "sys/net/ipv6/neigh/default/gc_thresh3"
		counters4      = "net/stat/arp_cache"
		header         = "entries  allocs   table_fulls\n"
		low4           = "head h1: net.ipv4.neigh.default.gc_thresh3 is 1024, but the 1000 addresses in the networks of the head need 1250"
		low6           = "head h1: net.ipv6.neigh.default.gc_thresh3 is 1249, but the 500 addresses in the networks of the head need 1250"
	)
	type files = map[string]string
	inv, self := crowdedSite()
	for name, c := range map[string]struct {
		files files
		want  []string
	}{
		"hidden":          {},
		"no number":       {files{limit4: "\n"}, nil},
		"just enough":     {files{limit4: "1250\n", limit6: "1250\n"}, nil},
		"both families":   {files{limit4: "1024\n", limit6: "1249\n"}, []string{low4, low6}},
		"no overflow":     {files{limit4: "1024\n", counters4: header + "00000400 00000500 00000000\n"}, []string{low4}},
		"no such counter": {files{limit4: "1024\n", counters4: "entries\n00000400\n"}, []string{low4}},
		"overflow": {
			files{limit4: "1024\n", counters4: header + "00000400 00000500 00000000\n00000400 00000500 000000a0\n"},
			[]string{low4 + ". The kernel has already dropped packets"},
		},
		"raised after an overflow": {files{limit4: "2500\n", counters4: header + "00000400 00000500 000000a0\n"}, nil},
	} {
		proc := fstest.MapFS{}
		for path, text := range c.files {
			proc[path] = &fstest.MapFile{Data: []byte(text)}
		}
		checkup := explain(lowLimits(inv, self, proc), nil)
		var evidence []string
		for _, p := range checkup.Problems {
			evidence = append(evidence, p.Evidence...)
			setting, _, _ := strings.Cut(p.Cause, " ")
			if p.Code != "kernel-limit" || p.Remedies[0].Command != "sysctl -w "+setting+"=2500" {
				t.Errorf("%s: got %+v", name, p)
			}
		}
		if !slices.Equal(evidence, c.want) {
			t.Errorf("%s: got %q, want %q", name, evidence, c.want)
		}
	}
}
