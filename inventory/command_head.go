package inventory

import (
	"net/netip"
	"time"
)

// CreateInvite stores the hash of a join token.
type CreateInvite struct {
	Invite Invite `json:"invite"`
}

func (c CreateInvite) Validate() error {
	if c.Invite.ID == "" || len(c.Invite.Hash) != 64 || !c.Invite.Created.Before(c.Invite.Expires) {
		return invalid("head", "", "the invite is malformed")
	}
	return nil
}

// AdmitHead marks an invite as used and makes the head a member, in one step.
type AdmitHead struct {
	Invite string `json:"invite"`
	Secret string `json:"secret"` // SHA-256 of the secret, hex
	Head   Head   `json:"head"`
}

func (c AdmitHead) Validate() error {
	if !c.Head.Address.IsValid() || c.Head.Key == "" {
		return invalid("head", c.Head.Name, "the head's address or key is missing")
	}
	return CheckName("head", c.Head.Name)
}

// UpdateHead records the addresses, ports and version that an agent reports about the local head.
type UpdateHead struct {
	Name       string         `json:"name"`
	Address    netip.Addr     `json:"address"`
	Addresses  []netip.Prefix `json:"addresses"`
	APIPort    int            `json:"api_port"`
	RaftPort   int            `json:"raft_port"`
	GossipPort int            `json:"gossip_port"`
	HTTPPort   int            `json:"http_port"`
	Version    string         `json:"version"`
	Key        string         `json:"key,omitempty"`      // hash of the public key in use; "" keeps the recorded keys
	NextKey    string         `json:"next_key,omitempty"` // see Head.NextKey
}

func (c UpdateHead) Validate() error {
	if !c.Address.IsValid() {
		return invalid("head", c.Name, "the head's address is missing")
	}
	return nil
}

// RemoveHead removes a head permanently.
type RemoveHead struct {
	Name string `json:"name"`
}

func (c RemoveHead) Validate() error { return nil }

// AssignDuties assigns the DHCP service of networks and the polling of switches to heads. An empty head name
// removes the assignment.
type AssignDuties struct {
	DHCP  map[string]string `json:"dhcp"`            // network name to head name
	Polls map[string]string `json:"polls,omitempty"` // switch name to head name
}

func (c AssignDuties) Validate() error { return nil }

// ChangeHead changes the settings of a head. nil keeps the value.
type ChangeHead struct {
	Name    string `json:"name"`
	Drained *bool  `json:"drained,omitempty"`
	Weight  *int   `json:"weight,omitempty"` // 1 to 100
}

func (c ChangeHead) Validate() error {
	if c.Weight != nil && (*c.Weight < 1 || *c.Weight > 100) {
		return invalid("head", c.Name, "the weight of a head is 1 to 100, not %d", *c.Weight)
	}
	return nil
}

// MaxAdvance is the longest step of the clock of the cluster. A period with a guaranteed minimum length must be
// longer by MaxAdvance: the period can begin just before a step, and the step includes time before the beginning.
const MaxAdvance = time.Minute

// Advance moves the clock of the cluster, and records which commands every head has applied. The leader sends
// Advance only while something in the state can expire.
type Advance struct {
	Elapsed time.Duration `json:"elapsed"` // ns since the last step, measured by the leader
	Applied uint64        `json:"applied"` // Raft index that every head has applied
	Held    bool          `json:"held"`    // see Inventory.Held
}

func (c Advance) Validate() error {
	if c.Elapsed < 0 || c.Elapsed > MaxAdvance {
		return invalid("cluster", "general", "time passes by up to %s at a time, not %s", MaxAdvance, c.Elapsed)
	}
	return nil
}

// AdoptCluster makes a head the only head of the cluster: after the permanent loss of all remote heads, or to
// restore a backup.
type AdoptCluster struct {
	Head Head `json:"head"`
	// Forget is set for a restored backup: the head has no image versions, and all credentials are revoked.
	Forget bool `json:"forget,omitempty"`
}

func (c AdoptCluster) Validate() error {
	if !c.Head.Address.IsValid() {
		return invalid("head", c.Head.Name, "the head's address is missing")
	}
	return CheckName("head", c.Head.Name)
}
