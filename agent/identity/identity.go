// Package identity stores the identity of a head: the name, the address, the private key and the certificate.
package identity

import (
	"bytes"
	"crypto"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/clustervision/luna/agent/pki"
	"github.com/clustervision/luna/consensus"
	"github.com/clustervision/luna/internal/atomicfile"
	"github.com/clustervision/luna/inventory"
)

// Identity is the content of identity.json. Without the file, a head belongs to no cluster.
type Identity struct {
	Cluster string `json:"cluster"` // UUID
	Name    string `json:"name"`
	// Address is the address of the local head for the remote heads, unless Config.Bind is set.
	Address     netip.Addr `json:"address"`
	Key         string     `json:"key"`
	Certificate string     `json:"certificate"`
	CA          string     `json:"ca"`
	GossipKey   []byte     `json:"gossip_key"`
	// Seeds are the gossip addresses of the remote heads at the time of joining. Later changes are in
	// the inventory.
	Seeds []string `json:"seeds"`
	// Init is the command for a new cluster. The first head proposes Init after each start until the inventory
	// has a cluster.
	Init *inventory.InitCluster `json:"init,omitempty"`
	// Witness is the role of the local head since the join. The configuration cannot change the role.
	Witness bool `json:"witness,omitempty"`
	// Generation is the generation of the cluster: see inventory.Cluster.
	Generation uint64 `json:"generation,omitempty"`
	// Sum is the SHA-256 of the remaining fields as JSON, in hex.
	Sum string `json:"sum,omitempty"`
	// Adopt is set while the local head makes itself the only head of the cluster.
	Adopt *Adoption `json:"adopt,omitempty"`
}

// Adoption describes how a head makes itself the only head of a cluster.
type Adoption struct {
	// Backup is the name of a snapshot in DataDir to replace the state. Empty keeps the state.
	Backup string `json:"backup,omitempty"`
	// Alone removes the votes of the remote heads before Raft starts. Alone stays set until the
	// adoption is complete, so a crash repeats the removal.
	Alone bool `json:"alone,omitempty"`
}

// ErrDamaged means that identity.json is damaged.
var ErrDamaged = errors.New("this head's identity is damaged")

const (
	fileName = "identity.json"
	keyFile  = "join.key"
	// RaftDir is the name of Raft's directory in DataDir.
	RaftDir = "raft"
)

// Load reads and checks the identity. Load returns nil if the head belongs to no cluster.
func Load(dir string) (*Identity, error) {
	path := filepath.Join(dir, fileName)
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read this head's identity: %w", err)
	}
	id := new(Identity)
	if err := json.Unmarshal(b, id); err != nil {
		return nil, fmt.Errorf("%w: %s cannot be read (%w)", ErrDamaged, path, err)
	}
	if err := id.check(dir); err != nil {
		return nil, err
	}
	return id, nil
}

// check returns an error if the identity is damaged, or if its Raft log is gone. A head without a Raft log has
// forgotten how it voted, and must not vote again under the same name.
func (id *Identity) check(dir string) error {
	path := filepath.Join(dir, fileName)
	if id.Sum != "" && id.Sum != id.sum() {
		return fmt.Errorf("%s: %w: the checksum is wrong", path, ErrDamaged)
	}
	if _, err := NewTrust(id, &inventory.Secrets{}); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	if len(id.GossipKey) != 32 || !id.Address.IsValid() || id.Cluster == "" {
		return fmt.Errorf("%s: %w: its address, its cluster or a key is missing", path, ErrDamaged)
	}
	if id.Init != nil || id.Adopt != nil && !id.Adopt.Alone {
		return nil // Raft may not have started yet
	}
	log := filepath.Join(dir, RaftDir, "raft.db")
	if st, err := os.Stat(log); errors.Is(err, fs.ErrNotExist) || err == nil && st.Size() == 0 {
		return &consensus.DamagedError{Path: log, Reason: "it is missing or empty, and this head was a member"}
	}
	return nil
}

