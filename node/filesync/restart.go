package filesync

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/clustervision/luna/plan/nodefiles"
)

// sessionTimeout limits a session, which may have to send an initrd over a slow link.
const sessionTimeout = 10 * time.Minute

// Session is a login as root that can restart a node.
type Session struct {
	sh *shell
	// Close ends the session.
	Close func()

	detach func() bool // after the call, the session survives the context of Open
}

// Open logs in, and waits until no sync works on the node. The session ends with ctx, until a restart has begun.
func (l *Login) Open(ctx context.Context, n NodeSetup, port int) (*Session, error) {
	own, cancel := context.WithTimeout(context.WithoutCancel(ctx), sessionTimeout)
	s := &Session{detach: context.AfterFunc(ctx, cancel)}
	s.Close = func() { s.detach(); cancel() }
	silent := time.AfterFunc(DefaultTimeout, cancel) // a node that hangs may still accept connections
	defer silent.Stop()
	var err error
	if s.sh, err = l.open(own, n, SyncRequest{Port: port, Timeout: sessionTimeout}); err == nil {
		err = s.sh.lock(own)
	}
	if err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// Card checks that the node has the programs for kexec. It returns the network card with the MAC address in the form of the iPXE
// setting busid, or "" if the card is unknown.
func (s *Session) Card(mac string) (string, error) {
	output, err := s.sh.call("can_kexec && " + command("cards", mac))
	return busID(string(output)), err
}

// busID converts the output of the function cards.
func busID(cards string) string {
	var vendor, device uint16
	lines := slices.Compact(slices.Collect(strings.Lines(cards)))
	if _, err := fmt.Sscanf(cards, "0x%x 0x%x\n", &vendor, &device); err != nil || len(lines) != 1 {
		return ""
	}
	return fmt.Sprintf("01:%02x:%02x:%02x:%02x", vendor>>8, vendor&0xff, device>>8, device&0xff)
}

// BusyError says why a node that has admitted the login may run jobs.
type BusyError string

func (e BusyError) Error() string { return string(e) }

// busyStatus is the exit status with which the function idle fails.
const busyStatus = "75"

// busyErrorOf describes a failure of the function idle.
func busyErrorOf(failed *callError) BusyError {
	if users, ok := strings.CutPrefix(failed.output, "users: "); ok {
		return BusyError("the node runs processes of " + strings.ReplaceAll(users, " ", ", "))
	}
	return BusyError("cannot look for jobs: " + failed.Error())
}

// Idle returns a [BusyError] if ordinary users have processes, or if the node cannot tell.
func (s *Session) Idle() error {
	_, err := s.sh.call("idle")
	if failed, ok := errors.AsType[*callError](err); ok {
		return busyErrorOf(failed)
	}
	return err
}

// Kexec loads a kernel, and begins a clean shutdown that ends in this kernel. The node gets the token before the initrd.
// If the session ends before the shutdown, the node itself unloads the kernel. With onlyIdle, the test of [Session.Idle] follows the
// transfer, which can take minutes.
func (s *Session) Kexec(args string, kernel, token, initrd []byte, onlyIdle bool) error {
	load := command("load_kernel", args, len(kernel), len(token), len(initrd))
	if onlyIdle {
		load += " && idle"
	}
	_, err := s.sh.call(load+" && confirmed && start_kernel", kernel, token, initrd)
	if failed, ok := errors.AsType[*callError](err); ok && failed.status == busyStatus {
		return busyErrorOf(failed)
	} else if err != nil {
		return fmt.Errorf("load the kernel: %w", err)
	}
	return s.restart(":") // the first call is still running, and takes this call as its confirmation
}

// Reboot unloads a loaded kernel, and begins a clean shutdown that ends in the firmware.
func (s *Session) Reboot() error { return s.restart("restart") }

func (s *Session) restart(commands string) error {
	if !s.detach() {
		return nodefiles.ErrLost
	}
	defer time.AfterFunc(time.Minute, s.Close).Stop() // the network of the node may stop before the reply
	_, err := s.sh.call(commands)
	if failed, ok := errors.AsType[*callError](err); ok && failed.status != "143" && failed.status != "129" { // not killed by the shutdown
		return fmt.Errorf("systemctl: %w", err)
	}
	return nil
}

// Run runs a command of the user. The error has the last line of its output.
func (s *Session) Run(text string) error {
	output, err := s.sh.reload(text)
	if output != "" {
		return fmt.Errorf("%w: %s", err, output)
	}
	return err
}

// tryTimeout limits a login that only tests the access.
const tryTimeout = 30 * time.Second

// Try logs in, looks at the interfaces and the units, and logs out.
func (l *Login) Try(ctx context.Context, n NodeSetup, port int) (Survey, error) {
	ctx, cancel := context.WithTimeout(ctx, tryTimeout)
	defer cancel() // closes the connection
	sh, err := l.open(ctx, n, SyncRequest{Port: port, Timeout: tryTimeout})
	if err != nil {
		return Survey{}, err
	}
	survey := sh.survey(n)
	survey.Units = sh.units()
	return survey, nil
}

// Reach is the result of a connection to the SSH port of a machine.
type Reach int

// The results of a connection.
const (
	Silent  Reach = iota // the machine is off, or has no route
	Refuses              // the machine runs, but its SSH server does not
	Hangs                // a server accepts the connection, but sends no greeting
	Answers
)

// Knock connects to the SSH server at an address. The installer has no SSH server.
func Knock(ctx context.Context, to netip.AddrPort) Reach {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	conn, err := new(net.Dialer).DialTCP(ctx, "tcp", netip.AddrPort{}, to)
	if errors.Is(err, syscall.ECONNREFUSED) {
		return Refuses
	} else if err != nil {
		return Silent
	}
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	greeting := make([]byte, 4)
	if _, err := io.ReadFull(conn, greeting); err != nil || string(greeting) != "SSH-" {
		return Hangs
	}
	return Answers
}
