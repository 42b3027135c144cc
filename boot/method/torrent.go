package method

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/clustervision/luna/inventory"
)

// Torrent reports whether the nodes of a group receive the image over a second network card. If the installer cannot use the
// torrent_if, problem continues the sentence "the torrent_if".
func Torrent(inv *inventory.Inventory, g *inventory.Group) (used bool, problem string) {
	if g.TorrentIF == nil {
		return false, ""
	}
	i, _ := g.Interface(*g.TorrentIF)
	switch {
	case i.Name == inventory.BootIF || slices.Contains(i.Members, inventory.BootIF):
		return false, ""
	case i.Name == inventory.BMC:
		return false, "belongs to the BMC"
	case len(i.Members) > 0 || i.Resolve(i.Name).Parent != "":
		return false, "is not a network card: the installer creates no bonds, bridges, VLANs or partitions"
	case i.Network4 == 0 && i.Network6 == 0:
		return false, fmt.Sprintf("has no network: luna group set %s %s=NETWORK", g.Name, i.Name)
	}
	bootIF, _ := g.Interface(inventory.BootIF)
	for _, id := range []inventory.ID{i.Network4, i.Network6} {
		network, ok := inv.NetworkByID(id)
		switch {
		case !ok:
		case id == cmp.Or(bootIF.Network4, bootIF.Network6):
			return false, "is in the boot network"
		case inv.HasHead(network):
			return true, ""
		}
	}
	return false, "is in a network in which no head has an address"
}

// usesTorrentIF reports whether the installer configures the torrent_if of a node.
func usesTorrentIF(inv *inventory.Inventory, g *inventory.Group, n *inventory.Node) bool {
	used, _ := Torrent(inv, g)
	if !used {
		return false
	}
	i, _ := g.Interface(*g.TorrentIF)
	own := n.Interfaces[i.ID]
	return own.V4.IsValid() || own.V6.IsValid()
}
