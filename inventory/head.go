package inventory

import (
	"net/netip"
	"slices"
	"time"
)

// Head is a machine that runs the agent.
type Head struct {
	ID         ID             `json:"id"`
	Name       string         `json:"name"`
	Address    netip.Addr     `json:"address"`   // address for connections from remote heads
	Addresses  []netip.Prefix `json:"addresses"` // all addresses of the machine, with prefix lengths, the oldest first
	APIPort    int            `json:"api_port"`
	RaftPort   int            `json:"raft_port"`
	GossipPort int            `json:"gossip_port"`
	HTTPPort   int            `json:"http_port"`
	Key        string         `json:"key"` // SHA-256 of the public key, hex
	Version    string         `json:"version"`
	Joined     time.Time      `json:"joined"`

	Drained bool `json:"drained,omitempty"` // the head does no work that a different head can do
	Witness bool `json:"witness,omitempty"` // the head votes, but stores no images and serves no nodes
	Weight  int  `json:"weight,omitempty"`  // share of the duties; 0 means 1

	// Former has the last addresses that the machine has lost. Settings may still name them.
	Former []netip.Addr `json:"former,omitempty" since:"10"`

	// OldKey is the key before the last rotation.
	OldKey string `json:"old_key,omitempty"`
	// NextKey is set while the head replaces its key. After a crash at this time, the head has either Key or NextKey.
	NextKey string `json:"next_key,omitempty"`
}

// Keys returns all recorded keys of the head. A key that is not set is "".
func (h *Head) Keys() []string { return []string{h.Key, h.OldKey, h.NextKey} }

// AddressIn returns the address of the head in the network p: the main address, or else the oldest. So a floating address
// does not displace the address of the head.
func (h *Head) AddressIn(p netip.Prefix) (netip.Addr, bool) {
	if p.Contains(h.Address) {
		return h.Address, true
	}
	for _, a := range h.Addresses {
		if p.Contains(a.Addr()) {
			return a.Addr(), true
		}
	}
	return netip.Addr{}, false
}

// AddressFor returns the address at which the machines of the network p reach the head: its address in the network, or else an
// address of the same family, which a router may reach. The main address is preferred, and is also the last resort.
func (h *Head) AddressFor(p netip.Prefix) netip.Addr {
	if a, ok := h.AddressIn(p); ok {
		return a
	}
	if h.Address.BitLen() == p.Addr().BitLen() {
		return h.Address
	}
	for _, a := range h.Addresses {
		if a.Addr().BitLen() == p.Addr().BitLen() {
			return a.Addr()
		}
	}
	return h.Address
}

// OtherNetmask returns the address of the head in the network p, if the head has no address there with the prefix length of
// the network.
func (h *Head) OtherNetmask(p netip.Prefix) (netip.Prefix, bool) {
	own, _ := h.AddressIn(p)
	var found netip.Prefix
	for _, a := range h.Addresses {
		if a.Masked() == p.Masked() {
			return netip.Prefix{}, false
		}
		if a.Addr() == own {
			found = a
		}
	}
	return found, found.IsValid()
}

// Has reports whether the head has the address.
func (h *Head) Has(a netip.Addr) bool {
	return h.Address == a || slices.ContainsFunc(h.Addresses, func(p netip.Prefix) bool { return p.Addr() == a })
}

// Invite is a join token in the replicated state. The state contains only a hash of the secret.
type Invite struct {
	ID      string    `json:"id"`
	Hash    string    `json:"hash"` // SHA-256 of the secret, hex
	Created time.Time `json:"created"`
	Expires time.Time `json:"expires"`
	UsedBy  string    `json:"used_by,omitempty"` // name of the admitted head
	UsedKey string    `json:"used_key,omitempty"`
	UsedAt  time.Time `json:"used_at,omitzero"`
}

// Life returns the lifetime of the invite.
func (i *Invite) Life() time.Duration { return i.Expires.Sub(i.Created) }
