package racks

import (
	"fmt"
	"strings"
	"sync"

	"github.com/clustervision/luna/boot/method"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
)

// Rack returns the switch of a node, or else its [RackTag].
func Rack(inv *inventory.Inventory, n *inventory.Node) string {
	if s, ok := inv.SwitchByID(n.Switch); ok {
		return s.Name
	}
	return RackTag(n)
}

// RackTag returns the first tag of a node that begins with "rack" in any case, or "".
func RackTag(n *inventory.Node) string {
	for _, tag := range n.Tags {
		if strings.HasPrefix(strings.ToLower(tag), "rack") {
			return tag
		}
	}
	return ""
}

// NodeOf returns a node of a group as a receiver.
func NodeOf(inv *inventory.Inventory, g *inventory.Group, n *inventory.Node) Node {
	isCompressed := method.Root(g.GroupSettings) == plan.RootCompressed
	image := fmt.Sprint(g.OSImage, isCompressed)
	if g.Version != nil {
		image += " " + *g.Version
	}
	boot, _ := g.Interface(inventory.BootIF)
	addresses := n.Interfaces[boot.ID]
	return Node{Image: image, Rack: Rack(inv, n), Addr: addresses.Main()}
}

// Cache keeps the map of an inventory until a node, a group or a switch changes. The zero value is empty.
type Cache struct {
	mu        sync.Mutex
	revisions [3]inventory.Revision
	last      *Map
}

// Of returns the map of an inventory.
func (c *Cache) Of(inv *inventory.Inventory) *Map {
	c.mu.Lock()
	defer c.mu.Unlock()
	revisions := [3]inventory.Revision{inv.Revision("node"), inv.Revision("group"), inv.Revision("switch")}
	if c.last != nil && revisions == c.revisions {
		return c.last
	}
	var nodes []Node
	for g := range inv.Groups() {
		for n := range inv.NodesOf(g.ID) {
			nodes = append(nodes, NodeOf(inv, g, n))
		}
	}
	c.revisions = revisions
	c.last = New(nodes)
	return c.last
}
