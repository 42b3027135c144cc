package boot

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/clustervision/luna/internal/golden"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
)

const (
	macOne   = inventory.MAC("52:54:00:00:00:01")
	macTwo   = inventory.MAC("52:54:00:00:00:02")
	macNew   = inventory.MAC("52:54:00:00:00:99") // of no node; has a lease
	macSix   = inventory.MAC("52:54:00:00:00:06")
	versionA = "0123456789abcdef"
	versionB = "fedcba9876543210"
)

var secrets = inventory.Secrets{BootKey: []byte("0123456789abcdef0123456789abcdef")}

// testTicket has the length of a real ticket.
const testTicket = "TICKET-TICKET-TICKET-TICKET-TICK"

func hash(digit string) string { return strings.Repeat(digit, 64) }

// fixture returns a cluster of three heads with two networks. node001 has a static address, node002 boots from its
// disk, node003 has no MAC address, the image of node004 is not built, the image of node005 is on too few heads, and
// node006 has only an IPv6 address.
func fixture() *inventory.Inventory {
	tx := inventory.Empty().Begin()
	for _, o := range fixtureObjects() {
		if g, ok := o.(*inventory.Group); ok { // for the tests that enter the newest format
			g.Promoted = map[inventory.ID]inventory.Promotions{20: {{Version: versionA}}, 22: {{Version: versionB}}}[g.OSImage]
		}
		tx.Put(o)
	}
	return tx.Commit(1)
}

func fixtureObjects() []any {
	addr, prefix := netip.MustParseAddr, netip.MustParsePrefix
	artifact := func(digit string) inventory.Artifact {
		return inventory.Artifact{SHA256: hash(digit), Size: 1000, Descriptor: json.RawMessage(`{"piece":1}`)}
	}
	created := time.Date(2026, 9, 1, 12, 0, 0, 0, time.UTC)
	version := func(id string, image inventory.ID, holders ...inventory.ID) *inventory.ImageVersion {
		return &inventory.ImageVersion{
			ID: id, Image: image, Created: created, KernVer: "6.1.0-1-amd64", UnpackedSize: 5000,
			Root: artifact("a"), Kernel: artifact("b"), Initrd: artifact("c"), Holders: holders, Ready: len(holders) > 1, TokenInInitrd: true,
			Compression: inventory.CompressionZstd,
		}
	}
	head := func(id inventory.ID, name string, a4, a6 string) *inventory.Head {
		return &inventory.Head{
			ID: id, Name: name, Address: addr(a4), HTTPPort: 7050,
			Addresses: []netip.Prefix{prefix(a4 + "/16"), prefix(a6 + "/64")},
		}
	}
	group := func(id, image inventory.ID, name string) *inventory.Group {
		return &inventory.Group{
			ID: id, Name: name, OSImage: image, Domain: 10,
			Interfaces: []inventory.Interface{
				{ID: 1, Name: "BMC", Network4: 11},
				{ID: 2, Name: inventory.BootIF, Network4: 10},
				{ID: 3, Name: "ib0", Network4: 11, Params: "MTU=2044\nCONNECTED_MODE=yes\n"},
			},
			PreScript: new(""), PartScript: new("mount -t tmpfs tmpfs /sysroot\n"), PostScript: new("echo 'root:secret' | chpasswd -R /sysroot\n"),
		}
	}
	node := func(id, group inventory.ID, name string, mac inventory.MAC, last byte) *inventory.Node {
		return &inventory.Node{
			ID: id, Name: name, Group: group, MAC: mac,
			Interfaces: map[inventory.ID]inventory.Addresses{
				1: {V4: netip.AddrFrom4([4]byte{10, 31, 1, last})},
				2: {V4: netip.AddrFrom4([4]byte{10, 30, 0, last})},
				3: {V4: netip.AddrFrom4([4]byte{10, 31, 0, last})},
			},
		}
	}
	objects := []any{
		&inventory.Cluster{FrontendAddress: addr("10.30.255.254"), FrontendPort: 7050, Replicas: 2, Secrets: secrets},
		&inventory.Network{ID: 10, Name: "cluster", Prefix: prefix("10.30.0.0/16"), Gateway: new(addr("10.30.255.254")), NSIP: addr("10.30.0.250"), Range: inventory.AddrRanges{{Start: addr("10.30.128.1"), End: addr("10.30.128.254")}}},
		&inventory.Network{ID: 11, Name: "ipmi", Prefix: prefix("10.31.0.0/16"), NSIP: addr("10.31.255.254")},
		&inventory.Network{ID: 12, Name: "six", Prefix: prefix("fd00:30::/64"), NSIP: addr("fd00:30::250")},
		&inventory.OSImage{ID: 20, Name: "compute", KernVer: "6.1.0-1-amd64", KernOpts: "console=ttyS0,115200  quiet"},
		&inventory.OSImage{ID: 21, Name: "raw", KernVer: "6.1.0-1-amd64"},
		&inventory.OSImage{ID: 22, Name: "young", KernVer: "6.1.0-1-amd64"},
		version(versionA, 20, 31, 33),
		version(versionB, 22, 31),
		head(31, "h1", "10.30.0.251", "fd00:30::251"),
		head(32, "h2", "10.30.0.252", "fd00:30::252"),
		head(33, "h3", "10.30.0.253", "fd00:30::253"),
		group(40, 20, "compute"), group(41, 21, "raw"), group(42, 22, "young"),
		&inventory.Group{ID: 43, Name: "sixes", OSImage: 20, Interfaces: []inventory.Interface{{ID: 2, Name: inventory.BootIF, Network6: 12}}},
		node(51, 40, "node001", macOne, 1),
		node(52, 40, "node002", macTwo, 2),
		node(53, 40, "node003", "", 3),
		node(54, 41, "node004", "52:54:00:00:00:04", 4),
		node(55, 42, "node005", "52:54:00:00:00:05", 5),
		&inventory.Node{ID: 56, Name: "node006", Group: 43, MAC: macSix, Interfaces: map[inventory.ID]inventory.Addresses{2: {V6: addr("fd00:30::6")}}},
		&inventory.Lease{Network: 10, MAC: "52:54:00:00:00:99", Addr: addr("10.30.128.1"), Expires: created.Add(time.Hour)},
	}
	for _, o := range objects {
		n, ok := o.(*inventory.Node)
		if !ok {
			continue
		}
		n.LocalBoot = n.Name == "node002"
		for iface, a := range n.Interfaces {
			for _, ip := range []netip.Addr{a.V4, a.V6} {
				if ip.IsValid() {
					objects = append(objects, &inventory.Owner{Addr: ip, Type: "node", ID: n.ID, Iface: iface})
				}
			}
		}
	}
	return objects
}

