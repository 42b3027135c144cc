package kit

import (
	"encoding/json"
	"net/netip"
	"reflect"

	"github.com/clustervision/luna/inventory"
)

// The types of this file describe changes by the options of the commands of Luna 1.2. Tests are shorter with these types
// than with documents. [Translate] returns the equivalent command for a head.

// legacyCommand is a change by the options of a command of Luna 1.2.
type legacyCommand interface {
	translate(inv *inventory.Inventory) (inventory.Command, error)
}

// alwaysValid implements the interface [inventory.Command] for the types of the file.
type alwaysValid struct{}

// Validate returns nil. A head validates the translated command.
func (alwaysValid) Validate() error { return nil }

// Translate returns the command for a head. A command from package inventory is returned unchanged.
func Translate(inv *inventory.Inventory, c inventory.Command) (inventory.Command, error) {
	if v, ok := c.(legacyCommand); ok {
		return v.translate(inv)
	}
	return c, nil
}

// fields has the fields of an object by their names in documents. A nil pointer means no change, and a pointer to
// an empty text unsets the field.
type fields map[string]any

func patch[T any](f fields) (p inventory.Patch[T], err error) {
	for _, field := range inventory.FieldsOf(objectOf[T]()) {
		v := reflect.ValueOf(f[field.Name])
		if v.Kind() == reflect.Pointer && v.IsNil() {
			delete(f, field.Name)
		} else if s, ok := f[field.Name].(*string); ok && *s == "" && field.Type.Kind() == reflect.Pointer {
			f[field.Name] = nil
		}
	}
	b, err := json.Marshal(f)
	if err != nil {
		return p, err
	}
	return p, p.UnmarshalJSON(b)
}

func objectOf[T any]() string {
	return map[reflect.Type]string{
		reflect.TypeFor[inventory.ClusterSettings](): "cluster", reflect.TypeFor[inventory.NetworkSettings](): "network",
		reflect.TypeFor[inventory.OSImageSettings](): "osimage", reflect.TypeFor[inventory.BMCSettings](): "bmcsetup",
		reflect.TypeFor[inventory.GroupSpec](): "group", reflect.TypeFor[inventory.SwitchSpec](): "switch",
		reflect.TypeFor[inventory.OtherDevSpec](): "otherdev", reflect.TypeFor[inventory.NodeSpec](): "node",
	}[reflect.TypeFor[T]()]
}

func apply[T any](mode inventory.Mode, names []string, increment bool, f fields) (inventory.Command, error) {
	p, err := patch[T](f)
	if err != nil {
		return nil, inventory.Errorf(inventory.KindInvalid, objectOf[T](), "", "%v", err)
	}
	d, err := inventory.Edit(names, p, increment)
	return inventory.Apply{Document: d, Mode: mode}, err
}

// Delete deletes objects.
func Delete(object string, names ...string) inventory.Command {
	return deletion{object: object, names: names}
}

type deletion struct {
	alwaysValid
	object string
	names  []string
}

func (c deletion) translate(*inventory.Inventory) (inventory.Command, error) {
	switch c.object {
	case "network":
		return apply[inventory.NetworkSettings](inventory.ModeDelete, c.names, false, nil)
	case "osimage":
		return apply[inventory.OSImageSettings](inventory.ModeDelete, c.names, false, nil)
	case "bmcsetup":
		return apply[inventory.BMCSettings](inventory.ModeDelete, c.names, false, nil)
	case "group":
		return apply[inventory.GroupSpec](inventory.ModeDelete, c.names, false, nil)
	case "switch":
		return apply[inventory.SwitchSpec](inventory.ModeDelete, c.names, false, nil)
	case "otherdev":
		return apply[inventory.OtherDevSpec](inventory.ModeDelete, c.names, false, nil)
	}
	return apply[inventory.NodeSpec](inventory.ModeDelete, c.names, false, nil)
}

