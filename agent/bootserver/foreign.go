package bootserver

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/finding"
	"github.com/clustervision/luna/inventory"
)

const (
	// foreignTimeout is the time after the last accepted offer for which the status contains a foreign DHCP server.
	foreignTimeout = time.Hour
	// maxForeign and maxForeignClients limit the memory, because any machine can send forged DHCP requests.
	maxForeign, maxForeignClients = 10, 1000
	// arpTimeout is the time in which a machine on the local network answers an ARP request. The kernel sends three requests, one
	// each second.
	arpTimeout = 3 * time.Second
	// placeInterval is the time between two searches for the MAC address and the switch port of a server. ARP can fail, and the
	// table of a switch can be old or missing.
	placeInterval = 5 * time.Second
	// arpInterval is the time between two reads of arpTable.
	arpInterval = 250 * time.Millisecond
)

// arpTable is the neighbour table of the kernel for IPv4.
const arpTable = "/proc/thread-self/net/arp"

// foreignServer is a DHCP server on a network of the cluster whose address belongs to no head.
type foreignServer struct {
	addr    netip.Addr
	network string
}

// foreignServers has the foreign DHCP servers whose offers were accepted by machines.
type foreignServers struct {
	found   chan foreignServer // new entries without a place
	resolve func(context.Context, netip.Addr) inventory.MAC

	mu  sync.Mutex
	all map[foreignServer]*foreignUse
}

// foreignUse records the use of a foreign DHCP server.
type foreignUse struct {
	clients map[inventory.MAC]bool
	last    time.Time
	at      api.Machine // MAC address and switch port of the server, as far as they are known
}

// place returns the MAC address and the switch port for a warning.
func (u *foreignUse) place() string {
	switch {
	case u.at.Switch != "":
		return fmt.Sprintf(" (%s, at switch %s, port %s)", u.at.MAC, u.at.Switch, u.at.Port)
	case u.at.MAC != "":
		return fmt.Sprintf(" (%s)", u.at.MAC)
	}
	return ""
}

func newForeignServers() *foreignServers {
	return &foreignServers{found: make(chan foreignServer, maxForeign), resolve: resolve, all: map[foreignServer]*foreignUse{}}
}

// add records that a machine accepted the offer of a foreign DHCP server.
func (f *foreignServers) add(server netip.Addr, network string, client inventory.MAC) {
	f.mu.Lock()
	defer f.mu.Unlock()
	key := foreignServer{server, network}
	use, known := f.all[key]
	if !known {
		if len(f.all) >= maxForeign {
			return
		}
		use = &foreignUse{clients: map[inventory.MAC]bool{}}
		f.all[key] = use
		select {
		case f.found <- key:
		default: // the status shows the server without its place
		}
	}
	use.last = time.Now()
	if len(use.clients) < maxForeignClients {
		use.clients[client] = true
	}
}

// warnings describes the recorded servers. A server is deleted after foreignTimeout, if a new head has the address, and if
// DHCP is off on the network.
func (f *foreignServers) warnings(inv *inventory.Inventory) []finding.Warning {
	f.mu.Lock()
	defer f.mu.Unlock()
	var list []finding.Warning
	for s, use := range f.all {
		_, isHead := inv.HeadAt(s.addr)
		n, ok := inv.Network(s.network)
		if isHead || !ok || !n.ServesDHCP() || time.Since(use.last) > foreignTimeout {
			delete(f.all, s)
			continue
		}
		text := fmt.Sprintf("a foreign DHCP server answers on network '%s': %s%s. Machines that accepted its offers, and so do not boot from the heads: %d. "+
			"Stop the server, or configure it to ignore the nodes. If the server is for unknown machines, remove the DHCP range of the network: luna network set %s dhcp=y dhcp_range=",
			s.network, s.addr, use.place(), len(use.clients), s.network)
		list = append(list, finding.ForeignDHCP.New(text, finding.Subjects{"network": s.network, "server": s.addr.String()}))
	}
	return finding.Sorted(list)
}

// run finds the MAC addresses and the switch ports of new foreign servers until ctx ends.
func (f *foreignServers) run(ctx context.Context, m *mesh.Mesh, ports SwitchPorts) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(placeInterval):
			for _, s := range f.withoutPort() {
				f.search(ctx, s, ports)
			}
		case s := <-f.found:
			at := f.search(ctx, s, ports)
			m.Log.Warn("machines accept the offers of a foreign DHCP server", "addr", s.addr, "network", s.network, "mac", at.MAC, "switch", at.Switch, "port", at.Port)
		}
	}
}

// search records and returns what it finds of the MAC address and the switch port of a server.
func (f *foreignServers) search(ctx context.Context, s foreignServer, ports SwitchPorts) api.Machine {
	mac := f.resolve(ctx, s.addr)
	if mac == "" {
		return api.Machine{}
	}
	at := []api.Machine{{MAC: mac}}
	ports.Locate(ctx, at)
	f.setPlace(s, at[0])
	return at[0]
}

// withoutPort returns the servers whose switch port is unknown.
func (f *foreignServers) withoutPort() []foreignServer {
	f.mu.Lock()
	defer f.mu.Unlock()
	var list []foreignServer
	for s, use := range f.all {
		if use.at.Switch == "" && time.Since(use.last) < foreignTimeout {
			list = append(list, s)
		}
	}
	return list
}

func (f *foreignServers) setPlace(s foreignServer, at api.Machine) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if use, ok := f.all[s]; ok {
		use.at = at
	}
}

// resolve returns the MAC address of a machine on the local network, or "". The kernel sends an ARP request before the
// first packet to an address. Therefore resolve sends a packet to port 9 (discard).
func resolve(ctx context.Context, a netip.Addr) inventory.MAC {
	conn, err := net.DialUDP("udp4", nil, net.UDPAddrFromAddrPort(netip.AddrPortFrom(a, 9)))
	if err != nil {
		return "" // no route
	}
	defer conn.Close()
	if _, err := conn.Write([]byte{0}); err != nil {
		return ""
	}
	var mac inventory.MAC
	deadline := time.Now().Add(arpTimeout)
	for mac == "" && time.Now().Before(deadline) && mesh.Sleep(ctx, arpInterval) {
		table, _ := os.ReadFile(arpTable) // empty after an error
		mac = macIn(table, a)
	}
	return mac
}

// macIn returns the MAC address of an IPv4 address in the format of arpTable, or "". The columns are the IP address, the
// hardware type, flags, the MAC address, a mask and the device. Without an answer to ARP, the MAC address is 00:00:00:00:00:00.
func macIn(table []byte, a netip.Addr) inventory.MAC {
	for line := range strings.Lines(string(table)) {
		columns := strings.Fields(line)
		if len(columns) < 4 || columns[0] != a.String() {
			continue
		}
		if mac, err := inventory.ParseMAC(columns[3]); err == nil {
			return mac
		}
	}
	return ""
}
