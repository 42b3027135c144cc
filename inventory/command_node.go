package inventory

import (
	"net/netip"
	"time"

	"github.com/clustervision/luna/plan/problem"
)

// RecordStatus stores the stages that nodes reported. Unknown nodes are ignored.
type RecordStatus struct {
	Statuses []NodeStatus `json:"statuses"`
	// Hardware has the nodes whose hardware has changed.
	Hardware []HardwareRecord `json:"hardware,omitempty" since:"8"`
	// Sent has the settings that nodes have received.
	Sent []SentRecord `json:"sent,omitempty" since:"10"`
	// Sightings has the addresses at which machines have answered.
	Sightings []Sighting `json:"sightings,omitempty" since:"10"`
	// Cards has the nodes whose missing network cards have changed.
	Cards []CardRecord `json:"cards,omitempty" since:"11"`
	// SSH has the nodes whose SSH servers a head has examined.
	SSH []SSHRecord `json:"ssh,omitempty" since:"12"`
}

func (c RecordStatus) Validate() error { return nil }

// CardRecord has all problems about the missing network cards of a running node.
type CardRecord struct {
	Node     ID              `json:"node"`
	Reported time.Time       `json:"reported"` // Status.Time of the boot
	Problems []string        `json:"problems,omitempty"`
	Topics   []problem.Topic `json:"topics,omitempty"`
}

// SSHRecord replaces Status.SSH, unless the node has reported since.
type SSHRecord struct {
	Node ID `json:"node"`
	SSHStatus
}

// NodeStatus is a Status with the name of the node.
type NodeStatus struct {
	Name string `json:"name"`
	Status
	// After is the time of the last report before a restart, in the records of this restart. If a later boot has begun, the
	// records only mark this boot as ordered.
	After *time.Time `json:"after,omitempty" since:"9"`
}

// LeaseAddress leases an address of the DHCP range to an unknown machine, or renews the lease. The result is the
// Lease. A declined address is in use by a different machine: no machine gets the address for some time (RFC 2131
// §4.3.3).
type LeaseAddress struct {
	Network string        `json:"network"`
	MAC     MAC           `json:"mac"`
	TTL     time.Duration `json:"ttl"` // ns
	// Declined is the address that the machine declined, or the zero Addr.
	Declined netip.Addr `json:"declined,omitzero"`
}

func (c LeaseAddress) Validate() error {
	if c.MAC == "" || c.TTL <= 0 {
		return invalid("lease", string(c.MAC), "a lease needs a MAC address and a time")
	}
	return nil
}