// ChangeCluster has the options of luna cluster change.
type ChangeCluster struct {
	alwaysValid
	NodePrefix, Path, TorrentPidfile, LwebPidfile, NamedIncludeFile, NamedZoneDir, ClusterIPs, Comment *string
	Replicas, TrackerInterval                                                                          *int
	FrontendAddress                                                                                    *netip.Addr
}

func (c ChangeCluster) translate(*inventory.Inventory) (inventory.Command, error) {
	p, err := patch[inventory.ClusterSettings](fields{
		"nodeprefix": c.NodePrefix, "path": c.Path, "torrent_pidfile": c.TorrentPidfile, "lweb_pidfile": c.LwebPidfile,
		"named_include_file": c.NamedIncludeFile, "named_zone_dir": c.NamedZoneDir, "cluster_ips": c.ClusterIPs, "comment": c.Comment,
		"replicas": c.Replicas, "tracker_interval": c.TrackerInterval,
		"frontend_address": c.FrontendAddress,
	})
	return inventory.Apply{Document: inventory.Document{Luna: inventory.DocumentVersion, Cluster: &p}}, err
}

// AddNetwork has the options of luna network add.
type AddNetwork struct {
	alwaysValid
	Name       string
	Prefix     netip.Prefix
	NSHostname string
	NSIP       netip.Addr
}

func (c AddNetwork) translate(*inventory.Inventory) (inventory.Command, error) {
	p := inventory.Given(inventory.NetworkSettings{Prefix: c.Prefix, NSHostname: c.NSHostname, NSIP: c.NSIP}, "network")
	d, err := inventory.Edit([]string{c.Name}, p, false)
	return inventory.Apply{Document: d, Mode: inventory.ModeAdd}, err
}

// ChangeNetwork has the options of luna network change.
type ChangeNetwork struct {
	alwaysValid
	Name                                     string
	Prefix                                   *netip.Prefix
	NSHostname, Include, RevInclude, Comment *string
	NSIP                                     *netip.Addr
	Reserve, Release                         []netip.Addr
	Force                                    bool
}

func (c ChangeNetwork) translate(*inventory.Inventory) (inventory.Command, error) {
	f := fields{"network": c.Prefix, "ns_hostname": c.NSHostname, "ns_ip": c.NSIP, "include": c.Include, "rev_include": c.RevInclude, "comment": c.Comment}
	if c.Reserve != nil {
		f["reservedips+"] = c.Reserve
	}
	if c.Release != nil {
		f["reservedips-"] = c.Release
	}
	command, err := apply[inventory.NetworkSettings](inventory.ModeChange, []string{c.Name}, false, f)
	if err != nil {
		return nil, err
	}
	a := command.(inventory.Apply)
	a.Force = c.Force
	return a, nil
}

// SetRange has the options of luna cluster makedhcp.
type SetRange struct {
	alwaysValid
	Network string
	Range   inventory.AddrRange
}

func (c SetRange) translate(*inventory.Inventory) (inventory.Command, error) {
	return apply[inventory.NetworkSettings](inventory.ModeChange, []string{c.Network}, false, fields{"dhcp_range": c.Range})
}

// AddOSImage has the options of luna osimage add.
type AddOSImage struct {
	alwaysValid
	Name, Path, KernVer string
}

func (c AddOSImage) translate(*inventory.Inventory) (inventory.Command, error) {
	return apply[inventory.OSImageSettings](inventory.ModeAdd, []string{c.Name}, false, fields{"path": c.Path, "kernver": c.KernVer})
}

// ChangeOSImage has the options of luna osimage change.
type ChangeOSImage struct {
	alwaysValid
	Name                             string
	Path, KernVer, KernOpts, Comment *string
	KeepIdentity                     *bool
}

func (c ChangeOSImage) translate(*inventory.Inventory) (inventory.Command, error) {
	return apply[inventory.OSImageSettings](inventory.ModeChange, []string{c.Name}, false, fields{
		"path": c.Path, "kernver": c.KernVer, "kernopts": c.KernOpts, "keep_identity": c.KeepIdentity, "comment": c.Comment,
	})
}

