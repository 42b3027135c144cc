package inventory

import "cmp"

// This file tells which netboot entry a node boots.

// SelectNetboot selects a netboot entry for the next boot of nodes. Without an entry, it withdraws the selection.
type SelectNetboot struct {
	Nodes []string `json:"nodes"`
	Entry string   `json:"entry,omitempty"`
}

// Validate implements Command.
func (c SelectNetboot) Validate() error { return nil }

// StartNetboot records that a machine starts a netboot entry. A head sends the boot script only after this command, which fails
// if the node of the machine no longer boots the entry.
type StartNetboot struct {
	MAC MAC `json:"mac"`
	NetbootStart
}

// Validate implements Command.
func (c StartNetboot) Validate() error { return nil }

// NetbootStart is a boot of a netboot entry.
type NetbootStart struct {
	Entry ID `json:"entry"`
	// Ticket is the time in the boot ticket. It is 0 with another DHCP server, whose ticket is the same for all boots.
	Ticket uint32 `json:"ticket,omitempty"`
}

// PermanentNetboot returns the entry in the field netboot of a node or its group.
func (inv *Inventory) PermanentNetboot(n *Node) (*Netboot, bool) {
	g, ok := inv.GroupByID(n.Group)
	if !ok {
		return nil, false
	}
	return inv.NetbootByID(cmp.Or(n.Netboot, g.Netboot))
}

// NextNetboot returns the entry for the next boot of a node. localboot has priority over a permanent selection, so an installer
// runs once on each node.
func (inv *Inventory) NextNetboot(n *Node) (*Netboot, bool) {
	if n.NetbootOnce != 0 || n.LocalBoot {
		return inv.NetbootByID(n.NetbootOnce)
	}
	return inv.PermanentNetboot(n)
}

// StartedNetboot returns the entry that a node has started with a ticket. The ticket gets nothing else: another head continues the
// boot, and the program cannot use the ticket for the secrets of the node.
func (inv *Inventory) StartedNetboot(n *Node, ticket uint32) (*Netboot, bool) {
	last := inv.StoredStatus(n.ID).Netboot
	if ticket == 0 || ticket != last.Ticket || n.NetbootOnce != 0 {
		return nil, false
	}
	return inv.NetbootByID(last.Entry)
}

// MustRecordStart reports whether the start of its next entry changes a node, or what the heads know about its disks. All other
// starts need no quorum.
func (inv *Inventory) MustRecordStart(n *Node, entry *Netboot) bool {
	isProtected := inv.StoredStatus(n.ID).Disks.Foreign && inv.PendingReinstallation(n).Request == 0
	return n.NetbootOnce != 0 || entry.Installs() || entry.MayWrite() && !isProtected
}
