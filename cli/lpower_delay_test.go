package cli

import (
	"bytes"
	"context"
	"strings"
	"testing"
	"time"
)

func TestPowerDelay(t *testing.T) {
	one, two := startPowerHead(t)
	for line, want := range map[string]string{"on --delay=-1s": "-1s is negative", "off --delay 1s": "off starts no machine"} {
		if code, _, stderr := invoke(t, strings.Fields("lpower node001 "+line)...); code != exitUsage || !strings.Contains(stderr, want) {
			t.Errorf("%s: exit code %d\n%s", line, code, stderr)
		}
	}
	if code, _, stderr := invoke(t, "lpower", "node001,nosuch", "on", "--delay", "1h"); code != exitBad || one.Power() {
		t.Errorf("an unknown node: exit code %d\n%s", code, stderr)
	}
	if code, stdout, _ := invoke(t, "lpower", "%compute", "on", "--delay", "1h", "--dry-run"); code != exitOK || strings.Count(stdout, "would ask") != 3 {
		t.Errorf("dry run: exit code %d\n%s", code, stdout)
	}

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var stderr bytes.Buffer
	root := Power()
	root.SetOut(interrupter(cancel))
	root.SetErr(&stderr)
	code := Run(ctx, root, []string{"%compute", "on", "--delay", "1h"})
	if code != exitInterrupted || !strings.Contains(stderr.String(), "not switched: node[002-003]") || strings.Contains(stderr.String(), "Error") {
		t.Errorf("Ctrl-C: exit code %d\n%s", code, &stderr)
	}
	if !one.Power() || two.Power() {
		t.Errorf("after Ctrl-C, the BMCs have got %q and %q", one.Calls(), two.Calls())
	}

	begin := time.Now()
	code, stdout, errs := invoke(t, "lpower", "node002,bare1,node001", "on", "--delay", "2s", "--timeout", "1m")
	if code != exitRefused || stdout != "node002: on\nnode001: on\n" || !strings.Contains(errs, "1 of 3 nodes failed") {
		t.Errorf("exit code %d\n%s%s", code, stdout, errs)
	}
	if took := time.Since(begin); took < 2*time.Second {
		t.Errorf("two nodes have started within %v", took)
	}
}

// interrupter presses Ctrl-C at the first output.
type interrupter context.CancelFunc

func (i interrupter) Write(p []byte) (int, error) {
	i()
	return len(p), nil
}
