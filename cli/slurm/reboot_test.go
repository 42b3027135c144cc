package slurm

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/clustervision/luna/cli/rollout"
)

const shownNode = `NodeName=n1 Arch=x86_64
   OS=Linux State=IDLE
   State=%s Weight=1
   BootTime=None SlurmdStartTime=%s
   NextState=%s
   Reason=%s [slurm@2026-01-02T03:04:05]

`

// controller has the node n1, and records the updates.
type controller struct {
	state, next, reason string
	slurmd, logFile     string
	refusesReservation  bool
	isHeld              bool
	updates             []string
}

func (c *controller) control(ctx context.Context, args ...string) (string, error) {
	switch {
	case ctx.Err() != nil:
		return "", ctx.Err()
	case args[1] == "config":
		return "SlurmctldDebug          = info\nSlurmctldLogFile        = " + c.logFile + "\n", nil
	case args[0] == "create" && c.refusesReservation:
		return "", errors.New("refused")
	case args[0] == "create", args[0] == "delete":
		c.updates = append(c.updates, args[0])
		return "", nil
	case args[2] == "node=ghost":
		return "", errNoNode
	case args[0] != "update":
		return fmt.Sprintf(shownNode, c.state, c.slurmd, c.next, c.reason), nil
	case args[2] == "State=RESUME":
		args = args[:3]
	case args[2] == "State=FAIL" && c.isHeld && strings.Contains(args[3], inProgress):
		c.reason = strings.Trim(strings.TrimPrefix(args[3], "Reason="), `"`)
		return "", nil
	case args[2] == "State=FAIL" && strings.Contains(args[3], ownMarks()):
		c.isHeld = true
		c.state = "DOWN+FAIL+REBOOT_ISSUED"
		c.reason = strings.Trim(strings.TrimPrefix(args[3], "Reason="), `"`)
		args = args[:3]
	}
	c.updates = append(c.updates, regexp.MustCompile("^State=| Reason").ReplaceAllString(strings.Join(args[2:], " "), ""))
	return "", nil
}

func TestReboot(t *testing.T) {
	good := rollout.Result{State: rollout.Redeployed, Method: rollout.ByBMC}
	bad := rollout.Result{State: rollout.Failed, Reason: "x"}
	const registered = "IDLE+FAIL"
	const invalid = "DOWN+FAIL+INVALID_REG+REBOOT_ISSUED"
	replaced := controller{state: invalid, reason: "Low RealMemory"}
	const forJob = "ALLOCATED+NOT_RESPONDING+POWERING_UP+REBOOT_ISSUED"
	for name, test := range map[string]struct {
		before, later      controller // later: during the rollout
		result             rollout.Result
		unknown, forbidden bool
		headError          error
		want               string
	}{
		"returned":           {result: good, want: "FAIL RESUME"},
		"nextstate=DOWN":     {before: controller{next: "DOWN"}, later: controller{state: "DOWN+FAIL"}, result: good, want: `FAIL DRAIN="reboot complete"`},
		"failed":             {result: bad, want: `FAIL create RESUME DRAIN="luna: failed: x" delete`},
		"no reservation":     {before: controller{refusesReservation: true}, result: bad, want: `FAIL FAIL="luna: failed: x"`},
		"failed with slurmd": {later: controller{state: registered}, result: bad, want: `FAIL DRAIN="luna: failed: x"`},
		"text of a node":     {result: rollout.Result{State: rollout.Failed, Reason: "\"\nState=IDLE\x00"}, want: "FAIL create RESUME DRAIN=\"luna: failed: \" State=IDLE\ufffd\" delete"},
		"interrupted":        {result: rollout.Result{State: rollout.Restarted}, want: `FAIL create RESUME DRAIN="luna: restarted, but not verified" delete`},
		"untouched":          {want: "FAIL RESUME"},
		"in maintenance":     {result: rollout.Result{State: rollout.Skipped, Maintenance: "fan"}, want: `FAIL create RESUME DRAIN="luna: in maintenance: fan" delete`},
		"without ASAP":       {before: controller{state: "DOWN+REBOOT_ISSUED", reason: "reboot requested"}, want: "FAIL RESUME"},
		"unknown":            {unknown: true, result: bad, want: "FAIL RESUME"},
		"no head":            {headError: errors.New("no head"), result: bad, want: "FAIL RESUME"},
		"drained, untouched": {before: controller{reason: "DIMM [3]"}, want: `FAIL create RESUME DRAIN="DIMM [3]" delete`},
		"drained, returned":  {before: controller{reason: "DIMM; luna: failed: x"}, later: controller{state: registered}, result: good, want: `FAIL DRAIN="DIMM"`},
		"drained, failed":    {before: controller{reason: "DIMM"}, result: bad, want: `FAIL create RESUME DRAIN="DIMM; luna: failed: x" delete`},
		"still broken":       {before: controller{reason: "luna: failed: x"}, want: `FAIL create RESUME DRAIN="luna: failed: x" delete`},
		"old reason":         {before: controller{reason: "luna: returned to service"}, want: "FAIL RESUME"},
		"repaired":           {before: controller{reason: "luna: failed: x"}, result: good, want: "FAIL RESUME"},
		"resumed meanwhile":  {later: controller{state: "IDLE"}, forbidden: true, want: "FAIL"},
		"drained meanwhile":  {later: controller{state: "DOWN+DRAIN+REBOOT_ISSUED", reason: "fan"}, forbidden: true, want: `FAIL create RESUME DRAIN="fan" delete`},
		"has a job":          {later: controller{state: "MIXED+FAIL"}, forbidden: true, want: "FAIL RESUME"},
		"later reboot":       {later: controller{reason: "luna: restart 000000 is in progress"}, forbidden: true, want: "FAIL"},
		"no reboot":          {before: controller{state: "ALLOCATED"}, result: bad},
		"for a job":          {before: controller{state: "ALLOCATED+POWERING_UP"}, result: good},
		"for a job in 26.05": {before: controller{state: forJob}, result: good},
		"job fails in 26.05": {before: controller{state: forJob}, result: bad, want: `DRAIN="luna: failed: x"`},
		"boot has timed out": {before: controller{state: "DOWN+DRAIN+POWERING_UP+REBOOT_ISSUED"}, result: good, want: "FAIL RESUME"},
		"rejected":           {later: controller{state: invalid}, result: bad, want: `FAIL DRAIN="luna: failed: x"`},
		"rejected in 23.02":  {later: replaced, forbidden: true, result: bad, want: `FAIL DRAIN="luna: failed: x"`},
		"drained, rejected":  {before: controller{reason: "DIMM"}, later: replaced, forbidden: true, result: bad, want: `FAIL FAIL="DIMM; luna: failed: x"`},
		"rejected late":      {later: controller{state: invalid}, result: good, want: `FAIL DRAIN="luna: Slurm has rejected the node"`},
		"rejected for a job": {before: controller{state: forJob}, later: controller{state: "IDLE+DRAIN+INVALID_REG", reason: "Low CPUs"}, forbidden: true, result: bad, want: `DRAIN="luna: failed: x"`},
		"job has begun":      {before: controller{state: "ALLOCATED+POWERING_UP"}, later: controller{state: "ALLOCATED"}, forbidden: true},
	} {
		t.Run(name, func(t *testing.T) {
			c := test.before
			c.state = cmp.Or(c.state, "DOWN+DRAIN+REBOOT_ISSUED")
			c.reason = cmp.Or(c.reason, "Reboot ASAP") + " : reboot issued"
			ctx, terminate := context.WithCancel(t.Context())
			defer terminate()
			r := Rebooter{Control: c.control, Log: func(line string) { t.Log(line) }}
			r.Known = func(context.Context) (map[string]bool, error) {
				if test.unknown {
					return map[string]bool{"n2": true}, nil
				}
				return map[string]bool{"n1": true}, test.headError
			}
			r.Redeploy = func(ctx context.Context, _ []string, o rollout.Options) (rollout.Report, error) {
				c.state = cmp.Or(test.later.state, c.state)
				c.reason = cmp.Or(test.later.reason, c.reason)
				if err := o.Guard(ctx, "n1"); (err != nil) != test.forbidden {
					t.Errorf("the guard returns %v", err)
				}
				terminate()
				test.result.Node = "n1"
				o.Done(test.result)
				return rollout.Report{Nodes: []rollout.Result{test.result}}, ctx.Err()
			}
			r.Reboot(ctx, []string{"n1", "*"})
			if got := strings.Join(c.updates, " "); got != test.want {
				t.Errorf("got %s, want %s", got, test.want)
			}
		})
	}
}

