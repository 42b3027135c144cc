package bmc

import (
	"context"
	"errors"
	"time"
)

// The operations that return a [Reading].
const (
	ReadBIOS   Op = "bios"   // needs Redfish
	ReadLog    Op = "log"    // prefers Redfish, whose events have better texts
	ReadHealth Op = "health" // needs Redfish
)

// maxEvents is the number of events of [ReadLog].
const maxEvents = 20

// Reading has data that Luna reads only on demand.
type Reading struct {
	// BIOS has the settings of [ReadBIOS], without passwords.
	BIOS map[string]string
	// Health is the result of [ReadHealth]: see [Facts].
	Health string
	// Events has the newest events of [ReadLog], the oldest first. [ReadHealth] returns at most one event, for a critical health.
	Events []Event
}

// Event is an entry in the log of a BMC.
type Event struct {
	ID       string
	Time     time.Time // by the clock of the BMC; zero if unknown
	Severity string    // OK, Warning or Critical; "" if unknown
	Message  string
}

// Reads reports whether the operation returns [Facts] or a [Reading].
func (op Op) Reads() bool {
	return op == Inspect || op == ListPorts || op == ReadBIOS || op == ReadLog || op == ReadHealth
}

func read(ctx context.Context, t Target, op Op, c connection) (Result, error) {
	if r, ok := c.controller.(*redfish); ok {
		return r.read(ctx)
	}
	var result Result
	r, err := besideIPMI(ctx, t, op, c)
	if err == nil {
		defer r.close()
		result, err = r.read(ctx)
	}
	if s, ok := c.controller.(*session); ok && op == ReadLog && (r == nil || errors.Is(err, errNoLog)) {
		result.Reading = &Reading{}
		result.Reading.Events, err = s.events(ctx)
	}
	return result, err
}

func (r *redfish) read(ctx context.Context) (Result, error) {
	system, err := r.system(ctx)
	if err != nil {
		return Result{}, err
	}
	var reading Reading
	switch r.op {
	case ReadBIOS:
		reading.BIOS, err = r.bios(ctx, system)
	case ReadLog:
		reading.Events, err = r.events(ctx, system)
	default:
		reading, err = r.health(ctx, system)
	}
	if err != nil {
		return Result{}, err
	}
	return Result{Reading: &reading}, nil
}

// tail returns the last n elements.
func tail[T any](all []T, n int) []T { return all[max(0, len(all)-n):] }
