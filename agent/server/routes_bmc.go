package server

import (
	"context"
	"slices"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
)

// bmcRoutes registers the operations on BMCs: for operators, and for heads with a forwarded request.
func (s *Server) bmcRoutes() {
	run := func(forward bool) func(context.Context, inventory.Asker, string, api.PowerRequest, func(api.JobEvent)) error {
		return func(ctx context.Context, _ inventory.Asker, nodes string, r api.PowerRequest, progress func(api.JobEvent)) error {
			if forward && r.Do == api.DoSetup {
				return inventory.Errorf(inventory.KindInvalid, "node", nodes, "the operation setup needs the route /v1/nodes/{name}/bmc/setup, and the role admin")
			}
			return s.Power.Power(ctx, nodes, r, forward, progress)
		}
	}
	job(s, api.RoleOperator, "/v1/nodes/{name}/power", "Switch nodes on or off through their BMCs, or show the power state", run(true))
	job(s, api.RoleHead, api.PathCommands+"/power/{name}", "Connect from this head to the BMCs of nodes", run(false))
	job(s, api.RoleAdmin, "/v1/nodes/{name}/bmc/setup", "Give BMCs the login of their bmcsetup, or new passwords", func(ctx context.Context, _ inventory.Asker, nodes string, r api.PowerRequest, progress func(api.JobEvent)) error {
		r.Do, r.Interface = api.DoSetup, ""
		return s.Power.Power(ctx, nodes, r, true, progress)
	})
	on(s, api.RoleAdmin, "GET", "/v1/nodes/{name}/bmc", "Show user and password of the BMCs of nodes", func(ctx context.Context, in *struct {
		Name    string `path:"name" doc:"name, hostlist such as node[001-003,007], @tag or %group"`
		Secrets bool   `query:"secrets" doc:"include the passwords"`
	},
	) ([]api.BMC, error) {
		inv := s.Mesh.View()
		nodes, err := selectNodes(inv, "", in.Name)
		if err != nil {
			return nil, err
		}
		show := reveal(ctx, in.Secrets)
		return collect(slices.Values(nodes), func(n *inventory.Node) api.BMC { return bmcOf(inv, n, show) }), nil
	})
	on(s, api.RoleReader, "GET", "/v1/nodes/{name}/bmc/facts", "Show serial numbers, firmware versions and health, and ask the BMCs for newer values", func(ctx context.Context, in *selection) (map[string]inventory.BMCFacts, error) {
		nodes, err := selectNodes(s.Mesh.View(), "", in.Name)
		if err != nil {
			return nil, err
		}
		return s.Power.BMCFacts(ctx, nodes), nil
	})
	on(s, api.RoleAdmin, "POST", "/v1/bmc-certificates", "Accept new certificates of BMCs", func(ctx context.Context, in *body[inventory.AcceptCertificates]) (*api.Written, error) {
		return s.write(ctx, in.Body)
	})
}

func bmcOf(inv *inventory.Inventory, n *inventory.Node, secrets bool) api.BMC {
	b := api.BMC{Name: n.Name}
	n = inv.BMCOwner(n)
	if g, ok := inv.GroupByID(n.Group); ok {
		i, _ := g.Interface(inventory.BMC)
		if a := n.Interfaces[i.ID].Main(); a.IsValid() {
			b.Address = a.String()
		}
	}
	setup, _ := inv.SetupLogin(n)
	login, known := inv.RecordedLogin(n)
	if !known {
		login = setup
	}
	b.User, b.Password, b.Known, b.Pending = login.User, login.Password, known, n.SetupBMC && !inv.SharesBMC(n) && login != setup
	b.Password = masked(b.Password, secrets)
	return b
}
