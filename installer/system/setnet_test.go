package system

import (
	"flag"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/clustervision/luna/installer/network"
	"github.com/clustervision/luna/installer/nodetest"
	"github.com/clustervision/luna/installer/tree"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/plan/netconf"
)

var update = flag.Bool("update", false, "write the golden files anew")

// netPlan has each kind of interface: the boot interface, an interface with IPv4, IPv6 and parameters, an
// interface with parameters only, an InfiniBand port and the BMC. The format of the parameters depends on the
// network manager.
func netPlan(params string) plan.Plan {
	p := goodPlan()
	p.Interfaces = []plan.Interface{
		{
			Name: "BOOTIF", MAC: "52:54:00:00:00:01", Addresses: []netip.Prefix{netip.MustParsePrefix("10.141.0.1/16")},
			Gateway: netip.MustParseAddr("10.141.255.254"), Search: []string{"cluster"},
			DNS: []netip.Addr{netip.MustParseAddr("10.141.255.254"), netip.MustParseAddr("10.141.255.253")},
		},
		{
			Name: "eth1", Search: []string{"storage"}, Params: params,
			Addresses: []netip.Prefix{
				netip.MustParsePrefix("10.142.0.1/24"), netip.MustParsePrefix("10.143.0.1/24"),
				netip.MustParsePrefix("fd00:142::1/64"), netip.MustParsePrefix("fd00:143::1/64"),
			},
			DNS: []netip.Addr{netip.MustParseAddr("fd00:142::fffe")}, Gateway6: netip.MustParseAddr("fd00:142::fffe"),
		},
		{Name: "eth2", Params: "# only here for this line"},
		{Name: "ib0", Addresses: []netip.Prefix{netip.MustParsePrefix("10.149.0.1/16")}},
		{Name: "BMC", Addresses: []netip.Prefix{netip.MustParsePrefix("10.148.0.1/16")}},
	}
	return p
}

// linkedPlan has a bond with the boot interface and a VLAN, a bridge with a VLAN of a network card that has no entry, and
// a partition of InfiniBand. The bond has its own settings, and the addresses and both gateways of the boot interface.
func linkedPlan(params string) plan.Plan {
	p := netPlan("")
	bootIF, ib := p.Interfaces[0], p.Interfaces[3]
	bootIF.MTU, bootIF.Search = 9000, []string{"cluster", "example.org"}
	bootIF.Addresses = append(bootIF.Addresses, netip.MustParsePrefix("fd00:141::1/64"))
	bootIF.Gateway6 = netip.MustParseAddr("fd00:141::fffe")
	address := func(s string) []netip.Prefix { return []netip.Prefix{netip.MustParsePrefix(s)} }
	p.Interfaces = []plan.Interface{
		bootIF,
		{Name: "bond0", Type: "bond", Members: []string{"BOOTIF", "eth1"}, Options: "mode=4 miimon=50 lacp_rate=1 xmit_hash_policy=1", Routes: []string{"10.50.0.0/16=10.141.0.9"}, Params: params},
		{Name: "bond0.100", Type: "vlan", Parent: "bond0", VLAN: 100, Addresses: address("10.144.0.1/16"), MTU: 1500, Routes: []string{"fd00:50::/64=fd00:144::9"}},
		{Name: "br0", Type: "bridge", Members: []string{"eth2.7"}, Addresses: address("fd00:145::1/64")},
		{Name: "eth1"},
		{Name: "eth2.7", Type: "vlan", Parent: "eth2", VLAN: 7},
		{Name: "ib0", Type: "infiniband", Addresses: ib.Addresses},
		{Name: "ib0.80a1", Type: "infiniband", Parent: "ib0", VLAN: 0x80a1, Addresses: address("10.150.0.1/16")},
	}
	return p
}

// withoutPartition returns the plan without the partition of InfiniBand.
func withoutPartition(p plan.Plan) plan.Plan {
	p.Interfaces = slices.DeleteFunc(p.Interfaces, func(i plan.Interface) bool { return i.Name == "ib0.80a1" })
	return p
}

// dhcpPlan has a boot interface without an address and without a MAC.
func dhcpPlan() plan.Plan {
	p := goodPlan()
	p.Interfaces = []plan.Interface{{Name: "BOOTIF"}}
	return p
}

