package canary

import (
	"context"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
)

// This file ends the turns whose rollouts are gone. The leader runs it.

const (
	// TroubleTime is how long a boot may show a problem, because the installer repeats a failed step.
	TroubleTime = 30 * time.Second
	// installerTime is how long a kernel may need to start the installer: a third of the usual timeout of a rollout.
	installerTime = 5 * time.Minute
)

// Lapses records the failures of canaries whose commands have ended, as far as the reports of the nodes show them.
type Lapses struct {
	Head *Head

	troubled map[turnOfNode]time.Duration // how long each open turn has shown trouble
}

type turnOfNode struct {
	node  inventory.ID
	began int64
}

// Check is called every RenewInterval with the state of the local head.
func (w *Lapses) Check(ctx context.Context, inv *inventory.Inventory, now time.Time) error {
	earlier := w.troubled
	w.troubled = map[turnOfNode]time.Duration{}
	var open []*inventory.Node
	for n := range inv.Nodes() {
		if inv.Attempt(n.ID).Open {
			open = append(open, n)
		}
	}
	if open == nil {
		return nil
	}
	l := NewView(inv, now, nil).ledger
	for _, n := range open {
		a := inv.Attempt(n.ID)
		if a.Holds && !wasSeen(a, now, longPatience) {
			a.Holds = false
			l.attempts[n.ID] = a
		}
		if canaryIn(l.trial(a.System), n.ID) == nil || !a.Restart {
			continue
		}
		f, _ := l.facts(n.Name)
		turn := turnOfNode{n.ID, a.Began.UnixNano()}
		w.troubled[turn] = earlier[turn]
		trouble := troubleOf(a, f, now)
		if trouble == "" {
			continue
		}
		w.troubled[turn] += RenewInterval
		if w.troubled[turn] > TroubleTime && !IsBusy(a, now) {
			l.failLapsed(a, f, trouble)
		}
	}
	if len(l.attempts) == 0 {
		return nil
	}
	return w.Head.commit(ctx, l)
}

// troubleOf returns what is wrong with the boot that has given a canary the system of its turn, or "".
func troubleOf(a inventory.Attempt, f Facts, now time.Time) string {
	f.Target = a.System // a later build or a promotion does not matter
	if loaded, ok := loadedSystem(a, f); !ok || loaded != a.System {
		return ""
	}
	phase, reason := state.PhaseOf(f.State, a.Reported, false)
	// After a kexec, only a boot through the firmware could show whether the kernel is at fault.
	lacksInstaller := phase == state.NoInstaller && now.Sub(a.Began) >= installerTime && !a.Kexec
	if phase == state.Troubled || lacksInstaller {
		return reason
	}
	if lack, isFinal := healthOf(a).Lack(f.State, f.State.Up); phase == state.Installed && isFinal {
		return lack
	}
	return ""
}

func (l *Ledger) failLapsed(a inventory.Attempt, f Facts, reason string) {
	f.Target = a.System
	result := TurnResult{Node: f.State.Name, Outcome: OutcomeFailed, Reason: reason, Kexec: a.Kexec}
	if a.Kexec && !f.ByFirmware {
		result.NoKexec = reason
	}
	l.finish(TurnRequest{Rollout: a.Rollout}, f, result)
}
