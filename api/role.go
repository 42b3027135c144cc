package api

import (
	"slices"

	"github.com/clustervision/luna/inventory"
)

// Role determines the permitted operations of a caller.
type Role int

// The roles. From RoleReader to RoleLocal, each role includes the rights of the previous roles. RoleHead has separate
// rights.
const (
	RoleNobody   Role = iota // no accepted certificate: can only join the cluster, with a join token
	RoleReader               // can read the inventory and the status, without secrets
	RoleOperator             // can also control power, localboot, service mode, maintenance and reinstallations
	RoleAdmin                // can also change the inventory and read secrets
	RoleLocal                // root on the head, through the local socket
	RoleHead                 // a remote head
)

func (r Role) String() string {
	return [...]string{"nobody", "reader", "operator", "admin", "root", "head"}[r]
}

// RoleNamed returns the role of a credential. The result is RoleNobody if the name is not in
// inventory.CredentialRoles.
func RoleNamed(name string) Role {
	return Role(slices.Index(inventory.CredentialRoles, name) + 1)
}

// Caller is the sender of a request, as verified by the connection.
type Caller struct {
	Name string
	From string // IP address, or the name of the head for a request through the local socket
	Role Role
	// Refusal is the reason why the certificate of the caller is not accepted. Role is RoleNobody then.
	Refusal *inventory.Error
	// IsWebPage means that a browser has sent the request, with a link of `luna web`.
	IsWebPage bool
}

// Asker returns the caller for the change log.
func (c Caller) Asker() inventory.Asker { return inventory.Asker{By: c.Name, From: c.From} }

// CredentialRequest has the role and the lifetime of a new credential.
type CredentialRequest struct {
	Role string `query:"role" enum:"reader,operator,admin" default:"admin" doc:"role of the owner"`
	Days int    `query:"days" minimum:"0" doc:"lifetime in days; a year if 0"`
}
