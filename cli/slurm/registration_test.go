package slurm

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/clustervision/luna/cli/rollout"
)

const slurmctldLog = `[2026-01-02T01:00:00.000] error: Setting node n1 state to INVAL with reason:Low TmpDisk
[2026-01-02T03:04:05.000] error: Setting node n1 state to INVAL with reason:Low RealMemory
[2026-01-02T03:04:06.000] error: Setting node n10 state to INVAL with reason:Low CPUs
`

// verdict describes a result of Options.Accepted.
func verdict(err error) string {
	if err == nil {
		return "accepted"
	}
	if _, isFinal := errors.AsType[rollout.Rejection](err); isFinal {
		return fmt.Sprint("final: ", err)
	}
	return "wait"
}

func TestAcceptedInHold(t *testing.T) {
	const (
		old     = "2026-01-02T01:00:00"
		fresh   = "2026-01-02T03:04:05"
		waiting = "DOWN+FAIL+REBOOT_ISSUED"
		invalid = "DOWN+FAIL+INVALID_REG+REBOOT_ISSUED"
		forJob  = "ALLOCATED+NOT_RESPONDING+POWERING_UP+REBOOT_ISSUED"
		final   = "final: Slurm has rejected the node: "
	)
	log := filepath.Join(t.TempDir(), "slurmctld.log")
	if err := os.WriteFile(log, []byte(slurmctldLog), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct {
		before    string
		later     controller
		untouched bool
		want      string
	}{
		"registered":           {later: controller{state: "IDLE+FAIL", slurmd: fresh}, want: "accepted"},
		"nextstate=DOWN":       {later: controller{state: "DOWN+FAIL", slurmd: fresh}, want: "accepted"},
		"drained by the site":  {later: controller{state: "IDLE+DRAIN", reason: "fan", slurmd: fresh}, want: "accepted"},
		"no slurmd":            {later: controller{state: waiting, slurmd: old}, want: "wait"},
		"boot is not seen":     {later: controller{state: waiting, slurmd: fresh}, want: "wait"},
		"flag stays behind":    {later: controller{state: "IDLE+FAIL+REBOOT_ISSUED", slurmd: fresh}, want: "accepted"},
		"idle, but no slurmd":  {later: controller{state: "IDLE+FAIL+REBOOT_ISSUED", slurmd: old}, want: "wait"},
		"after ResumeTimeout":  {later: controller{state: "DOWN+FAIL", slurmd: old}, want: "wait"},
		"new slurmctld":        {later: controller{state: invalid, slurmd: "None"}, want: "wait"},
		"earlier rejection":    {later: controller{state: invalid, slurmd: old}, want: "wait"},
		"rejected in 22.05":    {later: controller{state: invalid, slurmd: fresh, logFile: log}, want: final + "Low RealMemory"},
		"rejected without log": {later: controller{state: invalid, slurmd: fresh, logFile: log + ".absent"}, want: final + "the log of slurmctld has the cause"},
		"rejected in 23.02":    {later: controller{state: invalid, slurmd: fresh, reason: "Low CPUs"}, want: final + "Low CPUs"},
		"before its restart":   {later: controller{state: waiting, slurmd: old}, untouched: true, want: "accepted"},
		"job, before restart":  {before: forJob, later: controller{state: forJob, slurmd: old}, untouched: true, want: "accepted"},
		"job waits":            {before: forJob, later: controller{state: forJob, slurmd: old}, want: "wait"},
		"job runs":             {before: forJob, later: controller{state: "ALLOCATED", slurmd: fresh}, want: "accepted"},
		"rejected for a job":   {before: forJob, later: controller{state: "IDLE+DRAIN+INVALID_REG", slurmd: fresh, reason: "Low CPUs"}, want: final + "Low CPUs"},
	} {
		t.Run(name, func(t *testing.T) {
			c := controller{state: cmp.Or(test.before, "DOWN+DRAIN+REBOOT_ISSUED"), slurmd: old}
			got := ""
			r := Rebooter{Control: c.control, Log: func(line string) { t.Log(line) }}
			r.Known = func(context.Context) (map[string]bool, error) { return map[string]bool{"n1": true}, nil }
			r.Redeploy = func(ctx context.Context, _ []string, o rollout.Options) (rollout.Report, error) {
				if !test.untouched {
					if err := o.Guard(ctx, "n1"); err != nil {
						t.Fatal(err)
					}
				}
				test.later.reason = cmp.Or(test.later.reason, c.reason)
				c = test.later
				got = verdict(o.Accepted(ctx, "n1"))
				return rollout.Report{}, nil
			}
			r.Reboot(t.Context(), []string{"n1"})
			if got != test.want {
				t.Errorf("got %q, want %q", got, test.want)
			}
		})
	}
}

func TestAcceptedOutsideHold(t *testing.T) {
	for _, test := range []struct{ node, state, want string }{
		{"n1", "MIXED", "accepted"},
		{"n1", "IDLE+DRAIN", "accepted"},
		{"n1", "ALLOCATED+DRAIN+REBOOT_REQUESTED", "accepted"},
		{"n1", "DOWN+FAIL+REBOOT_ISSUED", "accepted"}, // waits in another hold
		{"n1", "DOWN+NOT_RESPONDING", "wait"},
		{"n1", "IDLE+POWERED_DOWN", "wait"},
		{"n1", "ALLOCATED+POWERING_UP", "wait"},
		{"n1", "IDLE+DRAIN+INVALID_REG", "final: Slurm has rejected the node: Low CPUs"},
		{"ghost", "IDLE", "final: Slurm has no such node"},
	} {
		c := controller{state: test.state, reason: "Low CPUs", slurmd: "2026-01-02T01:00:00"}
		r := Rebooter{Control: c.control}
		if got := verdict(r.accepted(t.Context(), newHold(c.control, nil, nil), test.node)); got != test.want {
			t.Errorf("%s in the state %s: got %q, want %q", test.node, test.state, got, test.want)
		}
	}
}
