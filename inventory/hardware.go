package inventory

import (
	"time"

	"github.com/clustervision/luna/plan"
)

// HardwareRecord is the hardware that the installer of a node has reported last.
type HardwareRecord struct {
	Node  ID        `json:"node"`
	Since time.Time `json:"since"` // time of the first report with this hardware
	// MAC is the address that the node had at the report. With another address, the node may be another machine.
	MAC MAC `json:"mac,omitempty" since:"9"`
	plan.Hardware
}

// Hardware returns the hardware of a node. The result is false if the node has not reported its hardware. The record can be from
// an earlier machine of the node: see HardwareRecord.MAC.
func (inv *Inventory) Hardware(node ID) (*HardwareRecord, bool) {
	return get[HardwareRecord](inv, tHardware, "id", idKey(node))
}

// ForgetHardware deletes the hardware of a deleted node.
func (tx *Tx) ForgetHardware(node ID) {
	if r, ok := tx.Hardware(node); ok {
		tx.Delete(r)
	}
}
