package filesync

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"

	"github.com/clustervision/luna/inventory"
)

// agentTimeout limits the wait for the list of keys. A forwarded agent hangs if its connection is broken.
const agentTimeout = 5 * time.Second

// defaultKeys are the files in ~/.ssh that ssh tries, in its order.
var defaultKeys = []string{"id_rsa", "id_ecdsa", "id_ecdsa_sk", "id_ed25519", "id_ed25519_sk"}

func (l *Login) loadKeys(ctx context.Context, files []string, home string) error {
	held, err := l.agentKeys(ctx)
	if err != nil { // as ssh, continue without the agent
		l.unusable = ". ssh-agent does not answer: check SSH_AUTH_SOCK"
	}
	for _, file := range files {
		keys, err := readIdentity(file, held)
		if err != nil {
			return inventory.Errorf(inventory.KindInvalid, "", "", "cannot use the SSH key %s: %v%s", file, err, l.unusable)
		}
		l.add(keys)
	}
	if len(files) == 0 {
		l.loadDefaults(filepath.Join(home, ".ssh"), held)
	}
	if len(l.keys) == 0 {
		return inventory.Errorf(inventory.KindRefused, "", "", "no SSH key for the login on the nodes: ssh-agent has no key, and %s/.ssh has no usable key id_*%s", home, l.unusable)
	}
	return nil
}

func (l *Login) agentKeys(ctx context.Context) (_ []ssh.Signer, err error) {
	socket := os.Getenv("SSH_AUTH_SOCK")
	if socket == "" {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, agentTimeout)
	defer cancel()
	l.agent, err = new(net.Dialer).DialContext(ctx, "unix", socket)
	if err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, l.Close)
	defer stop()
	return agent.NewClient(l.agent).Signers()
}

// loadDefaults takes the keys in the order of ssh, because sshd permits few attempts: the default keys that ssh-agent holds, the
// other keys of ssh-agent, and the other default keys. The remaining files id_* come last.
func (l *Login) loadDefaults(dir string, held []ssh.Signer) {
	var later []ssh.Signer
	for _, name := range keyNames(dir) {
		file := filepath.Join(dir, name)
		keys, err := readIdentity(file, held)
		switch {
		case errors.Is(err, fs.ErrNotExist):
		case err != nil:
			l.unusable += fmt.Sprintf(". %s: %v", file, err)
		case slices.Contains(defaultKeys, name) && find(held, keys[0].PublicKey()) != nil:
			l.add(keys)
		default:
			later = append(later, keys...)
		}
	}
	l.add(held)
	l.add(later)
}

func keyNames(dir string) []string {
	names := slices.Clone(defaultKeys)
	all, _ := fs.Glob(os.DirFS(dir), "id_*") // the pattern is valid
	for _, name := range all {
		if !strings.HasSuffix(name, ".pub") && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// add appends the keys that are new.
func (l *Login) add(keys []ssh.Signer) {
	for _, key := range keys {
		if find(l.keys, key.PublicKey()) == nil {
			l.keys = append(l.keys, key)
		}
	}
}

// readIdentity returns the key of a file, and its certificates in ssh-agent and in FILE-cert.pub. If the file has no readable
// private key, ssh-agent must hold the key.
func readIdentity(file string, held []ssh.Signer) (keys []ssh.Signer, _ error) {
	file = strings.TrimSuffix(file, "-cert.pub")
	certificate := readPublic(strings.TrimSuffix(file, ".pub") + "-cert.pub")
	private, public, err := readPrivate(file)
	if err == nil {
		keys = append(keys, private)
	}
	if public == nil {
		public = readPublic(file, file+".pub", file+"-cert.pub")
	}
	for _, key := range held {
		if sameKey(plainKey(key.PublicKey()), plainKey(public)) {
			keys = append(keys, key)
		}
	}
	if len(keys) == 0 {
		return nil, err
	}
	if c := certificateOf(certificate); c != nil && find(keys, c.Key) != nil {
		certified, _ := ssh.NewCertSigner(c, find(keys, c.Key)) // fails only for another key
		keys = append(keys, certified)
	}
	return keys, nil
}

// readPrivate reads a private key. A key with a passphrase is an error, but can have a readable public key.
func readPrivate(file string) (ssh.Signer, ssh.PublicKey, error) {
	text, err := os.ReadFile(file)
	if e, ok := errors.AsType[*fs.PathError](err); ok {
		return nil, nil, e.Err
	}
	key, err := ssh.ParsePrivateKey(text)
	if locked, ok := errors.AsType[*ssh.PassphraseMissingError](err); ok {
		return nil, locked.PublicKey, errors.New("the key has a passphrase: load it with ssh-add")
	}
	if err != nil {
		return nil, nil, fmt.Errorf("the file is not a private key that Luna can read (%w): load the key with ssh-add", err)
	}
	return key, key.PublicKey(), nil
}

// readPublic returns the first public key or certificate in the files, or nil.
func readPublic(files ...string) ssh.PublicKey {
	for _, file := range files {
		text, _ := os.ReadFile(file) // the files are optional
		if key, _, _, _, err := ssh.ParseAuthorizedKey(text); err == nil {
			return key
		}
	}
	return nil
}
