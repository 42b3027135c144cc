package rollout

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/fsm"
	"github.com/clustervision/luna/internal/node/boothistory"
	"github.com/clustervision/luna/internal/node/canary"
	"github.com/clustervision/luna/internal/node/nodestate"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/kit"
)

// world has the real state machine, the real rules of the heads, and model machines. It runs in a bubble of synctest.
type world struct {
	t     *testing.T
	begin time.Time
	head  canary.Head

	mu       sync.Mutex
	machine  *fsm.Machine
	index    uint64
	random   *rand.Rand
	hosts    []*host
	faults   map[string]string // by version
	versions []string
	epoch    int // counts the changes of versions and files
	unused   int // a variable without an effect
	changes  int
	outage   time.Time // end of the time without heads
	advice   string    // command for a rollback
	isLossy  bool      // answers get lost, and records of restarts are late
	restarts []string  // "NODE METHOD"
	// victims has the nodes that a rollout has sent into a fault, by the change with the fault.
	victims map[string]map[string]bool
}

// host is a model machine.
type host struct {
	name, group            string
	own                    string // name of a further variable
	noPings, noBMC, isDead bool

	boots   int
	granted int      // world.changes at the last turn
	raced   []string // versions that the host has loaded after a change during its turn
	version string
	file    string
	faults  []string // of this boot
	runs    bool
	left    time.Time // when the host last stopped being healthy
}

func (h *host) has(fault string) bool { return slices.Contains(h.faults, fault) }
func (h *host) hasSSH() bool          { return h.runs && !h.has("sshd") }
func (h *host) isHealthy() bool       { return h.hasSSH() && !h.has("check") && !h.has("template") }

// newWorld returns running nodes n1, n2, … The last nodes are in a second group with the same osimage.
func newWorld(t *testing.T, seed uint64, nodes, inSecondGroup int) *world {
	w := &world{t: t, begin: time.Now(), machine: fsm.New(), random: rand.New(rand.NewPCG(seed, 0)), faults: map[string]string{}, victims: map[string]map[string]bool{}}
	w.head.Read = func(context.Context) (*inventory.Inventory, time.Time, error) {
		return w.machine.View(), time.Now(), nil
	}
	w.head.Commit = func(_ context.Context, c inventory.Command) error {
		time.Sleep(time.Millisecond) // concurrent requests read the same state
		w.mu.Lock()
		defer w.mu.Unlock()
		return w.try(c)
	}
	w.mu.Lock()
	head := netip.MustParsePrefix("10.30.255.254/16")
	w.do(inventory.InitCluster{
		Cluster: inventory.Cluster{
			UUID: "0123456789abcdef", ClusterSettings: kit.Settings("10.30.255.254"),
			Secrets: inventory.Secrets{CACert: "c", CAKey: "k", GossipKey: make([]byte, 32), BootKey: make([]byte, 32)},
		},
		Head: inventory.Head{Name: "h1", Address: head.Addr(), Addresses: []netip.Prefix{head}},
	})
	w.mu.Unlock()
	w.apply(`{"osimages": {"compute": {"path": "/images/compute", "kernver": "6.1"}},
		"groups": {"cpu": {"osimage": "compute"}, "gpu": {"osimage": "compute", "kernopts": "iommu=pt"}}}`)
	w.pack("")
	w.setFile("good")
	for i := range nodes {
		h := &host{name: fmt.Sprint("n", i+1), group: "cpu"}
		if i >= nodes-inSecondGroup {
			h.group = "gpu"
		}
		w.hosts = append(w.hosts, h)
		w.apply(fmt.Sprintf(`{"nodes": {%q: {"group": %q, "vars": {"rank": "%d"}}}}`, h.name, h.group, i))
	}
	w.powerOn(w.hosts...)
	return w
}

func (w *world) logf(format string, args ...any) {
	w.t.Logf("%6.0f s "+format, append([]any{time.Since(w.begin).Seconds()}, args...)...)
}

