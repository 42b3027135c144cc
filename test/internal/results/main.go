// Command results reads the output of `go test -json`, and prints what `go test` prints without -json, each skipped test
// with its reason, and the totals. A missing program or privilege must not look like a success. So the command fails if no test
// has passed, or if a skipped test neither belongs to the soak nor is in skips.txt.
package main

import (
	"bytes"
	_ "embed"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/clustervision/luna/internal/soak"
)

//go:embed skips.txt
var expectedSkips string

const module = "github.com/clustervision/luna/"

// raceWarning begins a report of the race detector. go test adds the report to the output of the test that has printed last.
// Among parallel tests, this can be one that passes.
const raceWarning = "WARNING: DATA RACE"

func main() {
	all := flag.Bool("v", false, "print the output of all tests at once")
	flag.Parse()
	brief, verbose := io.Writer(os.Stdout), io.Discard
	if *all {
		brief, verbose = io.Discard, os.Stdout
	}
	if err := report(os.Stdin, brief, verbose, expectedSkips); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// report prints the result of each package, the reason of each skip, and the output of each test that fails, does not end,
// or has a report of the race detector.
// expected has a line "PACKAGE TEST" for each test outside the soak that may be skipped. verbose gets all output without a delay.
func report(events io.Reader, out, verbose io.Writer, expected string) (failures error) {
	maySkip := strings.Split(expected, "\n")
	running := map[string][]byte{} // output by "PACKAGE TEST"
	tests := map[string]int{}      // by action
	for in := json.NewDecoder(events); in.More(); {
		var e struct{ Action, Package, Test, Output string }
		if err := in.Decode(&e); err != nil {
			failures = errors.Join(failures, fmt.Errorf("read the output of go test -json: %w", err))
			break
		}
		fmt.Fprint(verbose, e.Output)
		name := strings.TrimPrefix(e.Package, module) + " " + e.Test
		if e.Test != "" {
			tests[e.Action]++
		}
		switch {
		case e.Action == "fail":
			fmt.Fprintf(out, "%s", running[name])
			failures = errors.Join(failures, fmt.Errorf("FAIL: %s%s", name, lastMessages(running[name])))
		case e.Test == "":
			fmt.Fprint(out, strings.TrimPrefix(e.Output, "PASS\n"))
		case e.Action == "skip":
			reason := skipReason(running[name])
			fmt.Fprintf(out, "skip\t%s: %s\n", name, reason)
			if !strings.HasPrefix(reason, soak.Skipped) && !slices.Contains(maySkip, name) {
				failures = errors.Join(failures, fmt.Errorf("FAIL: %s was skipped: %s: remove the cause, or use soak.Only", name, reason))
			}
		case e.Action != "pass":
			running[name] = append(running[name], e.Output...)
			continue
		case bytes.Contains(running[name], []byte(raceWarning)):
			fmt.Fprintf(out, "%s", running[name])
		}
		delete(running, name)
	}
	for _, name := range slices.Sorted(maps.Keys(running)) {
		fmt.Fprintf(out, "%s", running[name])
	}
	fmt.Fprintf(out, "%d passed, %d failed, %d skipped\n", tests["pass"], tests["fail"], tests["skip"])
	if failures == nil && tests["pass"] == 0 {
		return errors.New("FAIL: no test has run")
	}
	return failures
}

// message matches the first line of a message of a test.
var message = regexp.MustCompile(`(?m)^ +\S+\.go:\d+: (.*)`)

// skipReason returns the last message in the output of a skipped test.
func skipReason(output []byte) string {
	messages := message.FindAllSubmatch(output, -1)
	if messages == nil {
		return "no reason"
	}
	return string(messages[len(messages)-1][1])
}

// labLogs matches the logs that package labtest prints after the messages of a failed test.
var labLogs = regexp.MustCompile(`(?ms)^ +labtest\.go:\d+: end of .*`)

// lastMessages returns the last lines that a test has printed itself, each after a line break. So the summary has the reason of
// a failure, also if a CI shows only the end of the output.
func lastMessages(output []byte) string {
	const keptLines = 12
	var lines []string
	for line := range strings.Lines(labLogs.ReplaceAllString(string(output), "")) {
		if strings.HasPrefix(line, " ") {
			lines = append(lines, "\n"+strings.TrimSuffix(line, "\n"))
		}
	}
	return strings.Join(lines[max(0, len(lines)-keptLines):], "")
}
