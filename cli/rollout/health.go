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

// testCheck is the name of the test with the command in --check. The heads know this test by a digest.
const testCheck = "check"

// examination is the result of the tests of an installed node.
type examination struct {
	hasSSH, hasLogin bool
	survey           filesync.Survey
	lack             *failure // nil: the node is healthy
}

// examine tests an installed node, in this order: its reports, its SSH server, the login, its interfaces, --check and the workload manager.
func (o Options) examine(ctx context.Context, c Cluster, d api.Deployment, health state.Health) (e examination) {
	reach := c.Reach(ctx, d)
	e.hasSSH = reach == filesync.Answers
	health.Login = health.Login || (reach != filesync.Silent && hasAdmitted(c, d))
	health.SSH = health.SSH || health.Login || o.Check != ""
	if reason, isFinal := health.Lack(d.State, e.hasSSH); reason != "" {
		e.lack = &failure{kind: kindOf(isFinal), reason: reason}
		return e
	}
	if e.hasSSH {
		var err error
		e.survey, err = c.LogIn(ctx, d)
		e.hasLogin = err == nil
		if err != nil && health.Login {
			e.lack = &failure{kind: unhealthy, test: canary.TestLogin, reason: "installed, but root can no longer log in: " + err.Error()}
			return e
		}
	}
	if e.lack = lackOfInterface(e.survey, health); e.lack != nil {
		return e
	}
	if err := o.check(ctx, c, d); err != nil {
		e.lack = &failure{kind: unhealthy, test: testCheck, reason: "the check has failed: " + err.Error()}
		return e
	}
	if o.Accepted == nil {
		return e
	}
	if err := o.Accepted(ctx, d.State.Name); err != nil {
		_, isFinal := errors.AsType[Rejection](err)
		e.lack = &failure{kind: kindOf(isFinal), test: canary.TestScheduler, reason: err.Error()}
	}
	return e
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

// lacks returns why the installed node of a turn has not returned yet, or nil.
func (t *turn) lacks(ctx context.Context) *failure {
	e := t.examine(ctx, t.cluster, t.node, t.health)
	if ctx.Err() != nil && t.lack != nil && t.lack.test != "" {
		return t.lack // the interruption has failed an earlier test
	}
	t.record.SSH = e.hasSSH
	t.record.Login = e.hasLogin
	t.lack = e.lack
	t.survey = e.survey
	return e.lack
}
