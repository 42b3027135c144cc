package rollout

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/rollout/canary"
)

// redeploy runs a rollout on a site whose heads remember the earlier rollouts.
func redeploy(ctx context.Context, s *site, selection string, o Options, progress func(string)) (Report, error) {
	if s.records == nil {
		all, err := s.Deployments(ctx, "all", false, nil)
		if err != nil {
			return Report{}, err
		}
		s.records = withOwnRecords(s, all)
	}
	return Run(ctx, s.records, selection, o, progress)
}

// ownRecords is a Cluster that keeps the results of canaries in memory.
type ownRecords struct {
	Cluster

	mu     sync.Mutex
	ledger *canary.Ledger
	facts  map[string]canary.Facts
	peers  map[string]canary.Sample // by target version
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
		if state.MayRun(s) && o.peers[d.Target].Needs(s.Version) {
			peer := canary.GroupPeer{Name: s.Name, Address: d.Address, Version: s.Version, Problems: state.SetupProblems(s)}
			o.peers[d.Target] = append(o.peers[d.Target], peer)
		}
	}
	return o
}

// Deployments implements Cluster.
func (o *ownRecords) Deployments(ctx context.Context, nodes string, kexec bool, drafts canary.Drafts) ([]api.Deployment, error) {
	all, err := o.Cluster.Deployments(ctx, nodes, kexec, drafts)
	o.mu.Lock()
	defer o.mu.Unlock()
	o.ledger.Now = time.Now()
	for i, d := range all {
		s := d.State
		f := canary.Facts{
			ID: o.facts[s.Name].ID, State: s, Target: inventory.System{Version: d.Target}, Local: d.LocalBoot,
			Upgrades: s.Version != d.Target && d.Target != "old",
			Exact:    !s.Outdated || state.IsInFirmware(s),
		}
		o.facts[s.Name] = f
		all[i].Standing = o.ledger.Standing(f, o.peers[d.Target])
		all[i].Standing.Format = inventory.FormatVersion
		runsWanted := s.Version == d.Target && s.Up
		mayBeCanary := s.State == state.Booting || state.IsTrying(s, d.Target) || runsWanted // of an earlier command
		if all[i].Standing.State == canary.Fresh {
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
		if _, err := o.Deployments(ctx, hostlist.Compress(ended), false, nil); err != nil {
			return canary.Turns{}, err
		}
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.ledger.Now = time.Now()
	return o.ledger.Handle(r), nil
}

// An old head holds back the format of the cluster, and so the records that the other heads send.
func TestClusterWithAnOldHead(t *testing.T) {
	s := newSite(1)
	for _, standing := range []*canary.Standing{nil, {Format: inventory.PreviousFormat}} {
		s.machines[0].Standing = standing
		_, err := Run(t.Context(), s, "all", defaults, func(string) {})
		if err == nil || !strings.Contains(err.Error(), "finish the upgrade") || s.restarts != nil {
			t.Errorf("%+v: %v, restarts %q", standing, err, s.restarts)
		}
	}
}