func (w *world) try(c inventory.Command) error {
	data, err := inventory.Envelope{Version: inventory.FormatVersion, Asker: inventory.Asker{By: "eva"}, At: time.Now(), Command: c}.Encode()
	if err != nil {
		return err
	}
	w.index++
	return w.machine.Apply(&raft.Log{Index: w.index, Data: data}).(inventory.Result).Into(nil)
}

func (w *world) do(c inventory.Command) {
	if err := w.try(c); err != nil {
		w.t.Errorf("%s: %v", inventory.Verb(c), err)
	}
}

func (w *world) locked(do func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	do()
}

func (w *world) apply(document string) {
	w.locked(func() {
		w.changes++
		w.do(inventory.Apply{Document: kit.Document(document)})
	})
}

// setFile changes a file of all nodes. The first word of the content is the fault that the file causes.
func (w *world) setFile(content string) {
	w.logf("file %q", content)
	w.locked(func() { w.epoch++ })
	w.apply(fmt.Sprintf(`{"files": {"/etc/site": {"content": %q}}}`, content))
}

func (w *world) changeUnused() {
	w.logf("unrelated change")
	w.locked(func() { w.unused++ })
	w.apply(fmt.Sprintf(`{"cluster": {"vars": {"unused": "%d"}}}`, w.unused))
}

func (w *world) pack(fault string) {
	w.locked(func() {
		id := fmt.Sprintf("%016x", len(w.versions)+1)
		w.logf("pack %s %q", id, fault)
		w.changes++
		w.versions = append(w.versions, id)
		w.faults[id] = fault
		file := inventory.Artifact{SHA256: strings.Repeat(id, 4), Size: 1, Descriptor: []byte("{}")}
		version := inventory.ImageVersion{ID: id, Created: time.Now(), KernVer: "6.1", Root: file, Kernel: file, Initrd: file}
		w.do(inventory.PublishVersion{OSImage: "compute", Head: "h1", Version: version})
	})
}

// withdraw replaces the list of withdrawn versions.
func (w *world) withdraw(version string) {
	w.logf("withdraw %q", version)
	w.locked(func() { w.epoch++ })
	w.apply(fmt.Sprintf(`{"osimages": {"compute": {"withdrawn": %q}}}`, version))
}

func (w *world) host(name string) *host {
	return w.hosts[slices.IndexFunc(w.hosts, func(h *host) bool { return h.name == name })]
}

// wanted returns the version and the file for the next boot.
func (w *world) wanted(h *host) (version, file string) {
	inv := w.machine.View()
	n, _ := inv.Node(h.name)
	f, _ := inv.File("/etc/site")
	return boothistory.NewWanted(inv).Of(n), f.Content
}

// powerOn boots hosts without a rollout.
func (w *world) powerOn(hosts ...*host) {
	w.locked(func() {
		for _, h := range hosts {
			h.granted = -1
			w.recordRestart(h, nodestate.Restart{At: time.Now()})
			w.boot(h, "lpower")
		}
	})
	time.Sleep(time.Minute)
}

func (w *world) recordRestart(h *host, r nodestate.Restart) {
	inv := w.machine.View()
	n, _ := inv.Node(h.name)
	w.do(inventory.RecordStatus{Statuses: r.Records(inv, n)})
}

// load gives a host its wanted system. A change between the turn and this moment is beyond the control of a rollout.
// If this change is broken, the host becomes a further canary of its version.
func (w *world) load(h *host, method string, granted int) {
	h.version, h.file = w.wanted(h)
	system := fmt.Sprintf("version %s with file %q and variable %d in group %s", h.version, h.file, w.unused, h.group)
	causes := map[string]string{strings.Fields(h.file)[0]: system}
	if fault := w.faults[h.version]; fault != "kexec" {
		causes[fault] = "version " + h.version
	} else if method == ByKexec {
		causes["kernel"] = "kexec of " + system + h.own
	}
	delete(causes, "")
	delete(causes, "good")
	h.faults = slices.Collect(maps.Keys(causes))
	if len(causes) > 0 && granted != w.changes {
		h.raced = append(h.raced, h.version)
	}
	if !strings.HasPrefix(h.file, "good") {
		causes["any variable"] = fmt.Sprintf("file %q with version %s in group %s, after change %d", h.file, h.version, h.group, w.epoch)
	}
	for _, cause := range causes {
		if w.victims[cause] == nil {
			w.victims[cause] = map[string]bool{}
		}
		if _, known := w.victims[cause][h.name]; !known {
			w.victims[cause][h.name] = !slices.Contains(h.raced, h.version)
		}
	}
}

