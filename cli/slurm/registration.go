package slurm

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"regexp"
	"strings"

	"github.com/clustervision/luna/cli/rollout"
)

// rejected begins the text about a node with the flag INVALID_REG.
const rejected = "Slurm has rejected the node"

// accepted returns nil if slurmctld has accepted the slurmd of the running system. A drain does not matter. The node may be
// outside the hold.
func (r *Rebooter) accepted(ctx context.Context, h *hold, name string) error {
	nodes, err := r.Control.show(ctx, name)
	n, exists := nodes[name]
	switch {
	case errors.Is(err, errNoNode), err == nil && !exists:
		return rollout.Rejection("Slurm has no such node")
	case err != nil:
		return err
	}
	// Until its restart, a node that Slurm wants to reboot has the flags of the reboot, and the registration of its running system.
	// After the restart, this registration is out of date.
	oldSlurmd, hasRestarted := r.restarted.Load(name)
	isAwaited := n.is("POWERING_UP") || hasRestarted && n.isDownForBoot()
	switch {
	case h.isForJob(name) && !hasRestarted:
		return nil
	case n.slurmd == "", n.slurmd == oldSlurmd:
		return errors.New("slurmd has not registered with slurmctld")
	case n.is("INVALID_REG"):
		return rollout.Rejection(rejected + ": " + r.Control.cause(ctx, name, n))
	case isAwaited, n.is("NOT_RESPONDING", "POWERED_DOWN"):
		return fmt.Errorf("the state in Slurm is still %s", strings.Join(n.states, "+"))
	}
	return nil
}

// cause returns why Slurm has rejected a node. Before release 23.02, a node that was out of service keeps its reason, and only the
// log has the cause.
func (c Control) cause(ctx context.Context, name string, n node) string {
	if site, luna := n.reasons(); site != "" && luna == "" {
		return site
	}
	line := regexp.MustCompile(`Setting node ` + regexp.QuoteMeta(name) + ` state to INVAL with reason:(.*)`)
	cause := ""
	for _, match := range line.FindAllStringSubmatch(c.recentLog(ctx), -1) {
		cause = match[1]
	}
	return cmp.Or(cause, "the log of slurmctld has the cause")
}

// logFile matches the setting in the output of scontrol show config. Without a file, slurmctld writes to the journal.
var logFile = regexp.MustCompile(`(?m)^SlurmctldLogFile *= (/.*)`)

// recentLog returns the end of the log of slurmctld, as far as the log is readable.
func (c Control) recentLog(ctx context.Context) string {
	const lines = "--lines=10000"
	reader := exec.CommandContext(ctx, "journalctl", lines, "--quiet", "--output=cat", "--identifier=slurmctld")
	config, _ := c(ctx, "show", "config")
	if match := logFile.FindStringSubmatch(config); match != nil {
		reader = exec.CommandContext(ctx, "tail", lines, match[1])
	}
	out, _ := reader.Output()
	return string(out)
}
