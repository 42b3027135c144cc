package identity

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"

	"github.com/clustervision/luna/internal/atomicfile"
)

// historyFile is no part of identity.json, whose checksum an older release could not verify with further fields.
const historyFile = "addresses.json"

// UsedAddress is an address at which the remote heads reach or have reached the local head.
type UsedAddress struct {
	Addr   netip.Addr `json:"address"`
	Device string     `json:"device,omitempty"` // the last interface with the address
}

// LoadHistory returns the addresses of the head since an administrator has last chosen one, the oldest first. A missing or
// damaged file is an empty history.
func LoadHistory(dir string) (history []UsedAddress) {
	b, err := os.ReadFile(filepath.Join(dir, historyFile))
	if err != nil || json.Unmarshal(b, &history) != nil {
		return nil
	}
	return history
}

// SaveHistory stores the result of LoadHistory.
func SaveHistory(dir string, history []UsedAddress) error {
	b, err := json.Marshal(history)
	if err == nil {
		err = atomicfile.Save(filepath.Join(dir, historyFile), b)
	}
	if err != nil {
		return fmt.Errorf("write the addresses of this head: %w", err)
	}
	return nil
}
