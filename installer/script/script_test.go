package script

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/installer/nodetest"
	"github.com/clustervision/luna/plan/problem"
)

func TestScripts(t *testing.T) {
	for _, tt := range []struct {
		name, text string
		fails      string   // in the error; "" for success
		tail       []string // the last lines
	}{
		{name: "empty", text: " \n\t\n"},
		{name: "environment", text: `echo "$NODE $PATH $PWD"`, tail: []string{"node001 /usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin /"}},
		{name: "both outputs in order", text: "echo one; echo two >&2; echo three", tail: []string{"one", "two", "three"}},
		{name: "status of the last command", text: "false\ntrue"},
		{name: "exit status", text: "echo before; exit 3", fails: "the partscript failed: exit status 3", tail: []string{"before"}},
		{name: "name and line of an error", text: "\nnonsense-command", fails: "exit status 127", tail: []string{"DIR/partscript: line 2: nonsense-command: command not found"}},
		{name: "bash and not sh", text: "a=(x y); echo ${a[1]}", tail: []string{"y"}},
		{name: "lines of Windows", text: "echo a\r\necho b\r\n", tail: []string{"a", "b"}},
		{name: "the last 20 lines", text: "seq 100; exit 1", fails: "exit status 1", tail: strings.Fields("81 82 83 84 85 86 87 88 89 90 91 92 93 94 95 96 97 98 99 100")},
		{name: "progress over itself", text: `printf '10%%\r20%%\r\nend'`, tail: []string{"10%", "20%", "end"}},
		{name: "a daemon left behind", text: "sleep 60 & echo started", tail: []string{"started"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			var console bytes.Buffer
			s := Runner{Dir: t.TempDir(), Env: []string{"NODE=node001"}, Console: &console}
			tail, _, err := s.run(t.Context(), "partscript", tt.text)
			if tt.fails == "" && err != nil || tt.fails != "" && (err == nil || !strings.Contains(err.Error(), tt.fails)) {
				t.Errorf("got error %v, want %q", err, tt.fails)
			}
			got := strings.ReplaceAll(strings.Join(tail, "\n"), s.Dir, "DIR")
			if diff := cmp.Diff(strings.Join(tt.tail, "\n"), got); diff != "" {
				t.Errorf("last lines (-want +got):\n%s", diff)
			}
			if len(tail) > 0 && !strings.Contains(console.String(), tail[len(tail)-1]) {
				t.Errorf("the console shows %q", console.String())
			}
			if left, _ := os.ReadDir(s.Dir); len(left) > 0 {
				t.Errorf("the script is left behind: %v", left)
			}
		})
	}
}

// TestScriptInterrupted: the end of the context kills the script with its children.
func TestScriptInterrupted(t *testing.T) {
	ctx, cancel := context.WithCancelCause(t.Context())
	reason := errors.New("the reason")
	s := Runner{Dir: t.TempDir(), Console: writerFunc(func(p []byte) { cancel(reason) })}
	_, _, err := s.run(ctx, "prescript", "echo here\nsleep 3600 | cat") // longer than the timeout of the tests
	if !errors.Is(err, reason) {
		t.Errorf("got error %v", err)
	}
}

type writerFunc func([]byte)

func (f writerFunc) Write(p []byte) (int, error) {
	f(p)
	return len(p), nil
}

// TestServiceShell uses the shell on a pseudo-terminal.
func TestServiceShell(t *testing.T) {
	master, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Skipf("no pseudo terminals here: %v", err)
	}
	defer master.Close()
	// SyscallConn keeps the file in the poller, so Close can end the Read below.
	var number int
	conn, err := master.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	if cerr := conn.Control(func(fd uintptr) {
		if err = unix.IoctlSetPointerInt(int(fd), unix.TIOCSPTLCK, 0); err == nil {
			number, err = unix.IoctlGetInt(int(fd), unix.TIOCGPTN)
		}
	}); cerr != nil || err != nil {
		t.Fatal(cerr, err)
	}
	// With an open terminal the reader below waits until the shell starts.
	tty, err := os.OpenFile(fmt.Sprintf("/dev/pts/%d", number), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	var mu sync.Mutex
	var screen bytes.Buffer
	var reading sync.WaitGroup
	reading.Go(func() {
		buf := make([]byte, 4096)
		for {
			n, err := master.Read(buf)
			mu.Lock()
			screen.Write(buf[:n])
			mu.Unlock()
			if err != nil {
				return
			}
		}
	})
	if _, err := io.WriteString(master, "tty; echo $((6*7)) $NODE; exit 5\n"); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	if err := Shell(ctx, tty.Name(), []string{"NODE=node001"}); err != nil {
		t.Error(err)
	}
	tty.Close()
	reading.Wait()
	for _, want := range []string{"(service) ", tty.Name(), "42 node001"} {
		if !strings.Contains(screen.String(), want) {
			t.Errorf("the terminal does not show %q:\n%s", want, screen.String())
		}
	}
	if strings.Contains(screen.String(), "no job control") {
		t.Errorf("the shell has no terminal of its own:\n%s", screen.String())
	}
	if err := Shell(ctx, "/nonexistent/tty", nil); err == nil {
		t.Error("no error without a terminal")
	}
}

