package fsm_test

import (
	"fmt"
	"iter"
	"net/netip"
	"slices"
	"strings"
	"time"

	"pgregory.net/rapid"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/kit"
)

// generator returns random commands. The names and addresses come from short lists and from the state, so many commands
// change the same objects.
type generator struct {
	t   *rapid.T
	inv *inventory.Inventory
}

// tenBits returns a uniformly distributed number below 1024. Most integers of package rapid are small, and would lead
// to few different commands.
var tenBits = rapid.Map(rapid.SliceOfN(rapid.Bool(), 10, 10), func(bits []bool) (n int) {
	for _, b := range bits {
		n *= 2
		if b {
			n++
		}
	}
	return n
})

func (g generator) between(low, high int) int {
	return low + tenBits.Draw(g.t, "number")%(high-low+1)
}

func pick[T any](g generator, of []T) T { return of[g.between(0, len(of)-1)] }

func (g generator) yes() bool { return rapid.Bool().Draw(g.t, "yes") }

func (g generator) one(of ...string) string { return pick(g, of) }

// known returns the name of an existing object in most cases, otherwise a name from the list.
func known[T any](g generator, all iter.Seq[*T], name func(*T) string, of ...string) string {
	if there := slices.Collect(all); len(there) > 0 && g.between(0, 3) > 0 {
		return name(pick(g, there))
	}
	return g.one(of...)
}

func (g generator) netName() string {
	return known(g, g.inv.Networks(), func(o *inventory.Network) string { return o.Name }, "a", "b", "c", "six")
}

func (g generator) imageName() string {
	return known(g, g.inv.OSImages(), func(o *inventory.OSImage) string { return o.Name }, "i", "j")
}

func (g generator) setupName() string {
	return known(g, g.inv.BMCSetups(), func(o *inventory.BMCSetup) string { return o.Name }, "x", "y")
}

func (g generator) groupName() string {
	return known(g, g.inv.Groups(), func(o *inventory.Group) string { return o.Name }, "g", "h")
}

func (g generator) switchName() string {
	return known(g, g.inv.Switches(), func(o *inventory.Switch) string { return o.Name }, "s1", "s2", "s3")
}

func (g generator) devName() string {
	return known(g, g.inv.OtherDevs(), func(o *inventory.OtherDev) string { return o.Name }, "d1", "d2")
}

func (g generator) nodeName() string {
	return known(g, g.inv.Nodes(), func(o *inventory.Node) string { return o.Name }, "n1", "n2", "n3", "node001", "node002")
}

func (g generator) iface() string { return g.one("BOOTIF", "BMC", "eth0") }

// several returns up to three different names.
func (g generator) several(name func() string) []string {
	var names []string
	for range g.between(1, 3) {
		if n := name(); !slices.Contains(names, n) {
			names = append(names, n)
		}
	}
	return names
}

func (g generator) names(of ...string) []string {
	return g.several(func() string { return g.one(of...) })
}

func (g generator) nodeNames() []string   { return g.several(g.nodeName) }
func (g generator) switchNames() []string { return g.several(g.switchName) }
func (g generator) devNames() []string    { return g.several(g.devName) }

// addrIn returns an address of the network in most cases.
func (g generator) addrIn(network string) netip.Addr {
	n, ok := g.inv.Network(network)
	if !ok || g.between(0, 3) == 0 {
		return g.addr()
	}
	a := n.Prefix.Addr()
	for range g.between(0, 15) {
		a = a.Next()
	}
	return a
}

// addrOf returns an address in the network of the node's interface in most cases.
func (g generator) addrOf(node, iface string) netip.Addr {
	if n, ok := g.inv.Node(node); ok {
		group, _ := g.inv.GroupByID(n.Group)
		i, _ := group.Interface(iface)
		if network, ok := g.inv.NetworkByID(i.Network4); ok {
			return g.addrIn(network.Name)
		}
		if network, ok := g.inv.NetworkByID(i.Network6); ok {
			return g.addrIn(network.Name)
		}
	}
	return g.addr()
}

// text returns nil, an empty string or a text.
func (g generator) text() *string {
	return pick(g, []*string{nil, nil, new(""), new("x"), new("two\nlines\n")})
}

