// Package power controls the BMCs of nodes, and records their logins, certificates and facts.
package power

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/bmc"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/maintenance"
	"github.com/clustervision/luna/node/state"
)

const (
	// storeTimeout bounds the time to record which nodes are off, and the states of Redfish services.
	storeTimeout = 3 * time.Second
	// silence ends a query if the BMC answers nothing at all. A BMC that works with IPMI gets the whole timeout.
	silence = 4 * time.Second
)

// Controller controls BMCs.
type Controller struct {
	mesh      *mesh.Mesh
	logins    *Logins
	services  *services
	inquiries *inquiries
}

// New returns a Controller. The Controller adds accepted logins of BMCs to logins.
func New(m *mesh.Mesh, logins *Logins) *Controller {
	return &Controller{m, logins, newServices(m), &inquiries{queue: make(chan *inquiry, 64), last: map[inventory.ID]*inquiry{}}}
}

// target is a node with its BMC.
type target struct {
	bmc.Target
	node    *inventory.Node
	network netip.Prefix // that of the address in the inventory
	refusal error        // why the BMC cannot be used
	// possible has the addresses that the interface BMC may have. It is nil for another interface.
	possible []netip.Addr

	logins   []bmc.Login
	revision int // of the changes in the BMC, at the time of logins
}

// Power executes an operation on the BMCs of the selected nodes. No event contains a password.
func (p *Controller) Power(ctx context.Context, nodes string, r api.PowerRequest, forward bool, progress func(api.JobEvent)) error {
	if r.Do == string(bmc.Shutdown) && forward && !r.DryRun {
		return p.shutdown(ctx, nodes, r, progress)
	}
	return p.once(ctx, nodes, r, forward, progress)
}

// once is Power with a single operation on each BMC.
func (p *Controller) once(ctx context.Context, nodes string, r api.PowerRequest, forward bool, progress func(api.JobEvent)) error {
	op, err := operation(r)
	if err != nil || r.Parallel < 0 || r.Timeout < 0 {
		return inventory.Errorf(inventory.KindInvalid, "node", nodes, "%v", cmp.Or(err, errors.New("parallel and timeout cannot be negative")))
	}
	if r.Do == api.DoSetup {
		if err := p.checkSetUp(ctx); err != nil {
			return err
		}
	} else if err := p.mesh.Fresh(ctx); err != nil { // without a leader, the state of the local head decides
		mesh.Stale(ctx, err.Error())
	}
	inv := p.mesh.View()
	names, err := inv.SelectNodes(nodes)
	if err != nil {
		return err
	}
	for _, name := range names { // before any BMC is switched
		if _, ok := inv.Node(name); !ok {
			return inventory.NotFound("node", name)
		}
	}
	first := api.JobEvent{Phase: "power", Nodes: names}
	if forward && slices.Contains([]bmc.Op{bmc.On, bmc.Reset, bmc.Cycle}, op) {
		first.Nodes, first.Message = withoutMaintenance(inv, nodes, names)
	}
	names = first.Nodes
	progress(first)
	// The networks are handled in turn, because Parallel limits the total number of operations.
	byNetwork := map[netip.Prefix][]target{}
	for _, name := range names {
		n, _ := inv.Node(name)
		t := targetOf(inv, n, cmp.Or(r.Interface, inventory.BMC))
		t.refusal = cmp.Or(t.refusal, checkMachine(inv, t, op, names))
		if t.refusal == nil && r.Do == api.DoSetup {
			t.refusal = newSetup(inv, n, r.Setup).check()
		}
		if t.refusal != nil || r.DryRun {
			progress(event(t, bmc.Outcome{Err: t.refusal}, ""))
			continue
		}
		network := firstNetwork(inv, t)
		byNetwork[network] = append(byNetwork[network], t)
	}
	for _, network := range sortedNetworks(byNetwork) {
		if !forward {
			p.executeHere(ctx, byNetwork[network], r, progress)
		} else if err := p.search(ctx, inv, network, byNetwork[network], r, progress); err != nil {
			return err
		}
	}
	progress(api.JobEvent{Phase: api.JobDone})
	return nil
}

