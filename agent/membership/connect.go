package membership

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/agent/identity"
	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/consensus"
	"github.com/clustervision/luna/inventory"
)

// connectTimeout bounds the wait until the heads have elected a leader and recorded their addresses.
const connectTimeout = 15 * time.Second

// ConnectHeads changes the main address of the local head, and contacts remote heads at new addresses. An address is only a hint:
// the heads recognize each other by their keys.
func (l *Lifecycle) ConnectHeads(ctx context.Context, r api.ConnectRequest) (api.ConnectReply, error) {
	l.busy.Lock()
	defer l.busy.Unlock()
	m, err := l.withAddress(ctx, r.Address)
	if err != nil {
		return api.ConnectReply{}, err
	}
	reply := api.ConnectReply{Warnings: []string{}}
	began := time.Now()
	failures := contact(ctx, m, r.Heads)
	if len(failures) > 0 && len(failures) == len(r.Heads) {
		return reply, l.refuse("%s", strings.Join(failures, "\n"))
	}
	reply.Warnings = append(reply.Warnings, failures...)
	isRecorded, silent := awaitHeads(ctx, m, began)
	if !isRecorded {
		reason := m.WhyNoChange()
		if len(m.Votes().Away) > 0 { // they are listed below
			reason = "too few heads answer"
		}
		reply.Warnings = append(reply.Warnings, fmt.Sprintf("head '%s' uses %s, but the new addresses are not recorded yet: %s", m.Name, m.Describe().Address, reason))
	}
	for _, h := range silent {
		reply.Warnings = append(reply.Warnings, fmt.Sprintf("head '%s' does not answer at %s: if it has a new address, run `luna head connect ADDRESS`. "+
			"If that does not help, run `luna status` on that head", h.Name, h.Address))
	}
	return reply, nil
}

// withAddress returns the local head as a member with the given main address, which ends all provisional moves. The zero
// address keeps the present one.
func (l *Lifecycle) withAddress(ctx context.Context, a netip.Addr) (*mesh.Mesh, error) {
	m := l.host.Mesh()
	if m == nil {
		return nil, ErrUnjoined()
	}
	if err := m.Monitor.Excluded(); err != nil {
		return nil, l.refuse("%v", err)
	}
	identity.AwaitAddress(a)
	device, isLocal := identity.Interfaces()[a]
	switch {
	case !a.IsValid(), l.cfg.Specific() && a == m.Describe().Address:
		return m, nil
	case l.cfg.Specific():
		return nil, l.refuse("head '%s' listens only on %s: set bind to %s in its agent.yaml, and restart its agent", m.Name, l.cfg.Bind, a)
	case !isLocal || !a.IsGlobalUnicast():
		return nil, l.refuse("no active interface of head '%s' has the address %s for other machines: add the address to the interface first", m.Name, a)
	}
	if err := l.move(ctx, m, a, history{{Addr: a, Device: device.Name}}); err != nil {
		return nil, err
	}
	return l.withAddress(ctx, netip.Addr{})
}

// contact connects gossip to each address, and describes the failures.
func contact(ctx context.Context, m *mesh.Mesh, addresses []string) (failures []string) {
	for _, address := range addresses {
		if _, err := m.Peer.Join(ctx, []string{address}); err != nil {
			failures = append(failures, fmt.Sprintf("no head of this cluster answers at %s (%v): check the address, that the agent runs there, and that the firewall admits port %d",
				address, err, m.Peer.GossipAddr().Port()))
		}
	}
	return failures
}

// awaitHeads waits until the addresses are recorded and the heads of [aliveSince] answer, at most for connectTimeout.
// It returns the silent heads. Gossip is no proof, because it also reaches a head that has lost its recorded address.
func awaitHeads(ctx context.Context, m *mesh.Mesh, began time.Time) (isRecorded bool, silent []*inventory.Head) {
	waiting, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	isRecorded = isSettled(m, began)
	for !isRecorded && mesh.Sleep(waiting, 100*time.Millisecond) {
		isRecorded = isSettled(m, began)
	}
	for {
		answers, alive := m.AskAll(ctx), aliveSince(m, began)
		silent = slices.DeleteFunc(slices.Collect(m.View().Heads()), func(h *inventory.Head) bool {
			_, hasAnswered := answers[h.Name]
			return hasAnswered
		})
		mayAnswerSoon := slices.ContainsFunc(silent, func(h *inventory.Head) bool { return alive[h.Name].IsValid() })
		if !mayAnswerSoon || !mesh.Sleep(waiting, 100*time.Millisecond) {
			return isRecorded, silent
		}
	}
}

// aliveSince returns the address of each head that was alive at some time since began. Gossip can lose a busy head for a moment.
func aliveSince(m *mesh.Mesh, began time.Time) map[string]netip.Addr {
	addresses := map[string]netip.Addr{}
	for _, p := range m.Peer.Members() {
		if p.State == consensus.Alive || p.Since.After(began) {
			addresses[p.Name] = p.Addr.Addr()
		}
	}
	return addresses
}

// isSettled reports whether the local head has the newest inventory, with the addresses of [aliveSince].
func isSettled(m *mesh.Mesh, began time.Time) bool {
	addresses := aliveSince(m, began)
	for h := range m.View().Heads() {
		if a, ok := addresses[h.Name]; ok && a != h.Address {
			return false
		}
	}
	return m.State().Rights().Newest
}
