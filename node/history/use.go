package history

import (
	"encoding/json"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/plan"
)

// Use has the names of the objects that need an image version, unsorted.
type Use struct {
	Groups, Nodes []string // with a pin
	Running       []string // nodes that install or run the version, or have it on their disk
	Outdated      []string // the running nodes whose target version is a different one
	Restored      []string // nodes that ran the version at the time of a restored backup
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
	target := NewTarget(inv)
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
		id := Version(n, s)
		if id == "" {
			continue
		}
		u := uses[id]
		if s.Restored {
			u.Restored = append(u.Restored, n.Name)
		} else {
			u.Running = append(u.Running, n.Name)
			if want := target.Of(n); want != "" && want != id {
				u.Outdated = append(u.Outdated, n.Name)
			}
		}
		uses[id] = u
	}
	return uses
}

// Pins returns the objects with a pin as a text, such as "group gpu, node node[1-3]", or "".
func (u Use) Pins() string {
	var parts []string
	if u.Groups != nil {
		parts = append(parts, "group "+hostlist.Compress(u.Groups))
	}
	if u.Nodes != nil {
		parts = append(parts, "node "+hostlist.Compress(u.Nodes))
	}
	return strings.Join(parts, ", ")
}

// IsUsed reports whether an object has a pin of the version, or a node may run the version.
func (u Use) IsUsed() bool { return len(u.Groups)+len(u.Nodes)+len(u.Running)+len(u.Restored) > 0 }

// Target keeps the results of Inventory.TargetVersion for loops over many nodes. A Target is not safe for concurrent use.
type Target struct {
	inv     *inventory.Inventory
	byGroup map[inventory.ID]string
}

// NewTarget returns a Target for a state of the inventory.
func NewTarget(inv *inventory.Inventory) Target { return Target{inv, map[inventory.ID]string{}} }

// Of returns the ID of the target version of a node, or "" if the node cannot boot a version.
func (w Target) Of(n *inventory.Node) string {
	isUsual := n.Version == nil && !w.inv.Attempt(n.ID).Holds
	if id, known := w.byGroup[n.Group]; known && isUsual {
		return id
	}
	g, ok := w.inv.GroupByID(n.Group)
	if !ok {
		return ""
	}
	id := idOf(w.inv.TargetVersion(g, n))
	if isUsual {
		w.byGroup[n.Group] = id
	}
	return id
}

func idOf(v *inventory.ImageVersion, err error) string {
	if err != nil {
		return ""
	}
	return v.ID
}

// crashTime is the time after the first answer to a ping in which a silent node counts as crashed. The kernel of a system whose
// init fails can answer for a moment.
const crashTime = 10 * time.Minute

// RanWell returns the version with which a node last came up and stayed up, or "". A node that a rollout has failed or has not
// judged yet says nothing about a version.
func RanWell(inv *inventory.Inventory, n *inventory.Node) string {
	s, ok := inv.Status(n.ID)
	a := inv.Attempt(n.ID)
	if !ok || a.IsUnsettled() {
		return ""
	}
	for i, b := range slices.Backward(s.Boots) {
		up, cameUp := b.At(inventory.StageUp)
		isBackAndHealthy := b.Last() == plan.StageSuccess && a.Healthy.After(End(b)) // before the first ping
		if !cameUp && !isBackAndHealthy {
			continue
		}
		wasSwitchedOff := s.Off && i == len(s.Boots)-1
		hasCrashed := b.Last() == inventory.StageDown && End(b).Sub(up) < crashTime && !wasSwitchedOff
		switch {
		case hasCrashed:
			return ""
		case IsLocal(b):
			return Installed(s)
		}
		return b.Version
	}
	return ""
}

// BuiltImage returns the osimage to which a change adds a version, or 0.
func BuiltImage(c inventory.Change) inventory.ID {
	var v struct {
		Image inventory.ID `json:"image"`
	}
	if c.Object != "version" || c.Before != nil || json.Unmarshal(c.After, &v) != nil {
		return 0
	}
	return v.Image
}
