package rollout

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/rollout/canary"
)

var sequenceCount = flag.Int("sequences", 100, "number of sequences in TestSequences; 20 times as many in the soak")

// sequence is an administrator who acts at random.
type sequence struct {
	*world
	choices  *rand.Rand
	usual    Options
	commands sync.WaitGroup
	last     func() // starts the last command again
	files    []string
	options  []string
	backups  []int // lengths of the log
}

// all selects the nodes that have a machine.
const all = "n[1-7]"

const allGroups = "%cpu,%gpu,%login"

// withoutSpares leaves the nodes without a machine out of a selection.
func (s *sequence) withoutSpares(selection string) string {
	if s.machine.View().Count("node") > len(s.hosts) {
		return selection + ",-spare*"
	}
	return selection
}

func pick[T any](s *sequence, choices ...T) T { return choices[s.choices.IntN(len(choices))] }

// TestSequences lets two administrators and an operator work at the same time. It checks that a rollout takes a broken change only to its
// canaries, that a good change reaches all nodes, that the exit status 0 means healthy nodes, and that a current node has all its
// settings. No restart may kill a job, no ordinary node may boot a draft, only an administrator may choose one, and builds must leave
// each group its way back. The name of a subtest is its seed.
func TestSequences(t *testing.T) {
	count := *sequenceCount * soak.Rounds(1, 20)
	for seed := range uint64(count) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { playSequence(t, seed) })
		})
	}
}

func playSequence(t *testing.T, seed uint64) {
	s := &sequence{choices: rand.New(rand.NewPCG(seed, 1)), files: []string{"good"}, options: []string{""}, last: func() {}}
	s.world = newWorld(t, seed, 7, pick(s, 0, 0, 3))
	s.usual = Options{Canaries: pick(s, 1, 1, 2), Check: pick(s, "", "", "gpu"), Timeout: time.Minute, ShutdownTimeout: 20 * time.Second}
	s.locked(func() {
		s.isLossy = pick(s, false, true)
		pick(s, s.hosts...).noPings = true
	})
	special := pick(s, s.hosts...)
	special.own = "rack"
	s.apply(fmt.Sprintf(`{"nodes": {%q: {"vars": {"rank": "%d", "rack": "1"}}}}`, special.name, slices.Index(s.hosts, special)))
	if pick(s, false, true) {
		s.spreadHosts()
	}
	s.backUp()
	steps := []func(){
		s.buildVersion, s.buildVersion, s.changeFile, s.changeFile, s.changeOptions, s.changeUnused, s.addSpare, s.takeBack,
		s.command, s.command, s.command, s.command, s.repeat, s.repeat, s.callForEachNode, s.loseHeads,
		s.losePower, s.usePower, s.usePower, s.syncSome, s.breakMachine, s.backUp, s.restoreBackup, s.startJobs, s.startJobs, s.endJobs,
		s.buildVersion, s.buildVersion, s.buildGood, s.buildGood, s.command, s.command, s.promoteSome, s.rollBack, s.undo, s.undo, s.changePin, s.reinstall,
	}
	for range 16 {
		pick(s, steps...)()
		time.Sleep(time.Duration(pick(s, 0, 2, 10, 30, 100, 700))*time.Second + 517*time.Millisecond)
		s.locked(func() {
			for _, h := range s.hosts {
				s.checkCurrent(h)
			}
		})
	}
	s.commands.Wait()
	time.Sleep(5 * time.Minute)
	s.checkVictims()
	s.checkRepair()
}

func (s *sequence) buildVersion() {
	fault := pick(s, "", "", "kernel", "script", "init", "sshd", "login", "command", "kexec", "check")
	if fault == "check" && s.usual.Check == "" {
		fault = "sshd"
	}
	s.publish(fault, pick(s, false, false, true))
}

func (s *sequence) buildGood() { s.draft("") }

// spreadHosts spreads the hosts over three groups. Two of them have the same settings.
func (s *sequence) spreadHosts() {
	for i, group := range []string{"cpu", "cpu", "cpu", "login", "gpu", "gpu", "gpu"} {
		s.hosts[i].group = group
		s.apply(fmt.Sprintf(`{"nodes": {%q: {"group": %q}}}`, s.hosts[i].name, group))
	}
	s.powerOn(s.hosts...)
}

func (s *sequence) promoteSome() { s.promote(pick(s, s.versions[max(0, len(s.versions)-2):]...)) }

// changePin pins the first host to the newest version, or removes its pin.
func (s *sequence) changePin() {
	if newest, _ := inventory.NewestVersion(s.machine.View(), s.image()); newest != nil && !s.isPinned(s.hosts[0]) {
		s.pin(s.hosts[0], newest.ID)
	} else {
		s.pin(s.hosts[0], "")
	}
}

