package server

import (
	"context"
	"slices"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/node/filesync"
	"github.com/clustervision/luna/node/history"
	"github.com/clustervision/luna/node/maintenance"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/rollout/canary"
	"github.com/clustervision/luna/rollout/outdated"
)

// addReceipts gives a receipt to each node whose recorded files differ from those in its setup.
func addReceipts(inv *inventory.Inventory, nodes []*inventory.Node, setups filesync.Setups) {
	settings := outdated.Of(inv)
	for i, n := range nodes {
		sent, isKnown := state.SentTo(n, state.StatusOf(inv, n))
		if isKnown && sent.Files != settings.Files(n) {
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

// syncRoutes registers the operations for the sync of running nodes. Only the record of a sync needs a quorum.
func (s *Server) syncRoutes() {
	collect := func(ctx context.Context, selection string) (filesync.Setups, error) {
		inv := s.Mesh.View()
		nodes, err := selectNodes(inv, "", selection)
		if err != nil {
			return filesync.Setups{}, err
		}
		nodes, leftOut := maintenance.LeaveOut(selection, nodes, maintenance.OfNode)
		nodes, skipped := withoutNetboots(inv, nodes)
		setups, err := filesync.Collect(inv, nodes)
		if err == nil {
			addReceipts(inv, nodes, setups)
			setups.Warnings = slices.Concat(leftOut, skipped, failedSettings(inv, nodes))
		}
		return setups, err
	}
	register(s, api.RoleAdmin, "POST", "/v1/syncs", "Record which files and accounts a sync has given to nodes", func(ctx context.Context, in *body[[]filesync.Receipt]) (*none, error) {
		return &none{}, s.Redeploy.RecordSyncs(ctx, in.Body)
	})
	register(s, api.RoleOperator, "POST", "/v1/surveys", "Record which configured network cards running nodes lack", func(ctx context.Context, in *body[[]filesync.Survey]) (*none, error) {
		return &none{}, s.Redeploy.RecordSurveys(ctx, in.Body)
	})
	on(s, api.RoleAdmin, "GET", "/v1/nodes/{name}/setup", "Show the files and accounts of nodes, with their secrets", func(ctx context.Context, in *selection) (filesync.Setups, error) {
		reveal(ctx, true)
		return collect(ctx, in.Name)
	})
	job(s, api.RoleAdmin, "/v1/nodes/{name}/sync", "Give running nodes their files and accounts, with the SSH keys of root on this head",
		func(ctx context.Context, _ inventory.Asker, selection string, r filesync.SyncRequest, progress func(api.JobEvent)) error {
			if err := r.Check(); err != nil {
				return err
			}
			setups, err := collect(ctx, selection)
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
			for _, text := range setups.Warnings {
				progress(api.JobEvent{Phase: phaseSync, Message: text})
			}
			done := func(result filesync.SyncResult) { progress(api.JobEvent{Phase: phaseSync, Sync: &result}) }
			if err := filesync.RunRecorded(ctx, setups, login, r, s.Redeploy, done); err != nil {
				progress(api.JobEvent{Phase: phaseSync, Message: api.SyncNotRecorded + err.Error()})
			}
			progress(api.JobEvent{Phase: api.JobDone})
			return nil
		})
}

const phaseSync = "sync"
