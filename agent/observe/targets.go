package observe

import (
	"container/heap"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/history"
)

// queue is a heap of targets. The target with the earliest next ping is the first.
type queue []*target

func (q *queue) Len() int           { return len(*q) }
func (q *queue) Less(i, j int) bool { return (*q)[i].next.Before((*q)[j].next) }

func (q *queue) Swap(i, j int) {
	all := *q
	all[i], all[j] = all[j], all[i]
	all[i].position, all[j].position = i, j
}

func (q *queue) Push(t any) {
	t.(*target).position = len(*q)
	*q = append(*q, t.(*target))
}

func (q *queue) Pop() any {
	last := (*q)[len(*q)-1]
	*q = (*q)[:len(*q)-1]
	return last
}

// refresh updates the targets from the inventory. Usually, refresh reads only the changed nodes.
func (p *pinger) refresh(now time.Time) {
	inv := p.view()
	pinged := p.pingedInterfaces(inv)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.targets == nil {
		p.targets, p.byNode = map[netip.Addr]*target{}, map[inventory.ID]*target{}
	}
	nodes, known := inv.NodesChangedSince(p.inv)
	if !known {
		nodes, p.pinged = slices.Collect(maps.Keys(p.byNode)), nil
	}
	for g := range inv.Groups() {
		if pinged[g.ID] != p.pinged[g.ID] {
			for n := range inv.NodesOf(g.ID) {
				nodes = append(nodes, n.ID)
			}
		}
	}
	p.inv, p.pinged = inv, pinged
	for _, id := range nodes {
		p.refreshNode(id, now)
	}
}

// pingedInterfaces returns the boot interface of each group whose nodes the local head pings.
func (p *pinger) pingedInterfaces(inv *inventory.Inventory) map[inventory.ID]inventory.ID {
	responsible, pinged := map[inventory.ID]bool{}, map[inventory.ID]inventory.ID{}
	for n := range inv.Networks() {
		responsible[n.ID] = p.responsible(n)
	}
	for g := range inv.Groups() {
		if i, _ := g.Interface(inventory.BootIF); responsible[i.MainNetwork()] {
			pinged[g.ID] = i.ID
		}
	}
	return pinged
}

// addressOf returns the address at which the pinger pings a node, or zero.
func (p *pinger) addressOf(n *inventory.Node) netip.Addr {
	wanted := n.Interfaces[p.pinged[n.Group]].Main()
	if !wanted.IsValid() {
		return wanted
	}
	present := p.inv.PresentAddress(n, inventory.BootIF, wanted)
	switch {
	case p.seen == nil:
		return present
	case present != wanted:
		return wanted
	}
	return netip.Addr{}
}

// refreshNode adds, updates or removes the target of a node.
func (p *pinger) refreshNode(id inventory.ID, now time.Time) {
	status, ok := p.inv.Status(id)
	if !ok {
		status = &inventory.Status{}
	}
	var address netip.Addr
	var from time.Time
	n, ok := p.inv.NodeByID(id)
	if ok {
		from, ok = history.RunsFrom(n, status)
	}
	if ok {
		address = p.addressOf(n)
	}
	t := p.byNode[id]
	// A whole boot can lie between two refreshes. The answers of the earlier system say nothing about the new one.
	if t != nil && (t.address != address || !t.installed.Equal(status.Time)) {
		heap.Remove(&p.queue, t.position)
		delete(p.byNode, id)
		if p.targets[t.address] == t { // otherwise a different node has the address now
			delete(p.targets, t.address)
		}
		t = nil
	}
	if !address.IsValid() {
		return
	}
	if t == nil {
		t = &target{address: address}
		p.targets[address], p.byNode[id] = t, t
		heap.Push(&p.queue, t)
	}
	t.node, t.installed, t.storedUp, t.silent = n.Name, status.Time, status.Up, status.UpSince.IsZero()
	t.storedUp = t.storedUp && p.seen == nil
	t.from = from
	t.adoptStored(now)
	if interval := p.interval(t, now); t.next.IsZero() || t.next.Sub(now) > interval {
		t.next = now.Add(rand.N(interval))
		heap.Fix(&p.queue, t.position)
	}
}
