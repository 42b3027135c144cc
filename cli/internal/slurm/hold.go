package slurm

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/clustervision/luna/cli/internal/rollout"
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

// newHold selects the named nodes that wait for a reboot.
func newHold(control Control, names []string, nodes map[string]node) *hold {
	h := &hold{control: control, mark: "restart " + rand.Text()[:6] + " is in progress", before: map[string]node{}}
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
	bySite := map[string][]string{}
	for _, name := range h.names {
		if !h.isForJob(name) {
			site, _ := h.before[name].reasons()
			bySite[site] = append(bySite[site], name)
		}
	}
	for site, names := range bySite {
		err = errors.Join(err, h.control.update(ctx, names, "FAIL", joinReasons(site, h.mark)))
	}
	return err
}

// guard forbids the restart of a node that may run jobs.
func (h *hold) guard(ctx context.Context, name string) error {
	nodes, err := h.control.show(ctx, name)
	n := nodes[name]
	switch {
	case err != nil:
		return err
	case h.isForJob(name) && n.is("POWERING_UP"), h.has(n) && n.is("DOWN", "IDLE") && !n.is("COMPLETING"):
		return nil
	}
	return fmt.Errorf("the state in Slurm has changed to %s", strings.Join(n.states, "+"))
}

// change ends the hold of a node. The zero value changes nothing.
type change struct {
	resume bool
	drain  string // the reason
}

// decide returns the change for a node, from its result and its states before and after the rollout.
func (h *hold) decide(r rollout.Result, before, now node) change {
	site, _ := now.reasons()
	_, luna := before.reasons() // an earlier failure lasts until the node has returned
	isDrainedMeanwhile := now.is("DRAIN") && now.bootsOnRequest() && !strings.Contains(now.reason, issued)
	switch {
	case r.State == rollout.Failed:
		luna = fmt.Sprintf("failed: %.300s", r.Reason)
	case r.State == rollout.Restarted, r.State != rollout.Redeployed && r.Method != "":
		luna = "restarted, but not verified"
	case !h.has(now) && !isDrainedMeanwhile:
		return change{}
	case r.State == rollout.Redeployed && before.next == "DOWN":
		site = cmp.Or(site, "reboot complete")
		luna = ""
	case r.State == rollout.Redeployed:
		luna = ""
	}
	reason := joinReasons(site, luna)
	// A drain lasts only without REBOOT_ISSUED, and RESUME removes this flag. After RESUME, the node gets no job until slurmctld has
	// asked its slurmd again, which leaves time for the drain.
	return change{resume: reason == "" || now.bootsOnRequest(), drain: reason}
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
		c := h.decide(byName[name], h.before[name], nodes[name])
		changes[c] = append(changes[c], name)
	}
	for c, names := range changes {
		log(names, h.apply(ctx, c, names))
	}
}

// apply makes a change, and returns a text for the log.
func (h *hold) apply(ctx context.Context, c change, names []string) string {
	var err error
	text := "unchanged in Slurm"
	if c.resume {
		err = h.control.update(ctx, names, "RESUME", cmp.Or(c.drain, lunaPrefix+resumed))
		text = resumed
	}
	if c.drain != "" {
		err = errors.Join(err, h.control.update(ctx, names, "DRAIN", c.drain))
		text = "drained: " + c.drain
	}
	if err != nil {
		return fmt.Sprintf("warning: perhaps not %s: %v", text, err)
	}
	return text
}
