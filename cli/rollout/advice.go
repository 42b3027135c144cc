package rollout

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/rollout/canary"
)

// advise adds the probable causes to the results of the failed nodes, and returns the commands for a rollback.
func (r *rollout) advise(ctx context.Context) []string {
	r.readFailures(ctx, r.in(Failed))
	var blamed []*node
	for _, n := range r.in(Failed) {
		if n.afterwards.Change == inventory.ChangesVersion && !n.afterwards.Excused {
			blamed = append(blamed, n)
		} else if note := causeOf(n); note != "" {
			n.Notes = append(n.Notes, note)
		}
	}
	return r.rollback(blamed)
}

// readFailures asks what the heads conclude from the failures of nodes. Without an answer, the nodes keep what the rollout knew before.
func (r *rollout) readFailures(ctx context.Context, failed []*node) {
	if failed == nil {
		return
	}
	all, _ := r.cluster.Deployments(ctx, hostlistOf(failed), false, r.drafts)
	for _, d := range all {
		if n := r.byName[d.State.Name]; n != nil && d.Standing != nil {
			n.afterwards = *d.Standing
			n.rollback = d.Rollback
			n.isInstalled = d.Installed
		}
	}
}

// causeOf returns a note about a failure that a rollback would not correct, or "".
func causeOf(n *node) string {
	switch s := n.afterwards; {
	case s.Change == inventory.ChangesFiles:
		return "only the drafts of files were new to the node, and no other node gets them. `luna node redeploy " + n.Node +
			" --force` returns it to the promoted files. Then correct or undo the drafts, and sync the node"
	case s.Damaged:
		return "the version was not new to the node, so suspect the changed settings. Every node that boots gets them until you correct them"
	case n.api.State.Maintenance != "", s.Failure == "":
		return ""
	}
	return "the failure does not count against the change. To leave the node out until it is repaired, run `luna node set " + n.Node + " maintenance=broken`"
}

// rollback returns the commands that take back the versions of some nodes, and redeploy the nodes that have got these versions. A group
// that lacks the version anyway needs only the latter.
func (r *rollout) rollback(blamed []*node) (commands []string) {
	isBad := map[string]bool{}
	for _, n := range blamed {
		isLeft := n.afterwards.Draft || n.afterwards.System.Version != n.To
		if !isLeft && n.rollback != "" {
			commands = lists.AppendNew(commands, n.rollback)
		}
		isBad[n.To] = isBad[n.To] || isLeft || n.rollback != ""
	}
	touched := lists.Filter(r.nodes, func(n *node) bool {
		return isBad[n.To] && slices.Contains([]string{Failed, Redeployed, Current}, n.State)
	})
	if touched == nil {
		return commands
	}
	if stateful := lists.Filter(touched, func(n *node) bool { return n.isInstalled }); stateful != nil {
		commands = append(commands, "luna node reinstall "+hostlistOf(stateful))
	}
	again := "luna node redeploy " + hostlistOf(touched)
	if r.Kexec {
		again += " --kexec"
	}
	return append(commands, again)
}

// explain returns why a canary stops the rollout, and the ways out.
func (r *rollout) explain(o canary.TurnObstacle) string {
	var text string
	switch {
	case o.Failure != "":
		text = fmt.Sprintf("the canary %s has failed with version %s and its settings (%s). ", o.Node, o.Version, o.Failure)
	case o.Test != "":
		text = fmt.Sprintf("the canary %s had not passed its test with version %s when its command ended. ", o.Node, o.Version)
	default:
		text = fmt.Sprintf("the canary %s has no result for version %s, because its command has ended. ", o.Node, o.Version)
	}
	again := "luna node redeploy " + o.Node
	if slices.Contains(slices.Collect(maps.Values(r.drafts)), o.Version) {
		again += " --version " + o.Version
	}
	switch {
	case o.Retry && o.Test == canary.TestScheduler:
		text += "Correct the cause and run `" + again + "`, or revert the change. Then reboot the node through Slurm. "
	case o.Retry && o.Test != "":
		text += "Run `" + again + " --force` with the same --check, or revert the change. "
	case o.Retry:
		text += "Run `" + again + " --force` to try again, or revert the change. "
	}
	return text + "With --overrule, another node becomes the canary"
}

// otherTest returns the failure of a node in a test that the rollout cannot make, or nil.
func (o Options) otherTest(s *canary.Standing) *failure {
	switch {
	case s.Check == "", s.Check == o.checkDigest(), slices.Contains(o.tests(), s.Check):
		return nil
	case s.Check == canary.TestScheduler:
		return &failure{reason: "Slurm has not accepted the node (" + s.Failure + "): reboot it through Slurm, or add --overrule"}
	}
	return &failure{reason: "another --check has failed (" + s.Failure + "): repeat that check, or add --overrule"}
}
