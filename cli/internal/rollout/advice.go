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
		// The version of such a node was not to change. Without Force, other nodes with From == To have never ended their boot.
		if n.isUntried || n.From == n.To && (r.Force || n.isTested) {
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

func isImageRollback(command string) bool { return strings.HasPrefix(command, "luna osimage ") }

// explain returns why a canary stops the rollout, and the ways out.
func explain(o canary.TurnObstacle) string {
	text := fmt.Sprintf("the canary %s has failed with version %s (%s). ", o.Node, o.Version, o.Failure)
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
