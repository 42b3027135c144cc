package boottest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/plan/problem"
)

func TestUnits(t *testing.T) {
	const online = "After=basic.target network-online.target"
	for _, c := range []struct{ name, properties, journal, want string }{
		{"own.service", "", "something is wrong", api.TestFailed},
		{"own.service", "", "curl: (6) Could not resolve host: server", api.TestWarning},
		{"own.service", "", "cat: /dev/nvidia0: No such file or directory", api.TestWarning},
		{"own.service", "", "cat: /etc/own.conf: No such file or directory", api.TestFailed},
		{"own.service", online + "\nExecMainCode=1\nExecMainStatus=203", "", api.TestFailed},
		{"own.service", "ActiveState=activating\nSubState=auto-restart\nResult=exit-code", "", api.TestFailed},
		{"own.service", online, "own.service: Main process exited, code=exited, status=7/NOTRUNNING", api.TestWarning},
		{"own.service", online + "\nExecMainCode=2\nExecMainStatus=11", "", api.TestFailed},
		{"own.service", online + "\nResult=resources", "", api.TestFailed},
		{"own.service", "", "sh: 1: cannot create /sys/class/net/ib0/mode: Directory nonexistent", api.TestWarning},
		{"own.service", "", "NVIDIA-SMI has failed because it couldn't communicate with the NVIDIA driver.", api.TestWarning},
		{"own.service", "", "own.service: Failed at step CPUAFFINITY spawning /bin/true\nstatus=215/CPUAFFINITY", api.TestWarning},
		{"munge.service", online, "munged: Error: Keyfile is insecure", api.TestFailed},
		{"home.mount", online, "mount.nfs: an incorrect mount option was specified", api.TestFailed},
		{"own.service", "ActiveState=active\nNRestarts=3\n@@ exits own.service\nUNIT_RESULT=exit-code", "", api.TestFailed},
		{"poll.service", "ActiveState=activating\nSubState=auto-restart\nResult=success\nNRestarts=3", "", api.TestOK},
		{"timer.service", "ActiveState=activating\nSubState=start", "", api.TestOK},
		{"gpu-check.service", "", "status=127/n/a", api.TestWarning},
		{"slurmd.service", "", "fatal: Unable to determine this slurmd's NodeName", api.TestWarning},
		{"slurmd.service", "", "error: Parse error in file /etc/slurm/slurm.conf line 3", api.TestFailed},
		{"home.mount", online, "home.mount: Mounting timed out. Terminating.", api.TestWarning},
		{"home.mount", online + "\n@@ wanted mounts\nhome.mount nfs server:/home", "NFS: mount program didn't pass remote address", api.TestFailed},
		{"systemd-modules-load.service", "", "Failed to insert module 'nvidia': No such device", api.TestWarning},
		{"nvidia-load.service", "", "could not insert 'nvidia': Key was rejected by service", api.TestFailed},
	} {
		f := parseFacts(fmt.Sprintf("@@ state\ndegraded\n@@ units\n%[1]s\n@@ unit %[1]s\nLoadState=loaded\nActiveState=failed\n%s\n@@ journal %[1]s\n%[3]s\n", c.name, c.properties, c.journal))
		if got := unitChecks(f, nil, []string{"gpu-*"}); len(got) != 1 || got[0].Result != c.want {
			t.Errorf("%+v gives %+v", c, got)
		}
	}
}

func TestChecksThatCannotFail(t *testing.T) {
	for _, got := range [][]api.TestCheck{rootChecks(plan.RootScript, "ext4"), fstabChecks(parseFacts("@@ findmnt\n@@ fstab\nsh: findmnt: not found\n"))} {
		if len(got) != 1 || got[0].Result != api.TestWarning || !strings.HasPrefix(got[0].Detail, "not checked") {
			t.Errorf("the checks are %+v", got)
		}
	}
	broken := parseFacts("@@ findmnt\n/bin/findmnt\n@@ fstab\nfindmnt: /etc/fstab: parse error at line 3\n")
	for _, got := range [][]api.TestCheck{rootChecks(plan.RootCompressed, "tmpfs"), fstabChecks(broken)} {
		if len(got) != 1 || got[0].Result != api.TestFailed {
			t.Errorf("the checks are %+v", got)
		}
	}
}

func TestMissingOptions(t *testing.T) {
	if got := missingOptions(`a="b c" pci=A;B quiet`, `BOOT_IMAGE=/k "a=b c" pci=A quiet`); got != "pci=A;B" {
		t.Errorf("the missing options are %q", got)
	}
}

func TestFailedCommandsOfScripts(t *testing.T) {
	got := installationChecks(
		[]problem.Problem{problem.OfCommand("postscript", "cp", "cp has failed"), problem.OfCommand("postscript", "curl", "curl has failed")},
		[]string{"cp: cannot stat '/missing'", "curl: (6) Could not resolve host: server"})
	if got[0].Result != api.TestFailed || fmt.Sprint(got[0].Output) != "[cp: cannot stat '/missing']" || got[1].Result != api.TestWarning {
		t.Errorf("the checks are %+v", got)
	}
	if !strings.HasPrefix(got[1].Detail, "not checked") {
		t.Errorf("a command without its server gives %+v", got[1])
	}
}

// TestInstallationHasTheRuleOfCanaries: only a command has the excuse of a missing server.
func TestInstallationHasTheRuleOfCanaries(t *testing.T) {
	for kind, want := range map[problem.Kind]string{
		problem.Interface: api.TestFailed, problem.CompressedRoot: api.TestFailed, problem.More: api.TestFailed, problem.Disks: api.TestWarning,
	} {
		got := installationChecks([]problem.Problem{problem.New(kind, "eth0: curl", "a text")}, []string{"curl: connection refused"})
		if got[0].Result != want {
			t.Errorf("%s gives %+v", kind, got)
		}
	}
}
