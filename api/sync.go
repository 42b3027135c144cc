package api

import (
	"context"
	"time"

	"github.com/clustervision/luna/internal/formats/oldclient"
	"github.com/clustervision/luna/internal/node/nodesync"
	"github.com/clustervision/luna/inventory"
)

// The types of the sync of running nodes.
type (
	// Setups has the files and accounts of many nodes, with their secrets.
	Setups = nodesync.Setups
	// SyncRequest has the options of a sync.
	SyncRequest = nodesync.SyncRequest
	// SyncResult is the result of a sync for one node.
	SyncResult = nodesync.SyncResult
	// SyncChange is a change of a node.
	SyncChange = nodesync.SyncChange
)

// syncRoutes registers the operations for the sync of running nodes. Both only read the inventory, so they need no quorum.
func syncRoutes(s *server) {
	collect := func(selection string) (Setups, error) {
		inv := s.b.View()
		nodes, err := selectNodes(inv, "", selection)
		if err != nil {
			return Setups{}, err
		}
		return nodesync.Collect(inv, nodes)
	}
	on(s, RoleAdmin, "GET", "/v1/nodes/{name}/setup", "Show the files and accounts of nodes, with their secrets", func(ctx context.Context, in *struct {
		Name string `path:"name" doc:"name, hostlist such as node[001-003,007], @tag or %group"`
	},
	) (*body[Setups], error) {
		reveal(ctx, true)
		setups, err := collect(in.Name)
		if oldclient.Predates(ctx, inventory.FormatAccountDates) {
			nodesync.WithoutDates(setups, time.Now())
		}
		return &body[Setups]{setups}, err
	})
	job(s, RoleAdmin, "/v1/nodes/{name}/sync", "Give running nodes their files and accounts, with the SSH keys of root on this head",
		func(ctx context.Context, _ inventory.Asker, selection string, r SyncRequest, progress func(JobEvent)) error {
			if err := r.Check(); err != nil {
				return err
			}
			setups, err := collect(selection)
			if err != nil {
				return err
			}
			login, err := nodesync.NewLogin(ctx, nil, "")
			if err != nil {
				return err
			}
			defer login.Close()
			first := JobEvent{Phase: phaseSync}
			for _, n := range setups.Nodes {
				first.Nodes = append(first.Nodes, n.Name)
			}
			progress(first)
			nodesync.Run(ctx, setups, login, r, func(result SyncResult) { progress(JobEvent{Phase: phaseSync, Sync: &result}) })
			progress(JobEvent{Phase: JobDone})
			return nil
		})
}

const phaseSync = "sync"

// Setups returns the files and accounts of the selected nodes.
func (c *Client) Setups(ctx context.Context, nodes string) (Setups, error) {
	return fetch[Setups](ctx, c, "GET", p("/v1/nodes/%s/setup", nodes), nil)
}

// Sync makes the head give the selected nodes their files and accounts. The first event lists the nodes.
func (c *Client) Sync(ctx context.Context, nodes string, r SyncRequest, progress func(JobEvent)) error {
	_, err := c.job(ctx, p("/v1/nodes/%s/sync", nodes), r, progress)
	return err
}
