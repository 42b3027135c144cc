package inventory

import (
	"encoding/json"
	"strings"
)

// InterfaceAction is the action of an InterfaceChange.
type InterfaceAction string

// The actions of `luna group change --interface`, as in Luna 1.2.
const (
	InterfaceAdd    InterfaceAction = "add"
	InterfaceDelete InterfaceAction = "delete"
	InterfaceSetNet InterfaceAction = "setnet"
	InterfaceDelNet InterfaceAction = "delnet"
	InterfaceRename InterfaceAction = "rename"
	InterfaceParams InterfaceAction = "params"
)

// InterfaceChange is a change of a group interface, as in Luna 1.2.
type InterfaceChange struct {
	Interface string
	Action    InterfaceAction
	Network   string // for setnet; for delnet, if the interface has two networks
	NewName   string // for rename
	Params    string // for params
	Implicit  bool   // for setnet: add a missing interface, see Interface.Implicit
}

// specialInterfaces maps interfaces with a special meaning to the effect of a rename.
var specialInterfaces = map[string]string{
	BootIF: "without a BOOTIF the nodes ask DHCP for an address while they are provisioned",
	BMC:    "without a BMC the nodes' management controllers get no address",
}

// interfaceChanges converts changes of the interfaces of a group.
type interfaceChanges struct {
	group   string
	now     map[string]InterfaceSpec // interfaces after the previous changes
	patches map[string]*Patch[InterfaceSpec]
	is6     func(network string) (bool, error)
	notices []string
}

// ChangeInterfaces converts changes in the terms of Luna 1.2 to a patch of the group interfaces. ChangeInterfaces
// also returns notices about changes without effect and about side effects. is6 reports whether a network is an
// IPv6 network.
func ChangeInterfaces(group string, has GroupSpec, changes []InterfaceChange, is6 func(network string) (bool, error)) (map[string]*Patch[InterfaceSpec], []string, error) {
	t := &interfaceChanges{group: group, now: map[string]InterfaceSpec{}, patches: map[string]*Patch[InterfaceSpec]{}, is6: is6}
	for name, p := range has.Interfaces {
		t.now[name] = p.Value
	}
	for i, c := range changes {
		if err := t.apply(c, changes[i+1:]); err != nil {
			return nil, nil, err
		}
	}
	return t.patches, t.notices, nil
}

func (t *interfaceChanges) refuse(format string, args ...any) error {
	return Errorf(KindRefused, tGroup, t.group, format, args...)
}

// set records a field of an interface in the patch.
func (t *interfaceChanges) set(name, field string, value any) {
	b, err := json.Marshal(value)
	if t.patches[name] == nil {
		t.patches[name] = &Patch[InterfaceSpec]{}
	}
	if err == nil {
		err = t.patches[name].Set(field, b)
	}
	if err != nil {
		panic(err) // only for a misspelt field in this file
	}
	i := t.now[name]
	t.patches[name].Into(&i)
	t.now[name] = i
}

func (t *interfaceChanges) apply(c InterfaceChange, later []InterfaceChange) error {
	i, exists := t.now[c.Interface]
	if !exists && c.Action != InterfaceAdd && !(c.Action == InterfaceSetNet && c.Implicit) {
		return t.refuse("No such interface '%s'", c.Interface)
	}
	switch c.Action {
	case InterfaceAdd:
		if exists && !i.Implicit {
			return t.refuse("Interface '%s' already exists", c.Interface)
		}
		t.set(c.Interface, "implicit", false)
	case InterfaceDelete:
		t.patches[c.Interface] = nil
		delete(t.now, c.Interface)
	case InterfaceRename:
		if _, taken := t.now[c.NewName]; taken {
			return t.refuse("Interface '%s' already exists", c.NewName)
		}
		t.set(c.Interface, "name", c.NewName)
		if effect := specialInterfaces[c.Interface]; effect != "" {
			t.notices = append(t.notices, "interface '"+c.Interface+"' is '"+c.NewName+"' now: "+effect)
		}
	case InterfaceParams:
		t.set(c.Interface, "params", strings.TrimSpace(c.Params))
	case InterfaceSetNet:
		return t.setNet(c, !exists)
	case InterfaceDelNet:
		return t.delNet(c, i, later)
	default:
		return invalid(tGroup, t.group, "'%s' is not an action on an interface", c.Action)
	}
	return nil
}

func (t *interfaceChanges) setNet(c InterfaceChange, implicit bool) error {
	is6, err := t.is6(c.Network)
	if err != nil {
		return err
	}
	key, has, family := "4", t.now[c.Interface].Network4, "IPv4"
	if is6 {
		key, has, family = "6", t.now[c.Interface].Network6, "IPv6"
	}
	switch has {
	case "":
		if implicit {
			t.set(c.Interface, "implicit", true)
		}
		t.set(c.Interface, key, c.Network)
	case c.Network:
		t.notices = append(t.notices, "network '"+c.Network+"' is that of interface '"+c.Interface+"' already")
	default:
		return t.refuse("Network %s is already defined for interface '%s'", family, c.Interface)
	}
	return nil
}

// delNet removes a network from an interface. If the interface has two networks and the change does not name a
// network, the next setnet for the interface selects the address family.
func (t *interfaceChanges) delNet(c InterfaceChange, i InterfaceSpec, later []InterfaceChange) error {
	key := "4"
	switch {
	case i.Network4+i.Network6 == "":
		return t.refuse("interface '%s' has no network", c.Interface)
	case c.Network != "" && c.Network != i.Network4 && c.Network != i.Network6:
		if _, err := t.is6(c.Network); err != nil {
			return err
		}
		return t.refuse("network '%s' is not that of interface '%s'", c.Network, c.Interface)
	case c.Network != "" && c.Network == i.Network6, i.Network4 == "":
		key = "6"
	case c.Network == "" && i.Network6 != "":
		for _, l := range later {
			if l.Action == InterfaceSetNet && l.Interface == c.Interface {
				is6, err := t.is6(l.Network)
				if is6 {
					key = "6"
				}
				t.set(c.Interface, key, "")
				return err
			}
		}
		return t.refuse("Both IPv4 and IPv6 networks are configured for group. Need to specify network name.")
	}
	t.set(c.Interface, key, "")
	return nil
}