const (
	ifcfgParams     = "MTU=9000\r\nETHTOOL_OPTS=\"-K eth1 gro off\"\n\n"
	networkdParams  = "LLDP=yes\n\n[Link]\nMTUBytes=9000"
	keyfileParams   = "\n[user]\nsite.rack=r1\n"
	interfacesLines = "mtu 9000\n  up ethtool -K eth1 gro off\n"

	enabledNetworkd = "etc/systemd/system/multi-user.target.wants/systemd-networkd.service -> /lib/systemd/system/systemd-networkd.service"
	enabledNM       = "etc/systemd/system/multi-user.target.wants/NetworkManager.service -> /usr/lib/systemd/system/NetworkManager.service"
	ifcfgPlugin     = "usr/lib64/NetworkManager/1.40.16-15.el8/libnm-settings-plugin-ifcfg-rh.so"
	enabledWicked   = "etc/systemd/system/multi-user.target.wants/wicked.service -> /usr/lib/systemd/system/wicked.service"
	enabledIfupdown = "etc/systemd/system/multi-user.target.wants/networking.service -> /lib/systemd/system/networking.service"
)

// TestSetNetGolden configures trees of several distributions. The trees have only the files used by setnet.
// testdata/setnet has the results.
func TestSetNetGolden(t *testing.T) {
	for _, tt := range []struct {
		name   string
		tree   []string // paths; "a -> b" is a link, "a = text" a file with that text
		p      plan.Plan
		booted network.Interface
	}{
		{
			name: "debian-networkd",
			tree: []string{"usr/lib/systemd/systemd-networkd", "lib -> usr/lib", enabledNetworkd},
			p:    netPlan(networkdParams), booted: network.Interface{Name: "enp1s0"},
		},
		{
			name: "networkd-resolved", // a link: resolved writes resolv.conf
			tree: []string{"usr/lib/systemd/systemd-networkd", enabledNetworkd, "etc/resolv.conf -> ../run/systemd/resolve/stub-resolv.conf"},
			p:    netPlan(networkdParams), booted: network.Interface{Name: "ib0", InfiniBand: true},
		},
		{
			name: "networkd-not-enabled", // fresh from debootstrap
			tree: []string{"usr/lib/systemd/systemd-networkd", "usr/lib/systemd/system/systemd-networkd.service", "etc/resolv.conf = nameserver 192.0.2.1\n"},
			p:    dhcpPlan(), booted: network.Interface{Name: "enp1s0"},
		},
		{
			name: "rhel9", // NetworkManager with keyfiles; networkd is there and sleeps
			tree: []string{
				"usr/sbin/NetworkManager", "usr/sbin/ifup", "usr/lib/systemd/systemd-networkd", enabledNM,
				"etc/sysconfig/network-scripts/readme-ifcfg-rh.txt",
				"etc/NetworkManager/system-connections/luna-eth7.nmconnection = of the node that was grabbed\n",
				"etc/NetworkManager/system-connections/site.nmconnection = stays\n",
			},
			p: netPlan(keyfileParams), booted: network.Interface{Name: "enp1s0"},
		},
		{
			name: "rhel9-dhcp",
			tree: []string{"usr/sbin/NetworkManager", enabledNM},
			p:    dhcpPlan(), booted: network.Interface{Name: "enp1s0"},
		},
		{
			name: "rhel10", // a vendor's package has created the directory, which NetworkManager does not read
			tree: []string{"usr/sbin/NetworkManager", enabledNM, "etc/sysconfig/network-scripts/ifcfg-ib0"},
			p:    dhcpPlan(), booted: network.Interface{Name: "enp1s0"},
		},
		{
			name: "rhel8", // NetworkManager reads ifcfg files
			tree: []string{"usr/sbin/NetworkManager", enabledNM, ifcfgPlugin, "etc/sysconfig/network-scripts/ifcfg-enp1s0 = DEVICE=enp1s0\nIPADDR=192.0.2.9\n"},
			p:    netPlan(ifcfgParams), booted: network.Interface{Name: "enp1s0"},
		},
		{
			name: "rhel7-infiniband",
			tree: []string{"etc/sysconfig/network-scripts/ifcfg-lo"},
			p:    netPlan(ifcfgParams), booted: network.Interface{Name: "ib1", InfiniBand: true},
		},
		{
			name: "debian-ifupdown",
			tree: []string{
				"usr/sbin/ifup", "sbin -> usr/sbin", "usr/lib/systemd/systemd-networkd", enabledIfupdown,
				"etc/network/interfaces = # Debian's\nsource /etc/network/interfaces.d/*\n", "etc/resolv.conf = nameserver 192.0.2.1\n",
			},
			p: netPlan(interfacesLines), booted: network.Interface{Name: "enp1s0"},
		},
		{
			name: "ifupdown-without-source",
			tree: []string{"sbin/ifup", "etc/network/if-up.d/", enabledIfupdown, "etc/network/interfaces = auto lo\niface lo inet loopback\n"},
			p:    dhcpPlan(), booted: network.Interface{Name: "enp1s0"},
		},
		{
			name: "linked-networkd", tree: []string{"usr/lib/systemd/systemd-networkd", enabledNetworkd},
			p: linkedPlan(networkdParams), booted: network.Interface{Name: "enp1s0"},
		},
		{
			name: "linked-rhel9", tree: []string{"usr/sbin/NetworkManager", enabledNM},
			p: linkedPlan("[bond]\nfail_over_mac=0"), booted: network.Interface{Name: "enp1s0"},
		},
		{
			name: "linked-rhel8", tree: []string{"usr/sbin/NetworkManager", enabledNM, ifcfgPlugin, "etc/sysconfig/network-scripts/"},
			p: linkedPlan(ifcfgParams), booted: network.Interface{Name: "enp1s0"},
		},
		{
			name: "linked-ifupdown", tree: []string{"sbin/ifup", enabledIfupdown, "etc/network/interfaces = source /etc/network/interfaces.d/*\n"},
			p: linkedPlan(interfacesLines), booted: network.Interface{Name: "enp1s0"},
		},
		{
			name: "ubuntu",
			tree: []string{"usr/lib/systemd/systemd-networkd", "usr/sbin/netplan", enabledNetworkd, "etc/netplan/", "etc/resolv.conf -> ../run/systemd/resolve/stub-resolv.conf"},
			p:    netPlan("wakeonlan: true\noptional: true"), booted: network.Interface{Name: "enp1s0"},
		},
		{
			name: "linked-ubuntu", tree: []string{"usr/lib/systemd/systemd-networkd", "usr/sbin/netplan", enabledNetworkd, "etc/netplan/"},
			p: withoutPartition(linkedPlan("")), booted: network.Interface{Name: "enp1s0"},
		},
		{
			name: "ubuntu-partition", // netplan has no partitions, so networkd reads files of its own
			tree: []string{"usr/lib/systemd/systemd-networkd", "usr/sbin/netplan", enabledNetworkd, "etc/netplan/", "etc/resolv.conf -> nowhere"},
			p:    linkedPlan(networkdParams), booted: network.Interface{Name: "enp1s0"},
		},
		{
			name: "suse",
			tree: []string{"usr/sbin/wicked", enabledWicked, "etc/sysconfig/network/config = # SUSE's\nNETCONFIG_DNS_STATIC_SERVERS=\"192.0.2.1\"\nNETCONFIG_DNS_POLICY=\"auto\"\n"},
			p:    netPlan("ETHTOOL_OPTIONS='-K iface gro off'"), booted: network.Interface{Name: "eth0"},
		},
		{
			name: "linked-suse", tree: []string{"usr/sbin/wicked", enabledWicked},
			p: linkedPlan("ETHTOOL_OPTIONS='-K iface gro off'"), booted: network.Interface{Name: "eth0"},
		},
		{
			name: "no-manager",
			tree: []string{"etc/hostname -> /proc/sys/kernel/hostname"}, // a link out of the tree is replaced, not followed
			p:    netPlan(""), booted: network.Interface{Name: "enp1s0"},
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			dir := t.TempDir()
			nodetest.Plant(t, dir, tt.tree)
			before := snapshot(t, dir)
			tr, err := tree.Open(dir)
			if err != nil {
				t.Fatal(err)
			}
			defer tr.Close()
			if _, err := setnet(tr, tt.p, tt.booted, nodetest.Quiet()); err != nil {
				t.Fatal(err)
			}
			once := snapshot(t, dir)
			if _, err := setnet(tr, tt.p, tt.booted, nodetest.Quiet()); err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(once, snapshot(t, dir)); diff != "" {
				t.Errorf("written twice it is another tree (-once +twice):\n%s", diff)
			}
			golden(t, filepath.Join("testdata", "setnet", tt.name), changes(before, once))
		})
	}
}

