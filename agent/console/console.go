// Package console connects users with the serial consoles of nodes, and keeps the last lines of each console.
//
// One head has the connection to a BMC, because a BMC accepts a single console session: see [Console.holder]. All users
// share this connection. DESIGN.md explains the decisions.
package console

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/agent/power"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/bmc"
	"github.com/clustervision/luna/inventory"
)

const (
	// updateInterval is the time between two comparisons of the connections with the inventory and the live heads.
	updateInterval = time.Second
	// connectTimeout bounds a connection attempt. Heads wait 15 s for the answer of another head.
	connectTimeout = 10 * time.Second
	// sshTimeout replaces connectTimeout in the background, for the two logins over Redfish and SSH.
	sshTimeout = 45 * time.Second
	// freshTimeout bounds the wait for the last change of a user, such as an accepted host key.
	freshTimeout = time.Second
	// maxConnecting limits the concurrent connection attempts.
	maxConnecting = 128
	// firstRetry and maxRetry bound the time between two connection attempts.
	firstRetry = 2 * time.Second
	maxRetry   = 2 * time.Minute
	// maxUserRetry replaces maxRetry while a user waits.
	maxUserRetry = 4 * time.Second
	// keepTime is how long the lines of a console without a connection stay in memory.
	keepTime = 24 * time.Hour
)

// Console provides the serial consoles of the nodes.
type Console struct {
	mesh  *mesh.Mesh
	bmcs  *bmc.Consoles
	power *power.Controller
	held  holdings // only for update

	mu      sync.Mutex
	ports   map[inventory.ID]*port // by node
	streams map[io.Closer]struct{} // of users; nil after the end of Run
}

// New returns a Console that shares the pinned keys and the refused logins with a Controller. The caller must call Run.
func New(m *mesh.Mesh, p *power.Controller) (*Console, error) {
	bmcs, err := bmc.NewConsoles()
	return &Console{mesh: m, bmcs: bmcs, power: p, ports: map[inventory.ID]*port{}, streams: map[io.Closer]struct{}{}}, err
}

// Run keeps the connections to the BMCs until ctx ends.
func (c *Console) Run(ctx context.Context) error {
	tasks, ctx := errgroup.WithContext(ctx)
	tasks.Go(func() error { return c.bmcs.Run(ctx) })
	tasks.Go(func() error {
		var connecting errgroup.Group
		connecting.SetLimit(maxConnecting)
		for mesh.Sleep(ctx, updateInterval) {
			c.update(ctx, &connecting)
		}
		return connecting.Wait()
	})
	err := tasks.Wait()
	c.mu.Lock()
	streams := c.streams
	c.streams = nil
	for _, p := range c.ports {
		p.release(time.Now())
	}
	c.mu.Unlock()
	for s := range streams {
		s.Close()
	}
	return err
}

