package why

import (
	"context"
	"errors"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/clustervision/luna/diagnosis"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
)

const (
	sshPort = 22
	// sshTimeout is the timeout of a connection. Without an answer, the head may have no route to the node: this is no finding.
	// The kernel repeats a lost first packet after one second.
	sshTimeout = 2 * time.Second
	// acceptedAge is the time after which a server that has accepted a connection is checked again. Each check leaves a line in its log.
	acceptedAge = 10 * time.Minute
)

// sshTarget is the SSH server of a node since the start of its state up.
type sshTarget struct {
	node    string
	address netip.AddrPort
	since   int64
}

// sshTargets returns the selected nodes that are up after a boot from the heads. For the whole cluster, these are the nodes with the
// latest boots. isNeighbour reports whether an address is in a network of the local head.
func sshTargets(f diagnosis.Facts, isNeighbour func(netip.Addr) bool) (targets []sshTarget) {
	selected := map[string]bool{}
	for _, name := range f.Selected {
		selected[name] = true
	}
	var states []state.NodeState
	for _, s := range f.States {
		up := f.Now.Sub(s.Since)
		shouldAnswer := s.State == state.Up && s.Stage != "" && up >= state.SSHDelay
		isOfInterest := selected[s.Name] || f.Selected == nil && up < eventsAge
		if shouldAnswer && isOfInterest {
			states = append(states, s)
		}
	}
	slices.SortStableFunc(states, func(a, b state.NodeState) int { return b.Since.Compare(a.Since) })
	for _, s := range states[:min(len(states), maxAsked)] {
		if address, network := bootAddress(f.Inventory, s.Name); network != nil && (network.Gateway != nil || isNeighbour(address)) {
			targets = append(targets, sshTarget{s.Name, netip.AddrPortFrom(address, sshPort), s.Since.UnixNano()})
		}
	}
	return targets
}

// bootAddress returns the address at which the heads ping a node, with its network. The network is nil if there is no such address.
func bootAddress(inv *inventory.Inventory, name string) (netip.Addr, *inventory.Network) {
	n, ok := inv.Node(name)
	if !ok {
		return netip.Addr{}, nil
	}
	g, ok := inv.GroupByID(n.Group)
	if !ok {
		return netip.Addr{}, nil
	}
	i, _ := g.Interface(inventory.BootIF)
	address := n.Interfaces[i.ID].Main()
	if network, ok := inv.NetworkByID(i.MainNetwork()); ok && address.IsValid() {
		return inv.PresentAddress(n, inventory.BootIF, address), network
	}
	return netip.Addr{}, nil
}

func isNeighbour(address netip.Addr) bool {
	own, _ := net.InterfaceAddrs() // after an error, the head checks no ports
	return slices.ContainsFunc(own, func(a net.Addr) bool {
		network, ok := a.(*net.IPNet)
		return ok && network.Contains(address.AsSlice())
	})
}

// sshChecks connects to the SSH servers of nodes.
type sshChecks struct {
	mu       sync.Mutex
	accepted map[sshTarget]time.Time
}

// findings is refusing for a diagnosis. While no node accepts a connection, the site may use no SSH. Then only selected nodes count.
func (c *sshChecks) findings(ctx context.Context, targets []sshTarget, selected bool) map[string]bool {
	refusing := c.refusing(ctx, targets)
	c.mu.Lock()
	defer c.mu.Unlock()
	if !selected && len(c.accepted) == 0 {
		return nil
	}
	return refusing
}

// refusing returns the nodes that refuse a connection.
func (c *sshChecks) refusing(ctx context.Context, targets []sshTarget) map[string]bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.accepted == nil {
		c.accepted = map[sshTarget]time.Time{}
	}
	maps.DeleteFunc(c.accepted, func(_ sshTarget, at time.Time) bool { return time.Since(at) > acceptedAge })
	targets = slices.DeleteFunc(targets, func(t sshTarget) bool { return !c.accepted[t].IsZero() })
	errs := make([]error, len(targets))
	var checks sync.WaitGroup
	for i, t := range targets {
		checks.Go(func() {
			dialer := net.Dialer{Timeout: sshTimeout}
			var conn net.Conn
			if conn, errs[i] = dialer.DialContext(ctx, "tcp", t.address.String()); errs[i] == nil {
				conn.Close()
			}
		})
	}
	checks.Wait()
	refusing := map[string]bool{}
	for i, t := range targets {
		if errs[i] == nil {
			c.accepted[t] = time.Now()
		}
		refusing[t.node] = errors.Is(errs[i], syscall.ECONNREFUSED)
	}
	return refusing
}
