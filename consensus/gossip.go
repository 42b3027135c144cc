package consensus

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/clustervision/luna/internal/sleep"
)

// State is the state of a head in gossip.
type State string

// The states of a member. memberlist also has the state suspect, for half a second after a missed
// probe. memberlist does not report suspect members, and they count as alive here.
const (
	// Alive is the state of a head with successful probes.
	Alive State = "alive"
	// Failed is the state of a head after missed probes. Failed heads may return at any time.
	Failed State = "failed"
	// Left is the state of a head whose agent was stopped in an orderly way. The head has left
	// gossip and is still a member of the cluster.
	Left State = "left"
)

// Member is a head in gossip.
type Member struct {
	Name  string
	Addr  netip.AddrPort // of gossip
	Raft  netip.AddrPort
	State State
	Since time.Time // start of the state, by the clock of the local head

	// Format and Generation are values of [Config] on the remote head, or 0.
	Format     int
	Generation uint64

	// Unfit reports whether the head cannot write its raft log. The head is then neither leader
	// nor voter: see [Peer.DiskError].
	Unfit bool

	// Barred reports whether the head has the standing [Barred].
	Barred bool
}

// memberMeta is the metadata of a member in gossip, as JSON. memberlist panics if the metadata have
// more than 512 bytes.
type memberMeta struct {
	Raft       netip.AddrPort `json:"raft"`
	Leaving    bool           `json:"leaving,omitempty"`
	Format     int            `json:"format,omitempty"`
	Generation uint64         `json:"generation,omitempty"`
	Unfit      bool           `json:"unfit,omitempty"`
	Barred     bool           `json:"barred,omitempty"`
}

const (
	// gossipTCPTimeout bounds one full exchange of the member lists of two heads.
	gossipTCPTimeout = 3 * time.Second
	// leaveTimeout bounds each of the two steps of leave.
	leaveTimeout = time.Second
)

// gossip runs memberlist. The map members contains every head since the start of the local head,
// because memberlist deletes failed members after half a minute.
type gossip struct {
	cfg       *Config
	raftAddr  netip.AddrPort
	list      *memberlist.Memberlist
	keys      *memberlist.Keyring
	transport *gossipTransport
	changed   signal
	calls     calls // running exchanges that the local head has started

	ending sync.Mutex // protects closed: memberlist panics if Leave is called after Shutdown
	closed bool

	mu      sync.Mutex
	leaving bool
	unfit   bool
	barred  bool
	members map[string]Member
}

// openGossip opens the port and starts memberlist. raftAddr is published to the remote heads.
func openGossip(cfg *Config, raftAddr netip.AddrPort, limit *limiter) (*gossip, error) {
	g := &gossip{cfg: cfg, raftAddr: raftAddr, members: make(map[string]Member)}
	logger := newGossipLog(cfg.Logger, limit)
	transport, err := listenGossip(cfg)
	if err != nil {
		return nil, err
	}
	g.transport = transport
	port := transport.port()

	conf := memberlist.DefaultLANConfig()
	conf.Name = cfg.Name
	conf.Transport = transport
	conf.BindPort = port
	conf.AdvertiseAddr, conf.AdvertisePort = cfg.Advertise.String(), port
	if g.keys, err = memberlist.NewKeyring(nil, cfg.GossipKey); err != nil {
		return nil, errors.Join(err, transport.Shutdown())
	}
	conf.Keyring = g.keys
	conf.GossipVerifyIncoming, conf.GossipVerifyOutgoing = true, true
	conf.EnableCompression = false // messages are small, because clusters have few heads
	conf.UDPBufferSize = min(conf.UDPBufferSize, mtuAt(cfg.Advertise)-packetHeaders)
	conf.TCPTimeout = gossipTCPTimeout
	conf.ProbeInterval = cfg.Timing.Probe
	conf.ProbeTimeout = cfg.Timing.ProbeTimeout
	conf.SuspicionMult = cfg.Timing.Suspicion
	conf.SuspicionMaxTimeoutMult = 2
	// memberlist increases the probe interval of a slow head up to this factor.
	conf.AwarenessMaxMultiplier = 3
	conf.GossipInterval = 2 * cfg.Timing.Probe // probes and their answers contain the same messages
	// Full exchanges repair missed updates, for example of a head that returned with a new
	// address before the old address counted as failed.
	conf.PushPullInterval = 5 * time.Second
	conf.DeadNodeReclaimTime = time.Nanosecond // a failed head may return immediately with a new address
	conf.Delegate = gossipDelegate{g}
	conf.Events = gossipDelegate{g}
	conf.Alive = gossipDelegate{g}
	conf.Logger = logger
	if g.list, err = memberlist.Create(conf); err != nil {
		_ = transport.Shutdown()
		return nil, fmt.Errorf("starting gossip: %w", err)
	}
	// Create reads messages before it adds the local head. After a message about the earlier run of the head, memberlist
	// could take the head for dead, delete the head, and panic in UpdateNode.
	transport.start()
	return g, nil
}