// TestFailedCommands: each failed command is recorded with its line. The output and the exit status are the
// same as without recording.
func TestFailedCommands(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("chroot needs root")
	}
	for _, tt := range []struct {
		name, text string
		want       []string
	}{
		{"plain", "true\nfalse\nnonsense --x 2>/dev/null\ntrue", []string{"line 2: false: exit 1", "line 3: nonsense: exit 127"}},
		{"conditions", "if false; then :; fi\nfalse || true\nwhile false; do :; done\n! true\nfalse && true\nif x=$(false; true); then :; fi\nf() { false; true; }\nif f; then :; fi", nil},
		{"answers of tests", "[ -e /nonexistent ]\n[[ a == b ]]\nn=0\n((n++))\ntest a = b\nread -d '' x <<<x\ntrue", nil},
		{"function", "f() {\n  false\n  true\n}\nf\ng() { (exit 3); }\ng\ntrue", []string{"line 2: false: exit 1", "line 6: exit 3"}},
		{"subshell", "(false; true)\nx=$(cat /nonexistent 2>/dev/null)\ntrue", []string{"line 1: false: exit 1", "line 2: cat: exit 1", "line 2: x=: exit 1"}},
		{"loop", "for i in 1 2 3; do false; done\ntrue", []string{"line 1: false: exit 1"}},
		{"pipeline", "cat /etc/passwd | grep -q nobodyhere\nset -o pipefail\nfalse | cat\ntrue", []string{"line 1: grep: exit 1", "line 3: cat: exit 1"}},
		{"here document", "cat >/nonexistent/file <<EOF\ntext\nEOF\ntrue", []string{"line 1: cat: exit 1"}},
		{"chroot with a here document", "chroot / /bin/bash <<EOF\nfalse\nnonsense\nEOF\ntrue", []string{
			"/bin/bash: line 1: false: exit 1", "/bin/bash: line 2: nonsense: exit 127", "line 1: chroot: exit 127",
		}},
		{"chroot with a command", "\nchroot / /bin/bash -c 'nonsense1; true'\nchroot / /bin/sh -c 'exit 5'\ntrue", []string{
			"/bin/bash: line 1: nonsense1: exit 127", "line 3: chroot: exit 5",
		}},
		{"condition in another shell", "if chroot / /bin/bash -c 'false'; then :; fi\nbash -c 'false' || nonsense\nuntil bash -c 'exit 0'; do :; done\nfalse\ntrue", []string{
			"line 2: nonsense: exit 127", "line 4: false: exit 1",
		}},
		{"password", "curl -s -u luna:S3cretPass https://127.0.0.1:1\nPASS=S3cretPass false\ntrue", []string{"line 1: curl: exit 7", "line 2: PASS=: exit 1"}},
		{"set -e", "set -e\ntrue\nfalse\necho never", []string{"line 3: false: exit 1"}},
		{"set +e", "set -e\nset +e\nfalse\necho here", []string{"line 3: false: exit 1"}},
		{"own trap", "trap 'echo \"own $? at $LINENO: $BASH_COMMAND\"' ERR\nf() { false; true; }\nf\nfalse\ntrue", []string{"line 4: false: exit 1"}},
		{"own trap in functions", "set -Eeuo pipefail\ntrap 'echo \"own $? at $LINENO\"; exit 9' ERR\nf() { false; true; }\nf\necho never", []string{"line 3: false: exit 1"}},
		{"own trap that exits", "false\ntrap 'echo own; exit 3' ERR\nnonsense 2>/dev/null\necho never", []string{"line 1: false: exit 1", "line 3: nonsense: exit 127"}},
		{"trap removed", "trap - ERR\ntrap 'echo bye' EXIT\nfalse\ntrue", []string{"line 3: false: exit 1"}},
		{"trace", "set -x\nfalse\nset +x\necho end >&2", []string{"line 2: false: exit 1"}},
		{"descriptors", "exec 3>&1 >/dev/null 2>&1\nfalse\necho out >&3\ntrue", []string{"line 2: false: exit 1"}},
		{"a program in bash", "printf '#!/bin/bash\\nfalse\\ntrue\\n' >$X/program; chmod +x $X/program\n$X/program\nbash $X/program\ntrue", nil},
		{"sourced file", "printf 'true\\nfalse\\ntrue\\n' >$X/lib\n. $X/lib\ntrue", []string{"X/lib: line 2: false: exit 1"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			var console bytes.Buffer
			s := Runner{Dir: t.TempDir(), Env: []string{"X=" + dir}, Console: &console}
			_, failed, err := s.run(t.Context(), "postscript", tt.text)
			var got []string
			for _, f := range failed {
				got = append(got, strings.ReplaceAll(f.String(), dir, "X"))
			}
			if diff := cmp.Diff(tt.want, got); diff != "" {
				t.Errorf("failed commands (-want +got):\n%s\n%s", diff, console.String())
			}
			// The same script alone.
			file := filepath.Join(dir, "postscript")
			if err := os.WriteFile(file, []byte(tt.text), 0o700); err != nil {
				t.Fatal(err)
			}
			cmd := exec.CommandContext(t.Context(), "/bin/bash", file)
			cmd.Dir, cmd.Env = "/", append(os.Environ(), "X="+dir)
			out, alone := cmd.CombinedOutput()
			if want, got := strings.ReplaceAll(string(out), dir, "D"), strings.ReplaceAll(console.String(), s.Dir, "D"); want != got {
				t.Errorf("with the record the output is\n%s\nwithout it\n%s", got, want)
			}
			if (alone == nil) != (err == nil) || alone != nil && !strings.HasSuffix(err.Error(), alone.Error()) {
				t.Errorf("with the record the script ends with %v, without it with %v", err, alone)
			}
		})
	}
}