// sum returns the checksum for the field Sum.
func (id *Identity) sum() string {
	plain := *id
	plain.Sum = ""
	b, err := json.Marshal(plain)
	if err != nil {
		panic(err) // plain structs
	}
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:])
}

// Save writes identity.json.
func (id *Identity) Save(dir string) error {
	summed := *id
	summed.Sum = id.sum()
	b, err := json.MarshalIndent(summed, "", "  ")
	if err == nil {
		err = atomicfile.Save(filepath.Join(dir, fileName), b)
	}
	if err != nil {
		return fmt.Errorf("write this head's identity: %w", err)
	}
	return nil
}

// Remove deletes the identity, the join key, the earlier addresses and the Raft log. The identity is deleted first: with an
// identity and without a log, the head would not start again.
func Remove(dir string) error {
	err := os.RemoveAll(filepath.Join(dir, fileName))
	if err == nil {
		err = atomicfile.SyncDir(dir)
	}
	for _, name := range []string{keyFile, historyFile, RaftDir} {
		err = errors.Join(err, os.RemoveAll(filepath.Join(dir, name)))
	}
	if err != nil {
		return fmt.Errorf("remove the identity and the state of this head: %w", err)
	}
	return nil
}

// NewKey replaces the private key and the certificate.
func (id *Identity) NewKey(ca *pki.Authority) error {
	key, err := pki.NewKey()
	if err != nil {
		return err
	}
	if id.Key, err = pki.KeyPEM(key); err != nil {
		return err
	}
	return id.certify(ca, key, pki.HeadLife)
}

// Sign replaces the certificate, and keeps the private key.
func (id *Identity) Sign(by *inventory.Keys, life time.Duration) error {
	ca, err := pki.LoadAuthority(by.CACert, by.CAKey)
	if err != nil {
		return err
	}
	key, err := pki.ParseKey([]byte(id.Key))
	if err != nil {
		return fmt.Errorf("%w: its key: %w", ErrDamaged, err)
	}
	id.CA = by.CACert
	return id.certify(ca, key, life)
}

func (id *Identity) certify(ca *pki.Authority, key crypto.Signer, life time.Duration) error {
	_, csr, err := pki.Request(key, id.Name)
	if err != nil {
		return err
	}
	addrs := []netip.Addr{id.Address}
	for _, p := range LocalAddresses(id.Address) {
		addrs = append(addrs, p.Addr())
	}
	id.Certificate, err = ca.Sign(csr, id.Name, pki.Head, addrs, time.Now(), life)
	return err
}

// JoinKey returns the private key for a join by a token. The key is stored for a second attempt, in case the
// answer to the first was lost. Each token has a separate key, because the removal of a head revokes the key.
func JoinKey(dir, token string) (crypto.Signer, error) {
	path := filepath.Join(dir, keyFile)
	if b, err := os.ReadFile(path); err == nil && bytes.HasPrefix(b, []byte(token+"\n")) {
		if key, err := pki.ParseKey(b); err == nil {
			return key, nil
		}
	}
	key, err := pki.NewKey()
	if err != nil {
		return nil, err
	}
	text, err := pki.KeyPEM(key)
	if err == nil {
		err = atomicfile.Save(path, []byte(token+"\n"+text))
	}
	if err != nil {
		return nil, fmt.Errorf("write this head's key: %w", err)
	}
	return key, nil
}

// File is identity.json of a running member.
type File struct {
	dir string

	mu      sync.Mutex
	content Identity
}

// Open returns the file with that content.
func Open(dir string, id *Identity) *File { return &File{dir: dir, content: *id} }

// Get returns the content.
func (f *File) Get() Identity {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.content
}

// Update changes the content on disk and in memory, or neither of them.
func (f *File) Update(change func(*Identity)) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	next := f.content
	change(&next)
	if err := next.Save(f.dir); err != nil {
		return err
	}
	f.content = next
	return nil
}