func mustNode(t *testing.T, inv *inventory.Inventory, name string) *inventory.Node {
	t.Helper()
	n, ok := inv.Node(name)
	if !ok {
		t.Fatalf("the fixture has no node %s", name)
	}
	return n
}

func TestScripts(t *testing.T) {
	inv := fixture()
	site := Site{Inventory: inv}
	first := site.FirstScript(macOne, testTicket)
	golden.Check(t, "testdata/first.ipxe", []byte(first))
	if len(first) >= 512 {
		t.Errorf("the first script of a site with three heads is %d bytes long: it should be one packet", len(first))
	}
	golden.Check(t, "testdata/menu.ipxe", []byte(site.Menu("", "", false)))
	golden.Check(t, "testdata/menu-known.ipxe", []byte(site.Menu(macOne, testTicket, false)))
	golden.Check(t, "testdata/menu-unknown.ipxe", []byte(site.Menu("52:54:00:00:00:99", testTicket, false)))
	golden.Check(t, "testdata/menu-list.ipxe", []byte(site.Menu(macOne, testTicket, true)))
	for n := range inv.Nodes() {
		golden.Check(t, "testdata/"+n.Name+".ipxe", []byte(site.BootScript(n, testTicket)))
	}
	golden.Check(t, "testdata/menu-no-ticket.ipxe", []byte(site.Menu(macOne, "", false)))
	golden.Check(t, "testdata/other-nic.ipxe", []byte(site.OtherNICScript(mustNode(t, inv, "node001"), testTicket)))
	for _, name := range []string{"node001", "node002"} {
		config, err := site.Syslinux(mustNode(t, inv, name), testTicket)
		if err != nil {
			t.Fatal(err)
		}
		golden.Check(t, "testdata/"+name+".syslinux", []byte(config))
	}
	if _, err := site.Syslinux(mustNode(t, inv, "node004"), ""); err == nil {
		t.Error("a pxelinux configuration without a packed osimage")
	}
}

