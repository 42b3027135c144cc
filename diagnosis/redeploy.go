package diagnosis

import (
	"cmp"
	"slices"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/history"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/rollout/canary"
)

// This file uses the records of luna node redeploy.

func (n *node) lastFailure() inventory.Failure { return state.Failure(n.site.Inventory, n.Node) }

// bootAt returns the index of the boot during which a result was recorded, or -1.
func (n *node) bootAt(at time.Time) int {
	for i, b := range slices.Backward(n.boots) {
		if !b.Start.After(at) {
			return i
		}
	}
	return -1
}

// isRejected reports whether a redeployment has failed with the present boot.
func (n *node) isRejected() bool { return state.IsRejected(n.site.Inventory, n.Node) }

// repeatsFailure reports whether a canary has booted its failed change again.
func (n *node) repeatsFailure() bool {
	f := n.lastFailure()
	hasSameVersion := f.Reason != "" && f.System.Version == n.state.Version
	return hasSameVersion && state.MayRun(n.state) && canary.FailedWith(n.site.Inventory, n.Node) != ""
}

// wasAccepted reports whether a redeployment has found a boot healthy, by the test that the node fails now.
func (n *node) wasAccepted(boot int) bool {
	return n.bootAt(n.site.Inventory.Attempt(n.ID).Healthy) == boot && n.hasProvenVersion(n.boots[boot])
}

// hasStarted reports whether the system of the node runs. A redeployment can end before the first ping.
func (n *node) hasStarted() bool {
	return n.state.State == state.Up || n.state.State == state.Booted && n.isRejected()
}

func failedRedeployment(n *node) *match {
	if !n.isRejected() && !n.repeatsFailure() {
		return nil
	}
	f := n.lastFailure()
	m := because("luna node redeploy recorded the failure "+n.site.ago(f.At)).with("reason", f.Reason)
	if canary.IsCommand(f.Check) { // the output of the command may contain passwords
		m = m.with("reason", "the node has not passed the command of --check")
		m.output = []string{f.Reason}
	}
	// In all other cases, a more exact finding has the changes.
	looksWell := n.state.State == state.Booted || n.state.State == state.Up && !n.lacksSSH()
	hasOtherCause := f.NoBoot || f.Change == inventory.ChangesFiles // the warning about the drafts names them
	isUnexplained := f.Check != "" || lacksSetup(n) == nil
	if looksWell && !hasOtherCause && isUnexplained {
		m.fields = softwareFields + " " + networkFields
	}
	return m
}

// runsFailedChange matches a node that has got a failed change outside of a rollout.
func runsFailedChange(n *node) *match {
	if n.isRejected() || n.repeatsFailure() || !state.MayRun(n.state) {
		return nil
	}
	canaries := canary.FailedWith(n.site.Inventory, n.Node)
	if canaries == "" {
		return nil
	}
	return because().with("canaries", canaries)
}

// othersRunning returns the number of other nodes that show that the version of a bad boot works. They show it if a rollout has said
// so or has proven the version, or if they have come up in the same group, and the node has not.
func (n *node) othersRunning(version string) (count int) {
	inv := n.site.Inventory
	if version == "" || canary.HasFailed(inv.Proof(version), n.Group) {
		return 0
	}
	isAcquitted := n.isRejected() && n.lastFailure().Change != inventory.ChangesVersion
	isProven := len(n.boots) > 0 && n.hasProvenVersion(n.boots[len(n.boots)-1])
	if !isAcquitted && !isProven && n.hasStarted() {
		return 0
	}
	count = n.site.goodRuns(n.Group)[version]
	if history.RanWell(inv, n.Node) == version {
		count--
	}
	return count
}

// goodRuns counts the nodes of a group by the version that they have run well.
func (s *site) goodRuns(group inventory.ID) map[string]int {
	if s.ranWell[group] == nil {
		s.ranWell[group] = map[string]int{}
		for n := range s.Inventory.NodesOf(group) {
			s.ranWell[group][history.RanWell(s.Inventory, n)]++
		}
	}
	return s.ranWell[group]
}

// wasRejected reports whether a redeployment has failed with a boot of the node.
func (n *node) wasRejected(boot int) bool {
	failures := []inventory.Failure{n.lastFailure()}
	for _, t := range n.site.Inventory.Proof(n.boots[boot].Version).Trials {
		for _, c := range t.Canaries {
			if c.Node == n.ID {
				failures = append(failures, c.Failure)
			}
		}
	}
	return slices.ContainsFunc(failures, func(f inventory.Failure) bool {
		return !f.NoBoot && n.bootAt(cmp.Or(f.Since, f.At)) <= boot && boot <= n.bootAt(f.At)
	})
}

// hasProvenVersion reports whether a boot has installed a version that has passed the test that the node fails now.
func (n *node) hasProvenVersion(b inventory.Boot) bool {
	check := n.lastFailure().Check
	return history.Reached(b, plan.StageSuccess) && slices.ContainsFunc(n.site.Inventory.Proof(b.Version).Trials, func(t inventory.Trial) bool {
		coversSSH, coversCheck := t.SSH || !n.lacksSSH(), check == "" || slices.Contains(t.Checks, check)
		return t.BackAndHealthy && coversSSH && coversCheck
	})
}
