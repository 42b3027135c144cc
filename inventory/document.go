package inventory

import (
	"encoding/json"
	"fmt"
	"iter"
	"maps"
	"net/netip"
	"reflect"
	"slices"
	"strings"

	"github.com/clustervision/luna/internal/plural"
	"github.com/clustervision/luna/inventory/hostlist"
)

// DocumentVersion is the version of the format of Document.
const DocumentVersion = 1

// Document is the inventory or a part of the inventory, as administrators keep it in a file. Names identify objects
// and references. "luna export" writes a document and "luna apply" applies a document. Every change of objects
// becomes a document.
//
// A missing field keeps the value of the object. In a new object, a missing field gets the default. Objects that
// are missing in the document do not change, nor do missing interfaces of a group and missing connections of an
// otherdev: see [Mode].
type Document struct {
	Luna      int                      `json:"luna"` // DocumentVersion
	Cluster   *Patch[ClusterSettings]  `json:"cluster,omitempty"`
	Networks  Objects[NetworkSettings] `json:"networks,omitempty"`
	OSImages  Objects[OSImageSettings] `json:"osimages,omitempty"`
	BMCSetups Objects[BMCSettings]     `json:"bmcsetups,omitempty"`
	Netboots  Objects[NetbootSettings] `json:"netboots,omitempty" since:"10"`
	Groups    Objects[GroupSpec]       `json:"groups,omitempty"`
	Switches  Objects[SwitchSpec]      `json:"switches,omitempty"`
	OtherDevs Objects[OtherDevSpec]    `json:"otherdevs,omitempty"`
	Nodes     Objects[NodeSpec]        `json:"nodes,omitempty"`
	Accounts  Objects[AccountSettings] `json:"accounts,omitempty" since:"6"`
	Files     Objects[FileSettings]    `json:"files,omitempty" since:"6"`
}

// GroupSpec is a group in a Document.
type GroupSpec struct {
	OSImage  string  `json:"osimage" ref:"osimage" doc:"osimage that the nodes boot"`
	BMCSetup *string `json:"bmcsetup" ref:"bmcsetup" doc:"bmcsetup for the BMCs of the nodes"`
	Domain   *string `json:"domain" ref:"network" doc:"network whose name is the domain of the nodes; the network of BOOTIF by default"`
	// null deletes an interface.
	Interfaces map[string]*Patch[InterfaceSpec] `json:"interfaces" doc:"network interfaces, by name"`
	GroupSettings
	Vars Vars `json:"vars" since:"6" doc:"variables for the templates of files, with priority over those of the cluster"`

	Netboot *string `json:"netboot" ref:"netboot" since:"10" doc:"netboot entry that the nodes start at each boot, instead of the osimage"`
}

// InterfaceSpec is an interface of a group in a Document.
type InterfaceSpec struct {
	Network4 string `json:"4" doc:"name of the IPv4 network"`
	Network6 string `json:"6" doc:"name of the IPv6 network"`
	InterfaceSettings
	// Implicit marks an interface that Luna created for a different option: see Interface.
	Implicit bool `json:"implicit" doc:"Luna made the interface for another option"`
	// The following fields are never exported.
	Network string `json:"network" doc:"name of a network of either family, instead of 4 or 6"`
	Name    string `json:"name" doc:"new name; the nodes keep their addresses"`
}

// SwitchSpec is a switch in a Document.
type SwitchSpec struct {
	Network string `json:"network" ref:"network" doc:"network of the address"`
	SwitchSettings
}

// OtherDevSpec is an otherdev in a Document.
type OtherDevSpec struct {
	// null or an empty address disconnects the device from the network.
	Connected map[string]netip.Addr `json:"connected" doc:"addresses, by the name of their network"`
	MAC       *MAC                  `json:"mac" doc:"hardware address; a device that uses DHCP gets its address in the network"`
	Comment   *string               `json:"comment" text:"long" doc:"comment"`
}

// NodeSpec is a node in a Document.
type NodeSpec struct {
	Group     string `json:"group" ref:"group" doc:"group of the node"`
	MAC       *MAC   `json:"mac" doc:"hardware address; if a different node has the address, the address is removed there"`
	OtherMACs []MAC  `json:"other_macs" since:"10" doc:"hardware addresses of further cards from which the same machine can boot, as in a bond; a new mac removes them"`
	// An interface without an address in the document keeps the address, or gets the lowest free address.
	Interfaces map[string]Addresses `json:"interfaces" doc:"addresses, by interface and family"`
	Switch     *string              `json:"switch" ref:"switch" doc:"switch that the node is connected to"`
	BMCOf      *string              `json:"bmc_of" ref:"node" since:"9" doc:"node whose BMC also controls this node; both nodes need a bmc_system"`
	NodeSettings
	Netboot *string `json:"netboot" ref:"netboot" since:"10" doc:"netboot entry that the node starts at each boot, instead of the osimage; the entry of the group by default"`
}