// snapshot returns the mode and the content of each file by path.
func snapshot(t *testing.T, dir string) map[string]string {
	t.Helper()
	found := map[string]string{}
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		name, _ := filepath.Rel(dir, path)
		st, err := d.Info()
		if err != nil {
			return err
		}
		if st.Mode()&fs.ModeSymlink != 0 {
			to, err := os.Readlink(path)
			found[name] = "link to " + to + "\n"
			return err
		}
		text, err := os.ReadFile(path)
		found[name] = st.Mode().String() + "\n" + string(text)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

// changes returns the new, changed and removed files.
func changes(before, after map[string]string) map[string]string {
	changed := map[string]string{}
	for name, text := range after {
		if before[name] != text {
			changed[name] = text
		}
	}
	for name := range before {
		if _, ok := after[name]; !ok {
			changed[name] = "removed\n"
		}
	}
	return changed
}

// golden compares files with the files in dir. With -update it replaces the files in dir. The first line of
// each file has its mode, its link target, or "removed".
func golden(t *testing.T, dir string, got map[string]string) {
	t.Helper()
	if *update {
		if err := os.RemoveAll(dir); err != nil {
			t.Fatal(err)
		}
		for name, text := range got {
			at := filepath.Join(dir, name)
			if err := os.MkdirAll(filepath.Dir(at), 0o755); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(at, []byte(text), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		return
	}
	want := map[string]string{}
	for name, text := range snapshot(t, dir) {
		_, want[name], _ = strings.Cut(text, "\n") // without the golden file's own mode
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("what setnet writes (-want +got), go test -update accepts it:\n%s", diff)
	}
}

// TestTreeStaysInside: a link out of the tree is not followed.
func TestTreeStaysInside(t *testing.T) {
	outside := t.TempDir()
	dir := t.TempDir()
	nodetest.Plant(t, dir, []string{"etc -> " + outside})
	tr, err := tree.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer tr.Close()
	if _, err := setnet(tr, netPlan(""), network.Interface{Name: "eth0"}, nodetest.Quiet()); err == nil || !strings.Contains(err.Error(), "write /etc/hostname") {
		t.Errorf("got error %v", err)
	}
	if left, _ := os.ReadDir(outside); len(left) > 0 {
		t.Errorf("written outside of the tree: %v", left)
	}
}

// TestBondOptions checks the defaults, the names of numbers and the names in other formats.
func TestBondOptions(t *testing.T) {
	for options, want := range map[string]string{
		"":                           "Mode=active-backup MIIMonitorSec=100ms",
		"mode=4 lacp_rate=1":         "Mode=802.3ad LACPTransmitRate=fast MIIMonitorSec=100ms",
		"miimon=50 mode=balance-alb": "Mode=balance-alb MIIMonitorSec=50ms",
		"arp_interval=200 arp_ip_target=10.1.0.1,10.1.0.2 primary=eno1": "Mode=active-backup ARPIntervalSec=200ms ARPIPTargets=10.1.0.1 10.1.0.2",
	} {
		var lines []string
		given, _ := netconf.ParseOptions(options)
		for _, o := range bondOptions(given) {
			if line := o.networkd(); line != "" {
				lines = append(lines, line)
			}
		}
		if got := strings.Join(lines, " "); got != want {
			t.Errorf("%q: got %s, want %s", options, got, want)
		}
	}
	for _, name := range inventory.LinkOptions[plan.TypeBond] {
		if _, ok := optionNames[name]; !ok && name != "primary" {
			t.Errorf("systemd-networkd and netplan have no name for the option %s", name)
		}
	}
}

// goodPlan returns a plan without interfaces.
func goodPlan() plan.Plan {
	return plan.Plan{Version: plan.Version, Node: "node001", Hostname: "node001.cluster", Group: "compute", OSImage: "compute", ImageVersion: "v1"}
}
