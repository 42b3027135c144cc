package disks

import (
	"fmt"
	"slices"
	"strings"

	"github.com/clustervision/luna/internal/released"
	"github.com/clustervision/luna/plan"
)

// Refusal has the reasons why the installer does not write to the disks.
type Refusal struct {
	Reasons []string
	Disks   []string // one line for each disk of the machine
	// Adoptable means that a selected disk has partitions of another node or cluster, which do not compete with those of the node.
	Adoptable bool

	permissions         // that the installation needs
	causes      []place // the own partitions whose erasure removes a reason
	request     bool    // the installation needs a reinstall request
	final       bool    // Luna advises no request
	missing     bool    // a disk that appears later may remove a reason
}

// place identifies a partition. A copied table has the IDs of the original.
type place struct {
	disk   string
	number int
}

func (r *Refusal) Error() string { return released.DisksRefused + strings.Join(r.Reasons, "; ") }

// Curable reports whether luna node reinstall with the Options permits the installation.
func (r *Refusal) Curable() bool { return !r.final }

// Options returns all options that luna node reinstall needs, because a new request replaces the pending request.
func (r *Refusal) Options() string {
	if r.final {
		return ""
	}
	return r.options()
}

// Advice returns the sentences that follow the reasons: what the node would lose, and the commands.
func (r *Refusal) Advice(node string) (text string) {
	switch {
	case r.final || r.erase == nil:
	case slices.Contains(r.erase, ""):
		text += released.OwnLoss + "file systems"
	default:
		text += released.OwnLoss + strings.Join(r.erase, " and ")
	}
	if r.Adoptable {
		text += released.ToAdopt + "luna node adopt " + node
	}
	if r.Curable() {
		text += released.ToPermit + strings.TrimSpace("luna node reinstall "+node+" "+r.Options())
	}
	return text
}

// add adds a reason, and sets the field for the remedy.
func (r *Refusal) add(cure *bool, format string, args ...any) {
	*cure = true
	if reason := fmt.Sprintf(format, args...); !slices.Contains(r.Reasons, reason) {
		r.Reasons = append(r.Reasons, reason)
	}
}

// addLoss adds a reason that ends with the erasure of preserved file systems of the node.
func (r *Refusal) addLoss(mounts []string, causes []place, format string, args ...any) {
	r.include(permissions{erase: mounts})
	r.causes = append(r.causes, causes...)
	r.add(new(bool), format, args...)
}

// needWipe adds a reason, unless the request has --wipe.
func (r *Refusal) needWipe(p plan.Disks, format string, args ...any) {
	if !p.Wipe {
		r.add(&r.wipe, format, args...)
	}
}
