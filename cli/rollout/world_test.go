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
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/fsm"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/filesync"
	"github.com/clustervision/luna/node/history"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/rollout/canary"
	"github.com/clustervision/luna/rollout/drafts"
	"github.com/clustervision/luna/rollout/outdated"
	"github.com/clustervision/luna/test/kit"
)

// world has the real state machine, the real rules of the heads, and model machines. It runs in a bubble of synctest.
type world struct {
	t     *testing.T
	begin time.Time
	head  canary.Head

	mu       sync.Mutex
	machine  *fsm.Machine
	log      [][]byte // of the state machine
	random   *rand.Rand
	hosts    []*host
	faults   map[string]string // by version
	versions []string
	epoch    int // counts the changes of versions and files
	unused   int // a variable that changes only a harmless file
	spares   int // counts the changes of the list of nodes
	changes  int
	outage   time.Time // end of the time without heads
	advice   string    // command for a rollback
	isLossy  bool      // answers get lost, and records of restarts are late
	printed  []string  // the progress and the notes of the last command
	restarts []string  // "NODE METHOD"
	// victims has the healthy nodes that a rollout has sent into a fault, by the change with the fault.
	victims map[string]map[string]bool
	// passedUnseen has the broken versions that a canary has got at a time when no rollout could notice their fault.
	passedUnseen []string

	promoted    promotions
	afterLog    []promotions
	beforeEntry map[uint64]promotions
}

// system is what a host gets from a boot.
type system struct {
	version, file, options string
	unused, spares         int
}

// host is a model machine.
type host struct {
	name, group            string
	own                    string // name of a further variable
	noPings, noBMC, isDead bool
	isDefective            bool // the machine hangs at the start of each system
	isOff                  bool
	refusal                string // of the installer, because of the disks
	hasJob                 bool   // until the system stops

	boots   int
	granted int      // world.changes at the last turn
	raced   []string // versions that the host has loaded after a change during its turn
	system
	faults   []string // of this boot
	foreign  []string // the faults that the host has had since a boot outside of a rollout
	loaded   []string // all its versions since the last restore
	canaryOf []string // the versions for which it has had the turn of a canary
	cameUp   []string // the versions with which it has started
	unseen   []string // the faults that no rollout can notice, because no settled host of the group showed the opposite at its restart
	wasWell  bool     // at the last restart by a rollout, or before it was switched off
	isTried  bool     // the host has loaded a system in its last turn
	runs     bool
	starts   bool      // the system answers pings, and is about to start its SSH server
	recorded time.Time // when the heads last recorded its settings
	left     time.Time // when the host last stopped being healthy
}

func (h *host) has(fault string) bool { return slices.Contains(h.faults, fault) }
func (h *host) hasSSH() bool          { return h.runs && !h.has("sshd") }
func (h *host) isHealthy() bool       { return h.runs && len(h.faults) == 0 }

// isAsBefore reports whether a host has only faults that no rollout has seen it without.
func (h *host) isAsBefore() bool {
	return (h.runs || h.starts) && !slices.ContainsFunc(h.faults, func(fault string) bool { return !slices.Contains(h.foreign, fault) })
}

