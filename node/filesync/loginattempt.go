package filesync

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"time"

	"golang.org/x/crypto/ssh"

	"github.com/clustervision/luna/plan/nodefiles"
)

// maxLogins limits the connections for the keys of one login. sshd ends a connection after MaxAuthTries keys. By default,
// OpenSSH 9.8 and later block an address after four failed connections.
const maxLogins = 3

// ErrKeysRefused is part of the error for a node that admits none of the keys.
var ErrKeysRefused = errors.New("root cannot log in with your SSH keys")

var (
	errTooManyKeys = errors.New("the node refuses to try so many SSH keys: select a key with -i")
	errSignature   = errors.New("no signature")
)

// attempt is a login on one node.
type attempt struct {
	ctx      context.Context
	trust    *hostTrust
	untried  []ssh.Signer
	unusable string // see Login
	greeted  bool   // the present connection has shown a host key
	used     string // see authorized
}

// config returns the configuration for the next connection.
func (a *attempt) config() *ssh.ClientConfig {
	a.greeted = false
	return &ssh.ClientConfig{User: "root", AuthCallback: a.nextKey, HostKeyCallback: a.checkHost, HostKeyAlgorithms: a.trust.algorithms()}
}

func (a *attempt) checkHost(_ string, _ net.Addr, key ssh.PublicKey) error {
	a.greeted = true
	return a.trust.check(key)
}

// nextKey offers one key. With a list of keys, the library would stop at the first key that cannot sign.
func (a *attempt) nextKey(c *ssh.ClientAuthContext) (ssh.AuthMethod, error) {
	if len(c.AllowedMethods) > 0 && !slices.Contains(c.AllowedMethods, "publickey") {
		return nil, errors.New("a key is not enough for root on this node: check PubkeyAuthentication and AuthenticationMethods of its sshd")
	}
	if len(a.untried) == 0 {
		return nil, nil
	}
	key := a.untried[0]
	a.untried = a.untried[1:]
	if c := certificateOf(key.PublicKey()); c != nil && c.ValidBefore <= uint64(time.Now().Unix()) {
		a.unusable += fmt.Sprintf(". The certificate %q has expired: renew it", c.KeyId)
	}
	if signer, ok := key.(ssh.AlgorithmSigner); ok { // all keys of files and of ssh-agent
		key = watchedKey{signer, a}
	}
	return ssh.PublicKeys(key), nil
}

// explain adds the remedy to the error of a handshake. The library has no types for most errors.
func (a *attempt) explain(err error) error {
	text := strings.ToLower(err.Error())
	negotiation, failed := errors.AsType[*ssh.AlgorithmNegotiationError](err)
	_, broken := errors.AsType[*net.OpError](err)
	broken = broken || strings.HasSuffix(text, "eof")
	tooMany := strings.Contains(text, "too many authentication")
	switch {
	case errors.Is(err, errHostKey) || failed && negotiation.What == "host key":
		return errHostKey
	case a.ctx.Err() != nil || broken && a.greeted:
		return fmt.Errorf("log in: %w", nodefiles.ErrLost)
	case broken:
		return fmt.Errorf("log in: %w. sshd refuses connections after failed logins (PerSourcePenalties) and under load (MaxStartups): wait a minute, and try again", nodefiles.ErrLost)
	case tooMany && len(a.untried) > 0:
		return errTooManyKeys
	case tooMany || errors.Is(err, errSignature) || strings.Contains(text, "unable to authenticate"):
		return fmt.Errorf("%w%s. Use -i, or add your key with `luna account set root ssh_keys+=@FILE`. Then sync from a head that can log in, or reboot the node. "+
			"If the node has the key, check PermitRootLogin and PubkeyAcceptedAlgorithms of its sshd: FIPS mode refuses Ed25519 keys", ErrKeysRefused, a.unusable)
	}
	return err
}

// watchedKey records its signatures in an attempt. The client signs only with a key that the server accepts.
type watchedKey struct {
	ssh.AlgorithmSigner
	attempt *attempt
}

// SignWithAlgorithm implements [ssh.AlgorithmSigner].
func (k watchedKey) SignWithAlgorithm(rand io.Reader, data []byte, algorithm string) (*ssh.Signature, error) {
	signed := make(chan *ssh.Signature, 1)
	go func() { // ssh-agent may wait for a confirmation, until Login.Close
		signature, _ := k.AlgorithmSigner.SignWithAlgorithm(rand, data, algorithm) // ssh-agent gives no reason
		signed <- signature
	}()
	select {
	case <-k.attempt.ctx.Done():
		return nil, errSignature
	case signature := <-signed:
		if signature == nil {
			// A key from ssh-add -h needs session-bind@openssh.com with the host's signature of the key exchange, which the library does not expose.
			k.attempt.unusable += fmt.Sprintf(". The node accepts the key %s, but ssh-agent does not sign with it. "+
				"Luna cannot use a key from `ssh-add -h`: load the key without -h. A key from `ssh-add -c` or on a token needs a confirmation", ssh.FingerprintSHA256(plainKey(k.PublicKey())))
			return nil, errSignature
		}
		k.attempt.used = authorized(k)
		return signature, nil
	}
}
