package filesync

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha1" //nolint:gosec // the format of known_hosts
	"encoding/base64"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path"
	"slices"
	"strings"

	"golang.org/x/crypto/ssh"
)

var errHostKey = errors.New("the host key is not the known one: reboot the node, or name a file with its key in --known-hosts")

// knownHost is a line of a file known_hosts.
type knownHost struct {
	marker   string // without the @
	patterns []string
	key      ssh.PublicKey
}

// readKnownHosts skips unreadable lines, as ssh does. An unreadable revocation is an error, because its key would be accepted.
func readKnownHosts(files []string) (all []knownHost, _ error) {
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		for i, line := range bytes.Split(bytes.TrimPrefix(text, []byte("\ufeff")), []byte("\n")) {
			marker, patterns, key, _, _, err := ssh.ParseKnownHosts(line)
			if err == nil {
				all = append(all, knownHost{marker, patterns, key})
			} else if bytes.HasPrefix(bytes.TrimSpace(line), []byte("@revoked")) {
				return nil, fmt.Errorf("%s:%d: the revoked key is unreadable: correct or delete the line", file, i+1)
			}
		}
	}
	return all, nil
}

// matches reports whether a line applies to HOST or [HOST]:PORT.
func (k knownHost) matches(host string) (found bool) {
	for _, pattern := range k.patterns {
		pattern, negated := strings.CutPrefix(pattern, "!")
		if !matchesPattern(pattern, host) {
			continue
		}
		if negated {
			return false
		}
		found = true
	}
	return found
}

// matchesPattern compares a host with a name that can have * and ?, or with |1|SALT|HASH.
func matchesPattern(pattern, host string) bool {
	if hashed, ok := strings.CutPrefix(pattern, "|1|"); ok {
		salt, hash, _ := strings.Cut(hashed, "|")
		key, err := base64.StdEncoding.DecodeString(salt)
		mac := hmac.New(sha1.New, key)
		mac.Write([]byte(host))
		return err == nil && base64.StdEncoding.EncodeToString(mac.Sum(nil)) == hash
	}
	if !strings.ContainsAny(pattern, "*?") {
		return strings.EqualFold(pattern, host)
	}
	ok, _ := path.Match(strings.ReplaceAll(strings.ToLower(pattern), "[", `\[`), host) // an invalid pattern matches nothing
	return ok
}

// hostTrust decides which host keys a node may present.
type hostTrust struct {
	names                      []string // of the node
	keys, authorities, revoked []ssh.PublicKey
}

func (l *Login) trustOf(n NodeSetup, to netip.AddrPort) (*hostTrust, error) {
	t := &hostTrust{names: strings.Fields(strings.ToLower(n.Name + " " + n.Hostname + " " + to.Addr().String()))}
	for _, line := range n.HostKeys {
		key, _, _, _, err := ssh.ParseAuthorizedKey([]byte(line))
		if err != nil {
			return nil, fmt.Errorf("the head has sent an invalid host key: %w", err)
		}
		t.keys = append(t.keys, key)
	}
	if !n.ImageKeys && !l.trustAll {
		return t, nil
	}
	lines, err := l.knownHosts()
	if err != nil {
		return nil, fmt.Errorf("cannot read the known hosts: %w", err)
	}
	t.add(lines, to.Port())
	if len(t.keys) == 0 && len(t.authorities) == 0 {
		return nil, errors.New("the host key is unknown: the node has the key of its osimage, so add that key to ~/.ssh/known_hosts")
	}
	return t, nil
}

// add takes the lines about the node, and all revocations. As in ssh, a line without a port applies to all ports.
func (t *hostTrust) add(lines []knownHost, port uint16) {
	hosts := slices.Clone(t.names)
	if port != DefaultPort {
		for _, name := range t.names {
			hosts = append(hosts, fmt.Sprintf("[%s]:%d", name, port))
		}
	}
	for _, line := range lines {
		switch {
		case line.marker == "revoked":
			t.revoked = append(t.revoked, plainKey(line.key))
		case !slices.ContainsFunc(hosts, line.matches):
		case line.marker == "cert-authority":
			t.authorities = append(t.authorities, line.key)
		case line.marker == "":
			t.keys = append(t.keys, line.key)
		}
	}
	t.keys = slices.DeleteFunc(t.keys, func(k ssh.PublicKey) bool { return hasKey(t.revoked, k) })
}

// algorithms returns the algorithms of the trusted keys. Otherwise the node may present a key of another type.
func (t *hostTrust) algorithms() (all []string) {
	if len(t.authorities) > 0 {
		all = slices.DeleteFunc(ssh.SupportedAlgorithms().HostKeys, func(a string) bool { return !strings.Contains(a, "-cert-") })
	}
	for _, key := range t.keys {
		if key.Type() == ssh.KeyAlgoRSA {
			all = append(all, ssh.KeyAlgoRSASHA512, ssh.KeyAlgoRSASHA256)
		} else {
			all = append(all, key.Type())
		}
	}
	return all
}

// check accepts a known key, and a valid certificate of a known authority.
func (t *hostTrust) check(key ssh.PublicKey) error {
	c := certificateOf(key)
	switch {
	case c != nil && (hasKey(t.revoked, c.Key) || hasKey(t.revoked, c.SignatureKey)):
		return errHostKey
	case hasKey(t.keys, plainKey(key)):
		return nil
	case c == nil || c.CertType != ssh.HostCert || !hasKey(t.authorities, c.SignatureKey):
		return errHostKey
	case slices.ContainsFunc(t.names, func(name string) bool { return new(ssh.CertChecker).CheckCert(name, c) == nil }):
		return nil
	}
	return errors.New("the host certificate is not valid now, or not for this node: check it with ssh-keygen -L")
}

func hasKey(keys []ssh.PublicKey, key ssh.PublicKey) bool {
	return slices.ContainsFunc(keys, func(k ssh.PublicKey) bool { return sameKey(k, key) })
}
