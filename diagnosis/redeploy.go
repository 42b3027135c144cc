package diagnosis

import (
	"slices"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/node/boothistory"
	"github.com/clustervision/luna/inventory"
)

// This file uses the records of luna node redeploy.

func (n *node) lastFailure() inventory.Failure { return n.site.Inventory.Attempt(n.ID).Failure }

// bootAt returns the index of the boot during which a failure was recorded, or -1.
func (n *node) bootAt(f inventory.Failure) int {
	for i, b := range slices.Backward(n.boots) {
		if !b.Start.After(f.At) {
			return i
		}
	}
	return -1
}

func failedRedeployment(n *node) *match {
	f := n.lastFailure()
	if f.Reason == "" || n.bootAt(f) != len(n.boots)-1 {
		return nil
	}
	m := because("luna node redeploy recorded the failure "+n.site.ago(f.At)).with("reason", f.Reason)
	if f.Check != "" { // the output of the command may contain passwords
		m = m.with("reason", "the node has not passed the command of --check")
		m.output = []string{f.Reason}
	}
	// In all other cases, a more exact finding has the changes.
	looksWell := n.state.State == api.NodeBooted || n.state.State == api.NodeUp && !n.site.RefusesSSH[n.Name]
	if looksWell && !f.NoBoot && (f.Check != "" || lacksSetup(n) == nil) {
		m.fields = softwareFields + " " + networkFields
	}
	return m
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
	return slices.ContainsFunc(failures, func(f inventory.Failure) bool { return !f.NoBoot && n.bootAt(f) == boot })
}

// hasProvenVersion reports whether a boot came up with a version that has passed the test that the node fails now.
func (n *node) hasProvenVersion(b inventory.Boot) bool {
	check := n.lastFailure().Check
	return boothistory.Reached(b, inventory.StageUp) && slices.ContainsFunc(n.site.Inventory.Proof(b.Version).Trials, func(t inventory.Trial) bool {
		return t.Returned && (t.SSH || !n.site.RefusesSSH[n.Name]) && (check == "" || slices.Contains(t.Checks, check))
	})
}
