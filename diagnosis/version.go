package diagnosis

import (
	"regexp"
	"slices"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/node/boothistory"
	"github.com/clustervision/luna/inventory"
)

// isPinned reports whether the node or its group has the field version. A pack does not change the version of such a node.
func isPinned(n *node) bool {
	_, ok := inventory.PinOf(n.group, n.Node)
	return ok
}

// wrongPin returns the rule for a group or a node whose pin names no version of its osimage.
func wrongPin(object string) rule {
	return rule{
		name: "wrong-" + object + "-pin", fields: "group osimage version",
		warning: regexp.MustCompile(`^` + object + ` '(?P<name>[^']+)' has version=(?P<version>\S+), and osimage '(?P<image>[^']+)' has no such version`),
		cause:   object + " {name} is pinned to version {version}, which osimage {image} does not have",
		remedies: try(
			"luna osimage show {image} --all", "list the versions",
			"luna "+object+" set {name} version=", "remove the pin"),
		node: beforeInstaller(func(n *node) *match {
			pin, _ := inventory.PinOf(n.group, n.Node)
			if pin.Object != object || n.staysLocal {
				return nil
			}
			if _, err := n.site.Inventory.Pinned(pin, n.group.OSImage); err == nil {
				return nil
			}
			return because().with("name", pin.Name).with("version", pin.Version)
		}),
	}
}

func lacksAllowedVersion(n *node) *match {
	if n.image == nil || n.staysLocal || isPinned(n) {
		return nil
	}
	versions := n.site.Inventory.SortedVersions(n.image.ID)
	if len(versions) == 0 || slices.ContainsFunc(versions, func(v *inventory.ImageVersion) bool { return !n.image.IsWithdrawn(v.ID) }) {
		return nil
	}
	return because()
}

// rollback returns the commands against a problem that has begun with a pack.
func rollback(n *node) []api.Remedy {
	inv := n.site.Inventory
	if n.state.Outdated { // after a rollback or a further pack
		return try("lpower {nodes} reset", "install version "+n.state.Wanted+", which has replaced the version with the problem")
	}
	r, err := inventory.RollbackOf(inv, n.image.Name, "")
	if err != nil {
		return nil
	}
	command := "luna osimage rollback " + n.image.Name
	// The previous version may have the problem too.
	for _, b := range slices.Backward(n.boots) {
		if b.Version == "" || b.Version == r.Withdrawn[0] || !boothistory.Reached(b, inventory.StageUp) || n.image.IsWithdrawn(b.Version) {
			continue
		}
		if good, err := inventory.RollbackOf(inv, n.image.Name, b.Version); err == nil && good.To != r.To {
			r, command = good, command+" --to "+b.Version
		}
		break
	}
	return try(command, "let all nodes of the osimage boot the earlier version "+r.To.ID)
}
