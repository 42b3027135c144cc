package sandbox

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"

	"golang.org/x/sys/unix"
)

// Start starts a command with normal CPU priority and normal OOM score. The agent runs with a higher priority and a lower
// OOM score. A child such as dracut must not inherit them, because it could delay the heartbeats of the agent.
func Start(cmd *exec.Cmd) error {
	if err := cmd.Start(); err != nil {
		return err
	}
	const niceZero = 20 // getpriority(2) returns 20 minus the nice value
	if p, err := unix.Getpriority(unix.PRIO_PROCESS, 0); err == nil && p > niceZero {
		_ = unix.Setpriority(unix.PRIO_PROCESS, cmd.Process.Pid, 0) // allowed for any user
	}
	if score, err := os.ReadFile("/proc/self/oom_score_adj"); err == nil && bytes.HasPrefix(score, []byte("-")) {
		_ = os.WriteFile(fmt.Sprintf("/proc/%d/oom_score_adj", cmd.Process.Pid), []byte("0"), 0)
	}
	return nil
}
