package canary

import (
	"net/netip"
	"slices"

	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
)

// Standing is what the records say about a node.
type Standing struct {
	State  State            `json:"state" enum:"fresh,healthy,restarting,interrupted,unverified,failed,retryable" doc:"of the last turn"`
	System inventory.System `json:"system,omitzero" doc:"target system"`
	Exact  bool             `json:"exact,omitempty" doc:"the present boot has the target system, or will get it"`
	Proven bool             `json:"proven,omitempty" doc:"the target version is proven, perhaps with other settings"`
	Health state.Health     `json:"health" doc:"what the node needs to be healthy"`
	Peers  []GroupPeer      `json:"peers,omitempty" doc:"some other running nodes of the group"`

	Format   int    `json:"format,omitempty" doc:"format of the cluster"`
	Settings string `json:"settings,omitempty" doc:"what brings the settings of the node up to date, as in the field settings of a node"`
	Restored string `json:"restored,omitempty" doc:"version that the node ran at the time of a restored backup, until its next installation"`
	Keys     string `json:"keys,omitempty" doc:"digest of the public SSH keys with which a rollout has last logged in"`

	Group      string       `json:"group,omitempty" doc:"group of the node; this and the drafts are missing for a pinned node"`
	Drafts     []Draft      `json:"drafts,omitempty" doc:"drafts for the group, the newest first"`
	Draft      bool         `json:"draft,omitempty" doc:"the target version needs a canary that promotes it for the group"`
	NewestFile inventory.ID `json:"newest_file,omitempty" doc:"highest ID of the drafts of files that concern the node"`

	Failure string `json:"failure,omitempty" doc:"why the last turn has failed"`
	Change  string `json:"change,omitempty" doc:"what was new to the failed node: version, settings, values, lists, files or unknown"`
	Check   string `json:"check,omitempty" doc:"test that the present boot has failed: login, scheduler, or the digest of a check"`
	Damaged bool   `json:"damaged,omitempty" doc:"the node has failed as a canary, so its hardware is probably not the cause"`
	Canary  bool   `json:"canary,omitempty" doc:"the node is a canary without a result"`
	Excused bool   `json:"excused,omitempty" doc:"the failure concerns only the node, and holds no other node back"`
	Blocks  bool   `json:"blocks,omitempty" doc:"the target version counts as failed until this canary has restarted and is healthy"`

	Warnings []string `json:"warnings,omitempty" doc:"failed versions and settings that concern the node"`
}

// GroupPeer is a running node that shows what is normal in its group.
type GroupPeer struct {
	Name    string     `json:"name"`
	Address netip.Addr `json:"address,omitzero"`
	Version string     `json:"version,omitempty"`

	Problems []string `json:"-"`
}

// peersOfVersion is the number of peers with the same version, and maxPeers the number of all peers.
const (
	peersOfVersion = 3
	maxPeers       = 12
)

// Sample collects the peers of a group.
type Sample []GroupPeer

// Needs reports whether the sample has room for a node with the version.
func (s Sample) Needs(version string) bool {
	alike := lists.Filter(s, func(p GroupPeer) bool { return p.Version == version })
	return len(alike) < peersOfVersion && len(s) < maxPeers
}

// Standing describes a node.
func (l *Ledger) Standing(f Facts, group Sample) *Standing {
	a := l.attempt(f.ID)
	s := &Standing{
		State: l.state(f), System: f.Target, Exact: f.Exact, Proven: IsProven(*l.proof(f.Target.Version)), Failure: a.Failure.Reason, Health: healthOf(a),
		Peers:  lists.Filter(group, func(p GroupPeer) bool { return p.Name != f.State.Name }),
		Format: l.inv.Format(), Settings: string(f.Need), Restored: f.Restored, Keys: a.Keys, Draft: f.Draft,
	}
	s.Blocks = slices.ContainsFunc(l.proof(f.Target.Version).Trials, func(t inventory.Trial) bool {
		c := canaryIn(t, f.ID)
		return c != nil && failsVersion(t, *c)
	})
	s.Canary = a.Open && canaryIn(l.trial(a.System), f.ID) != nil
	if a.Failure.Reason != "" {
		l.describeFailure(s, a.Failure, f)
	}
	if !s.State.MayBeBroken() { // a problem of the whole group is not new
		usual := state.SetupProblems(f.State)
		for _, p := range s.Peers {
			usual = common(usual, p.Problems)
		}
		s.Health.Problems = slices.Concat(usual, a.Problems)
		s.Health.Interfaces, s.Health.FailedUnits = nil, nil // no restart has caused what is wrong with them by now
	}
	return s
}

func (l *Ledger) describeFailure(s *Standing, failure inventory.Failure, f Facts) {
	trial := l.trial(failure.System)
	s.Excused = true
	if c := canaryIn(trial, f.ID); c != nil {
		s.Change = c.Failure.Change
		s.Excused = !l.counts(trial, *c)
	}
	s.Damaged = l.isDamaged(l.attempt(f.ID))
	if failure.Reported.Equal(f.State.Reported) {
		s.Check = failure.Check
	}
}
