package script

import (
	_ "embed"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/clustervision/luna/plan/problem"
)

// failuresBash makes bash record the failed commands of a script in the file SCRIPT.failed. For a script that runs in
// another shell only the exit status is known.
//
//go:embed failures.bash
var failuresBash string

// maxFailures is the maximum of reported failures per script.
const maxFailures = 10

// MaxProblem is the maximum length in bytes of a reported command or error.
const MaxProblem = 200

// failure is a failed command of a script.
type failure struct {
	level   int    // number of shells above the shell of the command
	depth   int    // number of active functions in the shell
	status  string // exit status
	place   string // "line 3", with the file name if the command is in another file
	command string
}

// program matches the first word of a command: the name of a program, or a variable with the character '='.
var program = regexp.MustCompile(`^[\w./+-]+=?`)

// String returns a description without the arguments of the command, because the arguments may contain passwords, and all readers
// can see the description.
func (f failure) String() string {
	text := f.place + ": "
	if name := program.FindString(f.command); name != "" {
		text += name + ": "
	}
	return text + "exit " + f.status
}

// repeats reports whether f has the same cause as an earlier failure. bash reports a command in a loop several
// times, and repeats a failed command for each function that ends with the command.
func (f failure) repeats(earlier failure) bool {
	return f.String() == earlier.String() ||
		f.level == earlier.level && f.depth < earlier.depth && f.command == earlier.command && f.status == earlier.status
}

// readFailures reads the failed commands recorded by failures.bash.
func readFailures(script string) []failure {
	text, err := os.ReadFile(script + ".failed")
	if err != nil {
		return nil // the script did not run in bash
	}
	var all []failure
	// open is true if the last failure is also the exit status of its shell. The failure counts only if the
	// shell above fails with the same status. Otherwise the shell was used as a condition.
	open := false
	for line := range strings.Lines(string(text)) {
		field := strings.SplitN(strings.TrimSuffix(line, "\n"), "\t", 7)
		n := len(all)
		switch {
		case field[0] == "exit" && len(field) == 3:
			open = open || n > 0 && strconv.Itoa(all[n-1].level) == field[1] && all[n-1].status == field[2]
		case field[0] == "failed" && len(field) == 7:
			f := failure{status: field[2], place: "line " + field[5], command: Shorten(field[6], MaxProblem)}
			f.level, _ = strconv.Atoi(field[1])
			f.depth, _ = strconv.Atoi(field[3])
			if field[4] != script {
				f.place = field[4] + ": " + f.place
			}
			if open && (f.level >= all[n-1].level || f.status != all[n-1].status) {
				all = all[:n-1]
			}
			open = false
			if !slices.ContainsFunc(all, f.repeats) {
				all = append(all, f)
			}
		}
	}
	if open {
		all = all[:len(all)-1]
	}
	return all
}

// problems describes the failed commands of a script for the reports.
func problems(script string, failed []failure) []problem.Problem {
	var all []problem.Problem
	for i, f := range failed {
		if i == maxFailures {
			return append(all, problem.OfMoreCommands(script, len(failed)-i))
		}
		all = append(all, problem.OfCommand(script, program.FindString(f.command), script+": "+f.String()))
	}
	return all
}

// Shorten truncates a text to n bytes.
func Shorten(s string, n int) string {
	if len(s) > n {
		s = s[:n-3] + "..."
	}
	return strings.ToValidUTF8(s, "?")
}
