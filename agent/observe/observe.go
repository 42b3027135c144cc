// Package observe records the behaviour of machines while no program of Luna runs on them: DHCP requests, files that machines
// read from the local head, and answers to pings.
//
// DHCP requests and files stay in the memory of the head. A query asks all live heads. The other events of a query come from the
// replicated inventory: the history of boots contains the stages and the pings, and the log contains the changes.
package observe

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unicode"

	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
)

// Limits of the memory. Any machine can invent MAC addresses.
const (
	maxUnknown    = 1000 // unknown machines
	unknownEvents = 20   // of an unknown machine
	nodeEvents    = 64   // of a node
	// maxEvents is the number of events of all nodes, about 50 MB. With more than 2,000 nodes, each node has fewer than
	// nodeEvents.
	maxEvents = 128_000
	maxText   = 200 // bytes of a file name or a message
)

const (
	// repeatTimeout is the longest time between two events that are counted as one event. A machine needs longer for a reboot.
	repeatTimeout = 30 * time.Second
	// repeatDistance is the number of events that a machine can repeat in turn, for example a request and a refused file.
	repeatDistance = 4
	// machineTimeout is the time after the last request for which an unknown machine is listed.
	machineTimeout = 24 * time.Hour
	// powerOnGap is longer than the time between two DHCP requests of the same boot.
	powerOnGap = 30 * time.Second
)

// Observer records events in the memory of the local head, and answers queries about the events of all heads.
type Observer struct {
	HTTPBytes, TFTPBytes atomic.Int64 // sent to machines since the start

	name   string // of the local head
	view   func() *inventory.Inventory
	now    func() time.Time                                        // by the clocks of most heads
	remote func(ctx context.Context, q api.EventQuery) []api.Event // events in the memory of the remote heads

	mu      sync.Mutex
	nodes   map[inventory.MAC]*machine
	unknown map[inventory.MAC]*machine
	probes  map[string]time.Time // last test request of luna doctor, by network device
	stopped chan struct{}        // closed when the head stops
}

// machine has the events of a machine. The embedded api.Machine is only complete for unknown machines.
type machine struct {
	api.Machine
	awake  time.Time    // first request after a pause of inventory.AddressTimeout
	events []*api.Event // the newest last
}

// New returns an Observer without events.
func New(m *mesh.Mesh) *Observer {
	o := newObserver(m.Name, m.View, m.Clocks.Now)
	o.remote = func(ctx context.Context, q api.EventQuery) []api.Event { return askHeads(ctx, m, q) }
	m.ReportStatus(func(h *api.HeadStatus) { h.Machines = o.Unknown() })
	return o
}

func newObserver(name string, view func() *inventory.Inventory, now func() time.Time) *Observer {
	return &Observer{
		name: name, view: view, now: now, stopped: make(chan struct{}), probes: map[string]time.Time{},
		nodes: map[inventory.MAC]*machine{}, unknown: map[inventory.MAC]*machine{},
	}
}

// Run removes old events until ctx ends. Then Run ends the queries that wait for new events.
func (o *Observer) Run(ctx context.Context) error {
	defer close(o.stopped)
	for mesh.Sleep(ctx, time.Hour) {
		o.clean()
	}
	return nil
}

// clean removes the unknown machines without recent requests, and the events of deleted nodes.
func (o *Observer) clean() {
	inv, now := o.view(), o.now()
	o.mu.Lock()
	defer o.mu.Unlock()
	for mac, m := range o.unknown {
		if now.Sub(m.Last) > machineTimeout {
			delete(o.unknown, mac)
		}
	}
	for mac := range o.nodes {
		if _, ok := inv.NodeByMAC(mac); !ok {
			delete(o.nodes, mac)
		}
	}
}

// Add records a DHCP request, and sets the time and the head of the event. Add returns the time of the first request of the
// machine after a long pause.
func (o *Observer) Add(e api.Event) (awake time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	m, added := o.begin(e)
	m.update(added)
	m.end(added)
	return m.awake
}

// AddProbe records that the DHCP server on a network device has received a test request of luna doctor.
func (o *Observer) AddProbe(device string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.probes[device] = time.Now()
}

// LastProbe returns the local time of the last call of AddProbe for a network device, or zero.
func (o *Observer) LastProbe(device string) time.Time {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.probes[device]
}

