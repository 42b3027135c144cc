package faults

import (
	"fmt"
	"iter"
	"regexp"
	"slices"
	"strings"

	"github.com/clustervision/luna/internal/settings/bootpath"
	"github.com/clustervision/luna/inventory"
)

// This file has the faults of the settings that osimages, groups and nodes determine together: the version and the kernel options.

var versionID = regexp.MustCompile(`^[0-9a-f]{16}$`)

// ofOSImage returns the faults of the withdrawn versions.
func ofOSImage(inv *inventory.Inventory, o *inventory.OSImage) (all []fault) {
	if o.Withdrawn == "" {
		return nil
	}
	for id := range strings.SplitSeq(o.Withdrawn, ",") {
		if !versionID.MatchString(id) {
			text := fmt.Sprintf("osimage '%[1]s': '%.40[2]s' in withdrawn is no ID of a version, which has 16 hex digits. To withdraw a version: luna osimage rollback %[1]s", o.Name, id)
			all = append(all, fault{"osimage", o.Name, text, fmt.Sprint(o.ID, " withdrawn ", id), invalid})
		}
	}
	_, boots := inv.BootVersion(o.ID)
	if !boots && slices.ContainsFunc(inv.SortedVersions(o.ID), func(v *inventory.ImageVersion) bool { return v.Ready }) {
		text := fmt.Sprintf("all versions of osimage '%[1]s' that nodes could boot are withdrawn: luna osimage rollback %[1]s --to VERSION", o.Name)
		all = append(all, fault{"osimage", o.Name, text, fmt.Sprint(o.ID, " withdrawn"), invalid})
	}
	return all
}

// ofBoot returns the faults in the own settings of a node. Without a node, ofBoot returns those of the group.
func ofBoot(inv *inventory.Inventory, g *inventory.Group, n *inventory.Node) (all []fault) {
	object, name, id, version, options := "group", g.Name, g.ID, g.Version, g.KernOpts
	if n != nil {
		object, name, id, version, options = "node", n.Name, n.ID, n.Version, n.KernOpts
	}
	if version != nil {
		pin, _ := inventory.PinOf(g, n)
		if _, err := inv.Pinned(pin, g.OSImage); err != nil {
			all = append(all, fault{object, name, err.Error(), fmt.Sprint(id, g.OSImage, " version ", *version), pinned})
		}
	}
	image, ok := inv.OSImageByID(g.OSImage)
	if options == "" || !ok {
		return all
	}
	settings := image.OSImageSettings
	settings.KernOpts = inv.KernelOptions(g, n)
	_, wrong := inventory.SplitKernopts(settings.KernOpts)
	if err := bootpath.CheckFIPS(image.Name, settings); err != nil && !bootpath.WantsFIPS(image.OSImageSettings) {
		wrong = append(wrong, err.Error())
	}
	for _, why := range wrong {
		text := fmt.Sprintf("the kernel options of %s '%s', together with the inherited options (%d bytes): %s", object, name, len(settings.KernOpts), why)
		all = append(all, fault{object, name, text, fmt.Sprint(id, " kernopts ", why), invalid})
	}
	return all
}

// ofNodeBoots returns the result of ofBoot for each node.
func ofNodeBoots(inv *inventory.Inventory, nodes iter.Seq[*inventory.Node]) (all []fault) {
	for n := range nodes {
		if n.Version == nil && n.KernOpts == "" {
			continue
		}
		if g, ok := inv.GroupByID(n.Group); ok {
			all = append(all, ofBoot(inv, g, n)...)
		}
	}
	return all
}

// isPacked reports whether the osimage of the group or the node with a pin had a version before a command. A document that
// builds a cluster comes before the first pack.
func (f fault) isPacked(before, after *inventory.Inventory) bool {
	g, ok := after.Group(f.name)
	if n, isNode := after.Node(f.name); isNode && f.object == "node" {
		g, ok = after.GroupByID(n.Group)
	}
	return ok && len(before.SortedVersions(g.OSImage)) > 0
}

// inheritedOptions warns if kernopts-= names an option that a group or a node inherits. The option stays.
func inheritedOptions(d inventory.Document, inv *inventory.Inventory) []string {
	warning := func(object, name, inherited, left string) []string {
		kept := strings.Fields(left)
		for option := range strings.FieldsSeq(inherited) {
			if !slices.Contains(kept, option) {
				return []string{fmt.Sprintf("%[1]s '%[2]s' inherits the kernel option %[3]s, so the option stays: `luna %[1]s show %[2]s --origin` names its object", object, name, option)}
			}
		}
		return nil
	}
	for name, p := range d.Groups {
		if g, ok := inv.Group(name); ok && !p.Has("kernopts") && slices.Contains(p.Names(), "kernopts") {
			inherited := inv.KernelOptions(&inventory.Group{OSImage: g.OSImage}, nil)
			left := inventory.GroupSettings{KernOpts: inherited}
			p.Into(&left)
			if w := warning("group", name, inherited, left.KernOpts); w != nil {
				return w
			}
		}
	}
	for name, p := range d.Nodes {
		if n, ok := inv.Node(name); ok && !p.Has("kernopts") && slices.Contains(p.Names(), "kernopts") {
			g, _ := inv.GroupByID(n.Group) // each node has a group
			left := inventory.NodeSettings{KernOpts: inv.KernelOptions(g, nil)}
			p.Into(&left)
			if w := warning("node", name, inv.KernelOptions(g, nil), left.KernOpts); w != nil {
				return w
			}
		}
	}
	return nil
}

// newPinsNotCompressed warns about the pins of nodes that have no compressed root after a command. Such nodes still boot, so the
// status has advice, and no fault. s is the scope in after.
func newPinsNotCompressed(before, after *inventory.Inventory, s scope) []string {
	messages := func(inv *inventory.Inventory, s scope) []string {
		if s.settings {
			return bootpath.PinsNotCompressed(inv, inv.Nodes())
		}
		return bootpath.PinsNotCompressed(inv, s.nodes)
	}
	now := messages(after, s)
	if now == nil {
		return nil
	}
	known := messages(before, scopeOf(before, before, after))
	return slices.DeleteFunc(now, func(text string) bool { return slices.Contains(known, text) })
}