// TestFailedCommandsAreBounded: a script may fail without end.
func TestFailedCommandsAreBounded(t *testing.T) {
	s := Runner{Dir: t.TempDir(), Console: io.Discard}
	text := strings.Repeat("false "+strings.Repeat("ä", 1000)+"\n", 1000) + "true"
	_, failed, err := s.run(t.Context(), "postscript", text)
	if err != nil {
		t.Fatal(err)
	}
	all, _ := problem.Split(problems("postscript", failed))
	if len(all) != maxFailures+1 || len(all[0]) > MaxProblem+50 || all[maxFailures] != "postscript: 40 more commands failed, see the console of the node" {
		t.Errorf("%d problems are reported, the first with %d bytes, the last is %q", len(all), len(all[0]), all[len(all)-1])
	}
}

// TestFailedCommandsInATree: failed commands in a chroot are recorded, and no files are left in the tree.
func TestFailedCommandsInATree(t *testing.T) {
	if !nodetest.InNamespaces(t) {
		return
	}
	tree := "/mnt/tree"
	for _, dir := range []string{"bin", "lib", "lib64", "usr"} {
		if err := os.MkdirAll(filepath.Join(tree, dir), 0o755); err != nil {
			t.Fatal(err)
		}
		nodetest.Command(t, "mount", "--rbind", "/"+dir, filepath.Join(tree, dir))
	}
	for _, dir := range []string{"proc", "dev"} {
		if err := os.Mkdir(filepath.Join(tree, dir), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	s := Runner{Dir: "/run/luna", Tree: tree, Console: nodetest.Log(t)}
	// The sample postscript of Luna 1.2 uses names of GRUB that do not exist on Debian.
	script := strings.ReplaceAll(`mount -o bind /proc /sysroot/proc
mount -o bind /dev /sysroot/dev
chroot /sysroot /bin/bash -c "/usr/sbin/grub2-mkconfig -o /boot/grub2/grub.cfg; /usr/sbin/grub2-install /dev/sda"
umount /sysroot/dev
umount /sysroot/proc`, "/sysroot", tree)
	_, failed, err := s.run(t.Context(), "postscript", script)
	want := []string{
		"postscript: /bin/bash: line 1: /usr/sbin/grub2-mkconfig: exit 127",
		"postscript: /bin/bash: line 1: /usr/sbin/grub2-install: exit 127",
		"postscript: line 3: chroot: exit 127",
	}
	texts, _ := problem.Split(problems("postscript", failed))
	if diff := cmp.Diff(want, texts); err != nil || diff != "" {
		t.Errorf("%v; problems (-want +got):\n%s", err, diff)
	}
	// Without /proc and /dev in the tree.
	_, failed, err = s.run(t.Context(), "postscript", "chroot "+tree+" /bin/bash <<EOF\nnonsense\ntrue\nEOF")
	if err != nil || len(failed) != 1 || failed[0].String() != "/bin/bash: line 1: nonsense: exit 127" {
		t.Errorf("recorded %v (%v)", failed, err)
	}
	if left, _ := filepath.Glob(tree + "/run/*"); len(left) > 0 {
		t.Errorf("left in the tree: %v", left)
	}
}
