package cli

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
)

// OpenConsole returns a console that repeats the input until the input has a byte for its end: Ctrl-D, or 0 if the
// terminal has read Ctrl-D before the raw mode. The BMC of node002 has another client.
func (h *testHead) OpenConsole(_ context.Context, node string, take, _ bool) (io.ReadWriteCloser, error) {
	if node == "node002" && !take {
		return nil, inventory.Errorf(inventory.KindInUse, "node", node, "no console of node '%s': another client uses the serial console", node)
	}
	near, far := net.Pipe()
	go func() {
		defer far.Close()
		for b := make([]byte, 100); ; {
			n, err := far.Read(b)
			if err != nil || bytes.ContainsAny(b[:n], "\x00\x04") {
				return
			}
			if _, err := far.Write(b[:n]); err != nil {
				return
			}
		}
	}()
	return near, nil
}

func (h *testHead) Lines(_ context.Context, node string) []string {
	if node != "node001" {
		return nil
	}
	return []string{"Linux version 6.1", "Run /nonexistent as init process", "Kernel panic - not syncing: No working init found.\x1b[2J"}
}

func (h *testHead) ConsoleOutput(string) (api.ConsoleOutput, error) {
	return api.ConsoleOutput{}, errors.New("not asked in these tests")
}

func TestConsoleEscape(t *testing.T) {
	for input, want := range map[string]struct {
		sent string
		end  bool
	}{
		"ls\r~.more":       {"ls\r", true},
		"~.":               {"", true},
		"a~.\r~~.\n~x~.\n": {"a~.\r~.\n~x~.\n", false},
		"~~~.":             {"~~.", false},
	} {
		for name, reader := range map[string]io.Reader{"at once": strings.NewReader(input), "by byte": iotest.OneByteReader(strings.NewReader(input))} {
			var sent bytes.Buffer
			err := copyInput(&sent, reader)
			if sent.String() != want.sent || (err == nil) != want.end {
				t.Errorf("%q %s: sent %q, %v; want %q", input, name, &sent, err, want.sent)
			}
		}
	}
}

// TestConsoleInput: the head passes input to the console, and output to the user.
func TestConsoleInput(t *testing.T) {
	a := &app{server: "unix://" + newTestHead().serve(t), timeout: time.Second}
	client, err := a.connect(io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	console, err := client.OpenConsole(t.Context(), "node001", false)
	if err != nil {
		t.Fatal(err)
	}
	defer console.Close()
	if _, err := io.WriteString(console, "reboot\r"); err != nil {
		t.Fatal(err)
	}
	got := make([]byte, 7)
	if _, err := io.ReadFull(console, got); err != nil || string(got) != "reboot\r" {
		t.Errorf("%q, %v", got, err)
	}
}
