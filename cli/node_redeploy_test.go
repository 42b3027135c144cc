package cli

import (
	"regexp"
	"strings"
	"testing"
)

func TestRedeployTimeout(t *testing.T) {
	_, help, _ := runLuna(t, "node", "redeploy", "--help")
	if lines := regexp.MustCompile(`--timeout duration.*`).FindAllString(help, -1); len(lines) != 1 || !strings.Contains(lines[0], "each boot") || !strings.Contains(help, "(default 15m0s)") {
		t.Errorf("the help describes the timeout as %q", lines)
	}
	code, _, stderr := runLuna(t, "--server", populatedHead(t), "node", "redeploy", "node001", "--timeout=-1s")
	if code != 2 || !strings.Contains(stderr, "-1s is not a valid timeout") {
		t.Errorf("negative timeout: exit status %d: %s", code, stderr)
	}
}

func TestShutdownTimeout(t *testing.T) {
	for _, command := range [][]string{{"redeploy", "node001"}, {"slurm-reboot"}} {
		args := append([]string{"--server", populatedHead(t), "node"}, command...)
		code, _, stderr := runLuna(t, append(args, "--shutdown-timeout", "0")...)
		if code != 2 || !strings.Contains(stderr, "0s is too short for a shutdown") {
			t.Errorf("%s: exit status %d: %s", command[0], code, stderr)
		}
	}
}
