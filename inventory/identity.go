package inventory

import (
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"encoding/pem"
	"fmt"
	"math/big"
	"slices"

	"github.com/clustervision/luna/plan"
)

// NodeKey returns the key for the derivation of identities. Old state has no IdentityKey, so NodeKey derives the
// key from the boot key. A command that changes the boot key must store NodeKey as IdentityKey.
func (s Secrets) NodeKey() []byte {
	if len(s.IdentityKey) > 0 || len(s.BootKey) == 0 {
		return s.IdentityKey
	}
	return derive(s.BootKey, "luna identity key", 32)
}

// derive returns size secret bytes for a purpose (HKDF, RFC 5869).
func derive(secret []byte, purpose string, size int) []byte {
	key, err := hkdf.Key(sha256.New, secret, nil, purpose, size)
	if err != nil {
		panic(err) // only for more than 8160 bytes
	}
	return key
}

// HasIdentity reports whether the heads give a node an identity. It is much cheaper than [Inventory.Identity].
func (inv *Inventory) HasIdentity(n *Node) bool {
	if g, ok := inv.GroupByID(n.Group); ok {
		if image, ok := inv.OSImageByID(g.OSImage); ok && image.KeepIdentity {
			return false
		}
	}
	c, ok := inv.Cluster()
	return ok && len(c.Secrets.IdentityKey)+len(c.Secrets.BootKey) > 0
}

// Identity returns the identity of a node, including private keys. The result is false if the osimage has
// KeepIdentity.
//
// An identity is derived from the identity key of the cluster and the ID of the node. Every head computes the same identity, and
// nothing is stored for each node. The identity remains the same after a reinstallation and after a rename.
func (inv *Inventory) Identity(n *Node) (plan.Identity, bool) {
	if !inv.HasIdentity(n) {
		return plan.Identity{}, false
	}
	c, _ := inv.Cluster()
	secret := c.Secrets.NodeKey()
	part := func(name string, size int) []byte {
		return derive(secret, fmt.Sprintf("luna node %d %s", n.ID, name), size)
	}
	id := part("machine-id", 16)
	id[6], id[8] = id[6]&0x0f|0x40, id[8]&0x3f|0x80 // machine-id(5): a UUID of version 4
	return plan.Identity{
		MachineID: hex.EncodeToString(id),
		HostKeys:  []plan.HostKey{ed25519Key(part("ed25519", ed25519.SeedSize)), ecdsaKey(part("ecdsa", 48))},
	}, true
}

func ed25519Key(seed []byte) plan.HostKey {
	private := ed25519.NewKeyFromSeed(seed)
	public := private.Public().(ed25519.PublicKey)
	return hostKey("ed25519", "ssh-ed25519", fields(public), fields(public, private))
}

// ecdsaKey derives a key on the curve P-256, which systems in FIPS mode need.
func ecdsaKey(seed []byte) plan.HostKey {
	curve := elliptic.P256()
	// FIPS 186-5 A.2.1: with 128 bits more than the order has, the remainder is not biased.
	most := new(big.Int).Sub(curve.Params().N, big.NewInt(1))
	scalar := new(big.Int).SetBytes(seed)
	scalar.Add(scalar.Mod(scalar, most), big.NewInt(1))
	private, err := ecdsa.ParseRawPrivateKey(curve, scalar.FillBytes(make([]byte, 32)))
	if err != nil {
		panic(err) // the scalar is between 1 and the order
	}
	point, err := private.PublicKey.Bytes()
	if err != nil {
		panic(err) // a point of P-256 has an encoding
	}
	public := fields([]byte("nistp256"), point)
	number := scalar.Bytes()
	if number[0]&0x80 != 0 {
		number = append([]byte{0}, number...) // RFC 4251: a leading 1 bit means a negative number
	}
	return hostKey("ecdsa", "ecdsa-sha2-nistp256", public, slices.Concat(public, fields(number)))
}

// fields encodes strings with a length prefix (RFC 4251).
func fields(all ...[]byte) []byte {
	var b []byte
	for _, s := range all {
		b = binary.BigEndian.AppendUint32(b, uint32(len(s)))
		b = append(b, s...)
	}
	return b
}

// hostKey encodes a key pair in the format of OpenSSH (PROTOCOL.key in the source of OpenSSH). The encoding is
// deterministic.
func hostKey(file, algorithm string, public, private []byte) plan.HostKey {
	blob := slices.Concat(fields([]byte(algorithm)), public)
	secret := slices.Concat(make([]byte, 8), fields([]byte(algorithm)), private, fields(nil)) // check numbers, key, no comment
	for i := byte(1); len(secret)%8 != 0; i++ {
		secret = append(secret, i)
	}
	text := slices.Concat([]byte("openssh-key-v1\x00"), fields([]byte("none"), []byte("none"), nil), []byte{0, 0, 0, 1}, fields(blob, secret))
	return plan.HostKey{
		Type:    file,
		Private: string(pem.EncodeToMemory(&pem.Block{Type: "OPENSSH PRIVATE KEY", Bytes: text})),
		Public:  algorithm + " " + base64.StdEncoding.EncodeToString(blob),
	}
}
