package sandbox

import (
	"bytes"
	"os"
	"os/exec"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"
)

// A child of a process with high priority has normal priority.
func TestStartResetsPriority(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can raise the priority")
	}
	runtime.LockOSThread() // in Linux each thread has its own nice value; this thread ends with the test
	if err := unix.Setpriority(unix.PRIO_PROCESS, 0, -5); err != nil {
		t.Fatal(err)
	}
	before, err := os.ReadFile("/proc/self/oom_score_adj")
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile("/proc/self/oom_score_adj", []byte("-100"), 0); err != nil {
		t.Logf("this container does not allow a lower OOM score: %v", err)
	}
	t.Cleanup(func() { _ = os.WriteFile("/proc/self/oom_score_adj", before, 0) })

	var out bytes.Buffer
	cmd := exec.CommandContext(t.Context(), "sh", "-c", "read -r go; nice; cat /proc/self/oom_score_adj")
	cmd.Stdout = &out
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := Start(cmd); err != nil {
		t.Fatal(err)
	}
	if _, err := in.Write([]byte("\n")); err != nil {
		t.Fatal(err)
	}
	if err := cmd.Wait(); err != nil || out.String() != "0\n0\n" {
		t.Errorf("nice and adjustment are %q, %v, want 0 and 0", out.String(), err)
	}
}