// AddBMCSetup has the options of luna bmcsetup add.
type AddBMCSetup struct {
	alwaysValid
	Name           string
	User, Password *string
	UserID         *int
}

func (c AddBMCSetup) translate(*inventory.Inventory) (inventory.Command, error) {
	return apply[inventory.BMCSettings](inventory.ModeAdd, []string{c.Name}, false, fields{"user": c.User, "password": c.Password, "userid": c.UserID})
}

// ChangeBMCSetup has the options of luna bmcsetup change.
type ChangeBMCSetup struct {
	alwaysValid
	Name                    string
	User, Password, Comment *string
	UserID                  *int
}

func (c ChangeBMCSetup) translate(*inventory.Inventory) (inventory.Command, error) {
	return apply[inventory.BMCSettings](inventory.ModeChange, []string{c.Name}, false, fields{"user": c.User, "password": c.Password, "userid": c.UserID, "comment": c.Comment})
}

// AddGroup has the options of luna group add.
type AddGroup struct {
	alwaysValid
	Name, OSImage, Network, BMCSetup, BMCNetwork string
}

func (c AddGroup) translate(*inventory.Inventory) (inventory.Command, error) {
	interfaces := map[string]any{inventory.BootIF: map[string]string{"network": c.Network}}
	if c.BMCNetwork != "" {
		interfaces[inventory.BMC] = map[string]any{"network": c.BMCNetwork, "implicit": true}
	}
	return apply[inventory.GroupSpec](inventory.ModeAdd, []string{c.Name}, false, fields{"osimage": c.OSImage, "bmcsetup": &c.BMCSetup, "interfaces": interfaces})
}

// CloneGroup has the options of luna group clone.
type CloneGroup struct {
	alwaysValid
	Name, To string
}

func (c CloneGroup) translate(inv *inventory.Inventory) (inventory.Command, error) {
	d := inventory.DocumentOf(inv)
	if !d.Only("group", c.Name) {
		return nil, inventory.NotFound("group", c.Name)
	}
	d.Groups = inventory.Objects[inventory.GroupSpec]{c.To: d.Groups[c.Name]}
	return inventory.Apply{Document: d, Mode: inventory.ModeAdd}, nil
}

// ChangeGroup has the options of luna group change.
type ChangeGroup struct {
	alwaysValid
	Name                                                                             string
	Interfaces                                                                       []inventory.InterfaceChange
	OSImage, BMCSetup, Domain, TorrentIF, PreScript, PartScript, PostScript, Comment *string
}

func (c ChangeGroup) translate(inv *inventory.Inventory) (inventory.Command, error) {
	f := fields{
		"osimage": c.OSImage, "bmcsetup": c.BMCSetup, "domain": c.Domain, "torrent_if": c.TorrentIF,
		"prescript": c.PreScript, "partscript": c.PartScript, "postscript": c.PostScript, "comment": c.Comment,
	}
	if len(c.Interfaces) > 0 {
		d := inventory.DocumentOf(inv)
		if !d.Only("group", c.Name) {
			return nil, inventory.NotFound("group", c.Name)
		}
		interfaces, _, err := inventory.ChangeInterfaces(c.Name, d.Groups[c.Name].Value, c.Interfaces, func(network string) (bool, error) {
			n, ok := inv.Network(network)
			if !ok {
				return false, inventory.NotFound("network", network)
			}
			return n.Prefix.Addr().Is6(), nil
		})
		if err != nil {
			return nil, err
		}
		f["interfaces"] = interfaces
	}
	return apply[inventory.GroupSpec](inventory.ModeChange, []string{c.Name}, false, f)
}

// AddSwitches has the options of luna switch add. If Addr is zero, the switches get the lowest free addresses.
type AddSwitches struct {
	alwaysValid
	Names     []string
	Network   string
	Addr      netip.Addr
	Increment bool
	Read, RW  *string
}

func (c AddSwitches) translate(*inventory.Inventory) (inventory.Command, error) {
	f := fields{"network": c.Network, "read": c.Read, "rw": c.RW}
	if c.Addr.IsValid() {
		f["ip"] = c.Addr
	}
	return apply[inventory.SwitchSpec](inventory.ModeAdd, c.Names, c.Increment, f)
}

