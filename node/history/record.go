package history

import (
	"slices"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
)

// keptStages is the number of stages of a boot before a report. A report adds up to two stages, and a boot has at most 20.
const keptStages = 18

// stopTime is the time after the order for a restart in which only the old system can answer a ping.
const stopTime = 10 * time.Second

// milestones are the stages that show how far a boot has come.
var milestones = []string{
	inventory.StageAddress, inventory.StageRequest, plan.StageRequest, plan.StagePartScript, plan.StageDownload,
	plan.StageSuccess, inventory.StageUp, inventory.StageDown,
}

// Record returns the status of a node after a report.
func Record(n *inventory.Node, earlier, report inventory.Status) inventory.Status {
	if report.Stage == "" && report.Up && report.SwitchedOn.IsZero() && InLocalBoot(n, &earlier) {
		if from, _ := RunsFrom(n, &earlier); report.UpSince.Before(from) {
			return earlier // the answer came from the firmware or from iPXE
		}
		if earlier.Stage == inventory.StageAddress { // the last network entry of the firmware has not loaded iPXE
			earlier.Boots = Boots(&earlier)
			earlier.Stage = inventory.StageRequest
			earlier.Message = inventory.MessageLocalBoot
		}
	}
	earlier.Installed = Installed(&earlier)
	earlier.Boots = slices.Clone(earlier.Boots)
	if last := len(earlier.Boots) - 1; last >= 0 {
		earlier.Boots[last].Stages = shorten(earlier.Boots[last].Stages)
	}
	s := report.Replacing(earlier)
	s.Boots = s.AddBoot(earlier)
	s.Installed = earlier.Installed
	if last := len(s.Boots) - 1; last >= 0 {
		b := &s.Boots[last]
		b.Ordered = b.Ordered || isOrdered(*b, earlier, report)
		if last > 0 && IsLocal(*b) && continues(s.Boots[last-1], *b) { // an address alone may begin an installation
			joined := join(s.Boots[last-1], *b)
			joined.Stages = shorten(joined.Stages)
			s.Boots = append(s.Boots[:last-1], joined)
		}
	}
	s.Installed = Installed(&s)
	return s
}

// RecordLate returns the status after the record of a restart, if the boot of this restart has already begun. The record then only
// marks the boot, because its other fields describe the old system. ok is false for all other reports.
func RecordLate(earlier inventory.Status, report inventory.NodeStatus) (s inventory.Status, ok bool) {
	last := len(earlier.Boots) - 1
	if last < 0 {
		return s, false
	}
	isAfter := report.After != nil && earlier.Boots[last].Start.After(*report.After)
	if !isAfter && (report.Stage != "" || !isOrdered(earlier.Boots[last], earlier, report.Status)) {
		return s, false
	}
	earlier.Boots = slices.Clone(earlier.Boots)
	earlier.Boots[last].Ordered = true
	return earlier, true
}

// RecordInAnyOrder is [Record] for reports that can arrive before or after the record of a restart.
func RecordInAnyOrder(n *inventory.Node, earlier, report inventory.Status) inventory.Status {
	earlier = beginUnannounced(n, earlier, report)
	s := Record(n, earlier, report)
	if isFromOldSystem(earlier, report) {
		s.SwitchedOn = earlier.SwitchedOn
	}
	return s
}

// isFromOldSystem reports whether a report is an answer to a ping from the system before a restart. A head can also see the first
// answer of a system while this system is stopping.
func isFromOldSystem(earlier, report inventory.Status) bool {
	isAnswer := report.Stage == "" && report.Up && report.SwitchedOn.IsZero()
	if !isAnswer || len(earlier.Boots) == 0 {
		return false
	}
	end := earlier.SwitchedOn
	if !Reached(earlier.Boots[len(earlier.Boots)-1], inventory.StageUp) {
		end = end.Add(stopTime)
	}
	return report.UpSince.Before(end)
}

// beginUnannounced returns the earlier status with a new boot, if the report is from a new installer on a node that was running.
// The record of the kexec or of the boot script is then late or lost.
func beginUnannounced(n *inventory.Node, earlier, report inventory.Status) inventory.Status {
	wasRunning := earlier.MayRun() && earlier.Stage != "" && earlier.Stage != inventory.StageRequest
	if !wasRunning || report.Stage != plan.StageRequest || report.Run == "" || report.Run == earlier.Run || !report.Time.After(earlier.Time) {
		return earlier
	}
	return Record(n, earlier, inventory.Status{Stage: inventory.StageRequest, Time: report.Time, Head: report.Head})
}

// isOrdered reports whether the last boot b follows a command of lpower. The record of the command can arrive after the first stage.
func isOrdered(b inventory.Boot, earlier, report inventory.Status) bool {
	if report.Stage == "" {
		return !report.SwitchedOn.IsZero() && report.SwitchedOn.Before(b.Start)
	}
	isNew := len(earlier.Boots) == 0 || !b.Start.Equal(earlier.Boots[len(earlier.Boots)-1].Start)
	return isNew && (earlier.Off || !earlier.SwitchedOn.IsZero())
}

// shorten returns at most keptStages stages. The oldest repetitions go first, and then the oldest stages that are no milestones.
// The two newest stages always stay.
func shorten(stages []inventory.BootStage) []inventory.BootStage {
	for len(stages) > keptStages {
		old := stages[:len(stages)-2]
		seen := map[string]bool{}
		i := slices.IndexFunc(old, func(s inventory.BootStage) bool {
			repeated := seen[s.Stage]
			seen[s.Stage] = true
			return repeated
		})
		if i < 0 {
			i = slices.IndexFunc(old, func(s inventory.BootStage) bool { return !slices.Contains(milestones, s.Stage) })
		}
		stages = slices.Concat(stages[:i], stages[i+1:])
	}
	return stages
}
