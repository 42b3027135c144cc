package dns

import (
	"slices"
	"strings"
	"sync"

	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/inventory"
)

// KnownHosts returns the SSH host keys of the nodes as lines of a known_hosts file. A line has the names and
// addresses of the node, but not of the BMC, which has a separate host key. without lists the nodes with host keys
// from the osimage, because Luna does not have these keys.
func KnownHosts(inv *inventory.Inventory, nodes []*inventory.Node) (text string, without []string) {
	names := map[inventory.ID][]string{}
	for id, hosts := range hostsOf(inv) {
		network, ok := inv.NetworkByID(id)
		if !ok {
			continue
		}
		for _, h := range hosts {
			if h.node != 0 {
				names[h.node] = append(names[h.node], h.name, h.name+"."+network.Name, h.addr.String())
			}
		}
	}
	var b strings.Builder
	for _, n := range nodes {
		if !inv.HasIdentity(n) {
			without = append(without, n.Name)
			continue
		}
		all := names[n.ID]
		slices.Sort(all)
		all = append([]string{n.Name, inv.Hostname(n)}, all...)
		hosts := lists.Unique(all)
		for _, key := range publicKeys(inv, n) {
			b.WriteString(strings.Join(hosts, ",") + " " + key + "\n")
		}
	}
	return b.String(), without
}

// derivedKeys keeps the results of publicKeys. Templates list the keys again after each change of the inventory, and deriving
// them takes seconds for 10,000 nodes.
var derivedKeys sync.Map // keyOrigin to []string

// keyOrigin has everything on which the host keys of a node depend.
type keyOrigin struct {
	secret string
	node   inventory.ID
}

// publicKeys returns the public host keys of a node that has an identity.
func publicKeys(inv *inventory.Inventory, n *inventory.Node) (keys []string) {
	cluster, _ := inv.Cluster()
	origin := keyOrigin{string(cluster.Secrets.NodeKey()), n.ID}
	if known, ok := derivedKeys.Load(origin); ok {
		return known.([]string)
	}
	identity, _ := inv.Identity(n)
	for _, key := range identity.HostKeys {
		keys = append(keys, key.Public)
	}
	derivedKeys.Store(origin, keys)
	return keys
}
