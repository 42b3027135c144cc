package inventory

import (
	"encoding/json"
	"fmt"

	"github.com/clustervision/luna/internal/disklayout"
	"github.com/clustervision/luna/internal/plan"
)

// Reinstallation is the last luna node reinstall for a node. It is no part of documents, so an old export erases no disk.
type Reinstallation struct {
	// Order is larger than DiskStatus.Order until the installation has finished.
	Order uint64 `json:"order"`
	// Wipe and EraseKept are as in ReinstallNodes. They apply only to the machine with MAC, or to any machine if the node had no
	// address.
	Wipe      bool `json:"wipe,omitempty"`
	EraseKept bool `json:"erase_kept,omitempty"`
	MAC       MAC  `json:"mac,omitempty"`
}

// DiskStatus describes the last finished installation with declared disks.
type DiskStatus struct {
	Order uint64 `json:"order,omitempty"` // of the last Reinstallation that was carried out
	MAC   MAC    `json:"mac,omitempty"`   // of the machine
	// Bootable means that the disks have a complete system, and that no later installation has begun to write.
	Bootable bool `json:"bootable,omitempty"`
}

// ReinstallNodes lets nodes install their declared disks at their next boot.
type ReinstallNodes struct {
	Nodes     []string `json:"nodes"`
	Wipe      bool     `json:"wipe,omitempty"`       // the installation may erase data that Luna did not write for the node
	EraseKept bool     `json:"erase_kept,omitempty"` // the installation erases the kept file systems
	Cancel    bool     `json:"cancel,omitempty"`     // withdraws an earlier command
}

// Validate implements Command.
func (c ReinstallNodes) Validate() error {
	if c.Cancel && (c.Wipe || c.EraseKept) {
		return invalid(tNode, "", "a cancellation cannot permit an erasure")
	}
	return nil
}

// BootsLocally reports whether the heads send a node to its own disk at its next boot.
func (inv *Inventory) BootsLocally(n *Node) bool {
	return n.LocalBoot || !n.Service && inv.IsInstalled(n)
}

// IsInstalled reports whether a node has root=disk, and must not be installed again.
func (inv *Inventory) IsInstalled(n *Node) bool {
	s, ok := inv.Status(n.ID)
	if !ok || !s.HasSystemOf(n) {
		return false
	}
	g, ok := inv.GroupByID(n.Group)
	return ok && g.Root != nil && *g.Root == plan.RootDisk
}

// HasSystemOf reports whether the present machine of the node has a finished installation on its disks, for which nobody has ordered
// a replacement.
func (s Status) HasSystemOf(n *Node) bool {
	return s.Disks.Bootable && s.Disks.MAC == n.MAC && n.Reinstall.Order <= s.Disks.Order
}

// PendingReinstallation returns the order for the next installation of a node, or the zero value.
func (inv *Inventory) PendingReinstallation(n *Node) Reinstallation {
	r := n.Reinstall
	if s, ok := inv.Status(n.ID); ok && r.Order <= s.Disks.Order {
		return Reinstallation{}
	}
	if r.MAC != "" && r.MAC != n.MAC {
		r.Wipe, r.EraseKept = false, false
	}
	return r
}

// withOrder adds a reinstallation to the document of a node, so that the log and a dry run show the change.
func withOrder(node any, r Reinstallation) any {
	var fields map[string]any
	if b, err := json.Marshal(node); err != nil || json.Unmarshal(b, &fields) != nil || r.Order == 0 {
		return node
	}
	text := fmt.Sprint("order ", r.Order)
	if r.Wipe {
		text += " --wipe"
	}
	if r.EraseKept {
		text += " --erase-kept"
	}
	fields["reinstall"] = text
	return fields
}

// checkDisks returns an error if the field disks of a group is no valid layout.
func checkDisks(group string, text *string) error {
	if text == nil {
		return nil
	}
	if _, err := disklayout.Parse(*text); err != nil {
		return invalid(tGroup, group, "the disks of group '%s': %v", group, err)
	}
	return nil
}
