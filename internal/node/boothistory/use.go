package boothistory

import (
	"encoding/json"
	"iter"
	"strings"

	"github.com/clustervision/luna/inventory"
)

// Use has the names of the objects that need an image version, unsorted.
type Use struct {
	Groups, Nodes []string // with a pin
	Running       []string // nodes that install or run the version, or have it on their disk
	Outdated      []string // the running nodes whose wanted version is a different one
}

// Uses returns the uses by all groups and by the given nodes, by the ID of the version. Unused versions have the zero Use.
func Uses(inv *inventory.Inventory, nodes iter.Seq[*inventory.Node]) map[string]Use {
	uses := map[string]Use{}
	for g := range inv.Groups() {
		if g.Version != nil {
			u := uses[*g.Version]
			u.Groups = append(u.Groups, g.Name)
			uses[*g.Version] = u
		}
	}
	wanted := NewWanted(inv)
	for n := range nodes {
		if n.Version != nil {
			u := uses[*n.Version]
			u.Nodes = append(u.Nodes, n.Name)
			uses[*n.Version] = u
		}
		s, ok := inv.Status(n.ID)
		if !ok || s.Off && !inv.BootsLocally(n) {
			continue
		}
		if id := Version(n, s); id != "" {
			u := uses[id]
			u.Running = append(u.Running, n.Name)
			if want := wanted.Of(n); want != "" && want != id {
				u.Outdated = append(u.Outdated, n.Name)
			}
			uses[id] = u
		}
	}
	return uses
}

// Pins returns the objects with a pin as a text, such as "group gpu, node node[1-3]", or "".
func (u Use) Pins() string {
	var parts []string
	if u.Groups != nil {
		parts = append(parts, "group "+inventory.CompressHostlist(u.Groups))
	}
	if u.Nodes != nil {
		parts = append(parts, "node "+inventory.CompressHostlist(u.Nodes))
	}
	return strings.Join(parts, ", ")
}

// IsUsed reports whether an object has a pin of the version, or a node runs the version.
func (u Use) IsUsed() bool { return len(u.Groups)+len(u.Nodes)+len(u.Running) > 0 }

// Wanted keeps the results of Inventory.WantedVersion for loops over many nodes. A Wanted is not safe for concurrent use.
type Wanted struct {
	inv     *inventory.Inventory
	byGroup map[inventory.ID]string // for nodes without a pin
}

// NewWanted returns a Wanted for a state of the inventory.
func NewWanted(inv *inventory.Inventory) Wanted { return Wanted{inv, map[inventory.ID]string{}} }

// Of returns the ID of the wanted version of a node, or "" if the node cannot boot a version.
func (w Wanted) Of(n *inventory.Node) (id string) {
	if id, known := w.byGroup[n.Group]; known && n.Version == nil {
		return id
	}
	if g, ok := w.inv.GroupByID(n.Group); ok {
		if v, err := w.inv.WantedVersion(g, n); err == nil {
			id = v.ID
		}
	}
	if n.Version == nil {
		w.byGroup[n.Group] = id
	}
	return id
}

// PackedImage returns the osimage to which a change adds a version, or 0.
func PackedImage(c inventory.Change) inventory.ID {
	var v struct {
		Image inventory.ID `json:"image"`
	}
	if c.Object != "version" || c.Before != nil || json.Unmarshal(c.After, &v) != nil {
		return 0
	}
	return v.Image
}
