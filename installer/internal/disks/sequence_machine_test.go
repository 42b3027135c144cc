package disks

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/internal/install/plan"
	"github.com/clustervision/luna/inventory"
)

const never = math.MaxInt

// modelDisk has what an installer can read, and the data that only the judge knows. A table changes completely or not at all, as
// TestPowerCutDuringPartitioning shows.
type modelDisk struct {
	table  table
	whole  Signature
	data   []*datum
	writer inventory.ID
}

type modelMachine struct {
	w       *world
	mac     inventory.MAC
	disks   []*modelDisk
	rest    []func() // the remaining steps of the installer
	refusal *Refusal // of the last boot
}

// modelRun is a run of the installer.
type modelRun struct {
	*modelMachine
	node        *inventory.Node
	name        string
	old         bool // the installer is from release 0b8a2b7
	sent, heard int  // numbers of reports; the reports after heard are late or lost
	root, found bool
	license     license
}

type report = inventory.NodeStatus

func (w *world) bootWithFaults() {
	m := w.machine()
	m.boot(pick(w, never, 2+w.below(18)), pick(w, 4, never, 3, 2, 1))
	if pick(w, true, false) {
		w.t.Log("power cut")
		m.rest = nil
	}
}

// deliver stores the waiting reports of one run, from any report on. The heads may have stored these reports before.
func (w *world) deliver() {
	from := len(w.late) - w.below(len(w.late)+1)
	for _, r := range w.late[from:] {
		if r.Run == w.late[from].Run {
			w.t.Logf("late report: %s of %s", r.Stage, r.Run)
			w.store(r)
		}
	}
}

func (w *world) store(r report) {
	w.must(w.commit(inventory.RecordStatus{Statuses: []report{r}}))
}

func (w *world) newCard() {
	m := w.machine()
	c := inventory.ClaimNode{Node: w.nameOf(m), MAC: w.newMAC(), Replaces: m.mac}
	m.mac = c.MAC
	m.rest = nil
	w.try(c)
}

// newDisk replaces a disk by an empty disk, by a disk with foreign data, or by a disk from another slot or machine.
func (w *world) newDisk() {
	m := w.machine()
	slot := w.below(2)
	m.rest = nil
	kind := pick(w, "foreign", "empty", "exchanged")
	w.t.Logf("disk %d of %s is %s", slot, m.mac, kind)
	switch kind {
	case "empty":
		m.disks[slot] = &modelDisk{}
	case "foreign":
		m.disks[slot] = &modelDisk{whole: Signature{Type: "ceph_bluestore"}, data: []*datum{{kind: "foreign"}}}
	default:
		other := pick(w, w.machines...)
		other.rest = nil
		m.disks[slot], other.disks[1] = other.disks[1], m.disks[slot]
	}
}

// boot starts the machine, and runs a number of steps. The heads store only the first reports in time.
func (m *modelMachine) boot(steps, heard int) {
	w := m.w
	m.rest = nil
	m.refusal = nil
	n, ok := w.View().NodeByMAC(m.mac)
	if !ok {
		return
	}
	r := &modelRun{modelMachine: m, node: n, name: fmt.Sprint("run", w.next()), heard: heard}
	w.store(report{Name: n.Name, Status: inventory.Status{Stage: inventory.StageRequest, Time: w.now}})
	outcome := r.begin()
	w.t.Logf("%s of %s (old installer: %v, steps: %d, reports: %d): %s %v", r.name, n.Name, r.old, min(steps, 99), min(heard, 99), outcome, m.refusal)
	w.seen[outcome]++
	w.judge.checkOutcome(r, outcome)
	m.advance(steps)
}

func (m *modelMachine) advance(steps int) {
	for ; steps > 0 && len(m.rest) > 0; steps-- {
		step := m.rest[0]
		m.rest = m.rest[1:]
		step()
	}
}

func (r *modelRun) then(step func()) { r.rest = append(r.rest, step) }

func (r *modelRun) report(s inventory.Status) {
	r.sent++
	s.Node = r.node.ID
	s.Run = r.name
	s.Number = r.sent
	s.Time = r.w.now
	n, ok := r.w.View().NodeByID(r.node.ID)
	if !ok || n.Name != r.node.Name { // the heads refuse the token
		r.heard = min(r.heard, r.sent-1)
		return
	}
	r.w.late = append(r.w.late, report{Name: n.Name, Status: s})
	if r.sent <= r.heard {
		r.w.store(report{Name: n.Name, Status: s})
	}
}

