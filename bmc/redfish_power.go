package bmc

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/internal/sleep"
)

// resetAction is the action of a computer system for all changes of the power.
type resetAction struct {
	Target  string
	Allowed []string `json:"ResetType@Redfish.AllowableValues"`
	Info    string   `json:"@Redfish.ActionInfo"` // link to the allowed values
}

// resetTypes has the values of ResetType for each operation, the best value first.
var resetTypes = map[Op][]string{
	On:    {"On", "ForceOn", "PushPowerButton"},
	Off:   {"ForceOff", "GracefulShutdown", "PushPowerButton"},
	Reset: {"ForceRestart", "PowerCycle", offAndOn, "GracefulRestart"},
	Cycle: {"PowerCycle", offAndOn, "ForceRestart"},

	Shutdown: {"GracefulShutdown", softOff}, // the power button could switch a machine on
}

// softOff is no standard type. A BMC that lists the type beside ForceOff, such as that of a Cray EX, shuts the system down.
const softOff = "Off"

// offAndOn stands for ForceOff, and then the operation On.
const offAndOn = "ForceOff and On"

// powerOf returns "on" or "off". A machine between both states has power.
func (r *redfish) powerOf(system *resource) (string, error) {
	switch strings.ToLower(system.PowerState) {
	case "off":
		return string(Off), nil
	case "on", "poweringon", "poweringoff", "paused":
		return string(On), nil
	}
	return "", fmt.Errorf("%s reports the power state %q: ask again later, or restart the BMC", r.addr, printable(system.PowerState))
}

func (r *redfish) power(ctx context.Context) (string, error) {
	system, err := r.system(ctx)
	if err != nil {
		return "", err
	}
	return r.powerOf(system)
}

// settled reads the system after the end of a running change of the power. In between, the power button would have the wrong effect.
func (r *redfish) settled(ctx context.Context) (system *resource, power string, err error) {
	for pause := firstPause; ; pause = min(2*pause, maxPause) {
		if system, err = r.system(ctx); err != nil {
			return nil, "", err
		}
		// Off does not wait, because a shutdown can hang.
		if !strings.HasPrefix(system.PowerState, "Powering") || r.op == Off {
			power, _ = r.powerOf(system) // a command can work with an unknown state
			return system, power, nil
		}
		if sleep.For(ctx, pause) != nil {
			return nil, "", fmt.Errorf("%s still reports the power state %s, and has not got %q: repeat the command later", r.addr, printable(system.PowerState), r.op)
		}
	}
}

// command executes the best ResetType for an operation. command continues with the next type only if the BMC has refused the value.
func (r *redfish) command(ctx context.Context, system *resource, op Op) (used string, err error) {
	allowed := system.Actions.Reset.Allowed
	if link := system.Actions.Reset.Info; len(allowed) == 0 && link != "" {
		if info, err := r.get(ctx, link); err == nil { // otherwise all types are tried
			for _, p := range info.Parameters {
				if p.Name == "ResetType" {
					allowed = p.AllowableValues
				}
			}
		}
	}
	err = fmt.Errorf("%s offers no way to execute %q: it allows the reset types %s", r.addr, op, printable(fmt.Sprint(allowed)))
	for _, used = range resetTypes[op] {
		value, _, _ := strings.Cut(used, " ")
		_, unknown := r.powerOf(system)
		if system.Actions.Reset.Target == "" || len(allowed) > 0 && !slices.Contains(allowed, value) || value == "PushPowerButton" && unknown != nil {
			continue
		}
		if used == softOff && !slices.Contains(allowed, "ForceOff") {
			continue
		}
		if used == offAndOn {
			err = r.switchOffAndOn(ctx, system)
		} else {
			err = r.post(ctx, system, value)
		}
		f, ok := errors.AsType[*failure](err)
		if !ok || !f.says("ActionParameterValueNotInList", "ActionParameterNotSupported", "PropertyValueNotInList", "ActionParameterValueFormatError") {
			break
		}
	}
	return used, err
}

// post sends the action. An error of the server does not show whether the BMC has executed the action.
func (r *redfish) post(ctx context.Context, system *resource, resetType string) error {
	action := request{method: http.MethodPost, link: system.Actions.Reset.Target, body: map[string]string{"ResetType": resetType}}
	err := r.withETags(ctx, append([]string{""}, system.etags()...), action)
	if f, ok := errors.AsType[*failure](err); errors.Is(err, errLost) || ok && f.status >= http.StatusInternalServerError && !f.busy() {
		return fmt.Errorf("%w; %w whether %q was executed", err, errUnknown, r.op)
	}
	return err
}

