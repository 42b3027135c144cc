package rollout

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/node/canary"
	"github.com/clustervision/luna/internal/node/nodestate"
	"github.com/clustervision/luna/inventory"
)

// adaptToHeads replaces the cluster of the rollout if the heads are not all upgraded.
func (r *rollout) adaptToHeads(selected []api.Deployment) error {
	s := selected[0].Standing
	switch {
	case s != nil && s.Format >= inventory.FormatSentSettings:
	case r.Settings:
		return inventory.Errorf(inventory.KindRefused, "node", "", "the heads record the settings of nodes only after all heads are upgraded: until then, use --force instead of --settings")
	case s != nil:
		r.cluster = formatNine{r.cluster}
	default:
		r.progress("warning: other commands do not learn the results of the canaries until all heads are upgraded")
		r.cluster = withOwnRecords(r.cluster, selected)
	}
	return nil
}

// formatNine is a Cluster whose heads may refuse the fields of later formats.
type formatNine struct{ Cluster }

// Turns implements Cluster.
func (c formatNine) Turns(ctx context.Context, r canary.TurnRequest) (canary.Turns, error) {
	r.Tests = nil
	r.Keys = ""
	r.Wishes = slices.Clone(r.Wishes)
	for i := range r.Wishes {
		r.Wishes[i].Login = false
		r.Wishes[i].PeerLogin = false
	}
	r.Results = slices.Clone(r.Results)
	for i := range r.Results {
		r.Results[i].Login = false
		r.Results[i].Test = ""
		r.Results[i].GoodPeer = ""
	}
	return c.Cluster.Turns(ctx, r)
}

// ownRecords is a Cluster whose heads cannot store the results of canaries. The same rules then run in the memory of the command.
type ownRecords struct {
	Cluster

	mu     sync.Mutex
	ledger *canary.Ledger
	facts  map[string]canary.Facts
	peers  map[string]canary.Sample // by wanted version
}

func withOwnRecords(c Cluster, selected []api.Deployment) *ownRecords {
	o := &ownRecords{Cluster: c, facts: map[string]canary.Facts{}, peers: map[string]canary.Sample{}}
	o.ledger = canary.NewLedger(inventory.Empty(), time.Now(), func(node string) (canary.Facts, bool) {
		f, ok := o.facts[node]
		return f, ok
	})
	for i, d := range selected {
		s := d.State
		o.facts[s.Name] = canary.Facts{ID: inventory.ID(i + 1), State: s}
		if nodestate.MayRun(s) && o.peers[d.Wanted].Needs(s.Version) {
			peer := canary.GroupPeer{Name: s.Name, Address: d.Address, Version: s.Version, Problems: nodestate.SetupProblems(s)}
			o.peers[d.Wanted] = append(o.peers[d.Wanted], peer)
		}
	}
	return o
}

// Deployments implements Cluster.
func (o *ownRecords) Deployments(ctx context.Context, nodes string, kexec bool, aim inventory.Aim) ([]api.Deployment, error) {
	all, err := o.Cluster.Deployments(ctx, nodes, kexec, aim)
	o.mu.Lock()
	defer o.mu.Unlock()
	o.ledger.Now = time.Now()
	for i, d := range all {
		s := d.State
		f := canary.Facts{
			ID: o.facts[s.Name].ID, State: s, Wanted: inventory.System{Version: d.Wanted}, Local: d.LocalBoot,
			Exact: !s.Outdated || nodestate.IsInFirmware(s),
		}
		o.facts[s.Name] = f
		all[i].Standing = o.ledger.Standing(f, o.peers[d.Wanted])
		runsWanted := s.Version == d.Wanted && s.Up
		mayBeCanary := s.State == nodestate.Booting || nodestate.IsTrying(s, d.Wanted) || runsWanted // of an earlier command
		if !all[i].Standing.Known {
			all[i].Standing.Damaged = mayBeCanary
		}
	}
	return all, err
}

// Turns implements Cluster.
func (o *ownRecords) Turns(ctx context.Context, r canary.TurnRequest) (canary.Turns, error) {
	var ended []string
	for _, result := range r.Results {
		if result.Outcome != canary.OutcomeRunning {
			ended = append(ended, result.Node)
		}
	}
	if ended != nil {
		if _, err := o.Deployments(ctx, inventory.CompressHostlist(ended), false, inventory.Aim{}); err != nil {
			return canary.Turns{}, err
		}
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.ledger.Now = time.Now()
	return o.ledger.Handle(r), nil
}
