package inventory

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/plan"
)

// Validate returns an error if the document is malformed, independent of the state.
func (d Document) Validate() error { return d.ValidateIn(nil) }

// ValidateIn is like Validate, but accepts the present values of objects in the inventory. An earlier release may
// have had different rules, and an exported document must remain valid. The inventory may be nil.
func (d Document) ValidateIn(inv *Inventory) error {
	if d.Luna != DocumentVersion {
		return invalid("document", "", "the file's format is %d: this agent reads %d (a line `luna: %d` must be in it)", d.Luna, DocumentVersion, DocumentVersion)
	}
	if d.Cluster != nil {
		if err := checkPatch(tCluster, "general", *d.Cluster, inv); err != nil {
			return err
		}
	}
	for object, s := range d.sections() {
		if err := s.check(object, inv); err != nil {
			return err
		}
	}
	return nil
}

func (o Objects[T]) check(object string, inv *Inventory) error {
	most := hostlist.MaxNames
	switch {
	case object == tNetwork || object == tOSImage:
		most = MaxCompared
	case inv != nil:
		most = len(o) // a cluster can be larger than a hostlist, and must accept its export
	}
	if err := checkCount("document", "", plurals[object], len(o), most); err != nil {
		return err
	}
	var first error // of the lowest name
	var firstName string
	for name, p := range o {
		if first != nil && hostlist.Natural(name, firstName) > 0 {
			continue
		}
		if err := checkPatch(object, name, p, inv); err != nil {
			first, firstName = err, name
		}
	}
	return first
}

// checkPatch checks the name and the fields of an object.
func checkPatch[T any](object, name string, p Patch[T], inv *Inventory) error {
	err := p.check(object, name)
	if object != tCluster && name != "" && err == nil { // the name of a new node may be automatic
		err = CheckName(object, name)
	}
	if err == nil || inv == nil {
		return err
	}
	known := inv.Named(object, name)
	if known == nil {
		return err
	}
	return p.without(patchOf(inv, known).(Patch[T])).check(object, name)
}

// checkRules checks the rules that the struct tags of the fields cannot express.
func (p Patch[T]) checkRules(name string) error {
	switch v := any(p.Value).(type) {
	case ClusterSettings:
		return v.check(any(p).(Patch[ClusterSettings]))
	case NetworkSettings:
		return v.check(name, any(p).(Patch[NetworkSettings]))
	case OSImageSettings:
		return CheckKernopts(name, strings.Join(append(p.words("kernopts"), v.KernOpts), " "))
	case GroupSpec:
		return cmp.Or(v.check(name), checkDisks(name, v.Disks), checkKernopts(tGroup, name, strings.Join(append(p.words("kernopts"), v.KernOpts), " ")))
	case AccountSettings:
		return v.check(name, any(p).(Patch[AccountSettings]))
	case NetbootSettings:
		return v.check(name, any(p).(Patch[NetbootSettings]))
	case FileSettings:
		return v.check(name)
	case SwitchSpec:
		has := any(p).(Patch[SwitchSpec])
		if has.Has("ip") && !v.Addr.IsValid() {
			return invalid(tSwitch, name, "a switch needs an IP address")
		}
		if has.Has("oid") && !oidRE.MatchString(v.OID) {
			return invalid(tSwitch, name, "'%s' is not an OID: an OID has numbers and dots, as in %s", v.OID, DefaultSwitchOID)
		}
	case NodeSpec:
		if v.MAC != nil {
			if err := v.MAC.check(name); err != nil {
				return err
			}
		}
		if v.BMCMAC != nil {
			if err := v.BMCMAC.check(name); err != nil {
				return err
			}
		}
		if err := checkKernopts(tNode, name, strings.Join(append(p.words("kernopts"), v.KernOpts), " ")); err != nil {
			return err
		}
		return checkTags(name, append(p.words("tags"), v.Tags...))
	case OtherDevSpec:
		if v.MAC != nil {
			return v.MAC.check(name)
		}
	}
	return nil
}

func (c ClusterSettings) check(p Patch[ClusterSettings]) error {
	if p.Has("nodeprefix") {
		if err := CheckName(tNode, c.NodePrefix+"1"); err != nil {
			return err
		}
	}
	if p.Has("frontend_address") && !c.FrontendAddress.IsValid() {
		return invalid(tCluster, "general", "the frontend address must be an IP address")
	}
	for _, a := range slices.Concat(c.DNSForwarders, c.DNSSecondaries) {
		if !a.IsValid() || a.IsUnspecified() || a.IsMulticast() {
			return invalid(tCluster, "general", "dns_forwarders and dns_secondaries need addresses of name servers, not '%s'", a)
		}
	}
	if c.ClusterIPs != nil {
		return checkIPv4List(*c.ClusterIPs)
	}
	return nil
}