// withoutMaintenance returns the nodes of a selection that may start, and a message about the others.
func withoutMaintenance(inv *inventory.Inventory, selection string, names []string) (_ []string, message string) {
	names, notes := maintenance.LeaveOut(selection, names, func(name string) (_, reason string) {
		n, _ := inv.Node(name)
		return name, n.Maintenance
	})
	if notes == nil {
		return names, ""
	}
	return names, notes[0]
}

// operation returns the operation of a valid request.
func operation(r api.PowerRequest) (bmc.Op, error) {
	switch op := bmc.Op(r.Do); op {
	case api.DoSetup:
		return op, nil
	case bmc.NextBoot:
		return op, bootOf(r).Validate()
	case bmc.Inspect, bmc.ListPorts, bmc.ReadBIOS, bmc.ReadLog, bmc.ReadHealth:
		return op, nil
	}
	return bmc.ParseOp(r.Do)
}

func bootOf(r api.PowerRequest) bmc.Boot {
	return bmc.Boot{Device: bmc.Device(r.Boot.Device), Persistent: r.Boot.Persistent, Firmware: bmc.Firmware(r.Boot.Firmware)}
}

// BMC returns the BMC of a node with the possible logins.
func BMC(inv *inventory.Inventory, n *inventory.Node) (bmc.Target, error) {
	t := targetOf(inv, n, inventory.BMC)
	return t.Target, t.refusal
}

// targetOf returns the BMC of a node with the possible logins.
func targetOf(inv *inventory.Inventory, n *inventory.Node, nic string) target {
	t := target{node: n, Name: n.Name}
	refuse := func(format string, args ...any) target {
		t.refusal = fmt.Errorf(format, args...)
		return t
	}
	n = inv.BMCOwner(n)
	g, _ := inv.GroupByID(n.Group)
	i, ok := g.Interface(nic)
	if !ok {
		return refuse("it has no interface %[1]s: add one to its group %[2]s (luna group set %[2]s %[1]s=NETWORK), or use lpower --interface", nic, g.Name)
	}
	addresses := n.Interfaces[i.ID]
	addr := addresses.Main()
	network, hasAddress := inv.NetworkOf(addr)
	if !hasAddress {
		return refuse("its interface %s has no address: set a network with `luna group set %s %s=NETWORK`", nic, g.Name, nic)
	}
	t.network = network.Prefix
	if nic == inventory.BMC {
		if t.possible, t.refusal = possibleAddresses(inv, n, addr); t.refusal != nil {
			return t
		}
		addr = inv.PresentAddress(n, nic, t.possible[0])
	}
	t.Addr = netip.AddrPortFrom(addr, bmc.DefaultPort)
	if _, ok := inv.BMCSetupOf(n); !ok {
		return refuse("its group %s has no bmcsetup: give it one with `luna group set %s bmcsetup=NAME`", g.Name, g.Name)
	}
	t.logins = candidates(inv, n)
	t.Target = t.With(t.logins...)
	t.revision = inv.BMCChanges(n).Revision
	return t
}

// redfish returns the settings for Redfish of an operation.
func (p *Controller) redfish(g *guard, op bmc.Op, r api.PowerRequest) *bmc.RedfishService {
	s := &bmc.RedfishService{Guard: g, System: g.machine.BMCSystem}
	if _, known := p.mesh.View().RecordedLogin(g.node); p.services.state(g.node.ID).Only {
		s.Last = bmc.Redfish
	} else if known {
		s.Last = bmc.IPMI
	}
	if r.Timeout == 0 && s.Last != bmc.IPMI && (op == bmc.Status || op.Reads()) {
		s.Silence = silence
	}
	return s
}

