package rollout

import (
	"context"
	"errors"
	"slices"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/node/filesync"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/plan/problem"
	"github.com/clustervision/luna/rollout/canary"
)

// lacks returns why the installed node of a turn has not returned yet, or nil.
func (t *turn) lacks(ctx context.Context) *failure {
	if lack := t.examine(ctx); ctx.Err() == nil || t.failedTest() == "" { // after an interruption, the earlier failure counts
		t.lack = lack
	}
	return t.lack
}

// examine tests an installed node, in this order: its reports, its SSH server, the login, its interfaces, its units, the check
// of its group, --check and the workload manager.
func (t *turn) examine(ctx context.Context) *failure {
	reach := t.cluster.Reach(ctx, t.node)
	t.record.SSH, t.record.Login, t.survey = reach == filesync.Answers, false, filesync.Survey{}
	health := t.health
	hadLogin := reach != filesync.Silent && hasAdmitted(t.cluster, t.node)
	health.Login = health.Login || hadLogin || t.needsGroupCheck(t.node)
	health.SSH = health.SSH || health.Login || t.Check != ""
	if reason, isFinal := health.Lack(t.node.State, t.record.SSH); reason != "" {
		return &failure{kind: kindOf(isFinal), reason: reason}
	}
	if t.record.SSH {
		var err error
		t.survey, err = t.cluster.LogIn(ctx, t.node)
		t.record.Login = err == nil
		if err != nil && health.Login {
			return &failure{kind: unhealthy, test: canary.TestLogin, reason: "installed, but root can no longer log in: " + err.Error()}
		}
	}
	if lack := lackOfInterface(t.survey, health); lack != nil {
		return lack
	}
	if lack := t.lackOfUnits(); lack != nil {
		return lack
	}
	if t.record.Login {
		if err := t.check(ctx, t.node.Check); err != nil {
			return &failure{kind: unhealthy, reason: filesync.CheckFailed, output: err.Error(), wantsReset: true}
		}
	}
	if err := t.check(ctx, t.Check); err != nil {
		return &failure{kind: unhealthy, test: t.checkDigest(), reason: "the check has failed: " + err.Error(), wantsReset: true}
	}
	if t.Accepted == nil {
		return nil
	}
	if err := t.Accepted(ctx, t.Node); err != nil {
		_, isFinal := errors.AsType[Rejection](err)
		return &failure{kind: kindOf(isFinal), test: canary.TestScheduler, reason: err.Error()}
	}
	return nil
}

// lackOfInterface fails a node that has lost an interface. No failure is final, because some drivers load late.
func lackOfInterface(s filesync.Survey, health state.Health) *failure {
	for _, name := range s.Absent {
		if slices.Contains(health.Interfaces, name) {
			return &failure{kind: unhealthy, reason: "installed, but since the restart, " + problem.OfCard(name, s.Cards).Text}
		}
	}
	if s.IsEarly {
		return &failure{kind: unhealthy, reason: "installed, but the system still waits for interface " + s.Absent[0]}
	}
	return nil
}

// lackOfUnits fails a node with a unit that had not failed before. It waits for the end of the start, unless that takes too long.
func (t *turn) lackOfUnits() *failure {
	units, before := t.survey.Units, t.health.FailedUnits
	failed, troubled := filesync.NewFailures(units.Failed, before), filesync.NewFailures(units.Troubled(), before)
	switch {
	case before != nil && units.IsStarting && t.awaitsStart:
		return &failure{kind: unhealthy, reason: "installed, but the system is still starting"}
	case failed != "":
		return &failure{kind: broken, reason: "installed, but " + failed, wantsReset: true}
	case troubled != "": // a restart may still succeed
		return &failure{kind: unhealthy, reason: "installed, but " + troubled, wantsReset: true}
	}
	return nil
}

// needsGroupCheck reports whether a node must admit a login for the check of its group. Without one, Slurm's own test counts.
func (o Options) needsGroupCheck(d api.Deployment) bool { return d.Check != "" && o.Guard == nil }

func kindOf(isFinal bool) failureKind {
	if isFinal {
		return final
	}
	return unhealthy
}

// check runs a command on the node, unless it is "".
func (t *turn) check(ctx context.Context, command string) error {
	if command == "" {
		return nil
	}
	if t.Timeout > 0 {
		var cancel func()
		ctx, cancel = context.WithTimeout(ctx, t.Timeout)
		defer cancel()
	}
	return t.cluster.Check(ctx, t.node, command)
}
