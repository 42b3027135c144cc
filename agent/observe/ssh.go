package observe

import (
	"cmp"
	"context"
	"net/netip"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/filesync"
	"github.com/clustervision/luna/node/state"
)

const (
	// knockInterval is the shortest time between two connections to the SSH server of a node. It grows with the uptime.
	knockInterval = 2 * time.Second
	// The longest time between two connections, for a node that has had an SSH server and for other nodes.
	longestLostPause, longestPause = 30 * time.Second, time.Hour
)

// WatchSSH connects to the SSH server of each pinged node until it has answered once in the present boot. So the heads learn which
// nodes have such a server, and notice when a boot has taken it.
func WatchSSH(ctx context.Context, m *mesh.Mesh) error {
	p := pinger{responsible: func(n *inventory.Network) bool { return isResponsible(m, n) }}
	w := sshWatch{knock: func(a netip.Addr) filesync.Reach {
		return filesync.Knock(ctx, netip.AddrPortFrom(a, filesync.DefaultPort))
	}}
	for mesh.Sleep(ctx, knockInterval) {
		inv := m.View()
		if inv.Format() < inventory.FormatFileDrafts {
			continue
		}
		if records := w.round(inv, p.pingedInterfaces(inv), m.Clocks.Now().UTC()); records != nil {
			_ = m.Do(ctx, m.Self(), inventory.RecordStatus{SSH: records}) // a later round repeats it
		}
	}
	return nil
}

// sshWatch remembers the nodes whose SSH servers have not answered.
type sshWatch struct {
	knock func(netip.Addr) filesync.Reach

	inv     *inventory.Inventory       // of the last round
	waiting map[inventory.ID]time.Time // with the time of the next connection
}

// round examines the nodes that are due, of the groups in pinged, and returns what is new.
func (w *sshWatch) round(inv *inventory.Inventory, pinged map[inventory.ID]inventory.ID, now time.Time) (records []inventory.SSHRecord) {
	w.refresh(inv)
	var mu sync.Mutex
	var all errgroup.Group
	all.SetLimit(filesync.DefaultParallel)
	for id, due := range w.waiting {
		n, exists := inv.NodeByID(id)
		s := inv.StoredStatus(id)
		hasAnswered := s.SSH.Reported.Equal(s.Time) && s.SSH.Lost.IsZero()
		runsBootedSystem := exists && s.Up && s.Stage != ""
		if !runsBootedSystem || hasAnswered {
			delete(w.waiting, id)
			continue
		}
		if pinged[n.Group] == 0 || now.Before(due) {
			continue
		}
		hadSSH := !s.SSH.Reported.IsZero()
		pause := min(now.Sub(s.UpSince)/8, longestPause)
		if hadSSH {
			pause = min(pause, longestLostPause)
		}
		w.waiting[id] = now.Add(pause)
		all.Go(func() error {
			reach := w.knock(filesync.PresentAddress(inv, n))
			isLost := hadSSH && reach != filesync.Silent && now.Sub(s.UpSince) >= state.SSHDelay // silence may be a firewall of the head
			found := inventory.SSHStatus{Reported: s.Time}
			switch {
			case reach == filesync.Answers:
			case isLost && !s.SSH.Reported.Equal(s.Time):
				found.Lost = cmp.Or(s.SSH.Lost, now)
			default:
				return nil
			}
			mu.Lock()
			defer mu.Unlock()
			records = append(records, inventory.SSHRecord{Node: id, SSHStatus: found})
			return nil
		})
	}
	_ = all.Wait()
	return records
}

// refresh makes the nodes due that have changed since the last round.
func (w *sshWatch) refresh(inv *inventory.Inventory) {
	changed, isKnown := inv.NodesChangedSince(w.inv)
	if !isKnown || w.waiting == nil {
		w.waiting = map[inventory.ID]time.Time{}
		for n := range inv.Nodes() {
			changed = append(changed, n.ID)
		}
	}
	for _, id := range changed {
		w.waiting[id] = time.Time{}
	}
	w.inv = inv
}
