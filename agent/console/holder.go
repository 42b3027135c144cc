package console

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/clustervision/luna/inventory"
)

// candidates returns the heads that can hold the consoles of a group: the live heads with an address in the network of
// the BMCs, or all live heads if there is none.
func (c *Console) candidates(inv *inventory.Inventory, g *inventory.Group) []string {
	i, _ := g.Interface(inventory.BMC)
	network, known := inv.NetworkByID(i.MainNetwork())
	alive := c.mesh.Alive()
	var near, all []string
	for h := range inv.Heads() {
		if !alive[h.Name] || h.Drained || h.Witness {
			continue
		}
		all = append(all, h.Name)
		if known {
			if _, ok := h.AddressIn(network.Prefix); ok {
				near = append(near, h.Name)
			}
		}
	}
	if len(near) > 0 {
		return near
	}
	return all
}

// holder returns the head that holds the console of a node, by a rendezvous hash: each head computes the same holder
// without messages, and only the consoles of a failed head move. The nodes of a shared BMC use the ID of the owner,
// so that one head counts their refused logins.
func holder(node inventory.ID, heads []string) (name string) {
	var highest [sha256.Size]byte
	for _, h := range heads {
		if sum := sha256.Sum256(fmt.Appendf(nil, "%s\x00%d", h, node)); bytes.Compare(sum[:], highest[:]) > 0 {
			name, highest = h, sum
		}
	}
	return name
}

// holdings has the nodes whose consoles a head records.
type holdings struct {
	nodes      map[inventory.ID]bool
	inv        *inventory.Inventory      // of the last update
	candidates map[inventory.ID][]string // of the last update, by group
}

// update computes the holders of the changed nodes, and of the nodes in groups with new candidates. The result has those of
// these nodes that the head holds.
func (h *holdings) update(inv *inventory.Inventory, candidates map[inventory.ID][]string, head string) (held []inventory.ID) {
	changed, known := inv.NodesChangedSince(h.inv)
	if !known {
		h.nodes, h.candidates = map[inventory.ID]bool{}, nil
	}
	for g := range inv.Groups() {
		if !slices.Equal(candidates[g.ID], h.candidates[g.ID]) {
			for n := range inv.NodesOf(g.ID) {
				changed = append(changed, n.ID)
			}
		}
	}
	h.inv, h.candidates = inv, candidates
	for _, id := range changed {
		delete(h.nodes, id)
		if n, ok := inv.NodeByID(id); ok && holder(inv.BMCOwner(n).ID, candidates[n.Group]) == head {
			h.nodes[id], held = true, append(held, id)
		}
	}
	return held
}
