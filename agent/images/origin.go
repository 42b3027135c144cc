package images

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/image/origin"
	"github.com/clustervision/luna/image/source"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/history"
)

// warnOfOrigin warns if the image directory of an osimage does not stem from the newest version.
func warnOfOrigin(inv *inventory.Inventory, o *inventory.OSImage, effect string, progress func(api.JobEvent)) {
	newest, _ := inventory.NewestVersion(inv, o)
	doubt := origin.Origin(source.ReadOrigin(o.Path)).Doubt(o.Name, newest)
	if doubt != "" {
		progress(api.JobEvent{Phase: "warning", Message: doubt + ". " + effect})
	}
}

// extendOrigin records the new marks of an image directory. An image directory in a read-only directory can be built, so a failure is only a warning.
func extendOrigin(file source.OriginFile, before, after origin.Origin, progress func(api.JobEvent)) {
	added := slices.DeleteFunc(slices.Clone(after), func(mark string) bool { return slices.Contains(before, mark) })
	if err := file.Add(added); err != nil {
		progress(api.JobEvent{Phase: "warning", Message: fmt.Sprintf("the next build cannot know that the image directory has this version (%v): make the directory writable for the agent", err)})
	}
}

// noteGrab removes the versions that a node lacks from the origin of an image directory. The version of other hosts is unknown.
func noteGrab(inv *inventory.Inventory, o *inventory.OSImage, host string) error {
	n, ok := nodeOfHost(inv, host)
	if !ok {
		return nil
	}
	status, ok := inv.Status(n.ID)
	if !ok {
		return nil
	}
	installed, ok := inv.Version(history.Installed(status))
	if !ok || installed.Image != o.ID {
		return nil
	}
	return source.WriteOrigin(o.Path, origin.Grabbed(inv, installed, source.ReadOrigin(o.Path)))
}

// nodeOfHost returns the node with an address or a host name.
func nodeOfHost(inv *inventory.Inventory, host string) (*inventory.Node, bool) {
	address, err := netip.ParseAddr(host)
	if err != nil {
		name, _, _ := strings.Cut(host, ".")
		return inv.Node(name)
	}
	owner, ok := inv.Owner(address)
	if !ok {
		return nil, false
	}
	return inv.NodeByID(owner.ID)
}
