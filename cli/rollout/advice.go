package rollout

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/clustervision/luna/internal/plural"
	"github.com/clustervision/luna/internal/released"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/rollout/canary"
)

// advise adds the probable causes to the results of the failed nodes, and returns the commands for a rollback.
func (r *rollout) advise(ctx context.Context) []string {
	r.readFailures(ctx, r.in(Failed))
	var blamed []*node
	for _, n := range r.nodes {
		if n.State == Failed && n.afterwards.Draft {
			n.Notes = append(n.Notes, n.wayOutOfDraft())
		}
		isHeldBack := n.State == Pending && n.api.Standing != nil && n.api.Standing.Withheld != ""
		if isHeldBack || (n.State == Failed && r.blamesVersion(n)) {
			blamed = append(blamed, n)
		} else if note := causeOf(n); n.State == Failed && note != "" {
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
	all, _ := r.cluster.Deployments(ctx, hostlistOf(failed), false, r.aim)
	for _, d := range all {
		if n := r.byName[d.State.Name]; n != nil && d.Standing != nil {
			n.afterwards = *d.Standing
			n.rollback = d.Rollback
			n.isInstalled = d.Installed
		}
	}
}

func (n *node) wayOutOfDraft() string {
	command := "`luna node redeploy " + n.Node + " --promoted`"
	if n.isInstalled {
		command = "`luna node reinstall " + n.Node + "` and then " + command
	}
	return "the version is a draft, so other nodes do not boot it. To return to the promoted version, run " + command
}

// blamesVersion reports whether the target version is the probable cause of a failure.
func (r *rollout) blamesVersion(n *node) bool {
	if n.afterwards.Excused {
		return false
	}
	switch inventory.Suspect(n.afterwards.Suspect) {
	case inventory.SuspectVersion, inventory.SuspectVersionInGroup:
		return true
	case inventory.SuspectSettings, inventory.SuspectMachine:
		return false
	}
	// The heads cannot tell, or are too old.
	s := n.api.Standing
	runsElsewhere := slices.ContainsFunc(s.Peers, func(p canary.GroupPeer) bool { return p.Version == n.To })
	switch {
	case n.failure == noBoot, s.Proven:
		return false
	case n.From != n.To && n.From != "":
		return true
	case s.State().MayBeBroken(): // an earlier command has brought the version
		return !runsElsewhere
	}
	return !r.Force && !r.Settings && n.action != test // the node has never ended its boot
}

// causeOf returns a note about a failure that a rollback would not correct, or "".
func causeOf(n *node) string {
	setAside := "To leave the node out until it is repaired, run `luna node set " + n.Node + " maintenance=broken`"
	others := plural.Count(n.afterwards.Others, "other node runs this version", "other nodes run this version")
	switch suspect := inventory.Suspect(n.afterwards.Suspect); {
	case suspect == inventory.SuspectSettings:
		return "the version has worked before, so suspect the changed settings. Every node that boots gets them until you correct them"
	case n.api.State.Maintenance != "":
		return ""
	case suspect == inventory.SuspectMachine && n.failure != noBoot && n.afterwards.Others > 0:
		return others + ", so suspect the machine. " + setAside
	case suspect == inventory.SuspectMachine:
		return "the failure concerns only this machine. " + setAside
	case !n.afterwards.Excused:
		return ""
	}
	note := "the node was not healthy before, so its failure does not count against the change. " + setAside
	if n.From == n.To && !n.afterwards.Proven && n.rollback != "" {
		note += ". If other nodes with this version have the same fault, run `" + n.rollback + "`"
	}
	return note
}

// rollback returns the commands that take back the versions of some nodes, and redeploy the nodes that have got these versions.
func (r *rollout) rollback(blamed []*node) (commands []string) {
	bad := map[string]bool{}
	for _, n := range blamed {
		c := n.rollbackCommand()
		// One rollback serves a whole osimage, but each pin needs its own command.
		isDone := bad[n.To] && slices.ContainsFunc(commands, isImageRollback) && isImageRollback(c)
		if c != "" && !n.api.LocalBoot && !isDone && !slices.Contains(commands, c) {
			commands = append(commands, c)
			bad[n.To] = true
		}
	}
	touched := only(r.nodes, func(n *node) bool {
		return bad[n.To] && slices.Contains([]string{Failed, Redeployed, Current}, n.State)
	})
	if touched == nil {
		return commands
	}
	again := "luna node redeploy " + hostlistOf(touched)
	if r.Kexec {
		again += " --kexec"
	}
	if slices.ContainsFunc(touched, func(n *node) bool { return n.api.Standing.Staged }) { // the newest version may be a draft for their group
		again += " --promoted"
	}
	if stateful := only(touched, func(n *node) bool { return n.isInstalled }); stateful != nil {
		commands = append(commands, "luna node reinstall "+hostlistOf(stateful))
	}
	return append(commands, again)
}

// rollbackCommand prefers the command from after the failure, unless a build has replaced the version since then.
func (n *node) rollbackCommand() string {
	if n.afterwards.System.Version == n.To {
		return n.rollback
	}
	return n.api.Rollback
}

func isImageRollback(command string) bool { return strings.HasPrefix(command, released.ImageRollback) }

// explain returns why a canary stops the rollout, and the ways out.
func (r *rollout) explain(o canary.TurnObstacle) string {
	var text string
	switch {
	case o.Failure != "":
		text = fmt.Sprintf("the canary %s has failed with version %s and its settings (%s). ", o.Node, o.Version, o.Failure)
	case o.ByCheck:
		text = fmt.Sprintf("the canary %s had not passed its test with version %s when its command ended. ", o.Node, o.Version)
	default:
		text = fmt.Sprintf("the canary %s has no result for version %s, because its command has ended. ", o.Node, o.Version)
	}
	switch {
	case o.Retry && o.Test == canary.TestScheduler:
		text += "Correct the cause and run `luna node redeploy " + o.Node + r.sameAim + "`, or revert the change. Then reboot the node through Slurm. "
	case o.Retry && o.ByCheck:
		text += "Run `luna node redeploy " + o.Node + r.sameAim + " --force` with the same --check, or revert the change. "
	case o.Retry:
		text += "Run `luna node redeploy " + o.Node + r.sameAim + " --force` to try again, or revert the change. "
	}
	return text + "With --overrule, another node becomes the canary"
}

// otherTest describes a failed test that the rollout cannot make.
func otherTest(test string) string {
	if test == canary.TestScheduler {
		return "Slurm has not accepted the node"
	}
	return "another --check has failed"
}

// sameTest says how to repeat such a test.
func sameTest(test string) string {
	if test == canary.TestScheduler {
		return "reboot it through Slurm"
	}
	return "repeat that check"
}
