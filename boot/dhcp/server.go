// Package dhcp answers DHCPv4 and DHCPv6 on a network device of a head.
//
// A reply is made in three steps without side effects: classify reads the request, boot.Decide selects the boot file,
// and respond makes the reply. Only Server uses sockets.
//
// The address of a known node comes from the replicated inventory. Therefore two heads that both answer while the
// duty changes send the same reply, and a head without contact to the quorum can still answer. An unknown machine
// gets an address from a pool after the lease has been committed.
//
// Machines are identified by their hardware address. Client identifiers are ignored, because the firmware, iPXE and
// the operating system of a machine send different identifiers.
//
// One goroutine for each socket reads and answers packets, which takes some ten microseconds per packet. A fixed number of
// goroutines commits leases. This limits the memory that a flood of packets can use.
package dhcp

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"
	"golang.org/x/sys/unix"
	"golang.org/x/time/rate"

	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/inventory"
)

// Config connects a Server to its head. Only MoreAddresses, Live, Observe, Count, Probed, FirstScript, HasDHCPv6 and
// Router are optional.
type Config struct {
	// Device is the network device to listen on. Run one Server for each device and address family.
	Device string
	// Address is the head's address on the device. Machines on the device belong to the network that contains the
	// address. Relays, and machines that renew a lease through a router, specify a different network in their
	// packets.
	Address netip.Addr
	// MoreAddresses are further addresses of the head on the device. The networks of all addresses share the segment.
	MoreAddresses []netip.Addr
	// Self is the name of this head.
	Self string
	// View returns the current state of this head.
	View func() *inventory.Inventory
	// Live reports whether a head is alive and serves nodes. Nil: all heads are.
	Live func(head string) bool
	// Answers returns the current duty of this head on a network. It is called for each packet.
	Answers func(network inventory.ID) Duty
	// Lease commits a lease of the network's pool for the machine, or renews its lease. It returns the address and the
	// duration after the commit. If declined is valid, the machine gets another address. Lease is called concurrently.
	Lease func(ctx context.Context, network string, mac inventory.MAC, declined netip.Addr) (netip.Addr, time.Duration, error)
	// LeaseTime is the duration that Lease returns.
	LeaseTime time.Duration
	// Loaders returns the loaders of the head.
	Loaders func() boot.Loaders
	// Unbootable is called for machines that cannot boot with the loaders of the head: see NoLoader and Missing of
	// boot.Spec. Unbootable must not block.
	Unbootable func(m boot.Machine, s boot.Spec)
	// Observe is called for each request to which this head responds or should respond. Observe must not block.
	Observe func(o Observation)
	// Count is called for each valid request, with false, and for each sent reply, with true. Count must not block.
	Count func(reply bool)
	// Probed is called for each request that [Probe] has sent from a different machine. Probed must not block.
	Probed func()
	// FirstScript reports that this head answers TFTP requests to the broadcast address: see boot.Site.FirstScript.
	FirstScript bool
	// HasDHCPv6 reports that the segment of the device has a network with DHCPv6. The server for IPv6 then stands in for a missing
	// router. The server for IPv4 sends no empty advertisements, because iPXE obeys only the first advertisement.
	HasDHCPv6 bool
	// Router is called from time to time with the reason why the IPv6 router of the segment keeps machines from booting, or with nil.
	Router func(problem error)
	Logger *slog.Logger
}

// Server answers DHCP on one device.
type Server struct {
	Config
	link      link
	six       *server6         // nil: the server answers DHCPv4
	addresses []netip.Addr     // Address and MoreAddresses
	hardware  net.HardwareAddr // of the device
	mtu       func() int       // of the device
	leases    *leaser
	now       func() time.Time
	warnings  rate.Sometimes // limits the log messages of limited
	reloads   reloads

	closing sync.Once
}

// New opens the sockets. It requires CAP_NET_BIND_SERVICE and CAP_NET_RAW, and CAP_NET_ADMIN for a large receive
// buffer.
func New(c Config) (*Server, error) {
	iface, err := net.InterfaceByName(c.Device)
	if err != nil {
		return nil, fmt.Errorf("serve DHCP on device %s: %w", c.Device, err)
	}
	if len(iface.HardwareAddr) != 6 {
		return nil, fmt.Errorf("serve DHCP on device %s: it is not an Ethernet device", c.Device)
	}
	if c.Address.Is6() {
		return newServer6(c, iface)
	}
	d, err := openDevice(iface, serverPort)
	if err != nil {
		return nil, err
	}
	s := newServer(c, d, iface.HardwareAddr)
	s.mtu = func() int { return d.mtu(c.Device) }
	return s, nil
}

func newServer(c Config, l link, hardware net.HardwareAddr) *Server {
	s := &Server{Config: c, link: l, hardware: hardware, leases: newLeaser(), now: time.Now, warnings: rate.Sometimes{First: 5, Interval: 10 * time.Second}}
	s.addresses = append([]netip.Addr{c.Address}, c.MoreAddresses...)
	s.leases.commit = c.Lease
	s.leases.answer = s.handle
	s.leases.failed = func(c claim, err error) {
		s.observe(Observation{Machine: boot.Machine{MAC: c.mac}, Network: c.network, Problem: err.Error()})
		s.limited().Warn("no pool address for an unknown machine", "network", c.network, "mac", c.mac, "err", err)
	}
	return s
}

// limited returns the logger for warnings that any machine can cause. Above a certain rate, the messages are dropped.
func (s *Server) limited() *slog.Logger {
	log := slog.New(slog.DiscardHandler)
	s.warnings.Do(func() { log = s.Logger.With("device", s.Device) })
	return log
}

