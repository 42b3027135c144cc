package swarm

import (
	"encoding/hex"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/anacrolix/torrent/bencode"
	"github.com/google/go-cmp/cmp"
)

// testHash is the info hash of the tests, in hex.
const testHash = "000102030405060708090a0b0c0d0e0ff0fff2f3"

// announceQuery returns the query of an announce. more adds or replaces parameters in the form name=value. A
// name without a value removes the parameter.
func announceQuery(port int, more ...string) url.Values {
	raw, _ := hex.DecodeString(testHash)
	q := url.Values{
		"info_hash": {string(raw)}, "peer_id": {fmt.Sprintf("-XX0000-%012d", port)}, "port": {strconv.Itoa(port)},
		"uploaded": {"0"}, "downloaded": {"0"}, "left": {"100"}, "compact": {"1"},
	}
	for _, m := range more {
		k, v, ok := strings.Cut(m, "=")
		q.Set(k, v)
		if !ok {
			q.Del(k)
		}
	}
	return q
}

// ask sends a request from addr to the tracker and decodes the answer.
func ask(t *testing.T, tr *Tracker, addr, path string, q url.Values) map[string]any {
	t.Helper()
	r := httptest.NewRequest(http.MethodGet, path+"?"+q.Encode(), nil)
	r.RemoteAddr = addr
	w := httptest.NewRecorder()
	tr.ServeHTTP(w, r)
	if w.Code != http.StatusOK || w.Header().Get("Content-Type") != "text/plain" {
		t.Fatalf("status %d, type %s", w.Code, w.Header().Get("Content-Type"))
	}
	var m map[string]any
	if err := bencode.Unmarshal(w.Body.Bytes(), &m); err != nil {
		t.Fatalf("%v in %q", err, w.Body)
	}
	return m
}

func TestTrackerRefuses(t *testing.T) {
	tr := NewTracker(TrackerConfig{Known: func(h string) bool { return h == testHash }})
	for _, c := range []struct{ change, want string }{
		{"info_hash", "info_hash has 0 bytes, not 20"},
		{"info_hash=short", "info_hash has 5 bytes, not 20"},
		{"info_hash=01234567890123456789", "this artifact is not known here"},
		{"peer_id", "peer_id has 0 bytes, not 20"},
		{"peer_id=node001", "peer_id has 7 bytes, not 20"},
		{"port", `port "" is not a port`},
		{"port=0", `port "0" is not a port`},
		{"port=65536", `port "65536" is not a port`},
		{"left=-1", `left "-1" is not a number of bytes`},
	} {
		m := ask(t, tr, "10.0.0.1:5000", "/announce", announceQuery(1000, c.change))
		if diff := cmp.Diff(map[string]any{"failure reason": c.want}, m); diff != "" {
			t.Errorf("%s (-want +got):\n%s", c.change, diff)
		}
	}
	if len(tr.torrents) != 0 {
		t.Errorf("the tracker has recorded refused peers: %v", tr.torrents)
	}
	w := httptest.NewRecorder()
	tr.ServeHTTP(w, httptest.NewRequest(http.MethodPost, "/announce", nil))
	if w.Code != http.StatusMethodNotAllowed {
		t.Errorf("POST: %d", w.Code)
	}
	w = httptest.NewRecorder()
	tr.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/other", nil))
	if w.Code != http.StatusNotFound {
		t.Errorf("another path: %d", w.Code)
	}
}

// Each case announces a first peer, and checks the answer to a second peer.
func TestTrackerAnswers(t *testing.T) {
	const v4, v6 = "10.0.0.1:5000", "[fd00::1]:5000"
	base := map[string]any{"interval": int64(8), "min interval": int64(1)}
	with := func(more map[string]any) map[string]any {
		out := map[string]any{}
		for _, m := range []map[string]any{base, more} {
			maps.Copy(out, m)
		}
		return out
	}
	for _, c := range []struct {
		name, first, firstQ, secondQ string
		want                         map[string]any
	}{
		{"compact", v4, "", "", with(map[string]any{"peers": "\x0a\x00\x00\x01\x03\xe8"})},
		{"compact, version 6", v6, "", "", with(map[string]any{"peers": "", "peers6": "\xfd\x00" + strings.Repeat("\x00", 13) + "\x01\x03\xe8"})},
		{"version 4 in 6", "[::ffff:10.0.0.1]:5000", "", "", with(map[string]any{"peers": "\x0a\x00\x00\x01\x03\xe8"})},
		{"dictionaries", v4, "", "compact=0", with(map[string]any{"peers": []any{map[string]any{"ip": "10.0.0.1", "port": int64(1000), "peer id": "-XX0000-000000001000"}}})},
		{"dictionaries by default", v6, "", "compact", with(map[string]any{"peers": []any{map[string]any{"ip": "fd00::1", "port": int64(1000), "peer id": "-XX0000-000000001000"}}})},
		{"the parameter ip is ignored", v4, "ip=10.9.9.9", "", with(map[string]any{"peers": "\x0a\x00\x00\x01\x03\xe8"})},
		{"no peers wanted", v4, "", "numwant=0", with(map[string]any{"peers": ""})},
		{"too many wanted", v4, "", "numwant=100000", with(map[string]any{"peers": "\x0a\x00\x00\x01\x03\xe8"})},
		{"a seeder", v4, "left=0", "", with(map[string]any{"peers": "\x0a\x00\x00\x01\x03\xe8"})},
		{"a seeder to a seeder", v4, "left=0", "left=0", with(map[string]any{"peers": ""})},
	} {
		t.Run(c.name, func(t *testing.T) {
			tr := NewTracker(TrackerConfig{})
			ask(t, tr, c.first, "/announce", announceQuery(1000, strings.Fields(c.firstQ)...))
			got := ask(t, tr, "10.0.0.2:6000", "/announce", announceQuery(2000, strings.Fields(c.secondQ)...))
			if diff := cmp.Diff(c.want, got); diff != "" {
				t.Errorf("answer (-want +got):\n%s", diff)
			}
		})
	}
}

