package canary

import (
	"bytes"
	"encoding/json"
	"fmt"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/rollout/drafts"
	"github.com/clustervision/luna/rollout/outdated"
)

const (
	// RenewInterval is the time between two requests of a rollout that waits for a canary.
	RenewInterval = 5 * time.Second
	// busyTime is the time after a request in which no other rollout takes the turn over.
	busyTime = 30 * time.Second
	// Other rollouts wait for a canary for shortPatience after a request: a failed head can block the next request for 30 seconds.
	// They wait for longPatience after a time without heads, which a rollout survives for two minutes.
	shortPatience = 45 * time.Second
	longPatience  = 3 * time.Minute
	// maxTrials limits the trials of a version. A forgotten system needs a canary again.
	maxTrials = 200
)

// Facts describe a node.
type Facts struct {
	ID         inventory.ID
	Group      inventory.ID
	State      state.NodeState
	Local      bool // the next boot is from the disk, and installs nothing
	ByFirmware bool // the firmware has begun the present boot, and not a kexec
	RanWell    bool // the last boot has brought the node up
	Refuses    bool // the present boot has stopped at foreign data on the disks

	Target   inventory.System // for a turn
	Own      string           // the target inventory.Digests.Own
	IsPinned bool
	Draft    bool           // the target version needs a canary that promotes it for the group
	Files    []inventory.ID // drafts of files in the target, which need a canary
	Upgrades bool           // the target version is a draft, or the node runs neither it nor a newer one

	Sent     inventory.Sent // the settings of the present boot; zero if they are unknown
	Need     outdated.Need
	Change   string // what a restart would change besides the version: see inventory.ChangesSettings
	Exact    bool   // the present boot has the target system, or will get it
	Restored string // the version that the node ran at the time of a restored backup
}

// Ledger applies requests to the records of an inventory, and keeps the changed records. It is not safe for concurrent use.
type Ledger struct {
	Now time.Time

	inv      *inventory.Inventory
	facts    func(node string) (Facts, bool)
	proofs   map[string]*inventory.Proof
	attempts map[inventory.ID]inventory.Attempt

	promotions, rollbacks []inventory.GroupVersion
	files                 *drafts.Ledger
	settings              map[string]*outdated.Comparison // results of settingsWith

	listsOnly map[uint64]bool // results of onlyListChanged
}

// NewLedger returns a Ledger without changes.
func NewLedger(inv *inventory.Inventory, now time.Time, facts func(node string) (Facts, bool)) *Ledger {
	return &Ledger{
		Now: now, inv: inv, facts: facts, proofs: map[string]*inventory.Proof{}, attempts: map[inventory.ID]inventory.Attempt{},
		files: drafts.Of(inv), settings: map[string]*outdated.Comparison{}, listsOnly: map[uint64]bool{},
	}
}

// settingsWith returns the settings of the nodes that get some drafts of files.
func (l *Ledger) settingsWith(files []inventory.ID) *outdated.Comparison {
	key := fmt.Sprint(files)
	if l.settings[key] == nil {
		l.settings[key] = outdated.Compare(l.inv, files...)
	}
	return l.settings[key]
}

// Handle applies a request. It ignores unknown nodes, because an administrator can delete a node during its turn.
func (l *Ledger) Handle(r TurnRequest) Turns {
	for _, name := range r.Overrule {
		if f, ok := l.facts(name); ok {
			l.overrule(f, r.Drafts)
		}
	}
	for _, result := range r.Results {
		if f, ok := l.facts(result.Node); ok {
			l.finish(r, f, result)
		}
	}
	r.Wishes = lists.Filter(r.Wishes, func(w TurnWish) bool {
		_, exists := l.facts(w.Node)
		return exists
	})
	if r.Plan {
		return l.plan(r)
	}
	answer := l.admit(r)
	answer.PromotedFiles = l.files.Names(l.files.Promoted())
	return answer
}

