package main

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/clustervision/luna/internal/soak"
)

func TestReport(t *testing.T) {
	event := func(action, test, output string) string {
		return fmt.Sprintf(`{"Action": %q, "Package": "%sfsm", "Test": %q, "Output": %q}`+"\n", action, module, test, output)
	}
	test := func(name, end string) string { return event("output", name, "reason\n") + event(end, name, "") }
	skip := func(name, reason string) string {
		return event("output", name, "    a_test.go:5: step\n    a_test.go:7: "+reason+"\n--- SKIP: "+name+"\n") + event("skip", name, "")
	}
	passed := test("TestB", "pass")
	raced := event("output", "TestB", "WARNING: DATA RACE\n") + passed
	const oneSkipped, nothing = "1 passed, 0 failed, 1 skipped\n", "0 passed, 0 failed, 0 skipped\n"
	for name, c := range map[string]struct{ events, output, failure string }{
		"success":         {passed + event("output", "", "PASS\n") + event("output", "", "ok\n"), "ok\n1 passed, 0 failed, 0 skipped\n", "<nil>"},
		"no test files":   {passed + event("skip", "", ""), "1 passed, 0 failed, 0 skipped\n", "<nil>"},
		"no test":         {event("pass", "", ""), nothing, "no test has run"},
		"soak":            {passed + skip("TestA", soak.Skipped+"slow"), "skip\tfsm TestA: only in make soak: slow\n" + oneSkipped, "<nil>"},
		"expected skip":   {passed + skip("TestLong", "no flag"), "skip\tfsm TestLong: no flag\n" + oneSkipped, "<nil>"},
		"unexpected skip": {passed + skip("TestA", "needs root"), "skip\tfsm TestA: needs root\n" + oneSkipped, "fsm TestA was skipped: needs root"},
		"skipped subtest": {passed + test("TestLong/a", "skip"), "skip\tfsm TestLong/a: no reason\n" + oneSkipped, "fsm TestLong/a was skipped"},
		"failure":         {test("TestA", "fail"), "reason\n0 passed, 1 failed, 0 skipped\n", "FAIL: fsm TestA"},
		"data race":       {raced + test("TestA", "fail"), "WARNING: DATA RACE\nreason\nreason\n1 passed, 1 failed, 0 skipped\n", "FAIL: fsm TestA"},
		"timeout":         {event("output", "TestA", "panic\n") + event("fail", "", ""), "panic\n" + nothing, "FAIL: fsm"},
		"compiler error":  {event("build-output", "", "syntax\n") + event("fail", "", ""), "syntax\n" + nothing, "FAIL: fsm"},
		"no JSON":         {"ok", nothing, "go test -json"},
	} {
		var out strings.Builder
		err := report(strings.NewReader(c.events), &out, io.Discard, "# comment\nfsm TestLong\n")
		if out.String() != c.output || !strings.Contains(fmt.Sprint(err), c.failure) {
			t.Errorf("%s: output %q, error %v, want %q and %s", name, &out, err, c.output, c.failure)
		}
	}
}

func TestLastMessages(t *testing.T) {
	const reason = "\n    a_test.go:7: got:\n        one"
	output := "=== RUN   TestA\n" + strings.Repeat("    a_test.go:5: step\n", 20) + reason[1:] +
		"\n    labtest.go:33: end of h1-agent.log:\n        level=INFO\n--- FAIL: TestA (1s)\n"
	if got, want := lastMessages([]byte(output)), strings.Repeat("\n    a_test.go:5: step", 10)+reason; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
