package bootserver

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/agent/metrics"
	"github.com/clustervision/luna/agent/power"
	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/plan"
)

const (
	// storeTimeout bounds the wait until the end of an installation is in the inventory. The installer
	// waits longer for an answer.
	storeTimeout = 3 * time.Second
	// progressTimeout is the lifetime of the last percentage of a download that has ended. A running one keeps it until it counts as stalled.
	progressTimeout = 30 * time.Second
	// reportTimeout is the time in which a report must reach the inventory. After a longer time without a leader, the node may have
	// booted again from a different head.
	reportTimeout = 10 * time.Minute
	// stageDelay is the time to collect stages for a command. StageAddress has the shorter delay mesh.Urgent, so that the inventory
	// receives StageAddress before the next stages, which other heads may report.
	stageDelay = time.Second
	// maxStages is the number of stages of a node in a command.
	maxStages = 20
)

// reports handles the reports of nodes. Stages of the boot go into the inventory. The progress of downloads
// stays in memory, and remote heads ask for the progress.
type reports struct {
	mesh     *mesh.Mesh
	logins   *power.Logins
	boots    *metrics.Registry               // counts the boots
	stages   *mesh.Batch[[]inventory.Status] // in the order of their arrival
	hardware hardwareReports

	mu      sync.Mutex
	percent map[string]percent // by node
}

type percent struct {
	lifetime time.Duration
	value    float64
	at       time.Time
}

func newReports(m *mesh.Mesh, logins *power.Logins, boots *metrics.Registry) *reports {
	return &reports{mesh: m, logins: logins, boots: boots, stages: mesh.NewBatch("reports", merge), hardware: newHardwareReports(m), percent: map[string]percent{}}
}

// merge appends the newer stages of a node. A repeated stage keeps the time of its first report.
func merge(older, newer []inventory.Status) []inventory.Status {
	all := slices.Clone(older)
	for _, s := range newer {
		last := &all[len(all)-1]
		switch {
		case s.Before(*last):
		case s.Stage == last.Stage && s.Failed == last.Failed && s.Machine == last.Machine, len(all) == maxStages:
			began := last.Time
			*last = s.Replacing(*last)
			if !began.IsZero() { // of a report, not of a ping
				last.Time = began
			}
		default:
			all = append(all, s)
		}
	}
	return all
}

// handle takes the report of a node. At the end of an installation, handle returns after the inventory of
// the local head has the end, because the token for the next boot of the node depends on the end.
func (r *reports) handle(n *inventory.Node, report plan.Report) {
	if report.FinishedBoots == 0 {
		r.take(n, report)
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), storeTimeout)
	defer cancel()
	if hasPlan := report.Run != ""; hasPlan { // the install script of Luna 1.2 has none
		awaitPlanRecord(ctx, r.mesh, n, report.FinishedBoots-1)
	}
	r.take(n, report)
	_ = r.mesh.WaitFor(ctx, func(inv *inventory.Inventory) bool { // the node continues without a leader too
		s, ok := inv.Status(n.ID)
		_, isPresent := machineOf(inv, n)
		return !isPresent || ok && s.FinishedBoots >= report.FinishedBoots
	})
}

// machineOf returns Status.Machine for a node from an earlier state. isPresent is false if the node has got another machine since.
func machineOf(inv *inventory.Inventory, n *inventory.Node) (machine uint64, isPresent bool) {
	now, exists := inv.NodeByID(n.ID)
	return inv.StoredStatus(n.ID).Machine, exists && now.MAC == n.MAC
}

