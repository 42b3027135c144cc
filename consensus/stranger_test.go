package consensus

import (
	"bytes"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// undisturbed checks at the end of a test: same leader, same term, and every head alive.
func undisturbed(t *testing.T, c *cluster, heads []*head) {
	t.Helper()
	leader := heads[0]
	term := leader.raft.CurrentTerm()
	t.Cleanup(func() {
		if !leader.IsLeader() || leader.raft.CurrentTerm() != term {
			t.Error("leadership has changed")
		}
		index := c.write("still here")
		for _, h := range heads {
			h.has(index, "still here")
			c.until(h.name+" sees the others alive", func() bool { return h.alive() == len(heads) })
			if len(h.Members()) != len(heads) {
				t.Errorf("%s sees %v", h.name, h.Members())
			}
		}
	})
}

func TestStrangersSpeakNoRaft(t *testing.T) {
	c := newCalmCluster(t)
	heads := c.form(2)
	undisturbed(t, c, heads)
	for _, test := range []struct {
		name string
		conf *tls.Config
		want string // in the log of the head
	}{
		{"without certificate", &tls.Config{RootCAs: c.ca.tls("x", "x").RootCAs}, "didn't provide a certificate"},
		{"of another cluster", newAuthority(t).tls("h2", "head"), "unknown authority"},
		{"of an administrator", c.ca.tls("h2", "admin"), "not one of a head"},
	} {
		t.Run(test.name, func(t *testing.T) {
			heads[0].replica.transport.stream.limit.forget()
			test.conf.InsecureSkipVerify = true
			conn, err := tls.Dial("tcp", heads[0].RaftAddr().String(), test.conf)
			if err == nil {
				defer conn.Close()
				_ = conn.SetDeadline(time.Now().Add(10 * time.Second))
				// In TLS 1.3, the server refuses a client after the handshake of the client has succeeded.
				_, err = conn.Read(make([]byte, 1))
			}
			var late net.Error
			if err == nil || errors.As(err, &late) && late.Timeout() {
				t.Errorf("not turned away: %v", err)
			}
			c.until("the head logs why", func() bool { return len(heads[0].log.loud(test.want)) > 0 })
		})
	}
	if lines := heads[0].log.loud("raft connection refused"); len(lines) != 3 || !strings.Contains(lines[0], "addr=127.0.0.1") {
		t.Errorf("logged %q", lines)
	}
}

// TestHeadOfAnotherCluster adds a head with a certificate of a different cluster. The head must receive
// neither entries nor votes.
func TestHeadOfAnotherCluster(t *testing.T) {
	c := newCalmCluster(t)
	heads := c.form(2)
	undisturbed(t, c, heads)
	cfg := c.config("h3")
	cfg.TLS = always(newAuthority(t).tls("h3", "head"))
	cfg.GossipKey = bytes.Repeat([]byte{8}, 32)
	stranger := c.start(cfg)

	if _, err := stranger.Join(c.ctx(), []string{heads[0].GossipAddr().String()}); err == nil {
		t.Error("joined gossip with another key")
	} else {
		t.Logf("Join: %v", err)
	}
	if _, err := heads[0].Join(c.ctx(), []string{stranger.GossipAddr().String()}); err == nil {
		t.Error("joined the gossip of a stranger")
	}

	if err := heads[0].AddNonvoter(c.ctx(), "h3", stranger.RaftAddr()); err != nil {
		t.Fatal(err)
	}
	c.until("the leader logs that it does not trust h3", func() bool { return len(heads[0].log.loud("unknown authority")) > 0 })
	if err := heads[0].RemoveServer(c.ctx(), "h3"); err != nil {
		t.Fatal(err)
	}
	var vote raft.RequestVoteResponse
	request := &raft.RequestVoteRequest{ProtocolVersion: 3, ID: []byte("h2"), Term: 1000, LeadershipTransfer: true}
	server := raft.ServerAddress("h1@" + heads[0].RaftAddr().String())
	conn, err := stranger.replica.transport.stream.Dial(server, time.Second)
	if err == nil {
		_ = conn.Close()
		t.Error("a stranger trusts a head of this cluster")
	}
	if err := stranger.replica.transport.RequestVote("h1", server, request, &vote); err == nil {
		t.Errorf("a head answers a stranger: %+v", vote)
	}
	if stranger.AppliedIndex() != 0 || len(stranger.Members()) != 1 {
		t.Errorf("the stranger has %d entries and sees %v", stranger.AppliedIndex(), stranger.Members())
	}
}

// TestOneHeadDoesNotAnswerForAnother lets h2 listen at the address of h3. The leader must not count the
// answers of h2 as answers of h3.
func TestOneHeadDoesNotAnswerForAnother(t *testing.T) {
	c := newCalmCluster(t)
	first := c.form(1)[0]
	cfg := c.config("h2")
	cfg.Bind = netip.IPv4Unspecified() // includes the address of h3
	second := c.start(cfg)
	at := netip.AddrPortFrom(netip.MustParseAddr("127.0.0.3"), second.RaftAddr().Port())
	if err := first.AddNonvoter(c.ctx(), "h2", second.RaftAddr()); err != nil {
		t.Fatal(err)
	}
	if err := first.AddNonvoter(c.ctx(), "h3", at); err != nil {
		t.Fatal(err)
	}
	c.until("the leader notices", func() bool {
		return len(first.log.loud("head h2 answers at the address of head h3")) > 0
	})
	second.has(c.write("one"), "one")
	if err := first.AddNonvoter(c.ctx(), "h4", at); err == nil || errors.Is(err, ErrOutcomeUnknown) {
		t.Errorf("two heads at one address: %v", err)
	}
}

func TestSilenceAndGarbage(t *testing.T) {
	c := newCalmCluster(t)
	heads := c.form(3) // the leader keeps a majority without h2
	undisturbed(t, c, heads)
	garbage := make([]byte, 4096)
	_, _ = rand.Read(garbage)
	packet, err := net.Dial("udp", heads[0].GossipAddr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer packet.Close()
	for i := range 200 {
		_, _ = packet.Write(garbage[i : i+1+7*i%1200])
		_, _ = packet.Write([]byte{byte(i)})
	}
	for i := range 60 {
		for _, port := range []string{heads[0].RaftAddr().String(), heads[0].GossipAddr().String()} {
			conn, err := net.Dial("tcp", port)
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			if i%2 == 0 {
				_, _ = conn.Write(garbage)
			} // the remaining connections stay idle
		}
	}
	heads[1].kill() // h2 must connect again, in spite of the idle connections
	heads[1].restart()
	c.until("h2 is alive again", func() bool { return heads[0].alive() == 3 })
	index, err := c.leader().Barrier(c.ctx())
	if err != nil {
		t.Fatal(err)
	}
	if err := heads[1].WaitApplied(c.ctx(), index); err != nil {
		t.Fatal(err)
	}
	var lines []string
	for _, line := range heads[0].log.loud("") {
		if strings.Contains(line, "msg=gossip") || strings.Contains(line, "refused") {
			lines = append(lines, line)
		}
	}
	if len(lines) == 0 || len(lines) > 12 {
		t.Errorf("%d lines about garbage: %s", len(lines), strings.Join(lines, "\n"))
	}
}

// forget deletes the recorded warnings.
func (l *limiter) forget() {
	l.mu.Lock()
	defer l.mu.Unlock()
	clear(l.last)
}
