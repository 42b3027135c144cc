package slurm

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/clustervision/luna/cli/rollout"
)

// hold keeps jobs away from the nodes of one rollout, with the flag FAIL. DRAIN would not last: slurmctld removes it when the new
// slurmd registers, and after ResumeTimeout.
type hold struct {
	control Control
	mark    string          // in the reason of each node. It differs between holds, so a later reboot can take a node over
	names   []string        // the nodes that Slurm wants to restart
	before  map[string]node // these nodes before the hold
	ended   sync.Map        // names of the released nodes
}

// The mark of a node ends with its phase.
const (
	pending    = " is pending" // Luna has not touched the node, and knows no failure of it
	inProgress = " is in progress"
)

// ownMarks returns the beginning of the marks since the last boot of this machine. Other marks belong to another controller, or may
// be out of date, because slurmctld saves its state with a delay.
func ownMarks() string {
	bootID, _ := os.ReadFile("/proc/sys/kernel/random/boot_id")
	return fmt.Sprintf("restart %.8s-", bootID)
}

// newHold selects the named nodes that wait for a reboot.
func newHold(control Control, names []string, nodes map[string]node) *hold {
	h := &hold{control: control, mark: ownMarks() + rand.Text()[:6], before: map[string]node{}}
	for _, name := range names {
		if n := nodes[name]; n.bootsOnRequest() || n.bootsForJob() {
			h.names = append(h.names, name)
			h.before[name] = n
		}
	}
	return h
}

// isForJob reports whether a job has asked for the reboot. Such a node gets no flag, because the flag would requeue the job.
func (h *hold) isForJob(name string) bool { return h.before[name].bootsForJob() }

func (h *hold) has(n node) bool { return n.is("FAIL") && strings.Contains(n.reason, h.mark) }

// begin sets the flags.
func (h *hold) begin(ctx context.Context) (err error) {
	byReason := map[string][]string{}
	for _, name := range h.names {
		if h.isForJob(name) {
			continue
		}
		site, failure := h.before[name].reasons()
		phase := pending
		if failure != "" {
			phase = inProgress
		}
		reason := joinReasons(site, h.mark+phase)
		byReason[reason] = append(byReason[reason], name)
	}
	for reason, names := range byReason {
		err = errors.Join(err, h.control.update(ctx, names, "FAIL", reason))
	}
	return err
}

// guard forbids the restart of a node that may run jobs, and records other restarts in the mark. It returns the state of the node.
func (h *hold) guard(ctx context.Context, name string) (node, error) {
	nodes, err := h.control.show(ctx, name)
	n := nodes[name]
	switch {
	case err != nil:
		return n, err
	case h.isForJob(name) && n.is("POWERING_UP"):
		return n, nil
	case h.has(n) && n.is("DOWN", "IDLE") && !n.is("COMPLETING"):
		site, _ := n.reasons()
		return n, h.control.update(ctx, []string{name}, "FAIL", joinReasons(site, h.mark+inProgress))
	}
	return n, fmt.Errorf("the state in Slurm has changed to %s", strings.Join(n.states, "+"))
}

// change ends the hold of a node. The zero value changes nothing.
type change struct {
	resume bool
	flag   string // DRAIN or FAIL
	reason string // of the flag
}

// hasLostReason reports whether the reason of a node is the cause of its rejection. Slurm drains a node that it rejects for a job.
// Since release 23.02, Slurm also replaces the reason of a held node.
func (h *hold) hasLostReason(name string, now node) bool {
	isReplaced := now.is("FAIL") && !strings.Contains(now.reason, lunaPrefix)
	return now.is("INVALID_REG") && (isReplaced || h.isForJob(name))
}

// decide returns the change for a node, from its result and its states before and after the rollout.
func (h *hold) decide(name string, r rollout.Result, now node) change {
	before := h.before[name]
	site, luna := before.reasons() // an earlier failure lasts until the node has returned
	if !h.hasLostReason(name, now) {
		site, _ = now.reasons()
	}
	isDrainedMeanwhile := now.is("DRAIN") && now.bootsOnRequest() && !strings.Contains(now.reason, issued)
	switch {
	case r.State == rollout.Failed:
		luna = fmt.Sprintf("failed: %.300s", r.Reason)
	case r.State == rollout.Restarted, r.State != rollout.Redeployed && r.Method != "":
		luna = "restarted, but not verified"
	case !h.has(now) && !isDrainedMeanwhile:
		return change{}
	case r.State == rollout.Skipped && r.Maintenance != "":
		luna = "in maintenance: " + r.Maintenance
	case r.State == rollout.Redeployed && before.next == "DOWN":
		site = cmp.Or(site, "reboot complete")
		luna = ""
	case r.State == rollout.Redeployed:
		luna = ""
	}
	return changeFor(now, site, luna)
}

// changeFor returns the change that keeps a node out of service for the reasons of the site and of Luna, if there are any.
//
// A drain lasts only without REBOOT_ISSUED, and RESUME removes this flag. Slurm refuses RESUME for a rejected node, so its drain ends
// with the next valid registration. The reason of the site has to last longer, and gets FAIL.
func changeFor(n node, site, luna string) change {
	reason := joinReasons(site, luna)
	isRejected := n.is("INVALID_REG")
	switch {
	case isRejected && n.bootsOnRequest() && site != "":
		return change{flag: "FAIL", reason: reason}
	case isRejected:
		return change{flag: "DRAIN", reason: cmp.Or(reason, lunaPrefix+rejected)}
	case reason == "":
		return change{resume: true}
	}
	return change{resume: n.bootsOnRequest(), flag: "DRAIN", reason: reason}
}

// release returns nodes to service, or drains them, once for each node. A node without a result has not restarted.
func (h *hold) release(ctx context.Context, log func(names []string, text string), names []string, results ...rollout.Result) {
	names = slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		_, hasEnded := h.ended.Load(name)
		return hasEnded
	})
	if len(names) == 0 {
		return
	}
	nodes, err := h.control.show(ctx, names...)
	if err != nil {
		log(names, "warning: cannot read the state in Slurm: "+err.Error())
		return
	}
	byName := map[string]rollout.Result{}
	for _, r := range results {
		byName[r.Node] = r
	}
	changes := map[change][]string{}
	for _, name := range names {
		h.ended.Store(name, true)
		c := h.decide(name, byName[name], nodes[name])
		changes[c] = append(changes[c], name)
	}
	for c, names := range changes {
		log(names, h.apply(ctx, c, names))
	}
}

// apply makes a change, and returns a text for the log.
func (h *hold) apply(ctx context.Context, c change, names []string) string {
	var err error
	text := "drained: " + c.reason
	switch {
	case c == change{}:
		text = "unchanged in Slurm"
	case c.flag == "":
		text = resumed
		err = h.control.update(ctx, names, "RESUME", lunaPrefix+resumed)
	case c.resume:
		err = h.control.endReboot(ctx, names, c.reason)
	default:
		err = h.control.update(ctx, names, c.flag, c.reason)
	}
	if err != nil {
		return fmt.Sprintf("warning: perhaps not %s: %v", text, err)
	}
	return text
}
