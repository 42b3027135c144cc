package doctor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/agent/identity"
	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/boot/tftp"
	"github.com/clustervision/luna/internal/bounded"
	"github.com/clustervision/luna/inventory"
)

const (
	// listenTime is the time for answers of DHCP servers, and for packets of the spanning tree. dnsmasq pings an address for
	// three seconds before the offer. A switch sends a BPDU every two seconds.
	listenTime = 5 * time.Second
	// fileTimeout bounds a download.
	fileTimeout = 5 * time.Second
	// foreignPeriod is the age of accepted offers of a foreign DHCP server that are reported.
	foreignPeriod = time.Hour
)

// Names of the tests.
const (
	testHeads    = "heads"
	testDHCP     = "dhcp"
	testRequests = "dhcp-requests"
	testSegment  = "wire"
	testTFTP     = "tftp"
	testHTTP     = "http"
	testMTU      = "mtu"
	testSTP      = "stp"
	testClocks   = "clocks"

	testNetmask   = "netmask"
	testRouters   = "router-advertisements"
	testRoute     = "route"
	testGateway   = "gateway"
	testConflict  = "address-conflict"
	testForwarder = "dns-forwarder"
	testLimits    = "kernel-limit"

	testInterface = "interface" // has no problem of its own: see differentMTU
)

// result is the result of a test.
type result struct {
	Test    string `json:"test"`
	Head    string `json:"head"`               // head that made the test
	Network string `json:"network,omitempty"`  // tested network
	Device  string `json:"device,omitempty"`   // network interface of Head
	MTU     int    `json:"mtu,omitempty"`      // of Device
	NodeMTU int    `json:"node_mtu,omitempty"` // setting mtu of Network; 0: not set

	Prefix netip.Prefix `json:"prefix,omitzero"`  // of Network
	Holder string       `json:"holder,omitempty"` // node, device or head to which Addr belongs

	To   string     `json:"to,omitempty"`  // tested head
	Addr netip.Addr `json:"addr,omitzero"` // of the tested head or name server, of a foreign DHCP server or a router, or of a conflict
	Port int        `json:"port,omitempty"`

	Delay time.Duration `json:"delay,omitempty"` // forward delay of the spanning tree; 0: no spanning tree
	Node  string        `json:"node,omitempty"`  // node with the problem

	Own    netip.Prefix `json:"own,omitzero"`      // address of Head in Network, if its netmask is wrong
	MACs   string       `json:"macs,omitempty"`    // that answer for Addr
	OfHead bool         `json:"of_head,omitempty"` // Addr belongs to Head
	Taken  bool         `json:"taken,omitempty"`   // Head has Addr, although it belongs to Holder

	Setting string `json:"setting,omitempty"` // of the kernel of Head
	Limit   int    `json:"limit,omitempty"`   // value of Setting
	Needed  int    `json:"needed,omitempty"`  // lowest value for the inventory

	Problem  string `json:"problem,omitempty"`  // empty if the test has passed
	Answered bool   `json:"answered,omitempty"` // the tested head has answered with an error
	Error    string `json:"error,omitempty"`    // reason why the test has no result
}

// maxForeign limits the foreign DHCP servers from events, because a hostile machine can invent servers.
const maxForeign = 10

// test makes the tests of the local head in each network with an address of the head.
func (d *Doctor) test(ctx context.Context) []result {
	m := d.mesh
	m.ReadAddresses() // an administrator may have corrected an address just now
	var (
		all        results
		inv, alive = m.View(), m.Alive()
		self       = m.Describe()
		interfaces = identity.Interfaces()
	)
	files, cancel := context.WithTimeout(ctx, fileTimeout)
	defer cancel()
	run := func(r result, name string, test func(*result) error) {
		r.Test = name
		all.running.Go(func() {
			if err := test(&r); err != nil {
				r.Error = err.Error()
			}
			all.add(r)
		})
	}
	all.add(d.acceptedOffers(ctx)...)
	segments := segmentsOf(inv, self.AddressIn, interfaces)
	for _, n := range testedNetworks(inv) {
		addr, on := self.AddressIn(n.Prefix)
		device, up := interfaces[addr]
		if !on || !up {
			continue
		}
		segment := segments[device.Index]
		r := result{Test: testInterface, Head: m.Name, Network: n.Name, Device: device.Name, MTU: device.MTU, NodeMTU: nodeMTU(n, segment)}
		all.add(r)
		if len(segment) > 1 {
			all.add(result{Test: testSegment, Head: m.Name, Network: n.Name, Problem: segmentProblem(inv, n, segment)})
		}
		run(r, testSTP, func(r *result) error { return forwardDelay(&device, r) })
		servesDHCP := n.ServesDHCP() && m.Config.DHCPPort >= 0
		if servesDHCP {
			run(r, testDHCP, func(r *result) error {
				servers, err := probeDHCP(&device, n)
				for _, s := range servers {
					found := *r
					found.Addr, found.Problem = s.Addr, "the server answers a test request from its MAC address "+string(s.MAC)
					all.add(found)
				}
				return err
			})
		}
		if servesDHCP && addr.Is6() {
			run(r, testRouters, func(r *result) error {
				problems, err := checkRouters(&device, *r)
				all.add(problems...)
				return err
			})
		}
		for h := range inv.Heads() {
			to, on := h.AddressIn(n.Prefix)
			if h.Name == m.Name || h.Witness || !alive[h.Name] || !on {
				continue
			}
			r.To, r.Addr, r.Port = h.Name, to, h.HTTPPort
			run(r, testHTTP, func(r *result) error { return readScript(files, r) })
			if servesDHCP {
				run(r, testRequests, func(r *result) error { return d.awaitProbe(ctx, r) })
			}
			run(r, testMTU, func(r *result) error { return pingLarge(addr, r) })
			if r.Port = m.Config.TFTPPort; servesDHCP && r.Port > 0 {
				run(r, testTFTP, func(r *result) error { return d.readLoader(files, r) })
			}
		}
	}
	d.testWiring(ctx, &all)
	return all.wait()
}