// boot plays a boot of 20 seconds. The caller has the lock.
func (w *world) boot(h *host, method string) {
	w.logf("%s restarts: %s", h.name, method)
	if h.isHealthy() {
		h.left = time.Now()
	}
	h.runs = false
	h.boots++
	boot := h.boots
	granted := h.granted // a later turn only follows this boot
	isStuck := h.isDead
	at := func(seconds time.Duration, step func()) {
		time.AfterFunc(seconds*time.Second+250*time.Millisecond, func() {
			w.locked(func() {
				if h.boots == boot && !isStuck {
					step()
				}
			})
		})
	}
	record := func(s inventory.Status) {
		w.do(inventory.RecordStatus{Statuses: []inventory.NodeStatus{{Name: h.name, Status: s}}})
	}
	report := func(number int, stage string) inventory.Status {
		return inventory.Status{Stage: stage, Time: time.Now(), Head: "h1", Version: h.version, Run: fmt.Sprint(boot), Number: number}
	}
	if method != ByKexec {
		at(4, func() { record(nodestate.Address("h1", time.Now(), "")) })
	}
	at(5, func() {
		w.load(h, method, granted)
		if method != ByKexec {
			record(inventory.Status{Stage: inventory.StageRequest, Time: time.Now(), Head: "h1"})
		}
		isStuck = h.has("kernel")
	})
	at(6, func() { record(report(1, "install.request")) })
	at(15, func() {
		s := report(2, inventory.StageSuccess)
		if h.has("script") {
			s.Stage = "install.postscript"
			s.Failed = true
		}
		if h.has("template") {
			s.Problems = []string{"file /etc/site: the head cannot render the file"}
		}
		record(s)
		isStuck = s.Failed || h.has("init")
	})
	at(18, func() {
		if !h.noPings {
			record(nodestate.Ping(true, time.Now()))
		}
	})
	at(20, func() { h.runs = true })
}

// process is the Cluster for one command.
type process struct {
	*world
	isKilled  atomic.Bool
	restarted map[string]time.Time
}

func (w *world) newProcess() *process { return &process{world: w, restarted: map[string]time.Time{}} }

var errKilled = errors.New("killed")

// reach returns the error of a request that no head receives.
func (p *process) reach() (err error) {
	p.locked(func() {
		if p.isKilled.Load() {
			err = errKilled
		} else if time.Now().Before(p.outage) {
			err = inventory.Errorf(inventory.KindUnavailable, "", "", "no head")
		}
	})
	return err
}

// answer returns the error of a request whose head has failed before its answer.
func (p *process) answer() (err error) {
	p.locked(func() {
		if p.isLossy && p.random.IntN(6) == 0 {
			err = inventory.Errorf(inventory.KindUnknown, "", "", "the head has failed")
		}
	})
	return err
}

func (p *process) States(_ context.Context, nodes string) (all []api.NodeState, _ error) {
	if err := p.reach(); err != nil {
		return nil, err
	}
	inv := p.machine.View()
	selected, err := inv.SelectNodes(nodes)
	review := nodestate.NewReview(inv, time.Now(), nil)
	for _, name := range selected {
		n, _ := inv.Node(name)
		all = append(all, review.State(n))
	}
	return all, err
}

func (p *process) Deployments(ctx context.Context, nodes string, _ bool) (all []api.Deployment, _ error) {
	states, err := p.States(ctx, nodes)
	inv := p.machine.View()
	view := p.head.View(inv, time.Now())
	for _, s := range states {
		n, _ := inv.Node(s.Name)
		standing := view.Standing(n)
		all = append(all, api.Deployment{State: s, Wanted: standing.System.Version, BMC: !p.host(s.Name).noBMC, Standing: standing, Rollback: p.advice})
	}
	return all, err
}

