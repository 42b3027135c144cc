package disks

import (
	"errors"
	"fmt"
	"math"
	"net/http"
	"reflect"
	"slices"

	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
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

func foreignDisk() *modelDisk {
	return &modelDisk{whole: Signature{Type: "ceph_bluestore"}, data: []*datum{{kind: "foreign"}}}
}

type modelMachine struct {
	w       *world
	mac     inventory.MAC
	disks   []*modelDisk
	rest    []func()     // the remaining steps of the installer
	waiting *modelRun    // an installer that asks for its plan again and again
	system  inventory.ID // the node whose system runs, and answers SSH at the address of the node
}

func (m *modelMachine) switchOff() {
	m.rest = nil
	m.waiting = nil
	m.system = 0
}

// modelRun is a run of the installer. Like the installers of the releases, it does not check the MAC address of its machine.
type modelRun struct {
	*modelMachine
	caller
	node        *inventory.Node // at the time of the last plan
	name        string
	old         bool // the installer is from release 0b8a2b7
	sent, heard int  // numbers of reports; the reports after heard are late or lost
	root, found bool
	layout      string      // the fields root and disks of the group, at the time of the plan
	refused     *plan.Disks // the plan of the refusal
	refusal     *Refusal
	license     license
}

func (w *world) bootWithFaults() {
	m := w.machine()
	m.boot(pick(w, never, 2+w.below(18)), pick(w, 4, never, 3, 2, 1))
	if pick(w, true, false) {
		w.t.Log("power cut")
		m.switchOff()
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

func (w *world) newCard() {
	m := w.machine()
	c := inventory.ClaimNode{Node: w.nameOf(m), MAC: w.newMAC(), Replaces: m.mac}
	m.mac = c.MAC
	m.switchOff()
	w.try(c)
}

// newDisk replaces a disk by an empty disk, by a disk with foreign data, or by a disk from another slot or machine.
func (w *world) newDisk() {
	m := w.machine()
	slot := w.below(2)
	m.switchOff()
	kind := pick(w, "foreign", "empty", "exchanged")
	w.t.Logf("disk %d of %s is %s", slot, m.mac, kind)
	switch kind {
	case "empty":
		m.disks[slot] = &modelDisk{}
	case "foreign":
		m.disks[slot] = foreignDisk()
	default:
		other := pick(w, w.machines...)
		other.switchOff()
		m.disks[slot], other.disks[1] = other.disks[1], m.disks[slot]
	}
}

// usedDisk replaces a disk by a disk on which another machine has preserved data, and requests the installation.
func (w *world) usedDisk() {
	m := w.machine()
	donor := w.machines[1]
	if m == donor {
		donor = w.machines[0]
	}
	m.boot(never, never)
	donor.boot(never, never)
	donor.switchOff()
	m.switchOff()
	slot, from := w.below(2), w.below(2)
	m.disks[slot] = donor.disks[from]
	donor.disks[from] = &modelDisk{}
	w.try(inventory.ReinstallNodes{Nodes: []string{w.nameOf(m)}})
	if pick(w, true, false) {
		m.followAdvice()
	}
}

// boot starts the machine, and runs a number of steps. The heads store only the first reports in time.
func (m *modelMachine) boot(steps, heard int) {
	w := m.w
	m.switchOff()
	n, ok := w.View().NodeByMAC(m.mac)
	if !ok {
		return
	}
	request := plan.Report{Stage: inventory.StageRequest}
	if w.View().BootsLocally(n) {
		request.Message = inventory.MessageLocalBoot
	}
	w.store(w.recordOf(n, request))
	g, _ := w.View().GroupByID(n.Group)
	v, err := w.View().TargetVersion(g, n)
	switch {
	case w.View().BootsLocally(n):
		m.system = n.ID
		(&modelRun{modelMachine: m, node: n}).conclude("local boot")
	case err != nil:
	default:
		m.start(n, w.initrdFor(m.mac, v.ID), heard)
		m.advance(steps)
	}
}

// kexec redeploys a node as the luna of a release does: it gives the kernel to a system that runs at the address of the node.
func (m *modelMachine) kexec() {
	w := m.w
	n, ok := w.View().NodeByID(m.system)
	if !ok {
		return
	}
	// Only luna and the installer notice a machine of another node while both machines run.
	if other, isNode := w.View().NodeByMAC(m.mac); isNode && other.ID != n.ID {
		return
	}
	k, err := boot.KexecOf(boot.Site{Inventory: w.View()}, n)
	if err != nil {
		w.seen["kexec refused"]++
		return
	}
	w.seen["kexec"]++
	m.switchOff()
	m.start(n, k.Token, never)
	m.advance(never)
}

// start starts the installer.
func (m *modelMachine) start(n *inventory.Node, initrd []byte, heard int) {
	w := m.w
	r := &modelRun{modelMachine: m, node: n, name: fmt.Sprint("run", w.next()), heard: heard, old: w.beforeUpgrade}
	r.caller = caller{n.Name, w.tokenIn(initrd), w.addressFor(m.mac)}
	r.report(plan.Report{Stage: plan.StageRequest})
	outcome := r.ask()
	r.conclude(outcome)
	if outcome == "refused by the heads" && !r.old {
		w.t.Fatal("the heads refuse a new installer")
	}
}

func (r *modelRun) conclude(outcome string) {
	r.w.t.Logf("%s of %s on %s (old installer: %v, reports: %d): %s %v", r.name, r.node.Name, r.mac, r.old, min(r.heard, 99), outcome, r.refusal)
	r.w.seen[outcome]++
	r.w.judge.checkOutcome(r, outcome)
}

// poll lets the waiting installers ask for their plans.
func (w *world) poll() {
	for _, m := range w.machines {
		if m.waiting != nil {
			m.waiting.askAgain()
		}
	}
}

func (r *modelRun) askAgain() {
	if r.waiting != r {
		return
	}
	if outcome := r.ask(); outcome != "" {
		r.conclude(outcome)
	}
	if r.rest != nil {
		r.w.seen["continued"]++
		r.advance(never)
	}
}

func (m *modelMachine) advance(steps int) {
	for ; steps > 0 && len(m.rest) > 0; steps-- {
		step := m.rest[0]
		m.rest = m.rest[1:]
		step()
	}
}

func (r *modelRun) then(step func()) { r.rest = append(r.rest, step) }

// report sends a report, and tells whether the heads have stored it.
func (r *modelRun) report(s plan.Report) bool {
	r.sent++
	s.Run = r.name
	s.Number = r.sent
	record, ok := r.w.send(r.caller, s)
	if !ok {
		r.heard = min(r.heard, r.sent-1)
		return false
	}
	r.w.late = append(r.w.late, record)
	if r.sent <= r.heard {
		r.w.store(record)
	}
	return r.sent <= r.heard
}

func (r *modelRun) thenReport(stage string) {
	r.then(func() { r.report(plan.Report{Stage: stage}) })
}

// ask requests the plan. The outcome is "" if the installer has already refused this plan.
func (r *modelRun) ask() (outcome string) {
	w := r.w
	r.waiting = r
	p, code := w.askForPlan(r.caller)
	if code == http.StatusOK && r.refusal != nil && isSameWork(p.Disks, r.refused) {
		return ""
	}
	r.refusal = nil
	switch code {
	case http.StatusOK:
	case http.StatusNotFound:
		return "refused by the heads"
	default:
		return "token refused"
	}
	if r.old && !w.beforeUpgrade { // the heads tell it to restart
		r.switchOff()
		return "restarted after the upgrade"
	}
	if r.old && needsRecord(p.Disks) {
		return "refused by the heads"
	}
	if r.needsConfirmation(p) && p.Disks.Run != r.name { // a late report of an earlier run is the last one
		r.report(plan.Report{Stage: plan.StageRequest})
		return "waits for the heads"
	}
	r.node, _ = w.View().Node(r.nodeName)
	r.license = w.judge.licenseOf(r)
	root, disks := layoutOf(w.View(), r.node)
	r.layout = root + disks
	r.waiting = nil
	return r.follow(p)
}

// needsConfirmation reports whether the installer follows a plan only if it names the run, as in Installer.confirmInstallation.
func (r *modelRun) needsConfirmation(p plan.Plan) bool {
	if p.Disks == nil || p.Disks.Installed {
		return false
	}
	return p.RootType == plan.RootDisk || !r.old && p.Disks.Request > 0
}

// needsRecord reports whether the heads of release 2.2.0 have refused a plan to the installer of release 0b8a2b7.
func needsRecord(d *plan.Disks) bool {
	if d == nil {
		return false
	}
	hasNewRequest := d.Erase != nil || d.Adopt || d.KeepSystem || d.EraseOthers
	return hasNewRequest || d.Guarded || d.Doubtful
}

func isSameWork(p, q *plan.Disks) bool {
	if p == nil {
		return false
	}
	a, b := *p, *q
	a.Run = b.Run
	return reflect.DeepEqual(a, b)
}

// follow makes the decisions of an installation, and plans its steps in the order of package installer.
func (r *modelRun) follow(p plan.Plan) (outcome string) {
	switch {
	case p.Disks == nil:
		for _, stage := range []string{plan.StagePartScript, plan.StageDownload, plan.StagePostScript, plan.StageSuccess} {
			r.thenReport(stage)
		}
		r.then(func() { r.system = r.node.ID })
		return "diskless"
	case p.Disks.Installed:
		return "local boot"
	}
	l, err := Plan(*p.Disks, r.inspect(p.Disks.Owner), gib)
	if errors.As(err, &r.refusal) {
		r.waiting = r
		r.refused = p.Disks
		r.report(plan.Report{Stage: plan.StageCheckDisks, Failed: true, Message: r.refusal.Error() + r.refusal.Advice(p.Node)})
		return "refused by the installer"
	}
	r.root = p.RootType == plan.RootDisk
	result := plan.Report{Stage: plan.StageSuccess, Disks: &plan.DisksReport{Request: l.Request, Root: r.root}}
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
		if o := r.license.request; r.report(result) && o != nil {
			o.result = true
		}
		r.system = r.node.ID
		r.w.judge.afterInstallation(r)
	})
	return outcome
}

// inspect reads the disks. The old installer knows neither records nor the preserved file systems of other nodes.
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
			r.w.judge.requestIsUsed(r, r.disk(t))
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
			var parts []*datum
			for _, m := range v.members {
				parts = append(parts, r.w.judge.addData(r, r.disk(m.disk), v.Volume, *m.partition()))
			}
			for _, d := range parts {
				if v.RAID == plan.RAID0 {
					d.stripes = parts
				}
			}
		}
		r.w.seen["installed"]++
		if r.old {
			r.w.seen["installed by the old installer"]++
		}
	})
}
