package cli

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
)

// openConsole is a console that repeats the input until the input has a byte for its end: Ctrl-D, or 0 if the
// terminal has read Ctrl-D before the raw mode. The BMC of node002 has another client.
func openConsole(w http.ResponseWriter, r *http.Request) {
	if node := r.PathValue("name"); node == "node002" && r.FormValue("take") != "true" {
		reply(w, nil, inventory.Errorf(inventory.KindInUse, "node", node, "no console of node '%s': another client uses the serial console", node))
		return
	}
	conn, input, err := http.NewResponseController(w).Hijack()
	if err != nil {
		reply(w, nil, err)
		return
	}
	defer conn.Close()
	fmt.Fprintf(conn, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: %s\r\n\r\n", api.ConsoleProtocol)
	for b := make([]byte, 100); ; {
		n, err := input.Read(b)
		if err != nil || bytes.ContainsAny(b[:n], "\x00\x04") {
			return
		}
		if _, err := conn.Write(b[:n]); err != nil {
			return
		}
	}
}

func (h *testHead) consoleLines(r *http.Request) ([]string, error) {
	node := r.PathValue("name")
	if _, ok := h.View().Node(node); !ok {
		return nil, inventory.NotFound("node", node)
	}
	if node != "node001" {
		return []string{}, nil
	}
	return []string{"Linux version 6.1", "Run /nonexistent as init process", "Kernel panic - not syncing: No working init found.\x1b[2J"}, nil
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
	a := &app{server: "unix://" + newTestHead(t).serve(t), timeout: time.Second}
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
