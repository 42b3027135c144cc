package diagnosis

import (
	"slices"

	"github.com/clustervision/luna/internal/finding"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/rollout/canary"
	"github.com/clustervision/luna/rollout/outdated"
)

// isPinned reports whether the node or its group has the field version. A build does not change the version of such a node.
func isPinned(n *node) bool {
	_, ok := inventory.PinOf(n.group, n.Node)
	return ok
}

// wrongPin returns the rule for a group or a node whose pin names no version of its osimage.
func wrongPin(k *finding.Kind, object string) rule {
	return about(k, rule{fields: "group osimage version", node: beforeInstaller(func(n *node) *match {
		pin, _ := inventory.PinOf(n.group, n.Node)
		if pin.Object != object || n.staysLocal {
			return nil
		}
		if _, err := n.site.Inventory.Pinned(pin, n.group.OSImage); err == nil {
			return nil
		}
		return because().with("name", pin.Name).with("version", pin.Version)
	})})
}

func lacksPromotion(n *node) *match {
	if n.image == nil || n.staysLocal || isPinned(n) {
		return nil
	}
	if _, err := n.site.Inventory.TargetVersion(n.group, n.Node); err == nil || !n.site.Inventory.HasReadyVersion(n.image.ID) {
		return nil
	}
	return because()
}

// versionFields are the settings that have an effect only through the version of a boot.
var versionFields = []string{outdated.Build, outdated.Promoted, "version", "kernver", "dracutmodules"}

func isBuild(e outdated.Edit) bool { return e.Field == outdated.Build }

// withoutOtherVersions removes the changes that have not led to the version of the bad boot, or that have led to a good version.
func (n *node) withoutOtherVersions(effects []outdated.Edit, o onset) []outdated.Edit {
	if o.worked[o.bad.Version] {
		return slices.DeleteFunc(effects, func(e outdated.Edit) bool { return slices.Contains(versionFields, e.Field) })
	}
	var booted uint64 // log entry of the build
	for _, e := range effects {
		if isBuild(e) && len(o.bad.Stages) > 0 && (e.Item == o.bad.Version || o.bad.Version == "" && n.mayGet(e.Item)) {
			booted = e.Entry.ID
		}
	}
	return slices.DeleteFunc(effects, func(e outdated.Edit) bool {
		if _, after, _ := e.Objects(); e.Field == outdated.Promoted && o.bad.Version != "" {
			g, isGroup := after.(*inventory.Group)
			return !isGroup || g.Promoted.Last() != o.bad.Version
		}
		if !isBuild(e) {
			return false
		}
		if e.Entry.ID > booted {
			return true
		}
		// Of the builds before all known boots, only the last one counts. The first version of an osimage is no change.
		return n.isBeforeBoots(e.Entry.At) && (e.Entry.ID < booted || !n.hasVersionBefore(e.Item))
	})
}

// mayGet reports whether a boot of the node can have got a version, which is neither rolled back nor a draft for other nodes.
func (n *node) mayGet(id string) bool {
	inv := n.site.Inventory
	v, exists := inv.Version(id)
	isDraft := !exists || inv.IsDraft(v, n.group)
	return !n.image.IsRolledBack(id) && (!isDraft || inv.Attempt(n.ID).System.Version == id)
}

func (n *node) hasVersionBefore(id string) bool {
	versions := n.site.Inventory.SortedVersions(n.image.ID)
	return len(versions) > 1 && versions[len(versions)-1].ID != id
}

// newVersion returns the last version in the boots, and the different version before it. ok is false if the boots have no two
// versions, or if the last version has worked.
func (o onset) newVersion(boots []inventory.Boot) (version, before string, ok bool) {
	for _, b := range boots {
		if b.Version != "" && b.Version != version {
			before = version
			version = b.Version
		}
	}
	return version, before, before != "" && !o.worked[version]
}

// isUpgrade reports whether the problem has begun with a newer version of the same osimage. The log may have no such build in the
// period: a build can return to an earlier ID, and the heads need time to fetch a version.
func (n *node) isUpgrade(o onset) bool {
	if o.bad.Version == "" {
		return false
	}
	id, before, isNew := o.newVersion(n.boots[:o.first+1])
	is, exists := n.site.Inventory.Version(id)
	was, existed := n.site.Inventory.Version(before)
	return isNew && exists && existed && was.Image == is.Image && is.Compare(was) > 0
}

// isRefusedRollback reports whether a command returns to the previous version of an osimage that has no such version.
func (n *node) isRefusedRollback(command string) bool {
	if n.image == nil || command != "luna osimage rollback "+n.image.Name {
		return false
	}
	_, err := canary.RollbackOf(n.site.Inventory, n.image, "")
	return err != nil
}

// installing returns a redeployment, or the request without which it would skip a node with root=disk.
func (n *node) installing(redeploy finding.Advice) remedies {
	if !n.site.Inventory.IsInstalled(n.Node) {
		return remedies{redeploy}
	}
	return remedies{try(reinstall+"{nodes}", "let the next boot "+redeploy.Effect, reinstalls)}
}

// rollback returns the commands against a problem that has begun with a build.
func rollback(n *node, o onset) remedies {
	inv := n.site.Inventory
	promoted := inv.PromotedVersions(n.group)
	if promoted == nil {
		return nil
	}
	// A draft or a replaced version needs no rollback, which would take a good version from the other nodes.
	isOther := len(n.boots) > 0 && !slices.Contains([]string{"", promoted[0].ID}, n.boots[len(n.boots)-1].Version)
	if n.state.Outdated || isOther {
		effect := "install version " + promoted[0].ID + " in place of the version with the problem"
		if n.state.State == state.Up {
			return n.installing(try("luna node redeploy {nodes}", effect, restarts))
		}
		return remedies{try("lpower {nodes} reset", effect, restarts, needsBMC)}
	}
	if len(promoted) < 2 {
		return nil
	}
	// The previous version may have the problem too.
	to := 1 + max(0, slices.IndexFunc(promoted[1:], func(v *inventory.ImageVersion) bool { return o.worked[v.ID] }))
	return remedies{try(canary.RollbackTo(inv, n.group, promoted[to].ID), "let the nodes boot the earlier version "+promoted[to].ID, ofImage)}
}
