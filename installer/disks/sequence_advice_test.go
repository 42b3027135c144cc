package disks

import (
	"regexp"
	"slices"
	"strings"

	"github.com/clustervision/luna/inventory"
)

var advisedCommand = regexp.MustCompile(`To permit this: luna node reinstall (\S+)(.*)$`)

// followAdvice reads the message that the heads have from a waiting installer, and types its command.
func (m *modelMachine) followAdvice() {
	w := m.w
	if m.waiting == nil || !m.waiting.isShown() {
		m.boot(never, never)
	}
	r := m.waiting
	if r == nil || !r.isShown() {
		return
	}
	message := w.View().StoredStatus(r.node.ID).Message
	command := advisedCommand.FindStringSubmatch(message)
	if command == nil {
		return
	}
	c := inventory.ReinstallNodes{Nodes: command[1:2]}
	for option := range strings.FieldsSeq(command[2]) {
		switch name, value, _ := strings.Cut(option, "="); name {
		case "--adopt":
			c.Adopt = true
		case "--wipe":
			c.Wipe = true
		case "--erase-others":
			c.EraseOthers = true
		case "--erase-kept":
			c.ErasePreserved = value == ""
			c.Erase = value
		default:
			w.t.Fatalf("the advice has the unknown option %s", option)
		}
	}
	w.t.Logf("advice: %s", message)
	w.must(w.do(c))
	w.seen["followed advice"]++
	w.judge.orders[r.node.ID].spares = w.judge.healthyData(r)
	r.askAgain()
	if r.refusal != nil && !r.old {
		w.t.Fatalf("the advice leads to no installation: %v", r.refusal)
	}
}

// isShown reports whether the heads show the refusal of a run, and the refusal is about the present plan.
func (r *modelRun) isShown() bool {
	r.askAgain()
	s := r.w.View().StoredStatus(r.node.ID)
	return r.refusal != nil && r.heard == never && s.Run == r.name && s.Number == r.sent
}

// healthyData returns the preserved data of the node that cannot be the cause of a refusal: the layout is the one that has last kept the
// data, and the disks that the data needs are in their slots, and still belong to the node.
func (j *judge) healthyData(r *modelRun) (all []*datum) {
	n, _ := j.w.View().NodeByID(r.node.ID)
	root, layout := layoutOf(j.w.View(), n)
	isInPlace := func(d *datum) bool { return d.owner == n.ID && slices.Contains(r.disks[d.slot].data, d) }
	for _, disk := range r.disks {
		for _, d := range disk.data {
			isWhole := isInPlace(d) && !slices.ContainsFunc(d.stripes, func(stripe *datum) bool { return !isInPlace(stripe) })
			if d.kind == "kept" && d.layout == root+layout && isWhole {
				all = append(all, d)
			}
		}
	}
	return all
}