func (g generator) addr() netip.Addr {
	if owners := slices.Collect(g.inv.Owners(netip.Addr{})); len(owners) > 0 && g.between(0, 3) == 0 {
		return pick(g, owners).Addr
	}
	host := g.between(0, 15)
	if g.between(0, 4) == 0 {
		return addr(fmt.Sprintf("fd00:%d::%x", g.between(1, 2), host))
	}
	return netip.AddrFrom4([4]byte{10, byte(g.between(1, 3)), 0, byte(host)})
}

// pool returns a DHCP range, sometimes an invalid range.
func (g generator) pool() inventory.AddrRange {
	start := addr("10.1.0.0")
	for range g.between(0, 63) {
		start = start.Next()
	}
	end := start
	for range g.between(0, 3) {
		end = end.Next()
	}
	if g.between(0, 5) == 0 {
		end = g.addr()
	}
	return inventory.AddrRange{Start: start, End: end}
}

func (g generator) prefix() netip.Prefix {
	a := g.addr()
	if a.Is6() {
		return netip.PrefixFrom(a, g.between(122, 126))
	}
	return netip.PrefixFrom(a, g.between(26, 30))
}

func (g generator) network() inventory.Command {
	c := kit.AddNetwork{Name: g.netName(), Prefix: g.prefix(), NSHostname: g.one("", "ns")}
	if g.between(0, 3) == 0 {
		c.NSIP = g.addr()
	}
	return c
}

func (g generator) changeNetwork() inventory.Command {
	c := kit.ChangeNetwork{Name: g.netName(), Comment: g.text(), Include: g.text()}
	switch g.between(0, 6) {
	case 0:
		c.Prefix = new(g.prefix())
	case 1:
		c.NSIP = new(g.addrIn(c.Name))
	case 2:
		c.Prefix, c.NSIP = new(g.prefix()), new(g.addr())
	case 3:
		c.Reserve = []netip.Addr{g.addrIn(c.Name)}
	case 4:
		c.Release, c.Force = []netip.Addr{g.addrIn(c.Name)}, g.yes()
	case 5:
		return kit.SetRange{Network: c.Name}
	default:
		return kit.SetRange{Network: g.one("a", "a", "b"), Range: g.pool()}
	}
	return c
}

func (g generator) osimage() inventory.Command {
	name, path := g.imageName(), g.one("/i", "/j", "/k")
	switch g.between(0, 2) {
	case 0:
		return kit.ChangeOSImage{Name: name, Path: &path, KernOpts: g.optional("quiet"), KeepIdentity: new(g.yes()), Comment: g.text()}
	case 1:
		return kit.AddOSImage{Name: name, Path: path, KernVer: "6"}
	}
	return kit.AddOSImage{Name: name, Path: path, KernVer: "5"}
}

// optional returns the text or nil.
func (g generator) optional(s string) *string {
	return pick(g, []*string{nil, new(s)})
}

func (g generator) versionID() string {
	return known(g, g.inv.Versions(), func(v *inventory.ImageVersion) string { return v.ID }, "0000000000000001", "0000000000000002")
}

func (g generator) version() inventory.Command {
	id, image := g.versionID(), g.imageName()
	if v, exists := g.inv.Version(id); exists && g.between(0, 7) > 0 {
		o, _ := g.inv.OSImageByID(v.Image)
		image = o.Name
	}
	ofGroup := []inventory.GroupVersion{{Version: id}}
	if group, exists := g.inv.Group(g.groupName()); exists {
		ofGroup[0].Group = group.ID
	}
	switch g.between(0, 11) {
	case 0:
		return inventory.DeleteVersion{Version: id}
	case 1:
		return inventory.RecordHolder{Version: id, Head: g.one("h1", "h2"), Held: g.yes()}
	case 2, 3:
		return inventory.PromoteVersion{OSImage: image, Version: id}
	case 4, 5:
		return inventory.RollBack{OSImage: image, Versions: []string{id}}
	case 6:
		return inventory.RecordRollout{Promotions: ofGroup}
	case 7:
		return inventory.RecordRollout{Rollbacks: ofGroup}
	case 8:
		return inventory.RecordStatus{Statuses: []inventory.NodeStatus{{Name: g.nodeName(), Stage: "install.success", Version: id, Time: epoch, Head: "h1"}}}
	}
	c := g.publish(fmt.Sprintf("%016x", g.between(1, 5)), image, epoch.Add(time.Duration(g.between(0, 9))*time.Minute))
	if g.yes() {
		return promoting(c)
	}
	return c
}

