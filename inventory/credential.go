package inventory

import (
	"iter"
	"slices"
	"time"
)

// Credential allows a person or a program to use the API of the heads. The heads accept a certificate of a person
// only if the state contains the key of the certificate. Deleting the Credential revokes the certificate.
type Credential struct {
	ID      ID        `json:"id"`
	Name    string    `json:"name"` // several credentials may have the same name
	Role    string    `json:"role"` // one of CredentialRoles
	Key     string    `json:"key"`  // SHA-256 of the public key, hex
	Created time.Time `json:"created"`
	Expires time.Time `json:"expires"`
	By      string    `json:"by"` // name of the issuer
	// Outdated is set when the keys of the cluster are replaced. The heads refuse an outdated credential. The
	// credential remains in the list until the owner has a new credential.
	Outdated bool `json:"outdated,omitempty"`
}

// CredentialRoles lists the roles of credentials. Each role includes the rights of the previous roles.
var CredentialRoles = []string{"reader", "operator", "admin"}

// CredentialLife is the default lifetime of a credential. MaxCredentialLife is the longest lifetime.
const (
	CredentialLife    = 365 * 24 * time.Hour
	MaxCredentialLife = 3 * CredentialLife
)

// Check returns an error if a credential cannot have the name, the role or the lifetime.
func (c *Credential) Check() error {
	switch life := c.Expires.Sub(c.Created); {
	case !slices.Contains(CredentialRoles, c.Role):
		return invalid(tCredential, c.Name, "'%s' is not a role of a credential: choose from reader, operator, admin", c.Role)
	case life <= 0 || life > MaxCredentialLife:
		return invalid(tCredential, c.Name, "a credential is valid for 1 to %d days", MaxCredentialLife/(24*time.Hour))
	}
	return CheckName(tCredential, c.Name)
}

func (c *Credential) check() error {
	if !IsSHA256(c.Key) {
		return invalid(tCredential, c.Name, "the key of the credential is malformed")
	}
	return c.Check()
}

// IssueCredential records a new credential.
type IssueCredential struct {
	Credential Credential `json:"credential"`
}

func (c IssueCredential) Validate() error { return c.Credential.check() }

// RevokeCredential deletes all credentials with the given name.
type RevokeCredential struct {
	Name string `json:"name"`
}

func (c RevokeCredential) Validate() error { return nil }

// CredentialOf returns the credential with the given key.
func (inv *Inventory) CredentialOf(key string) (*Credential, bool) {
	return get[Credential](inv, tCredential, "key", nameKey(key))
}

// Credentials returns all credentials in the order of their IDs.
func (inv *Inventory) Credentials() iter.Seq[*Credential] {
	return each[Credential](inv, tCredential, "id")
}
