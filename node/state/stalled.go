package state

import (
	"cmp"
	"fmt"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/history"
	"github.com/clustervision/luna/plan"
)

// SelfTestTime is the longest time between lpower on and the first DHCP request: the self-test of some machines takes minutes.
const SelfTestTime = 10 * time.Minute

// DownloadTimeout is the longest pause in the reports of a download, which nodes send every few seconds.
const DownloadTimeout = 2 * time.Minute

// HasMissedStart reports whether no head has seen a boot within SelfTestTime after the last restart of a node.
func HasMissedStart(s *inventory.Status, now time.Time) bool {
	return !s.SwitchedOn.IsZero() && now.Sub(s.SwitchedOn) >= SelfTestTime
}

// stageTimeout returns the longest time without a report in a stage. After a longer time, the node has
// stopped, or has lost the network or the power.
func stageTimeout(stage string) time.Duration {
	switch stage {
	case inventory.StageAddress: // the firmware loads iPXE, and iPXE requests the boot script
		return time.Minute
	case plan.StageDownload:
		return DownloadTimeout
	case StageMACAssigned, inventory.StageRequest, plan.StageRequest, plan.StageSetNet, plan.StageSuccess:
		return 5 * time.Minute
	}
	return 15 * time.Minute // scripts, disks and BMCs
}

// stalledLocally is stalled for a node that boots from its own disk. If the disk does not boot, the machine is silent, or its
// firmware returns to the network.
func (r *Review) stalledLocally(n *inventory.Node, s *inventory.Status) string {
	silent := r.now.Sub(s.Time)
	if boots := history.Boots(s); len(boots) > 0 && silent < FirmwareTime {
		if b := boots[len(boots)-1]; ReturnsToNetwork(b) {
			return "sent to its own disk, but the machine has returned to the network for " + inWords(r.now.Sub(b.Start))
		}
	}
	if r.answersPings(n.Group) && silent > stageTimeout(plan.StageSuccess) { // otherwise a firewall may block the pings
		return "sent to its own disk, but no answer to pings for " + inWords(silent)
	}
	return ""
}

// ReturnsToNetwork reports whether the requests of a local boot have lasted longer than the network entries of a firmware take.
func ReturnsToNetwork(b inventory.Boot) bool { return history.End(b).Sub(b.Start) > FirmwareTime }

// inWords returns a duration in minutes or hours.
func inWords(d time.Duration) string {
	if d >= 2*time.Hour {
		return fmt.Sprintf("%.0f hours", d.Hours())
	}
	return fmt.Sprintf("%.0f min", d.Minutes())
}

// stageStart returns the start of the last stage of a node.
func stageStart(s *inventory.Status) time.Time {
	if s.Stage == inventory.StageAddress && len(s.Boots) > 0 { // the firmware repeats its DHCP requests
		return s.Boots[len(s.Boots)-1].Start
	}
	return s.Time
}

// stalled describes the time without a report of a node, or returns "" if the node is in time.
func (r *Review) stalled(n *inventory.Node, s *inventory.Status) string {
	silent := r.now.Sub(stageStart(s))
	if p, ok := r.progress[n.Name]; ok {
		silent = min(silent, time.Duration(p.Age*float64(time.Second)))
	}
	late := silent > stageTimeout(s.Stage)
	minutes := inWords(silent)
	switch {
	case s.Stage == plan.StageSuccess && !r.answersPings(n.Group): // a firewall may block the pings
		return ""
	case late && s.Stage == plan.StageSuccess:
		return fmt.Sprintf("installed, but no answer to pings for %s", minutes)
	case silent < -time.Minute && s.Stage != plan.StageSuccess: // both times are by the clocks of most heads: see mesh.Clocks
		return fmt.Sprintf("the time of the last report is unknown: the clocks of the heads differed (head '%s' took the report)", s.Head)
	case late && s.Stage == inventory.StageAddress:
		return cmp.Or(s.Message, fmt.Sprintf("the machine has an address, but no boot script for %s", minutes))
	case late:
		return fmt.Sprintf("no report for %s", minutes)
	}
	return ""
}

// answersPings reports whether a node of the group has answered a ping in one of its last boots.
func (r *Review) answersPings(group inventory.ID) bool {
	answers, known := r.pings[group]
	if known {
		return answers
	}
	for range r.inv.NodesWith(inventory.TraitWasUp, group) {
		answers = true
		break
	}
	r.pings[group] = answers
	return answers
}
