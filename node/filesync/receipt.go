package filesync

import (
	"context"
	"time"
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

// Recorder stores what a sync has done and seen.
type Recorder interface {
	RecordSyncs(ctx context.Context, receipts []Receipt) error
	RecordSurveys(ctx context.Context, surveys []Survey) error
}

// RunRecorded is [Run], and passes the receipts and surveys to the heads. The nodes count as partly synced from the start, because
// the command may be killed. The error is that of the receipts, and does not change the results.
func RunRecorded(ctx context.Context, setups Setups, login *Login, r SyncRequest, heads Recorder, done func(SyncResult)) error {
	store := func(receipts []Receipt) error {
		if len(receipts) == 0 || r.DryRun {
			return nil
		}
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), recordTimeout)
		defer cancel()
		return heads.RecordSyncs(ctx, receipts)
	}
	pending := map[string]Receipt{}
	var begun, complete []Receipt
	for _, n := range setups.Nodes {
		if n.Receipt != nil {
			pending[n.Name] = *n.Receipt
			begun = append(begun, Receipt{Node: n.Name, Boot: n.Receipt.Boot, Files: partial})
		}
	}
	_ = store(begun) // the second record reports a lasting error
	surveys := Run(ctx, setups, login, r, func(result SyncResult) {
		receipt, isPending := pending[result.Node]
		if isPending && (result.State == Changed || result.State == Unchanged) {
			complete = append(complete, receipt)
		}
		done(result)
	})
	if len(surveys) > 0 && !r.DryRun {
		ctx, cancel := context.WithTimeout(ctx, recordTimeout)
		defer cancel()
		_ = heads.RecordSurveys(ctx, surveys) // the results have named the missing cards
	}
	return store(complete)
}
