// Command results reads the output of `go test -json`, and prints what `go test` prints without -json. The command fails if a
// test was skipped that is not in skips.txt, because a missing program or privilege must not look like a success.
// With -soak, the list is skips-soak.txt, and the command prints the output of all tests at once.
package main

import (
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
)

//go:embed skips.txt
var expectedSkips string

//go:embed skips-soak.txt
var soakSkips string

const module = "github.com/clustervision/luna/"

func main() {
	soak := flag.Bool("soak", false, "print all output, and accept only the skips of skips-soak.txt")
	flag.Parse()
	expected, brief, verbose := expectedSkips, io.Writer(os.Stdout), io.Discard
	if *soak {
		expected, brief, verbose = soakSkips, io.Discard, os.Stdout
	}
	if err := report(os.Stdin, brief, verbose, expected); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// report prints the result of each package, and the output of each test that fails, does not end, or is skipped unexpectedly.
// expected has a line "PACKAGE TEST" for each test that may be skipped. verbose gets all output without a delay.
func report(events io.Reader, out, verbose io.Writer, expected string) (failures error) {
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
		fmt.Fprint(verbose, e.Output)
		name := strings.TrimPrefix(e.Package, module) + " " + e.Test
		switch {
		case e.Action == "fail":
			failures = errors.Join(failures, fmt.Errorf("FAIL: %s%s", name, lastMessages(running[name])))
		case e.Test == "":
			fmt.Fprint(out, strings.TrimPrefix(e.Output, "PASS\n"))
		case e.Action == "skip" && !slices.Contains(maySkip, name):
			failures = errors.Join(failures, fmt.Errorf("FAIL: %s was skipped: remove the cause, or add the test to a list in test/internal/results", name))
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
