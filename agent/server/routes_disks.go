package server

import (
	"cmp"
	"context"
	"strings"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/boot/method"
	"github.com/clustervision/luna/checks/erasure"
	"github.com/clustervision/luna/internal/released"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/plan"
)

// diskUse returns the state of the disks of a new node in the group, or "" without a disk layout.
func diskUse(g *inventory.Group) string {
	if method.Root(g.GroupSettings) == plan.RootDisk {
		return api.DisksInstall
	}
	if sets, _ := method.DiskSets(g.GroupSettings); sets != nil {
		return api.DisksScratch
	}
	return ""
}

// disksOf returns the state of the disks of a node, or nil. use is the result of diskUse.
func disksOf(inv *inventory.Inventory, n *inventory.Node, use string) *api.NodeDisks {
	if use == "" {
		return nil
	}
	request := inv.PendingReinstallation(n)
	if inv.IsInstalled(n) {
		use = api.DisksInstalled
	} else if use == api.DisksInstall && request.Replaces() {
		use = api.DisksReinstall
	}
	return &api.NodeDisks{State: use, Wipe: request.Wipe, ErasePreserved: request.ErasePreserved, Erase: request.Erase, Adopt: request.Adopt, EraseOthers: request.EraseOthers}
}

// diskRoutes registers the operations on a disk layout.
func (s *Server) diskRoutes() {
	on(s, api.RoleOperator, "POST", "/v1/nodes/{name}/reinstall", "Reinstall nodes with a disk layout at their next boot", func(ctx context.Context, in *change[api.Reinstall]) (*api.Written, error) {
		r := in.Body
		if c := caller(ctx); r != (api.Reinstall{Cancel: r.Cancel}) && c.Role < api.RoleAdmin {
			return nil, denied(c, api.RoleAdmin)
		}
		return requestDisks(ctx, s, in.Name, inventory.ReinstallNodes{
			Wipe: r.Wipe, EraseOthers: r.EraseOthers, ErasePreserved: r.ErasePreserved, Erase: r.Erase, Adopt: r.Adopt, Cancel: r.Cancel,
		})
	})
	on(s, api.RoleAdmin, "POST", "/v1/nodes/{name}/adopt", "Give nodes the installation and the preserved file systems on their disks at their next boot", func(ctx context.Context, in *change[api.Adoption]) (*api.Written, error) {
		return requestDisks(ctx, s, in.Name, inventory.ReinstallNodes{Adopt: true, KeepSystem: true})
	})
}

// requestDisks gives the request c to a selection of nodes.
func requestDisks(ctx context.Context, s *Server, selection string, c inventory.ReinstallNodes) (*api.Written, error) {
	inv := s.Mesh.View()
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
	if !c.Cancel {
		effect := erasure.Describe(c)
		if len(hasDisks) == 0 {
			effect = "the next boot of " + hostlist.Compress(c.Nodes) + " erases " + erasure.ErasedAfterNetboot
		}
		if out.Entry == 0 {
			effect = "after this change, " + effect
		}
		out.Notice = strings.TrimSpace(effect + "\n" + out.Notice)
	}
	announce(out, erasure.Obstacles(inv, c, nodes), out.Changes != nil)
	return out, nil
}

// recoveryWarnings returns how a recovery on the local head would change what the next boots erase.
func (s *Server) recoveryWarnings(ctx context.Context) ([]string, error) {
	now := s.Mesh.View()
	head, isMember := now.Head(s.Mesh.Name)
	if !isMember {
		return nil, inventory.NotFound("head", s.Mesh.Name)
	}
	result, _, then, err := s.Mesh.Preview(caller(ctx).Asker(), inventory.AdoptCluster{Head: *head})
	if then == nil {
		return nil, cmp.Or(err, result.Into(nil))
	}
	return append([]string{}, erasure.Announce(now, then)...), nil
}
