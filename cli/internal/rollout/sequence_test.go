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
)

var sequenceCount = flag.Int("sequences", 100, "number of sequences in TestSequences; 30 times as many in the soak")

// sequence is an administrator who acts at random.
type sequence struct {
	*world
	choices  *rand.Rand
	usual    Options
	commands sync.WaitGroup
	last     func() // starts the last command again
	files    []string
}

func pick[T any](s *sequence, choices ...T) T { return choices[s.choices.IntN(len(choices))] }

// TestSequences checks that a broken change reaches only its canaries, that a good change reaches all nodes, and that the exit
// status 0 means healthy nodes. The name of a subtest is its seed.
func TestSequences(t *testing.T) {
	count := *sequenceCount * soak.Size(1, 30)
	for seed := range uint64(count) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { playSequence(t, seed) })
		})
	}
}

func playSequence(t *testing.T, seed uint64) {
	s := &sequence{choices: rand.New(rand.NewPCG(seed, 1)), files: []string{"good"}, last: func() {}}
	s.world = newWorld(t, seed, 7, pick(s, 0, 0, 3))
	s.usual = Options{Canaries: pick(s, 1, 1, 2), Check: pick(s, "", "", "gpu"), Timeout: time.Minute}
	s.locked(func() {
		s.isLossy = pick(s, false, true)
		pick(s, s.hosts...).noPings = true
	})
	special := pick(s, s.hosts...)
	special.own = "rack"
	s.apply(fmt.Sprintf(`{"nodes": {%q: {"vars": {"rack": "1"}}}}`, special.name))
	for range 14 {
		pick(s, s.packVersion, s.packVersion, s.changeFile, s.changeFile, s.changeUnused, s.takeBack, s.command, s.command, s.command, s.last, s.last, s.callForEachNode, s.loseHeads)()
		time.Sleep(time.Duration(pick(s, 0, 2, 10, 30, 100, 700))*time.Second + 517*time.Millisecond)
	}
	s.commands.Wait()
	time.Sleep(5 * time.Minute)
	s.checkVictims()
	s.checkRepair()
}

func (s *sequence) packVersion() {
	fault := pick(s, "", "", "kernel", "script", "init", "sshd", "sshd", "kexec", "check")
	if fault == "check" && s.usual.Check == "" {
		fault = "sshd"
	}
	s.pack(fault)
}

func (s *sequence) changeFile() {
	content := fmt.Sprint(pick(s, "good ", "sshd ", "template "), len(s.files))
	s.files = append(s.files, content)
	s.setFile(content)
}

// takeBack brings an earlier version or file back, which may be broken, too.
func (s *sequence) takeBack() {
	if len(s.versions) > 1 && pick(s, false, true) {
		s.withdraw(pick(s, "", s.versions[len(s.versions)-1]))
	} else {
		s.setFile(pick(s, s.files...))
	}
}

func (s *sequence) loseHeads() {
	length := pick(s, 5*time.Second, time.Minute, 4*time.Minute)
	s.logf("no heads for %v", length)
	s.locked(func() { s.outage = time.Now().Add(length) })
}

func (s *sequence) command() {
	o := s.usual
	o.Force = pick(s, false, true)
	o.Kexec = pick(s, false, true)
	o.Batch = pick(s, 0, 2)
	o.MaxFailures = pick(s, 0, 9)
	o.Timeout = pick(s, time.Minute, time.Minute, time.Minute, 3*time.Second)
	selection := pick(s, "*", "*", "n[1-3]", "n[4-7]", pick(s, s.hosts...).name)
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

// checkRepair corrects what is broken, and expects that one command brings the correction to all nodes.
func (s *sequence) checkRepair() {
	o := s.usual
	o.Force = true
	o.Kexec = pick(s, false, true)
	version, file := s.wanted(s.hosts[0])
	if !strings.HasPrefix(file, "good") {
		s.setFile(pick(s, "good", "good again"))
	}
	if fault := s.faults[version]; fault != "" && fault != "kexec" {
		s.pack("")
		o.Force = pick(s, false, true)
	}
	ctx, cancel := context.WithTimeout(s.t.Context(), 9*time.Hour)
	defer cancel()
	if report, ok := s.newProcess().redeploy(ctx, "*", o); !ok {
		s.t.Errorf("the good change has not passed: %s", summary(report))
		return
	}
	s.locked(func() {
		for _, h := range s.hosts {
			if version, file := s.wanted(h); h.version != version || h.file != file || !h.isHealthy() {
				s.t.Errorf("the good change has not reached %+v", *h)
			}
		}
	})
}
