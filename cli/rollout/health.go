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

// examine tests an installed node, in this order: its reports, its SSH server, the login, its interfaces, --check and the workload manager.
func (t *turn) examine(ctx context.Context) *failure {
	reach := t.cluster.Reach(ctx, t.node)
	t.record.SSH, t.record.Login, t.survey = reach == filesync.Answers, false, filesync.Survey{}
	health := t.health
	health.Login = health.Login || (reach != filesync.Silent && hasAdmitted(t.cluster, t.node))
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
	if err := t.check(ctx, t.cluster, t.node); err != nil {
		return &failure{kind: unhealthy, test: t.checkDigest(), reason: "the check has failed: " + err.Error()}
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

func kindOf(isFinal bool) failureKind {
	if isFinal {
		return final
	}
	return unhealthy
}

func (o Options) check(ctx context.Context, c Cluster, d api.Deployment) error {
	if o.Check == "" {
		return nil
	}
	if o.Timeout > 0 {
		var cancel func()
		ctx, cancel = context.WithTimeout(ctx, o.Timeout)
		defer cancel()
	}
	return c.Check(ctx, d, o.Check)
}
