package settings

import (
	"fmt"

	"github.com/clustervision/luna/boot/method"
	"github.com/clustervision/luna/internal/finding"
	"github.com/clustervision/luna/inventory"
)

// This file has the faults of the settings that osimages, groups and nodes determine together: the version and the kernel options.

// ofPromotion returns a group whose nodes wait, because the heads have no version that was promoted for it.
func ofPromotion(inv *inventory.Inventory, g *inventory.Group) []fault {
	if _, isPromoted := inv.PromotedVersion(g); isPromoted || g.Version != nil || !inv.HasReadyVersion(g.OSImage) {
		return nil
	}
	image, _ := inv.OSImageByID(g.OSImage) // exists, because it has a version
	text := fmt.Sprintf("the nodes of group %[1]s cannot boot, because osimage '%[2]s' has no promoted version for them: luna osimage promote %[2]s", names, image.Name)
	return []fault{{"group", g.Name, text, fmt.Sprint(g.ID, " promotion"), warning, as(finding.NotPromoted, finding.Subjects{"image": image.Name})}}
}

// ofBoot returns the faults in the own settings of a node. Without a node, ofBoot returns those of the group.
func ofBoot(inv *inventory.Inventory, s scope, g *inventory.Group, n *inventory.Node) (all []fault) {
	object := "group"
	name := g.Name
	id := g.ID
	version := g.Version
	options := g.KernOpts
	if n != nil {
		object = "node"
		name = n.Name
		id = n.ID
		version = n.Version
		options = n.KernOpts
	}
	if version != nil {
		pin, _ := inventory.PinOf(g, n)
		if _, err := inv.Pinned(pin, g.OSImage); err != nil {
			awaitsBuild := s.restores(object, name) && len(s.before.SortedVersions(g.OSImage)) == 0
			all = append(all, fault{object, name, err.Error(), fmt.Sprint(id, g.OSImage, " version ", *version), refuseIf(!awaitsBuild), wrongPin(inv, g, pin)})
		}
	}
	image, ok := inv.OSImageByID(g.OSImage)
	if options == "" || !ok {
		return all
	}
	settings := image.OSImageSettings
	settings.KernOpts = inv.KernelOptions(g, n)
	_, wrong := inventory.SplitKernopts(settings.KernOpts)
	if err := method.CheckFIPS(image.Name, settings); err != nil && !method.WantsFIPS(image.OSImageSettings) {
		wrong = append(wrong, err.Error())
	}
	for _, why := range wrong {
		text := fmt.Sprintf("the kernel options of %s '%s', together with the inherited options (%d bytes): %s", object, name, len(settings.KernOpts), why)
		all = append(all, fault{object, name, text, fmt.Sprint(id, " kernopts ", why), refuseNew, nil})
	}
	return all
}

func wrongPin(inv *inventory.Inventory, g *inventory.Group, pin inventory.Pin) *meaning {
	subjects := finding.Subjects{"name": pin.Name, "version": pin.Version}
	if image, ok := inv.OSImageByID(g.OSImage); ok {
		subjects["image"] = image.Name
	}
	if pin.Object == "node" {
		return as(finding.WrongNodePin, subjects)
	}
	return as(finding.WrongGroupPin, subjects)
}

// ofBoots returns the result of ofBoot for each group and each node.
func ofBoots(inv *inventory.Inventory, s scope) []fault {
	all := each(s.groups, inv.Groups(), func(g *inventory.Group) []fault { return ofBoot(inv, s, g, nil) })
	for _, n := range s.ownBoot() {
		if g, ok := inv.GroupByID(n.Group); ok {
			all = append(all, ofBoot(inv, s, g, n)...)
		}
	}
	return all
}

// ofFIPS returns the osimages with an incomplete FIPS mode. A document may restore them, because a build refuses them later.
func ofFIPS(inv *inventory.Inventory, s scope) []fault {
	return each(s.settings, inv.OSImages(), func(o *inventory.OSImage) []fault {
		if err := method.CheckFIPS(o.Name, o.OSImageSettings); err != nil {
			return []fault{{"osimage", o.Name, err.Error(), fmt.Sprint(o.ID, " fips"), refuseIf(!s.restores("osimage", o.Name)), nil}}
		}
		return nil
	})
}

// ofRolledBackPins returns the groups and the nodes that still boot a rolled-back version.
func ofRolledBackPins(inv *inventory.Inventory, s scope) []fault {
	of := func(g *inventory.Group, object, name string, pin *string) []fault {
		image, ok := inv.OSImageByID(g.OSImage)
		if pin == nil || !ok || !image.IsRolledBack(*pin) {
			return nil
		}
		text := fmt.Sprintf("a pin has priority over the rollback, so version %s still boots on %s %s. To remove a pin, set version= without a value", *pin, object, names)
		return []fault{{object, name, text, object + " " + name + " rolled back " + *pin, advice, nil}}
	}
	all := each(s.groups, inv.Groups(), func(g *inventory.Group) []fault { return of(g, "group", g.Name, g.Version) })
	for _, n := range s.ownBoot() {
		g, _ := inv.GroupByID(n.Group) // each node has a group
		all = append(all, of(g, "node", n.Name, n.Version)...)
	}
	return all
}
