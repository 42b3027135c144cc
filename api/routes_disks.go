package api

import (
	"context"
	"fmt"
	"net/url"

	"github.com/clustervision/luna/internal/bootpath"
	"github.com/clustervision/luna/internal/plan"
	"github.com/clustervision/luna/inventory"
)

// Reinstall has the options of a reinstallation.
type Reinstall struct {
	Wipe      bool `json:"wipe,omitempty" doc:"the next installation may erase data that Luna did not write for the node, and may choose among disks that match; needs the role admin"`
	EraseKept bool `json:"erase_kept,omitempty" doc:"the next installation erases the kept file systems; needs the role admin"`
	Cancel    bool `json:"cancel,omitempty" doc:"withdraw an earlier request"`
}

// NodeDisks is the state of the declared disks of a node.
type NodeDisks struct {
	State     string `json:"state" enum:"installed,install,reinstall,scratch" doc:"installed: the node boots from its disk; install: the heads know no finished installation on this machine; reinstall: an administrator has ordered an installation; scratch: the root is in memory"`
	Wipe      bool   `json:"wipe,omitempty" doc:"the next installation may erase data that Luna did not write for the node"`
	EraseKept bool   `json:"erase_kept,omitempty" doc:"the next installation erases the kept file systems"`
}

// The values of NodeDisks.State.
const (
	DisksInstalled = "installed"
	DisksInstall   = "install"
	DisksReinstall = "reinstall"
	DisksScratch   = "scratch"
)

// diskUse returns the state of the disks of a new node in the group, or "" without declared disks.
func diskUse(g *inventory.Group) string {
	if bootpath.Root(g.GroupSettings) == plan.RootDisk {
		return DisksInstall
	}
	if sets, _ := bootpath.DiskSets(g.GroupSettings); sets != nil {
		return DisksScratch
	}
	return ""
}

// disksOf returns the state of the disks of a node, or nil. use is the result of diskUse.
func disksOf(inv *inventory.Inventory, n *inventory.Node, use string) *NodeDisks {
	if use == "" {
		return nil
	}
	order := inv.PendingReinstallation(n)
	if inv.IsInstalled(n) {
		use = DisksInstalled
	} else if use == DisksInstall && order.Order > 0 {
		use = DisksReinstall
	}
	return &NodeDisks{State: use, Wipe: order.Wipe, EraseKept: order.EraseKept}
}

// diskRoutes registers the operations on declared disks.
func diskRoutes(s *server) {
	on(s, RoleOperator, "POST", "/v1/nodes/{name}/reinstall", "Install the declared disks of nodes again at their next boot", func(ctx context.Context, in *change[Reinstall]) (*body[Written], error) {
		r, inv := in.Body, s.b.View()
		if c := caller(ctx); (r.Wipe || r.EraseKept) && c.Role < RoleAdmin {
			return nil, denied(c, RoleAdmin)
		}
		nodes, err := selectNodes(inv, "", in.Name)
		if err != nil {
			return nil, err
		}
		c := inventory.ReinstallNodes{Wipe: r.Wipe, EraseKept: r.EraseKept, Cancel: r.Cancel}
		var local []string
		hasDisks := map[inventory.ID]bool{}
		for _, n := range nodes {
			if g, ok := inv.GroupByID(n.Group); ok && !r.Cancel && !hasDisks[g.ID] {
				if hasDisks[g.ID] = diskUse(g) != ""; !hasDisks[g.ID] {
					return nil, inventory.Errorf(inventory.KindRefused, "node", n.Name,
						"group '%s' of node '%s' has no declared disks, so each boot without localboot installs the node", g.Name, n.Name)
				}
			}
			if c.Nodes = append(c.Nodes, n.Name); n.LocalBoot {
				local = append(local, n.Name)
			}
		}
		out, err := s.write(ctx, c)
		if err == nil && !r.Cancel && len(nodes) > 0 {
			describeReinstall(&out.Body, c, local)
		}
		return out, err
	})
}

// describeReinstall adds the effect of a command. local are the nodes with localboot.
func describeReinstall(w *Written, c inventory.ReinstallNodes, local []string) {
	erases := "the declared file systems without keep"
	if c.EraseKept {
		erases = "all declared file systems, also those with keep"
	}
	if c.Wipe {
		erases += ", and all other data on the selected disks"
	}
	nodes := inventory.CompressHostlist(c.Nodes)
	w.Notice = fmt.Sprintf("the next boot of %[1]s erases %[2]s. A waiting installer continues at once. To restart: lpower %[1]s reset", nodes, erases)
	if w.Entry == 0 {
		w.Notice = "after this change, " + w.Notice
	}
	if local != nil {
		w.Warnings = append(w.Warnings, fmt.Sprintf("localboot prevents the installation: luna node set %s localboot=no", inventory.CompressHostlist(local)))
	}
}

// Reinstall lets nodes install their declared disks at their next boot. nodes is a selection.
func (c *Client) Reinstall(ctx context.Context, nodes string, r Reinstall) (Written, error) {
	return fetch[Written](ctx, c, "POST", "/v1/nodes/"+url.PathEscape(nodes)+"/reinstall", r)
}
