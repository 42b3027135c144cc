package inventory

import (
	"maps"
	"regexp"
	"slices"
	"time"
)

// RedfishState is the knowledge of the heads about the Redfish service in the BMC of a node.
type RedfishState struct {
	Node ID `json:"node"`
	// Certificate is the SHA-256 fingerprint of the certificate from the first contact. Only a BMC with this
	// certificate gets a password.
	Certificate string `json:"certificate,omitempty"`
	// Only reports that the BMC did not work with IPMI at the last contact.
	Only bool `json:"only,omitempty"`
	// Refused has the logins that the BMC has refused since the last successful operation. A BMC locks an account after a
	// few failed logins, so all heads need the list.
	Refused []RefusedLogin `json:"refused,omitempty"`
	Facts   *BMCFacts      `json:"facts,omitempty"`
	SSH     SSHState       `json:"ssh,omitzero" since:"9"`
}

// SSHState is the knowledge of the heads about the SSH server of a BMC, which provides the serial console.
type SSHState struct {
	// Pinned is the fingerprint of the only host key that gets a password. Presented is the fingerprint from the last contact.
	Pinned    string       `json:"pinned,omitempty"`
	Presented string       `json:"presented,omitempty"`
	Refused   RefusedLogin `json:"refused,omitzero"`
}

// RefusedLogin is a login that a Redfish service has refused.
type RefusedLogin struct {
	Login string    `json:"login"` // hash of the user and the password
	Count int       `json:"count"` // number of refusals
	At    time.Time `json:"at"`    // time of the last refusal
	User  string    `json:"user,omitempty" since:"9"`
}

// BMCFacts is the description of a machine by its BMC.
type BMCFacts struct {
	Manufacturer string    `json:"manufacturer,omitempty"`
	Model        string    `json:"model,omitempty"`
	Serial       string    `json:"serial,omitempty" doc:"serial number of the machine"`
	SKU          string    `json:"sku,omitempty" doc:"service tag on machines of Dell; product number on most other machines"`
	BIOS         string    `json:"bios_version,omitempty" doc:"version of the BIOS or the UEFI firmware"`
	Firmware     string    `json:"bmc_version,omitempty" doc:"version of the firmware of the BMC"`
	Health       string    `json:"health,omitempty" doc:"worst health of the machine and its parts: OK, Warning or Critical"`
	Time         time.Time `json:"time" doc:"time of the answer of the BMC"`
}

// Redfish returns the state of the Redfish service of a node. Before the first contact, the state is empty.
func (inv *Inventory) Redfish(node ID) RedfishState {
	if s, ok := get[RedfishState](inv, tRedfish, "id", idKey(node)); ok {
		return *s
	}
	return RedfishState{Node: node}
}

// Merge returns the state after a newer contact. The first certificate and the first host key stay.
func (s RedfishState) Merge(newer RedfishState) RedfishState {
	if s.Certificate != "" {
		newer.Certificate = s.Certificate
	}
	if s.SSH.Pinned != "" {
		newer.SSH.Pinned = s.SSH.Pinned
	}
	if newer.Facts == nil || s.Facts != nil && newer.Facts.Time.Before(s.Facts.Time) {
		newer.Facts = s.Facts
	}
	return newer
}

// ForgetRedfish deletes the state of the Redfish service of a deleted node.
func (tx *Tx) ForgetRedfish(node ID) {
	if s, ok := get[RedfishState](&tx.Inventory, tRedfish, "id", idKey(node)); ok {
		tx.drop(tRedfish, s)
	}
}

// RecordRedfish stores the results of contacts with Redfish services: see [RedfishState.Merge]. Unknown nodes are ignored.
type RecordRedfish struct {
	States []RedfishState `json:"states"`
}

func (c RecordRedfish) Validate() error { return nil }

// AcceptCertificates replaces the pinned certificates and host keys of BMCs.
type AcceptCertificates struct {
	Certificates map[string]string `json:"certificates"`                  // SHA-256 fingerprints, by the name of the node
	HostKeys     map[string]string `json:"host_keys,omitempty" since:"9"` // fingerprints of SSH host keys, by the name of the node
}

func (c AcceptCertificates) Validate() error {
	for _, node := range slices.Sorted(maps.Keys(c.Certificates)) {
		if !IsSHA256(c.Certificates[node]) {
			return invalid("node", node, "the fingerprint of a certificate has 64 hexadecimal digits in lower case (SHA-256), but got %q", c.Certificates[node])
		}
	}
	for _, node := range slices.Sorted(maps.Keys(c.HostKeys)) {
		if !keyFingerprint.MatchString(c.HostKeys[node]) {
			return invalid("node", node, "the fingerprint of a host key has the format of `ssh-keygen -l` (SHA256:...), but got %q", c.HostKeys[node])
		}
	}
	return nil
}

var keyFingerprint = regexp.MustCompile(`^SHA256:[0-9A-Za-z+/]{43}$`)
