package state

import (
	"slices"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/history"
	"github.com/clustervision/luna/plan"
)

// LastSettings returns the time at which a boot has received the settings with which it ended. The installer fetches its plan again
// after a failure.
func LastSettings(b inventory.Boot) time.Time {
	if at, ok := b.At(b.Last()); ok && b.Failed {
		return at
	}
	if at, ok := b.At(plan.StageRequest); ok {
		return at
	}
	return Configured(b)
}

// HasSetup reports whether the installer has come as far as the files and accounts.
func HasSetup(b inventory.Boot) bool {
	stages := []string{plan.StageSetNet, plan.StagePostScript, plan.StageHandOver, plan.StageSuccess}
	return slices.ContainsFunc(stages, func(stage string) bool { return history.Reached(b, stage) })
}

// LastInstallation returns the last boot that has installed a system.
func LastInstallation(boots []inventory.Boot) (inventory.Boot, bool) {
	for _, b := range slices.Backward(boots) {
		if history.Reached(b, plan.StageSuccess) {
			return b, true
		}
	}
	return inventory.Boot{}, false
}

// StartTime returns the time in which an installed operating system starts.
func StartTime() time.Duration { return stageTimeout(plan.StageSuccess) }