func (r *modelRun) thenReport(stage string) {
	r.then(func() { r.report(inventory.Status{Stage: stage}) })
}

// begin makes the decisions of a boot, and plans its steps in the order of package installer.
func (r *modelRun) begin() (outcome string) {
	w := r.w
	if w.View().BootsLocally(r.node) {
		return "local boot"
	}
	g, _ := w.View().GroupByID(r.node.Group)
	v, err := w.View().WantedVersion(g, r.node)
	if err != nil {
		return "no version"
	}
	r.old = w.contents[v.ID].old
	r.license = w.judge.licenseOf(r)
	r.report(inventory.Status{Stage: plan.StageRequest})
	p, err := boot.Site{Inventory: w.View()}.Plan(r.node, "")
	switch {
	case err != nil:
		return "refused by the heads"
	case p.Disks == nil:
		for _, stage := range []string{plan.StagePartScript, plan.StageDownload, plan.StagePostScript, plan.StageSuccess} {
			r.thenReport(stage)
		}
		return "diskless"
	case p.Disks.Installed:
		return "local boot"
	}
	l, err := Plan(*p.Disks, r.inspect(p.Disks.Owner), gib)
	if errors.As(err, &r.refusal) {
		r.report(inventory.Status{Stage: plan.StageCheckDisks, Failed: true})
		return "refused by the installer"
	}
	r.root = p.RootType == plan.RootDisk
	result := inventory.Status{Stage: plan.StageSuccess, Disks: inventory.DiskStatus{Order: l.Order, MAC: r.mac, Bootable: r.root}}
	r.found = l.Found
	outcome = "installs"
	if l.Found {
		outcome = "found"
		result.Stage = plan.StageFound
		r.writeTables(l)
	} else {
		r.install(l)
	}
	r.finish(l)
	r.then(func() {
		r.report(result)
		if o := r.license.order; o != nil && r.sent <= r.heard {
			o.result = true
		}
	})
	return outcome
}

// inspect reads the disks. The old installer knows neither records nor the kept file systems of other nodes.
func (r *modelRun) inspect(owner string) (all []Disk) {
	for slot, model := range r.disks {
		d := nvme(fmt.Sprint(slot), 100)
		d.Paths = []string{d.Name}
		d.classify(owner, table{model.table.id, slices.Clone(model.table.partitions)}, model.whole)
		if r.old {
			d.record = record{}
			d.others = nil
		}
		all = append(all, d)
	}
	return all
}

func (r *modelRun) disk(t *target) *modelDisk { return r.disks[t.Name[0]-'0'] }

// writeTables replaces the tables. A partition without a signature in the new table has lost its content.
func (r *modelRun) writeTables(l *Layout) {
	for _, t := range l.disks {
		r.then(func() {
			d := r.disk(t)
			d.whole = Signature{}
			d.table = table{t.table.id, slices.Clone(t.table.partitions)}
			if r.old {
				d.table.id = newID(l.owner, "table")
			}
			r.w.judge.afterWrite(r, d)
		})
	}
}

func (r *modelRun) install(l *Layout) {
	r.thenReport(plan.StagePartScript)
	r.writeTables(l)
	r.then(func() {
		for _, v := range l.volumes {
			content := Signature{Type: v.FileSystem, UUID: newID(l.owner, v.key).String()}
			if v.RAID != "" {
				content.Type = raidMember
			}
			if v.preserved {
				content = v.members[0].partition().Content
			}
			for _, m := range v.members {
				m.partition().Content = content
			}
		}
	})
	r.writeTables(l) // with the new signatures
	r.thenReport(plan.StageDownload)
	r.then(l.markComplete)
	r.writeTables(l)
	r.thenReport(plan.StagePostScript)
}

// finish writes the records. Then the system starts, and users write data.
func (r *modelRun) finish(l *Layout) {
	for _, t := range l.finishOrder() {
		r.then(func() {
			r.w.judge.orderIsUsed(r, r.disk(t))
			if !r.old {
				r.disk(t).table.id = l.finishedID()
			}
		})
	}
	if l.Found {
		return
	}
	r.then(func() {
		for _, v := range l.volumes {
			for _, m := range v.members {
				r.w.judge.addData(r, r.disk(m.disk), v.Volume, *m.partition())
			}
		}
		r.w.seen["installed"]++
		if r.old {
			r.w.seen["installed by the old installer"]++
		}
	})
}