// Run answers requests until ctx ends, and then returns nil. It returns an error if the device cannot be read any more,
// because it was removed or is down. Then a new Server is needed. Run closes the sockets when it returns.
func (s *Server) Run(ctx context.Context) error {
	ctx, stop := context.WithCancel(ctx)
	defer s.Close()
	release := context.AfterFunc(ctx, s.link.interrupt)
	defer release()

	var workers sync.WaitGroup
	defer workers.Wait()
	defer stop()
	for range leaseWorkers {
		workers.Go(func() { s.leases.work(ctx) })
	}
	if s.six != nil {
		return s.six.run(ctx)
	}
	return s.loop(ctx)
}

// Close closes the sockets of a Server that does not run. Further calls do nothing.
func (s *Server) Close() (err error) {
	s.closing.Do(func() { err = s.link.close() })
	return err
}

func (s *Server) loop(ctx context.Context) error {
	buf := make([]byte, maxPacket)
	for {
		n, to, err := s.link.read(buf)
		switch {
		case ctx.Err() != nil:
			return nil
		case err != nil:
			return fmt.Errorf("read DHCP packets on device %s: %w", s.Device, err)
		}
		packet, err := dhcpv4.FromBytes(buf[:n])
		if err != nil {
			s.Logger.Debug("malformed DHCP packet dropped", "device", s.Device, "err", err)
			continue
		}
		r, err := classify(packet, to.IsValid() && to != broadcast)
		if errors.Is(err, errProbe) && s.Probed != nil {
			s.Probed()
		}
		if err != nil {
			s.Logger.Debug("packet dropped", "device", s.Device, "mac", packet.ClientHWAddr, "err", err)
			continue
		}
		if s.Count != nil {
			s.Count(false)
		}
		s.handle(r, lease{})
	}
}

// state returns the present state. ok is false if this head is not a member of the cluster.
func (s *Server) state() (_ state, ok bool) {
	inv := s.View()
	self, ok := inv.Head(s.Self)
	return state{
		inv: inv, self: self, addresses: s.addresses, live: s.Live, dutyOn: s.Answers, loaders: s.Loaders(), leaseTime: s.LeaseTime, now: s.now(),
		segmentMTU: s.mtu,
	}, ok
}

// handle responds to a request. committed is the lease that was committed for the request, or zero.
func (s *Server) handle(r request, committed lease) {
	present, ok := s.state()
	if !ok {
		return
	}
	r.machine.BroadcastTFTP = s.FirstScript && !r.relay.IsValid()
	r.machine.Reloaded = s.reloads.useless(r.machine.MAC, s.now())
	v := present.respond(r, committed)
	if o, ok := v.observation(); ok {
		s.observe(o)
	}
	if v.problem != "" {
		s.limited().Warn("DHCP request not granted", "mac", r.machine.MAC, "addr", r.requested, "reason", v.problem)
	}
	if v.commit && !s.leases.ask(v.network, r, v.renewal) {
		s.limited().Warn("too many unknown machines request an address: some requests are dropped", "network", v.network.Name, "mac", r.machine.MAC)
	}
	if v.hasReply() {
		s.answer(v)
	}
}

// answer sends the reply.
func (s *Server) answer(v response) {
	s.countReload(v)
	err := s.send(v)
	if err == nil && s.Count != nil {
		s.Count(true)
	}
	switch {
	case errors.Is(err, errNoDuty):
		s.Logger.Debug("DHCP reply dropped", "device", s.Device, "mac", v.machine.MAC, "err", err)
	case err != nil:
		s.limited().Warn("cannot send a DHCP reply", "mac", v.machine.MAC, "addr", v.to.addr, "err", err)
	case s.Logger.Enabled(context.Background(), slog.LevelDebug):
		s.Logger.Debug("DHCP reply sent", "device", s.Device, "mac", v.machine.MAC, "request", v.kind.String(),
			"addr", v.granted, "file", v.spec.File)
	}
}

// countReload counts replies with the full loader, and reports machines that cannot boot.
func (s *Server) countReload(v response) {
	m, reload := v.machine, v.spec.Missing != "" && !v.spec.NoLoader && !v.machine.Reloaded
	switch {
	case m.Firmware == boot.IPXE && v.spec.Missing == "":
		s.reloads.clear(m.MAC)
	case reload && v.accepted:
		s.reloads.add(m.MAC, s.now())
	case v.spec.NoLoader, v.spec.Missing != "" && !reload:
		s.Unbootable(m, v.spec)
	}
}

var errNoDuty = errors.New("this head is no longer the active DHCP server")

// send sends the reply. Immediately before, send checks the duty again: if the process got no CPU time since the
// request came, a different head may hold the network by now.
func (s *Server) send(v response) error {
	if s.six != nil {
		return s.six.send(v)
	}
	payload := v.reply.ToBytes()
	if !v.to.frame {
		if s.Answers(v.network.ID) < v.duty {
			return errNoDuty
		}
		return s.link.send(payload, v.to.addr)
	}
	machine := v.packet.ClientHWAddr
	if v.machine.Firmware == boot.IPXE && !s.HasDHCPv6 { // before the reply, because iPXE waits for both
		if err := s.link.frame(unix.ETH_P_IPV6, routerAdvertisement(s.hardware, machine), machine); err != nil {
			return err
		}
	}
	if v.to.addr.Addr() == broadcast {
		machine = everybody
	}
	packet := udpPacket(netip.AddrPortFrom(v.spec.Server, serverPort), v.to.addr, payload)
	if s.Answers(v.network.ID) < v.duty {
		return errNoDuty
	}
	return s.link.frame(unix.ETH_P_IP, packet, machine)
}

// everybody is the Ethernet broadcast address.
var everybody = net.HardwareAddr{0xff, 0xff, 0xff, 0xff, 0xff, 0xff}
