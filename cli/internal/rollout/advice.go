package rollout

import (
	"fmt"
	"slices"
	"strings"

	"github.com/clustervision/luna/internal/node/canary"
)

// rollback returns the commands that take back the versions of the failed nodes, and redeploy the nodes that have got these versions.
func (r *rollout) rollback() (commands []string) {
	bad := map[string]bool{}
	for _, n := range r.in(Failed) {
		if !r.mayBlameVersion(n) {
			continue
		}
		// One rollback serves a whole osimage, but each pin needs its own command.
		isDone := bad[n.To] && slices.ContainsFunc(commands, isImageRollback) && isImageRollback(n.api.Rollback)
		if c := n.api.Rollback; c != "" && !n.api.LocalBoot && !isDone && !slices.Contains(commands, c) {
			commands = append(commands, c)
			bad[n.To] = true
		}
	}
	if commands == nil {
		return nil
	}
	touched := slices.DeleteFunc(slices.Clone(r.nodes), func(n *node) bool {
		return !bad[n.To] || n.State != Failed && n.State != Redeployed && n.State != Current
	})
	again := "luna node redeploy " + hostlist(touched)
	if r.Kexec {
		again += " --kexec"
	}
	return append(commands, again)
}

// mayBlameVersion reports whether the wanted version can be the cause of a failure.
func (r *rollout) mayBlameVersion(n *node) bool {
	s := n.api.Standing
	runsElsewhere := slices.ContainsFunc(s.Peers, func(p canary.GroupPeer) bool { return p.Version == n.To })
	switch {
	case n.isUntried:
		return false
	case n.From != n.To && n.From != "":
		return true
	case s.Proven:
		return false
	case s.Failure != "" || s.Open: // an earlier command has brought the version
		return !runsElsewhere
	}
	return !r.Force && !n.isTested // the node has never ended its boot
}

func isImageRollback(command string) bool { return strings.HasPrefix(command, "luna osimage ") }

// explain returns why a canary stops the rollout, and the ways out.
func explain(o canary.TurnObstacle) string {
	text := fmt.Sprintf("the canary %s has failed with version %s and its settings (%s). ", o.Node, o.Version, o.Failure)
	if o.Failure == "" {
		text = fmt.Sprintf("the canary %s has no result for version %s, because its command has ended. ", o.Node, o.Version)
	}
	switch {
	case o.Retry && o.ByCheck:
		text += "Run `luna node redeploy " + o.Node + " --force` with the same --check, or take the change back. "
	case o.Retry:
		text += "Run `luna node redeploy " + o.Node + " --force` to try again, or take the change back. "
	}
	return text + "With --overrule, another node becomes the canary"
}
