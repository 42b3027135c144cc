package swarm

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/anacrolix/torrent/bencode"

	"github.com/clustervision/luna/internal/bounded"
	"github.com/clustervision/luna/internal/sleep"
)

const (
	announceTimeout = 3 * time.Second
	// minInterval is the time between two announces while the download needs more peers, and after a failure.
	minInterval = 1500 * time.Millisecond
	// maxInterval limits the interval that a tracker requests.
	maxInterval = 30 * time.Second
)

// announceReply is the answer of a tracker (BEP 3, 7 and 23) to a request with compact=1.
type announceReply struct {
	Failure  string `bencode:"failure reason,omitempty"`
	Interval int64  `bencode:"interval,omitempty"`
	Peers    []byte `bencode:"peers,omitempty"`
	Peers6   []byte `bencode:"peers6,omitempty"`
	// Predecessors are the addresses for the relay, the best first. Only heads of Luna send this key, in the answer to
	// a request with the parameter position.
	Predecessors []string `bencode:"predecessors,omitempty"`
	// Wait is 1 if the head has more urgent transfers at the moment (see [Tracker.SetBusy]), or if an earlier node of the chain
	// is catching up.
	Wait int `bencode:"wait,omitempty"`
	// RelayInterval is the unit of the timeouts of the relay, and Pause is the time until the next report. Both are milliseconds.
	RelayInterval int64 `bencode:"relay interval,omitempty"`
	Pause         int64 `bencode:"pause,omitempty"`
}

// announce sends the state of the download to a tracker, with additional parameters.
func (d *Download) announce(ctx context.Context, tracker string, parameters url.Values) (r announceReply, err error) {
	ctx, cancel := context.WithTimeout(ctx, max(announceTimeout, d.relay.intervals(reportTimeout)))
	defer cancel()
	hash, err := hex.DecodeString(d.desc.InfoHash)
	if err != nil {
		return r, err
	}
	tr := d.transfer.traffic()
	q := url.Values{
		"info_hash":  {string(hash)},
		"peer_id":    {d.swarm.id},
		"port":       {strconv.Itoa(d.swarm.Port())},
		"uploaded":   {strconv.FormatInt(tr.sent, 10)},
		"downloaded": {strconv.FormatInt(tr.received, 10)},
		"left":       {strconv.FormatInt(d.content.left(), 10)},
		"compact":    {"1"},
		"numwant":    {strconv.Itoa(wantPeers)},
	}
	maps.Copy(q, parameters)
	d.mu.Lock()
	if d.ownNetwork {
		q.Set("own_network", "1")
	}
	d.mu.Unlock()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, tracker+"?"+q.Encode(), nil)
	if err != nil {
		return r, err
	}
	resp, err := d.swarm.http.Do(req)
	if err != nil {
		return r, withoutURL(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return r, fmt.Errorf("the tracker answers %s", resp.Status)
	}
	body, err := bounded.ReadAll(resp.Body, 64<<10)
	if err != nil {
		return r, fmt.Errorf("read the answer of the tracker: %w", err)
	}
	if err := bencode.Unmarshal(body, &r); err != nil {
		return r, fmt.Errorf("read the answer of the tracker: %w", err)
	}
	if r.Failure != "" {
		return r, fmt.Errorf("the tracker refuses: %s", r.Failure)
	}
	return r, nil
}

// withoutURL removes method and URL from an error of package http, because the caller adds the URL.
func withoutURL(err error) error {
	if u := (*url.Error)(nil); errors.As(err, &u) {
		return u.Err
	}
	return err
}

