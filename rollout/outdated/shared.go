package outdated

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan/kernopts"
)

// Nodes that differ only in their own values share a canary. So the digest for canaries is that of a stand-in: an invented node with
// the same group and the same kinds of own settings, but with fixed values.

// standIns has the digests of the stand-ins.
type standIns struct {
	digests sync.Map // by the text of their shape
	count   atomic.Uint64
}

// shape has the own settings of a node, without their values.
type shape struct {
	group    inventory.ID
	setupBMC bool
	bmcVLAN  bool
	tags     []string // that select files
	vars     []string
	options  []string
	files    []string
}

// Shared returns the digest for inventory.System. Its first part is the same for all nodes of a group: see [GroupPart].
func (s *Settings) Shared(n *inventory.Node) string {
	return s.standInDigest(shape{group: n.Group, setupBMC: true}) + "-" + s.standInDigest(s.shapeOf(n))
}

// GroupPart returns the part of a result of Shared that does not depend on the own settings of the node.
func GroupPart(shared string) string {
	part, _, _ := strings.Cut(shared, "-")
	return part
}

func (s *Settings) shapeOf(n *inventory.Node) shape {
	own := shape{group: n.Group, setupBMC: n.SetupBMC, bmcVLAN: n.BMCVLAN != nil, vars: slices.Sorted(maps.Keys(n.Vars))}
	for _, tag := range n.Tags {
		for range s.inv.FilesIn("@" + tag) {
			own.tags = append(own.tags, tag)
			break
		}
	}
	for _, option := range kernopts.Split(n.KernOpts) {
		name, _, _ := kernopts.Parse(option)
		own.options = append(own.options, name)
	}
	for f := range s.inv.FilesIn(n.Name) {
		_, path := inventory.SplitFileName(f.Name)
		own.files = append(own.files, path)
	}
	return own
}

func (s *Settings) standInDigest(own shape) string {
	text := fmt.Sprintf("%d %t %t %q %q %q %q", own.group, own.setupBMC, own.bmcVLAN, own.tags, own.vars, own.options, own.files)
	return remember(&s.standIns.digests, text, func() string {
		n := s.standIn(own)
		o := boot.OutlineOf(s.inv, n)
		o.Plan.Group = "" // groups with equal settings share a canary
		parts := []any{o.Script(), o.Plan, s.ownFiles.Digest(n), own.files}
		if g, ok := s.inv.GroupByID(own.group); ok && g.Check != nil { // a canary must have passed it
			parts = append(parts, *g.Check)
		}
		return s.sum(parts...)
	})
}

func (s *Settings) standIn(own shape) *inventory.Node {
	n := &inventory.Node{
		ID:   inventory.ID(math.MaxUint64 - s.standIns.count.Add(1)), // the renderer keeps results by the ID
		Name: "-", MAC: "02:00:00:00:00:00", Group: own.group, Interfaces: map[inventory.ID]inventory.Addresses{},
	}
	n.SetupBMC = own.setupBMC
	if own.bmcVLAN {
		n.BMCVLAN = new(1)
	}
	n.Tags = own.tags
	n.KernOpts = strings.Join(own.options, " ")
	n.Vars = inventory.Vars{}
	for _, name := range own.vars {
		n.Vars[name] = "1" // a template may calculate with the value
	}
	g, ok := s.inv.GroupByID(own.group)
	if !ok {
		return n
	}
	for _, i := range g.Interfaces {
		var a inventory.Addresses
		if network, ok := s.inv.NetworkByID(i.Network4); ok {
			a.V4 = network.Prefix.Addr()
		}
		if network, ok := s.inv.NetworkByID(i.Network6); ok {
			a.V6 = network.Prefix.Addr()
		}
		n.Interfaces[i.ID] = a
	}
	return n
}
