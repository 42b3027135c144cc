package filesync

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/internal/plural"
	"github.com/clustervision/luna/plan/nodefiles"
)

// This file tests whether a node works after a change.

// checkAttempts gives restarted services some seconds to pass the check of their group.
const checkAttempts = 5

// Units is the state of the systemd units of a node.
type Units struct {
	Failed     []string // nil if the node has no systemd
	Restarting []string // after a failure
	IsStarting bool     // the system as a whole
}

// Troubled returns the units that have failed, with those that systemd restarts. It is nil if the node has no systemd.
func (u Units) Troubled() []string { return append(slices.Clone(u.Failed), u.Restarting...) }

// newlyTroubled returns the units that were not troubled before, or nil. before is nil if it is unknown.
func newlyTroubled(units, before []string) []string {
	return lists.Filter(units, func(unit string) bool { return before != nil && !slices.Contains(before, unit) })
}

// NewFailures describes the newly troubled units, or returns "".
func NewFailures(units, before []string) string {
	failed := newlyTroubled(units, before)
	if failed == nil {
		return ""
	}
	return plural.Form(len(failed), "the unit "+failed[0]+" has failed", "the units "+plural.List(failed)+" have failed")
}

// settle gives a restarted service the time to crash. Between two restarts, it would look well.
func (s *shell) settle() {
	if s.unitsBefore() != nil {
		time.Sleep(2 * time.Second)
	}
}

func (s *shell) units() (u Units) {
	output, err := s.call("units")
	if err != nil {
		return u
	}
	u.Failed = []string{}
	for line := range strings.Lines(string(output)) {
		switch state, unit, _ := strings.Cut(strings.TrimSpace(line), " "); state {
		case "failed":
			u.Failed = append(u.Failed, unit)
		case "auto-restart":
			u.Restarting = append(u.Restarting, unit)
		case "starting":
			u.IsStarting = true
		}
	}
	return u
}

// CheckFailed begins the text about a node that has not passed the check of its group.
const CheckFailed = "the check of the group has failed"

// examine runs the check of a group, which may be "", and after a change looks at the units too. It returns a failure, or "".
func (s *shell) examine(check string, hasChanged bool) (failure string, _ error) {
	attempts := 1
	if hasChanged {
		failure, attempts = NewFailures(s.units().Troubled(), s.unitsBefore()), checkAttempts
	}
	for ; failure == "" && check != ""; attempts-- {
		output, err := s.reload(check)
		switch {
		case err == nil:
			return "", nil
		case errors.Is(err, nodefiles.ErrLost):
			return "", fmt.Errorf("check of the group: %w", err)
		case attempts <= 1:
			return strings.TrimSuffix(fmt.Sprintf("%s: %v: %s", CheckFailed, err, output), ": "), nil
		}
		time.Sleep(time.Second)
	}
	return failure, nil
}
