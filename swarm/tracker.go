package swarm

import (
	"cmp"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/anacrolix/torrent/bencode"
)

const (
	// defaultInterval is the default interval of announces.
	defaultInterval = 8 * time.Second
	// maxPeers limits the peers in an answer. With three heads a node gets up to 30 addresses.
	maxPeers = 10
	// maxPerAddress limits the peers with the same IP address, so that a single machine cannot fill the
	// tracker. Many nodes may share the address of a router.
	maxPerAddress = 1024
)

// TrackerConfig configures a [Tracker].
type TrackerConfig struct {
	// Known reports whether the tracker accepts an artifact with this info hash in hex. Default: accept every
	// artifact.
	Known func(infoHash string) bool
	// Swarm is the swarm of the same head. If Swarm has the artifact, the tracker lists this head first, with
	// the IP address on which the request arrived. Default: no swarm.
	Swarm *Swarm
	// Settings, if not nil, returns the interval of announces and the maximum of peers in an answer. 0 stands for
	// the defaults, 8 s and 10 peers. An answer never has more than 10 peers.
	Settings func() (interval time.Duration, peers int)
	// Location, if not nil, returns the network of a node, and the location, for example its switch. Both can be "". The
	// relay transfers the data from node to node within a location if possible.
	Location func(netip.Addr) (network, location string)
}

// Tracker is an [http.Handler] that returns the addresses of peers to peers (BEP 3, 7, 23 and 48), for paths
// ending in /announce and /scrape. Each head runs a tracker and keeps the peers in memory. Trackers exchange no
// data, because peers announce themselves to the trackers of all heads.
type Tracker struct {
	cfg TrackerConfig
	now func() time.Time

	mu       sync.Mutex
	torrents map[string]*torrentPeers // by info hash in hex
	busy     func(netip.Addr) bool    // see SetBusy
}

// torrentPeers are the peers of one artifact.
type torrentPeers struct {
	peers      map[netip.AddrPort]peer
	perAddress map[netip.Addr]int // number of peers
	completed  int64              // downloads that were completed
	expired    time.Time          // of the last call of expire
	relay      *lineup            // nil before the first report
}

type peer struct {
	addr netip.AddrPort
	id   string
	left int64     // missing bytes
	seen time.Time // of the last announce
}

// NewTracker returns a tracker without peers.
func NewTracker(cfg TrackerConfig) *Tracker {
	if cfg.Settings == nil {
		cfg.Settings = func() (time.Duration, int) { return 0, 0 }
	}
	return &Tracker{cfg: cfg, now: time.Now, torrents: map[string]*torrentPeers{}, busy: func(netip.Addr) bool { return false }}
}

// SetBusy sets a function that reports whether the link of the head is busy with more urgent transfers than the download of a peer.
// While the link is busy, the tracker starts no chain of nodes: new downloads wait.
func (t *Tracker) SetBusy(busy func(peer netip.Addr) bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.busy = busy
}

// ServeHTTP answers announce and scrape requests. As BEP 3 demands, the answer to a wrong request is a bencoded
// reason with status 200.
func (t *Tracker) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		w.Header().Set("Allow", "GET, HEAD")
		http.Error(w, "use GET", http.StatusMethodNotAllowed)
		return
	}
	var answer map[string]any
	var err error
	switch {
	case strings.HasSuffix(r.URL.Path, "/announce"):
		answer, err = t.announce(r)
	case strings.HasSuffix(r.URL.Path, "/scrape"):
		answer, err = t.scrape(r.URL.Query()["info_hash"])
	default:
		http.NotFound(w, r)
		return
	}
	if err != nil {
		answer = map[string]any{"failure reason": err.Error()}
	}
	b, err := bencode.Marshal(answer)
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "text/plain")
	w.Header()["Date"] = nil // the answers share the link of the head with the image
	w.Header().Set("Content-Length", strconv.Itoa(len(b)))
	_, _ = w.Write(b) //nolint:gosec // not HTML
}

// announcement is a parsed announce request.
type announcement struct {
	peer
	hash       string // in hex
	stopped    bool
	want       int // maximum of peers in the answer
	compact    bool
	ownNetwork bool    // the peer wants only peers in its own network
	report     *report // nil if the peer does not use the relay
}

func (t *Tracker) parseAnnounce(r *http.Request, maxWant int) (a announcement, err error) {
	q := r.URL.Query()
	a.stopped, a.compact = q.Get("event") == "stopped", q.Get("compact") == "1"
	a.ownNetwork = q.Get("own_network") == "1"
	if a.hash, err = hexHash(q.Get("info_hash")); err != nil {
		return a, err
	}
	if a.id = q.Get("peer_id"); len(a.id) != 20 {
		return a, fmt.Errorf("peer_id has %d bytes, not 20", len(a.id))
	}
	port, err := strconv.ParseUint(q.Get("port"), 10, 16)
	if err != nil || port == 0 {
		return a, fmt.Errorf("port %q is not a port", q.Get("port"))
	}
	if a.left, err = strconv.ParseInt(cmp.Or(q.Get("left"), "0"), 10, 64); err != nil || a.left < 0 {
		return a, fmt.Errorf("left %q is not a number of bytes", q.Get("left"))
	}
	a.want = maxWant
	if n, err := strconv.ParseUint(q.Get("numwant"), 10, 31); err == nil {
		a.want = min(int(n), maxWant)
	}
	from, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil {
		return a, errors.New("the address of the peer is unknown")
	}
	a.addr = netip.AddrPortFrom(from.Addr().Unmap().WithZone(""), uint16(port))
	if q.Has("position") {
		a.report, err = parseReport(q)
	}
	return a, err
}

