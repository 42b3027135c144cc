package bmc

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/bougou/go-ipmi/pkg/command/chassis"
	"github.com/bougou/go-ipmi/pkg/types"

	"github.com/clustervision/luna/internal/sleep"
)

const (
	identifyTime = 255 // seconds, the maximum (§28.5)
	// cycleOffTimeout is the time in which a power cycle should show the state "off". The machine is off for at least
	// a second (§28.7), but some BMCs update the state too late.
	cycleOffTimeout = 6 * time.Second

	firstPause = 50 * time.Millisecond // between two queries of the power state
	maxPause   = 500 * time.Millisecond
)

// power returns the power state (§28.2).
func (s *session) power(ctx context.Context) (string, error) {
	var on bool
	err := s.try(ctx, func() error {
		status, err := s.client.GetChassisStatus(ctx)
		if err == nil {
			on = status.PowerIsOn
		}
		return err
	})
	switch {
	case err != nil:
		return "", err
	case on:
		return string(On), nil
	}
	return string(Off), nil
}

// controls are the arguments of Chassis Control (§28.3).
var controls = map[Op]chassis.ChassisControl{
	On: chassis.ChassisControlPowerUp, Off: chassis.ChassisControlPowerDown, Shutdown: chassis.ChassisControlSoftShutdown,
	Reset: chassis.ChassisControlHardReset, Cycle: chassis.ChassisControlPowerCycle,
}

// command sends the command for the operation. A reset or a cycle without an answer is not sent again: a BMC should
// recognize the repeated sequence number (§6.12.13), but OpenBMC and others restart the machine a second time.
func (s *session) command(ctx context.Context) error {
	if s.op == Reset || s.op == Cycle || s.op == Shutdown {
		s.client.WithRetry(0).WithTimeout((commandRetries + 1) * commandTimeout)
		defer func() { s.client.WithRetry(commandRetries).WithTimeout(commandTimeout) }()
	}
	return s.try(ctx, func() (err error) {
		if control, ok := controls[s.op]; ok {
			_, err = s.client.ChassisControl(ctx, control)
			return err
		}
		// Chassis Identify (§28.5). The library adds an optional second byte, which some BMCs refuse.
		seconds := []byte{0}
		if s.op == Identify {
			seconds[0] = identifyTime
		}
		c := types.CommandChassisIdentify
		_, err = s.client.RawCommand(ctx, c.NetFn, c.ID, seconds, c.Name)
		return err
	})
}

// identify switches the lamp, and reads its state, which is optional in Get Chassis Status (§28.2).
func (s *session) identify(ctx context.Context) (verified bool, _ error) {
	const getChassisStatus, reportsLamp, lampMask = 0x01, 1 << 6, 3 << 4
	if err := s.command(ctx); err != nil {
		return false, err
	}
	for _, pause := range readBackPauses {
		_ = sleep.For(ctx, pause) // after the end of ctx, the request fails
		status, err := s.chassis(ctx, getChassisStatus)
		if err != nil || len(status) < 3 || status[2]&reportsLamp == 0 {
			return false, err
		}
		if isLit := status[2]&lampMask != 0; isLit == (s.op == Identify) {
			return true, nil
		}
	}
	return false, fmt.Errorf("%s %w: look at the light of the machine", s.addr(), errDiscarded)
}

// try sends a command, and repeats the command while the BMC answers that it is busy.
func (s *session) try(ctx context.Context, send func() error) error {
	for pause := firstPause; ; pause = min(2*pause, maxPause) {
		err := send()
		var answer *types.ResponseError
		switch {
		case err == nil:
			return nil
		case !errors.As(err, &answer):
			return s.noAnswer(ctx, err)
		}
		code := answer.CompletionCode()
		switch code {
		case types.CodeNodeBusy, types.CodeCannotProvideResponseBMCInitialize:
			if sleep.For(ctx, pause) == nil {
				continue
			}
		case types.CodeInsufficientPrivilege:
			return s.forbidden()
		}
		return &refusal{fmt.Sprintf("%s refuses %q: %s (completion code 0x%02x)", s.addr(), s.op, code.String(), uint8(code)), code}
	}
}

// refusal is the error for a command that the BMC has answered with an error code.
type refusal struct {
	text string
	code types.CompletionCode
}

func (r *refusal) Error() string { return r.text }

// switchPower switches the machine on or off, and succeeds when the power state is as requested. Errors of the
// command itself matter only if the state does not change: some BMCs refuse to switch on a machine that is on, and
// BMCs that share a network port with the machine do not answer while the power changes.
func (s *session) switchPower(ctx context.Context) (Result, error) {
	failed := s.command(ctx)
	var refused *refusal
	if failed != nil && !errors.Is(failed, ErrNoAnswer) && !errors.As(failed, &refused) {
		return Result{}, failed
	}
	want := string(s.op)
	power, err := s.until(ctx, func(power string) bool { return power == want || refused != nil })
	switch {
	case power == want:
		return Result{Power: power, Verified: true}, nil
	case failed != nil && power != "":
		err = fmt.Errorf("%w; the machine is %s", failed, power)
	case failed != nil:
		err = s.unknown(failed)
	}
	return Result{Power: power}, err
}

// reset restarts the machine. A machine that is off does not react to a reset, and reset returns an error.
func (s *session) reset(ctx context.Context) (Result, error) {
	if err := s.command(ctx); err != nil {
		return Result{}, s.unknown(err)
	}
	power, err := s.until(ctx, func(string) bool { return true })
	if err == nil && power == string(Off) {
		err = fmt.Errorf("%s accepted %q, but the machine is off: switch it on", s.addr(), s.op)
	}
	return Result{Power: power}, err
}

// cycle switches the machine off and on, and checks both states.
func (s *session) cycle(ctx context.Context) (Result, error) {
	if err := s.command(ctx); err != nil {
		return Result{}, s.unknown(err)
	}
	early, cancel := context.WithTimeout(ctx, cycleOffTimeout)
	_, neverOff := s.until(early, func(power string) bool { return power == string(Off) })
	cancel()
	power, err := s.until(ctx, func(power string) bool { return power == string(On) })
	return Result{Power: power, Verified: neverOff == nil && err == nil}, err
}

// unknown adds to the error of a command without an answer that the BMC may have executed the command.
func (s *session) unknown(err error) error {
	if errors.Is(err, ErrNoAnswer) {
		return fmt.Errorf("%w; it is not known whether %q was executed", err, s.op)
	}
	return err
}

// until queries the power state until wanted returns true. The result is the last known state, or "". A BMC that
// shares a network port with the machine does not answer for some seconds while the power changes. Then until logs in
// again.
func (s *session) until(ctx context.Context, wanted func(power string) bool) (last string, _ error) {
	start := time.Now()
	for pause := firstPause; ; pause = min(2*pause, maxPause) {
		power, err := s.power(ctx)
		if err == nil {
			if last = power; wanted(power) {
				return power, nil
			}
		} else if err := s.redial(ctx); err != nil && !errors.Is(err, ErrNoAnswer) {
			return last, err
		}
		if sleep.For(ctx, pause) != nil {
			break
		}
	}
	switch took := time.Since(start).Round(time.Second / 10); {
	case errors.Is(ctx.Err(), context.Canceled):
		return last, interrupted(ctx)
	case last == "":
		return last, s.unknown(fmt.Errorf("%w: no answer from %s for %s", ErrNoAnswer, s.addr(), took))
	default:
		return last, fmt.Errorf("%s accepted %q, but after %s the machine is still %s: look at its console, or ask for its status later",
			s.addr(), s.op, took, last)
	}
}
