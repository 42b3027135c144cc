package boot

import (
	"slices"

	"github.com/clustervision/luna/inventory"
)

// torrent returns the interface for the transfer of the image, and the addresses of the heads in the network of this interface.
// The name is "" if the node uses its boot network. The installer reports why an interface cannot be used.
func (in installation) torrent(g *inventory.Group) (name string, heads []string) {
	if g.TorrentIF == nil {
		return "", nil
	}
	i, _ := g.Interface(*g.TorrentIF)
	s, booted := in.site, in.site.networkOf(in.node)
	if i.Name == inventory.BootIF || slices.Contains(i.Members, inventory.BootIF) {
		return "", nil
	}
	for _, id := range []inventory.ID{i.Network4, i.Network6} {
		network, ok := s.Inventory.NetworkByID(id)
		if !ok || len(heads) > 0 {
			continue
		}
		if network.Prefix == booted {
			return "", nil
		}
		for _, h := range in.imageHeads(g, network.Prefix) {
			if a, near := h.AddressIn(network.Prefix); near && !h.Witness {
				heads = append(heads, hostPort(a, h))
			}
		}
	}
	return i.Name, heads
}
