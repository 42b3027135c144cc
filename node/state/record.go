package state

import (
	"slices"
	"time"

	"github.com/clustervision/luna/internal/released"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
)

// An inventory.Status is the stored state of a node, and also the record of one event. This file makes the records that no
// installer sends.

const (
	// StageMACAssigned is the stage after a user has selected the name of the node in the boot menu.
	StageMACAssigned = "boot.mac_assigned"
	// StagePowerOn is the stage of a node that is down because no boot has followed its start. No record has this stage.
	StagePowerOn = "power.on"

	// repeatTimeout is the time to ignore a repeated report. A node can fail again and again.
	repeatTimeout = 5 * time.Second
)

// Ping returns the record that the operating system of a node answers pings, or no longer.
func Ping(up bool, at time.Time) inventory.Status {
	return inventory.Status{Up: up, UpSince: at}
}

// Address returns the record that the firmware of a node has received its address. The note describes a problem, or is empty.
func Address(head string, at time.Time, note string) inventory.Status {
	return inventory.Status{Stage: inventory.StageAddress, Time: at, Head: head, Message: note}
}

// IsNewRequest reports whether a DHCP request needs a record. A machine sends further requests in the same boot if its firmware
// loads iPXE, if iPXE loads a different iPXE, and if the firmware or the boot menu repeats its attempts. awake is the time of the
// first request after a long pause.
func IsNewRequest(known *inventory.Status, isIPXE bool, awake time.Time) bool {
	switch {
	case known.Stage == inventory.StageAddress:
		return awake.After(known.Time)
	case isIPXE && known.Stage == inventory.StageRequest && known.Failed:
		return false // the boot menu asks again until the node can boot
	}
	return true
}

// IsProgress reports whether a report only continues the known download.
func IsProgress(known *inventory.Status, report inventory.Status) bool {
	return hasSameStage(known, report) && report.Stage == plan.StageDownload && !report.Failed
}

// IsRepetition reports whether a report needs no record.
func IsRepetition(known *inventory.Status, report inventory.Status, now time.Time) bool {
	switch {
	case report.Run != "" && report.Run == known.Run && report.Number == known.Number:
		return true // a waiting node repeats its last report
	case !hasSameStage(known, report) || report.Message != known.Message:
		return false
	case report.Failed && report.Run == "":
		return true // the boot menu asks again until the node can boot
	}
	problems := report.Replacing(*known).Problems
	return report.Run == known.Run && slices.Equal(problems, known.Problems) && now.Sub(known.Time).Abs() < repeatTimeout
}

func hasSameStage(known *inventory.Status, report inventory.Status) bool {
	return report.Stage == known.Stage && report.Failed == known.Failed && report.Version == known.Version
}

// SwitchOff returns the records for a node that an administrator has switched off.
func SwitchOff(n *inventory.Node, at time.Time) []inventory.NodeStatus {
	return []inventory.NodeStatus{{Name: n.Name, Off: true, UpSince: at}}
}

// Shutdown returns the records for a node whose system has the request to shut down.
func Shutdown(n *inventory.Node, at time.Time) []inventory.NodeStatus {
	return []inventory.NodeStatus{{Name: n.Name, Shutdown: at}}
}

// Restart is an intended start or restart of a node, through its BMC or over SSH.
type Restart struct {
	At time.Time
	// Reported is the time of the last report before the restart. It is necessary if At may be after the start of the boot.
	Reported *time.Time
	Kexec    string // image version whose kernel starts by kexec
	Head     string // head that records a kexec
}

// Records returns the records of the restart, or nil. A kexec sends no DHCP request and fetches no boot script, so its records
// also begin the boot.
func (r Restart) Records(inv *inventory.Inventory, n *inventory.Node) []inventory.NodeStatus {
	known := StatusOf(inv, n)
	if len(known.Boots) == 0 && r.Reported == nil { // the node stays new
		if known.Off {
			return []inventory.NodeStatus{{Name: n.Name}}
		}
		return nil
	}
	start := inventory.Status{Up: known.Up, UpSince: known.UpSince, SwitchedOn: r.At}
	records := []inventory.NodeStatus{{Name: n.Name, Status: start, After: r.Reported}}
	if r.Kexec != "" {
		boot := inventory.Status{Stage: inventory.StageRequest, Time: r.At, Head: r.Head, Version: r.Kexec, Message: released.Kexec}
		records = append(records, inventory.NodeStatus{Name: n.Name, Status: boot, After: r.Reported})
	}
	return records
}
