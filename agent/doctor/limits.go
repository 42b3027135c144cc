package doctor

import (
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/clustervision/luna/inventory"
)

// This file compares the limits of the local kernel with the inventory.

// proc has the settings and the counters of the kernel.
var proc = os.DirFS("/proc")

// neighbourTable is the table in which the kernel keeps the MAC addresses of one family, for all interfaces.
type neighbourTable struct {
	isIPv6     bool
	setting    string // the hard limit
	counters   string // file below /proc
	perAddress int    // entries; with IPv6, a machine also uses its link-local address
}

var neighbourTables = []neighbourTable{
	{false, "net.ipv4.neigh.default.gc_thresh3", "net/stat/arp_cache", 1},
	{true, "net.ipv6.neigh.default.gc_thresh3", "net/stat/ndisc_cache", 2},
}

// lowLimits returns a problem for each table of neighbours that is too small for the networks of a head.
func lowLimits(inv *inventory.Inventory, self *inventory.Head, proc fs.FS) (list []result) {
	for _, table := range neighbourTables {
		limit, err := table.limit(proc)
		if err != nil {
			continue // a container hides the setting
		}
		addresses := table.addresses(inv, self)
		entries := addresses * table.perAddress
		needed := entries + entries/4 // for heads, routers and machines that the inventory does not have
		if limit >= needed {
			continue
		}
		r := result{Test: testLimits, Head: self.Name, Setting: table.setting, Limit: limit, Needed: needed}
		r.Problem = fmt.Sprintf("%s is %d, but the %d addresses in the networks of the head need %d", table.setting, limit, addresses, needed)
		if table.hasOverflowed(proc) {
			r.Problem += ". The kernel has already dropped packets"
		}
		list = append(list, r)
	}
	return list
}

func (t neighbourTable) limit(proc fs.FS) (int, error) {
	text, err := fs.ReadFile(proc, "sys/"+strings.ReplaceAll(t.setting, ".", "/"))
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(strings.TrimSpace(string(text)))
}

// addresses counts the addresses of nodes, BMCs and devices that a head reaches without a router.
func (t neighbourTable) addresses(inv *inventory.Inventory, self *inventory.Head) (count int) {
	for n := range inv.Networks() {
		_, isOnSegment := self.AddressIn(n.Prefix)
		if !isOnSegment || n.Prefix.Addr().Is6() != t.isIPv6 {
			continue
		}
		for o := range inv.Owners(n.Prefix.Addr()) {
			if !n.Prefix.Contains(o.Addr) {
				break
			}
			if o.Type != inventory.OwnerReserved && o.Type != inventory.OwnerNetwork {
				count++
			}
		}
	}
	return count
}

// hasOverflowed reports whether the table has refused an entry since the boot. The file has a header, and a line for each CPU.
func (t neighbourTable) hasOverflowed(proc fs.FS) bool {
	text, _ := fs.ReadFile(proc, t.counters) // the counters only add evidence
	header, cpus, _ := strings.Cut(string(text), "\n")
	column := slices.Index(strings.Fields(header), "table_fulls")
	for line := range strings.Lines(cpus) {
		counters := strings.Fields(line)
		hasColumn := column >= 0 && column < len(counters)
		if hasColumn && strings.Trim(counters[column], "0") != "" {
			return true
		}
	}
	return false
}