// begin adds an event to the events of its machine.
func (o *Observer) begin(e api.Event) (*machine, *api.Event) {
	e.Time, e.Head = o.now().UTC(), o.name
	e.File, e.Message = shorten(e.File), shorten(e.Message)
	m, limit := o.machine(e.MAC, e.Time)
	if excess := len(m.events) + 1 - limit; excess > 0 {
		m.events = slices.Delete(m.events, 0, excess)
	}
	m.events = append(m.events, &e)
	return m, &e
}

// machine returns the machine with the MAC address, and the maximum number of its events. If the list of unknown machines is
// full, a new machine replaces the machine with the oldest request.
func (o *Observer) machine(mac inventory.MAC, now time.Time) (m *machine, limit int) {
	_, isNode := o.view().NodeByMAC(mac)
	m = cmp.Or(o.nodes[mac], o.unknown[mac], &machine{MAC: mac, First: now})
	if isNode {
		delete(o.unknown, mac)
		o.nodes[mac] = m
		return m, min(nodeEvents, max(unknownEvents, maxEvents/len(o.nodes)))
	}
	delete(o.nodes, mac)
	if o.unknown[mac] == nil && len(o.unknown) >= maxUnknown {
		delete(o.unknown, o.oldest())
	}
	o.unknown[mac] = m
	return m, unknownEvents
}

// oldest returns the unknown machine with the oldest request. A flood of invented addresses calls oldest for each packet.
func (o *Observer) oldest() (mac inventory.MAC) {
	var last time.Time
	for of, m := range o.unknown {
		if mac == "" || m.Last.Before(last) {
			mac, last = of, m.Last
		}
	}
	return mac
}

// update updates the description of a machine after a DHCP request.
func (m *machine) update(e *api.Event) {
	if e.Firmware != "" && !strings.HasPrefix(e.Firmware, "iPXE") && e.Time.Sub(m.Last) > powerOnGap {
		m.First = e.Time // the machine was switched on again
	}
	if e.Time.Sub(m.Last) > inventory.AddressTimeout {
		m.awake = e.Time
	}
	m.Last, m.Network = e.Time, cmp.Or(e.Network, m.Network)
	m.Address, m.Firmware = cmp.Or(e.Address, m.Address), cmp.Or(e.Firmware, m.Firmware)
}

// end combines an event that has ended with an equal earlier event, if the machine repeats a few events in a short time. So a
// machine that repeats a request every few seconds does not remove its earlier events.
func (m *machine) end(e *api.Event) {
	at := slices.Index(m.events, e)
	if at < 0 {
		return // newer events have replaced the event during a long transfer
	}
	for _, old := range m.events[max(0, at-repeatDistance):at] {
		if !repeats(old, e) {
			continue
		}
		old.Count, old.Last = max(1, old.Count)+1, latest(e)
		old.Address, old.Accepted = cmp.Or(e.Address, old.Address), old.Accepted || e.Accepted
		old.File, old.Sent = cmp.Or(e.File, old.File), e.Sent
		m.events = slices.Delete(m.events, at, at+1)
		return
	}
}

// repeats reports whether e is the repetition of an earlier event. The first request of an unknown machine has no address and no
// file, because the lease is not committed yet.
func repeats(old, e *api.Event) bool {
	return old.Type == e.Type && old.Firmware == e.Firmware && old.Network == e.Network && old.Server == e.Server &&
		old.Failed == e.Failed && old.Message == e.Message && (old.File == e.File || e.Type == api.EventDHCP && (old.File == "" || e.File == "")) &&
		(old.Type != api.EventFile || !old.Last.IsZero()) && e.Time.Sub(latest(old)) < repeatTimeout
}

// latest returns the time of the last change of an event.
func latest(e *api.Event) time.Time {
	if e.Last.After(e.Time) {
		return e.Last
	}
	return e.Time
}

// Unknown returns the unknown machines that have sent DHCP requests to the local head, beginning with the oldest request.
func (o *Observer) Unknown() []api.Machine {
	now := o.now()
	o.mu.Lock()
	defer o.mu.Unlock()
	all := make([]api.Machine, 0, len(o.unknown))
	for _, m := range o.unknown {
		if now.Sub(m.Last) <= machineTimeout {
			all = append(all, m.Machine)
		}
	}
	slices.SortFunc(all, func(a, b api.Machine) int { return cmp.Or(a.Last.Compare(b.Last), cmp.Compare(a.MAC, b.MAC)) })
	return all
}

// shorten makes a short line of a text from a machine.
func shorten(s string) string {
	s = strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return ' '
		}
		return r
	}, strings.ToValidUTF8(s[:min(len(s), maxText)], ""))
	return strings.TrimSpace(s)
}