// section is a part of a Document: the [Objects] of a type.
type section interface {
	Names() []string
	combining() []string
	check(object string, inv *Inventory) error
	mask()
}

// Sections lists the types of objects and the names of their sections in a document. References lead to earlier
// sections only, except for the bmc_of of a node.
var Sections = []struct{ Object, Section string }{
	{tNetwork, "networks"},
	{tOSImage, "osimages"},
	{tBMCSetup, "bmcsetups"},
	{tNetboot, "netboots"},
	{tGroup, "groups"},
	{tSwitch, "switches"},
	{tOtherDev, "otherdevs"},
	{tNode, "nodes"},
	{tAccount, "accounts"},
	{tFile, "files"},
}

// SectionOf returns the section of a document for a type of objects.
func SectionOf(object string) string { return plurals[object] }

// ObjectOf returns the type of the objects in a section of a document, or "" for an unknown section.
func ObjectOf(section string) string {
	for _, s := range Sections {
		if s.Section == section {
			return s.Object
		}
	}
	return ""
}

// specs maps the types of objects to their Go types in a document.
var specs = map[string]reflect.Type{
	tCluster: reflect.TypeFor[ClusterSettings](), tNetwork: reflect.TypeFor[NetworkSettings](),
	tOSImage: reflect.TypeFor[OSImageSettings](), tBMCSetup: reflect.TypeFor[BMCSettings](), tGroup: reflect.TypeFor[GroupSpec](),
	tSwitch: reflect.TypeFor[SwitchSpec](), tOtherDev: reflect.TypeFor[OtherDevSpec](), tNode: reflect.TypeFor[NodeSpec](),
	tAccount: reflect.TypeFor[AccountSettings](), tFile: reflect.TypeFor[FileSettings](), tNetboot: reflect.TypeFor[NetbootSettings](),
}

func objectOf(spec reflect.Type) string {
	for object, t := range specs {
		if t == spec {
			return object
		}
	}
	panic(fmt.Sprintf("inventory: %s is not an object of a document", spec))
}

// sections yields the sections of the document with the type of their objects.
func (d *Document) sections() iter.Seq2[string, section] {
	return func(yield func(string, section) bool) {
		for i, s := range []section{d.Networks, d.OSImages, d.BMCSetups, d.Netboots, d.Groups, d.Switches, d.OtherDevs, d.Nodes, d.Accounts, d.Files} {
			if !yield(Sections[i].Object, s) {
				return
			}
		}
	}
}

// Names returns the names of all objects of a type in the document, in natural order: node9 before node10.
func (d *Document) Names(object string) []string {
	for of, s := range d.sections() {
		if of == object {
			return s.Names()
		}
	}
	return nil
}

// Names returns the names of the objects in natural order: node9 before node10.
func (o Objects[T]) Names() []string {
	names := slices.AppendSeq(slices.Grow([]string(nil), len(o)), maps.Keys(o))
	hostlist.Sort(names)
	return names
}

// Edit returns a document with the same patch for each named object. With increment, the addresses in the patch
// rise by 1 from object to object.
func Edit[T any](names []string, p Patch[T], increment bool) (Document, error) {
	if b, err := json.Marshal(p); err != nil || len(b)*len(names) > logBytes {
		return Document{}, invalid(objectOf(reflect.TypeFor[T]()), names[0], "the change has %d bytes, for %s: at most %d bytes in all are possible", len(b), plural.Count(len(names), "object", "objects"), logBytes)
	}
	all := make(Objects[T], len(names))
	for i, name := range names {
		all[name] = p
		if q, addresses := p.shifted(i); addresses && len(names) > 1 {
			if !increment {
				return Document{}, invalid(objectOf(reflect.TypeFor[T]()), name, "%d objects cannot have the same address: write a '+' behind the address, and each further object gets the next address", len(names))
			}
			all[name] = q
		}
	}
	d := Document{Luna: DocumentVersion}
	v := reflect.ValueOf(&d).Elem()
	for _, field := range v.Fields() {
		if field.Type() == reflect.TypeOf(all) {
			field.Set(reflect.ValueOf(all))
		}
	}
	return d, nil
}