// promoting returns a build that asks for its promotion.
func promoting(build inventory.Command) inventory.Command {
	c := build.(inventory.PublishVersion)
	c.Promote = true
	return c
}

func (generator) publish(id, image string, at time.Time) inventory.Command {
	f := inventory.Artifact{SHA256: strings.Repeat("0", 64), Size: 1, Descriptor: []byte("{}")}
	return inventory.PublishVersion{OSImage: image, Head: "h1", Version: inventory.ImageVersion{ID: id, Created: at, Root: f, Kernel: f, Initrd: f}}
}

func (g generator) bmcsetup() inventory.Command {
	name := g.setupName()
	if g.yes() {
		return kit.AddBMCSetup{Name: name, User: g.text()}
	}
	return kit.ChangeBMCSetup{Name: name, Password: g.text(), UserID: new(g.between(0, 5)), Comment: g.text()}
}

func (g generator) group() inventory.Command {
	if g.between(0, 3) == 0 {
		return kit.CloneGroup{Name: g.groupName(), To: g.one("g", "h", "k")}
	}
	return kit.AddGroup{Name: g.groupName(), OSImage: g.imageName(), Network: g.netName(), BMCSetup: g.one("", "", "x"), BMCNetwork: g.one("", "a", "b")}
}

func (g generator) changeGroup() inventory.Command {
	c := kit.ChangeGroup{Name: g.groupName(), PreScript: g.text(), Comment: g.text()}
	actions := []inventory.InterfaceAction{
		inventory.InterfaceAdd, inventory.InterfaceDelete, inventory.InterfaceSetNet, inventory.InterfaceSetNet,
		inventory.InterfaceSetNet, inventory.InterfaceDelNet, inventory.InterfaceRename, inventory.InterfaceParams,
	}
	for range g.between(0, 2) {
		c.Interfaces = append(c.Interfaces, inventory.InterfaceChange{
			Interface: g.iface(), Action: pick(g, actions), Network: g.netName(),
			NewName: g.iface(), Params: "MTU=9000", Implicit: g.yes(),
		})
	}
	switch g.between(0, 6) {
	case 0:
		c.OSImage = new(g.imageName())
	case 1:
		c.BMCSetup = new(g.one("", "x", "y"))
	case 2:
		c.Domain = new(g.one("", "a", "b"))
	case 3:
		c.TorrentIF = new(g.one("", "BOOTIF", "eth0"))
	}
	return c
}

func (g generator) mac() inventory.MAC {
	return inventory.MAC(g.one("", "52:54:00:00:00:01", "52:54:00:00:00:02"))
}

func (g generator) nodes() inventory.Command {
	c := kit.AddNodes{Group: g.groupName()}
	if g.yes() {
		c.Names = g.nodeNames()
	}
	if g.yes() {
		c.Tags = g.names("new", "gpu")
	}
	if g.between(0, 4) == 0 {
		c.MAC = g.mac()
	}
	return c
}

func (g generator) changeNodes() inventory.Command {
	c := kit.ChangeNodes{Names: g.nodeNames(), Comment: g.text(), Port: g.text()}
	switch g.between(0, 5) {
	case 0:
		c.Group = new(g.groupName())
	case 1:
		iface := g.iface()
		c.Addresses = []kit.SetAddress{{Interface: iface, Addr: g.addrOf(c.Names[0], iface), Increment: g.yes()}}
	case 2:
		c.Names, c.MAC = c.Names[:1], new(g.mac())
	case 3:
		c.Switch = new(g.one("", g.switchName()))
	case 4:
		c.Tag, c.Untag = g.names("new", "gpu"), g.names("gpu", "old")
	default:
		c.LocalBoot, c.Service = new(g.yes()), new(g.yes())
	}
	return c
}

func (g generator) switches() inventory.Command {
	names := g.switchNames()
	if g.between(0, 2) > 0 {
		c := kit.AddSwitches{Names: names, Network: g.netName(), Read: g.text()}
		if g.yes() {
			c.Addr, c.Increment = g.addrIn(c.Network), g.yes()
		}
		return c
	}
	network := g.netName()
	c := kit.ChangeSwitches{Names: names, Network: g.optional(network), RW: g.text(), Comment: g.text()}
	if g.yes() {
		c.Addr, c.Increment = new(g.addrIn(network)), true
	}
	return c
}

