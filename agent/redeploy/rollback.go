package redeploy

import (
	"fmt"
	"slices"

	"github.com/clustervision/luna/internal/node/boothistory"
	"github.com/clustervision/luna/internal/node/canary"
	"github.com/clustervision/luna/inventory"
)

// rollback returns the command that takes the wanted version away from a node, or "" if the osimage has no earlier version. The
// command prefers the last version that the node has run, because the versions in between may be broken, too.
func rollback(inv *inventory.Inventory, g *inventory.Group, n *inventory.Node, wanted *inventory.ImageVersion) string {
	image, _ := inv.OSImageByID(wanted.Image)
	pin, pinned := inventory.PinOf(g, n)
	var candidates []string
	if s, ok := inv.Status(n.ID); ok {
		for _, b := range slices.Backward(s.Boots) {
			if boothistory.Reached(b, inventory.StageUp) || canary.IsProven(inv.Proof(b.Version)) {
				candidates = append(candidates, b.Version)
			}
		}
		candidates = append(candidates, boothistory.Installed(s))
	}
	for _, v := range inv.SortedVersions(image.ID) {
		if v.Compare(wanted) < 0 {
			candidates = append(candidates, v.ID)
		}
	}
	for _, id := range candidates {
		switch v, ok := inv.Version(id); {
		case !ok || id == wanted.ID || v.Image != image.ID || !v.Ready || image.IsWithdrawn(id) || canary.IsSuspect(inv.Proof(id)):
		case pinned:
			return fmt.Sprintf("luna %s set %s version=%s", pin.Object, pin.Name, id)
		default: // the wanted version is the newest one
			return fmt.Sprintf("luna osimage rollback %s --to %s", image.Name, id)
		}
	}
	return ""
}