// reinstall lets a host keep its installation while a build appears, and then installs it again.
func (s *sequence) reinstall() {
	s.commands.Wait()
	h := pick(s, s.hosts...)
	s.logf("%s has localboot until its reinstallation", h.name)
	s.apply(fmt.Sprintf(`{"nodes": {%q: {"localboot": true}}}`, h.name))
	s.buildVersion()
	s.apply(fmt.Sprintf(`{"nodes": {%q: {"localboot": false}}}`, h.name))
	s.reset(true, h)
}

func (s *sequence) changeFile() {
	content := fmt.Sprint(pick(s, "good ", "sshd ", "template "), len(s.files))
	s.files = append(s.files, content)
	s.setFile(content)
}

func (s *sequence) changeOptions() {
	option := fmt.Sprint(pick(s, "good=", "good=", "init=", "login="), len(s.options))
	s.options = append(s.options, option)
	s.setOptions(option)
}

// takeBack brings an earlier version, file or option back, which may be broken, too.
func (s *sequence) takeBack() {
	switch pick(s, "version", "file", "option") {
	case "version":
		s.rollBackTo(s.machine.View().SortedVersions(s.image().ID)[pick(s, 0, 1)%s.machine.View().Count("version")].ID)
	case "option":
		s.setOptions(pick(s, s.options...))
	default:
		s.setFile(pick(s, s.files...))
	}
}

func (s *sequence) repeat() { s.last() }

// losePower restarts all machines, also those that were off.
func (s *sequence) losePower() {
	s.logf("power failure")
	s.reset(false, s.hosts...)
}

func (s *sequence) usePower() {
	if h := pick(s, s.hosts...); pick(s, false, false, true) {
		s.powerOff(h)
	} else {
		s.reset(true, h)
	}
}

// syncSome syncs nodes. A sync has no canary, so the administrator tries a file first.
func (s *sequence) syncSome() {
	if strings.HasPrefix(s.wanted(s.hosts[0]).file, "good") {
		s.sync(s.hosts[:pick(s, 1, len(s.hosts))]...)
	}
}

// startJobs gives some machines a job, also during a command. A job needs neither SSH nor pings, but Luna spares it only on a node
// that is known to have had SSH, and is no damaged canary.
func (s *sequence) startJobs() {
	s.locked(func() {
		for _, h := range s.hosts {
			n, _ := s.machine.View().Node(h.name)
			a := s.machine.View().Attempt(n.ID)
			mayBeCanary := a.Open || a.Failure.Reason != ""
			hasSSH := h.hasSSH() || a.SSH
			allowsLogin := h.hasSSH() && !h.has("login")
			isProtected := allowsLogin || (hasSSH && !mayBeCanary)
			if pick(s, false, true) && h.runs && isProtected {
				s.logf("%s starts a job", h.name)
				h.hasJob = true
			}
		}
	})
}

func (s *sequence) endJobs() {
	s.logf("all jobs end")
	s.locked(func() {
		for _, h := range s.hosts {
			h.hasJob = false
		}
	})
}

func (s *sequence) breakMachine() {
	h := pick(s, s.hosts...)
	isDead := pick(s, false, true)
	s.logf("%s is defective; dead: %t", h.name, isDead)
	s.locked(func() {
		h.isDead = isDead
		h.isDefective = true
	})
}

func (s *sequence) backUp() {
	s.backups = append(s.backups, s.backup())
}

func (s *sequence) restoreBackup() {
	s.commands.Wait()
	s.checkVictims()
	at := s.choices.IntN(len(s.backups))
	s.restore(s.backups[at])
	s.backups = s.backups[:at+1]
}

func (s *sequence) loseHeads() {
	length := pick(s, 5*time.Second, time.Minute, 4*time.Minute)
	s.logf("no heads for %v", length)
	s.locked(func() { s.outage = time.Now().Add(length) })
}

func (s *sequence) command() {
	o := s.usual
	o.Force = pick(s, false, false, true)
	o.Settings = pick(s, false, true)
	o.Kexec = pick(s, false, true)
	o.Batch = pick(s, 0, 1, 2)
	o.Grows = o.Batch == 1
	o.KillJobs = pick(s, false, false, false, true)
	o.Promoted = pick(s, false, false, false, true)
	o.MaxFailures = pick(s, 0, 9)
	o.Timeout = pick(s, time.Minute, time.Minute, time.Minute, 3*time.Second)
	o.Settings = o.Settings && pick(s, false, true)
	if pick(s, false, false, false, true) {
		o.Version = pick(s, s.versions[max(0, len(s.versions)-2):]...)
	}
	selection := pick(s, allGroups, allGroups, allGroups, "%cpu,-n2", all, "n[1-3]", "n[4-7]", pick(s, s.hosts...).name)
	s.last = func() { s.start(selection, o) }
	s.last()
}

