package bmcsim

import (
	"fmt"
	"io"
	"net"
	"net/netip"
	"path/filepath"
	"testing"
)

// StartInBand is like Start on the loopback device, for a machine in QEMU. socket is the value for lab.MachineConfig.BMC.
func StartInBand(tb testing.TB, user, password string) (_ *Sim, socket string) {
	tb.Helper()
	loopback := netip.AddrFrom4([4]byte{127, 0, 0, 1})
	system := freePort(tb, loopback)
	s := start(tb, Local, netip.AddrPortFrom(loopback, 0), user, password, fmt.Sprintf("serial 15 %s %d codec VM\n", system.Addr(), system.Port()))
	socket = filepath.Join(s.dir, "system")
	listener, err := net.Listen("unix", socket)
	if err != nil {
		tb.Fatalf("bmcsim: %v", err)
	}
	tb.Cleanup(func() { listener.Close() })
	go func() {
		for machine, err := listener.Accept(); err == nil; machine, err = listener.Accept() {
			relay(machine, system)
		}
	}()
	return s, socket
}

// relay connects a machine to ipmi_sim, which listens only for TCP, until the machine is off.
func relay(machine net.Conn, to netip.AddrPort) {
	defer machine.Close()
	bmc, err := net.Dial("tcp", to.String())
	if err != nil {
		return
	}
	defer bmc.Close()
	go io.Copy(machine, bmc) //nolint:errcheck // ends with the connections
	_, _ = io.Copy(bmc, machine)
}
