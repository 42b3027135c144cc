package checks

import (
	"fmt"
	"slices"

	"github.com/clustervision/luna/inventory"
)

// torrentNotices warns about the changed groups whose nodes cannot receive the image over their torrent_if.
func (k *Checker) torrentNotices(a inventory.Apply) (notices []string) {
	names := slices.DeleteFunc(a.Document.Groups.Names(), func(name string) bool {
		p := a.Document.Groups[name]
		old, exists := k.machine.View().Group(name)
		return p.Value.TorrentIF == nil && (!p.Has("interfaces") || !exists || old.TorrentIF == nil)
	})
	if len(names) == 0 {
		return nil
	}
	_, _, then := k.machine.Preview(inventory.Envelope{Command: a})
	if then == nil {
		return nil // the command fails
	}
	for _, name := range names {
		if g, ok := then.Group(name); ok && g.TorrentIF != nil {
			if problem := torrentProblem(then, g); problem != "" {
				notices = append(notices, fmt.Sprintf("the nodes of group %s receive the image over the boot interface, because the torrent_if %s %s", name, *g.TorrentIF, problem))
			}
		}
	}
	return notices
}

// torrentProblem returns the reason why the installer cannot use the torrent_if of a group, or "".
func torrentProblem(inv *inventory.Inventory, g *inventory.Group) string {
	i, _ := g.Interface(*g.TorrentIF)
	boot, _ := g.Interface(inventory.BootIF)
	switch {
	case i.Name == inventory.BootIF || slices.Contains(i.Members, inventory.BootIF):
		return ""
	case i.Name == inventory.BMC:
		return "belongs to the BMC"
	case len(i.Members) > 0 || i.Resolve(i.Name).Parent != "":
		return "is not a network card: the installer creates no bonds, bridges, VLANs or partitions"
	case i.Network4 == 0 && i.Network6 == 0:
		return fmt.Sprintf("has no network: luna group change %s -i %s --setnet NETWORK", g.Name, i.Name)
	case i.Network4 != 0 && i.Network4 == boot.Network4:
		return "is in the boot network"
	}
	for h := range inv.Heads() {
		for _, id := range []inventory.ID{i.Network4, i.Network6} {
			if network, ok := inv.NetworkByID(id); ok && !h.Witness {
				if _, near := h.AddressIn(network.Prefix); near {
					return ""
				}
			}
		}
	}
	return "is in a network in which no head has an address"
}
