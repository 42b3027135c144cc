package server

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"strconv"

	"github.com/danielgtaylor/huma/v2"

	"github.com/clustervision/luna/agent/audit"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/rollout/canary"
)

// redeployRoutes registers the steps of a redeployment. The client combines the steps, so the failure of a head does not end a rollout.
func (s *Server) redeployRoutes() {
	on(s, api.RoleOperator, "GET", "/v1/nodes/{name}/deployment", "Show what nodes run, and how to bring them to their target version", func(ctx context.Context, in *struct {
		Name   string `path:"name" doc:"name, hostlist such as node[001-003,007], @tag or %group"`
		Kexec  bool   `query:"kexec" doc:"the caller is going to use kexec, which needs the role admin"`
		Drafts string `query:"drafts" doc:"the field drafts of POST /v1/turns, as JSON"`
	},
	) ([]api.Deployment, error) {
		if c := caller(ctx); in.Kexec && c.Role < api.RoleAdmin { // before the first restart
			return nil, denied(c, api.RoleAdmin)
		}
		var drafts canary.Drafts
		if err := json.Unmarshal([]byte(cmp.Or(in.Drafts, "{}")), &drafts); err != nil {
			return nil, inventory.Errorf(inventory.KindInvalid, "node", "", "the parameter drafts is not a valid JSON object: %v", err)
		}
		inv := s.Mesh.View()
		nodes, err := selectNodes(inv, "", in.Name)
		if err != nil {
			return nil, err
		}
		all := s.Redeploy.Deployments(inv, nodes, drafts)
		for i := range all {
			all[i].IsAdmin = caller(ctx).Role >= api.RoleAdmin
		}
		return s.withStates(ctx, all), nil
	})
	on(s, api.RoleAdmin, "GET", "/v1/nodes/{name}/kexec", "Show the kernel command line and the boot token of a node", func(ctx context.Context, in *named) (api.Kexec, error) {
		n, ok := s.Mesh.View().Node(in.Name)
		if !ok {
			return api.Kexec{}, inventory.NotFound("node", in.Name)
		}
		reveal(ctx, true)
		return s.Redeploy.Kexec(n)
	})
	register(s, api.RoleOperator, "POST", "/v1/nodes/{name}/restarts", "Record that a restart of a node is intended", func(ctx context.Context, in *change[api.Restart]) (*none, error) {
		n, ok := s.Mesh.View().Node(in.Name)
		if !ok {
			return nil, inventory.NotFound("node", in.Name)
		}
		return &none{}, s.Redeploy.RecordRestart(ctx, n, in.Body)
	})
	register(s, api.RoleAdmin, "GET", "/v1/versions/{name}/boot/{file}", "Download the kernel or the initrd of a version", func(ctx context.Context, in *struct {
		Name string `path:"name"`
		File string `path:"file" enum:"kernel,initrd"`
		Card string `query:"card" doc:"network card for the small initrd, as in the iPXE setting busid; by default the complete initrd"`
	},
	) (*huma.StreamResponse, error) {
		v, ok := s.Mesh.View().Version(in.Name)
		if !ok {
			return nil, inventory.NotFound("version", in.Name)
		}
		f, size, err := s.Redeploy.OpenBootFile(v, in.File, in.Card)
		if err != nil {
			return nil, err
		}
		return &huma.StreamResponse{Body: func(ctx huma.Context) {
			defer f.Close()
			ctx.SetHeader("Content-Type", "application/octet-stream")
			ctx.SetHeader("Content-Length", strconv.FormatInt(size, 10))
			_, _ = io.Copy(ctx.BodyWriter(), f) // the client notices missing bytes
		}}, nil
	})
	register(s, api.RoleOperator, "POST", api.PathRollouts+"/{name}", "Show the progress of a rollout in the status for 30 seconds", func(ctx context.Context, in *change[api.RolloutProgress]) (*none, error) {
		c := caller(ctx)
		s.Redeploy.Board.Post(in.Name, api.RolloutStatus{Owner: c.Name, From: c.From, Commands: 1, RolloutProgress: in.Body})
		return &none{}, nil
	})
	// A thousand commands can wait for one canary, so this request is much cheaper than a deployment.
	on(s, api.RoleOperator, "GET", "/v1/turns/{name}", "List the selected nodes on which a rollout works", func(_ context.Context, in *named) ([]string, error) {
		inv := s.Mesh.View()
		nodes, err := selectNodes(inv, "", in.Name)
		if err != nil {
			return nil, err
		}
		return s.Redeploy.Busy(inv, nodes), nil
	})
	on(s, api.RoleOperator, "POST", "/v1/turns", "Record the results of a rollout, and ask which nodes may restart", func(ctx context.Context, in *body[canary.TurnRequest]) (canary.Turns, error) {
		overrules := in.Body.Overrule != nil && !in.Body.Plan
		if c := caller(ctx); c.Role < api.RoleAdmin && (overrules || len(in.Body.Drafts) > 0) {
			return canary.Turns{}, denied(c, api.RoleAdmin)
		}
		if overrules {
			audit.Of(ctx).Begin("POST /v1/turns (overrule)", hostlist.Compress(in.Body.Overrule))
		}
		return s.Redeploy.Turns(ctx, caller(ctx).Asker(), in.Body)
	})
}

// withStates completes the field State, which has only the name of the node.
func (s *Server) withStates(ctx context.Context, all []api.Deployment) []api.Deployment {
	names := make([]string, len(all))
	at := map[string]int{}
	for i, d := range all {
		names[i] = d.State.Name
		at[d.State.Name] = i
	}
	for _, state := range s.Reporter.States(ctx, names) {
		all[at[state.Name]].State = state
	}
	return all
}
