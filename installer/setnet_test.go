package installer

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
	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/inventory"
)

var update = flag.Bool("update", false, "write the golden files anew")

// netPlan has each kind of interface: the boot interface, an interface with IPv4, IPv6 and parameters, an
// interface with parameters only, an InfiniBand port and the BMC. The format of the parameters depends on the
// network manager.
func netPlan(params string) boot.Plan {
	p := goodPlan()
	p.Interfaces = []boot.PlanInterface{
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
func linkedPlan(params string) boot.Plan {
	p := netPlan("")
	bootIF, ib := p.Interfaces[0], p.Interfaces[3]
	bootIF.MTU, bootIF.Search = 9000, []string{"cluster", "example.org"}
	bootIF.Addresses = append(bootIF.Addresses, netip.MustParsePrefix("fd00:141::1/64"))
	bootIF.Gateway6 = netip.MustParseAddr("fd00:141::fffe")
	address := func(s string) []netip.Prefix { return []netip.Prefix{netip.MustParsePrefix(s)} }
	p.Interfaces = []boot.PlanInterface{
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
func withoutPartition(p boot.Plan) boot.Plan {
	p.Interfaces = slices.DeleteFunc(p.Interfaces, func(i boot.PlanInterface) bool { return i.Name == "ib0.80a1" })
	return p
}

// dhcpPlan has a boot interface without an address and without a MAC.
func dhcpPlan() boot.Plan {
	p := goodPlan()
	p.Interfaces = []boot.PlanInterface{{Name: "BOOTIF"}}
	return p
}

const (
	ifcfgParams     = "MTU=9000\r\nETHTOOL_OPTS=\"-K eth1 gro off\"\n\n"
	networkdParams  = "LLDP=yes\n\n[Link]\nMTUBytes=9000"
	keyfileParams   = "\n[user]\nsite.rack=r1\n"
	interfacesLines = "mtu 9000\n  up ethtool -K eth1 gro off\n"

	enabledNetworkd = "etc/systemd/system/multi-user.target.wants/systemd-networkd.service -> /lib/systemd/system/systemd-networkd.service"
	enabledNM       = "etc/systemd/system/multi-user.target.wants/NetworkManager.service -> /usr/lib/systemd/system/NetworkManager.service"
	enabledWicked   = "etc/systemd/system/multi-user.target.wants/wicked.service -> /usr/lib/systemd/system/wicked.service"
	enabledIfupdown = "etc/systemd/system/multi-user.target.wants/networking.service -> /lib/systemd/system/networking.service"
)

// TestSetNetGolden configures trees of several distributions. The trees have only the files used by setnet.
// testdata/setnet has the results.
func TestSetNetGolden(t *testing.T) {
	for _, tt := range []struct {
		name   string
		tree   []string // paths; "a -> b" is a link, "a = text" a file with that text
		plan   boot.Plan
		booted nic
	}{
		{
			name: "debian-networkd",
			tree: []string{"usr/lib/systemd/systemd-networkd", "lib -> usr/lib", enabledNetworkd},
			plan: netPlan(networkdParams), booted: nic{name: "enp1s0"},
		},
		{
			name: "networkd-resolved", // a link: resolved writes resolv.conf
			tree: []string{"usr/lib/systemd/systemd-networkd", enabledNetworkd, "etc/resolv.conf -> ../run/systemd/resolve/stub-resolv.conf"},
			plan: netPlan(networkdParams), booted: nic{name: "ib0", infiniband: true},
		},
		{
			name: "networkd-not-enabled", // fresh from debootstrap
			tree: []string{"usr/lib/systemd/systemd-networkd", "usr/lib/systemd/system/systemd-networkd.service", "etc/resolv.conf = nameserver 192.0.2.1\n"},
			plan: dhcpPlan(), booted: nic{name: "enp1s0"},
		},
		{
			name: "rhel9", // NetworkManager with keyfiles; networkd is there and sleeps
			tree: []string{
				"usr/sbin/NetworkManager", "usr/sbin/ifup", "usr/lib/systemd/systemd-networkd", enabledNM,
				"etc/sysconfig/network-scripts/readme-ifcfg-rh.txt",
				"etc/NetworkManager/system-connections/luna-eth7.nmconnection = of the node that was grabbed\n",
				"etc/NetworkManager/system-connections/site.nmconnection = stays\n",
			},
			plan: netPlan(keyfileParams), booted: nic{name: "enp1s0"},
		},
		{
			name: "rhel9-dhcp",
			tree: []string{"usr/sbin/NetworkManager", enabledNM},
			plan: dhcpPlan(), booted: nic{name: "enp1s0"},
		},
		{
			name: "rhel8", // NetworkManager reads ifcfg files
			tree: []string{"usr/sbin/NetworkManager", enabledNM, "etc/sysconfig/network-scripts/ifcfg-enp1s0 = DEVICE=enp1s0\nIPADDR=192.0.2.9\n"},
			plan: netPlan(ifcfgParams), booted: nic{name: "enp1s0"},
		},
		{
			name: "rhel7-infiniband",
			tree: []string{"etc/sysconfig/network-scripts/ifcfg-lo"},
			plan: netPlan(ifcfgParams), booted: nic{name: "ib1", infiniband: true},
		},
		{
			name: "debian-ifupdown",
			tree: []string{
				"usr/sbin/ifup", "sbin -> usr/sbin", "usr/lib/systemd/systemd-networkd", enabledIfupdown,
				"etc/network/interfaces = # Debian's\nsource /etc/network/interfaces.d/*\n", "etc/resolv.conf = nameserver 192.0.2.1\n",
			},
			plan: netPlan(interfacesLines), booted: nic{name: "enp1s0"},
		},
		{
			name: "ifupdown-without-source",
			tree: []string{"sbin/ifup", "etc/network/if-up.d/", enabledIfupdown, "etc/network/interfaces = auto lo\niface lo inet loopback\n"},
			plan: dhcpPlan(), booted: nic{name: "enp1s0"},
		},
		{
			name: "linked-networkd", tree: []string{"usr/lib/systemd/systemd-networkd", enabledNetworkd},
			plan: linkedPlan(networkdParams), booted: nic{name: "enp1s0"},
		},
		{
			name: "linked-rhel9", tree: []string{"usr/sbin/NetworkManager", enabledNM},
			plan: linkedPlan("[bond]\nfail_over_mac=0"), booted: nic{name: "enp1s0"},
		},
		{
			name: "linked-rhel8", tree: []string{"usr/sbin/NetworkManager", enabledNM, "etc/sysconfig/network-scripts/"},
			plan: linkedPlan(ifcfgParams), booted: nic{name: "enp1s0"},
		},
		{
			name: "linked-ifupdown", tree: []string{"sbin/ifup", enabledIfupdown, "etc/network/interfaces = source /etc/network/interfaces.d/*\n"},
			plan: linkedPlan(interfacesLines), booted: nic{name: "enp1s0"},
		},
		{
			name: "ubuntu",
			tree: []string{"usr/lib/systemd/systemd-networkd", "usr/sbin/netplan", enabledNetworkd, "etc/netplan/", "etc/resolv.conf -> ../run/systemd/resolve/stub-resolv.conf"},
			plan: netPlan("wakeonlan: true\noptional: true"), booted: nic{name: "enp1s0"},
		},
		{
			name: "linked-ubuntu", tree: []string{"usr/lib/systemd/systemd-networkd", "usr/sbin/netplan", enabledNetworkd, "etc/netplan/"},
			plan: withoutPartition(linkedPlan("")), booted: nic{name: "enp1s0"},
		},
		{
			name: "ubuntu-partition", // netplan has no partitions, so networkd reads files of its own
			tree: []string{"usr/lib/systemd/systemd-networkd", "usr/sbin/netplan", enabledNetworkd, "etc/netplan/", "etc/resolv.conf -> nowhere"},
			plan: linkedPlan(networkdParams), booted: nic{name: "enp1s0"},
		},
		{
			name: "suse",
			tree: []string{"usr/sbin/wicked", enabledWicked, "etc/sysconfig/network/config = # SUSE's\nNETCONFIG_DNS_STATIC_SERVERS=\"192.0.2.1\"\nNETCONFIG_DNS_POLICY=\"auto\"\n"},
			plan: netPlan("ETHTOOL_OPTIONS='-K iface gro off'"), booted: nic{name: "eth0"},
		},
		{
			name: "linked-suse", tree: []string{"usr/sbin/wicked", enabledWicked},
			plan: linkedPlan("ETHTOOL_OPTIONS='-K iface gro off'"), booted: nic{name: "eth0"},
		},
		{
			name: "no-manager",
			tree: []string{"etc/hostname -> /proc/sys/kernel/hostname"}, // a link out of the tree is replaced, not followed
			plan: netPlan(""), booted: nic{name: "enp1s0"},
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			dir := t.TempDir()
			plant(t, dir, tt.tree)
			before := snapshot(t, dir)
			tr, err := openTree(dir)
			if err != nil {
				t.Fatal(err)
			}
			defer tr.close()
			if err := setnet(tr, tt.plan, tt.booted, quietLog()); err != nil {
				t.Fatal(err)
			}
			once := snapshot(t, dir)
			if err := setnet(tr, tt.plan, tt.booted, quietLog()); err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(once, snapshot(t, dir)); diff != "" {
				t.Errorf("written twice it is another tree (-once +twice):\n%s", diff)
			}
			golden(t, filepath.Join("testdata", "setnet", tt.name), changes(before, once))
		})
	}
}

// plant makes files as TestSetNetGolden describes them.
func plant(t *testing.T, dir string, paths []string) {
	t.Helper()
	for _, p := range paths {
		name, to, link := strings.Cut(p, " -> ")
		name, text, _ := strings.Cut(name, " = ")
		at := filepath.Join(dir, name)
		err := os.MkdirAll(filepath.Dir(at), 0o755)
		switch {
		case err != nil:
		case link:
			err = os.Symlink(to, at)
		case strings.HasSuffix(name, "/"):
			err = os.Mkdir(at, 0o755)
		default:
			err = os.WriteFile(at, []byte(text), 0o644)
		}
		if err != nil {
			t.Fatal(err)
		}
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
	plant(t, dir, []string{"etc -> " + outside})
	tr, err := openTree(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer tr.close()
	if err := setnet(tr, netPlan(""), nic{name: "eth0"}, quietLog()); err == nil || !strings.Contains(err.Error(), "write /etc/hostname") {
		t.Errorf("got error %v", err)
	}
	if left, _ := os.ReadDir(outside); len(left) > 0 {
		t.Errorf("written outside of the tree: %v", left)
	}
}

// TestTreeLabels: a file gets the SELinux label of the old file or of the directory.
func TestTreeLabels(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("labels are set by root")
	}
	dir := t.TempDir()
	plant(t, dir, []string{"etc/hostname = old\n"})
	const folder, file = "system_u:object_r:etc_t:s0\x00", "system_u:object_r:hostname_etc_t:s0\x00"
	for path, label := range map[string]string{"etc": folder, "etc/hostname": file} {
		if err := unix.Setxattr(filepath.Join(dir, path), selinux, []byte(label), 0); err != nil {
			t.Fatalf("this file system holds no labels: %v", err)
		}
	}
	tr, err := openTree(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer tr.close()
	for path, want := range map[string]string{"etc/hostname": file, "etc/new": folder} {
		if err := tr.write(path, "text\n", 0o600); err != nil {
			t.Fatal(err)
		}
		buf := make([]byte, 100)
		n, err := unix.Getxattr(filepath.Join(dir, path), selinux, buf)
		if err != nil || string(buf[:n]) != want {
			t.Errorf("%s has the label %q (%v), want %q", path, buf[:max(n, 0)], err, want)
		}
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
		for _, o := range bondOptions(strings.Fields(options)) {
			if line := o.networkd(); line != "" {
				lines = append(lines, line)
			}
		}
		if got := strings.Join(lines, " "); got != want {
			t.Errorf("%q: got %s, want %s", options, got, want)
		}
	}
	for _, name := range inventory.LinkOptions[inventory.TypeBond] {
		if _, ok := optionNames[name]; !ok && name != "primary" {
			t.Errorf("systemd-networkd and netplan have no name for the option %s", name)
		}
	}
}