// The query is a recorded request of aria2 1.36.
func TestTrackerAria2Query(t *testing.T) {
	tr := NewTracker(TrackerConfig{})
	srv := httptest.NewServer(tr)
	defer srv.Close()
	var hash strings.Builder
	for i := 0; i < len(testHash); i += 2 {
		hash.WriteString("%" + strings.ToUpper(testHash[i:i+2]))
	}
	resp, err := http.Get(srv.URL + "/announce?info_hash=" + hash.String() + "&peer_id=A2-1-36-0-%F9%2E%8B%00%C4%9F%E2%0A%BB%7C" +
		"&uploaded=0&downloaded=0&left=12582912&compact=1&key=%F9%2E%8B%00%C4%9F%E2%0A&numwant=50&no_peer_id=1&port=6946&event=started&supportcrypto=1")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil || string(body) != "d8:intervali8e12:min intervali1e5:peers0:e" {
		t.Errorf("answer %q %v", body, err)
	}
	addr := netip.MustParseAddrPort("127.0.0.1:6946")
	if p := tr.torrents[testHash].peers[addr]; p.left != 12582912 || p.id != "A2-1-36-0-\xf9\x2e\x8b\x00\xc4\x9f\xe2\x0a\xbb\x7c" {
		t.Errorf("recorded %+v", p)
	}
}

// A peer is removed at the event "stopped", or three intervals after its last announce.
func TestTrackerRemovesPeers(t *testing.T) {
	tr := NewTracker(TrackerConfig{})
	now := time.Now()
	tr.now = func() time.Time { return now }
	announce := func(port int, more ...string) any {
		return ask(t, tr, fmt.Sprintf("10.0.0.%d:5000", port), "/announce", announceQuery(port, more...))["peers"]
	}
	const first, second = "\x0a\x00\x00\x01\x00\x01", "\x0a\x00\x00\x02\x00\x02"
	announce(1)
	now = now.Add(20 * time.Second)
	if got := announce(2); got != first {
		t.Errorf("after 20 s: %q", got)
	}
	now = now.Add(20 * time.Second)
	if got := announce(3); got != second {
		t.Errorf("after 40 s without an announce of the first peer: %q", got)
	}
	announce(3, "event=stopped")
	announce(4, "event=stopped") // was never announced
	if got := announce(1); got != second {
		t.Errorf("after the event stopped: %q", got)
	}
}

// A thousand peers announce themselves. Each answer has a few random peers, and never the peer itself.
func TestTrackerDegree(t *testing.T) {
	tr := NewTracker(TrackerConfig{Settings: func() (time.Duration, int) { return 0, 9 }})
	seen := map[netip.AddrPort]int{}
	for round := range 2 {
		for n := range 1000 {
			self := netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 1, byte(n >> 8), byte(n)}), 1000)
			m := ask(t, tr, netip.AddrPortFrom(self.Addr(), 5).String(), "/announce", announceQuery(1000))
			peers := parseCompact([]byte(m["peers"].(string)), 4)
			if len(peers) != min(9, n+1000*round) {
				t.Fatalf("the answer to peer %d has %d peers", n, len(peers))
			}
			once := map[netip.AddrPort]bool{}
			for _, p := range peers {
				if p == self || once[p] {
					t.Fatalf("the answer to peer %d is %v", n, peers)
				}
				once[p] = true
				seen[p]++
			}
		}
	}
	if len(seen) < 990 {
		t.Errorf("only %d peers are in the answers", len(seen))
	}
}

// TestTrackerLimitsAddresses: a single machine cannot fill the tracker.
func TestTrackerLimitsAddresses(t *testing.T) {
	tr := NewTracker(TrackerConfig{})
	for port := range maxPerAddress + 10 {
		ask(t, tr, "10.0.0.1:5", "/announce", announceQuery(1000+port))
	}
	if n := len(tr.torrents[testHash].peers); n != maxPerAddress {
		t.Errorf("%d peers with one address", n)
	}
	for port := range maxPerAddress {
		ask(t, tr, "10.0.0.1:5", "/announce", announceQuery(1000+port, "event=stopped"))
	}
	if s := tr.torrents[testHash]; len(s.peers) != 0 || len(s.perAddress) != 0 {
		t.Errorf("%d peers, %d addresses after all have stopped", len(s.peers), len(s.perAddress))
	}
}