// TestPromptAfterFailure verifies that a user has time to open the menu only after an unfinished boot.
func TestPromptAfterFailure(t *testing.T) {
	for timeout, statuses := range map[string][]inventory.Status{
		"200":  {{Stage: plan.StageSuccess}, {Stage: inventory.StageRequest, Message: inventory.MessageLocalBoot}},
		"1500": {{Stage: inventory.StageRequest}, {Stage: plan.StageDownload}, {Stage: plan.StagePostScript, Failed: true, Message: "exit status 1"}},
	} {
		for _, status := range statuses {
			tx := fixture().Begin()
			status.Node = mustNode(t, &tx.Inventory, "node001").ID
			tx.Put(&status)
			if menu := (Site{Inventory: tx.Commit(2)}).Menu(macOne, testTicket, false); !strings.Contains(menu, "--timeout "+timeout+" Luna") {
				t.Errorf("after %+v, the prompt has not the timeout %s", status, timeout)
			}
		}
	}
}

// TestWithheldAddress checks that a new machine of a node gets the address neither from DHCP nor from the boot script
// while another head may still give the address to the old machine (promise 5 of the design).
func TestWithheldAddress(t *testing.T) {
	tx := fixture().Begin()
	tx.Enter(2, clock)
	old, _ := tx.Node("node001")
	moved := *old
	moved.MAC = "52:54:00:00:00:77"
	tx.Put(&moved)
	tx.Retire(2)
	tx.Pass(0, true)
	inv := tx.Commit(2)
	n := mustNode(t, inv, "node001")
	site := Site{Inventory: inv}
	if script := site.BootScript(n, testTicket); strings.Contains(script, "luna.ip=") || !strings.Contains(script, "10.30.0.1 was the address of 52:54:00:00:00:01 until lately") {
		t.Errorf("its script:\n%s", script)
	}
	if config, err := site.Syslinux(n, testTicket); err == nil {
		t.Errorf("its pxelinux configuration:\n%s", config)
	}
	if p, err := site.Plan(n, ""); err == nil {
		t.Errorf("its plan: %+v", p)
	}
	tx = inv.Begin()
	tx.Release(2)
	site.Inventory = tx.Commit(3)
	if script := site.BootScript(n, testTicket); !strings.Contains(script, "luna.ip=10.30.0.1/16") {
		t.Errorf("its script, when all heads know:\n%s", script)
	}
	if _, err := site.Plan(n, ""); err != nil {
		t.Errorf("its plan, when all heads know: %v", err)
	}
}

// TestPlanOfRunningKernel checks that a node installs the image version of its kernel as long as the osimage has the
// version.
func TestPlanOfRunningKernel(t *testing.T) {
	tx := fixture().Begin()
	old, _ := tx.Version(versionA)
	newer := *old
	newer.ID, newer.Created, newer.KernVer = "aaaaaaaaaaaaaaaa", old.Created.Add(time.Hour), "6.2"
	tx.Put(&newer)
	inv := tx.Commit(2)
	for asked, want := range map[string]string{"": newer.ID, versionA: versionA, newer.ID: newer.ID, versionB: newer.ID, "0000000000000000": newer.ID} {
		p, err := Site{Inventory: inv}.Plan(mustNode(t, inv, "node001"), asked)
		if err != nil || p.ImageVersion != want || p.KernVer == "" {
			t.Errorf("asked for %q: got version %s (%v), want %s", asked, p.ImageVersion, err, want)
		}
	}
}

