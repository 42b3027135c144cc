// Package bmcsim simulates BMCs with ipmi_sim of OpenIPMI, which implements IPMI over LAN. ipmi_sim supports cipher
// suite 3, but not 17.
//
// The machine of a BMC is a file with the power state, and a log of the commands.
package bmcsim

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/clustervision/luna/test/lab"
)

// UserID is the number of the user, an administrator. Higher numbers are free.
const UserID = 2

// Channel is the number of the LAN channel.
const Channel = 1

const startTime = 10 * time.Second

// Sim is a simulated BMC that runs until the test ends.
type Sim struct {
	tb   testing.TB
	addr netip.AddrPort
	dir  string
	cmd  *exec.Cmd
	done chan struct{} // closed after the process has ended
}

// Commander creates commands that run in a different environment, for example on a
// [github.com/clustervision/luna/test/lab.Host].
type Commander interface {
	Command(ctx context.Context, argv ...string) *exec.Cmd
}

// Start starts a BMC. The machine is off. With port 0, Start selects a free port. The test fails if the BMC does not
// start.
func Start(tb testing.TB, addr netip.AddrPort, user, password string) *Sim {
	tb.Helper()
	return StartOn(tb, Local, addr, user, password)
}

// StartOn is like Start, for a host of a lab.
func StartOn(tb testing.TB, host Commander, addr netip.AddrPort, user, password string) *Sim {
	tb.Helper()
	return start(tb, host, addr, user, password, "")
}

// StartConsole is like StartOn, for a machine with a serial port. The BMC connects to the serial port over TCP. A server
// must already listen at the address, because the BMC waits for ten seconds before a second attempt.
func StartConsole(tb testing.TB, host Commander, addr netip.AddrPort, user, password, serial string) *Sim {
	tb.Helper()
	return start(tb, host, addr, user, password, fmt.Sprintf("sol \"tcp:%s\" 115200\n", serial))
}

func start(tb testing.TB, host Commander, addr netip.AddrPort, user, password, more string) *Sim {
	tb.Helper()
	if _, err := exec.LookPath("ipmi_sim"); err != nil {
		tb.Fatal("ipmi_sim is missing: run make deps")
	}
	if strings.ContainsAny(user+password, "\"\\, \t\n") || max(len(user), len(password)) > 16 {
		tb.Fatal("bmcsim: ipmi_sim takes users and passwords of 16 bytes at most, without spaces and quotes")
	}
	if addr.Port() == 0 {
		addr = freePort(tb, addr.Addr())
	}
	s := &Sim{tb: tb, addr: addr, dir: tb.TempDir(), done: make(chan struct{})}
	for name, text := range map[string]string{
		"lan.conf": fmt.Sprintf(lanConf, addr.Addr(), addr.Port(), filepath.Join(s.dir, "chassis"), UserID, user, password) + more,
		"sim.emu":  simEmu,
		"chassis":  fmt.Sprintf(chassis, s.dir),
		"power":    "0\n",
		"calls":    "",
	} {
		if err := os.WriteFile(filepath.Join(s.dir, name), []byte(text), 0o700); err != nil {
			tb.Fatal(err)
		}
	}
	if err := os.Mkdir(filepath.Join(s.dir, "state"), 0o700); err != nil {
		tb.Fatal(err)
	}
	s.start(host)
	return s
}

// Local runs programs in the network of the test.
var Local Commander = local{}

type local struct{}

func (local) Command(ctx context.Context, argv ...string) *exec.Cmd {
	return exec.CommandContext(ctx, argv[0], argv[1:]...)
}

// start starts the program and waits until the program listens.
func (s *Sim) start(host Commander) {
	s.tb.Helper()
	var output bytes.Buffer // read after the process has ended
	// The process runs until the test ends.
	s.cmd = host.Command(context.Background(), "ipmi_sim", "-n", // no console on stdin
		"-c", filepath.Join(s.dir, "lan.conf"), "-f", filepath.Join(s.dir, "sim.emu"), "-s", filepath.Join(s.dir, "state"))
	s.cmd.Stdout, s.cmd.Stderr = &output, &output
	if err := lab.Delay(s.cmd); err != nil {
		s.tb.Fatal(err)
	}
	if err := s.cmd.Start(); err != nil {
		s.tb.Fatalf("bmcsim: %v", err)
	}
	go func() {
		_ = s.cmd.Wait() // killed at the end of the test
		close(s.done)
	}()
	s.tb.Cleanup(s.Stop)
	for deadline := time.Now().Add(startTime); !s.listens(); time.Sleep(5 * time.Millisecond) { // poll interval
		select {
		case <-s.done:
			s.tb.Fatalf("bmcsim: ipmi_sim ended: %s", &output)
		default:
		}
		if time.Now().After(deadline) {
			s.tb.Fatalf("bmcsim: ipmi_sim does not listen on %s after %s", s.addr, startTime)
		}
	}
}

