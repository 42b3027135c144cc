package slurm

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/cli/terminal"
	"github.com/clustervision/luna/internal/sleep"
)

const (
	// outageTime is the longest wait for slurmctld, for example during its restart.
	outageTime    = 5 * time.Minute
	retryInterval = 2 * time.Second
	maxProcesses  = 8
	maxNames      = 1000 // in one argument
	// reservedMinutes outlasts two commands that wait for slurmctld.
	reservedMinutes = "15"
)

var errNoNode = errors.New("no such node")

// Control runs scontrol with the arguments, and returns its output.
type Control func(ctx context.Context, args ...string) (string, error)

// Scontrol returns the Control for the program in PATH. It repeats a command until slurmctld accepts or refuses it.
func Scontrol() Control {
	slots := make(chan struct{}, maxProcesses)
	return func(ctx context.Context, args ...string) (string, error) {
		ctx, cancel := context.WithTimeout(ctx, outageTime)
		defer cancel()
		slots <- struct{}{}
		defer func() { <-slots }()
		for {
			out, err := exec.CommandContext(ctx, "scontrol", args...).Output()
			exit, hasFailed := errors.AsType[*exec.ExitError](err)
			if !hasFailed {
				return string(out), err
			}
			message := strings.TrimSpace(string(out) + string(exit.Stderr))
			err = fmt.Errorf("scontrol: %w: %s", err, message)
			switch {
			case strings.HasSuffix(message, " not found"):
				return "", fmt.Errorf("%w: %w", errNoNode, err)
			case strings.Contains(message, "Invalid node"):
				return "", err
			}
			if sleep.For(ctx, retryInterval) != nil {
				return "", err
			}
		}
	}
}

// show returns at least the named nodes, if Slurm has them.
func (c Control) show(ctx context.Context, names ...string) (map[string]node, error) {
	args := []string{"--all", "show", "node"}
	if len(names) == 1 { // for several names, scontrol loads all nodes anyway
		args[2] = "node=" + names[0]
	}
	out, err := c(ctx, args...)
	return parseNodes(out), err
}

// endReboot drains nodes, and ends their pending reboot. Only RESUME does this, so a reservation keeps jobs away until the drain.
// Nodes that Slurm does not reserve keep their reboot, and get the flag FAIL, which outlasts it.
func (c Control) endReboot(ctx context.Context, names []string, reason string) (failures error) {
	for part := range slices.Chunk(names, maxNames) {
		name := "ReservationName=luna-" + rand.Text()[:6]
		nodes := "Nodes=" + strings.Join(part, ",")
		_, err := c(ctx, "create", name, nodes, "Users=root", "Flags=MAINT,IGNORE_JOBS", "StartTime=now", "Duration="+reservedMinutes)
		if err != nil {
			failures = errors.Join(failures, err, c.update(ctx, part, "FAIL", reason))
			continue
		}
		notResumed := c.update(ctx, part, "RESUME", reason)
		notDrained := c.update(ctx, part, "DRAIN", reason)
		_, err = c(ctx, "delete", name)
		failures = errors.Join(failures, notResumed, notDrained, err)
	}
	return failures
}

// update gives nodes a state and a reason.
func (c Control) update(ctx context.Context, names []string, state, reason string) error {
	quoted := `"` + terminal.SingleLine(reason) + `"` // scontrol removes one pair of quotes
	var failures error
	for part := range slices.Chunk(names, maxNames) {
		_, err := c(ctx, "update", "NodeName="+strings.Join(part, ","), "State="+state, "Reason="+quoted)
		failures = errors.Join(failures, err)
	}
	return failures
}
