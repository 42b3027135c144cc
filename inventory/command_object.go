package inventory

import "slices"

// Mode selects how [Apply] changes objects inside and outside the document.
type Mode string

// The modes of Apply.
const (
	ModeApply   Mode = ""        // add new objects and change existing objects
	ModeReplace Mode = "replace" // also delete interfaces and connections that are missing in the groups and otherdevs of the document
	ModePrune   Mode = "prune"   // also delete every object that is missing in the document
	ModeAdd     Mode = "add"     // add the objects; none of them may exist
	ModeChange  Mode = "change"  // change the objects; all of them must exist
	ModeDelete  Mode = "delete"  // delete the objects; all of them must exist
	ModeAbsent  Mode = "absent"  // delete the objects; missing objects are ignored
)

// Modes lists all modes.
var Modes = []Mode{ModeApply, ModeReplace, ModePrune, ModeAdd, ModeChange, ModeDelete, ModeAbsent}

// Apply applies a document completely or not at all. Every change of fields of objects is an Apply. With ModeAdd, a
// node with an empty name gets the next automatic name. The result is the automatic name.
type Apply struct {
	Document Document `json:"document"`
	Mode     Mode     `json:"mode,omitempty"`
	// Force allows "reservedips-" to take an address from a node. The node gets the lowest free address.
	Force bool `json:"force,omitempty"`
}

// Validate checks the rules that do not depend on the inventory. [Document.ValidateIn] checks the remaining rules.
func (c Apply) Validate() error {
	switch deletes := c.Mode == ModeDelete || c.Mode == ModeAbsent; {
	case !slices.Contains(Modes, c.Mode):
		return invalid("document", "", "'%s' is not a mode: choose from %v", c.Mode, Modes[1:])
	case deletes && c.Document.Cluster != nil:
		return invalid("document", "", "a YAML file cannot delete the cluster: use `luna cluster delete`")
	}
	return nil
}

// Rename gives an object a new name. References to the object stay valid.
type Rename struct {
	Object  string `json:"object" enum:"network,osimage,bmcsetup,group,node,switch,otherdev,account,file,netboot"`
	Name    string `json:"name"`
	NewName string `json:"newname" doc:"a name that no object of the type has"`
}

func (c Rename) Validate() error {
	if specs[c.Object] == nil || c.Object == tCluster {
		return invalid(c.Object, c.Name, "a %s cannot be renamed", c.Object)
	}
	return CheckName(c.Object, c.NewName)
}

// ClaimNode assigns the MAC address of a machine to a node: after a selection in the boot menu, or because the machine
// boots from the switch port of the node. ClaimNode fails if the node has another MAC address than Replaces.
type ClaimNode struct {
	Node     string `json:"node"`
	MAC      MAC    `json:"mac"`
	Replaces MAC    `json:"replaces,omitempty"`
}

func (c ClaimNode) Validate() error { return c.MAC.check(c.Node) }

// UndoChange reverts a log entry. UndoChange fails if an object of the entry has changed since.
type UndoChange struct {
	Entry uint64 `json:"entry"`
}

func (c UndoChange) Validate() error { return nil }
