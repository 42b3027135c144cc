package settings

import (
	"fmt"
	"slices"

	"github.com/clustervision/luna/boot/method"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan/kernopts"
)

// This file has the rules that compare settings with an image version.

// target is a version with the settings of the nodes that boot it.
type target struct {
	before  *inventory.Inventory // the state before the command
	inv     *inventory.Inventory
	group   *inventory.Group
	node    *inventory.Node // nil for the nodes without own settings
	version *inventory.ImageVersion
}

// eachTarget applies a rule to the groups, and to the nodes with own settings. A node does not repeat a fault of its group.
func eachTarget(find func(target) []fault) finder {
	of := func(inv *inventory.Inventory, s scope, g *inventory.Group, n *inventory.Node) []fault {
		v, err := inv.TargetVersion(g, n)
		if err != nil {
			return nil // other rules report a missing version
		}
		all := find(target{s.before, inv, g, n, v})
		draft, hasDraft := inv.Draft(g)
		if all == nil || !hasDraft || find(target{s.before, inv, g, n, draft}) != nil {
			return all
		}
		for i := range all {
			all[i].text += ". The draft " + draft.ID + " already has the correction, so try it: luna node redeploy %" + g.Name
		}
		return all
	}
	return func(inv *inventory.Inventory, s scope) []fault {
		all := each(s.groups, inv.Groups(), func(g *inventory.Group) []fault { return of(inv, s, g, nil) })
		for _, nodes := range bootingAlike(s.ownBoot()) {
			g, _ := inv.GroupByID(nodes[0].Group) // each node has a group
			for _, f := range of(inv, s, g, nodes[0]) {
				if !slices.ContainsFunc(of(inv, s, g, nil), func(common fault) bool { return common.key == f.key }) {
					all = append(all, f.onNodes(nodes)...)
				}
			}
		}
		return all
	}
}

// bootingAlike returns the sets of nodes that need the same of the same version.
func bootingAlike(nodes []*inventory.Node) (sets [][]*inventory.Node) {
	type needs struct {
		group     inventory.ID
		pin, fips string
		service   bool
	}
	places := map[needs]int{}
	for _, n := range nodes {
		if n.LocalBoot {
			continue
		}
		key := needs{group: n.Group, fips: kernopts.Value(n.KernOpts, "fips"), service: n.Service}
		if n.Version != nil {
			key.pin = *n.Version
		}
		at, known := places[key]
		if !known {
			at = len(sets)
			places[key] = at
			sets = append(sets, nil)
		}
		sets[at] = append(sets[at], n)
	}
	return sets
}

// onNodes returns a copy of a fault for each node.
func (f fault) onNodes(nodes []*inventory.Node) (all []fault) {
	text := names + ": " + f.text
	for _, n := range nodes {
		all = append(all, fault{"node", n.Name, text, n.Name + " " + f.key, f.severity, nil})
	}
	return all
}

func (t target) image() *inventory.OSImage {
	image, _ := t.inv.OSImageByID(t.group.OSImage) // exists, because the group has a version
	return image
}

func (t target) refusal() error { return method.Refusal(t.inv, t.group, t.node, t.version) }

func (t target) cannotBoot(reason string) []fault {
	text := "cannot boot: " + reason
	if t.node == nil {
		text = fmt.Sprintf("the nodes of group '%s' %s", t.group.Name, text)
	}
	return []fault{{"group", t.group.Name, text, fmt.Sprint(t.group.ID, reason), fatalIf(couldBoot(t.before, t.group.ID, t.node)), nil}}
}

// couldBoot reports whether Luna knew of nothing that stopped a group, or one of its nodes, in the state before a command.
func couldBoot(before *inventory.Inventory, group inventory.ID, n *inventory.Node) bool {
	if n != nil {
		if n, _ = before.NodeByID(n.ID); n == nil {
			return false
		}
		group = n.Group
	}
	g, existed := before.GroupByID(group)
	if !existed {
		return false
	}
	v, err := before.TargetVersion(g, n)
	return err == nil && method.Refusal(before, g, n, v) == nil && method.NoRoot(g) == ""
}

func ofRefusal(t target) []fault {
	if err := t.refusal(); err != nil {
		return t.cannotBoot(err.Error())
	}
	return nil
}

func ofFirmware(t target) []fault {
	if t.refusal() != nil {
		return nil
	}
	return plain(advice, method.UnsupportedFirmware(t.group, t.image(), t.version))
}

func ofCompressed(t target) []fault {
	return plain(advice, method.NotCompressed(t.inv, t.group, t.node, t.version)...)
}

func ofSecureBoot(t target) []fault {
	if t.group.Chain() == "" {
		return nil
	}
	return plain(advice, method.SecureBootFaults(t.group.Chain(), t.image().Name, t.version.SecureBoot)...)
}

// OfVersion returns the warnings for a build: the faults that the groups of an osimage have with a new version. The build itself
// reports the compressed root and Secure Boot, because it knows the causes in the image directory.
func OfVersion(inv *inventory.Inventory, osimage inventory.ID, v inventory.ImageVersion) []string {
	v.Image = osimage
	var all []fault
	for of := range inv.Groups() {
		if of.OSImage != osimage {
			continue
		}
		g := newGroup(inv, of)
		g.checkParams(v.NetworkManagers)
		t := target{inv, inv, of, nil, &v}
		all = slices.Concat(all, g.faults, ofRefusal(t), ofFirmware(t))
	}
	all = append(all, ofMissingHashes(inv, &v)...)
	return warningsOf(all)
}
