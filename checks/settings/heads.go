package settings

import (
	"fmt"
	"net/netip"

	"github.com/clustervision/luna/internal/finding"
	"github.com/clustervision/luna/inventory"
)

// ofNetmasks returns the heads whose prefix length differs from that of a network with DHCP.
func ofNetmasks(inv *inventory.Inventory, s scope) []fault {
	return each(s.settings, inv.Networks(), func(n *inventory.Network) (all []fault) {
		for h := range inv.Heads() {
			own, differs := h.OtherNetmask(n.Prefix)
			if !differs || h.Witness || !n.ServesDHCP() || own.Addr().IsLoopback() {
				continue
			}
			text := fmt.Sprintf("head '%s' has the address %s, but network '%s' is %s. Nodes boot, but a failure of this head can interrupt their boot: give the head the prefix length %d, or correct the network",
				h.Name, own, n.Name, n.Prefix, n.Prefix.Bits())
			subjects := finding.Subjects{"head": h.Name, "address": own.String(), "network": n.Name, "prefix": n.Prefix.String()}
			all = append(all, fault{"network", n.Name, text, fmt.Sprint("netmask ", h.ID, own, n.Prefix), warning, as(finding.HeadNetmask, subjects)})
		}
		return all
	})
}

// Kind returns the kind and the subjects of the warning about an address that a head has taken.
func (t Taken) Kind(head string) (*finding.Kind, finding.Subjects) {
	subjects := finding.Subjects{"head": head, "address": t.Addr.String()}
	if t.Object == "node" {
		return finding.HeadHasNodeAddress, subjects.With("name", t.Name)
	}
	return finding.HeadHasDeviceAddress, subjects.With("device", fmt.Sprintf("%s '%s'", t.Object, t.Name))
}

// ofHeadAddresses returns the nodes and devices whose address a head has taken. Commands cannot give them such an address.
func ofHeadAddresses(inv *inventory.Inventory, s scope) []fault {
	return each(s.zones, inv.Heads(), func(h *inventory.Head) (all []fault) {
		for _, t := range TakenBy(inv, h) {
			text := fmt.Sprintf("head '%s' has the address %s, which belongs to %s '%s'. DHCP does not give out this address: change the address of the head or of the %[3]s",
				h.Name, t.Addr, t.Object, t.Name)
			if t.IsOld {
				text = fmt.Sprintf("head '%s' has the address %s, which belongs to node '%s' until its machine has another one: "+
					"change the address of the head, or run `luna address release %[2]s` if no other machine has it", h.Name, t.Addr, t.Name)
			}
			all = append(all, fault{t.Object, t.Name, text, fmt.Sprint("head address ", h.ID, t.Addr), warning, as(t.Kind(h.Name))})
		}
		return all
	})
}

// Taken is an address of a head that belongs to a node or a device.
type Taken struct {
	Addr         netip.Addr
	Object, Name string // of the owner
	IsOld        bool   // the address is reserved, because a machine of the node may still have it
}

// TakenBy returns the addresses that a head has taken from nodes and devices.
func TakenBy(inv *inventory.Inventory, h *inventory.Head) (all []Taken) {
	for _, p := range h.Addresses {
		if object, name := MachineAt(inv, p.Addr()); name != "" {
			all = append(all, Taken{p.Addr(), object, name, false})
		} else if u, isUsed := inv.Used(p.Addr()); isUsed && u.Interface != "" {
			all = append(all, Taken{p.Addr(), "node", u.Name, true})
		}
	}
	return all
}

// MachineAt returns the type and the name of the node or the device with the address, or "".
func MachineAt(inv *inventory.Inventory, a netip.Addr) (object, name string) {
	o, owned := inv.Owner(a)
	if !owned {
		return "", ""
	}
	if n, ok := inv.NodeByID(o.ID); ok && o.Type == inventory.OwnerNode {
		return "node", n.Name
	}
	if w, ok := inv.SwitchByID(o.ID); ok && o.Type == inventory.OwnerSwitch {
		return "switch", w.Name
	}
	if d, ok := inv.OtherDevByID(o.ID); ok && o.Type == inventory.OwnerOtherDev {
		return "otherdev", d.Name
	}
	return "", ""
}