// newWorld returns running nodes n1, n2, … The last nodes are in a second group with the same osimage.
func newWorld(t *testing.T, seed uint64, nodes, inSecondGroup int) *world {
	w := &world{t: t, begin: time.Now(), machine: fsm.New(), random: rand.New(rand.NewPCG(seed, 0)), faults: map[string]string{}, victims: map[string]map[string]bool{}}
	w.promoted = promotions{}
	w.beforeEntry = map[uint64]promotions{}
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
		"groups": {"cpu": {"osimage": "compute"}, "gpu": {"osimage": "compute", "kernopts": "iommu=pt"}, "login": {"osimage": "compute"}}}`)
	w.apply(`{"files": {
		"/etc/motd": {"template": true, "content": "{{index .Vars \"rank\"}} {{index .Vars \"unused\"}}"},
		"/etc/nodes": {"template": true, "content": "{{hostlist .Nodes}}"}}}`)
	w.build("")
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
	go w.lead()
	return w
}

// lead does the task of the leader until the test ends.
func (w *world) lead() {
	for {
		select {
		case <-w.t.Context().Done():
			return
		case <-time.After(canary.RenewInterval):
		}
		var inv *inventory.Inventory
		w.locked(func() {
			if time.Now().After(w.outage) {
				inv = w.machine.View()
			}
		})
		if inv != nil {
			_ = w.head.EndHolds(w.t.Context(), inv, time.Now()) // a rollout may come first
		}
	}
}

func (w *world) logf(format string, args ...any) {
	w.t.Logf("%6.0f s "+format, append([]any{time.Since(w.begin).Seconds()}, args...)...)
}

func (w *world) try(c inventory.Command) error {
	data, err := inventory.Envelope{Version: inventory.FormatVersion, By: "eva", At: time.Now(), Command: c}.Encode()
	if err != nil {
		return err
	}
	w.log = append(w.log, data)
	result := w.machine.Apply(&raft.Log{Index: uint64(len(w.log)), Data: data}).(inventory.Result)
	if len(w.versions) > 0 && result.Error == nil {
		w.beforeEntry[result.Entry] = w.afterLog[len(w.afterLog)-1]
		w.followPromotions(c)
	}
	w.afterLog = append(w.afterLog, w.promoted)
	return result.Into(nil)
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

func (w *world) remove(object, name string) {
	w.locked(func() {
		w.changes++
		document := kit.Document(fmt.Sprintf(`{%q: {%q: {}}}`, inventory.SectionOf(object), name))
		w.do(inventory.Apply{Document: document, Mode: inventory.ModeDelete})
		w.hosts = slices.DeleteFunc(w.hosts, func(h *host) bool { return object == "node" && h.name == name })
	})
}

// setFile is draftFile with a promotion.
func (w *world) setFile(content string) {
	w.draftFile(content)
	w.promoteFiles()
}

func (w *world) promoteFiles() {
	w.locked(func() {
		if c, _, _ := drafts.Promotion(w.machine.View(), nil, true); c.Promoted != nil {
			w.do(c)
		}
	})
}

// draftFile changes a file of all nodes. The first word of the content is the fault that the file causes.
func (w *world) draftFile(content string) {
	w.logf("file %q", content)
	w.locked(func() { w.epoch++ })
	w.apply(fmt.Sprintf(`{"files": {"/etc/site": {"content": %q}}}`, content))
}

func (w *world) changeUnused() {
	w.logf("unrelated change")
	w.unused++
	w.apply(fmt.Sprintf(`{"cluster": {"vars": {"unused": "%d"}}}`, w.unused))
}

// setOptions changes the kernel options of all nodes. The name of an option with a value is the fault that it causes.
func (w *world) setOptions(option string) {
	w.logf("kernel option %q", option)
	w.locked(func() { w.epoch++ })
	w.apply(fmt.Sprintf(`{"osimages": {"compute": {"kernopts": %q}}}`, option))
}

// addSpare adds a node that has no machine.
func (w *world) addSpare() {
	w.logf("further node")
	w.spares++
	w.apply(fmt.Sprintf(`{"nodes": {"spare%d": {"group": "cpu"}}}`, w.spares))
}

// backup returns the number of commands so far, for restore.
func (w *world) backup() (commands int) {
	w.locked(func() { commands = len(w.log) })
	return commands
}

// restore replaces the state of the heads by a backup with a number of commands. No rollout may run.
func (w *world) restore(commands int) {
	w.logf("restore")
	w.locked(func() {
		w.machine = fsm.New()
		w.log = w.log[:commands:commands]
		w.afterLog = w.afterLog[:commands:commands]
		w.promoted = w.afterLog[commands-1]
		for i, data := range w.log {
			w.machine.Apply(&raft.Log{Index: uint64(i + 1), Data: data})
		}
		h, _ := w.machine.View().Head("h1")
		w.do(inventory.AdoptCluster{Head: *h, Forget: true})
		for _, v := range slices.Collect(w.machine.View().Versions()) {
			_ = w.try(inventory.RecordHolder{Version: v.ID, Head: "h1", Held: true}) // the copy of a newer version can delete this one
		}
		w.changes++
		w.epoch++
		clear(w.victims)
		for _, h := range w.hosts {
			h.foreign = h.faults
			h.loaded = nil
		}
	})
}

// sync gives the running hosts their files.
func (w *world) sync(hosts ...*host) {
	w.locked(func() {
		inv := w.machine.View()
		for _, h := range hosts {
			if !h.isHealthy() {
				continue
			}
			w.logf("%s gets a sync", h.name)
			wanted := w.wanted(h)
			h.file, h.unused, h.spares = wanted.file, wanted.unused, wanted.spares
			n, _ := inv.Node(h.name)
			if sent, ok := state.SentTo(n, state.StatusOf(inv, n)); ok {
				files := inventory.Digests{Files: outdated.Of(inv).Files(n)}
				w.do(inventory.RecordStatus{Sent: []inventory.SentRecord{{Node: n.ID, Part: inventory.SentSync, Boot: sent.Boot, Digests: files}}})
			}
		}
	})
}

// build is luna osimage build --promote, and draft is the same without the option.
func (w *world) build(fault string) { w.publish(fault, true) }
func (w *world) draft(fault string) { w.publish(fault, false) }

func (w *world) publish(fault string, promotes bool) {
	w.locked(func() {
		id := fmt.Sprintf("%016x", len(w.versions)+1)
		w.logf("build %s %q; promoted: %t", id, fault, promotes)
		w.changes++
		w.versions = append(w.versions, id)
		w.faults[id] = fault
		file := inventory.Artifact{SHA256: strings.Repeat(id, 4), Size: 1, Descriptor: []byte("{}")}
		version := inventory.ImageVersion{ID: id, Created: time.Now(), KernVer: "6.1", Root: file, Kernel: file, Initrd: file}
		before := w.machine.View()
		w.do(inventory.PublishVersion{OSImage: "compute", Head: "h1", Version: version, Promote: promotes})
		w.checkWaysBack(before)
	})
}

func (w *world) host(name string) *host {
	return w.hosts[slices.IndexFunc(w.hosts, func(h *host) bool { return h.name == name })]
}

// wanted returns the system for the next boot.
func (w *world) wanted(h *host) system {
	inv := w.machine.View()
	n, _ := inv.Node(h.name)
	f, _ := inv.Trying(inv.HeldFiles(n)).File("/etc/site")
	image, _ := inv.OSImage("compute")
	cluster, _ := inv.Cluster()
	s := system{version: history.NewTarget(inv).Of(n), file: f.Content, options: image.KernOpts}
	s.unused, _ = strconv.Atoi(cluster.Vars["unused"])
	for n := range inv.Nodes() {
		if number, isSpare := strings.CutPrefix(n.Name, "spare"); isSpare {
			last, _ := strconv.Atoi(number)
			s.spares = max(s.spares, last)
		}
	}
	return s
}

// powerOn boots hosts without a rollout, and waits for them.
func (w *world) powerOn(hosts ...*host) {
	w.reset(true, hosts...)
	time.Sleep(time.Minute)
	synctest.Wait() // the caller may read the hosts without the lock
}

// reset begins boots without a rollout: by lpower, or after a power failure.
func (w *world) reset(isOrdered bool, hosts ...*host) {
	w.locked(func() {
		for _, h := range hosts {
			h.granted = -1
			if isOrdered {
				w.recordRestart(h, state.Restart{At: time.Now()})
			}
			wasUp := h.isAsBefore()
			w.boot(h, outside)
			if wasUp && !isOrdered {
				h.left = h.left.Add(5 * time.Second) // until its first request, the heads cannot know of the boot
			}
			if wasUp && !isOrdered && h.isDead {
				h.left = h.left.Add(pingTime)
			}
		}
	})
}

// outside is the method of a boot without a rollout.
const outside = "lpower"

func (w *world) powerOff(h *host) {
	w.locked(func() {
		w.logf("%s is switched off", h.name)
		if !h.isOff {
			h.wasWell = h.isHealthy()
		}
		w.stop(h)
		h.isOff = true
		n, _ := w.machine.View().Node(h.name)
		w.do(inventory.RecordStatus{Statuses: state.SwitchOff(n, time.Now())})
	})
}

func (w *world) stop(h *host) {
	if h.isHealthy() || h.isAsBefore() {
		h.left = time.Now()
	}
	h.runs = false
	h.starts = false
	h.hasJob = false
	h.boots++
	boot := h.boots
	time.AfterFunc(pingTime, func() {
		w.locked(func() {
			n, _ := w.machine.View().Node(h.name)
			if h.boots == boot && !h.starts && state.StatusOf(w.machine.View(), n).Up {
				w.do(inventory.RecordStatus{Statuses: []inventory.NodeStatus{{Name: h.name, Status: state.Ping(false, time.Now())}}})
			}
		})
	})
}

// pingTime is the time after which the heads miss the answers of a host.
const pingTime = 30 * time.Second

func (w *world) recordRestart(h *host, r state.Restart) {
	inv := w.machine.View()
	n, _ := inv.Node(h.name)
	w.do(inventory.RecordStatus{Statuses: r.Records(inv, n)})
}

func (w *world) recordSent(h *host, part string) {
	inv := w.machine.View()
	n, _ := inv.Node(h.name)
	w.do(inventory.RecordStatus{Sent: []inventory.SentRecord{outdated.Record(inv, n, part, time.Now())}})
}

// load gives a host its target system. A change between the turn and this moment is beyond the control of a rollout.
// If this change is broken, the host becomes a further canary of its version.
func (w *world) load(h *host, method string, granted int) {
	h.system = w.wanted(h)
	w.checkPromoted(h)
	h.loaded = append(h.loaded, h.version)
	h.isTried = true
	system := fmt.Sprintf("version %s with file %q, option %q and variable %d in group %s", h.version, h.file, h.options, h.unused, h.group)
	option, _, hasValue := strings.Cut(h.options, "=")
	if !hasValue {
		option = ""
	}
	causes := map[string]string{strings.Fields(h.file)[0]: system, option: system}
	if fault := w.faults[h.version]; fault != "kexec" {
		causes[fault] = "version " + h.version
		if slices.Contains(w.passedUnseen, h.version) { // each group now gets its own canary
			causes[fault] += " in group " + h.group + h.own
		}
		if method != outside && slices.Contains(h.unseen, fault) {
			w.passedUnseen = append(w.passedUnseen, h.version)
		}
	} else if method == ByKexec {
		causes["kernel"] = "kexec of " + system + h.own
	}
	delete(causes, "")
	delete(causes, "good")
	h.faults = slices.Collect(maps.Keys(causes))
	h.foreign = slices.Concat(h.foreign, h.unseen)
	if method == outside {
		h.foreign = h.faults
	}
	h.foreign = slices.DeleteFunc(slices.Clone(h.foreign), func(fault string) bool { return !h.has(fault) })
	n, _ := w.machine.View().Node(h.name)
	last := w.machine.View().Attempt(n.ID)
	isTooLate := !last.Holds && last.System.Version != h.version // its rollout has given up, so this is an ordinary boot
	if len(causes) > 0 && (granted != w.changes || len(h.foreign) > 0 || isTooLate) {
		h.raced = append(h.raced, h.version)
	}
	if !strings.HasPrefix(h.file, "good") {
		causes["any variable"] = fmt.Sprintf("file %q with version %s in group %s, after change %d", h.file, h.version, h.group, w.epoch)
	}
	hadNothingToLose := last.Unwell && !h.wasWell
	for _, cause := range causes {
		if w.victims[cause] == nil {
			w.victims[cause] = map[string]bool{}
		}
		if _, known := w.victims[cause][h.name]; !known {
			w.victims[cause][h.name] = !slices.Contains(h.raced, h.version) && !hadNothingToLose
		}
	}
}

// checkCurrent fails if the heads say something about a running host that is not true.
func (w *world) checkCurrent(h *host) {
	inv := w.machine.View()
	n, _ := inv.Node(h.name)
	nodeState := state.NewReview(inv, time.Now(), nil).State(n)
	if !h.runs || nodeState.State == state.Booting {
		return
	}
	wanted := w.wanted(h)
	need := outdated.Compare(inv).Need(n)
	truth := outdated.Current
	if wanted.version = h.version; h.options != wanted.options {
		truth = outdated.Restart
	} else if h.system != wanted {
		truth = outdated.Sync
	}
	if need != truth && need != outdated.Unknown && need != "" {
		w.t.Errorf("the settings of %s are called %q instead of %q", h.name, need, truth)
	}
	if nodeState.Version != "" && nodeState.Version != h.version {
		w.t.Errorf("%s runs version %s, and not %s", h.name, h.version, nodeState.Version)
	}
}

// boot plays a boot of 20 seconds. The caller has the lock.
func (w *world) boot(h *host, method string) {
	w.logf("%s restarts: %s", h.name, method)
	w.stop(h)
	h.isOff = false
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
		at(4, func() { record(state.Address("h1", time.Now(), "")) })
	}
	at(5, func() {
		w.load(h, method, granted)
		isSoonAgain := time.Since(h.recorded) < 15*time.Second // without a new record, the heads would take the last one for this boot
		if !w.isLossy || w.random.IntN(10) > 0 || isSoonAgain {
			h.recorded = time.Now()
			w.recordSent(h, inventory.SentScript)
			w.recordSent(h, inventory.SentPlan)
		}
		if method != ByKexec {
			record(inventory.Status{Stage: inventory.StageRequest, Time: time.Now(), Head: "h1"})
		}
		isStuck = h.has("kernel")
	})
	at(6, func() { record(report(1, "install.request")) })
	at(15, func() {
		s := report(2, plan.StageSuccess)
		if h.has("script") {
			s.Stage = "install.postscript"
			s.Failed = true
		}
		if h.refusal != "" {
			s.Stage, s.Failed, s.Message = "install.disks", true, h.refusal
		}
		if !s.Failed {
			n, _ := w.machine.View().Node(h.name)
			s.FinishedBoots = w.machine.View().FinishedBoots(n.ID) + 1
		}
		if h.has("template") {
			s.Problems = []string{"file /etc/site: the head cannot render the file"}
		}
		if h.has("command") {
			s.Problems = append(s.Problems, "postscript: line 1: nonsense: exit 127")
		}
		record(s)
		isStuck = s.Failed || h.has("init") || h.isDefective
	})
	at(18, func() {
		h.starts = true
		h.cameUp = append(h.cameUp, h.version)
		if !h.noPings {
			record(state.Ping(true, time.Now()))
		}
	})
	at(20, func() { h.runs = true })
}

// process is the Cluster for one command.
type process struct {
	*world
	isKilled   atomic.Bool
	shown      []string // in the status
	killsJobs  bool
	isOperator bool
	mayPromote bool // an administrator has chosen a draft
	restarted  map[string]time.Time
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

func (p *process) States(_ context.Context, nodes string) (all []state.NodeState, _ error) {
	if err := p.reach(); err != nil {
		return nil, err
	}
	inv := p.machine.View()
	selected, err := inv.SelectNodes(nodes)
	review := state.NewReview(inv, time.Now(), nil)
	for _, name := range selected {
		n, _ := inv.Node(name)
		all = append(all, review.State(n))
	}
	return all, err
}

func (p *process) Deployments(ctx context.Context, nodes string, _ bool, drafts canary.Drafts) (all []api.Deployment, _ error) {
	states, err := p.States(ctx, nodes)
	inv := p.machine.View()
	view := canary.NewView(inv, time.Now(), drafts)
	for _, s := range states {
		n, _ := inv.Node(s.Name)
		standing := view.Standing(n)
		hasBMC := !strings.HasPrefix(s.Name, "spare") && !p.host(s.Name).noBMC
		all = append(all, api.Deployment{State: s, Target: standing.System.Version, BMC: hasBMC, Standing: standing, Rollback: p.advice, IsAdmin: !p.isOperator})
		all[len(all)-1].Check = filesync.Locate(inv, n).Check
	}
	return all, err
}

func (p *process) Turns(ctx context.Context, r canary.TurnRequest) (canary.Turns, error) {
	if err := p.reach(); err != nil {
		return canary.Turns{}, err
	}
	if len(r.Drafts) > 0 && !p.mayPromote {
		p.t.Errorf("the command tries the drafts %v, which no administrator has chosen", r.Drafts)
	}
	answer, err := p.head.Turns(ctx, r)
	p.locked(func() {
		view := canary.NewView(p.machine.View(), time.Now(), r.Drafts)
		for _, turn := range answer.Turns {
			n, _ := p.machine.View().Node(turn.Node)
			p.host(turn.Node).isTried = false
			if h := p.host(turn.Node); turn.Canary && !r.Plan {
				h.canaryOf = append(h.canaryOf, p.machine.View().Attempt(n.ID).System.Version)
			}
			p.checkTurn(p.host(turn.Node), r.Plan)
			if p.machine.View().Attempt(n.ID).System == view.Standing(n).System {
				p.host(turn.Node).granted = p.changes
			}
		}
	})
	if err := cmp.Or(err, p.answer()); err != nil {
		return canary.Turns{}, err
	}
	return answer, nil
}

func (p *process) Show(_ context.Context, _ string, progress api.RolloutProgress) {
	p.shown = append(p.shown, fmt.Sprint(progress.Done, "/", len(progress.Nodes)))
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
	n, _ := p.machine.View().Node(h.name)
	if h.hasJob && !p.killsJobs {
		p.t.Errorf("the restart of %s has killed a job: %s", h.name, method)
	}
	h.unseen = nil
	if !h.isOff {
		h.wasWell = h.isHealthy()
	}
	hasAdmitted := p.machine.View().Attempt(n.ID).Keys != ""
	witnesses := slices.DeleteFunc(slices.Clone(p.hosts), func(other *host) bool {
		peer, _ := p.machine.View().Node(other.name)
		a := p.machine.View().Attempt(peer.ID)
		return other != h && (other.group != h.group || a.Open || a.Failure.Reason != "")
	})
	if !slices.ContainsFunc(witnesses, func(h *host) bool { return h.hasSSH() && !h.has("login") }) && !hasAdmitted {
		h.unseen = append(h.unseen, "login")
	}
	if !slices.ContainsFunc(witnesses, (*host).hasSSH) && !hasAdmitted {
		h.unseen = append(h.unseen, "sshd")
	}
	p.boot(h, method)
	p.restarted[h.name] = time.Now()
	p.restarts = append(p.restarts, h.name+" "+method)
}

func (p *process) Power(_ context.Context, node, do string) (string, error) {
	nodeState := "on"
	p.locked(func() {
		if p.host(node).isOff {
			nodeState = "off"
		}
	})
	if err := p.reach(); err != nil || do == "status" {
		return nodeState, err
	}
	err := p.answer()
	p.locked(func() {
		p.restart(p.host(node), do)
		if err == nil {
			p.recordRestart(p.host(node), state.Restart{At: time.Now()})
		}
	})
	return "on", err
}

// Shutdown takes no time, and also works on a system that hangs: see stoppable for the other cases.
func (p *process) Shutdown(ctx context.Context, node string, _ time.Duration) (string, error) {
	return p.Power(ctx, node, "button")
}

func (p *process) Idle(ctx context.Context, d api.Deployment) error {
	_, err := p.LogIn(ctx, d)
	p.locked(func() {
		if err == nil && p.host(d.State.Name).hasJob {
			err = filesync.BusyError("the node runs processes of alice")
		}
	})
	return err
}

func (p *process) overSSH(ctx context.Context, d api.Deployment, onlyIdle bool, method, kexec string) error {
	if err := p.Idle(ctx, d); err != nil && (onlyIdle || !isBusy(err)) {
		return err
	}
	h := p.host(d.State.Name)
	p.locked(func() { p.restart(h, method) })
	if p.answer() != nil {
		time.Sleep(recordTimeout)
	}
	if p.reach() == nil {
		p.locked(func() {
			p.recordRestart(h, state.Restart{At: time.Now(), Reported: &d.State.Reported, Kexec: kexec})
		})
	}
	return nil
}

func (p *process) Kexec(ctx context.Context, d api.Deployment, onlyIdle bool) error {
	return p.overSSH(ctx, d, onlyIdle, ByKexec, d.Target)
}

func (p *process) Reboot(ctx context.Context, d api.Deployment, onlyIdle bool) error {
	return p.overSSH(ctx, d, onlyIdle, ByReboot, "")
}

func (p *process) Reach(ctx context.Context, d api.Deployment) (reach filesync.Reach) {
	p.locked(func() {
		switch h := p.host(d.State.Name); {
		case ctx.Err() != nil, !h.runs && !h.starts:
		case h.hasSSH():
			reach = filesync.Answers
		default:
			reach = filesync.Refuses
		}
	})
	return reach
}

func (p *process) LogIn(ctx context.Context, d api.Deployment) (survey filesync.Survey, err error) {
	p.locked(func() {
		switch h := p.host(d.State.Name); {
		case ctx.Err() != nil, !h.hasSSH():
			err = errors.New("connection refused")
		case h.has("login"):
			err = errors.New("permission denied")
		case h.has("card"):
			survey = filesync.Survey{Node: d.State.Name, Cards: []string{"eno1"}, Missing: []string{"ib0"}, Absent: []string{"ib0"}}
		default:
			survey = filesync.Survey{Node: d.State.Name, Cards: []string{"eno1", "ib0"}, Present: []string{"ib0"}}
			survey.Units.Failed = []string{"old.service"}
			if h.has("unit") {
				survey.Units.Failed = append(survey.Units.Failed, "slurmd.service")
			}
		}
	})
	return survey, err
}

func (p *process) Keys() string { return "key" }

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
	p.killsJobs = o.KillJobs
	p.mayPromote = !p.isOperator && (o.Version != "" || (strings.Contains(selection, "%") && !o.Settings && !o.Promoted))
	var changes int
	p.locked(func() { changes = p.changes })
	p.logf("redeploy %s: operator %t, version %q, force %t, settings %t, kexec %t, batch %d, timeout %v", selection, p.isOperator, o.Version, o.Force, o.Settings, o.Kexec, o.Batch, o.Timeout)
	report, err := Run(ctx, p, selection, o, func(line string) {
		if !strings.Contains(line, "waiting for nodes") {
			p.logf("  [%s] %s", selection, line)
			p.locked(func() { p.printed = append(p.printed, line) })
		}
	})
	p.logf("  [%s] => %s", selection, summary(report))
	p.locked(func() {
		for _, r := range report.Nodes {
			p.printed = append(append(p.printed, r.Reason), r.Notes...)
			if r.State != Current || r.Notes != nil || changes != p.changes {
				continue
			}
			h := p.host(r.Node)
			isWanted := h.system == p.wanted(h)
			if r.To != p.wanted(h).version { // a draft, or three failures have taken the version back
				withTarget := p.wanted(h)
				withTarget.version = r.To
				isWanted = h.system == withTarget
			}
			if h.runs && h.left.Before(begin) && !isWanted {
				p.t.Errorf("%s is called current, but has %+v instead of %+v", h.name, h.system, p.wanted(h))
			}
		}
	})
	if err != nil || report.Stopped != "" || report.In(Failed, Missed, Busy) != nil {
		return report, false
	}
	p.locked(func() {
		for _, name := range report.In(Redeployed, Current) {
			h := p.host(name)
			wasHealthy := !h.left.Before(begin) && h.left.After(p.restarted[name]) // before the restart by another command
			if !h.isAsBefore() && !wasHealthy && !o.Overrule && !o.DryRun {
				p.t.Errorf("status 0 for %s, but %s has the faults %v", selection, name, h.faults)
			}
			isOrdinary := !p.isPinned(h) && changes == p.changes && !o.DryRun
			if to := report.Nodes[slices.IndexFunc(report.Nodes, func(r Result) bool { return r.Node == name })].To; isOrdinary && !slices.Contains(p.promoted[h.group], to) {
				p.t.Errorf("status 0 for %s, but version %s of %s is not promoted", selection, to, name)
			}
		}
	})
	return report, true
}
