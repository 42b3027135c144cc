package bmc

import (
	"context"
	"errors"
	"fmt"
	"strings"
)

// Shutdown asks the operating system to switch the machine off. [Do] does not wait for the effect, because a shutdown can take longer
// than a session lasts. The result is verified only if the machine is already off.
const Shutdown Op = "shutdown"

// softOffAttempts limits the requests without an answer.
const softOffAttempts = 3

// shutdown reads the power state before each request. A BMC can execute the request with the power button, which would switch on a
// machine that is off.
func (s *session) shutdown(ctx context.Context) (Result, error) {
	for attempt := 1; ; attempt++ {
		power, err := s.until(ctx, func(string) bool { return true })
		if err != nil || power == string(Off) {
			return Result{Power: power, Verified: err == nil}, err
		}
		err = s.command(ctx)
		if !errors.Is(err, ErrNoAnswer) || attempt == softOffAttempts {
			return Result{Power: power}, s.unknown(err)
		}
	}
}

func (r *redfish) shutdown(ctx context.Context) (Result, error) {
	system, err := r.system(ctx)
	if err != nil {
		return Result{}, err
	}
	power, err := r.powerOf(system)
	if err != nil || power == string(Off) {
		return Result{Power: power, Verified: err == nil}, err
	}
	if strings.EqualFold(system.PowerState, "PoweringOff") {
		return Result{Power: power}, nil
	}
	_, err = r.command(ctx, system, Shutdown)
	_, isRefused := errors.AsType[*failure](err)
	if err == nil || errors.Is(err, errUnknown) && !isRefused { // a task can last as long as the shutdown
		return Result{Power: power}, nil
	}
	if power, _ := r.power(ctx); power == string(Off) { // an earlier shutdown has just ended
		return Result{Power: power, Verified: true}, nil
	}
	return Result{Power: power}, fmt.Errorf("%w; run poweroff on the machine instead", err)
}
