package settings

import (
	"fmt"
	"strings"

	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/boot/method"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
)

// This file has the faults in the boot settings of a group that do not depend on a version.

func ofNoRoot(inv *inventory.Inventory, s scope) []fault {
	return each(s.groups, inv.Groups(), func(g *inventory.Group) []fault {
		text := method.NoRoot(g)
		if text == "" {
			return nil
		}
		return []fault{{"group", g.Name, text, fmt.Sprint(g.ID, " root"), fatalIf(couldBoot(s.before, g.ID, nil)), nil}}
	})
}

func ofUnusedPartScript(_ *inventory.Inventory, g *inventory.Group) []fault {
	if !method.SkipsPartScript(g.GroupSettings) {
		return nil
	}
	place := strings.NewReplacer(plan.RootTmpfs, "a tmpfs", plan.RootDisk, "on the disks of the layout").Replace(method.Root(g.GroupSettings))
	return plain(advice, fmt.Sprintf("the partscript of group '%[1]s' does not run, because the root is %[2]s. To run the partscript: luna group set %[1]s root=script", g.Name, place))
}

func ofUnusedDisks(_ *inventory.Inventory, g *inventory.Group) []fault {
	_, ignored := method.DiskSets(g.GroupSettings)
	if ignored == "" {
		return nil
	}
	return plain(advice, fmt.Sprintf("the nodes of group '%[1]s' do not use the field disks, because %[2]s. To use the disks: luna group set %[1]s root=disk", g.Name, ignored))
}

func ofTorrent(inv *inventory.Inventory, g *inventory.Group) []fault {
	_, problem := method.Torrent(inv, g)
	if problem == "" {
		return nil
	}
	return plain(advice, fmt.Sprintf("the nodes of group %s receive the image over the boot interface, because the torrent_if %s %s", g.Name, *g.TorrentIF, problem))
}

func ofNameServers(inv *inventory.Inventory, g *inventory.Group) []fault {
	surplus := boot.Site{Inventory: inv}.SurplusNameServers(g)
	if len(surplus) == 0 {
		return nil
	}
	return plain(advice, fmt.Sprintf("the nodes of group '%s' may not use the name servers %v, because a resolver takes only the first three of all networks, "+
		"and the heads are the default: set fewer nameservers in the networks of the group", g.Name, surplus))
}

// ofGRUB returns the settings that work differently with secureboot=grub.
func ofGRUB(inv *inventory.Inventory, g *inventory.Group) []fault {
	if g.Chain() != inventory.ChainGRUB {
		return nil
	}
	var all []string
	if c, ok := inv.Cluster(); ok && c.FrontendHTTPS {
		all = append(all, fmt.Sprintf("GRUB has no HTTPS, so the nodes of group '%s' load their boot scripts, kernels and initrds without encryption", g.Name))
	}
	if strings.ContainsAny(inv.KernelOptions(g, nil), `'\`) {
		all = append(all, fmt.Sprintf(`GRUB puts a backslash before each ' and \ in the kernel options of group '%s': use double quotes around values with blanks`, g.Name))
	}
	card, _ := g.Interface(inventory.BootIF)
	if n, ok := inv.NetworkByID(card.MainNetwork()); ok && n.Prefix.Addr().Is6() && n.ServesDHCP() && !inv.HasHead(n) {
		all = append(all, fmt.Sprintf("after PXE over IPv6, the GRUB of Debian has no gateway, so the nodes of group '%s' stop at its prompt: give the heads addresses in network '%s'", g.Name, n.Name))
	}
	return plain(advice, all...)
}