// TestHeadsOfAnIPv6Node checks that the kernel gets addresses of heads on the node's network, even if iPXE used a
// different network.
func TestHeadsOfAnIPv6Node(t *testing.T) {
	inv := fixture()
	script := Site{Inventory: inv, At: netip.MustParsePrefix("10.30.0.0/16")}.BootScript(mustNode(t, inv, "node006"), testTicket)
	_, heads, _ := strings.Cut(script, "luna.heads=")
	heads, _, _ = strings.Cut(heads, " ")
	for h := range strings.SplitSeq(heads, ",") {
		if !strings.HasPrefix(h, "[fd00:30::") {
			t.Errorf("a kernel with only an IPv6 address gets the head %q", h)
		}
	}
}

func TestPlan(t *testing.T) {
	inv := fixture()
	site := Site{Inventory: inv}
	for _, name := range []string{"node001", "node003", "node006"} {
		p, err := site.Plan(mustNode(t, inv, name), "")
		if err != nil {
			t.Fatal(err)
		}
		for i := range p.Identity.HostKeys { // golden files hold no private keys
			p.Identity.HostKeys[i].Private = "private"
		}
		b, err := json.MarshalIndent(p, "", "  ")
		if err != nil {
			t.Fatal(err)
		}
		golden.Check(t, "testdata/"+name+".plan.json", append(b, '\n'))
		if name == "node001" {
			for _, d := range []Detail{Masked, Scripts, Full} {
				golden.Check(t, "testdata/"+fmt.Sprintf("%s.install%d.sh", name, d), []byte(InstallScript(p, d)))
			}
		}
	}
	for name, want := range map[string]string{
		"node004": "osimage 'raw' is not built: luna osimage build raw",
		"node005": "osimage 'young' is built and cannot be booted yet: 1 of 2 heads have fetched it",
	} {
		if _, err := site.Plan(mustNode(t, inv, name), ""); err == nil || err.Error() != want {
			t.Errorf("%s: got error %v, want %s", name, err, want)
		}
	}
}

// TestPlanOfABond checks that the boot interface keeps the address of the node as a member of a bond, and that the plan
// names the parent and the ID of a VLAN.
func TestPlanOfABond(t *testing.T) {
	tx := fixture().Begin()
	old, _ := tx.Group("compute")
	g := *old
	g.Interfaces = append(slices.Clone(old.Interfaces),
		inventory.Interface{ID: 4, Name: "bond0", Members: []string{inventory.BootIF}, Options: "mode=1", MTU: 9000},
		inventory.Interface{ID: 5, Name: "bond0.100", Routes: []string{"10.50.0.0/16=10.31.0.9"}})
	tx.Put(&g)
	inv := tx.Commit(2)
	p, err := Site{Inventory: inv}.Plan(mustNode(t, inv, "node001"), "")
	if err != nil {
		t.Fatal(err)
	}
	if boot := p.Interfaces[0]; boot.Name != inventory.BootIF || len(boot.Addresses) != 1 || !boot.Gateway.IsValid() {
		t.Errorf("the boot interface is %+v", boot)
	}
	want := []plan.Interface{
		{Name: "bond0", Addresses: []netip.Prefix{}, Type: "bond", Members: []string{"BOOTIF"}, Options: "mode=1", MTU: 9000},
		{Name: "bond0.100", Addresses: []netip.Prefix{}, Type: "vlan", Parent: "bond0", VLAN: 100, Routes: []string{"10.50.0.0/16=10.31.0.9"}},
	}
	if diff := cmp.Diff(want, p.Interfaces[2:], cmp.Comparer(func(a, b netip.Addr) bool { return a == b })); diff != "" {
		t.Errorf("the plan has other interfaces (-want +got):\n%s", diff)
	}
}

