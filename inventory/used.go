package inventory

import (
	"iter"
	"net/netip"
	"slices"
	"time"

	"github.com/clustervision/luna/inventory/hostlist"
)

// UsedAddress is an address that a machine has received, and may still have. The objects say what machines should have, and these
// records say what they do have. fsm/DESIGN.md has the rules.
type UsedAddress struct {
	Addr   netip.Addr `json:"addr"`
	Holder ID         `json:"holder"` // the node or the head, which may be deleted
	Name   string     `json:"name"`   // of the holder
	// MAC is the boot card of the machine. It is empty for a head, and for a node that had no MAC address.
	MAC       MAC    `json:"mac,omitempty"`
	Interface string `json:"interface,omitempty"` // empty for a head
	// Seen means that an installation has ended with the address, or that the machine has answered there.
	Seen bool `json:"seen,omitempty"`
	// Stored means that Luna has written the address to the disk or into the BMC of the machine with MAC.
	Stored bool `json:"stored,omitempty"`
	// Reserved means that the inventory no longer has the address for the holder. Nothing else gets a reserved address.
	Reserved bool `json:"reserved,omitempty"`
}

// IsBMC reports whether the BMC of the machine has the address.
func (u *UsedAddress) IsBMC() bool { return u.Interface == BMC }

// IsOf reports whether the present machine of the node has the address.
func (u *UsedAddress) IsOf(n *Node) bool {
	return u.Holder == n.ID && (u.MAC == "" || n.HasMAC(u.MAC))
}

func usedIndexes() []*index {
	return table(tUsed, map[string]indexer[UsedAddress]{
		"id":      {func(u *UsedAddress) []byte { return addrKey(u.Addr) }},
		"holder":  {func(u *UsedAddress) []byte { return idKey(u.Holder) }},
		"machine": {func(u *UsedAddress) []byte { return nameKey(string(u.MAC)) }},
		"reserved": {func(u *UsedAddress) []byte {
			if !u.Reserved {
				return nil
			}
			return addrKey(u.Addr)
		}},
	})
}

// Used returns the record of an address, if a machine may have the address.
func (inv *Inventory) Used(a netip.Addr) (*UsedAddress, bool) {
	return get[UsedAddress](inv, tUsed, "id", addrKey(a))
}

// UsedAddresses returns all records, sorted.
func (inv *Inventory) UsedAddresses() iter.Seq[*UsedAddress] {
	return each[UsedAddress](inv, tUsed, "id")
}

// UsedBy returns the addresses that the machines of a node may have, sorted.
func (inv *Inventory) UsedBy(holder ID) iter.Seq[*UsedAddress] {
	return each[UsedAddress](inv, tUsed, "holder", idKey(holder)...)
}

// UsedByMAC returns the addresses that the machine with a boot card may have, sorted.
func (inv *Inventory) UsedByMAC(mac MAC) iter.Seq[*UsedAddress] {
	return each[UsedAddress](inv, tUsed, "machine", nameKey(string(mac))...)
}

// ReservedAddresses returns the old addresses that machines may still have, sorted. A head has further addresses, which matter
// only while a network contains them.
func (inv *Inventory) ReservedAddresses() iter.Seq[*UsedAddress] {
	return func(yield func(*UsedAddress) bool) {
		for u := range each[UsedAddress](inv, tUsed, "reserved") {
			matters := u.Interface != ""
			if !matters {
				_, matters = inv.NetworkOf(u.Addr)
			}
			if matters && !yield(u) {
				return
			}
		}
	}
}

// ReservedRevision changes with each change of a reservation.
func (inv *Inventory) ReservedRevision() Revision { return Revision{inv.tree(tUsed, "reserved")} }

// UserOf describes the machines that may have addresses, such as "the BMC of node 'n1'" or "the deleted nodes n[1-2]". The machines
// must be of one kind.
func (inv *Inventory) UserOf(all ...*UsedAddress) string {
	u, holders := all[0], HoldersOf(all)
	plural, names, mac := "", "'"+u.Name+"'", " "+string(u.MAC)
	if len(holders) > 1 {
		plural, names, mac = "s", hostlist.Compress(holders), ""
	}
	if u.Interface == "" {
		return "the removed head" + plural + " " + names
	}
	user := "node" + plural + " " + names
	if n, exists := inv.NodeByID(u.Holder); !exists {
		user = "the deleted " + user
	} else if !u.IsOf(n) {
		user = "the earlier machine" + plural + mac + " of " + user
	}
	if u.IsBMC() {
		return "the BMC" + plural + " of " + user
	}
	return user
}

// HoldersOf returns the sorted names of the holders of addresses.
func HoldersOf(all []*UsedAddress) (names []string) {
	for _, u := range all {
		names = append(names, u.Name)
	}
	hostlist.Sort(names)
	return slices.Compact(names)
}

// AddressesOf returns the addresses of a node by the names of the interfaces.
func (inv *Inventory) AddressesOf(n *Node) iter.Seq2[string, netip.Addr] {
	return func(yield func(string, netip.Addr) bool) {
		g, ok := inv.GroupByID(n.Group)
		if !ok {
			return
		}
		for _, i := range g.Interfaces {
			own := n.Interfaces[i.ID]
			for _, a := range []netip.Addr{own.V4, own.V6} {
				if a.IsValid() && !yield(i.Name, a) {
					return
				}
			}
		}
	}
}