// announceLoop announces the download to one tracker until ctx ends.
func (d *Download) announceLoop(ctx context.Context, tracker string) {
	event, failures := url.Values{"event": {"started"}}, 0
	for {
		r, err := d.announce(ctx, tracker, event)
		if ctx.Err() != nil {
			return
		}
		var pause time.Duration
		if err != nil {
			failures++
			pause = min(minInterval*time.Duration(failures), maxInterval)
			d.setError(fmt.Errorf("announce to %s: %w", tracker, err))
		} else {
			event, failures = nil, 0
			pause = min(max(time.Duration(r.Interval)*time.Second, minInterval), maxInterval)
			d.known.add(r.addresses())
			d.connectPeers()
			if d.relay.isStalled() && d.content.left() > 0 && d.transfer.traffic().peers < wantPeers {
				pause = minInterval
			}
		}
		if sleep.For(ctx, pause) != nil {
			return
		}
	}
}

// announceStopped sends the event "stopped" to the trackers and waits at most one second.
func (d *Download) announceStopped(trackers map[string]context.CancelFunc) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	var wg sync.WaitGroup
	for tracker := range trackers {
		wg.Go(func() { _, _ = d.announce(ctx, tracker, url.Values{"event": {"stopped"}}) })
	}
	wg.Wait()
}

// addresses returns the peers in a reply, in the order of the tracker.
func (r announceReply) addresses() []netip.AddrPort {
	return append(parseCompact(r.Peers, 4), parseCompact(r.Peers6, 16)...)
}

// parseCompact decodes a peer list with addresses of 4 bytes (BEP 23) or 16 bytes (BEP 7).
func parseCompact(b []byte, size int) []netip.AddrPort {
	var peers []netip.AddrPort
	for p := range slices.Chunk(b, size+2) {
		if len(p) == size+2 {
			a, _ := netip.AddrFromSlice(p[:size])
			peers = append(peers, netip.AddrPortFrom(a, uint16(p[size])<<8|uint16(p[size+1])))
		}
	}
	return peers
}

// knownPeers are the addresses that trackers have returned.
type knownPeers struct {
	mu    sync.Mutex
	peers map[netip.AddrPort]knownPeer
}

type knownPeer struct {
	head  bool
	tried time.Time // of the last attempt to connect
}

// add records the peers of a reply. The first peer is a head, because a tracker lists its own head first.
func (k *knownPeers) add(addrs []netip.AddrPort) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for i, addr := range addrs {
		if addr.Port() != 0 && addr.Addr().IsValid() {
			p := k.peers[addr]
			p.head = p.head || i == 0
			k.peers[addr] = p
		}
	}
}

// head returns a head that is not excluded, or the zero value.
func (k *knownPeers) head(isExcluded func(netip.AddrPort) bool) netip.AddrPort {
	k.mu.Lock()
	defer k.mu.Unlock()
	for addr, p := range k.peers { // in random order
		if p.head && !isExcluded(addr) {
			return addr
		}
	}
	return netip.AddrPort{}
}

// choose returns up to n peers to connect to, at random, and those first that were not tried for the longest time.
// A quarter of the peers are heads if possible. Connected and recently tried peers are left out.
func (k *knownPeers) choose(n int, connected func(netip.AddrPort) bool) []netip.AddrPort {
	k.mu.Lock()
	defer k.mu.Unlock()
	now := time.Now()
	var heads, others []netip.AddrPort
	for addr, p := range k.peers {
		switch {
		case now.Sub(p.tried) < 2*minInterval || connected(addr):
		case p.head:
			heads = append(heads, addr)
		default:
			others = append(others, addr)
		}
	}
	for _, s := range [][]netip.AddrPort{heads, others} {
		rand.Shuffle(len(s), func(i, j int) { s[i], s[j] = s[j], s[i] })
		slices.SortStableFunc(s, func(a, b netip.AddrPort) int { return k.peers[a].tried.Compare(k.peers[b].tried) })
	}
	first := min(len(heads), max(n/4, 1))
	chosen := slices.Concat(heads[:first], others, heads[first:])
	chosen = chosen[:min(n, len(chosen))]
	for _, addr := range chosen {
		k.peers[addr] = knownPeer{k.peers[addr].head, now}
	}
	return chosen
}
