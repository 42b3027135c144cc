package state

import (
	"cmp"
	"fmt"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
)

// NeedsHead reports whether a node is between its start and the end of its installation.
func NeedsHead(s NodeState) bool {
	isInstalled := s.Up || s.Stage == plan.StageSuccess // a looping node is up between its boots
	return s.State == Booting || s.State == Looping && !isInstalled
}

// MayRun reports whether the operating system of a node may run, and so may have jobs. A firewall may block the pings.
func MayRun(s NodeState) bool {
	return s.Up || s.State == Booted || s.State == Stalled && s.Stage == plan.StageSuccess
}

// Runs is like MayRun, but needs no Review: the node has started its operating system, and has not stopped since.
func Runs(s *inventory.Status) bool {
	return !s.Off && s.MayRun() && (s.Up || s.UpSince.IsZero() && s.Stage != "")
}

// IsCurrent reports whether a node runs a version. A current node can still lack its [Health].
func IsCurrent(s NodeState, version string, answersSSH bool) bool {
	runs := s.State == Up || answersSSH && (s.State == Booted || s.State == Stalled)
	return runs && s.Version == version && version != ""
}

// IsTrying reports whether a node has begun the boot of a version, and has not come up with it.
func IsTrying(s NodeState, version string) bool {
	hasBegun := s.Version == version || s.Version == "" && s.Stage == inventory.StageRequest // the boot script records no version
	return hasBegun && s.State != Up && s.State != Down && s.State != Off && s.State != Netboot
}

// IsInFirmware reports whether a node has begun a boot, and has not read its settings yet.
func IsInFirmware(s NodeState) bool {
	return s.State == Booting && (s.Stage == "" || s.Stage == inventory.StageAddress)
}

// Phase is the progress of a node after a restart.
type Phase int

// The phases of a node.
const (
	NoBoot      Phase = iota // no head has seen a new boot
	Installing               // the boot goes on, perhaps slowly
	NoInstaller              // the kernel is late with the start of the installer
	Troubled                 // a stage has failed, or the node boots again and again. The installer repeats a failed stage
	Installed                // the operating system starts or runs
)

// PhaseOf returns the phase of a node, with a description. reported is the time of the last report before the restart. isLocal
// reports a boot from the disk.
func PhaseOf(s NodeState, reported time.Time, isLocal bool) (Phase, string) {
	trouble := fmt.Sprintf("%s at %s: %s", s.State, s.Stage, cmp.Or(s.Reason, "no reason is known"))
	switch {
	case s.Reported.Equal(reported) || s.Stage == "":
		return NoBoot, "no head has seen a new boot"
	case s.State == Failed || s.State == Looping:
		return Troubled, trouble
	case s.Stage == plan.StageSuccess, s.State == Up, isLocal && s.State != Booting:
		return Installed, "installed"
	case s.State == Stalled && s.Stage == inventory.StageRequest:
		return NoInstaller, trouble
	}
	return Installing, "the last stage is " + s.Stage
}