// parseReport returns the state of a relay download, from the parameters of [Download.reportTo].
func parseReport(q url.Values) (r *report, err error) {
	r = &report{}
	for name, to := range map[string]*int{"position": &r.position, "oldest": &r.oldest} {
		if *to, err = strconv.Atoi(q.Get(name)); err != nil || *to < 0 || *to > maxValidPieces {
			return nil, fmt.Errorf("%s %q is not the index of a piece", name, q.Get(name))
		}
	}
	for name, to := range map[string]*int{"ahead": &r.ahead, "link": &r.link} {
		n, _ := strconv.ParseUint(q.Get(name), 10, 24)
		*to = int(n)
	}
	r.from, _ = netip.ParseAddrPort(q.Get("from"))
	r.failed, _ = netip.ParseAddrPort(q.Get("failed"))
	return r, nil
}

// hexHash returns an info hash of a request in hex.
func hexHash(raw string) (string, error) {
	if len(raw) != hashLen {
		return "", fmt.Errorf("info_hash has %d bytes, not 20", len(raw))
	}
	return hex.EncodeToString([]byte(raw)), nil
}

func (t *Tracker) announce(r *http.Request) (map[string]any, error) {
	interval, want := t.cfg.Settings()
	interval, want = cmp.Or(interval, defaultInterval), min(cmp.Or(want, maxPeers), maxPeers)
	a, err := t.parseAnnounce(r, want)
	if err != nil {
		return nil, err
	}
	if t.cfg.Known != nil && !t.cfg.Known(a.hash) {
		return nil, errors.New("this artifact is not known here")
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	now, lifetime := t.now(), 3*interval
	s := t.torrents[a.hash]
	if s == nil {
		for hash, old := range t.torrents { // forget artifacts without peers
			if old.expire(now, lifetime); len(old.peers) == 0 {
				delete(t.torrents, hash)
			}
		}
		s = &torrentPeers{peers: map[netip.AddrPort]peer{}, perAddress: map[netip.Addr]int{}}
		t.torrents[a.hash] = s
	}
	s.expire(now, lifetime)
	var found []peer
	if a.stopped {
		s.remove(a.addr)
		if s.relay != nil {
			s.relay.remove(a.addr)
		}
	} else {
		a.seen = now
		s.put(a.peer)
		found = append(t.self(r, a), s.choose(a, t.network)...)
	}
	out := map[string]any{} // the answers to reports share the link of the head with the image, and have only the necessary keys
	if a.report == nil || a.want > 0 {
		out = answer(a, interval, found)
	}
	switch {
	case a.report == nil:
	case t.postpones(a, s):
		out["wait"] = 1
	default:
		list := t.predecessors(r, a, s)
		out["predecessors"] = list
		if len(list) > 0 {
			m := s.relay.members[a.addr]
			out["relay interval"], out["pause"] = s.relay.interval().Milliseconds(), m.due.Sub(a.seen).Milliseconds()
			if s.relay.mustWait(now, m) {
				out["wait"] = 1
			}
		}
	}
	return out, nil
}

// postpones reports whether a node waits, because the link of the head is busy. A node that can join a chain does not wait.
func (t *Tracker) postpones(a announcement, s *torrentPeers) bool {
	isNew := a.report.position == 0 && !a.report.from.IsValid() && !a.report.failed.IsValid()
	if isNew && s.relay != nil {
		s.relay.expire(t.now())
	}
	if !isNew || s.relay != nil && len(s.relay.members) > 0 || !t.busy(a.addr.Addr()) {
		return false
	}
	d := t.cfg.Swarm.find(a.hash)
	return d != nil && d.content.left() == 0 // without the artifact, the node must ask a different head
}

// predecessors returns the addresses from which a node receives the artifact by relay. Only a head with the complete
// artifact assigns predecessors.
func (t *Tracker) predecessors(r *http.Request, a announcement, s *torrentPeers) []string {
	own := t.own(r)
	if _, isListed := s.peers[a.addr]; !isListed || !own.IsValid() {
		return nil
	}
	d := t.cfg.Swarm.find(a.hash)
	if d == nil || d.content.left() > 0 {
		return nil
	}
	if s.relay != nil {
		s.relay.expire(t.now())
	}
	if s.relay == nil || len(s.relay.members) == 0 {
		call := func(node netip.AddrPort) { t.cfg.Swarm.call(node, a.hash) }
		s.relay = newLineup(d.desc.count(), d.desc.PieceLength, t.cfg.Swarm.linkAt(own.Addr()), call)
	}
	a.report.position, a.report.ahead = min(a.report.position, s.relay.pieces), min(a.report.ahead, s.relay.pieces)
	a.report.addr, a.report.id, a.report.ownNetwork = a.addr, a.id, a.ownNetwork
	if t.cfg.Location != nil {
		a.report.network, a.report.location = t.cfg.Location(a.addr.Addr())
	}
	for _, addr := range []*netip.AddrPort{&a.report.from, &a.report.failed} {
		if *addr == own {
			*addr = localHead
		}
	}
	var out []string
	for _, p := range s.relay.update(a.seen, *a.report) {
		if p == localHead {
			p = own
		}
		out = append(out, p.String())
	}
	return out
}

// network returns the network of a peer, or "".
func (t *Tracker) network(addr netip.AddrPort) (name string) {
	if t.cfg.Location != nil {
		name, _ = t.cfg.Location(addr.Addr())
	}
	return name
}

// own returns the address of the swarm of this head. The IP address is the address on which the request arrived, because
// the peer can certainly reach this address.
func (t *Tracker) own(r *http.Request) netip.AddrPort {
	local, ok := r.Context().Value(http.LocalAddrContextKey).(net.Addr)
	if t.cfg.Swarm == nil || !ok {
		return netip.AddrPort{}
	}
	at, err := netip.ParseAddrPort(local.String())
	if err != nil {
		return netip.AddrPort{}
	}
	addr := at.Addr().Unmap().WithZone("")
	t.cfg.Swarm.engine.listener.also(addr)
	return netip.AddrPortFrom(addr, uint16(t.cfg.Swarm.Port()))
}

// self returns the local head as a peer if the swarm of the head has the artifact.
func (t *Tracker) self(r *http.Request, a announcement) []peer {
	own := t.own(r)
	if !own.IsValid() || a.want == 0 || !t.cfg.Swarm.has(a.hash) || own == a.addr {
		return nil
	}
	return []peer{{addr: own, id: t.cfg.Swarm.id}}
}

// answer encodes the answer to an announce.
func answer(a announcement, interval time.Duration, peers []peer) map[string]any {
	out := map[string]any{"interval": int64(interval / time.Second), "min interval": int64(1)}
	if !a.compact {
		list := []any{}
		for _, p := range peers {
			list = append(list, map[string]any{"ip": p.addr.Addr().String(), "port": int64(p.addr.Port()), "peer id": p.id})
		}
		out["peers"] = list
		return out
	}
	var v4, v6 []byte
	for _, p := range peers {
		list := &v4
		if p.addr.Addr().Is6() {
			list = &v6
		}
		*list = binary.BigEndian.AppendUint16(append(*list, p.addr.Addr().AsSlice()...), p.addr.Port())
	}
	out["peers"] = v4
	if len(v6) > 0 {
		out["peers6"] = v6
	}
	return out
}

// scrape returns the number of peers of the requested artifacts. Without a request scrape returns no artifacts,
// because a stranger who knows an info hash can download the artifact.
func (t *Tracker) scrape(hashes []string) (map[string]any, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	files := map[string]any{}
	for _, raw := range hashes {
		hash, err := hexHash(raw)
		if err != nil {
			return nil, err
		}
		if s := t.torrents[hash]; s != nil {
			complete := int64(0)
			for _, p := range s.peers {
				if p.left == 0 {
					complete++
				}
			}
			files[raw] = map[string]any{"complete": complete, "incomplete": int64(len(s.peers)) - complete, "downloaded": s.completed}
		}
	}
	return map[string]any{"files": files}, nil
}

// put adds or updates a peer.
func (s *torrentPeers) put(p peer) {
	old, known := s.peers[p.addr]
	if !known {
		if s.perAddress[p.addr.Addr()] >= maxPerAddress {
			return
		}
		s.perAddress[p.addr.Addr()]++
	} else if old.left > 0 && p.left == 0 {
		s.completed++
	}
	s.peers[p.addr] = p
}

func (s *torrentPeers) remove(addr netip.AddrPort) {
	if _, known := s.peers[addr]; !known {
		return
	}
	delete(s.peers, addr)
	if s.perAddress[addr.Addr()]--; s.perAddress[addr.Addr()] == 0 {
		delete(s.perAddress, addr.Addr())
	}
}

// expire removes peers without an announce during lifetime. After a recent call expire does nothing.
func (s *torrentPeers) expire(now time.Time, lifetime time.Duration) {
	if now.Sub(s.expired) < lifetime/4 {
		return
	}
	s.expired = now
	for addr, p := range s.peers {
		if now.Sub(p.seen) > lifetime {
			s.remove(addr)
		}
	}
}

// choose returns up to a.want peers for an incomplete peer. A complete peer needs no addresses, because
// incomplete peers connect to complete peers. The choice is random: Go starts each iteration over a map at a
// random element.
func (s *torrentPeers) choose(a announcement, network func(netip.AddrPort) string) []peer {
	var found []peer
	if a.left == 0 {
		return nil
	}
	for addr, p := range s.peers {
		if len(found) == a.want {
			break
		}
		if addr != a.addr && (!a.ownNetwork || network(addr) == network(a.addr)) {
			found = append(found, p)
		}
	}
	return found
}