// callForEachNode acts like Slurm.
func (s *sequence) callForEachNode() {
	o := s.usual
	o.Force = true
	o.Kexec = pick(s, false, true)
	for _, h := range s.hosts {
		s.start(h.name, o)
	}
}

// start begins a command, which may get Ctrl-C or SIGKILL.
func (s *sequence) start(selection string, o Options) {
	p := s.newProcess()
	p.isOperator = pick(s, false, false, true)
	selection = s.withoutSpares(selection)
	ctx, cancel := context.WithCancel(s.t.Context())
	life := pick(s, 9*time.Hour, 9*time.Hour, 9*time.Hour, 9*time.Hour, time.Microsecond, 3*time.Second, 19*time.Second, 30*time.Second)
	isKilled := pick(s, false, true)
	end := time.AfterFunc(life, func() {
		if life > time.Hour {
			s.t.Errorf("the command for %s does not end", selection)
		}
		s.logf("  [%s] interrupted; killed: %t", selection, isKilled)
		p.isKilled.Store(isKilled)
		cancel()
	})
	s.commands.Go(func() {
		defer cancel()
		defer end.Stop()
		p.redeploy(ctx, selection, o)
	})
}

func (s *sequence) checkVictims() {
	s.locked(func() {
		for change, nodes := range s.victims {
			maps.DeleteFunc(nodes, func(_ string, byRollout bool) bool { return !byRollout })
			if len(nodes) > s.usual.Canaries {
				s.t.Errorf("the broken %s has reached %v with %d canaries", change, slices.Sorted(maps.Keys(nodes)), s.usual.Canaries)
			}
		}
	})
}

// checkRepair corrects what is broken, and expects that one command brings the correction to all nodes that allow a login.
func (s *sequence) checkRepair() {
	o := s.usual
	o.Force = true
	o.Kexec = pick(s, false, true)
	s.endJobs()
	s.locked(func() {
		for _, h := range s.hosts {
			h.isDead = false
			h.isDefective = false
		}
	})
	if s.isPinned(s.hosts[0]) {
		s.pin(s.hosts[0], "")
	}
	wanted := s.wanted(s.hosts[0])
	if !strings.HasPrefix(wanted.file, "good") {
		s.setFile(pick(s, "good", "good again"))
	}
	if wanted.options != "" && !strings.HasPrefix(wanted.options, "good") {
		s.setOptions(pick(s, "", "good"))
	}
	isBroken := func(version string) bool { return s.faults[version] != "" && s.faults[version] != "kexec" }
	newest := s.machine.View().SortedVersions(s.image().ID)[0].ID
	if isBroken(newest) || slices.ContainsFunc(groups, func(g string) bool { return isBroken(s.target(g)) }) {
		s.draft("")
		o.Force = pick(s, false, true) || slices.ContainsFunc(s.hosts, s.countsAsOff)
	}
	ctx, cancel := context.WithTimeout(s.t.Context(), 9*time.Hour)
	defer cancel()
	report, ok := s.newProcess().redeploy(ctx, s.withoutSpares(allGroups), o)
	if busy := report.In(Busy); busy != nil {
		s.checkLockedOut(busy)
		o.KillJobs = true
		report, ok = s.newProcess().redeploy(ctx, s.withoutSpares(allGroups), o)
	}
	if !ok {
		s.t.Errorf("the good change has not passed: %s", summary(report))
		return
	}
	s.locked(func() {
		for _, h := range s.hosts {
			if h.system != s.wanted(h) || !h.isAsBefore() || len(h.faults) > 0 {
				s.t.Errorf("the good change has not reached %+v", *h)
			}
		}
		if warnings := canary.NewView(s.machine.View(), time.Now(), nil).Warnings(); warnings != nil {
			s.t.Errorf("the status still warns: %v", warnings)
		}
	})
}

// checkLockedOut fails if a host without a job was called busy, although it admits the login.
func (s *sequence) checkLockedOut(busy []string) {
	s.locked(func() {
		for _, name := range busy {
			if h := s.host(name); h.hasSSH() && !h.has("login") {
				s.t.Errorf("%s is called busy: %+v", name, *h)
			}
		}
	})
}

// countsAsOff reports whether the heads know a host as off. A restore can bring this state back for a host that hangs.
func (s *sequence) countsAsOff(h *host) bool {
	n, _ := s.machine.View().Node(h.name)
	return h.isOff || s.machine.View().StoredStatus(n.ID).Off
}
