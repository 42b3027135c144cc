package boot

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"net"

	"github.com/cavaliergopher/cpio"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
)

// A boot token gives the installer of a node access to the install plan, the image and the status reports. The token
// contains the number of installations that the node has finished, so it expires when the installation succeeds. It also names
// the card of the machine, and is valid only while the node has this card. The number of the machine ends the token for good when
// the node gets another MAC address, even if the old one returns.
//
// A token consists of a version (1 byte), the kind (1), the node's ID (8), the number of finished installations (8),
// the machine (8), the card (6) and an HMAC-SHA256 with the cluster's boot key (32), in base64url. Empty values at the end
// are left out.
const (
	tokenVersion = 2
	tokenHeader  = 1 + 1 + 8 + 8
	machineSize  = 8
	tokenSize    = tokenHeader + sha256.Size // of the shortest form
)

// TokenKind determines who may use a token, and how.
type TokenKind byte

// The kinds of tokens.
const (
	// NodeToken is in a file of the initrd. It is valid only if the request comes from a port below 1024, which only
	// root can use.
	NodeToken TokenKind = 1
	// HeadToken is for heads that fetch artifacts from each other.
	HeadToken TokenKind = 3
)

// Token is the content of a boot token.
type Token struct {
	Kind    TokenKind
	Node    inventory.ID  // 0 for a HeadToken
	Boots   uint64        // number of finished installations of the node: see Status.FinishedBoots
	Machine uint64        // see Status.Machine
	Card    inventory.MAC // from which the machine has booted, or Node.MAC after a kexec; "": unknown
}

// Errors of requests with a token.
var (
	ErrTokenMissing   = errors.New("no boot token was sent: only the installer of a node that boots can ask for this")
	ErrTokenWrong     = errors.New("the boot token is not one of this node in this cluster: boot the node again")
	ErrTokenExpired   = errors.New("the boot token has expired, because the node has finished the installation for which it was made: boot the node again")
	ErrTokenMachine   = errors.New("the MAC address of the node has changed since this machine booted: boot the machine again")
	ErrTokenCard      = errors.New("this machine has booted from a card that the node no longer has in mac or other_macs: boot from a card of the node")
	ErrTokenElsewhere = errors.New("the boot token belongs to another machine, because this one lacks the MAC address of the node")
	ErrTokenPort      = errors.New("the boot token is valid only from a port below 1024, which only root can use")
)

// String returns the token as text, signed with the current boot key.
func (t Token) String(s inventory.Secrets) string {
	b := append(make([]byte, 0, tokenSize), tokenVersion, byte(t.Kind))
	b = binary.BigEndian.AppendUint64(b, uint64(t.Node))
	b = binary.BigEndian.AppendUint64(b, t.Boots)
	if t.Machine != 0 || t.Card != "" {
		b = binary.BigEndian.AppendUint64(b, t.Machine)
	}
	card, _ := net.ParseMAC(string(t.Card)) // nil without a card
	b = append(b, card...)
	return base64.RawURLEncoding.EncodeToString(append(b, sign(s.BootKey, tokenWord, b)...))
}

// ParseToken checks the signature of a token and returns its content.
func ParseToken(s inventory.Secrets, token string) (Token, error) {
	if token == "" {
		return Token{}, ErrTokenMissing
	}
	b, err := base64.RawURLEncoding.DecodeString(token)
	if err != nil || len(b) < tokenSize {
		return Token{}, ErrTokenWrong
	}
	end := len(b) - sha256.Size
	if b[0] != tokenVersion || !signed(s, tokenWord, b[:end], b[end:]) {
		return Token{}, ErrTokenWrong
	}
	t := Token{Kind: TokenKind(b[1]), Node: inventory.ID(binary.BigEndian.Uint64(b[2:])), Boots: binary.BigEndian.Uint64(b[10:])}
	if rest := b[tokenHeader:end]; len(rest) >= machineSize {
		t.Machine = binary.BigEndian.Uint64(rest)
		t.Card = inventory.MAC(net.HardwareAddr(rest[machineSize:]).String())
	}
	return t, nil
}

// finish sets FinishedBoots in the last report of a successful installation. The number comes from the token, so a
// repeated report does not count the installation twice.
func (t Token) finish(r plan.Report) plan.Report {
	if r.Stage == plan.StageSuccess && !r.Failed {
		r.FinishedBoots = t.Boots + 1
	}
	return r
}

// newToken returns a token for the current boot of the node. booted is the card from which the machine boots.
func newToken(inv *inventory.Inventory, n *inventory.Node, booted inventory.MAC) string {
	c, ok := inv.Cluster()
	if !ok {
		return masked
	}
	s := inv.StoredStatus(n.ID)
	return Token{Kind: NodeToken, Node: n.ID, Boots: s.FinishedBoots, Machine: s.Machine, Card: booted}.String(c.Secrets)
}

// tokenArchive returns a cpio archive with the token in plan.TokenFile, readable only by root. An initrd can consist of
// several archives; the kernel unpacks them in order (Documentation/driver-api/early-userspace/buffer-format.rst).
func tokenArchive(token string) []byte {
	const align = 512
	var b bytes.Buffer
	w := cpio.NewWriter(&b)
	// Errors are impossible: the archive is in memory, and the header has the size of the content.
	_ = w.WriteHeader(&cpio.Header{Name: plan.TokenFile[1:], Mode: cpio.TypeReg | 0o600, Links: 1, Size: int64(len(token))})
	_, _ = w.Write([]byte(token))
	_ = w.Close()
	return append(b.Bytes(), make([]byte, (align-b.Len()%align)%align)...)
}
