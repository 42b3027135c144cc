package fsm

import (
	"slices"
	"time"

	"github.com/clustervision/luna/inventory"
)

// This file records the settings that nodes have received. The records of a boot can come from several heads, in any order.

func recordSent(tx *inventory.Tx, r inventory.SentRecord) {
	s := tx.StoredStatus(r.Node)
	isOver := func(boot uint64) bool { return boot+1 < s.FinishedBoots }
	if _, exists := tx.NodeByID(r.Node); !exists || isOver(r.Boot) {
		return
	}
	known, isKnown := s.SentFor(r.Boot)
	next := inventory.Sent{Boot: r.Boot, At: r.At, Version: r.Version, Digests: r.Digests, Addresses: r.Addresses}
	isLate := isKnown && r.At.Before(known.At)
	switch {
	case r.Part == inventory.SentSync && isKnown:
		next = known
		next.Files = r.Files
	case r.Part == inventory.SentSync:
		return
	case r.Part == inventory.SentScript && isLate:
		next = withOptions(known, r.Options)
		next.Version = r.Version
	case isLate:
		return
	case r.Part == inventory.SentPlan && isKnown:
		next = withOptions(next, known.Options)
		next.Version = known.Version
	}
	if next.Since.IsZero() {
		next.Since = firstSent(s.Sent, next)
	}
	s.Sent = slices.DeleteFunc(slices.Clone(s.Sent), func(old inventory.Sent) bool { return old.Boot == r.Boot || isOver(old.Boot) })
	s.Sent = append(s.Sent, next)
	tx.Put(&s)
}

// withOptions returns the settings of a plan, together with the kernel options of the boot script. If the options have changed in
// between, the node has a mixture that no digest describes.
func withOptions(plan inventory.Sent, options string) inventory.Sent {
	if plan.Options != options {
		plan.Options = options
		plan.Shared = ""
		plan.Own = ""
	}
	return plan
}

// firstSent returns the value of next.Since.
func firstSent(earlier []inventory.Sent, next inventory.Sent) time.Time {
	if len(earlier) == 0 {
		return next.At
	}
	last := earlier[len(earlier)-1]
	hasVersions := last.Version != "" && next.Version != ""
	if last.Own != next.Own || (hasVersions && last.Version != next.Version) {
		return next.At
	}
	return last.Since
}

// markRestored notes that the nodes may have booted since the backup was made.
func markRestored(tx *inventory.Tx) {
	if predates(tx, formatSentSettings) {
		return
	}
	for _, n := range slices.Collect(tx.Nodes()) {
		stored := tx.StoredStatus(n.ID)
		s := survive(tx, n, restoration)
		s.Restored = true
		if stored.Stage != "" || stored.Sent != nil {
			tx.Put(&s)
		}
	}
}
