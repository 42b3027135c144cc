// Package bootserver serves the nodes of the cluster: HTTP, TFTP, DHCP and DNS on each network of the local head. It
// also collects the reports of nodes.
package bootserver

import (
	"context"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/clustervision/luna/agent/config"
	"github.com/clustervision/luna/agent/identity"
	"github.com/clustervision/luna/agent/images"
	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/agent/metrics"
	"github.com/clustervision/luna/agent/observe"
	"github.com/clustervision/luna/agent/power"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/boot/tftp"
	"github.com/clustervision/luna/dns"
	"github.com/clustervision/luna/internal/netguard"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
)

// Server serves nodes.
type Server struct {
	mesh      *mesh.Mesh
	images    *images.Images
	http      ServeFunc
	ports     SwitchPorts
	loaders   loaders
	reports   *reports
	sent      sentRecords
	sightings sightings
	leases    leases
	foreign   *foreignServers
	events    *observe.Observer
	dns       *dns.Server
	queue     boot.Queue
	metrics   *metrics.Registry

	starting  atomic.Int64 // services that have not tried to open their port yet
	transfers atomic.Int64 // requests for files that are being answered
}

// ServeFunc serves HTTP on a listener until ctx ends.
type ServeFunc func(context.Context, *netguard.Listener, http.Handler) error

// SwitchPorts finds the switch ports of machines.
type SwitchPorts interface {
	// Assign assigns the MAC address of an unknown machine to the node of its switch port, and reports whether there is a
	// node.
	Assign(ctx context.Context, mac inventory.MAC) bool
	// Locate sets the switch ports of the machines.
	Locate(ctx context.Context, machines []api.Machine)
}

// New returns a Server. The Server calls serve for each HTTP port.
func New(m *mesh.Mesh, i *images.Images, logins *power.Logins, ports SwitchPorts, events *observe.Observer, counters *metrics.Registry, serve ServeFunc) *Server {
	s := &Server{
		mesh: m, images: i, http: serve, ports: ports, loaders: loaders{log: m.Log}, reports: newReports(m, logins, counters), metrics: counters,
		leases: leases{mesh: m, pending: map[inventory.ID]int{}}, dns: newDNS(m), foreign: newForeignServers(), events: events, sent: newSentRecords(m),
		sightings: newSightings(m),
	}
	isHead := mesh.IsHead(m.View)
	i.Tracker().SetBusy(func(peer netip.Addr) bool { return !isHead(peer) && s.queue.Busy() }) // kernels before images
	m.ReportStatus(func(h *api.HeadStatus) {
		h.Transfers, h.Progress = int(s.transfers.Load()), s.reports.progress()
		for node, waiting := range s.queue.Waiting() {
			h.Progress[node] = state.Progress{Queued: waiting.Seconds()}
		}
		foreign := s.foreign.warnings(m.View())
		s.metrics.ForeignServers.Store(int64(len(foreign)))
		h.Findings = slices.Concat(h.Findings, s.loaders.warnings(), s.loaders.signedWarnings(m.View()), installerWarnings(i.Files, m.View()), foreign)
	})
	return s
}

// Starting reports whether services have not tried to open their ports yet.
func (s *Server) Starting() bool { return s.starting.Load() > 0 }

// Busy reports whether downloads by nodes keep the disk of the local head busy.
func (s *Server) Busy() bool { return len(s.reports.progress()) >= 4 }

// Run serves nodes until ctx ends. The listener is the main HTTP port.
func (s *Server) Run(ctx context.Context, l *netguard.Listener) error {
	h := boot.NewHandler(boot.HandlerConfig{
		View: s.mesh.Present, Current: func() bool { return s.mesh.Monitor.SettledState(ctx).Rights().Boot }, Live: s.mesh.Serves,
		Files: s.images.Files, Parts: s.images.Parts, Queue: &s.queue, Loaders: s.loaders.installed, Tracker: s.images.Tracker(),
		Torrent: s.images.Torrent, BindMAC: s.bindMAC, AssignByPort: s.ports.Assign, RenewLease: s.leases.renew,
		Delay: s.mesh.Monitor.Delay, StartNetboot: s.startNetboot, Report: s.reports.handle, Sent: s.sent.add, Logger: s.mesh.Log,
	})
	all, ctx := errgroup.WithContext(ctx)
	all.Go(func() error { return s.http(ctx, l, s.counted(h)) })
	all.Go(func() error { return observe.Ping(ctx, s.mesh, s.reports.up) })
	all.Go(func() error { return observe.WatchSSH(ctx, s.mesh) })
	all.Go(func() error { return observe.PingNewAddresses(ctx, s.mesh, s.sightings.addAnswer) })
	all.Go(func() error { return s.sightings.run(ctx) })
	all.Go(func() error { return s.reports.stages.Run(ctx, s.mesh.Log, s.reports.store) })
	all.Go(func() error { return s.reports.hardware.run(ctx) })
	all.Go(func() error { return s.sent.run(ctx) })
	all.Go(func() error { return s.followNetworks(ctx, h) })
	all.Go(func() error { return keepRoutes(ctx, s.mesh) })
	all.Go(func() error { return s.foreign.run(ctx, s.mesh, s.ports) })
	if s.mesh.Config.DNSPort >= 0 {
		all.Go(func() error { return s.dns.Run(ctx) })
	}
	return all.Wait()
}