func (r *reports) take(n *inventory.Node, report plan.Report) {
	inv := r.mesh.View()
	if _, isPresent := machineOf(inv, n); !isPresent {
		return
	}
	now := time.Now().UTC()
	s := state.OfReport(inv, n, report)
	s.Time = now
	s.Head = r.mesh.Name
	s.Topics = report.Topics
	if report.BMC != nil {
		r.logins.Add(n, inventory.BMCLogin(*report.BMC))
	}
	if report.BMCVLAN != nil {
		r.logins.AddVLAN(n, *report.BMCVLAN)
	}
	if report.Hardware != nil {
		r.hardware.add(n, *report.Hardware)
	}
	if known, ok := r.mesh.View().Status(n.ID); ok {
		if state.IsProgress(known, s) {
			r.setPercent(n.Name, report.Percent, now)
			return
		}
		if state.IsRepetition(known, s, r.mesh.Clocks.Now()) {
			return
		}
	}
	r.mesh.Log.Info("node report", "node", n.Name, "stage", s.Stage, "failed", s.Failed, "message", s.Message, "problems", len(s.Problems))
	r.add(n.Name, s, report.Percent)
}

// add adds a new stage. The stages after a download keep its percentage, because people see the percentage
// until the inventory has the next stage.
func (r *reports) add(node string, s inventory.Status, percent float64) {
	if s.Stage == plan.StageDownload {
		r.setPercent(node, percent, s.Time)
	} else {
		r.endDownload(node)
	}
	delay := stageDelay
	if s.FinishedBoots > 0 {
		delay = mesh.Urgent // the node waits
	}
	r.stages.Add(node, []inventory.Status{s}, delay)
}

// address records that the firmware of a node has received its address. awake is the time of the first DHCP request of
// the machine after a long pause. The note describes a problem, or is empty.
func (r *reports) address(n *inventory.Node, firmware boot.Firmware, awake time.Time, note string) {
	inv := r.mesh.View()
	machine, isPresent := machineOf(inv, n)
	known, ok := inv.Status(n.ID)
	if isPresent && (!ok || state.IsNewRequest(known, firmware == boot.IPXE, awake)) {
		s := state.Address(r.mesh.Name, time.Now().UTC(), note)
		s.Node = n.ID
		s.Machine = machine
		r.stages.Add(n.Name, []inventory.Status{s}, mesh.Urgent)
	}
}

// up records that the operating system of a node answers pings, or no longer.
func (r *reports) up(node string, up bool) {
	r.stages.Add(node, []inventory.Status{state.Ping(up, time.Now().UTC())}, stageDelay)
}

func (r *reports) setPercent(node string, p float64, at time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.percent[node] = percent{state.DownloadTimeout, p, at}
}

func (r *reports) endDownload(node string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if p, ok := r.percent[node]; ok {
		p.lifetime = progressTimeout
		r.percent[node] = p
	}
}

// progress returns the running downloads.
func (r *reports) progress() map[string]state.Progress {
	r.mu.Lock()
	defer r.mu.Unlock()
	out := map[string]state.Progress{}
	for node, p := range r.percent {
		age := time.Since(p.at)
		if age > p.lifetime {
			delete(r.percent, node)
			continue
		}
		out[node] = state.Progress{Percent: p.value, Age: age.Seconds()}
	}
	return out
}

// store records a batch of stages in the inventory.
func (r *reports) store(ctx context.Context, stages map[string][]inventory.Status) error {
	c := inventory.RecordStatus{}
	for node, list := range stages {
		for _, s := range list {
			// After a pause of the agent, the observations from before are old. The reports of an installer have
			// numbers, and the inventory sorts them.
			observed := cmp.Or(s.Time, s.UpSince)
			if s.Run == "" && observed.Before(r.mesh.Monitor.Started()) {
				continue
			}
			if s.Run != "" && s.FinishedBoots == 0 && time.Since(observed) > reportTimeout {
				continue
			}
			if s.Stage == "" {
				s.UpSince = r.mesh.Clocks.At(s.UpSince).UTC()
			} else {
				s.Time = r.mesh.Clocks.At(s.Time).UTC()
			}
			c.Statuses = append(c.Statuses, inventory.NodeStatus{Name: node, Status: s})
		}
	}
	if len(c.Statuses) == 0 {
		return nil
	}
	before := r.mesh.View()
	if _, err := r.mesh.Propose(ctx, r.mesh.Self(), c); err != nil {
		return err
	}
	r.boots.CountBoots(before, r.mesh.View(), c.Statuses)
	return nil
}