// changes returns the command that stores the changed records. During an upgrade, the records lack the fields of later formats.
func (l *Ledger) changes() (storable inventory.RecordRollout, _ error) {
	c := inventory.RecordRollout{Promotions: l.promotions, Rollbacks: l.rollbacks, Files: l.files.Record()}
	for p := range l.inv.Proofs() {
		if _, exists := l.inv.Version(p.Version); !exists { // if a build repeats it, it is a new draft
			l.proof(p.Version).Trials = nil
		}
	}
	for _, version := range slices.Sorted(maps.Keys(l.proofs)) {
		p := *l.proofs[version]
		if !bytes.Equal(l.inv.Marshal(p), l.inv.Marshal(l.inv.Proof(version))) {
			c.Proofs = append(c.Proofs, p)
		}
	}
	for _, node := range slices.Sorted(maps.Keys(l.attempts)) {
		c.Attempts = append(c.Attempts, l.attempts[node])
	}
	err := json.Unmarshal(l.inv.Marshal(c), &storable)
	return storable, err
}

// onlyListChanged is outdated.OnlyListChanged, which reads the log.
func (l *Ledger) onlyListChanged(after uint64) bool {
	if _, ok := l.listsOnly[after]; !ok {
		l.listsOnly[after] = outdated.OnlyListChanged(l.inv, after)
	}
	return l.listsOnly[after]
}

// allAttempts returns the last turns of all nodes.
func (l *Ledger) allAttempts() iter.Seq[inventory.Attempt] {
	all := maps.Clone(l.attempts)
	for n := range l.inv.Nodes() {
		all[n.ID] = l.attempt(n.ID)
	}
	return maps.Values(all)
}

func (l *Ledger) attempt(node inventory.ID) inventory.Attempt {
	if a, ok := l.attempts[node]; ok {
		return a
	}
	return l.inv.Attempt(node)
}

// proof returns a copy of the stored record, which the caller can change.
func (l *Ledger) proof(version string) *inventory.Proof {
	if p, ok := l.proofs[version]; ok {
		return p
	}
	p := l.inv.Proof(version)
	p.Trials = slices.Clone(p.Trials)
	for i := range p.Trials {
		p.Trials[i].Canaries = slices.Clone(p.Trials[i].Canaries)
	}
	l.proofs[version] = &p
	return &p
}

// trial returns the trial of a system for reading.
func (l *Ledger) trial(s inventory.System) inventory.Trial {
	for _, t := range l.proof(s.Version).Trials {
		if t.Settings == s.Settings {
			return t
		}
	}
	return inventory.Trial{Settings: s.Settings}
}

// editTrial returns the trial of a system for a change. The result is valid until the next call.
func (l *Ledger) editTrial(s inventory.System) *inventory.Trial {
	p := l.proof(s.Version)
	for i := range p.Trials {
		if p.Trials[i].Settings == s.Settings {
			return &p.Trials[i]
		}
	}
	if len(p.Trials) >= maxTrials {
		oldest := max(0, slices.IndexFunc(p.Trials, func(t inventory.Trial) bool { return len(t.Canaries) == 0 }))
		p.Trials = slices.Delete(p.Trials, oldest, oldest+1)
	}
	p.Trials = append(p.Trials, inventory.Trial{Settings: s.Settings})
	return &p.Trials[len(p.Trials)-1]
}

// canaryIn returns the entry of a node in a trial, or nil.
func canaryIn(t inventory.Trial, node inventory.ID) *inventory.Canary {
	for i := range t.Canaries {
		if t.Canaries[i].Node == node {
			return &t.Canaries[i]
		}
	}
	return nil
}

// IsProven reports whether the canaries of a version have returned healthy, with any settings.
func IsProven(p inventory.Proof) bool { return slices.ContainsFunc(p.Trials, hasPassed) }

func hasPassed(t inventory.Trial) bool {
	return t.BackAndHealthy && !slices.ContainsFunc(t.Canaries, func(c inventory.Canary) bool { return !c.Minor })
}
