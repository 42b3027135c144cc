package test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// TestREADME runs the commands in the section "Use it" of the README, in order and unchanged, and
// verifies that node001 boots.
func TestREADME(t *testing.T) {
	l := labtest.New(t, "readme")
	bin, err := site.Bin()
	must(t, err)
	lines := commands(labtest.CodeBlocks(t, "../README.md", "Use it", 2))
	ctx := labtest.Context(t, 10*time.Minute)
	tree := labtest.SmallTree(t)
	programs := filepath.Join(l.Dir(), "bin") // outside the directories hidden by isolateShell
	shell(t, "", `cp -r "$1" "$2"`, bin, programs)

	var at *terminal
	token := ""
	for _, line := range lines {
		if name, bind, ok := agentOf(line); ok {
			host, err := l.Host(ctx, name, netip.PrefixFrom(netip.MustParseAddr(bind), site.Network.Bits()))
			must(t, err)
			at = openTerminal(ctx, t, l, host, programs, tree)
		}
		out := at.run(t, strings.ReplaceAll(line, "TOKEN", token))
		switch {
		case strings.HasPrefix(line, "luna agent"):
			// The agent needs some time to open the socket. A person types slowly enough.
			must(t, site.Until(ctx, 20*time.Second, "the agent answers", func() error { return at.answers(ctx) }))
		case strings.HasPrefix(line, "luna head invite"):
			token = out
		}
	}
	n, err := l.Node(ctx, lab.NodeConfig{Name: "node001", MAC: net.HardwareAddr{0x52, 0x54, 0, 0, 0, 1}})
	must(t, err)
	root, err := installOn(ctx, &site.Site{Lab: l, Bin: bin}, n)
	must(t, err)
	must(t, site.SameTree(tree, root, writtenByInstaller...))
	at.run(t, "until luna node show node001 | grep install.success; do sleep 0.1; done") // the report may be on its way
}

// commands returns the lines of code blocks, without the shell comments.
func commands(blocks []string) (lines []string) {
	for line := range strings.Lines(strings.Join(blocks, "")) {
		code, _, _ := strings.Cut(line, " #")
		if code = strings.TrimSpace(code); code != "" {
			lines = append(lines, code)
		}
	}
	return lines
}

// agentOf returns the name and address of the head started by the command line.
func agentOf(line string) (name, bind string, ok bool) {
	_, err := fmt.Sscanf(line, "luna agent --name %s --bind %s &", &name, &bind)
	return name, bind, err == nil
}

// terminal is a root shell on a head. The shell sees a machine without any installed part of Luna
// except the programs.
type terminal struct {
	name string
	keys io.Writer
	out  *bufio.Scanner
	log  string
	pid  int
}

// isolateShell hides the directories used by Luna on the test machine, and mounts the tree at the
// path from the README. The mounts disappear with the shell.
const isolateShell = `
for dir in /run /var/lib /opt; do mount -t tmpfs tmpfs $dir; done
mkdir -p /opt/luna/os/compute
mount --bind "$1" /opt/luna/os/compute
exec sh
`

func openTerminal(ctx context.Context, t *testing.T, l *lab.Lab, host *lab.Host, programs, tree string) *terminal {
	t.Helper()
	home := filepath.Join(l.Dir(), host.Name()+"-home")
	must(t, os.Mkdir(home, 0o700))
	cmd := host.Command(ctx, "unshare", "--mount", "--propagation", "private", "sh", "-euc", isolateShell, "sh", tree)
	cmd.Env = append(os.Environ(), "HOME="+home, "PATH="+programs+":"+os.Getenv("PATH"))
	term := &terminal{name: host.Name(), log: filepath.Join(l.Dir(), host.Name()+"-shell.log")}
	log, err := os.Create(term.log)
	must(t, err)
	defer log.Close() // the shell has its own copy
	cmd.Stderr = log
	term.keys, err = cmd.StdinPipe()
	must(t, err)
	out, err := cmd.StdoutPipe()
	must(t, err)
	term.out = bufio.NewScanner(out)
	must(t, cmd.Start())
	term.pid = cmd.Process.Pid
	t.Cleanup(func() { // closing the lab kills the processes on the host
		must(t, l.Close())
		_ = cmd.Wait() // killed
	})
	return term
}

// run runs a command line and returns stdout. The exit code must be 0.
func (term *terminal) run(t *testing.T, line string) string {
	t.Helper()
	const end = "-- the code is "
	start := time.Now()
	_, err := fmt.Fprintf(term.keys, "%s\necho '%s'$?\n", line, end)
	must(t, err)
	var printed []string
	for term.out.Scan() {
		code, ended := strings.CutPrefix(term.out.Text(), end)
		if !ended {
			printed = append(printed, term.out.Text())
			continue
		}
		t.Logf("%5.1f s  %s# %s", time.Since(start).Seconds(), term.name, line)
		if code != "0" {
			t.Fatalf("%s# %s: exit code %s, see %s", term.name, line, code, term.log)
		}
		return strings.Join(printed, "\n")
	}
	t.Fatalf("%s# %s: the shell has ended: %v", term.name, line, term.out.Err())
	return ""
}

// answers returns an error unless an agent listens on the standard socket in the mount namespace of
// the terminal.
func (term *terminal) answers(ctx context.Context) error {
	socket := fmt.Sprintf("/proc/%d/root/run/luna/luna.sock", term.pid)
	conn, err := (&net.Dialer{}).DialContext(ctx, "unix", socket)
	if err != nil {
		return err
	}
	return conn.Close()
}
