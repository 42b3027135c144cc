package cli

import (
	"testing"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
)

// TestChoosePort: the port from which the firmware has tried to boot has priority over the link, and --nic over both.
func TestChoosePort(t *testing.T) {
	ports := []api.BMCPort{{ID: "NIC.1", MAC: "52:54:00:00:00:01", Up: true}, {ID: "NIC.2", MAC: "52:54:00:00:00:02"}}
	booted := map[inventory.MAC]bool{"52:54:00:00:00:02": true}
	for nic, want := range map[string]string{"": "NIC.2", "nic.1": "NIC.1", "NIC.3": ""} {
		if got, _, err := choosePort(ports, booted, nic); got.ID != want || (err == nil) != (want != "") {
			t.Errorf("--nic %q: %q, %v; want %q", nic, got.ID, err, want)
		}
	}
}