// TestCrash recovers from the state that a hold has in Slurm before or after the restart of its node.
func TestCrash(t *testing.T) {
	const unverified = `create RESUME DRAIN="luna: restarted, but not verified" delete`
	for name, test := range map[string]struct {
		reason       string
		hasRestarted bool
		later        func(*controller)
		want         string
	}{
		"waiting":          {want: "RESUME"},
		"restarted":        {hasRestarted: true, want: unverified},
		"drained, waiting": {reason: "DIMM", want: `create RESUME DRAIN="DIMM" delete`},
		"failed before":    {reason: "luna: failed: x", want: unverified},
		"registered": {
			hasRestarted: true,
			later:        func(c *controller) { c.state = "IDLE+FAIL" },
			want:         `DRAIN="luna: restarted, but not verified"`,
		},
		"resumed":       {hasRestarted: true, later: func(c *controller) { c.state = "IDLE" }},
		"asked again":   {later: func(c *controller) { c.state = "IDLE+FAIL+REBOOT_REQUESTED" }},
		"issued again":  {later: func(c *controller) { c.reason += " : reboot issued" }},
		"other machine": {later: func(c *controller) { c.reason = "luna: restart other-ABCDEF is pending" }},
		"release 2.1.0": {later: func(c *controller) { c.reason = "luna: restart ABCDEF is in progress" }},
	} {
		t.Run(name, func(t *testing.T) {
			c := controller{state: "DOWN+DRAIN+REBOOT_ISSUED", reason: cmp.Or(test.reason, "Reboot ASAP") + " : reboot issued"}
			var left controller
			r := Rebooter{Control: c.control, Log: func(line string) { t.Log(line) }}
			r.Known = func(context.Context) (map[string]bool, error) { return map[string]bool{"n1": true}, nil }
			r.Redeploy = func(ctx context.Context, _ []string, o rollout.Options) (_ rollout.Report, err error) {
				if test.hasRestarted {
					err = o.Guard(ctx, "n1")
				}
				left = controller{state: c.state, reason: c.reason}
				return rollout.Report{}, err
			}
			r.Reboot(t.Context(), []string{"n1"})
			if test.later != nil {
				test.later(&left)
			}
			next := Rebooter{Control: left.control, Log: r.Log}
			next.Recover(t.Context())
			if got := strings.Join(left.updates, " "); got != test.want {
				t.Errorf("got %s, want %s", got, test.want)
			}
		})
	}
}