// counted counts the open requests for files, because a drain waits for the requests. counted also records the requests.
func (s *Server) counted(h http.Handler) http.Handler {
	h = s.events.WatchHTTP(h)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/artifacts/") || boot.IsFirmwareFile(r.URL.Path) {
			s.transfers.Add(1)
			defer s.transfers.Add(-1)
		}
		h.ServeHTTP(w, r)
	})
}

// bindMAC assigns the MAC address of a machine to a node, as chosen in the boot menu of the machine. It
// fails if the node has a MAC address.
func (s *Server) bindMAC(ctx context.Context, node string, mac inventory.MAC, from netip.Addr) error {
	by := inventory.Asker{By: "boot menu", From: from.String()}
	return s.mesh.Do(ctx, by, inventory.ClaimNode{Node: node, MAC: mac})
}

func (s *Server) startNetboot(ctx context.Context, c inventory.StartNetboot, from netip.Addr) error {
	return s.mesh.Do(ctx, inventory.Asker{By: "boot", From: from.String(), Automatic: true}, c)
}

// findLoaders looks for the installed iPXE loaders.
func (s *Server) findLoaders() {
	err := s.loaders.search(s.mesh.Config.IPXEDirs)
	if s.mesh.Warnings.Set("loaders", err) && err != nil {
		s.mesh.Log.Warn("no iPXE loader: only machines with iPXE in their firmware can boot", "err", err)
	}
}

// service identifies a running service. After a change of the address or the device, the old service is
// stopped and a new service is started.
type service struct {
	name    string // for people
	addr    netip.Addr
	device  device // of DHCP
	segment string // of DHCP: the addresses of the head on the device
}

// device is a network device. Sockets do not follow a device after a deletion and a new creation with the same
// name. The new device has a new index.
type device struct {
	name  string
	index int
}

// runner is a service with open sockets.
type runner interface {
	Run(ctx context.Context) error
}

type runFunc func(ctx context.Context) error

func (f runFunc) Run(ctx context.Context) error { return f(ctx) }

// followNetworks starts and stops services when networks and addresses change.
func (s *Server) followNetworks(ctx context.Context, h *boot.Handler) error {
	type running struct {
		stop context.CancelFunc
		done chan struct{}
	}
	services := map[service]running{}
	s.starting.Add(1)
	first := sync.OnceFunc(func() { s.starting.Add(-1) })
	var searched time.Time
	all, ctx := errgroup.WithContext(ctx)
	for {
		if time.Since(searched) > loaderInterval {
			s.findLoaders()
			searched = time.Now()
		}
		changed := s.mesh.PresentChanged()
		wanted := s.services(h)
		var stopping []chan struct{}
		for key, r := range services {
			if wanted[key] == nil {
				r.stop()
				delete(services, key)
				stopping = append(stopping, r.done)
			}
		}
		waiting, cancel := context.WithTimeout(ctx, time.Second)
		for _, done := range stopping { // a new service may need the port
			select {
			case <-done:
			case <-waiting.Done():
			}
		}
		cancel()
		for key, open := range wanted {
			if _, runs := services[key]; runs {
				continue
			}
			own, stop := context.WithCancel(ctx)
			done := make(chan struct{})
			services[key] = running{stop, done}
			s.starting.Add(1)
			all.Go(func() error {
				defer close(done)
				s.keep(own, key.name, open)
				return nil
			})
		}
		first()
		if !mesh.Wait(ctx, changed, 5*time.Second) {
			return all.Wait()
		}
	}
}