// testWiring starts the tests of the addresses, the limits, the routes and the name servers of the local head.
func (d *Doctor) testWiring(ctx context.Context, all *results) {
	inv := d.mesh.Present()
	self, ok := d.self(inv)
	if !ok {
		return
	}
	all.add(netmasks(inv, self)...)
	all.add(takenByHead(inv, self)...)
	all.add(gateways(inv, self, "/proc/sys/net")...)
	low := lowLimits(inv, self, proc)
	d.record(testLimits, low)
	all.add(low...)
	d.record(testRoute, missingRoutes(inv, self))
	for _, n := range relayedNetworks(inv, self) {
		all.running.Go(func() { all.add(followRoute(self.Name, n)) })
	}
	all.running.Go(func() {
		found := d.forwarders(ctx, inv)
		d.record(testForwarder, found)
		all.add(found...)
	})
	all.running.Go(func() {
		alive := d.mesh.Alive()
		all.add(conflicts(ctx, inv, self, func(n *inventory.Network) map[netip.Addr]holder {
			if !isFirstIn(inv, n, self.Name, alive) {
				return nil
			}
			return holdersIn(inv, n)
		})...)
	})
}

// acceptedOffers returns a problem for each foreign DHCP server whose offers machines have accepted.
func (d *Doctor) acceptedOffers(ctx context.Context) []result {
	m, accepted := d.mesh, map[result]bool{}
	for _, e := range d.observer.Events(ctx, api.EventQuery{Since: m.Clocks.Now().Add(-foreignPeriod), Local: true}) {
		if _, isHead := m.View().HeadAt(e.Server); e.Type == api.EventForeign && !isHead && len(accepted) < maxForeign {
			accepted[result{Test: testDHCP, Head: m.Name, Network: e.Network, Addr: e.Server, Problem: "machines have accepted offers of the server in the last hour"}] = true
		}
	}
	return slices.Collect(maps.Keys(accepted))
}

// awaitProbe checks that the DHCP server of the local head receives the test request of any remote head.
func (d *Doctor) awaitProbe(ctx context.Context, r *result) error {
	since := time.Now() // an earlier request can be from the previous test
	if !mesh.Sleep(ctx, listenTime) {
		return ctx.Err()
	}
	if d.observer.LastProbe(r.Device).Before(since) {
		r.Problem = "the test requests of the other heads do not arrive at " + r.Device
	}
	return nil
}

// readLoader reads a boot loader from a head by TFTP, like the firmware of a node.
func (d *Doctor) readLoader(ctx context.Context, r *result) error {
	installed, name := boot.FindLoaders(d.mesh.Config.IPXEDirs...), ""
	for _, p := range boot.Platforms {
		if _, ok := installed.For(p.Arches[0]); ok {
			name = cmp.Or(name, p.Loader)
		}
	}
	if name == "" {
		return errors.New("no boot loader is installed on the head: " + boot.ArchX64.InstallHint())
	}
	err := tftp.Fetch(ctx, netip.AddrPortFrom(r.Addr, uint16(r.Port)), name)
	if errors.Is(err, os.ErrPermission) { // says nothing about the tested head
		return fmt.Errorf("its own firewall forbids a request to head %s: %w", r.To, err)
	}
	r.setProblem(err)
	return nil
}

// readScript reads the boot menu from a head by HTTP, like iPXE on a node.
func readScript(ctx context.Context, r *result) error {
	url := "http://" + netip.AddrPortFrom(r.Addr, uint16(r.Port)).String() + "/luna?step=boot"
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	answer, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(request)
	if err == nil {
		defer answer.Body.Close()
		var text []byte
		if text, err = bounded.ReadAll(answer.Body, 1<<20); err == nil && answer.StatusCode != http.StatusOK {
			err = errors.New(strings.TrimSpace(string(text)))
		}
	}
	r.setProblem(err)
	return nil
}

// setProblem stores the error of a download. An error that is no network error is an answer of the tested head.
func (r *result) setProblem(err error) {
	if err == nil {
		return
	}
	failed, isNetwork := errors.AsType[net.Error](err)
	text := err.Error()
	if isNetwork && failed.Timeout() {
		text = "no answer"
	}
	r.Problem, r.Answered = fmt.Sprintf("%s, port %d: %s", r.Addr, r.Port, text), !isNetwork
}