func (n NetworkSettings) check(name string, p Patch[NetworkSettings]) error {
	if p.Has("network") {
		if err := CheckPrefix(name, n.Prefix); err != nil {
			return err
		}
	}
	if p.Has("ns_ip") && !n.NSIP.IsValid() {
		return invalid(tNetwork, name, "a network needs the address of its name server")
	}
	if n.NSHostname != "" {
		if err := CheckName("name server", n.NSHostname); err != nil {
			return invalid(tNetwork, name, "%v", err)
		}
	}
	for i, r := range n.Range {
		if r.End.Less(r.Start) {
			return Errorf(KindRefused, tNetwork, name, "Wrong range definition: %s comes after %s", r.Start, r.End)
		}
		if i > 0 && n.Range[i-1].Contains(r.Start) {
			return Errorf(KindRefused, tNetwork, name, "Wrong range definition: %s and %s have common addresses", n.Range[i-1], r)
		}
	}
	for domain := range strings.FieldsSeq(strings.Join(append(p.words("search"), n.Search), " ")) {
		if err := CheckName("search domain", domain); err != nil {
			return invalid(tNetwork, name, "%v", err)
		}
	}
	servers, _ := p.Elements("nameservers")
	servers = append(servers, n.DNS...)
	if len(servers) > maxNameServers {
		return invalid(tNetwork, name, "%d name servers are too many: the resolver of Linux uses at most %d", len(servers), maxNameServers)
	}
	for _, a := range servers {
		if !a.IsValid() || a.IsUnspecified() || a.IsMulticast() || a.Zone() != "" {
			return invalid(tNetwork, name, "'%s' cannot be the address of a name server", a)
		}
	}
	if err := n.checkServers(name, p); err != nil {
		return err
	}
	added, removed := p.Elements("reservedips")
	return checkCount(tNetwork, name, "reserved addresses", len(n.Reserved)+len(added)+len(removed), maxAddresses)
}

// checkServers checks the time servers and the DHCP relays.
func (n NetworkSettings) checkServers(name string, p Patch[NetworkSettings]) error {
	isMachine := func(a netip.Addr) bool { return a.IsGlobalUnicast() && !a.Is4In6() && a.Zone() == "" }
	servers, _ := p.Elements("ntp_servers")
	servers = append(servers, n.NTP...)
	for _, a := range servers {
		if !isMachine(a) {
			return invalid(tNetwork, name, "'%s' cannot be the address of a time server: use an address that the nodes can reach", a)
		}
	}
	relays, _ := p.Elements("relays")
	relays = append(relays, n.Relays...)
	for _, a := range relays {
		if !isMachine(a) {
			return invalid(tNetwork, name, "'%s' cannot be the address of a DHCP relay: use the address from which the relay sends (giaddr with IPv4, and no link-local address with IPv6)", a)
		}
	}
	return cmp.Or(checkCount(tNetwork, name, "time servers", len(servers), maxTimeServers), checkCount(tNetwork, name, "relays", len(relays), maxRelays))
}

func (g GroupSpec) check(name string) error {
	if err := checkCount(tGroup, name, "interfaces", len(g.Interfaces), maxInterfaces); err != nil {
		return err
	}
	for _, i := range slices.Sorted(maps.Keys(g.Interfaces)) {
		p := g.Interfaces[i]
		if err := CheckName("interface", i); err != nil {
			return err
		}
		if p == nil {
			continue
		}
		if err := p.check(tGroup, name); err != nil {
			return invalid(tGroup, name, "interface '%s' of group '%s': %v", i, name, err)
		}
		if isTagged := p.Value.VLAN != 0 || p.Value.Type == plan.TypeVLAN; isTagged && i == BootIF {
			return invalid(tGroup, name, "Luna cannot boot nodes in a tagged VLAN: make the boot network the native (untagged) VLAN of their switch ports. For a further VLAN, add an interface with another name")
		}
		if p.Has("name") {
			if err := CheckName("interface", p.Value.Name); err != nil {
				return err
			}
		}
	}
	return nil
}
