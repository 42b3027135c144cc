package canary

import (
	"net/netip"
	"slices"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
)

// Standing is what the records say about a node. It is part of the API, so its flags stay. [Standing.State] turns them into the state.
type Standing struct {
	System    inventory.System `json:"system,omitzero" doc:"target system"`
	Exact     bool             `json:"exact,omitempty" doc:"the present boot has the target system, or will get it"`
	Proven    bool             `json:"proven,omitempty" doc:"the target version is proven, perhaps with other settings"`
	Busy      bool             `json:"busy,omitempty" doc:"a rollout works on the node"`
	Open      bool             `json:"open,omitempty" doc:"the last turn has no result"`
	Resumable bool             `json:"resumable,omitempty" doc:"the result of the open turn needs no further restart"`
	Failure   string           `json:"failure,omitempty" doc:"why the last turn has failed"`
	Check     string           `json:"check,omitempty" doc:"test that the present boot has failed: login, scheduler, or the digest of a check"`
	Curable   bool             `json:"curable,omitempty" doc:"the last turn has no good result, and a restart may have another result"`
	Damaged   bool             `json:"damaged,omitempty" doc:"the node has failed as a canary, so its hardware is probably not the cause"`
	Known     bool             `json:"known,omitempty" doc:"the node has had a turn, so the field health comes from the node itself"`
	Health    state.Health     `json:"health" doc:"what the node needs to be healthy"`
	Peers     []GroupPeer      `json:"peers,omitempty" doc:"some other running nodes of the group"`

	Format   int    `json:"format,omitempty" doc:"format of the cluster"`
	Settings string `json:"settings,omitempty" doc:"what brings the settings of the node up to date, as in the field settings of a node"`
	Withheld string `json:"withheld,omitempty" doc:"newest version, if it has failed, so that a boot outside of a turn gets the last good version"`
	Restored string `json:"restored,omitempty" doc:"version that the node ran at the time of a restored backup, until its next installation"`
	Suspect  string `json:"suspect,omitempty" doc:"probable cause of the failure: version, version-in-group, settings or machine"`
	Keys     string `json:"keys,omitempty" doc:"digest of the public SSH keys with which a rollout has last logged in"`
	Blocks   bool   `json:"blocks,omitempty" doc:"the target version counts as failed until this canary has restarted and is healthy"`
	Others   int    `json:"others,omitempty" doc:"number of other nodes that have come up with the version of the failure"`

	Group      string                `json:"group,omitempty" doc:"group of the node; this and the following fields are missing for a pinned node"`
	Staged     bool                  `json:"staged,omitempty" doc:"the osimage is staged"`
	Kept       inventory.KeptVersion `json:"kept,omitzero" doc:"target version of the group, for the aim of further requests"`
	Draft      bool                  `json:"draft,omitempty" doc:"the version for the turn needs a canary that promotes it for the group"`
	Unpromoted string                `json:"unpromoted,omitempty" doc:"newest version, if it is a draft that the aim leaves out"`
	Recalled   string                `json:"recalled,omitempty" doc:"why the rollout cannot continue with the version that it keeps"`
	Newer      string                `json:"newer,omitempty" doc:"version of the node, if it has got a later build than the rollout keeps"`

	Excused bool `json:"excused,omitempty" doc:"the failure concerns only the node, and holds no other node back"`

	Warnings []string `json:"warnings,omitempty" doc:"failed versions and settings that concern the node"`
}

// State returns the state of the node.
func (s *Standing) State() State {
	switch {
	case s.Busy:
		return Restarting
	case s.Resumable:
		return Unverified
	case s.Open:
		return Interrupted
	case s.Failure != "" && s.Curable:
		return Retryable
	case s.Failure != "":
		return Failed
	case s.Known:
		return Healthy
	}
	return Fresh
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
	nodeState := l.state(f)
	s := &Standing{
		System: f.Target, Exact: f.Exact, Proven: IsProven(*l.proof(f.Target.Version)), Failure: a.Failure.Reason, Health: healthOf(a),
		Peers:  slices.DeleteFunc(slices.Clone(group), func(p GroupPeer) bool { return p.Name == f.State.Name }),
		Format: l.inv.Format(), Settings: string(f.Need), Withheld: f.Withheld, Restored: f.Restored, Keys: a.Keys,
	}
	s.Known = nodeState != Fresh
	s.Busy = nodeState == Restarting
	s.Resumable = nodeState == Unverified
	s.Open = nodeState.IsOpen()
	s.Curable = nodeState == Retryable || (nodeState.IsOpen() && !f.Local)
	s.Blocks = slices.ContainsFunc(l.proof(f.Target.Version).Trials, func(t inventory.Trial) bool {
		c := canaryIn(t, f.ID)
		return c != nil && c.Failure.BlamesVersion(f.Group)
	})
	if a.Failure.Reason != "" {
		l.describeFailure(s, a.Failure, f)
	}
	if !nodeState.MayBeBroken() { // a problem of the whole group is not new
		usual := state.SetupProblems(f.State)
		for _, p := range s.Peers {
			usual = common(usual, p.Problems)
		}
		s.Health.Problems = slices.Concat(usual, a.Problems)
		s.Health.Interfaces = nil // no restart has taken a card that is missing by now
	}
	return s
}

func (l *Ledger) describeFailure(s *Standing, failure inventory.Failure, f Facts) {
	s.Suspect = string(failure.Suspect)
	trial := l.trial(failure.System)
	s.Excused = true
	if c := canaryIn(trial, f.ID); c != nil {
		s.Suspect = string(c.Failure.Suspect) // the results of other nodes can change it
		s.Excused = !l.counts(trial, *c)
	}
	s.Damaged = l.isDamaged(l.attempt(f.ID))
	if failure.Reported.Equal(f.State.Reported) {
		s.Check = failure.Check
	}
	count := l.survey(failure.System.Version, f.Group)
	s.Others = count.inGroup + count.elsewhere
}