// shifted returns the patch with n added to every address, and reports whether the patch contains addresses.
func (p Patch[T]) shifted(n int) (_ Patch[T], addresses bool) {
	move := func(a netip.Addr) netip.Addr {
		addresses = addresses || a.IsValid()
		return After(a, n)
	}
	switch v := any(&p.Value).(type) {
	case *SwitchSpec:
		v.Addr = move(v.Addr)
	case *OtherDevSpec:
		v.Connected = maps.Clone(v.Connected)
		for network, a := range v.Connected {
			v.Connected[network] = move(a)
		}
	case *NodeSpec:
		v.Interfaces = maps.Clone(v.Interfaces)
		for name, a := range v.Interfaces {
			v.Interfaces[name] = Addresses{move(a.V4), move(a.V6)}
		}
	}
	return p, addresses
}

// DocumentOf returns the whole inventory as a document, including secrets: see [Document.Mask].
func DocumentOf(inv *Inventory) Document {
	d := Document{
		Luna: DocumentVersion, Networks: Objects[NetworkSettings]{}, OSImages: Objects[OSImageSettings]{}, BMCSetups: Objects[BMCSettings]{},
		Groups: Objects[GroupSpec]{}, Switches: Objects[SwitchSpec]{}, OtherDevs: Objects[OtherDevSpec]{}, Nodes: make(Objects[NodeSpec], inv.Count(tNode)),
		Accounts: Objects[AccountSettings]{}, Files: Objects[FileSettings]{}, Netboots: Objects[NetbootSettings]{},
	}
	if c, ok := inv.Cluster(); ok && !c.Deleted {
		d.Cluster = new(wholeIn(inv, c.ClusterSettings))
	}
	for o := range inv.Networks() {
		d.Networks[o.Name] = wholeIn(inv, o.NetworkSettings)
	}
	for o := range inv.OSImages() {
		d.OSImages[o.Name] = wholeIn(inv, o.OSImageSettings)
	}
	for o := range inv.BMCSetups() {
		d.BMCSetups[o.Name] = wholeIn(inv, o.BMCSettings)
	}
	for o := range inv.Netboots() {
		d.Netboots[o.Name] = wholeIn(inv, o.NetbootSettings)
	}
	for o := range inv.Groups() {
		d.Groups[o.Name] = wholeIn(inv, o.spec(inv))
	}
	for o := range inv.Switches() {
		d.Switches[o.Name] = wholeIn(inv, o.spec(inv))
	}
	for o := range inv.OtherDevs() {
		d.OtherDevs[o.Name] = wholeIn(inv, o.spec(inv))
	}
	for o := range inv.Nodes() {
		d.Nodes[o.Name] = wholeIn(inv, o.spec(inv))
	}
	for o := range inv.Accounts() {
		d.Accounts[o.Name] = wholeIn(inv, o.AccountSettings)
	}
	for o := range inv.Files() {
		d.Files[o.Name] = wholeIn(inv, o.FileSettings)
	}
	return d
}

// DocumentWith returns a document with one object of the inventory, including secrets. The document is empty if the
// object does not exist.
func DocumentWith(inv *Inventory, object, name string) Document {
	d := Document{Luna: DocumentVersion}
	switch p := patchOf(inv, inv.Named(object, name)).(type) {
	case nil:
	case Patch[ClusterSettings]:
		d.Cluster = &p
	default:
		for _, s := range reflect.ValueOf(&d).Elem().Fields() {
			if s.Kind() == reflect.Map && s.Type().Elem() == reflect.TypeOf(p) {
				s.Set(reflect.MakeMap(s.Type()))
				s.SetMapIndex(reflect.ValueOf(name), reflect.ValueOf(p))
			}
		}
	}
	return d
}