// TestNetworkConfig verifies that the settings of a network never depend on a single head, and that machines get their
// name servers in different orders.
func TestNetworkConfig(t *testing.T) {
	tx := fixture().Begin()
	old, _ := tx.Cluster()
	c := *old
	c.DNS = true
	tx.Put(&c)
	inv := tx.Commit(2)
	network := func(name string) *inventory.Network {
		n, _ := inv.Network(name)
		return n
	}
	site := Site{Inventory: inv, Live: func(head string) bool { return head != "h2" }}
	got := site.NetworkConfig(network("cluster"), macOne)
	if len(got.DNS) != 3 || got.DNS[2] != netip.MustParseAddr("10.30.0.252") {
		t.Errorf("name servers %v: want the live heads first, and then h2", got.DNS)
	}
	if got.Gateway != netip.MustParseAddr("10.30.255.254") || !slices.Equal(got.Search, []string{"cluster"}) || got.MTU != 0 {
		t.Errorf("settings %+v", got)
	}
	first := map[netip.Addr]bool{}
	for i := range 50 {
		first[site.NetworkConfig(network("cluster"), inventory.MAC(fmt.Sprintf("52:54:00:00:01:%02x", i))).DNS[0]] = true
	}
	if len(first) != 2 {
		t.Errorf("50 machines have the first name servers %v: want both live heads", first)
	}
	if got := site.NetworkConfig(network("ipmi"), macOne); len(got.DNS) != 0 || got.Gateway.IsValid() {
		t.Errorf("a network without heads and without a router has the settings %+v", got)
	}

	server := netip.MustParseAddr("192.0.2.53")
	n := *network("cluster")
	n.DNS, n.Search, n.MTU = []netip.Addr{server}, "a.example b.example", new(9000)
	if got := site.NetworkConfig(&n, macOne); !slices.Equal(got.DNS, []netip.Addr{server}) || len(got.Search) != 2 || got.MTU != 9000 {
		t.Errorf("explicit settings become %+v", got)
	}
}

// TestDefaultRoute verifies that a node has one default route of each address family: through the boot interface, or else
// through the first interface whose network has a gateway.
func TestDefaultRoute(t *testing.T) {
	for _, test := range []struct{ cluster, ipmi, six, want string }{
		{"10.30.255.254", "10.31.0.254", "", "BOOTIF 10.30.255.254"},
		{"10.30.255.254", "10.31.0.254", "fd00:30::254", "BOOTIF 10.30.255.254, BOOTIF fd00:30::254"},
		{"", "10.31.0.254", "fd00:30::254", "BOOTIF fd00:30::254, ib0 10.31.0.254"},
		{"10.30.0.1", "10.31.0.254", "fd00:30::1", "ib0 10.31.0.254"}, // the node is the router
		{"", "", "", ""},
	} {
		tx := fixture().Begin()
		group, _ := tx.Group("compute")
		g := *group
		g.Interfaces = slices.Clone(group.Interfaces)
		g.Interfaces[1].Network6 = 12
		tx.Put(&g)
		old, _ := tx.Node("node001")
		n := *old
		n.Interfaces = maps.Clone(old.Interfaces)
		n.Interfaces[2] = inventory.Addresses{V4: old.Interfaces[2].V4, V6: netip.MustParseAddr("fd00:30::1")}
		tx.Put(&n)
		for name, gateway := range map[string]string{"cluster": test.cluster, "ipmi": test.ipmi, "six": test.six} {
			old, _ := tx.Network(name)
			n := *old
			if n.Gateway = nil; gateway != "" {
				n.Gateway = new(netip.MustParseAddr(gateway))
			}
			tx.Put(&n)
		}
		inv := tx.Commit(2)
		p, err := Site{Inventory: inv}.Plan(mustNode(t, inv, "node001"), "")
		if err != nil {
			t.Fatal(err)
		}
		var routed []string
		for _, i := range p.Interfaces {
			for _, gateway := range []netip.Addr{i.Gateway, i.Gateway6} {
				if gateway.IsValid() {
					routed = append(routed, i.Name+" "+gateway.String())
				}
			}
		}
		if got := strings.Join(routed, ", "); got != test.want {
			t.Errorf("%+v: default routes %s", test, got)
		}
	}
}

// TestUnreachableHeads verifies that a node does not boot into a network without a path to a head.
func TestUnreachableHeads(t *testing.T) {
	tx := fixture().Begin()
	g, _ := tx.Group("compute")
	moved := *g
	moved.Interfaces = []inventory.Interface{{ID: 3, Name: inventory.BootIF, Network4: 11}}
	tx.Put(&moved)
	inv := tx.Commit(2)
	const why = "network 'ipmi', in which no head has an address, and which has no gateway"
	if script := (Site{Inventory: inv}).BootScript(mustNode(t, inv, "node001"), testTicket); !strings.Contains(script, why) {
		t.Errorf("the boot script does not have the reason:\n%s", script)
	}
	tx = inv.Begin()
	old, _ := tx.Network("ipmi")
	n := *old
	n.Gateway = new(netip.MustParseAddr("10.31.0.254"))
	tx.Put(&n)
	inv = tx.Commit(3)
	if script := (Site{Inventory: inv}).BootScript(mustNode(t, inv, "node001"), testTicket); !strings.Contains(script, "luna.gateway=10.31.0.254") {
		t.Errorf("the boot script does not have the gateway:\n%s", script)
	}
}