// PresentAddress returns the address at which the machine of a node answers now, for the address that the inventory has for one of
// its interfaces. The two differ from a change of the address until the machine follows.
func (inv *Inventory) PresentAddress(n *Node, iface string, wanted netip.Addr) netip.Addr {
	if _, isContested := inv.UsedByOther(n, wanted); isContested && iface != BMC {
		return wanted // the node waits until the answers of the other machine end
	}
	for u := range inv.UsedBy(n.ID) {
		isOld := u.Reserved && u.Interface == iface && u.Addr.Is4() == wanted.Is4()
		o, isOwned := inv.Owner(u.Addr)
		isOfOtherNode := isOwned && o.Type == OwnerNode && iface != BMC // after an exchange of MAC addresses, the answers count for that node
		if isOld && u.Seen && u.IsOf(n) && !isOfOtherNode {
			return u.Addr
		}
	}
	return wanted
}

// EarlierMachine returns the record of an address of the node that another machine has, if that machine answers pings. It answers at
// the boot address of the node, or it is another node now and answers at an old address.
func (inv *Inventory) EarlierMachine(n *Node) (*UsedAddress, bool) {
	if u, ok := inv.UsedByOther(n, inv.addressOfBootIF(n)); ok && inv.StoredStatus(n.ID).Up {
		return u, true
	}
	for iface, a := range inv.AddressesOf(n) {
		u, isContested := inv.UsedByOther(n, a)
		if !isContested || iface == BMC {
			continue
		}
		if other, isNode := inv.NodeByMAC(u.MAC); isNode && inv.runsAtOldAddress(other) {
			return u, true
		}
	}
	return nil, false
}

func (inv *Inventory) runsAtOldAddress(n *Node) bool {
	wanted := inv.addressOfBootIF(n)
	return inv.StoredStatus(n.ID).Up && inv.PresentAddress(n, BootIF, wanted) != wanted
}

func (inv *Inventory) addressOfBootIF(n *Node) netip.Addr {
	g, ok := inv.GroupByID(n.Group)
	if !ok {
		return netip.Addr{}
	}
	i, _ := g.Interface(BootIF)
	return n.Interfaces[i.ID].Main()
}

// EarlierBMC returns the record of the address of a BMC if the node had this BMC with an earlier machine, which still runs or is another
// node now. The BMC may be in either machine.
func (inv *Inventory) EarlierBMC(n *Node, a netip.Addr) (*UsedAddress, bool) {
	u, isUsed := inv.Used(a)
	if !isUsed || !u.IsBMC() {
		return nil, false
	}
	running, runs := inv.EarlierMachine(n)
	return u, inv.IsLeftBMC(u) || runs && u.MAC == running.MAC
}

// IsLeftBMC reports whether the address of a BMC has stayed with a node whose earlier machine is another node now.
func (inv *Inventory) IsLeftBMC(u *UsedAddress) bool {
	other, isNode := inv.NodeByMAC(u.MAC)
	isPresentBMC := u.IsBMC() && !u.Reserved
	hasMoved := isNode && inv.BMCOwner(other).ID != u.Holder
	return isPresentBMC && hasMoved
}

// UsedByOther returns the record of an address if another machine than that of the node may have the address.
func (inv *Inventory) UsedByOther(n *Node, a netip.Addr) (*UsedAddress, bool) {
	u, ok := inv.Used(a)
	if !ok || u.IsOf(n) {
		return nil, false
	}
	return u, true
}

// Sighting reports that the machine of a node, or its BMC, has answered at an address.
type Sighting struct {
	Node      ID         `json:"node"`
	MAC       MAC        `json:"mac,omitempty"` // of the node at that time
	Interface string     `json:"interface"`
	Addr      netip.Addr `json:"addr"`
	At        time.Time  `json:"at"`
	// Firmware means that the firmware has accepted the address by DHCP. So the machine has lost all addresses in its memory.
	Firmware bool `json:"firmware,omitempty" since:"11"`
}

// IsNews reports whether a sighting would change the records.
func (inv *Inventory) IsNews(s Sighting) bool {
	if n, exists := inv.NodeByID(s.Node); exists {
		if _, isOfEarlier := inv.EarlierBMC(n, s.Addr); isOfEarlier { // an answer does not show which machine has the BMC
			return false
		}
	}
	known := false
	for u := range inv.UsedBy(s.Node) {
		if u.Addr == s.Addr {
			known = u.Seen && u.MAC == s.MAC
		} else if s.Replaces(u) {
			return true
		}
	}
	return !known
}

// Replaces reports whether a record has another, old address of the same interface of the same machine. For the firmware, this is each
// old address that only the memory of the machine had.
func (s Sighting) Replaces(u *UsedAddress) bool {
	isSamePlace := u.Holder == s.Node && u.Interface == s.Interface && u.Addr.Is4() == s.Addr.Is4()
	if s.Firmware {
		isSamePlace = u.Holder == s.Node && !u.IsBMC() && !u.Stored
	}
	isSameMachine := u.MAC == "" || u.MAC == s.MAC
	return u.Reserved && u.Addr != s.Addr && isSamePlace && isSameMachine
}

// ReleaseAddresses states that no machine has the addresses any more.
type ReleaseAddresses struct {
	Addresses []netip.Addr `json:"addresses"`
	// Unplugged has retired addresses whose earlier machines are unplugged, so that no absent head can give the addresses to them.
	Unplugged []netip.Addr `json:"unplugged,omitempty" since:"11"`
}

// Validate implements Command.
func (c ReleaseAddresses) Validate() error { return nil }