func TestScrape(t *testing.T) {
	tr := NewTracker(TrackerConfig{})
	raw, _ := hex.DecodeString(testHash)
	for _, port := range []int{1, 2, 3} {
		ask(t, tr, "10.0.0.1:5", "/announce", announceQuery(port, "event=started"))
	}
	for range 2 { // is counted once
		ask(t, tr, "10.0.0.1:5", "/announce", announceQuery(1, "event=completed", "left=0"))
	}
	want := map[string]any{"files": map[string]any{string(raw): map[string]any{"complete": int64(1), "incomplete": int64(2), "downloaded": int64(1)}}}
	for _, q := range []url.Values{{"info_hash": {string(raw)}}, {"info_hash": {string(raw), strings.Repeat("x", 20)}}} {
		if diff := cmp.Diff(want, ask(t, tr, "10.0.0.1:5", "/scrape", q)); diff != "" {
			t.Errorf("%v (-want +got):\n%s", q, diff)
		}
	}
	for _, q := range []url.Values{{"info_hash": {strings.Repeat("x", 20)}}, {}} {
		if diff := cmp.Diff(map[string]any{"files": map[string]any{}}, ask(t, tr, "10.0.0.1:5", "/scrape", q)); diff != "" {
			t.Errorf("of %v (-want +got):\n%s", q, diff)
		}
	}
	if m := ask(t, tr, "10.0.0.1:5", "/scrape", url.Values{"info_hash": {"x"}}); m["failure reason"] != "info_hash has 1 bytes, not 20" {
		t.Errorf("of a bad hash: %v", m)
	}
}

// The head is the first peer in the answer, with the address on which the request arrived.
func TestTrackerListsItsHead(t *testing.T) {
	d, path := artifactFile(t, randomBytes(minPiece, 50))
	h := newHead(t, 1, nil)
	raw, _ := hex.DecodeString(d.InfoHash)
	get := func() []netip.AddrPort {
		t.Helper()
		resp, err := http.Get(h.url + "/announce?" + announceQuery(1000, "info_hash="+string(raw)).Encode())
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		var r announceReply
		if err := bencode.NewDecoder(resp.Body).Decode(&r); err != nil {
			t.Fatal(err)
		}
		return r.addresses()
	}
	if got := get(); len(got) != 0 {
		t.Errorf("before it has the artifact: %v", got)
	}
	mustSeed(t, h.machine, d, path)
	if got := get(); len(got) != 1 || got[0] != netip.AddrPortFrom(h.addr, uint16(h.Port())) {
		t.Errorf("with the artifact: %v", got)
	}
	h.Drop(d.InfoHash)
	if got := get(); len(got) != 0 {
		t.Errorf("after it was dropped: %v", got)
	}
}

// Truncated peer lists are accepted up to the last complete address.
func TestCompact(t *testing.T) {
	for _, c := range []struct {
		in   string
		size int
		want int
	}{{"", 4, 0}, {"\x0a\x00\x00\x01\x03\xe8", 4, 1}, {"\x0a\x00\x00\x01\x03\xe8\x0a", 4, 1}, {"\x0a\x00", 16, 0}} {
		if got := parseCompact([]byte(c.in), c.size); len(got) != c.want {
			t.Errorf("%q: %v", c.in, got)
		}
	}
}

func TestKnownPeers(t *testing.T) {
	k := knownPeers{peers: map[netip.AddrPort]knownPeer{}}
	addr := func(n int) netip.AddrPort { return netip.AddrPortFrom(ip(n), 7052) }
	for h := range 3 {
		reply := []netip.AddrPort{addr(1 + h)}
		for n := range 20 {
			reply = append(reply, addr(100+n))
		}
		k.add(reply)
	}
	connected := func(p netip.AddrPort) bool { return p == addr(119) }
	first := k.choose(8, connected)
	heads := 0
	for _, p := range first {
		if p.Addr().Compare(ip(4)) < 0 {
			heads++
		}
	}
	if len(first) != 8 || heads != 2 {
		t.Errorf("%d peers chosen, %d heads: %v", len(first), heads, first)
	}
	if rest := k.choose(100, connected); len(rest) != 23-8-1 {
		t.Errorf("%d peers chosen after that", len(rest))
	}
	if none := k.choose(8, connected); len(none) != 0 {
		t.Errorf("tried again at once: %v", none)
	}
	k.add([]netip.AddrPort{{}, netip.AddrPortFrom(ip(9), 0)})
	if len(k.peers) != 23 {
		t.Errorf("%d peers after invalid addresses", len(k.peers))
	}
}