// executeHere executes a valid request on the local head.
func (p *Controller) executeHere(ctx context.Context, targets []target, r api.PowerRequest, progress func(api.JobEvent)) {
	if r.Do == api.DoSetup {
		p.setUp(ctx, targets, r, progress)
		return
	}
	op, _ := operation(r)
	p.locate(ctx, targets, r)
	targets = slices.DeleteFunc(targets, func(t target) bool {
		if t.refusal != nil {
			progress(event(t, bmc.Outcome{Err: t.refusal}, p.mesh.Name))
		}
		return t.refusal != nil
	})
	list, guards := make([]bmc.Target, len(targets)), make([]*guard, len(targets))
	for i, t := range targets {
		guards[i] = p.guardOf(t, r)
		t.Redfish, t.Boot = p.redfish(guards[i], op, r), bootOf(r)
		list[i] = t.Target
	}
	var changes inventory.RecordStatus
	begin := p.mesh.Clocks.Now().UTC()
	for i, o := range bmc.Each(ctx, list, op, bmc.Options{Parallel: r.Parallel, Timeout: r.Timeout}) {
		t := targets[i]
		e := event(t, o, p.mesh.Name)
		e.Power.BMC = p.remember(guards[i], o)
		progress(e)
		if o.Err == nil || ctx.Err() == nil {
			changes.Statuses = append(changes.Statuses, p.switched(t.node, op, o, begin)...)
		}
		if o.Err == nil {
			p.logins.add(t.node, sighting{inventory.BMCLogin(t.logins[o.Further]), &t.revision})
			changes.Sightings = append(changes.Sightings, p.sightings(t)...)
		}
	}
	p.services.save(ctx)
	p.store(ctx, changes)
}

func (p *Controller) guardOf(t target, r api.PowerRequest) *guard {
	return &guard{services: p.services, node: p.mesh.View().BMCOwner(t.node), machine: t.node, retry: r.Retry, background: r.Background}
}

// switched returns the records of an operation. A start has the time at which the operation began, because the boot can begin
// before the answer of the BMC arrives.
func (p *Controller) switched(n *inventory.Node, op bmc.Op, o bmc.Outcome, begin time.Time) []inventory.NodeStatus {
	inv := p.mesh.View()
	switch {
	case op == bmc.On && state.StatusOf(inv, n).Off: // also after an error: the state off would hide a node that cannot start
		return state.Restart{At: begin}.Records(inv, n)
	case o.Err != nil:
		return nil
	case op == bmc.Shutdown && !o.Verified:
		return state.Shutdown(n, begin)
	case op == bmc.Off, op == bmc.Shutdown:
		return state.SwitchOff(n, p.mesh.Clocks.Now().UTC())
	case op == bmc.Cycle, op == bmc.Reset, op == bmc.On && !seemsOn(state.StatusOf(inv, n), begin):
		return state.Restart{At: begin}.Records(inv, n)
	}
	return nil
}

// seemsOn reports whether a node answers pings or is in the middle of a boot, so that the operation on begins no further boot.
func seemsOn(s *inventory.Status, now time.Time) bool {
	isBooting := s.Stage != "" && s.UpSince.IsZero() && now.Sub(s.Time) < state.StartTime()
	return s.Up || isBooting
}

// store records which nodes an administrator has switched off or on, and where their BMCs are. Without a leader, the operation
// succeeds without the record.
func (p *Controller) store(ctx context.Context, switched inventory.RecordStatus) {
	if len(switched.Statuses) == 0 && len(switched.Sightings) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), storeTimeout)
	defer cancel()
	if err := p.mesh.Do(ctx, p.mesh.Self(), switched); err != nil {
		p.mesh.Log.Warn("power state of nodes not stored", "nodes", len(switched.Statuses), "err", err)
	}
}

func event(t target, o bmc.Outcome, head string) api.JobEvent {
	r := &api.PowerResult{Node: t.Name, Address: t.Addr.Addr(), Head: head, Power: o.Power, Verified: o.Verified, Reading: readingOf(o)}
	if o.Err != nil {
		r.Error, r.Silent = o.Err.Error(), errors.Is(o.Err, bmc.ErrNoAnswer)
		r.Slow = errors.Is(o.Err, bmc.ErrSlow)
	}
	return api.JobEvent{Phase: "power", Power: r}
}