// update opens the missing connections of the local head, and closes the connections that the local head does not need.
func (c *Console) update(ctx context.Context, connecting *errgroup.Group) {
	inv, now := c.mesh.View(), time.Now()
	recorded := map[inventory.ID][]string{} // possible holders, by group
	for g := range inv.Groups() {
		if !g.Console || !c.mesh.State().Rights().Member {
			continue
		}
		recorded[g.ID] = c.candidates(inv, g)
	}
	for _, id := range c.held.update(inv, recorded, c.mesh.Name) {
		c.port(id)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for id, p := range c.ports {
		p.checkRoute(inv, id)
		held := c.held.nodes[id]
		if held && !p.due(now) {
			continue
		}
		n, exists := inv.NodeByID(id)
		needed := held
		if exists && !held {
			_, ok := recorded[n.Group]
			needed = !ok && p.used()
		}
		switch {
		case !needed:
			if p.release(now) || !exists {
				delete(c.ports, id)
			}
		case p.due(now):
			connecting.TryGo(func() error {
				// A new holder takes the console from another client, because the client is probably a head that has failed. If a
				// client takes the console later, the holder waits until the client ends its session.
				_ = c.connect(ctx, inv, n, p, attempt{take: held && p.first(), background: true}) // the port has the error, and update tries again
				return nil
			})
		}
	}
}

// port returns the port of a node.
func (c *Console) port(node inventory.ID) *port {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.ports[node]
	if p == nil {
		p = newPort()
		c.ports[node] = p
	}
	return p
}

// attempt has the options of a connection attempt.
type attempt struct {
	take       bool // end the session of another client
	background bool // no user has asked for the attempt
}

// connect connects a port with the BMC, unless the port has a connection.
func (c *Console) connect(ctx context.Context, inv *inventory.Inventory, n *inventory.Node, p *port, a attempt) error {
	timeout := connectTimeout
	if a.background && c.power.UsesSSH(n) {
		timeout = sshTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	select {
	case p.connecting <- struct{}{}:
		defer func() { <-p.connecting }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if p.connected() {
		return nil
	}
	if _, err := power.BMC(inv, n); err != nil { // not in the log: all nodes of a group have the same problem
		p.failed(err)
		return err
	}
	r := routeOf(inv, n)
	ended := func(err error) {
		c.mesh.Log.Info("console disconnected", "node", n.Name, "err", err)
		p.failed(err)
	}
	session, err := c.power.Connect(ctx, c.bmcs, n, bmc.ConsoleRequest{Take: a.take, Route: r.ssh, Output: p.receive, Ended: ended}, a.background)
	if err != nil {
		if p.failed(err) {
			c.mesh.Log.Warn("console not connected", "node", n.Name, "err", err)
		}
		return err
	}
	p.start(session, r)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ports[n.ID] != p || c.streams == nil { // update has removed the port during the attempt, or Run has ended
		p.release(time.Now())
	}
	return nil
}

// OpenConsole connects a user with the serial console of a node. With take, OpenConsole ends the session of a program
// that is not Luna. With forward, the head that holds the console answers.
func (c *Console) OpenConsole(ctx context.Context, node string, take, forward bool) (io.ReadWriteCloser, error) {
	waiting, cancel := context.WithTimeout(ctx, freshTimeout)
	defer cancel()
	_ = c.mesh.Fresh(waiting) // without a leader, the state of the local head decides
	inv := c.mesh.View()
	n, ok := inv.Node(node)
	if !ok {
		return nil, inventory.NotFound("node", node)
	}
	g, _ := inv.GroupByID(n.Group)
	if head, ok := inv.Head(holder(inv.BMCOwner(n).ID, c.candidates(inv, g))); ok && forward && head.Name != c.mesh.Name {
		remote, err := c.mesh.ClientOf(head).OpenConsoleThere(ctx, node, take)
		if err != nil {
			return nil, err
		}
		return c.track(remote)
	}
	p := c.port(n.ID)
	p.checkRoute(inv, n.ID)
	u := p.attach()
	start := time.Now()
	err := c.connect(ctx, inv, n, p, attempt{take: take})
	isSlow := time.Since(start) >= connectTimeout && c.power.UsesSSH(n)
	if err != nil && isSlow { // the user waits for an attempt with more time
		p.failed(errors.New("the BMC is slow"))
	} else if err != nil {
		u.Close()
		kind, advice := inventory.KindUnavailable, ""
		if errors.Is(err, bmc.ErrConsoleInUse) {
			kind, advice = inventory.KindInUse, fmt.Sprintf(": `luna node console %s --take` ends the session of the client", node)
		}
		return nil, inventory.Errorf(kind, "node", node, "no console of node '%s': %v%s", node, err, advice)
	}
	return c.track(u)
}

// track registers the stream of a user, so that the end of Run closes the stream.
func (c *Console) track(s io.ReadWriteCloser) (io.ReadWriteCloser, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.streams == nil {
		s.Close()
		return nil, inventory.Errorf(inventory.KindUnavailable, "", "", "head '%s' is stopping: use a different head", c.mesh.Name)
	}
	t := &tracked{s, c}
	c.streams[t] = struct{}{}
	return t, nil
}

type tracked struct {
	io.ReadWriteCloser
	console *Console
}

func (t *tracked) Close() error {
	t.console.mu.Lock()
	delete(t.console.streams, t)
	t.console.mu.Unlock()
	return t.ReadWriteCloser.Close()
}

// ConsoleOutput returns the recorded output of a node on the local head.
func (c *Console) ConsoleOutput(node string) (api.ConsoleOutput, error) {
	n, ok := c.mesh.View().Node(node)
	if !ok {
		return api.ConsoleOutput{}, inventory.NotFound("node", node)
	}
	c.mu.Lock()
	p := c.ports[n.ID]
	c.mu.Unlock()
	if p == nil {
		return api.ConsoleOutput{}, nil
	}
	return p.output(), nil
}

// Lines returns the last lines of a node's console, from all live heads: after a failure, two heads have a part of the
// lines.
func (c *Console) Lines(ctx context.Context, node string) []string {
	ctx, cancel := context.WithTimeout(ctx, mesh.StatusTimeout)
	defer cancel()
	answers := mesh.AskHeads(c.mesh, func(h *inventory.Head) (api.ConsoleOutput, error) {
		if h.Name == c.mesh.Name {
			return c.ConsoleOutput(node)
		}
		return c.mesh.ClientOf(h).ConsoleOutput(ctx, node)
	})
	all := slices.SortedFunc(maps.Values(answers), func(a, b api.ConsoleOutput) int { return a.Last.Compare(b.Last) })
	var text []byte
	for _, o := range all {
		text = append(text, o.Text...)
	}
	return lastLines(text, maxLines)
}
