package filesync

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/clustervision/luna/internal/lists"
)

// Receipt tells the heads which files and accounts a sync has given to a node.
type Receipt struct {
	Node  string `json:"node"`
	Boot  uint64 `json:"boot" doc:"number of the installation that the node runs"`
	Files string `json:"files" maxLength:"64" doc:"digest of the files and accounts; 'partial' while the sync is not complete"`
}

// partial is Receipt.Files for a node that may have old and new files.
const partial = "partial"

// recordTimeout limits the record of receipts, because a sync also works without a quorum.
const recordTimeout = 5 * time.Second

func (r Receipt) partly() Receipt { return Receipt{Node: r.Node, Boot: r.Boot, Files: partial} }

// Heads gives out the setups of nodes, and stores what a sync has done and seen.
type Heads interface {
	// Setups returns the setups of the selected nodes, with NoDrafts, OpenDrafts or AllDrafts.
	Setups(ctx context.Context, nodes, drafts string) (Setups, error)
	// RecordTrial fails if the node may not try the drafts, or if they are not promoted although it has passed.
	RecordTrial(ctx context.Context, t SyncTrial) error
	RecordSyncs(ctx context.Context, receipts []Receipt) error
	RecordSurveys(ctx context.Context, surveys []Survey) error
}

// Syncer is one sync.
type Syncer struct {
	Heads   Heads
	Login   *Login
	Request SyncRequest
	Done    func(SyncResult) // is called for each node, one call at a time
	Warn    func(text string)
}

// Sync tries the drafts in the setups of a selection, and then gives all its nodes what a boot would give them.
func (s Syncer) Sync(ctx context.Context, selection string, setups Setups) error {
	s = s.withDefaults()
	for _, text := range setups.Warnings {
		s.Warn(text)
	}
	if len(setups.Drafts) == 0 || s.Request.DryRun {
		s.runRecorded(ctx, setups, s.Done)
		return nil
	}
	trials := s.tryDrafts(ctx, setups.Nodes)
	promoted, err := s.Heads.Setups(ctx, selection, NoDrafts)
	if err != nil {
		err = cmp.Or(context.Cause(ctx), err)
		for _, name := range slices.Sorted(maps.Keys(trials)) {
			s.Done(SyncResult{Node: name, State: Missed, Error: err.Error()}.after(trials[name]))
		}
		return err
	}
	s.runRecorded(ctx, promoted, func(r SyncResult) { s.Done(r.after(trials[r.Node])) })
	return nil
}

// after adds the result of the node as a canary.
func (r SyncResult) after(trial SyncResult) SyncResult {
	r.Changes = append(trial.Changes, lists.Without(r.Changes, trial.Changes)...)
	r.Problems = append(trial.Problems, r.Problems...)
	if trial.Error != "" && r.Error != "" {
		r.Problems = append(r.Problems, "the node may keep the drafts until a sync or an installation succeeds")
	}
	r.Notes = lists.AppendNew(trial.Notes, r.Notes...)
	r.Promoted = trial.Promoted
	return r.withState()
}

// runRecorded is [Run], and passes the receipts and surveys to the heads. The nodes count as partly synced from the start, because
// the command may be killed.
func (s Syncer) runRecorded(ctx context.Context, setups Setups, done func(SyncResult)) {
	pending := map[string]Receipt{}
	var begun, complete []Receipt
	for _, n := range setups.Nodes {
		if n.Receipt != nil {
			pending[n.Name] = *n.Receipt
			begun = append(begun, n.Receipt.partly())
		}
	}
	_ = s.recordSyncs(ctx, begun) // the second record reports a lasting error
	surveys := Run(ctx, setups, s.Login, s.Request, func(result SyncResult) {
		receipt, isPending := pending[result.Node]
		if isPending && (result.State == Changed || result.State == Unchanged) {
			complete = append(complete, receipt)
		}
		done(result)
	})
	if len(surveys) > 0 && !s.Request.DryRun {
		ctx, cancel := context.WithTimeout(ctx, recordTimeout)
		defer cancel()
		_ = s.Heads.RecordSurveys(ctx, surveys) // the results have named the missing cards
	}
	if err := s.recordSyncs(ctx, complete); err != nil {
		s.Warn("the heads have not recorded the sync, so they still list the nodes as outdated: " + err.Error())
	}
}

func (s Syncer) recordSyncs(ctx context.Context, receipts []Receipt) error {
	if len(receipts) == 0 || s.Request.DryRun {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), recordTimeout)
	defer cancel()
	return s.Heads.RecordSyncs(ctx, receipts)
}
