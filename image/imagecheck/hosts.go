package imagecheck

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/clustervision/luna/internal/plural"
)

// hostsFile finds the entries that hide a name of the cluster, such as `127.0.1.1 node001` in an image directory from this node.
func (c checker) hostsFile() []string {
	const name = "/etc/hosts"
	if c.Resolve == nil {
		return nil
	}
	var found []string
	hasEntry := map[string]bool{}
	for line := range strings.Lines(c.settingsIn(name)) {
		line, _, _ = strings.Cut(line, "#")
		fields := strings.Fields(line)
		if len(fields) < 2 {
			continue
		}
		address, err := netip.ParseAddr(fields[0])
		if err != nil {
			continue // the resolver ignores the line too
		}
		for _, host := range fields[1:] {
			key := strings.ToLower(strings.TrimSuffix(host, "."))
			isTriedFirst := !hasEntry[key] || address.IsLoopback()
			hasEntry[key] = true
			if isTriedFirst && c.hides(key, address) {
				found = append(found, host+" at "+fields[0])
			}
		}
	}
	if found == nil {
		return nil
	}
	return []string{fmt.Sprintf("%s has other addresses than Luna (%s), so nodes do not reach these machines by name: remove the entries from %s",
		name, c.quote(plural.List(found)), c.onHead(name))}
}

// hides reports whether an entry replaces the addresses that the cluster has for a host. With an entry of either family, the
// resolver does not ask the name servers.
func (c checker) hides(host string, address netip.Addr) bool {
	if strings.HasPrefix(host, "localhost") || strings.HasPrefix(host, "ip6-") {
		return false // most image directories have no other names, and then need no zones
	}
	known := c.Resolve(host)
	return len(known) > 0 && !slices.Contains(known, address)
}