// A kernel command line that the kernel would cut off is an error.
func TestLongKernelOptions(t *testing.T) {
	tx := fixture().Begin()
	tx.Put(&inventory.OSImage{ID: 20, Name: "compute", KernOpts: strings.Repeat("x", maxCmdline)})
	inv := tx.Commit(2)
	script := Site{Inventory: inv}.BootScript(mustNode(t, inv, "node001"), testTicket)
	if strings.Contains(script, "imgargs kernel ") || !strings.Contains(script, "shorten the kernel options") {
		t.Errorf("the boot script:\n%s", script)
	}
}

// A node asks all live heads. Heads on its network and heads with the image come first.
func TestHeadsOfANode(t *testing.T) {
	tx := fixture().Begin()
	tx.Put(&inventory.Head{ID: 34, Name: "far", Address: netip.MustParseAddr("192.0.2.1"), HTTPPort: 7050})
	inv := tx.Commit(2)
	v, _ := inv.Version(versionA)
	at := netip.MustParsePrefix("10.30.0.0/16")
	got, _ := Site{Inventory: inv}.heads(macOne, at, v)
	if len(got) != 4 || got[2] != "10.30.0.252:7050" || got[3] != "192.0.2.1:7050" {
		t.Errorf("got %v: want h1 and h3, which hold the image, then h2, then the head behind a router", got)
	}
	alive := func(name string) bool { return name == "h2" }
	live, all := Site{Inventory: inv, Live: alive}.heads(macOne, at, v)
	if len(live) != 1 || live[0] != "10.30.0.252:7050" {
		t.Errorf("got %v: want only the live head", live)
	}
	if len(all) != 4 || all[0] != "10.30.0.252:7050" || all[3] != "192.0.2.1:7050" {
		t.Errorf("got %v: want the live head first, then the others", all)
	}
	none := func(string) bool { return false }
	if got, _ := (Site{Inventory: inv, Live: none}).heads(macOne, at, nil); len(got) != 4 {
		t.Errorf("got %v: want all heads if none seems alive", got)
	}
	if got, _ := (Site{Inventory: inv}).heads(macOne, netip.MustParsePrefix("fd00:30::/64"), nil); !strings.HasPrefix(got[0], "[fd00:30::25") {
		t.Errorf("got %v: want addresses on the network of the request", got)
	}
}

// TestPlanOfTheBMC checks that each node gets its own BMC password, unless the bmcsetup has a fixed password.
func TestPlanOfTheBMC(t *testing.T) {
	inv := fixture()
	passwords := func(fixed string) (list []string) {
		tx := inv.Begin()
		g, _ := tx.Group("compute")
		with := *g
		with.BMCSetup = 60
		tx.Put(&with)
		tx.Put(&inventory.BMCSetup{ID: 60, Name: "base", User: "ladmin", Password: fixed, UserID: 3, NetChannel: 1, MgmtChannel: 1})
		for _, name := range []string{"node001", "node003"} {
			n := *mustNode(t, &tx.Inventory, name)
			n.SetupBMC = true
			tx.Put(&n)
		}
		inv = tx.Commit(2)
		for _, name := range []string{"node001", "node003"} {
			p, err := Site{Inventory: inv}.Plan(mustNode(t, inv, name), "")
			if err != nil {
				t.Fatal(err)
			}
			list = append(list, p.BMC.Password)
		}
		return list
	}
	if p := passwords(""); p[0] == p[1] || len(p[0]) != 16 || len(p[1]) != 16 {
		t.Errorf("two nodes get the passwords %q", p)
	}
	if p := passwords("fixed"); p[0] != "fixed" || p[1] != "fixed" {
		t.Errorf("a fixed password becomes %q", p)
	}
}
