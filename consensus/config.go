package consensus

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"strings"
	"time"
)

// Config is the configuration of a [Peer].
type Config struct {
	// Name is the unique name of the local head: the raft server ID, the name in gossip and the
	// common name of the certificate. Name must not change while Dir is kept.
	Name string

	// Dir contains the raft log (raft.db), the snapshots (snapshots/) and the index of the last
	// applied entry (applied). New creates it with mode 0700.
	Dir string

	// Bind is the address to listen on. The zero value and unspecified addresses select all
	// addresses.
	Bind netip.Addr

	// Advertise is the address of the local head for the remote heads.
	Advertise netip.Addr

	// RaftPort (TCP) and GossipPort (TCP and UDP) are the ports to listen on. 0 selects any free
	// port.
	RaftPort, GossipPort int

	// IsMachine selects the IPv6 addresses that have their own limit of connections: see [netguard.Counter.Distinguish]. It may be nil.
	IsMachine func(netip.Addr) bool

	// GossipKey encrypts and authenticates gossip with AES-256. Every head of a cluster has the
	// same 32 bytes. See also [Peer.SetGossipKeys].
	GossipKey []byte

	// TLS returns the certificate of the local head and the trusted authorities, for both directions:
	// Certificates (or the corresponding callbacks), RootCAs and ClientCAs. New connections call
	// TLS again. Package consensus sets the remaining fields for mutual TLS 1.3.
	TLS func() *tls.Config

	// Authorize returns an error if the owner of a valid certificate may not use raft, for example
	// because the same authority also signs certificates of administrators. Both sides of a connection
	// call Authorize once, and [Peer.Recheck] repeats the call. Authorize must not block.
	Authorize func(*x509.Certificate) error

	// Known reports whether the key of a certificate is recorded as the key of the head in the
	// certificate. The local head may connect to a known head even if no authority in RootCAs has
	// signed the certificate. Nil means that no key is known.
	Known func(*x509.Certificate) bool

	// Removed reports whether a head was removed from the cluster. Gossip ignores removed heads.
	// Nil means that no head was removed.
	Removed func(name string) bool

	// Seeds returns the gossip addresses (host:port) of the remote heads, as far as known. The list
	// may contain the address of the local head. Seeds is called periodically and may return new
	// addresses later. Seeds must not block. Nil means no addresses: remote heads must then contact
	// the local head first.
	Seeds func() []string

	// Format is the newest format of log entries that the local head can read and write. Generation
	// changes when a cluster is recovered or restored. Gossip sends both to the remote heads: see
	// [Member].
	Format     int
	Generation uint64

	// Timing is [DefaultTiming] if zero.
	Timing Timing

	// Logger is slog.Default() if nil.
	Logger *slog.Logger
}

// Timing contains timeouts and intervals. Every head should use the same values.
type Timing struct {
	// Heartbeat is the time without a message of the leader until a follower starts an election.
	// Election is how long a candidate waits for votes. Lease is how long a leader continues
	// without contact to a majority. Lease <= Heartbeat <= Election.
	Heartbeat, Election, Lease time.Duration

	// Commit is the maximum delay until an idle leader sends the commit index to its followers
	// (raft uses a random value up to twice as long). A write through a follower waits for the
	// message. Without writes, the leader does not repeat the commit index.
	Commit time.Duration

	// Probe is the interval at which each head probes a remote head. After an interval without an
	// answer, the remote head becomes suspect.
	Probe time.Duration

	// ProbeTimeout is how long a head waits for a direct answer before it sends indirect probes
	// through remote heads and by TCP. A late direct answer within the interval still counts.
	// ProbeTimeout must be at most 0.4 of Probe, because the indirect answers must arrive in the same
	// interval.
	ProbeTimeout time.Duration

	// Suspicion is the number of probe intervals until a suspect head counts as failed.
	Suspicion int

	// Rejoin is the interval at which a head connects to absent heads by TCP.
	Rejoin time.Duration
}

// DefaultTiming returns values for heads in the same LAN. TestMeasure measured them with three heads on
// two cores under load. After the leader was killed, the next leader had written after 0.9 s
// (maximum 1.2 s). A killed head counted as failed after 0.9 s (maximum 1.2 s). Two busy loops on
// the same machine add about 0.2 s and cause no false alarm.
//
// The raft timeouts are as long as possible without being slower than gossip. With a lease of
// 200 ms, a leader on two cores with eight busy processes stepped down after twenty minutes.
func DefaultTiming() Timing {
	return Timing{
		Heartbeat:    400 * time.Millisecond,
		Election:     400 * time.Millisecond,
		Lease:        400 * time.Millisecond,
		Commit:       10 * time.Millisecond,
		Probe:        250 * time.Millisecond,
		ProbeTimeout: 100 * time.Millisecond,
		Suspicion:    2,
		Rejoin:       2 * time.Second,
	}
}

// TestTiming returns values for tests with several heads in a process. Gossip is faster than with
// [DefaultTiming]. The timeouts of Raft are the same, because shorter timeouts cause elections on a busy machine.
func TestTiming() Timing {
	return Timing{
		Heartbeat:    400 * time.Millisecond,
		Election:     400 * time.Millisecond,
		Lease:        400 * time.Millisecond,
		Commit:       5 * time.Millisecond,
		Probe:        100 * time.Millisecond,
		ProbeTimeout: 40 * time.Millisecond,
		Suspicion:    4,
		Rejoin:       200 * time.Millisecond,
	}
}

// prepare validates the configuration and sets the defaults.
func (c *Config) prepare() error {
	if err := c.Validate(); err != nil {
		return fmt.Errorf("consensus: %w", err)
	}
	if c.Timing == (Timing{}) {
		c.Timing = DefaultTiming()
	}
	if c.Logger == nil {
		c.Logger = slog.Default()
	}
	if c.Known == nil {
		c.Known = func(*x509.Certificate) bool { return false }
	}
	if c.Removed == nil {
		c.Removed = func(string) bool { return false }
	}
	return nil
}

// Validate returns an error that lists all invalid fields.
func (c *Config) Validate() error {
	var errs []error
	bad := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	if c.Name == "" || strings.ContainsAny(c.Name, "@/ \t\n") {
		bad("head name %q: must be non-empty, without @, / and blanks", c.Name)
	}
	if c.Dir == "" {
		bad("no directory for the raft log")
	}
	if !c.Advertise.IsValid() || c.Advertise.IsUnspecified() {
		bad("address %q to advertise: must be an address of this head that other heads can reach", c.Advertise)
	}
	for what, port := range map[string]int{"raft": c.RaftPort, "gossip": c.GossipPort} {
		if port < 0 || port > 65535 {
			bad("%s port %d: must be 0 to 65535", what, port)
		}
	}
	if len(c.GossipKey) != 32 {
		bad("gossip key of %d bytes: must be 32", len(c.GossipKey))
	}
	if c.TLS == nil || c.TLS() == nil || c.TLS().RootCAs == nil || c.TLS().ClientCAs == nil {
		bad("no TLS certificate authorities: raft needs both RootCAs and ClientCAs")
	}
	if c.Authorize == nil {
		bad("no function Authorize for the certificates of other heads")
	}
	if t := c.Timing; t != (Timing{}) && (t.Lease > t.Heartbeat || t.Heartbeat > t.Election) {
		bad("timing: lease %s must not exceed heartbeat %s, and heartbeat must not exceed election %s", t.Lease, t.Heartbeat, t.Election)
	}
	return errors.Join(errs...)
}
