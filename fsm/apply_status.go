package fsm

import (
	"cmp"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/history"
	"github.com/clustervision/luna/plan"
)

func recordStatus(tx *inventory.Tx, c inventory.RecordStatus) error {
	for _, s := range c.Statuses {
		n, ok := tx.Node(s.Name)
		if s.Node != 0 && !predates(tx, formatFinalRequests) { // the name may belong to another node by now
			n, ok = tx.NodeByID(s.Node)
		}
		if !ok {
			continue
		}
		if isOfEarlierMachine(tx, s.Status) {
			dropReport(tx, n, s.Status)
			continue
		}
		before := tx.StoredStatus(n.ID)
		recordReport(tx, n, s)
		if !predates(tx, formatLateReports) && precedesOff(s.Status, before) {
			recordReport(tx, n, inventory.NodeStatus{Off: true, UpSince: before.UpSince})
		}
	}
	for _, r := range c.Sent {
		if r.Part == inventory.SentSync || r.Machine == tx.StoredStatus(r.Node).Machine { // otherwise for an earlier machine
			recordSent(tx, r)
			learnFromPlan(tx, r)
		}
	}
	for _, r := range c.Cards {
		recordCards(tx, r)
	}
	for _, r := range c.SSH {
		if s := tx.StoredStatus(r.Node); s.Stage != "" && s.Time.Equal(r.Reported) {
			s.SSH = r.SSHStatus
			tx.Put(&s)
		}
	}
	for _, s := range c.Sightings {
		recordSighting(tx, s)
	}
	for _, r := range c.Hardware {
		known, ok := tx.Hardware(r.Node)
		if _, exists := tx.NodeByID(r.Node); exists && (!ok || !r.Since.Before(known.Since)) {
			tx.Put(&r)
		}
	}
	return nil
}

func recordReport(tx *inventory.Tx, n *inventory.Node, s inventory.NodeStatus) {
	status := s.Status
	stored := tx.StoredStatus(n.ID) // can precede the first report
	earlier := stored
	if known, ok := tx.Status(n.ID); !ok { // the heads know as much as after a deletion
		earlier = withoutIdleDisks(tx, remainsOf(stored, deletion))
	} else if status.Before(*known) || isLateStart(&status, known) {
		return // a late report: the head was suspended or had no leader
	}
	status = statusAfter(tx, n, earlier, s)
	status.Disks = disksAfter(tx, n, earlier, s.Status)
	copyFields(&status, stored, newReport)
	status.Restored = status.Restored && s.Version == "" // only a boot reports a version
	status.Node, status.FinishedBoots = n.ID, max(status.FinishedBoots, tx.FinishedBoots(n.ID))
	tx.Put(&status)
	learnFromStatus(tx, n, stored, s.Status)
	isInstalled := s.Stage == plan.StageSuccess && !s.Failed
	if (isInstalled || status.Up) && !predates(tx, formatFileDrafts) {
		tx.MarkGroupInUse(n.Group)
	}
	if isInstalled && !predates(tx, formatGroupVersions) {
		if v, exists := tx.Version(history.Version(n, &status)); exists && !v.InUse {
			markInUse(tx, v.Image)
		}
	}
}

// precedesOff reports whether a report is from the minute before the node was switched off. Heads collect reports before they store
// them, so the record of lpower can overtake one. An older time comes from a clock that was set back.
func precedesOff(report, known inventory.Status) bool {
	at := cmp.Or(report.Time, report.UpSince)
	isStart := !report.SwitchedOn.IsZero()
	isJustBefore := at.Before(known.UpSince) && at.After(known.UpSince.Add(-time.Minute))
	return known.Off && isJustBefore && !isStart
}

// statusAfter returns the status of a node after a report, with the history of its boots.
func statusAfter(tx *inventory.Tx, n *inventory.Node, earlier inventory.Status, report inventory.NodeStatus) inventory.Status {
	if predates(tx, formatRestartsOverSSH) {
		return statusBefore9(tx, n, earlier, report)
	}
	if marked, isLate := history.RecordLate(earlier, report); isLate {
		return marked
	}
	return history.RecordInAnyOrder(n, earlier, report.Status)
}