func (p *process) Turns(ctx context.Context, r api.TurnRequest) (api.Turns, error) {
	if err := p.reach(); err != nil {
		return api.Turns{}, err
	}
	answer, err := p.head.Turns(ctx, r)
	p.locked(func() {
		view := p.head.View(p.machine.View(), time.Now())
		for _, turn := range answer.Turns {
			n, _ := p.machine.View().Node(turn.Node)
			if p.machine.View().Attempt(n.ID).System == view.Standing(n).System {
				p.host(turn.Node).granted = p.changes
			}
		}
	})
	if err := cmp.Or(err, p.answer()); err != nil {
		return api.Turns{}, err
	}
	return answer, nil
}

func (p *process) Busy(_ context.Context, nodes string) ([]string, error) {
	inv := p.machine.View()
	selected, err := inv.SelectNodes(nodes)
	return slices.DeleteFunc(selected, func(name string) bool {
		n, _ := inv.Node(name)
		return !canary.IsBusy(inv.Attempt(n.ID), time.Now())
	}), cmp.Or(p.reach(), err)
}

func (p *process) restart(h *host, method string) {
	p.boot(h, method)
	p.restarted[h.name] = time.Now()
	p.restarts = append(p.restarts, h.name+" "+method)
}

func (p *process) Power(_ context.Context, node, do string) (string, error) {
	if err := p.reach(); err != nil || do == "status" {
		return "on", err
	}
	err := p.answer()
	p.locked(func() {
		p.restart(p.host(node), do)
		if err == nil {
			p.recordRestart(p.host(node), nodestate.Restart{At: time.Now()})
		}
	})
	return "on", err
}

func (p *process) overSSH(ctx context.Context, d api.Deployment, method, kexec string) error {
	if !p.Answers(ctx, d) {
		return errors.New("connection refused")
	}
	h := p.host(d.State.Name)
	p.locked(func() { p.restart(h, method) })
	if p.answer() != nil {
		time.Sleep(recordTimeout)
	}
	if p.reach() == nil {
		p.locked(func() {
			p.recordRestart(h, nodestate.Restart{At: time.Now(), Reported: &d.State.Reported, Kexec: kexec})
		})
	}
	return nil
}

func (p *process) Kexec(ctx context.Context, d api.Deployment) error {
	return p.overSSH(ctx, d, ByKexec, d.Wanted)
}

func (p *process) Reboot(ctx context.Context, d api.Deployment) error {
	return p.overSSH(ctx, d, ByReboot, "")
}

func (p *process) Answers(ctx context.Context, d api.Deployment) (yes bool) {
	p.locked(func() { yes = ctx.Err() == nil && p.host(d.State.Name).hasSSH() })
	return yes
}

func (p *process) Check(_ context.Context, d api.Deployment, command string) (err error) {
	p.locked(func() {
		if command == "gpu" && p.host(d.State.Name).has("check") {
			err = errors.New("no GPU")
		}
	})
	return err
}

// redeploy runs a command, and checks the meaning of the exit status 0.
func (p *process) redeploy(ctx context.Context, selection string, o Options) (_ Report, isSuccess bool) {
	begin := time.Now()
	p.logf("redeploy %s: force %t, kexec %t, batch %d, timeout %v", selection, o.Force, o.Kexec, o.Batch, o.Timeout)
	report, err := Run(ctx, p, selection, o, func(line string) {
		if !strings.HasSuffix(line, "nodes done") {
			p.logf("  [%s] %s", selection, line)
		}
	})
	p.logf("  [%s] => %s", selection, summary(report))
	if err != nil || report.Stopped != "" || report.In(Failed, Missed) != nil {
		return report, false
	}
	p.locked(func() {
		for _, name := range report.In(Redeployed, Current) {
			h := p.host(name)
			wasHealthy := !h.left.Before(begin) && h.left.After(p.restarted[name]) // before the restart by another command
			if !h.isHealthy() && !wasHealthy && !o.Overrule && !o.DryRun {
				p.t.Errorf("status 0 for %s, but %s has the faults %v", selection, name, h.faults)
			}
		}
	})
	return report, true
}
