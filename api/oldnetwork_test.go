package api

import (
	"encoding/json"
	"net/netip"
	"testing"
)

// TestNetworkForOldCLI decodes a network like the CLI of release e94f7f4, which ignores the case of keys.
func TestNetworkForOldCLI(t *testing.T) {
	n := Network{Base: "10.30.0.0"}
	n.Prefix = netip.MustParsePrefix("10.30.0.0/16")
	var old struct {
		Base string `json:"NETWORK"`
	}
	b, err := json.Marshal(n)
	if err != nil || json.Unmarshal(b, &old) != nil || old.Base != n.Base {
		t.Errorf("the old CLI reads %q from %s (%v)", old.Base, b, err)
	}
}