func (g generator) otherdevs() inventory.Command {
	if g.yes() {
		network := g.netName()
		return kit.AddOtherDevs{Names: g.devNames(), Network: network, Addr: g.addrIn(network), Increment: g.yes()}
	}
	c := kit.ChangeOtherDevs{Names: g.devNames(), Network: g.netName(), Detach: g.yes(), Comment: g.text()}
	if g.yes() {
		c.Addr, c.Increment, c.Detach = g.addrIn(c.Network), true, false
	}
	return c
}

func (g generator) rename() inventory.Command {
	object := g.one("network", "osimage", "bmcsetup", "group", "node", "switch", "otherdev", "account", "file")
	name := map[string]func() string{
		"network": g.netName, "osimage": g.imageName, "bmcsetup": g.setupName, "group": g.groupName,
		"node": g.nodeName, "switch": g.switchName, "otherdev": g.devName, "account": g.accountName, "file": g.fileName,
	}[object]
	return inventory.Rename{Object: object, Name: name(), NewName: g.one(name(), "new", "z")}
}

func (g generator) remove() inventory.Command {
	switch g.between(0, 7) {
	case 0:
		return kit.Delete("network", g.netName())
	case 1:
		return kit.Delete("osimage", g.imageName())
	case 2:
		return kit.Delete("bmcsetup", g.setupName())
	case 3:
		return kit.Delete("group", g.groupName())
	case 4:
		return kit.Delete("switch", g.switchNames()...)
	case 5:
		return kit.Delete("otherdev", g.devNames()...)
	}
	return kit.Delete("node", g.nodeNames()...)
}

// secret is the hash of the token of invite.
var secret = strings.Repeat("ab", 32)

func (generator) invite() inventory.Command {
	return inventory.CreateInvite{Invite: inventory.Invite{ID: "t", Hash: secret, Created: epoch, Expires: epoch.Add(time.Hour)}}
}

// head returns a random command of a head or about heads.
func (g generator) head() inventory.Command {
	switch g.between(0, 12) {
	case 12:
		c := inventory.RecordTests{Results: []inventory.TestResult{{Version: "unpublished", Group: g.one("a", "b"), Time: epoch}}}
		for v := range g.inv.Versions() {
			c.Image = v.Image
			c.Results[0].Version = g.one(v.ID, "unpublished")
		}
		return c
	case 11:
		trials := []inventory.Trial{{Settings: "s", Canaries: []inventory.Canary{{Node: 1, Failure: inventory.Failure{Reason: "r", At: epoch}}}}}
		c := inventory.RecordRollout{Proofs: []inventory.Proof{{Version: g.one("a", "b"), Revision: uint64(g.between(0, 1)), Trials: trials[:g.between(0, 1)]}}}
		if n, ok := g.inv.Node(g.nodeNames()[0]); ok {
			c.Attempts = []inventory.Attempt{{Node: n.ID, Open: true, Seen: epoch}}
		}
		return c
	case 10:
		cancel := g.yes()
		return inventory.ReinstallNodes{Nodes: g.nodeNames(), Cancel: cancel, Wipe: !cancel && g.yes()}
	case 0:
		return g.invite()
	case 1, 2:
		return inventory.AdmitHead{Invite: "t", Secret: secret, Head: inventory.Head{Name: "h2", Key: fmt.Sprint("k", g.between(0, 9999)), Address: g.addr()}}
	case 3:
		if g.yes() {
			return inventory.ReleaseAddresses{Addresses: []netip.Addr{g.addr()}, Unplugged: []netip.Addr{g.addr()}}
		}
		return inventory.RemoveHead{Name: g.one("h1", "h2")}
	case 4:
		return inventory.AssignDuties{DHCP: map[string]string{g.netName(): g.one("", "h1", "h2"), g.netName(): "h1"}}
	case 5:
		return inventory.RecordStatus{
			Statuses: []inventory.NodeStatus{{Name: g.nodeNames()[0], Stage: "install.success", Time: epoch, Head: "h1"}},
			Hardware: []inventory.HardwareRecord{{Node: inventory.ID(g.between(1, 40)), Since: epoch}},
		}
	case 6:
		if n, ok := g.inv.Node(g.nodeNames()[0]); ok && g.between(0, 1) == 0 {
			changes := inventory.BMCChanges{Revision: g.between(1, 2), Rotation: g.between(0, 1), Next: inventory.BMCLogin{User: "ladmin", Password: g.one("a", "c")}}
			return inventory.RecordBMCSetup{Node: n.ID, Login: inventory.BMCLogin{User: "root", Password: "calvin"}, Changes: changes}
		}
		return inventory.RecordBMCs{Logins: map[string]inventory.BMCLogin{g.nodeNames()[0]: {User: "ladmin", Password: g.one("a", "b")}}}
	case 7:
		state := inventory.RedfishState{Certificate: strings.Repeat(g.one("a", "b"), 64), Refused: []inventory.RefusedLogin{{Login: "l", Count: 1, At: epoch}}}
		if n, ok := g.inv.Node(g.nodeNames()[0]); ok {
			state.Node = n.ID
		}
		return inventory.RecordRedfish{States: []inventory.RedfishState{state}}
	case 8:
		return inventory.AcceptCertificates{Certificates: map[string]string{g.nodeNames()[0]: strings.Repeat("c", 64)}}
	}
	return inventory.UpdateHead{Name: g.one("h1", "h2"), Address: addr("10.30.255.254"), Addresses: []netip.Prefix{prefix("10.30.255.254/16"), netip.PrefixFrom(g.addr(), 24)}}
}

