package observe

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"time"

	client "github.com/pin/tftp/v3"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/boot/tftp"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
)

// eventually waits for the events of the observer.
func eventually(t *testing.T, o *Observer, want string) {
	t.Helper()
	got := ""
	for deadline := time.Now().Add(20 * time.Second); time.Now().Before(deadline); {
		if got = text(o.Events(t.Context(), api.EventQuery{})); got == want {
			return
		}
		<-time.After(10 * time.Millisecond)
	}
	t.Errorf("got\n%s\nwant\n%s", got, want)
}

// TestWatchHTTP: the events have the sent bytes and the reasons of refusals, but no boot tickets. The machine is recognized by its
// ticket, because the test runs on the loopback address.
func TestWatchHTTP(t *testing.T) {
	inv := fixture()
	c, _ := inv.Cluster()
	ticket := boot.NewTicket(c.Secrets, macKnown, time.Now())
	o := testObserver(inv)
	blocked := make(chan struct{})
	content := strings.Repeat("x", 1<<20)
	srv := httptest.NewServer(o.WatchHTTP(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path == "/luna":
			http.Error(w, "no node has this address", http.StatusNotFound)
		case r.URL.Path == "/plan":
			fmt.Fprint(w, "a plan")
		case r.URL.Query().Has("block"):
			w.Header().Set("Content-Length", "100")
			fmt.Fprint(w, "12345")
			_ = http.NewResponseController(w).Flush()
			<-blocked
		default:
			http.ServeContent(w, r, "", time.Time{}, strings.NewReader(content))
		}
	})))
	defer srv.Close()
	get := func(path string) (*http.Response, error) { return srv.Client().Get(srv.URL + path) }
	for _, path := range []string{"/plan?ticket=" + ticket, "/luna?step=discovery&ticket=" + ticket, "/boot/123/initrd/" + ticket, "/boot/123/initrd/forged"} {
		r, err := get(path)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := io.Copy(io.Discard, r.Body); err != nil {
			t.Error(err)
		}
		r.Body.Close()
	}
	first := "file node001 /luna?step=discovery 25/0 failed: no node has this address\nfile node001 /boot/123/initrd/TICKET 1048576/1048576"
	eventually(t, o, first)
	r, err := get("/boot/123/vmlinuz?block&ticket=" + ticket)
	if err != nil {
		t.Fatal(err)
	}
	eventually(t, o, first+"\nfile node001 /boot/123/vmlinuz 5/100")
	r.Body.Close()
	close(blocked)
	eventually(t, o, first+"\nfile node001 /boot/123/vmlinuz 5/100 failed: the machine closed the connection before the end of the file")
}

// TestRefusedRequests verifies that a user on a running node cannot add events to the node.
func TestRefusedRequests(t *testing.T) {
	for stage, want := range map[string]string{
		inventory.StageAddress: "file node001 undionly.kpxe 0/0 failed: file does not exist",
		plan.StageDownload:     "file node001 undionly.kpxe 0/0 failed: file does not exist",
		plan.StageSuccess:      "",
	} {
		o := testObserver(fixture(inventory.Status{Stage: stage}))
		open := o.WatchTFTP(func(string, netip.Addr) (io.ReadSeekCloser, error) { return nil, fs.ErrNotExist })
		if _, err := open("undionly.kpxe", addr("10.30.0.1")); err == nil {
			t.Fatal("a missing file was opened")
		}
		if got := text(o.Events(t.Context(), api.EventQuery{Local: true})); got != want {
			t.Errorf("%s: events %q, want %q", stage, got, want)
		}
	}
}

type memoryFile struct{ *bytes.Reader }

func (memoryFile) Close() error { return nil }

// TestWatchTFTP: the events show whether the machine has confirmed the whole file.
func TestWatchTFTP(t *testing.T) {
	o := testObserver(fixture())
	open := func(name string, _ netip.Addr) (io.ReadSeekCloser, error) {
		if name == "missing" {
			return nil, fmt.Errorf("%s: %w", name, fs.ErrNotExist)
		}
		return memoryFile{bytes.NewReader(make([]byte, 2000))}, nil
	}
	watched := o.WatchTFTP(open)
	free, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	address := free.LocalAddr().String()
	free.Close()
	s, err := tftp.New(tftp.Config{
		Addr: address, Timeout: 50 * time.Millisecond, Retries: 2, Logger: slog.New(slog.DiscardHandler),
		Open: func(name string, _ netip.Addr) (io.ReadSeekCloser, error) { return watched(name, addr("10.30.128.9")) },
	})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- s.Run(ctx) }()
	defer func() { cancel(); <-done }()

	c, err := client.NewClient(address)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := c.Receive("missing", "octet"); err == nil {
		t.Error("a missing file was sent")
	}
	file, err := c.Receive("loader", "octet")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := file.WriteTo(io.Discard); err != nil {
		t.Fatal(err)
	}
	silent, err := net.Dial("udp", address) // this machine does not confirm the data
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	if _, err := silent.Write([]byte("\x00\x01blocked\x00octet\x00")); err != nil {
		t.Fatal(err)
	}
	eventually(t, o, "file  missing 0/0 failed: file does not exist\nfile  loader 2000/2000\n"+
		"file  blocked 512/2000 failed: the machine does not confirm the data: check the firewalls for UDP between the head and the machine")
}
