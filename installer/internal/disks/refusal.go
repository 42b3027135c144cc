package disks

import (
	"fmt"
	"slices"
	"strings"

	"github.com/clustervision/luna/internal/install/plan"
)

// Refusal has the reasons why the installer does not write to the disks.
type Refusal struct {
	Reasons []string
	Disks   []string // one line for each disk of the machine
	// Adoptable means that a selected disk has partitions of another node or cluster.
	Adoptable bool

	order, wipe bool     // the installation needs an order, or an order with --wipe
	adopt       bool     // the order adopts the disks
	erase       []string // mount points of the kept file systems that the installation would erase; "": a name is unknown
	final       bool     // no permission removes a reason
	missing     bool     // a disk that appears later may remove a reason
}

func (r *Refusal) Error() string { return plan.DisksRefused + strings.Join(r.Reasons, "; ") }

// Curable reports whether luna node reinstall with the Options permits the installation.
func (r *Refusal) Curable() bool { return !r.final }

// Options returns all options that luna node reinstall needs, because a new order replaces the pending order.
func (r *Refusal) Options() string {
	if r.final {
		return ""
	}
	var options []string
	if r.adopt {
		options = append(options, "--adopt")
	}
	if r.wipe {
		options = append(options, "--wipe")
	}
	if slices.Contains(r.erase, "") {
		options = append(options, "--erase-kept")
	} else if len(r.erase) > 0 {
		mounts := slices.Compact(slices.Sorted(slices.Values(r.erase)))
		options = append(options, "--erase-kept="+strings.Join(mounts, ","))
	}
	return strings.Join(options, " ")
}

// add adds a reason, and sets the field for the remedy.
func (r *Refusal) add(cure *bool, format string, args ...any) {
	*cure = true
	if reason := fmt.Sprintf(format, args...); !slices.Contains(r.Reasons, reason) {
		r.Reasons = append(r.Reasons, reason)
	}
}

// addLoss adds a reason that ends with the erasure of kept file systems.
func (r *Refusal) addLoss(mounts []string, format string, args ...any) {
	r.erase = append(r.erase, mounts...)
	r.add(new(bool), format, args...)
}

// needWipe adds a reason, unless the order has --wipe.
func (r *Refusal) needWipe(p plan.Disks, format string, args ...any) {
	r.wipe = true
	if !p.Wipe {
		r.add(&r.wipe, format, args...)
	}
}
