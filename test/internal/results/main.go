// Command results reads the output of `go test -json`, and prints what `go test` prints without -json. The command fails if a
// test was skipped that is not in skips.txt, because a missing program or privilege must not look like a success.
package main

import (
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
)

//go:embed skips.txt
var expectedSkips string

const module = "github.com/clustervision/luna/"

func main() {
	if err := report(os.Stdin, os.Stdout, expectedSkips); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// report prints the result of each package, and the output of each test that fails, does not end, or is skipped unexpectedly.
// expected has a line "PACKAGE TEST" for each test that may be skipped.
func report(events io.Reader, out io.Writer, expected string) (failures error) {
	maySkip := strings.Split(expected, "\n")
	running := map[string][]byte{} // output by "PACKAGE TEST"
	defer func() {
		for _, name := range slices.Sorted(maps.Keys(running)) {
			fmt.Fprintf(out, "%s", running[name])
		}
	}()
	for in := json.NewDecoder(events); in.More(); {
		var e struct{ Action, Package, Test, Output string }
		if err := in.Decode(&e); err != nil {
			return errors.Join(failures, fmt.Errorf("read the output of go test -json: %w", err))
		}
		name := strings.TrimPrefix(e.Package, module) + " " + e.Test
		switch {
		case e.Action == "fail":
			failures = errors.Join(failures, fmt.Errorf("FAIL: %s%s", name, lastMessages(running[name])))
		case e.Test == "":
			fmt.Fprint(out, strings.TrimPrefix(e.Output, "PASS\n"))
		case e.Action == "skip" && !slices.Contains(maySkip, name):
			failures = errors.Join(failures, fmt.Errorf("FAIL: %s was skipped: remove the cause, or add the test to test/internal/results/skips.txt", name))
		case e.Action == "skip", e.Action == "pass":
			running[name] = nil
		default:
			running[name] = append(running[name], e.Output...)
			continue
		}
		fmt.Fprintf(out, "%s", running[name])
		delete(running, name)
	}
	return failures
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
