package inventory

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/internal/released"
	"github.com/clustervision/luna/plan"
)

const (
	// StageAddress is the first stage of a boot: the firmware of the machine has received its address by DHCP.
	StageAddress = "boot.address"
	// StageUp is a stage in the history of a node: the operating system answers pings.
	StageUp = "node.up"
	// StageDown is a stage in the history of a node: the operating system no longer answers pings.
	StageDown = "node.down"

	// StageRequest is the stage after the download of the boot script.
	StageRequest = "boot.request"
	// MessageLocalBoot is the message of StageRequest for a node that starts from its own disk.
	MessageLocalBoot = released.LocalBoot

	// AddressTimeout is the time without DHCP requests after which a machine that did not get a boot script begins a new boot.
	AddressTimeout = 10 * time.Minute

	maxBoots       = 10  // in the history of a node
	maxBootMessage = 300 // bytes of the message of a boot
	maxBootStages  = 20  // of a boot. Before format 5, later stages replace the last one
)

// Boot is a boot in the history of a node.
type Boot struct {
	Start   time.Time   `json:"start"`
	Stages  []BootStage `json:"stages"`
	Version string      `json:"version,omitempty"` // image version
	Failed  bool        `json:"failed,omitempty"`  // the last stage failed
	Message string      `json:"message,omitempty"` // end of the output of a failed stage, or a note
	// Ordered reports that an administrator has started the machine with lpower.
	Ordered bool `json:"ordered,omitempty" since:"5"`
}

// BootStage is a stage of a boot.
type BootStage struct {
	Stage string  `json:"stage"`
	After float64 `json:"after"`          // seconds between the start of the boot and the start of the stage
	Head  string  `json:"head,omitempty"` // head that received the report
}

// Last returns the name of the last stage.
func (b Boot) Last() string {
	if len(b.Stages) == 0 {
		return ""
	}
	return b.Stages[len(b.Stages)-1].Stage
}

// Reported returns the status with the last stage that the node itself has caused by a report or by the request of its boot
// script. StageAddress is left out: at the start of a boot, the earlier stage shows the result of the previous boot.
func (s Status) Reported() Status {
	if s.Stage != StageAddress {
		return s
	}
	s.Stage = ""
	for _, b := range slices.Backward(s.Boots) {
		for _, stage := range slices.Backward(b.Stages) {
			if stage.Stage != StageAddress && stage.Stage != StageUp && stage.Stage != StageDown {
				s.Stage, s.Failed, s.Message = stage.Stage, b.Failed, b.Message
				return s
			}
		}
	}
	return s
}

// LastLine returns the last line of the message of a failed stage. Luna writes the last line. The lines before are the output of a
// script, which may contain passwords.
func LastLine(message string) string {
	message = strings.TrimSpace(message)
	return message[strings.LastIndexByte(message, '\n')+1:]
}

// At returns the start of a stage, if the boot has reached the stage.
func (b Boot) At(stage string) (at time.Time, ok bool) {
	i := slices.IndexFunc(b.Stages, func(s BootStage) bool { return s.Stage == stage })
	if i < 0 {
		return time.Time{}, false
	}
	return b.Start.Add(time.Duration(b.Stages[i].After * float64(time.Second))), true
}

// MayRun reports whether the node may run its operating system. The installer and iPXE answer pings, too.
func (s Status) MayRun() bool {
	boots := strings.HasPrefix(s.Stage, "boot.") || strings.HasPrefix(s.Stage, "install.")
	return !boots || s.Stage == plan.StageSuccess && !s.Failed || s.Stage == StageRequest && s.Message == MessageLocalBoot
}

// AddBoot returns the history after a status. Earlier is the previous status of the node.
func (s Status) AddBoot(earlier Status) []Boot {
	boots := slices.Clone(earlier.Boots)
	if s.Stage != earlier.Stage || !s.Time.Equal(earlier.Time) {
		boots = addStage(boots, s.Stage, s.Time, s.Head)
		b := &boots[len(boots)-1]
		b.Version, b.Failed, b.Message = cmp.Or(s.Version, b.Version), s.Failed, strings.ToValidUTF8(s.Message[max(0, len(s.Message)-maxBootMessage):], "")
	}
	switch {
	case s.UpSince.IsZero() || s.UpSince.Equal(earlier.UpSince):
	case s.Up:
		boots = addStage(boots, StageUp, s.UpSince, "")
	case len(boots) > 0:
		boots = addStage(boots, StageDown, s.UpSince, "")
	}
	return boots
}

// addStage adds a stage to the last boot, or to a new boot.
func addStage(boots []Boot, stage string, at time.Time, head string) []Boot {
	if len(boots) == 0 || beginsBoot(stage, at, boots[len(boots)-1]) {
		boots = append(boots[max(0, len(boots)-maxBoots+1):], Boot{Start: at})
	}
	b := &boots[len(boots)-1]
	if b.Last() == stage {
		return boots
	}
	after := max(0, at.Sub(b.Start)).Round(100 * time.Millisecond).Seconds()
	b.Stages = append(slices.Clone(b.Stages[:min(len(b.Stages), maxBootStages-1)]), BootStage{stage, after, head})
	return boots
}

// beginsBoot reports whether a stage belongs to a new boot, and not to the last boot in the history. A machine that repeats its
// DHCP requests without a boot script stays in the same boot. So these requests do not replace the earlier boots.
func beginsBoot(stage string, at time.Time, last Boot) bool {
	if stage == StageAddress {
		return last.Last() != StageAddress || at.Sub(last.Start) > AddressTimeout
	}
	// The first request is a request for the boot script if the site has its own DHCP server. iPXE repeats a failed request.
	if stage == StageRequest && last.Last() == StageRequest && last.Stages[0].Stage == StageRequest && !last.Failed {
		return at.Sub(last.Start) > time.Minute
	}
	return strings.HasPrefix(stage, "boot.") && !strings.HasPrefix(last.Last(), "boot.")
}
