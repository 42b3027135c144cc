package nodesync

import (
	"io"
	"slices"
	"strings"

	"golang.org/x/crypto/ssh"

	"github.com/clustervision/luna/internal/install/plan"
	"github.com/clustervision/luna/internal/text/authkeys"
)

// authorized returns the key that authorized_keys must have for a login, as in [authkeys.Line]. For a certificate, this is the key
// of the authority.
func authorized(s ssh.Signer) string {
	key, err := ssh.ParsePublicKey(s.PublicKey().Marshal()) // the certificates of ssh-agent have another type
	if err != nil {
		key = s.PublicKey()
	}
	if certificate, ok := key.(*ssh.Certificate); ok {
		key = certificate.SignatureKey
	}
	return strings.TrimSpace(string(ssh.MarshalAuthorizedKey(key)))
}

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
		if len(lines) > 0 && lines[0].Options == "" {
			first = append(first, key)
		} else {
			rest = append(rest, key)
		}
	}
	sorted := *l
	sorted.keys = slices.Concat(first, rest)
	return &sorted
}

// watch returns keys that store in used which of them has signed last. The client signs only with a key that the server accepts.
func watch(keys []ssh.Signer, used *string) []ssh.Signer {
	watched := slices.Clone(keys)
	for i, key := range keys {
		if signer, ok := key.(ssh.AlgorithmSigner); ok { // all keys of files and of ssh-agent
			watched[i] = watchedKey{signer, used}
		}
	}
	return watched
}

type watchedKey struct {
	ssh.AlgorithmSigner
	used *string
}

// SignWithAlgorithm implements [ssh.AlgorithmSigner].
func (k watchedKey) SignWithAlgorithm(rand io.Reader, data []byte, algorithm string) (*ssh.Signature, error) {
	*k.used = authorized(k)
	return k.AlgorithmSigner.SignWithAlgorithm(rand, data, algorithm)
}