func (g generator) lease() inventory.Command {
	mac := inventory.MAC(g.one("52:54:00:00:00:01", "52:54:00:00:00:07", "52:54:00:00:00:08"))
	network := g.netName()
	for n := range g.inv.Networks() {
		if !n.Range.IsZero() {
			network = n.Name
		}
	}
	return inventory.LeaseAddress{Network: network, MAC: mac, TTL: time.Minute}
}

func (g generator) cluster() inventory.Command {
	switch g.between(0, 9) {
	case 0:
		return inventory.DeleteCluster{Force: g.yes()}
	case 1:
		return g.setUp()
	case 2, 3:
		return kit.ChangeCluster{FrontendAddress: new(g.addr())}
	}
	return kit.ChangeCluster{Comment: g.text(), NodePrefix: g.optional("n"), TrackerInterval: new(g.between(1, 9)), NamedZoneDir: g.text()}
}

// setUp returns the command with the fields that "luna cluster init" always sets.
func (g generator) setUp() inventory.Command {
	settings := kit.Settings("10.30.255.254")
	settings.Comment = g.text()
	return inventory.SetUpCluster{Cluster: inventory.Cluster{ClusterSettings: settings}}
}

// part returns a document with a random selection of the objects.
func (g generator) part(d inventory.Document) inventory.Document {
	return inventory.Document{
		Luna: inventory.DocumentVersion, Networks: some(g, d.Networks), OSImages: some(g, d.OSImages), BMCSetups: some(g, d.BMCSetups),
		Groups: some(g, d.Groups), Switches: some(g, d.Switches), OtherDevs: some(g, d.OtherDevs), Nodes: some(g, d.Nodes),
		Accounts: some(g, d.Accounts), Files: some(g, d.Files),
	}
}

func some[D any](g generator, all map[string]D) map[string]D {
	m := map[string]D{}
	for _, name := range sorted(all) {
		if g.yes() {
			m[name] = all[name]
		}
	}
	return m
}

// fields returns a patch with a random selection of the fields.
func fields[T any](g generator, all ...any) inventory.Patch[T] {
	var p inventory.Patch[T]
	for i := 0; i < len(all); i += 2 {
		if g.yes() {
			kit.SetFields(&p, all[i:i+2]...)
		}
	}
	return p
}