// ChangeSwitches has the options of luna switch change.
type ChangeSwitches struct {
	alwaysValid
	Names                []string
	Network, RW, Comment *string
	Addr                 *netip.Addr
	Increment            bool
}

func (c ChangeSwitches) translate(*inventory.Inventory) (inventory.Command, error) {
	return apply[inventory.SwitchSpec](inventory.ModeChange, c.Names, c.Increment, fields{
		"network": c.Network, "ip": c.Addr, "rw": c.RW, "comment": c.Comment,
	})
}

// AddOtherDevs has the options of luna otherdev add.
type AddOtherDevs struct {
	alwaysValid
	Names     []string
	Network   string
	Addr      netip.Addr
	Increment bool
}

func (c AddOtherDevs) translate(*inventory.Inventory) (inventory.Command, error) {
	return apply[inventory.OtherDevSpec](inventory.ModeAdd, c.Names, c.Increment, fields{"connected": map[string]netip.Addr{c.Network: c.Addr}})
}

// ChangeOtherDevs has the options of luna otherdev change.
type ChangeOtherDevs struct {
	alwaysValid
	Names     []string
	Network   string
	Addr      netip.Addr
	Increment bool
	Detach    bool
	Comment   *string
}

func (c ChangeOtherDevs) translate(*inventory.Inventory) (inventory.Command, error) {
	f := fields{"comment": c.Comment}
	if c.Addr.IsValid() || c.Detach {
		f["connected"] = map[string]netip.Addr{c.Network: c.Addr}
	}
	return apply[inventory.OtherDevSpec](inventory.ModeChange, c.Names, c.Increment, f)
}

// SetAddress sets the address of an interface.
type SetAddress struct {
	Interface string
	Addr      netip.Addr
	Increment bool
}

func interfaces(f fields, addresses []SetAddress) (increment bool) {
	all := map[string]inventory.Addresses{}
	for _, a := range addresses {
		of := all[a.Interface]
		if a.Addr.Is6() {
			of.V6 = a.Addr
		} else {
			of.V4 = a.Addr
		}
		all[a.Interface], increment = of, increment || a.Increment
	}
	if len(all) > 0 {
		f["interfaces"] = all
	}
	return increment
}

// AddNodes has the options of luna node add. If Names is nil, one node with an automatic name is added.
type AddNodes struct {
	alwaysValid
	Group     string
	Names     []string
	MAC       inventory.MAC
	Tags      []string
	Addresses []SetAddress
}

func (c AddNodes) translate(*inventory.Inventory) (inventory.Command, error) {
	f := fields{"group": c.Group}
	if c.MAC != "" {
		f["mac"] = c.MAC
	}
	if c.Tags != nil {
		f["tags"] = c.Tags
	}
	if c.Names == nil {
		c.Names = []string{""}
	}
	return apply[inventory.NodeSpec](inventory.ModeAdd, c.Names, interfaces(f, c.Addresses), f)
}

// ChangeNodes has the options of luna node change.
type ChangeNodes struct {
	alwaysValid
	Names                        []string
	Group, Switch, Port, Comment *string
	MAC                          *inventory.MAC
	Addresses                    []SetAddress
	LocalBoot, SetupBMC, Service *bool
	Tag, Untag                   []string
}

func (c ChangeNodes) translate(*inventory.Inventory) (inventory.Command, error) {
	f := fields{
		"group": c.Group, "switch": c.Switch, "port": c.Port, "comment": c.Comment, "mac": c.MAC,
		"localboot": c.LocalBoot, "setupbmc": c.SetupBMC, "service": c.Service,
	}
	if c.Tag != nil {
		f["tags+"] = c.Tag
	}
	if c.Untag != nil {
		f["tags-"] = c.Untag
	}
	return apply[inventory.NodeSpec](inventory.ModeChange, c.Names, interfaces(f, c.Addresses), f)
}
