package boottest

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/diagnosis"
	"github.com/clustervision/luna/internal/released"
	"github.com/clustervision/luna/node/state"
)

// shownLines limits the output of a check.
const shownLines = 8

// Regular expressions for the lines of the console.
const (
	// fatal ends a boot.
	fatal = `Kernel panic - not syncing|(You are in|Entering) (emergency|rescue) mode|Started (emergency|rescue)\.service|Freezing execution|` +
		released.CannotBoot + `|System halted|bad shim (lock )?signature|Verification failed: \(0x|No bootable (device|option)|UEFI Interactive Shell|Minimal BASH-like line editing`
	startEnded = `systemd\[1\]: Startup finished in`
	// decisive lines can explain a missing login. The rules for scripts would mistake other errors of services for the cause.
	decisive = fatal + `|(init|systemd|sshd)\S*: error while loading|sshd_config|Failed to mount|Timed out waiting for device|Out of memory: Killed`
	// aboutLogin has the errors of the programs that a login needs.
	aboutLogin = `\b(sshd[\w-]*|mount|ifup)\[\d+\]: |Failed to start|Failed at step|Configuring with /|ordering cycle`
)

// timestamp begins the lines of the kernel and the journal.
var timestamp = regexp.MustCompile(`^.*?\[ *\d+\.\d+\] `)

// matching returns the different lines that match a regular expression, without their timestamps.
func matching(lines []string, pattern string) (found []string) {
	wanted := regexp.MustCompile(pattern)
	seen := map[string]bool{}
	for _, line := range lines {
		if !wanted.MatchString(line) {
			continue
		}
		line = timestamp.ReplaceAllString(line, "")
		if key := processID.ReplaceAllString(line, ""); !seen[key] {
			seen[key] = true
			found = append(found, line)
		}
	}
	return found
}

var processID = regexp.MustCompile(`\[\d+\]| port \d+`)

func lastLines(lines []string) []string { return lines[max(0, len(lines)-shownLines):] }

// jobLine matches the start and the end of a job. Before version 252, systemd prints only the description of the unit.
var jobLine = regexp.MustCompile(`systemd\[1\]: (Starting|Mounting|Started|Finished|Mounted|Stopped|Listening on|Failed to start|Failed to mount) (.*?)\.*$`)

// unfinished returns a clause with the units that have not finished their start, or "".
func unfinished(lines []string) string {
	var units []string
	for _, line := range lines {
		if strings.Contains(line, "Switching root") {
			units = nil
		}
		if m := jobLine.FindStringSubmatch(line); m != nil {
			unit, _, _ := strings.Cut(m[2], " - ")
			units = slices.DeleteFunc(units, func(u string) bool { return u == unit })
			if m[1] == "Starting" || m[1] == "Mounting" {
				units = append(units, unit)
			}
		}
	}
	if len(units) == 0 {
		return ""
	}
	return "; the console shows no end of " + strings.Join(lastLines(units), ", ")
}

const restarted = "the machine has restarted by itself"

// vagueRules guess from the silence of a node. The test has seen more.
var vagueRules = []string{"booting", "unexplained", "never-up", "disk-silent", "no-connection", "boot-not-begun", "installer-stopped", "stopped-answering", "failed-command", "failed-setup"}

// explain returns a failed check with the cause by the rules of luna why, or else with the observed reason.
func (r *run) explain(ctx context.Context, name, reason string) api.TestCheck {
	ctx = context.WithoutCancel(ctx)
	r.readConsole()
	c := failed(name, reason)
	c.Output = lastLines(r.lines)
	if reason == restarted { // the rules would explain the new boot, which has just begun
		c.Output = lastLines(matching(r.lines, timestamp.String()))
		return c
	}
	s := r.status()
	facts := diagnosis.Facts{
		IsTest: true,
		Now:    time.Now().Add(installTimeout), Inventory: r.head.view(), Selected: []string{r.Node}, // later, because the rules wait for slow nodes
		States:  []state.NodeState{{Name: r.Node, State: state.Stalled, Stage: s.Stage}},
		Console: map[string][]string{r.Node: matching(r.lines, decisive)},
	}
	facts.Events, _ = r.head.Events(ctx, api.EventQuery{}) // after an error, fewer rules apply
	if lines := matching(r.lines, decisive+"|"+aboutLogin); s.FinishedBoots > 0 && lines != nil {
		c.Output = lastLines(lines)
	}
	if s.Failed {
		facts.States[0].State = state.Failed
		c.Output = lastLines(strings.Split(strings.TrimSpace(s.Message), "\n"))
	}
	for _, f := range diagnosis.Explain(facts) {
		if len(f.Nodes) == 0 || slices.Contains(vagueRules, f.Rule) {
			continue
		}
		c.Rule, c.Detail, c.Remedies = f.Rule, f.Cause, f.Remedies
		if f.Rule == "memory" || f.Rule == "killed" {
			c.Remedies = []api.Remedy{{Command: "--memory MIB", Effect: "give the machine more memory"}}
		}
		break
	}
	return c
}
