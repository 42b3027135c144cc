package server

import (
	"context"
	"regexp"
	"slices"
	"time"

	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/agent/redeploy"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/node/filesync"
	"github.com/clustervision/luna/node/history"
	"github.com/clustervision/luna/node/maintenance"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/rollout/canary"
	"github.com/clustervision/luna/rollout/drafts"
	"github.com/clustervision/luna/rollout/outdated"
)

// addReceipts gives a receipt to each node whose recorded files differ from the promoted ones, or that may get a draft.
func addReceipts(inv *inventory.Inventory, nodes []*inventory.Node, setups filesync.Setups) {
	settings := outdated.Of(inv)
	for i, n := range nodes {
		sent, isKnown := state.SentTo(n, state.StatusOf(inv, n))
		if isKnown && (setups.Nodes[i].Drafts != nil || sent.Files != settings.Files(n)) {
			setups.Nodes[i].Receipt = &filesync.Receipt{Node: n.Name, Boot: sent.Boot, Files: settings.Files(n)}
		}
	}
}

// failedSettings returns the warnings about failed settings that a sync may spread.
func failedSettings(inv *inventory.Inventory, nodes []*inventory.Node) (texts []string) {
	for _, w := range canary.NewView(inv, time.Now(), nil).WarningsOf(nodes...) {
		if w.OfSettings {
			texts = append(texts, w.Text)
		}
	}
	return texts
}

// withoutNetboots leaves out the nodes that run a netboot entry, which must get no secrets.
func withoutNetboots(inv *inventory.Inventory, nodes []*inventory.Node) (others []*inventory.Node, warnings []string) {
	var skipped []string
	for _, n := range nodes {
		if history.Netboot(state.StatusOf(inv, n)) == "" {
			others = append(others, n)
		} else {
			skipped = append(skipped, n.Name)
		}
	}
	if skipped != nil {
		warnings = []string{"skipped, because a netboot entry runs: " + hostlist.Compress(skipped)}
	}
	return others, warnings
}

// commandOutput matches the end of a problem with a reload command or a check, which may print secrets.
var commandOutput = regexp.MustCompile(`(?s)(: exit status \d+): .*`)

// syncHeads is the local head as [filesync.Heads].
type syncHeads struct {
	*redeploy.Steps
	mesh *mesh.Mesh
}

func (s syncHeads) Setups(_ context.Context, selection, which string) (filesync.Setups, error) {
	inv := s.mesh.View()
	nodes, err := selectNodes(inv, "", selection)
	if err != nil {
		return filesync.Setups{}, err
	}
	nodes, leftOut := maintenance.LeaveOut(selection, nodes, maintenance.OfNode)
	nodes, skipped := withoutNetboots(inv, nodes)
	setups, err := drafts.Setups(inv, nodes, which)
	if err == nil {
		addReceipts(inv, nodes, setups)
		setups.Warnings = slices.Concat(leftOut, skipped, failedSettings(inv, nodes), setups.Warnings)
	}
	return setups, err
}

func (s syncHeads) RecordTrial(ctx context.Context, t filesync.SyncTrial) error {
	return s.Steps.RecordTrial(ctx, caller(ctx).Asker(), t)
}

// syncRoutes registers the operations for the sync of running nodes. Only the record of a sync, and drafts, need a quorum.
func (s *Server) syncRoutes() {
	heads := syncHeads{s.Redeploy, s.Mesh}
	register(s, api.RoleAdmin, "POST", "/v1/syncs", "Record which files and accounts a sync has given to nodes", func(ctx context.Context, in *body[[]filesync.Receipt]) (*none, error) {
		return &none{}, s.Redeploy.RecordSyncs(ctx, in.Body)
	})
	register(s, api.RoleOperator, "POST", "/v1/surveys", "Record which configured network cards running nodes lack", func(ctx context.Context, in *body[[]filesync.Survey]) (*none, error) {
		return &none{}, s.Redeploy.RecordSurveys(ctx, in.Body)
	})
	on(s, api.RoleAdmin, "GET", "/v1/nodes/{name}/setup", "Show the files and accounts of nodes, with their secrets", func(ctx context.Context, in *struct {
		Name   string `path:"name" doc:"name, hostlist such as node[001-003,007], @tag or %group"`
		Drafts string `query:"drafts" enum:"none,open,all" doc:"drafts in place of the promoted files: none by default; open: those that each node may try"`
	},
	) (filesync.Setups, error) {
		reveal(ctx, true)
		return heads.Setups(ctx, in.Name, in.Drafts)
	})
	job(s, api.RoleOperator, "/v1/nodes/{name}/sync", "Give running nodes their files and accounts, with the SSH keys of root on this head",
		func(ctx context.Context, _ inventory.Asker, selection string, r filesync.SyncRequest, progress func(api.JobEvent)) error {
			if err := r.Check(); err != nil {
				return err
			}
			isOperator := caller(ctx).Role < api.RoleAdmin
			if isOperator && (r.AllowLockout || r.Overrule) {
				return denied(caller(ctx), api.RoleAdmin)
			}
			r.Promoted = r.Promoted || isOperator
			setups, err := heads.Setups(ctx, selection, r.Drafts())
			if err != nil {
				return err
			}
			login, err := filesync.NewLogin(ctx, nil, "")
			if err != nil {
				return err
			}
			defer login.Close()
			first := api.JobEvent{Phase: phaseSync}
			for _, n := range setups.Nodes {
				first.Nodes = append(first.Nodes, n.Name)
			}
			progress(first)
			syncer := filesync.Syncer{
				Heads: heads, Login: login, Request: r,
				Done: func(result filesync.SyncResult) {
					if isOperator {
						result.Problems = lists.Map(result.Problems, func(p string) string { return commandOutput.ReplaceAllString(p, "$1") })
					}
					progress(api.JobEvent{Phase: phaseSync, Sync: &result})
				},
				Warn: func(text string) { progress(api.JobEvent{Phase: phaseSync, Message: text}) },
			}
			if err := syncer.Sync(ctx, selection, setups); err != nil {
				return err
			}
			progress(api.JobEvent{Phase: api.JobDone})
			return nil
		})
}

const phaseSync = "sync"