// GossipAddr returns the gossip address of the local head for the remote heads.
func (g *gossip) GossipAddr() netip.AddrPort {
	return netip.AddrPortFrom(g.cfg.Advertise, uint16(g.transport.port()))
}

// Members returns the local head and every remote head since the start, sorted by name. The lists of
// two heads may differ. [Peer.Servers] returns the members of the cluster.
func (g *gossip) Members() []Member {
	g.mu.Lock()
	defer g.mu.Unlock()
	all := make([]Member, 0, len(g.members))
	for _, m := range g.members {
		if m.Name == g.cfg.Name || !g.cfg.Removed(m.Name) {
			all = append(all, m)
		}
	}
	slices.SortFunc(all, func(a, b Member) int { return cmp.Compare(a.Name, b.Name) })
	return all
}

func (g *gossip) member(name string) Member {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.members[name]
}

// MembersChanged returns a channel that is closed when the result of Members changes. Get the
// channel before calling Members, or a change between the calls is missed.
func (g *gossip) MembersChanged() <-chan struct{} { return g.changed.wait() }

// Join connects to heads and exchanges member lists. An address is host:port, or a host with the
// same gossip port as the local head. Join returns the number of successful exchanges, and an error if
// every exchange has failed. A single call is sufficient, because [Peer.Run] reconnects to absent heads.
func (g *gossip) Join(ctx context.Context, addrs []string) (int, error) {
	if len(addrs) == 0 {
		return 0, errors.New("no address of another head to join")
	}
	results := make(chan error, len(addrs))
	for _, addr := range addrs {
		if !g.calls.begin() {
			return 0, ErrClosed
		}
		go func() {
			defer g.calls.end()
			results <- g.call(ctx, addr)
		}()
	}
	answered, errs := 0, []error(nil)
	for range addrs {
		select {
		case err := <-results:
			if err == nil {
				answered++
			}
			errs = append(errs, err)
		case <-ctx.Done():
			errs = append(errs, context.Cause(ctx))
		}
	}
	if answered == 0 {
		return 0, fmt.Errorf("no head answers gossip: %w", errors.Join(errs...))
	}
	return answered, nil
}

