package cli

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/inventory"
)

// onTerminal runs a command with a terminal as stderr, and returns the text on the terminal.
func onTerminal(t *testing.T, args ...string) string {
	t.Helper()
	master, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Skipf("no pseudo terminals here: %v", err)
	}
	defer master.Close()
	fd := int(master.Fd())
	number, err := unix.IoctlGetInt(fd, unix.TIOCGPTN)
	if err == nil {
		err = unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0)
	}
	if err != nil {
		t.Fatal(err)
	}
	tty, err := os.OpenFile(fmt.Sprintf("/dev/pts/%d", number), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	screen := make(chan string)
	go func() {
		b, _ := io.ReadAll(master) // ends with an error when the terminal is closed
		screen <- strings.ReplaceAll(string(b), "\r\n", "\n")
	}()
	root := Root()
	root.SetOut(new(bytes.Buffer))
	root.SetErr(tty)
	code := Run(t.Context(), root, args)
	tty.Close()
	text := <-screen
	if code != exitOK {
		t.Errorf("luna %s: exit code %d\n%s", strings.Join(args, " "), code, text)
	}
	return text
}

// TestUndoIsShownOnTerminals verifies that a command on a terminal prints a summary and the undo
// command.
func TestUndoIsShownOnTerminals(t *testing.T) {
	h := newTestHead(t)
	t.Setenv("LUNA_SERVER", "unix://"+h.serve(t))
	onTerminal(t, "cluster", "init", "--frontend_address", "10.30.255.254")
	artifact := inventory.Artifact{SHA256: strings.Repeat("a", 64), Size: 1, Descriptor: []byte("{}")}
	for _, step := range []struct{ command, want string }{
		{"network add -n cluster -N 10.30.0.0 -P 16", "created network cluster\n`luna undo 2` reverts this\n"},
		{"osimage add -n compute -p /usr", "created osimage compute\n`luna undo 3` reverts this\n"},
		{"group add -n compute -o compute -N cluster", "created group compute\n`luna undo 4` reverts this\n"},
		{"node add -g compute -n node[001-100]", "created 100 nodes: node[001-100]\n`luna undo 5` reverts this\n"},
		{"node change node002 --mac 52:54:00:00:00:02", "changed node node002\n`luna undo 6` reverts this\n"},
		{"node change node001 --mac 52:54:00:00:00:02", "warning: 52:54:00:00:00:02 was the MAC address of node002 and goes to node001: node002 has none now\nchanged 2 nodes: node[001-002]\n`luna undo 7` reverts this\n"},
		{"node change node001 --mac 52:54:00:00:00:02", "no difference\n"},
		{"node delete node001 --dry-run", ""},
		{"node delete node[041-100]", "deleted 60 nodes: node[041-100]\n`luna undo 8` reverts this\n"},
		{"node list", ""},
		{"osimage add -n old -p /lib", "created osimage old\n`luna undo 9` reverts this\n"},
		{"osimage delete old", "deleted osimage old with 1 version, kept for 7 days\n`luna undo 11` reverts this\n"},
	} {
		if strings.HasPrefix(step.command, "osimage delete") {
			err := h.propose(inventory.PublishVersion{OSImage: "old", Head: "h1", Version: inventory.ImageVersion{ID: "0123456789abcdef", Created: created, Root: artifact, Kernel: artifact, Initrd: artifact}})
			if err != nil {
				t.Fatal(err)
			}
		}
		if got := onTerminal(t, strings.Fields(step.command)...); got != step.want {
			t.Errorf("luna %s shows\n%s\nwant\n%s", step.command, got, step.want)
		}
	}
}

// TestDiffReportsRemainingInterfaces verifies that luna diff mentions group interfaces that are
// missing in the document.
func TestDiffReportsRemainingInterfaces(t *testing.T) {
	h := newTestHead(t)
	t.Setenv("LUNA_SERVER", "unix://"+h.serve(t))
	for _, command := range []string{
		"cluster init --frontend_address 10.30.255.254", "network add -n cluster -N 10.30.0.0 -P 16",
		"osimage add -n compute -p /usr", "group add -n compute -o compute -N cluster",
	} {
		onTerminal(t, strings.Fields(command)...)
	}
	file := filepath.Join(t.TempDir(), "part.yaml")
	if err := os.WriteFile(file, []byte("luna: 1\ngroups:\n  compute:\n    interfaces:\n      ib1: {}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	text := onTerminal(t, "diff", "-f", file)
	if !strings.Contains(text, "1 interface of a group: not in the file, and staying") {
		t.Errorf("luna diff shows\n%s", text)
	}
}
