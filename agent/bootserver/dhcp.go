package bootserver

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/boot/dhcp"
	"github.com/clustervision/luna/fsm"
	"github.com/clustervision/luna/inventory"
)

// addDHCP adds the services of a device, at whose addresses this head answers DHCP.
func (s *Server) addDHCP(wanted map[service]func() (runner, error), h *boot.Handler, d device, addresses []netip.Addr) {
	slices.SortFunc(addresses, netip.Addr.Compare)
	addresses = slices.Compact(addresses)
	four := slices.DeleteFunc(slices.Clone(addresses), netip.Addr.Is6)
	six := addresses[len(four):]
	hasDHCPv6 := slices.ContainsFunc(six, func(a netip.Addr) bool { // the other addresses are only for relays
		n, ok := s.mesh.Present().NetworkOf(a)
		return ok && n.ServesDHCP()
	})
	for name, own := range map[string][]netip.Addr{"DHCP on ": four, "DHCPv6 on ": six} {
		if len(own) > 0 {
			key := service{name: name + d.name, device: d, segment: fmt.Sprint(own, hasDHCPv6)}
			wanted[key] = func() (runner, error) { return s.openDHCP(d.name, own, hasDHCPv6) }
		}
	}
	if hasDHCPv6 && s.firstScriptByTFTP() {
		group := boot.AllServers.WithZone(d.name)
		wanted[service{name: "TFTP on " + group.String(), device: d, segment: fmt.Sprint(six)}] = func() (runner, error) {
			return s.openTFTP(h, group, func() bool { return slices.ContainsFunc(six, s.answersAt) })
		}
	}
}

// answersAt reports whether this head now answers DHCP in the network of its address.
func (s *Server) answersAt(own netip.Addr) bool {
	n, ok := s.mesh.View().NetworkOf(own)
	return ok && s.dhcpDuty(n.ID) != dhcp.Silent
}

func (s *Server) openDHCP(device string, addresses []netip.Addr, hasDHCPv6 bool) (runner, error) {
	return dhcp.New(dhcp.Config{
		Device: device, Address: addresses[0], MoreAddresses: addresses[1:], Self: s.mesh.Name, View: s.mesh.Present, Live: s.mesh.Serves,
		Answers: s.dhcpDuty, Lease: s.leases.commit, LeaseTime: mesh.LeaseTime, Loaders: s.loaders.installed, Logger: s.mesh.Log,
		FirstScript: s.firstScriptByTFTP(), Unbootable: s.loaders.report, Observe: s.observeDHCP, Count: s.metrics.CountDHCP,
		Probed: func() { s.events.AddProbe(device) }, HasDHCPv6: hasDHCPv6,
		Router: func(problem error) { s.mesh.Warnings.Set("router on "+device, problem) },
	})
}

// observeDHCP records a DHCP request. The first accepted address of a firmware begins the boot of a node, also if a foreign DHCP
// server has offered the address. The requests of running nodes are recorded only if there is a problem, or if the node has
// never booted from a head.
func (s *Server) observeDHCP(o dhcp.Observation) {
	e := api.Event{
		Type: api.EventDHCP, MAC: o.Machine.MAC, Network: o.Network, Address: o.Address, Accepted: o.Accepted,
		Firmware: o.Machine.Describe(), File: o.File, Failed: o.Problem != "", Message: o.Problem,
	}
	note := ""
	if o.Foreign.IsValid() {
		e.Type, e.Server = api.EventForeign, o.Foreign
		note = "the machine has accepted the address of a foreign DHCP server: " + o.Foreign.String()
		s.foreign.add(o.Foreign, o.Network, o.Machine.MAC)
	}
	if o.Node != nil && e.Firmware == "" && !e.Failed && e.Type == api.EventDHCP {
		if status, ok := s.mesh.View().Status(o.Node.ID); ok && status.Stage != "" {
			return
		}
	}
	if o.Accepted && !o.Foreign.IsValid() {
		s.sightings.addLease(o.Machine.MAC, o.Address)
		if o.Node != nil && e.Firmware != "" {
			s.sightings.addFirmware(o.Node, o.Address)
		}
	}
	awake := s.events.Add(e)
	if o.Node != nil && (o.Accepted || o.Foreign.IsValid()) && e.Firmware != "" {
		s.reports.address(o.Node, o.Machine.Firmware, awake, note)
	}
}

// dhcpDuty returns the machines to answer on a network now.
func (s *Server) dhcpDuty(network inventory.ID) dhcp.Duty {
	inv := s.mesh.View()
	n, ok := inv.NetworkByID(network)
	if !ok || !n.ServesDHCP() {
		return dhcp.Silent
	}
	holder, ok := inv.HeadByID(n.Duty.Holder)
	return dutyOf(s.mesh.State().Rights(), ok && holder.Name == s.mesh.Name, ok && s.mesh.IsAlive(holder.Name))
}

// dutyOf returns the machines to answer with the given rights. Only the holder of the network answers every
// machine.
//
// In the state CutOff, the holder answers known nodes. A head without contact to the holder answers known
// nodes too. Two heads may then answer the same node. Both answers are equal, because the answers follow from
// the replicated state.
func dutyOf(r mesh.Rights, isHolder, holderAlive bool) dhcp.Duty {
	switch {
	case r.UnknownMachines && isHolder:
		return dhcp.Everyone
	case r.KnownNodes && !r.UnknownMachines && (isHolder || !holderAlive):
		return dhcp.KnownNodes
	}
	return dhcp.Silent
}

// leases commits leases for unknown machines.
type leases struct {
	mesh *mesh.Mesh

	mu      sync.Mutex
	pending map[inventory.ID]int // leases that are being committed, by network
}

// commit commits a lease for an unknown machine, with another address than the machine has declined. If no
// address is free, commit returns an error without a log entry, because any machine can invent hardware
// addresses.
func (l *leases) commit(ctx context.Context, network string, mac inventory.MAC, declined netip.Addr) (netip.Addr, time.Duration, error) {
	c := inventory.LeaseAddress{Network: network, MAC: mac, TTL: mesh.LeaseTime, Declined: declined}
	done, err := l.reserve(c)
	if err != nil {
		return netip.Addr{}, 0, err
	}
	defer done()
	r, err := l.mesh.Propose(ctx, l.mesh.Self(), c)
	var lease inventory.Lease
	if err == nil {
		err = r.Into(&lease)
	}
	return lease.Addr, mesh.LeaseTime, err
}

// renew extends a lease after half of its time, as a DHCP client would.
func (l *leases) renew(ctx context.Context, lease *inventory.Lease) {
	inv := l.mesh.View()
	network, ok := inv.NetworkByID(lease.Network)
	if !ok || lease.Expires.Sub(inv.Clock()) > mesh.LeaseTime/2 {
		return
	}
	if _, _, err := l.commit(ctx, network.Name, lease.MAC, netip.Addr{}); err != nil {
		l.mesh.Log.Debug("cannot renew a lease", "mac", lease.MAC, "err", err) // the machine asks again
	}
}

// reserve checks for a free address besides the addresses of the pending leases. The caller calls done after
// the commit.
func (l *leases) reserve(c inventory.LeaseAddress) (done func(), err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	inv := l.mesh.View()
	n, ok := inv.Network(c.Network)
	if !ok {
		return nil, inventory.NotFound("network", c.Network)
	}
	if err := fsm.CheckPool(inv, n, c, l.pending[n.ID], inv.Clock()); err != nil {
		return nil, err
	}
	l.pending[n.ID]++
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.pending[n.ID]--; l.pending[n.ID] == 0 {
			delete(l.pending, n.ID)
		}
	}, nil
}
