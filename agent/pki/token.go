package pki

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"strings"
)

// Token lets one head join the cluster, once. The new head checks the fingerprint of the cluster's authority before
// it sends the secret.
type Token struct {
	ID          string // ID of the invitation in the inventory
	Secret      []byte // 32 bytes
	Fingerprint []byte // SHA-256 of the authority's certificate
}

const tokenPrefix = "luna1"

// NewToken returns a new token for the cluster whose authority has the fingerprint.
func NewToken(fingerprint []byte) Token {
	b := make([]byte, 40)
	_, _ = rand.Read(b) // never fails
	return Token{ID: hex.EncodeToString(b[:8]), Secret: b[8:], Fingerprint: fingerprint}
}

// String returns the token as one word of letters, digits, '.', '-' and '_'.
func (t Token) String() string {
	e := base64.RawURLEncoding
	return strings.Join([]string{tokenPrefix, t.ID, e.EncodeToString(t.Secret), e.EncodeToString(t.Fingerprint)}, ".")
}

// Hash returns the hash of the secret in hex, which is stored in the inventory.
func (t Token) Hash() string { return HashSecret(t.Secret) }

// HashSecret returns the hash of a token's secret in hex.
func HashSecret(secret []byte) string {
	sum := sha256.Sum256(secret)
	return hex.EncodeToString(sum[:])
}

// ParseToken is the inverse of Token.String.
func ParseToken(s string) (Token, error) {
	part := strings.Split(strings.TrimSpace(s), ".")
	if len(part) != 4 || part[0] != tokenPrefix {
		return Token{}, errors.New("this is not a join token: take the line that `luna head invite` printed")
	}
	e := base64.RawURLEncoding
	secret, err1 := e.DecodeString(part[2])
	print, err2 := e.DecodeString(part[3])
	if err1 != nil || err2 != nil || len(secret) != 32 || len(print) != 32 || part[1] == "" {
		return Token{}, errors.New("the join token is damaged: copy the whole line that `luna head invite` printed")
	}
	return Token{ID: part[1], Secret: secret, Fingerprint: print}, nil
}