var errUnknown = errors.New("it is not known")

// switchOffAndOn returns when the machine is on again. The steps continue after the end of ctx, so that an interruption or a slow
// machine does not end with the machine off.
func (r *redfish) switchOffAndOn(ctx context.Context, system *resource) error {
	if ctx.Err() != nil {
		return r.unreachable(ctx, ctx.Err())
	}
	deadline, _ := ctx.Deadline() // see Do
	ctx, cancel := context.WithDeadline(context.WithoutCancel(ctx), deadline.Add(DefaultTimeout))
	defer cancel()
	failed := r.post(ctx, system, "ForceOff")
	if failed != nil && !errors.Is(failed, errUnknown) {
		return failed
	}
	_, err := r.until(ctx, Off)
	if err == nil {
		system, err = r.system(ctx)
	}
	if err == nil {
		_, err = r.switchTo(ctx, system, On)
	}
	if err != nil { // without %w: a refusal of On must not lead to a further reset type
		return fmt.Errorf("%s; the machine can be off now", err.Error())
	}
	return nil
}

// until reads the power state until the machine is on or off. The result is the last known state, or "".
func (r *redfish) until(ctx context.Context, want Op) (last string, _ error) {
	start := time.Now()
	for pause := firstPause; ; pause = min(2*pause, maxPause) {
		system, err := r.system(ctx)
		if err == nil {
			if last, _ = r.powerOf(system); strings.EqualFold(system.PowerState, string(want)) {
				return last, nil
			}
			err = sleep.For(ctx, pause)
		}
		switch {
		case err == nil:
		case errors.Is(ctx.Err(), context.Canceled):
			return last, interrupted(ctx)
		case ctx.Err() == nil || last == "":
			return last, fmt.Errorf("%w; %w whether %q was executed", err, errUnknown, r.op)
		default:
			return last, fmt.Errorf("%s accepted %q, but after %s the machine is still not %s: look at its console, or ask for its status later",
				r.addr, r.op, time.Since(start).Round(time.Second/10), want)
		}
	}
}

// switchPower succeeds when the power state is as requested. Many BMCs refuse a command for the present state.
func (r *redfish) switchPower(ctx context.Context) (Result, error) {
	system, power, err := r.settled(ctx)
	if err != nil || power == string(r.op) {
		return Result{Power: power, Verified: err == nil}, err
	}
	return r.switchTo(ctx, system, r.op)
}

func (r *redfish) switchTo(ctx context.Context, system *resource, want Op) (Result, error) {
	_, failed := r.command(ctx, system, want)
	if failed != nil && !errors.Is(failed, errUnknown) {
		if power, _ := r.power(ctx); power != string(want) { // another client can have switched the machine
			return Result{Power: power}, failed
		}
	}
	power, err := r.until(ctx, want)
	if err != nil && failed != nil {
		err = failed
	}
	return Result{Power: power, Verified: err == nil}, err
}

// reset restarts the machine. As with IPMI, a machine that is off stays off.
func (r *redfish) reset(ctx context.Context) (Result, error) {
	system, power, err := r.settled(ctx)
	switch {
	case err != nil:
		return Result{}, err
	case power == string(Off):
		return Result{Power: power}, fmt.Errorf("%s cannot execute %q, because the machine is off: switch it on", r.addr, r.op)
	}
	used, err := r.command(ctx, system, Reset)
	if err != nil {
		return Result{}, err
	} else if used == offAndOn {
		return Result{Power: string(On)}, nil
	}
	power, err = r.until(ctx, On)
	return Result{Power: power}, err
}

// cycle switches the machine off and on, and checks both states. A machine that is off is switched on.
func (r *redfish) cycle(ctx context.Context) (Result, error) {
	system, power, err := r.settled(ctx)
	switch {
	case err != nil:
		return Result{}, err
	case power == string(Off):
		return r.switchTo(ctx, system, On)
	}
	used, err := r.command(ctx, system, Cycle)
	if err != nil {
		return Result{}, err
	}
	wasOff := false
	switch used {
	case offAndOn:
		return Result{Power: string(On), Verified: true}, nil
	case "PowerCycle":
		early, cancel := context.WithTimeout(ctx, cycleOffTimeout)
		_, neverOff := r.until(early, Off)
		cancel()
		wasOff = neverOff == nil
	}
	power, err = r.until(ctx, On)
	return Result{Power: power, Verified: wasOff && err == nil}, err
}