// call exchanges member lists with the head at an address.
func (g *gossip) call(ctx context.Context, addr string) error {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		host, port = strings.Trim(addr, "[]"), strconv.Itoa(g.transport.port())
	}
	// memberlist could resolve names too, but would send DNS requests over TCP.
	ips, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	if err != nil {
		return err
	}
	var errs []error
	for _, ip := range ips {
		_, err := g.list.Join([]string{net.JoinHostPort(ip.Unmap().String(), port)})
		if err == nil {
			return nil
		}
		var many interface{ WrappedErrors() []error } // implemented by go-multierror, whose text has several lines
		if errors.As(err, &many) {
			err = errors.Join(many.WrappedErrors()...)
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// keepJoined connects periodically to absent heads. memberlist alone would not connect heads after a
// simultaneous start, or after a separation of more than half a minute.
func (g *gossip) keepJoined(ctx context.Context) {
	for ok := true; ok; ok = sleep.For(ctx, g.cfg.Timing.Rejoin) == nil {
		if missing := g.missing(); len(missing) > 0 {
			if _, err := g.Join(ctx, missing); err != nil && ctx.Err() == nil {
				g.cfg.Logger.Debug("cannot connect to absent heads", "err", err)
			}
		}
	}
}

// missing returns the addresses of seeds and failed members without an alive member.
func (g *gossip) missing() []string {
	var wanted []string
	if g.cfg.Seeds != nil {
		wanted = slices.Clone(g.cfg.Seeds())
	}
	alive := map[string]bool{g.GossipAddr().String(): true}
	for _, m := range g.Members() {
		switch m.State {
		case Alive:
			alive[m.Addr.String()] = true
		case Failed:
			wanted = append(wanted, m.Addr.String())
		}
	}
	slices.Sort(wanted)
	return slices.DeleteFunc(slices.Compact(wanted), func(addr string) bool { return alive[addr] })
}

// SetGossipKeys replaces the gossip keys. The local head encrypts with the first key and accepts messages
// with any of the keys.
func (g *gossip) SetGossipKeys(keys ...[]byte) error {
	for _, key := range keys {
		if err := g.keys.AddKey(key); err != nil {
			return err
		}
	}
	err := g.keys.UseKey(keys[0])
	for _, old := range slices.Clone(g.keys.GetKeys()) {
		if !slices.ContainsFunc(keys, func(key []byte) bool { return bytes.Equal(key, old) }) {
			err = errors.Join(err, g.keys.RemoveKey(old))
		}
	}
	return err
}

// publishHealth publishes errors of the local disk and the standing to the remote heads, until ctx ends.
func (g *gossip) publishHealth(ctx context.Context, d *disk, s *trust) {
	for {
		changed := d.DiskChanged()
		judged := s.changed.wait()
		unfit := d.DiskError() != nil
		barred := s.is(Barred)
		g.mu.Lock()
		same := g.unfit == unfit && g.barred == barred
		g.barred = barred
		g.unfit = unfit
		g.mu.Unlock()
		if !same {
			g.publish()
		}
		select {
		case <-ctx.Done():
			return
		case <-changed:
		case <-judged:
		}
	}
}

// publish sends the metadata of the local head to the remote heads.
func (g *gossip) publish() {
	g.ending.Lock()
	defer g.ending.Unlock()
	if g.closed {
		return
	}
	if err := g.list.UpdateNode(leaveTimeout); err != nil {
		g.cfg.Logger.Debug("cannot publish the metadata of this head", "err", err)
	}
}

// leave informs the remote heads about the end of the local head, which would otherwise count as
// failed. memberlist does not report the difference between left and failed members. Therefore leave
// first sets a flag in the metadata, and memberlist sends both messages in order.
func (g *gossip) leave() {
	g.ending.Lock()
	defer g.ending.Unlock()
	if g.closed {
		return
	}
	g.mu.Lock()
	g.leaving = true
	g.mu.Unlock()
	if err := errors.Join(g.list.UpdateNode(leaveTimeout), g.list.Leave(leaveTimeout)); err != nil {
		g.cfg.Logger.Debug("cannot leave gossip", "err", err) // the local head will count as failed
	}
}

func (g *gossip) close() error {
	g.ending.Lock()
	defer g.ending.Unlock()
	g.closed = true
	err := g.list.Shutdown()
	g.calls.drain(gossipTCPTimeout)
	if err != nil {
		return fmt.Errorf("closing gossip: %w", err)
	}
	return nil
}

// update stores an event of memberlist. update must not call memberlist, which holds a lock during the
// call.
func (g *gossip) update(node *memberlist.Node, gone bool) {
	var meta memberMeta
	_ = json.Unmarshal(node.Meta, &meta) // without valid metadata, the raft address is not known
	addr, _ := netip.AddrFromSlice(node.Addr)
	m := Member{
		Name: node.Name, Addr: netip.AddrPortFrom(addr.Unmap(), node.Port), Raft: meta.Raft,
		State: Alive, Since: time.Now(), Format: meta.Format, Generation: meta.Generation, Unfit: meta.Unfit, Barred: meta.Barred,
	}
	switch {
	case meta.Leaving:
		m.State = Left
	case gone:
		m.State = Failed
	}
	g.mu.Lock()
	old, known := g.members[m.Name]
	if known && old.State == m.State {
		m.Since = old.Since
	}
	g.members[m.Name] = m
	g.mu.Unlock()
	if known && old == m {
		return
	}
	g.changed.fire()
	if m.State == old.State || m.Name == g.cfg.Name {
		return
	}
	level := slog.LevelInfo
	if m.State == Failed {
		level = slog.LevelWarn
	}
	g.cfg.Logger.Log(context.Background(), level, "head seen by gossip", "head", m.Name, "state", string(m.State), "addr", m.Addr.String())
}

// gossipDelegate contains the callbacks of memberlist. They are not methods of gossip, because Peer
// would export them.
type gossipDelegate struct{ g *gossip }

var (
	_ memberlist.Delegate      = gossipDelegate{}
	_ memberlist.EventDelegate = gossipDelegate{}
	_ memberlist.AliveDelegate = gossipDelegate{}
)

func (d gossipDelegate) NodeMeta(int) []byte {
	d.g.mu.Lock()
	defer d.g.mu.Unlock()
	meta, _ := json.Marshal(memberMeta{ // never fails for these fields
		Raft: d.g.raftAddr, Leaving: d.g.leaving, Format: d.g.cfg.Format, Generation: d.g.cfg.Generation, Unfit: d.g.unfit, Barred: d.g.barred,
	})
	return meta
}

// NotifyAlive implements memberlist.AliveDelegate and refuses removed heads.
func (d gossipDelegate) NotifyAlive(n *memberlist.Node) error {
	if n.Name != d.g.cfg.Name && d.g.cfg.Removed(n.Name) {
		return fmt.Errorf("head %s was removed from the cluster", n.Name)
	}
	return nil
}

func (d gossipDelegate) NotifyJoin(n *memberlist.Node)   { d.g.update(n, false) }
func (d gossipDelegate) NotifyUpdate(n *memberlist.Node) { d.g.update(n, false) }
func (d gossipDelegate) NotifyLeave(n *memberlist.Node)  { d.g.update(n, true) }
func (d gossipDelegate) NotifyMsg([]byte)                {}
func (d gossipDelegate) GetBroadcasts(int, int) [][]byte { return nil }
func (d gossipDelegate) LocalState(bool) []byte          { return nil }
func (d gossipDelegate) MergeRemoteState([]byte, bool)   {}
