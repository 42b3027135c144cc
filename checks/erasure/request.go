package erasure

import (
	"fmt"
	"slices"
	"strings"

	"github.com/clustervision/luna/boot/method"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/plan"
)

// Describe returns the effect of a new request.
func Describe(c inventory.ReinstallNodes) string {
	effect := "erases " + erasedBy(inventory.Reinstallation{Wipe: c.Wipe, EraseOthers: c.EraseOthers, ErasePreserved: c.ErasePreserved, Erase: c.Erase})
	if c.KeepSystem {
		effect = "keeps their finished installation and their preserved file systems"
	}
	if c.Adopt {
		effect = "adopts the disks, and " + effect
	}
	return fmt.Sprintf("the next boot of %[1]s %[2]s. A waiting installer continues at once. To restart: lpower %[1]s reset", hostlist.Compress(c.Nodes), effect)
}

// Obstacles returns the reasons why a reinstall request may have another effect than the administrator expects.
func Obstacles(inv *inventory.Inventory, c inventory.ReinstallNodes, selected []*inventory.Node) []string {
	all := messages{}
	unknown := map[inventory.ID][]string{}
	for _, n := range selected {
		if c.Cancel {
			continue
		}
		if n.LocalBoot {
			all.add(n, "localboot prevents the installation: luna node set "+nodes+" localboot=no")
		}
		g, _ := inv.GroupByID(n.Group)
		if _, known := unknown[g.ID]; !known {
			unknown[g.ID] = undeclared(g, c.Erase)
		}
		for _, mount := range unknown[g.ID] {
			all.add(n, "the layout of "+nodes+" has no "+mount+", so --erase-kept concerns only a file system of an earlier layout")
		}
	}
	return all.texts()
}

const tooLate = "the installer of " + nodes + " has started, and may still carry out the reinstall request: switch the machine off to stop it"

// isInstalling reports whether an installer runs, and does not wait for a new plan.
func isInstalling(s inventory.Status) bool {
	return s.Run != "" && !s.Failed && !s.Off && s.Stage != plan.StageSuccess && s.Stage != plan.StageFound
}

// undeclared returns the mount points of a list with commas that the layout of a group does not have.
func undeclared(g *inventory.Group, list string) []string {
	if list == "" {
		return nil
	}
	mounts := strings.Split(list, ",")
	sets, _ := method.DiskSets(g.GroupSettings)
	for _, set := range sets {
		for _, v := range set.Volumes {
			mounts = slices.DeleteFunc(mounts, func(mount string) bool { return mount == v.Mount })
		}
	}
	return mounts
}
