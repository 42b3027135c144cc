package api

import (
	"cmp"
	"context"
	"net/url"
	"strings"

	"github.com/clustervision/luna/boot/method"
	"github.com/clustervision/luna/checks/erasure"
	"github.com/clustervision/luna/internal/released"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/plan"
)

// Reinstall has the options of a reinstallation.
type Reinstall struct {
	Wipe      bool   `json:"wipe,omitempty" doc:"the next installation may erase data that Luna did not write for the node, and may choose among disks that match; needs the role admin"`
	EraseKept bool   `json:"erase_kept,omitempty" doc:"the next installation erases the preserved file systems; needs the role admin"`
	Cancel    bool   `json:"cancel,omitempty" doc:"cancel an earlier request"`
	Erase     string `json:"erase,omitempty" doc:"mount points of single preserved file systems that the next installation erases, with commas between them; needs the role admin"`
	Adopt     bool   `json:"adopt,omitempty" doc:"the next installation treats the partitions that Luna has created for another node or cluster as its own; needs the role admin"`

	EraseOthers bool `json:"erase_others,omitempty" doc:"with wipe: the next installation also erases the preserved file systems of other nodes and clusters, but not those of the node; needs the role admin"`
}

// Adoption is the body of a request for an adoption, which has no options.
type Adoption struct{}

// NodeDisks is the state of the declared disks of a node.
type NodeDisks struct {
	State     string `json:"state" enum:"installed,install,reinstall,scratch" doc:"installed: the node boots from its disk; install: the heads know no finished installation on this machine; reinstall: an administrator has requested an installation; scratch: the root is in memory"`
	Wipe      bool   `json:"wipe,omitempty" doc:"the next installation may erase data that Luna did not write for the node"`
	EraseKept bool   `json:"erase_kept,omitempty" doc:"the next installation erases the preserved file systems"`
	Erase     string `json:"erase,omitempty" doc:"mount points of single preserved file systems that the next installation erases, with commas between them"`
	Adopt     bool   `json:"adopt,omitempty" doc:"the next boot adopts the partitions that Luna has created for another node or cluster"`

	EraseOthers bool `json:"erase_others,omitempty" doc:"the next installation erases the preserved file systems of other nodes and clusters"`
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
	if method.Root(g.GroupSettings) == plan.RootDisk {
		return DisksInstall
	}
	if sets, _ := method.DiskSets(g.GroupSettings); sets != nil {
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
	} else if use == DisksInstall && order.Replaces() {
		use = DisksReinstall
	}
	return &NodeDisks{State: use, Wipe: order.Wipe, EraseKept: order.EraseKept, Erase: order.Erase, Adopt: order.Adopt, EraseOthers: order.EraseOthers}
}

// ArmedNodes are nodes whose next boot erases data.
type ArmedNodes struct {
	Nodes  []string `json:"nodes" doc:"names of the nodes"`
	Erases string   `json:"erases" doc:"what the next boot erases"`
}

// diskRoutes registers the operations on declared disks.
func diskRoutes(s *server) {
	on(s, RoleOperator, "POST", "/v1/nodes/{name}/reinstall", "Reinstall nodes with a disk layout at their next boot", func(ctx context.Context, in *change[Reinstall]) (*body[Written], error) {
		r := in.Body
		if c := caller(ctx); r != (Reinstall{Cancel: r.Cancel}) && c.Role < RoleAdmin {
			return nil, denied(c, RoleAdmin)
		}
		return orderDisks(ctx, s, in.Name, inventory.ReinstallNodes{
			Wipe: r.Wipe, EraseOthers: r.EraseOthers, EraseKept: r.EraseKept, Erase: r.Erase, Adopt: r.Adopt, Cancel: r.Cancel,
		})
	})
	on(s, RoleAdmin, "POST", "/v1/nodes/{name}/adopt", "Give nodes the installation and the preserved file systems on their disks at their next boot", func(ctx context.Context, in *change[Adoption]) (*body[Written], error) {
		return orderDisks(ctx, s, in.Name, inventory.ReinstallNodes{Adopt: true, KeepSystem: true})
	})
}

// orderDisks gives the order c to a selection of nodes.
func orderDisks(ctx context.Context, s *server, selection string, c inventory.ReinstallNodes) (*body[Written], error) {
	inv := backend(ctx).View()
	nodes, err := selectNodes(inv, "", selection)
	if err != nil {
		return nil, err
	}
	hasDisks := map[inventory.ID]bool{}
	for _, n := range nodes {
		g, _ := inv.GroupByID(n.Group)
		switch {
		case c.Cancel, hasDisks[g.ID]:
		case diskUse(g) != "":
			hasDisks[g.ID] = true
		case !method.HasForeignData(inv, g, n):
			return nil, inventory.Errorf(inventory.KindRefused, "node", n.Name,
				"group '%s' of node '%s' has no disk layout, so each boot without localboot installs the node", g.Name, n.Name)
		case !c.Wipe:
			return nil, inventory.Errorf(inventory.KindRefused, "node", n.Name, "node '%s': %s. To permit this, add --wipe", n.Name, released.ForeignData)
		}
		c.Nodes = append(c.Nodes, n.Name)
	}
	out, err := s.write(ctx, c)
	if err != nil || len(nodes) == 0 {
		return out, err
	}
	w := &out.Body
	if !c.Cancel {
		effect := erasure.Describe(c)
		if len(hasDisks) == 0 {
			effect = "the next boot of " + hostlist.Compress(c.Nodes) + " erases " + erasure.ErasedAfterNetboot
		}
		if w.Entry == 0 {
			effect = "after this change, " + effect
		}
		w.Notice = strings.TrimSpace(effect + "\n" + w.Notice)
	}
	w.announce(erasure.Obstacles(inv, c, nodes), w.Changes != nil)
	return out, nil
}

// recoveryWarnings returns how a recovery on the local head would change what the next boots erase.
func recoveryWarnings(ctx context.Context, b Backend) ([]string, error) {
	self, err := b.Self(ctx)
	if err != nil {
		return nil, err
	}
	now := b.View()
	head, isMember := now.Head(self.Name)
	if !isMember {
		return nil, inventory.NotFound("head", self.Name)
	}
	result, _, then, err := b.Preview(caller(ctx).asker(), inventory.AdoptCluster{Head: *head})
	if then == nil {
		return nil, cmp.Or(err, result.Into(nil))
	}
	return append([]string{}, erasure.Announce(now, then)...), nil
}

// announce adds warnings about the disks of nodes. Clients print no warnings of a dry run, so these become notices, too.
func (w *Written) announce(warnings []string, dry bool) {
	w.Warnings = append(w.Warnings, warnings...)
	if dry {
		for _, text := range warnings {
			w.Notice = strings.TrimSpace(w.Notice + "\nafter this change, " + text)
		}
	}
}

// AdoptDisks gives nodes the data that Luna has written to their disks for another node or cluster. nodes is a selection.
func (c *Client) AdoptDisks(ctx context.Context, nodes string) (Written, error) {
	return fetch[Written](ctx, c, "POST", "/v1/nodes/"+url.PathEscape(nodes)+"/adopt", Adoption{})
}

// Reinstall lets nodes install their declared disks at their next boot. nodes is a selection.
func (c *Client) Reinstall(ctx context.Context, nodes string, r Reinstall) (Written, error) {
	return fetch[Written](ctx, c, "POST", "/v1/nodes/"+url.PathEscape(nodes)+"/reinstall", r)
}
