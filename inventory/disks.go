package inventory

import (
	"fmt"
	"strings"

	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/plan/disklayout"
)

// Reinstallation is the last request for the disks of a node: luna node reinstall or luna node adopt. It is no part of documents, so an
// old export erases no disk.
type Reinstallation struct {
	// Request is larger than DiskStatus.Order until the request has ended.
	Request uint64 `json:"order"`
	// The options are as in ReinstallNodes. Permissions apply only to the machine with MAC, or to the first machine if the node had
	// no address.
	Wipe           bool   `json:"wipe,omitempty"`
	ErasePreserved bool   `json:"erase_kept,omitempty"`
	MAC            MAC    `json:"mac,omitempty"`
	Erase          string `json:"erase,omitempty" since:"9"`
	Adopt          bool   `json:"adopt,omitempty" since:"9"`
	KeepSystem     bool   `json:"keep_system,omitempty" since:"9"`

	EraseOthers bool `json:"erase_others,omitempty" since:"10"`
}

// Permissions returns the permissions of a reinstall request as options of luna node reinstall, or "".
func (r Reinstallation) Permissions() string {
	var options []string
	if r.Adopt {
		options = append(options, "--adopt")
	}
	if r.Wipe {
		options = append(options, "--wipe")
	}
	if r.EraseOthers {
		options = append(options, "--erase-others")
	}
	if r.ErasePreserved {
		options = append(options, "--erase-kept")
	}
	if r.Erase != "" {
		options = append(options, "--erase-kept="+r.Erase)
	}
	return strings.Join(options, " ")
}

// Replaces reports whether the request replaces a finished installation.
func (r Reinstallation) Replaces() bool { return r.Request > 0 && !r.KeepSystem }

// DiskStatus is what the heads know about the disk layout of a node. The log does not contain the status, so no undo takes it back.
type DiskStatus struct {
	Request uint64 `json:"order,omitempty"` // the last request that was carried out or withdrawn
	MAC     MAC    `json:"mac,omitempty"`   // of the machine of the last finished installation
	// Bootable means that the disks have a complete system, and that no later installation has begun to write.
	Bootable bool `json:"bootable,omitempty"`
	// Unsure means that the disks may have a complete system, although Bootable is not set.
	Unsure bool `json:"unsure,omitempty" since:"9"`
	// Revoked is the last request that has lost its permissions.
	Revoked uint64 `json:"revoked,omitempty" since:"9"`
	// ClosingRun is a run of the installer that has reported its last stages, but no result. ClosingRequest was pending at that time.
	ClosingRun     string `json:"closing_run,omitempty" since:"9"`
	ClosingRequest uint64 `json:"closing_order,omitempty" since:"9"`
	// Doubted is the last ClosingRequest whose run has stayed without a result.
	Doubted uint64 `json:"doubted,omitempty" since:"9"`
	// Scripted means that a partscript has prepared the disks since the last installation with a disk layout.
	Scripted bool `json:"scripted,omitempty" since:"10"`
	// Foreign means that a netboot entry may have written to the disks.
	Foreign bool `json:"foreign,omitempty" since:"10"`
}

// ReinstallNodes gives nodes a reinstall request for their disk layout. The next boot carries the request out.
type ReinstallNodes struct {
	Nodes          []string `json:"nodes"`
	Wipe           bool     `json:"wipe,omitempty"`       // the installation may erase data that Luna did not write for the node
	ErasePreserved bool     `json:"erase_kept,omitempty"` // the installation erases all preserved file systems
	Cancel         bool     `json:"cancel,omitempty"`     // withdraws an earlier command
	// Erase has the mount points of the preserved file systems that the installation erases, with commas between them.
	Erase string `json:"erase,omitempty" since:"9"`
	// Adopt gives the node the partitions that Luna has created for another node or cluster.
	Adopt bool `json:"adopt,omitempty" since:"9"`
	// KeepSystem means that a finished installation stays, and gets the network settings of the node.
	KeepSystem bool `json:"keep_system,omitempty" since:"9"`
	// EraseOthers extends Wipe to the preserved file systems of other nodes and clusters.
	EraseOthers bool `json:"erase_others,omitempty" since:"10"`
}

// maxErase limits ReinstallNodes.Erase, in bytes.
const maxErase = 1000

// Validate implements Command.
func (c ReinstallNodes) Validate() error {
	erases := c.Wipe || c.EraseOthers || c.ErasePreserved || c.Erase != ""
	switch {
	case c.Cancel && (erases || c.Adopt):
		return invalid(tNode, "", "a cancellation cannot permit a wipe")
	case c.KeepSystem && (erases || !c.Adopt):
		return invalid(tNode, "", "only an adoption without a wipe keeps the system")
	case c.EraseOthers && !c.Wipe:
		return invalid(tNode, "", "the preserved file systems of other nodes are foreign data: give --erase-others together with --wipe")
	case c.ErasePreserved && c.Erase != "":
		return invalid(tNode, "", "the request erases all preserved file systems, but also names single ones: choose one form")
	case len(c.Erase) > maxErase:
		return invalid(tNode, "", "the list of preserved file systems is longer than %d bytes", maxErase)
	case c.Erase == "":
		return nil
	}
	for mount := range strings.SplitSeq(c.Erase, ",") {
		if !disklayout.IsMount(mount) {
			return invalid(tNode, "", "%q is not a mount point: name a preserved file system as in the layout, such as /data", mount)
		}
	}
	return nil
}

// StoredStatus returns the record with the status of a node, or an empty record. In contrast to [Inventory.Status], the node needs
// no report. The record of a deleted node has only the fields about its disks.
func (inv *Inventory) StoredStatus(node ID) Status {
	if s, ok := get[Status](inv, tStatus, "id", idKey(node)); ok {
		return *s
	}
	return Status{Node: node}
}

// BootsLocally reports whether the heads send a node to its own disk at its next boot.
func (inv *Inventory) BootsLocally(n *Node) bool {
	return n.LocalBoot || !n.Service && inv.IsInstalled(n)
}

// IsInstalled reports whether a node has root=disk, and must not be installed again.
func (inv *Inventory) IsInstalled(n *Node) bool {
	if !inv.StoredStatus(n.ID).HasSystemOf(n) {
		return false
	}
	g, ok := inv.GroupByID(n.Group)
	return ok && g.Root != nil && *g.Root == plan.RootDisk
}

// HasSystemOf reports whether the present machine of the node has a finished installation on its disks, for which nobody has ordered
// a replacement.
func (s Status) HasSystemOf(n *Node) bool {
	return s.Disks.Bootable && s.Disks.MAC == n.MAC && n.Reinstall.Request <= s.Disks.Request
}

// PendingReinstallation returns the request for the next installation of a node, or the zero value.
func (inv *Inventory) PendingReinstallation(n *Node) Reinstallation {
	r := n.Reinstall
	if r.Request == 0 {
		return r
	}
	d := inv.StoredStatus(n.ID).Disks
	if r.Request <= d.Request {
		return Reinstallation{}
	}
	if r.Request <= d.Revoked || r.MAC != "" && r.MAC != n.MAC {
		return Reinstallation{Request: r.Request, MAC: r.MAC, KeepSystem: r.KeepSystem}
	}
	return r
}

// withRequest adds a reinstallation to the document of a node, so that the log and a dry run show the change.
func withRequest(node any, r Reinstallation) any {
	text := fmt.Sprint("order ", r.Request)
	switch {
	case r.Request == 0:
		return node
	case r.KeepSystem:
		return extended{node, "adopt", text}
	}
	return extended{node, "reinstall", strings.TrimSpace(text + " " + r.Permissions())}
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
