package server

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/history"
)

func (s *Server) nodeRoutes() {
	on(s, api.RoleReader, "GET", "/v1/nodes", "List nodes", func(ctx context.Context, in *struct {
		Group string `query:"group" doc:"name of a group; all groups by default"`
		Names string `query:"names" doc:"selection of nodes: a hostlist, @tag or %group; all nodes by default"`
	},
	) ([]api.Node, error) {
		inv := s.Mesh.View()
		nodes, err := selectNodes(inv, in.Group, in.Names)
		if err != nil {
			return nil, err
		}
		out := make([]api.Node, 0, len(nodes))
		render := newNodeRenderer(inv)
		for _, n := range nodes {
			node := render.node(n)
			if in.Names != "" {
				node.Initrd, node.Hardware = initrdOf(inv, n), hardwareOf(inv, n)
			}
			out = append(out, node)
		}
		s.fillProgress(ctx, out)
		hideOutput(ctx, out)
		return out, nil
	})
	on(s, api.RoleReader, "GET", "/v1/known-hosts", "Show the SSH host keys of nodes", func(_ context.Context, in *struct {
		Group string `query:"group" doc:"name of a group; all groups by default"`
		Names string `query:"names" doc:"selection of nodes: a hostlist, @tag or %group; all nodes by default"`
	},
	) (api.KnownHosts, error) {
		nodes, err := selectNodes(s.Mesh.View(), in.Group, in.Names)
		if err != nil {
			return api.KnownHosts{}, err
		}
		return s.Exporter.KnownHosts(nodes), nil
	})
	on(s, api.RoleReader, "GET", "/v1/machines", "List the unknown machines", func(ctx context.Context, _ *none) ([]api.Machine, error) {
		return s.machines(ctx), nil
	})
	on(s, api.RoleReader, "GET", "/v1/nodes/{name}", "Show a node", func(ctx context.Context, in *named) (api.Node, error) {
		inv := s.Mesh.View()
		n, ok := inv.Node(in.Name)
		if !ok {
			return api.Node{}, inventory.NotFound("node", in.Name)
		}
		one := []api.Node{newNodeRenderer(inv).node(n)}
		one[0].Initrd, one[0].Hardware = initrdOf(inv, n), hardwareOf(inv, n)
		if status, ok := inv.Status(n.ID); ok {
			one[0].Boots = history.Boots(status)
		}
		s.fillProgress(ctx, one)
		hideOutput(ctx, one)
		return one[0], nil
	})
	on(s, api.RoleAdmin, "GET", "/v1/nodes/{name}/script/{step}", "Show the boot script or the installation script of a node", func(ctx context.Context, in *struct {
		Name string `path:"name"`
		Step string `path:"step" enum:"boot,install"`
	},
	) (string, error) {
		n, ok := s.Mesh.View().Node(in.Name)
		if !ok {
			return "", inventory.NotFound("node", in.Name)
		}
		reveal(ctx, true)
		return s.Exporter.Script(n, in.Step)
	})
	on(s, api.RoleAdmin, "POST", "/v1/nodes", "Add a node with the next automatic name", func(ctx context.Context, in *struct {
		RawBody json.RawMessage `contentType:"application/json"`
	},
	) (*api.Written, error) {
		p, err := readPatch[inventory.NodeSpec]("node", "", in.RawBody)
		if err != nil {
			return nil, err
		}
		return apply(ctx, s, []string{""}, p, EditQuery{}, inventory.ModeAdd)
	})
	describeBody[inventory.NodeSpec](s, "/v1/nodes")
}

// hideOutput removes the output of scripts from the nodes if the caller is a reader, because the output may contain passwords.
func hideOutput(ctx context.Context, nodes []api.Node) {
	if caller(ctx).Role >= api.RoleOperator {
		return
	}
	for i := range nodes {
		n := &nodes[i]
		if n.Status != nil {
			n.Status.Message = inventory.LastLine(n.Status.Message)
		}
		n.Boots = slices.Clone(n.Boots) // the inventory has the original
		for j := range n.Boots {
			n.Boots[j].Message = inventory.LastLine(n.Boots[j].Message)
		}
	}
}

// selectNodes returns the nodes in both the group and the selection. An empty group or selection means all nodes.
func selectNodes(inv *inventory.Inventory, group, names string) ([]*inventory.Node, error) {
	var groupID inventory.ID
	if group != "" {
		g, ok := inv.Group(group)
		if !ok {
			return nil, inventory.NotFound("group", group)
		}
		groupID = g.ID
	}
	var list []*inventory.Node
	if names != "" {
		selected, err := inv.SelectNodes(names)
		if err != nil {
			return nil, err
		}
		for _, name := range selected {
			n, ok := inv.Node(name)
			if !ok {
				return nil, inventory.NotFound("node", name)
			}
			if groupID == 0 || n.Group == groupID {
				list = append(list, n)
			}
		}
		return list, nil
	}
	for n := range inv.Nodes() {
		if groupID == 0 || n.Group == groupID {
			list = append(list, n)
		}
	}
	return list, nil
}

// selectNames returns the names of the nodes in a selection, or nil without a selection.
func (s *Server) selectNames(list string) ([]string, error) {
	if list == "" {
		return nil, nil
	}
	nodes, err := selectNodes(s.Mesh.View(), "", list)
	return collect(slices.Values(nodes), func(n *inventory.Node) string { return n.Name }), err
}

// fillProgress sets the percentage of nodes with a running download.
func (s *Server) fillProgress(ctx context.Context, nodes []api.Node) {
	at := map[string]int{}
	for i, n := range nodes {
		if n.Status != nil && n.Status.Stage == "install.download" {
			at[n.Name] = i
		}
	}
	if len(at) == 0 {
		return
	}
	for name, p := range s.Reporter.Progress(ctx) {
		if i, ok := at[name]; ok {
			nodes[i].Status.Percent, nodes[i].Status.Age = p.Percent, p.Age
		}
	}
}

// machines returns the unknown machines with their switch ports.
func (s *Server) machines(ctx context.Context) []api.Machine {
	all := s.Reporter.Machines(ctx)
	s.Switches.Locate(ctx, all)
	return all
}
