// Package history has the rules of the state machine for the boots of a node: which requests belong to the same boot, and which
// version the node has installed. A different result of any function needs a new format.
package history

import (
	"slices"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
)

const (
	// entryGap is the longest time between two network entries of a firmware. Entries for other cards and for IPv6 lie between
	// them, each with its own timeout.
	entryGap = 10 * time.Minute
	// entryTime is the time after a DHCP request in which the firmware or iPXE may answer pings.
	entryTime = time.Minute
)

// Boots returns the boots of a node, the newest last. For a local boot, iPXE returns to the firmware, which tries its further
// network entries before the disk. These attempts are a single boot. Formats before 5 have stored each attempt as a boot.
func Boots(s *inventory.Status) []inventory.Boot {
	for i := 1; i < len(s.Boots); i++ {
		if continues(s.Boots[i-1], s.Boots[i]) {
			return joinAll(s.Boots)
		}
	}
	return s.Boots
}

func joinAll(boots []inventory.Boot) (all []inventory.Boot) {
	for _, b := range boots {
		if last := len(all) - 1; last >= 0 && continues(all[last], b) {
			all[last] = join(all[last], b)
		} else {
			all = append(all, b)
		}
	}
	return all
}

// continues reports whether next is a further attempt of the local boot b.
func continues(b, next inventory.Boot) bool {
	b = withoutLoaderAnswer(b, next)
	return IsLocal(b) && !Reached(b, inventory.StageUp) && !next.Ordered && next.Start.Sub(End(b)) < entryGap &&
		(IsLocal(next) || HasOnlyAddress(next))
}

// HasOnlyAddress reports whether a boot has no boot script. Many firmwares request an address for HTTP Boot, and then refuse a URL
// without TLS.
func HasOnlyAddress(b inventory.Boot) bool {
	return len(b.Stages) == 1 && b.Last() == inventory.StageAddress
}

// iPXE answers pings for up to loaderAnswer seconds after its script. The next entry of the firmware follows within nextEntry.
const loaderAnswer, nextEntry = 5, 30 * time.Second

// withoutLoaderAnswer returns b without a last stage node.up that was the answer of iPXE.
func withoutLoaderAnswer(b, next inventory.Boot) inventory.Boot {
	if n := len(b.Stages); n > 1 && b.Stages[n-1].Stage == inventory.StageUp && b.Stages[n-2].Stage == inventory.StageRequest &&
		b.Stages[n-1].After-b.Stages[n-2].After < loaderAnswer && next.Start.Sub(End(b)) < nextEntry {
		b.Stages = b.Stages[:n-1]
	}
	return b
}

// join appends the stages of next to a copy of b.
func join(b, next inventory.Boot) inventory.Boot {
	b.Stages = slices.Clone(withoutLoaderAnswer(b, next).Stages)
	for _, s := range next.Stages {
		s.After = (next.Start.Sub(b.Start) + seconds(s.After)).Round(100 * time.Millisecond).Seconds()
		b.Stages = append(b.Stages, s)
	}
	return b
}

func seconds(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }

// IsLocal reports whether the heads have sent the node to its own disk.
func IsLocal(b inventory.Boot) bool { return b.Message == inventory.MessageLocalBoot }

// Reached reports whether a boot has the stage.
func Reached(b inventory.Boot, stage string) bool {
	_, ok := b.At(stage)
	return ok
}

// End returns the start of the last stage of a boot.
func End(b inventory.Boot) time.Time {
	if len(b.Stages) == 0 {
		return b.Start
	}
	return b.Start.Add(seconds(b.Stages[len(b.Stages)-1].After))
}

// InLocalBoot reports whether the present boot of a node is from its own disk. Such a node sends no further reports.
func InLocalBoot(n *inventory.Node, s *inventory.Status) bool {
	if s.Stage == inventory.StageAddress {
		boots := Boots(s)
		return (n.LocalBoot || s.HasSystemOf(n)) && len(boots) > 0 && IsLocal(boots[len(boots)-1])
	}
	return s.Stage == inventory.StageRequest && s.Message == inventory.MessageLocalBoot
}

// RunsFrom returns the time from which an answer to a ping comes from the operating system. ok is false while the node is in its
// firmware or in the installer.
func RunsFrom(n *inventory.Node, s *inventory.Status) (from time.Time, ok bool) {
	switch {
	case !InLocalBoot(n, s):
		return time.Time{}, s.MayRun()
	case s.Stage == inventory.StageAddress:
		return s.Time.Add(entryTime), true
	}
	return s.Time, true
}

// Version returns the image version that a node boots or runs, or "" if it is unknown. A local boot starts the installed version.
func Version(n *inventory.Node, s *inventory.Status) string {
	switch {
	case s.Version != "":
		return s.Version
	case n.LocalBoot || s.HasSystemOf(n) || InLocalBoot(n, s):
		return Installed(s)
	case len(s.Boots) > 0:
		return s.Boots[len(s.Boots)-1].Version
	}
	return ""
}

// Installed returns the image version of the last installation. The result is empty if no head has installed the node, if the last
// installation has not ended after its partscript, or if a netboot entry has installed a system since.
func Installed(s *inventory.Status) string {
	for _, b := range slices.Backward(s.Boots) {
		switch {
		case Reached(b, plan.StageSuccess), b.Version != "" && Reached(b, inventory.StageUp):
			return b.Version
		case Reached(b, plan.StagePartScript), isForeignInstallation(b):
			return ""
		}
	}
	return s.Installed
}