// keep runs a service until ctx ends, and restarts it after an error: the device or the port may be
// available again later.
func (s *Server) keep(ctx context.Context, name string, open func() (runner, error)) {
	warnings, log := &s.mesh.Warnings, s.mesh.Log.With("service", name)
	defer warnings.Set(name, nil)
	tried := sync.OnceFunc(func() { s.starting.Add(-1) })
	for {
		r, err := open()
		tried()
		if err == nil {
			log.Info("serving nodes")
			if warnings.Set(name, nil) {
				log.Info("service recovered")
			}
			err = r.Run(ctx)
		}
		if ctx.Err() != nil {
			return
		}
		if warnings.Set(name, err) && err != nil {
			log.Error("service for nodes failed", "err", err)
		}
		if !mesh.Sleep(ctx, 2*time.Second) {
			return
		}
	}
}

// services returns the services for the present networks and addresses, with a function to open each service.
func (s *Server) services(h *boot.Handler) map[service]func() (runner, error) {
	cfg := s.mesh.Config
	wanted := map[service]func() (runner, error){}
	served := map[device][]netip.Addr{}
	inv := s.mesh.Present()
	self, listed := inv.Head(s.mesh.Name)
	if !listed {
		return wanted
	}
	s.addDNS(wanted, self.Addresses)
	interfaces := sync.OnceValue(identity.Interfaces) // asks the kernel, and only DHCP needs the answer
	for n := range inv.Networks() {
		addr, on := self.AddressIn(n.Prefix)
		if !on && n.ServesDHCP() && n.IsRouted(inv) {
			addr = self.AddressFor(n.Prefix) // a DHCP relay sends the requests to this address
		}
		if addr.BitLen() != n.Prefix.Addr().BitLen() || addr.Is6() && !n.ServesDHCP() {
			continue
		}
		if cfg.Specific() && addr != cfg.Bind {
			wanted[service{name: "HTTP on " + addr.String(), addr: addr}] = func() (runner, error) {
				l, err := config.Listen(addr, s.mesh.Describe().HTTPPort, "http-port", mesh.IsHead(s.mesh.View))
				return runFunc(func(ctx context.Context) error { return s.http(ctx, l, s.counted(h)) }), err
			}
		}
		if !n.ServesDHCP() {
			continue
		}
		if cfg.TFTPPort >= 0 {
			wanted[service{name: "TFTP on " + addr.String(), addr: addr}] = func() (runner, error) { return s.openTFTP(h, addr, nil) }
		}
		if all := boot.ServedBroadcast(self, n.Prefix); s.firstScriptByTFTP() && all.IsValid() && on {
			wanted[service{name: "TFTP on " + all.String(), addr: addr}] = func() (runner, error) {
				return s.openTFTP(h, all, func() bool { return s.answersAt(addr) })
			}
		}
		if cfg.DHCPPort < 0 {
			continue
		}
		if i, ok := interfaces()[addr]; ok {
			d := device{i.Name, i.Index}
			served[d] = append(served[d], addr)
		}
	}
	for d, addresses := range served {
		s.addDHCP(wanted, h, d, addresses)
	}
	return wanted
}

func (s *Server) openTFTP(h *boot.Handler, addr netip.Addr, answers func() bool) (runner, error) {
	return tftp.New(tftp.Config{
		Addr: netip.AddrPortFrom(addr, uint16(s.mesh.Config.TFTPPort)).String(), Open: s.events.WatchTFTP(h.OpenTFTP), Answers: answers, IsMachine: mesh.IsMachine(s.mesh.View), Logger: s.mesh.Log,
		Networks: func() ([]tftp.Network, <-chan struct{}) {
			changed := s.mesh.Changed()
			return networksAt(s.mesh.View(), addr), changed
		},
	})
}

// networksAt returns the networks whose machines may send requests to an address of this head.
func networksAt(inv *inventory.Inventory, addr netip.Addr) (all []tftp.Network) {
	for n := range inv.Networks() {
		isReached := n.Prefix.Contains(addr) || n.IsRouted(inv) && n.Prefix.Addr().Is4() == addr.Is4()
		if !isReached || !n.ServesDHCP() {
			continue
		}
		network := tftp.Network{Prefix: n.Prefix}
		if n.MTU != nil {
			network.MTU = *n.MTU
		}
		all = append(all, network)
	}
	return all
}

// firstScriptByTFTP reports whether iPXE gets the first script by a TFTP broadcast. iPXE supports broadcasts
// only on the standard port.
func (s *Server) firstScriptByTFTP() bool { return s.mesh.Config.TFTPPort == 69 }