// patchOf returns an object of the state as a Patch. patchOf returns nil for a deleted cluster and for types that
// no document contains.
func patchOf(inv *Inventory, o any) any {
	switch o := o.(type) {
	case *Cluster:
		if !o.Deleted {
			return wholeIn(inv, o.ClusterSettings)
		}
	case *Network:
		return wholeIn(inv, o.NetworkSettings)
	case *OSImage:
		return wholeIn(inv, o.OSImageSettings)
	case *BMCSetup:
		return wholeIn(inv, o.BMCSettings)
	case *Netboot:
		return wholeIn(inv, o.NetbootSettings)
	case *Group:
		return wholeIn(inv, o.spec(inv))
	case *Switch:
		return wholeIn(inv, o.spec(inv))
	case *OtherDev:
		return wholeIn(inv, o.spec(inv))
	case *Node:
		return wholeIn(inv, o.spec(inv))
	case *Account:
		return wholeIn(inv, o.AccountSettings)
	case *File:
		return wholeIn(inv, o.FileSettings)
	}
	return nil
}

func (g *Group) spec(inv *Inventory) GroupSpec {
	s := GroupSpec{
		OSImage: nameOf(inv, tOSImage, g.OSImage), BMCSetup: ref(inv, tBMCSetup, g.BMCSetup), Domain: ref(inv, tNetwork, g.Domain),
		Interfaces: map[string]*Patch[InterfaceSpec]{}, GroupSettings: g.GroupSettings, Vars: g.Vars, Netboot: ref(inv, tNetboot, g.Netboot),
	}
	for _, i := range g.Interfaces {
		of := InterfaceSpec{InterfaceSettings: i.InterfaceSettings, Implicit: i.Implicit}
		if i.Network4 != 0 {
			of.Network4 = nameOf(inv, tNetwork, i.Network4)
		}
		if i.Network6 != 0 {
			of.Network6 = nameOf(inv, tNetwork, i.Network6)
		}
		s.Interfaces[i.Name] = new(Given(of))
	}
	return s
}

func (s *Switch) spec(inv *Inventory) SwitchSpec {
	return SwitchSpec{nameOf(inv, tNetwork, s.Network), s.SwitchSettings}
}

func (o *OtherDev) spec(inv *Inventory) OtherDevSpec {
	s := OtherDevSpec{Connected: map[string]netip.Addr{}, MAC: o.MAC, Comment: o.Comment}
	for id, a := range o.Connected {
		s.Connected[nameOf(inv, tNetwork, id)] = a
	}
	return s
}

func (n *Node) spec(inv *Inventory) NodeSpec {
	s := NodeSpec{
		Group: nameOf(inv, tGroup, n.Group), Interfaces: make(map[string]Addresses, len(n.Interfaces)),
		Switch: ref(inv, tSwitch, n.Switch), BMCOf: ref(inv, tNode, n.BMCOf), NodeSettings: n.NodeSettings,
		OtherMACs: n.OtherMACs, Netboot: ref(inv, tNetboot, n.Netboot),
	}
	if n.MAC != "" {
		s.MAC = new(n.MAC)
	}
	g, found := inv.GroupByID(n.Group)
	for id, a := range n.Interfaces {
		name := ""
		if found {
			if at := slices.IndexFunc(g.Interfaces, func(i Interface) bool { return i.ID == id }); at >= 0 {
				name = g.Interfaces[at].Name
			}
		}
		if name == "" {
			name = fmt.Sprintf("#%d", id)
		}
		s.Interfaces[name] = a
	}
	return s
}

// nameOf returns the name of a referenced object. For a deleted object, which the log can refer to, nameOf returns
// "#" and the ID.
func nameOf(inv *Inventory, object string, id ID) string {
	if o := inv.WithID(object, id); o != nil {
		_, _, name := Identify(o)
		return name
	}
	return fmt.Sprintf("#%d", id)
}

// ref is nameOf for an optional reference.
func ref(inv *Inventory, object string, id ID) *string {
	if id == 0 {
		return nil
	}
	return new(nameOf(inv, object, id))
}

// Only removes all objects except the named object from the document. The result is false if the document does not
// contain the object.
func (d *Document) Only(object, name string) bool {
	only := Document{Luna: d.Luna}
	from, to := reflect.ValueOf(d).Elem(), reflect.ValueOf(&only).Elem()
	if object == tCluster {
		only.Cluster = d.Cluster
		*d = only
		return true
	}
	for i := range from.NumField() {
		tag, _, _ := strings.Cut(from.Type().Field(i).Tag.Get("json"), ",")
		if ObjectOf(tag) != object || object == "" {
			continue
		}
		key := reflect.ValueOf(name)
		p := from.Field(i).MapIndex(key)
		if !p.IsValid() {
			return false
		}
		to.Field(i).Set(reflect.MakeMap(to.Field(i).Type()))
		to.Field(i).SetMapIndex(key, p)
		*d = only
		return true
	}
	return false
}