// document returns a random document with the same names as the commands.
func (g generator) document() inventory.Document {
	d := kit.Document(`{"networks": {}, "osimages": {}, "bmcsetups": {}, "groups": {}, "switches": {}, "otherdevs": {}, "nodes": {}}`)
	count := func() int { return g.between(0, 2) }
	for range count() {
		name := g.netName()
		n := fields[inventory.NetworkSettings](g, "network", g.prefix(), "comment", g.text())
		switch g.between(0, 5) {
		case 0:
			kit.SetFields(&n, "ns_ip", g.addrIn(name))
		case 1:
			kit.SetFields(&n, "reservedips", []netip.Addr{g.addrIn(name)})
		case 2:
			kit.SetFields(&n, "dhcp_range", g.pool())
		case 3:
			kit.SetFields(&n, "dhcp_range", nil)
		case 4:
			kit.SetFields(&n, g.one("reservedips+", "reservedips-"), []netip.Addr{g.addrIn(name)})
		}
		d.Networks[name] = n
	}
	for range count() {
		d.OSImages[g.imageName()] = fields[inventory.OSImageSettings](g, "path", g.one("/i", "/j", "/k"), "comment", g.text(), "kernopts+", "quiet")
	}
	if g.yes() {
		d.BMCSetups[g.setupName()] = fields[inventory.BMCSettings](g, "user", "root", "password", g.one("secret", inventory.Masked))
	}
	for range count() {
		d.Groups[g.groupName()] = g.groupSpec()
	}
	if g.yes() {
		network := g.netName()
		d.Switches[g.switchName()] = fields[inventory.SwitchSpec](g, "network", network, "ip", g.addrIn(network), "comment", g.text())
	}
	if g.yes() {
		network := g.netName()
		d.OtherDevs[g.devName()] = fields[inventory.OtherDevSpec](g, "connected", map[string]any{network: pick(g, []any{nil, g.addrIn(network)})})
	}
	for range count() {
		name := g.nodeName()
		d.Nodes[name] = g.nodeSpec(name)
	}
	return d
}

// contents returns a command that adds, changes or deletes files and accounts.
func (g generator) contents() inventory.Command {
	if g.between(0, 2) == 0 {
		return g.netboot()
	}
	d := kit.Document(`{"accounts": {}, "files": {}}`)
	if g.yes() {
		d.Accounts[g.accountName()] = fields[inventory.AccountSettings](g, "uid", g.between(1, 4), "members+", []string{g.accountName()}, "password", "$6$x")
	}
	for range g.between(1, 2) {
		d.Files[g.fileName()] = fields[inventory.FileSettings](g, "content", g.one("x", "base64:AP8="), "secret", g.yes(), "mode", "0600")
	}
	return inventory.Apply{Document: d, Mode: pick(g, []inventory.Mode{"", "", "", inventory.ModeAbsent})}
}

func (g generator) accountName() string { return g.one("ann", "bob", "eve") }

func (g generator) fileName() string {
	return known(g, g.inv.Files(), func(o *inventory.File) string { return o.Name }, "/a", "@t:/a", "%"+g.groupName()+":/a", g.nodeName()+":/a")
}

func (g generator) groupSpec() inventory.Patch[inventory.GroupSpec] {
	interfaces := map[string]*inventory.Patch[inventory.InterfaceSpec]{}
	for range g.between(0, 2) {
		i := fields[inventory.InterfaceSpec](g, "4", g.one("", "a", "b", "c"), "6", g.one("", "", "six"), "mtu", 9000*g.between(0, 1))
		switch g.between(0, 9) {
		case 0:
			interfaces[g.iface()] = nil
			continue
		case 1:
			kit.SetFields(&i, "name", g.iface())
		case 2:
			kit.SetFields(&i, "network", g.netName())
		}
		interfaces[g.iface()] = &i
	}
	return fields[inventory.GroupSpec](g, "osimage", g.imageName(), "bmcsetup", "x", "domain", "a", "interfaces", interfaces, "prescript", g.text())
}

func (g generator) nodeSpec(name string) inventory.Patch[inventory.NodeSpec] {
	n := fields[inventory.NodeSpec](g, "group", g.groupName(), "mac", g.mac(), "switch", "s1", "port", g.text(), "localboot", g.yes(),
		"tags", g.names("new", "gpu"), "tags-", g.names("gpu", "old"))
	if isChosen := g.yes(); isChosen && g.yes() { // in a quarter of the cases
		kit.SetFields(&n, g.one("other_macs", "other_macs+", "other_macs-"), []string{g.one("52:54:00:00:00:02", "52:54:00:00:00:07")})
	}
	if g.yes() {
		iface := g.iface()
		a := g.addrOf(name, iface)
		of := inventory.Addresses{V4: a}
		if a.Is6() {
			of = inventory.Addresses{V6: a}
		}
		kit.SetFields(&n, "interfaces", map[string]inventory.Addresses{iface: of})
	}
	return n
}