// listens searches the UDP port in the socket table of the network of the program.
func (s *Sim) listens() bool {
	name, table := "", "udp"
	if s.addr.Addr().Is6() {
		table = "udp6"
	}
	// Each part of 32 bits is in the byte order of the machine.
	for b := s.addr.Addr().AsSlice(); len(b) > 0; b = b[4:] {
		name += fmt.Sprintf("%02X%02X%02X%02X", b[3], b[2], b[1], b[0])
	}
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/net/%s", s.cmd.Process.Pid, table))
	return err == nil && strings.Contains(string(text), fmt.Sprintf(" %s:%04X ", name, s.addr.Port()))
}

// freePort returns an unused UDP port below the range from which the kernel selects the ports of clients.
func freePort(tb testing.TB, addr netip.Addr) netip.AddrPort {
	tb.Helper()
	var err error
	for range 100 {
		free := netip.AddrPortFrom(addr, uint16(20_000+rand.N(12_000)))
		var c *net.UDPConn
		if c, err = net.ListenUDP("udp", net.UDPAddrFromAddrPort(free)); err == nil {
			c.Close()
			return free
		}
	}
	tb.Fatalf("bmcsim: no free port: %v", err)
	return netip.AddrPort{}
}

// Addr returns the address of the BMC.
func (s *Sim) Addr() netip.AddrPort { return s.addr }

// Power reports whether the machine is on.
func (s *Sim) Power() bool {
	s.tb.Helper()
	return strings.TrimSpace(s.read("power")) == "1"
}

// SetPower switches the machine on or off without the BMC, like the power button.
func (s *Sim) SetPower(on bool) {
	s.tb.Helper()
	text := "0\n"
	if on {
		text = "1\n"
	}
	// A rename is atomic, so the BMC never reads an incomplete file.
	name := filepath.Join(s.dir, "power")
	err := os.WriteFile(name+".test", []byte(text), 0o600)
	if err == nil {
		err = os.Rename(name+".test", name)
	}
	if err != nil {
		s.tb.Fatalf("bmcsim: %v", err)
	}
}

// Calls returns the commands from the BMC to the machine, in order: "power 1", "power 0", "reset 1", "identify SECONDS
// 0". A command appears after its effect on [Sim.Power].
func (s *Sim) Calls() []string {
	s.tb.Helper()
	return strings.FieldsFunc(s.read("calls"), func(r rune) bool { return r == '\n' })
}

func (s *Sim) read(name string) string {
	s.tb.Helper()
	text, err := os.ReadFile(filepath.Join(s.dir, name))
	if err != nil {
		s.tb.Fatalf("bmcsim: %v", err)
	}
	return string(text)
}

// Pause suspends the BMC until [Sim.Continue]. The BMC does not answer.
func (s *Sim) Pause() { s.signal(syscall.SIGSTOP) }

// Continue resumes the BMC.
func (s *Sim) Continue() { s.signal(syscall.SIGCONT) }

// Stop kills the BMC.
func (s *Sim) Stop() {
	s.signal(syscall.SIGKILL)
	<-s.done
}

func (s *Sim) signal(sig syscall.Signal) {
	if err := s.cmd.Process.Signal(sig); err != nil && !errors.Is(err, os.ErrProcessDone) {
		s.tb.Errorf("bmcsim: %v", err)
	}
}

const lanConf = `name "bmcsim"
set_working_mc 0x20
startlan 1
  addr %[1]s %[2]d
  priv_limit admin
  allowed_auths_callback none md2 md5 straight
  allowed_auths_user none md2 md5 straight
  allowed_auths_operator none md2 md5 straight
  allowed_auths_admin none md2 md5 straight
  guid a123456789abcdefa123456789abcdef
endlan
chassis_control "%[3]s 0x20"
user %[4]d true "%[5]s" "%[6]s" admin 10 none md2 md5 straight
`

const simEmu = `mc_setbmc 0x20
mc_add 0x20 0 no-device-sdrs 0x23 9 8 0x9f 0x1291 0xf02 persist_sdr
sel_enable 0x20 1000 0x0a
mc_enable 0x20
`

// ipmi_sim calls the script with "0x20 get power" or "0x20 set WHAT VALUE...".
const chassis = `#!/bin/sh
cd '%s' || exit 1
shift
case "$1 $2" in
"get power") echo "power:$(cat power)" ;;
"get boot") echo "boot:$(cat boot 2>/dev/null || echo none)" ;;
"set boot") echo "boot $3" >>calls; echo "$3" >boot ;;
"set power") echo "$3" >power.new; mv power.new power; echo "power $3" >>calls ;;
set*) shift; echo "$*" >>calls ;;
esac
`
