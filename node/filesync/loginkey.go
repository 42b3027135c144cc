package filesync

import (
	"bytes"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/crypto/ssh"

	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/plan/authkeys"
)

// authorized returns the key that authorized_keys must have for a login, as in [authkeys.Line]. For a certificate, this is the key
// of the authority.
func authorized(s ssh.Signer) string {
	key := s.PublicKey()
	if certificate := certificateOf(key); certificate != nil {
		key = certificate.SignatureKey
	}
	return strings.TrimSpace(string(ssh.MarshalAuthorizedKey(key)))
}

// authorityRE matches the options of an authority that do not restrict a session.
var authorityRE = regexp.MustCompile(`(?i)^cert-authority(,principals="[^"]*")?$`)

// preferring returns a Login that first tries the keys which root has in a setup, without options. So the owner of an old and a new
// key removes the old key as soon as the node has the new one.
func (l *Login) preferring(setup plan.Setup) *Login {
	i := slices.IndexFunc(setup.Accounts, func(a plan.Account) bool { return a.Name == "root" })
	if i < 0 {
		return l
	}
	wanted := strings.Join(setup.Accounts[i].SSHKeys, "\n")
	var first, rest []ssh.Signer
	for _, key := range l.keys {
		lines := authkeys.Find(wanted, authorized(key))
		isCertificate := certificateOf(key.PublicKey()) != nil
		if len(lines) > 0 && (!isCertificate && lines[0].Options == "" || isCertificate && authorityRE.MatchString(lines[0].Options)) {
			first = append(first, key)
		} else {
			rest = append(rest, key)
		}
	}
	sorted := *l
	sorted.keys = slices.Concat(first, rest)
	return &sorted
}

// certificateOf returns nil if a key is nil or no certificate.
func certificateOf(key ssh.PublicKey) *ssh.Certificate {
	if key == nil {
		return nil
	}
	parsed, _ := ssh.ParsePublicKey(key.Marshal()) // the certificates of ssh-agent have another type
	certificate, _ := parsed.(*ssh.Certificate)
	return certificate
}

// plainKey returns a key without its certificate.
func plainKey(key ssh.PublicKey) ssh.PublicKey {
	if certificate := certificateOf(key); certificate != nil {
		return certificate.Key
	}
	return key
}

func sameKey(a, b ssh.PublicKey) bool {
	return a != nil && b != nil && bytes.Equal(a.Marshal(), b.Marshal())
}

func find(keys []ssh.Signer, public ssh.PublicKey) ssh.Signer {
	for _, k := range keys {
		if sameKey(k.PublicKey(), public) {
			return k
		}
	}
	return nil
}
