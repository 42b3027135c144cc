package web

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"time"

	"github.com/clustervision/luna/inventory"
)

// Lifetime is the lifetime of a link.
const Lifetime = 12 * time.Hour

// key gives read access to the web page. Links and cookies contain the key.
//
// A key consists of the expiry in seconds (8 bytes), the ID of the credential (8) and an HMAC-SHA256 with the boot key of the
// cluster (32), in base64url. A rotation of the cluster's keys replaces the boot key, and so invalidates all links.
type key struct {
	expires    time.Time
	credential inventory.ID // of the user with the link; 0 for root on a head
}

const (
	keyHeader = 8 + 8
	keySize   = keyHeader + sha256.Size
	keyWord   = "luna web key\x00" // a boot token has a different prefix
)

var (
	errKeyWrong   = errors.New("the link is not valid in this cluster, or the keys of the cluster were replaced")
	errKeyExpired = errors.New("the link has expired")
	errKeyRevoked = errors.New("the credential of the user who created the link was revoked")
)

func (k key) encode(s *inventory.Secrets) string {
	b := binary.BigEndian.AppendUint64(nil, uint64(k.expires.Unix()))
	b = binary.BigEndian.AppendUint64(b, uint64(k.credential))
	return base64.RawURLEncoding.EncodeToString(append(b, sign(s, b)...))
}

// parseKey checks the signature of a key and returns the content.
func parseKey(s *inventory.Secrets, text string) (key, error) {
	b, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil || len(b) != keySize || len(s.BootKey) == 0 || !hmac.Equal(b[keyHeader:], sign(s, b[:keyHeader])) {
		return key{}, errKeyWrong
	}
	return key{time.Unix(int64(binary.BigEndian.Uint64(b)), 0), inventory.ID(binary.BigEndian.Uint64(b[8:]))}, nil
}

func sign(s *inventory.Secrets, b []byte) []byte {
	mac := hmac.New(sha256.New, s.BootKey)
	mac.Write([]byte(keyWord))
	mac.Write(b)
	return mac.Sum(nil)
}
