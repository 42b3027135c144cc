package canary

import (
	"net/netip"
	"slices"

	"github.com/clustervision/luna/internal/node/nodestate"
	"github.com/clustervision/luna/inventory"
)

// Standing is what the records say about a node.
type Standing struct {
	System    inventory.System `json:"system,omitzero" doc:"wanted system"`
	Exact     bool             `json:"exact,omitempty" doc:"the present boot has the wanted system, or will get it"`
	Proven    bool             `json:"proven,omitempty" doc:"the wanted version is proven, perhaps with other settings"`
	Busy      bool             `json:"busy,omitempty" doc:"a rollout works on the node"`
	Open      bool             `json:"open,omitempty" doc:"the last turn has no result"`
	Resumable bool             `json:"resumable,omitempty" doc:"the result of the open turn needs no further restart"`
	Failure   string           `json:"failure,omitempty" doc:"why the last turn has failed"`
	Check     string           `json:"check,omitempty" doc:"digest of the check that the present boot has failed"`
	Curable   bool             `json:"curable,omitempty" doc:"the last turn has no good result, and a restart may have another result"`
	Damaged   bool             `json:"damaged,omitempty" doc:"the node has failed as a canary, so its hardware is probably not the cause"`
	Known     bool             `json:"known,omitempty" doc:"the node has had a turn, so the field health comes from the node itself"`
	Health    nodestate.Health `json:"health" doc:"what the node needs to be healthy"`
	Peers     []GroupPeer      `json:"peers,omitempty" doc:"some other running nodes of the group"`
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
	count := 0
	for _, p := range s {
		if p.Version == version {
			count++
		}
	}
	return count < peersOfVersion && len(s) < maxPeers
}

// Standing describes a node.
func (l *Ledger) Standing(f Facts, group Sample) *Standing {
	a := l.attempt(f.ID)
	s := &Standing{
		System: f.Wanted, Exact: f.Exact, Busy: IsBusy(a, l.Now), Open: a.Open, Resumable: isResumable(a, f), Failure: a.Failure.Reason,
		Known: !a.Seen.IsZero(), Health: nodestate.Health{SSH: a.SSH, Problems: a.Problems},
		Peers: slices.DeleteFunc(slices.Clone(group), func(p GroupPeer) bool { return p.Name == f.State.Name }),
	}
	s.Proven = IsProven(*l.proof(f.Wanted.Version))
	s.Curable = !f.Local && (a.Open || s.Failure != "" && (a.Failure.System != f.Wanted || a.Failure.NoBoot))
	s.Damaged = s.Failure != "" && !a.Failure.NoBoot && canaryIn(l.trial(a.Failure.System), f.ID) != nil
	if a.Failure.Reported.Equal(f.State.Reported) {
		s.Check = a.Failure.Check
	}
	if !isUnsettled(a) { // a problem of the whole group is not new
		usual := nodestate.SetupProblems(f.State)
		for _, p := range s.Peers {
			usual = common(usual, p.Problems)
		}
		s.Health.Problems = append(usual, a.Problems...)
	}
	return s
}
