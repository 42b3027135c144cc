package main

import (
	"fmt"
	"io"
	"strings"
	"testing"
)

func TestReport(t *testing.T) {
	event := func(action, test, output string) string {
		return fmt.Sprintf(`{"Action": %q, "Package": "%sfsm", "Test": %q, "Output": %q}`+"\n", action, module, test, output)
	}
	test := func(name, end string) string { return event("output", name, "reason\n") + event(end, name, "") }
	for name, c := range map[string]struct{ events, output, failure string }{
		"success":         {test("TestA", "pass") + event("output", "", "PASS\n") + event("output", "", "ok\n"), "ok\n", "<nil>"},
		"no test files":   {event("skip", "", ""), "", "<nil>"},
		"expected skip":   {test("TestLong", "skip"), "", "<nil>"},
		"unexpected skip": {test("TestA", "skip"), "reason\n", "fsm TestA was skipped"},
		"skipped subtest": {test("TestLong/a", "skip"), "reason\n", "fsm TestLong/a was skipped"},
		"failure":         {test("TestA", "fail"), "reason\n", "FAIL: fsm TestA"},
		"timeout":         {event("output", "TestA", "panic\n") + event("fail", "", ""), "panic\n", "FAIL: fsm"},
		"compiler error":  {event("build-output", "", "syntax\n") + event("fail", "", ""), "syntax\n", "FAIL: fsm"},
		"no JSON":         {"ok", "", "go test -json"},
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
