package system

import (
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/vishvananda/netlink"

	"github.com/clustervision/luna/installer/network"
	"github.com/clustervision/luna/installer/nodetest"
	"github.com/clustervision/luna/installer/tree"
	"github.com/clustervision/luna/plan"
)

// goldenFiles returns the files of setnet in testdata that match the pattern, by path.
func goldenFiles(t *testing.T, pattern string) map[string]string {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join("testdata", "setnet", pattern))
	if err != nil || len(paths) == 0 {
		t.Fatalf("no golden file matches %s: %v", pattern, err)
	}
	files := map[string]string{}
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if !strings.HasPrefix(string(text), "removed") {
			_, files[path], _ = strings.Cut(string(text), "\n") // without the line with the mode
		}
	}
	return files
}

// TestNetworkManagerAcceptsProfiles reads each profile with nmcli. nmcli writes the profile in a normal form, without
// defaults, and must keep the value of every other setting.
func TestNetworkManagerAcceptsProfiles(t *testing.T) {
	nodetest.Needs(t, "nmcli")
	for path, text := range goldenFiles(t, "*/etc/NetworkManager/system-connections/*") {
		cmd := exec.CommandContext(t.Context(), "nmcli", "--offline", "connection", "modify", "connection.autoconnect", "yes")
		cmd.Stdin = strings.NewReader(text)
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Errorf("%s: %v: %s", path, err, out)
			continue
		}
		for line := range strings.Lines(text) {
			key, value, _ := strings.Cut(strings.TrimSpace(line), "=")
			if key != "autoconnect" && !strings.Contains(string(out), value) {
				t.Errorf("%s: nmcli ignores the setting %s:\n%s", path, line, out)
			}
		}
	}
}

// TestNetplanAcceptsFiles converts the files for netplan to files for networkd.
func TestNetplanAcceptsFiles(t *testing.T) {
	nodetest.Needs(t, "netplan")
	for path, text := range goldenFiles(t, "*/etc/netplan/*") {
		dir := t.TempDir()
		nodetest.Plant(t, dir, []string{"etc/netplan/"})
		if err := os.WriteFile(filepath.Join(dir, "etc/netplan/90-luna.yaml"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		nodetest.Command(t, "netplan", "generate", "--root-dir", dir)
		files, err := filepath.Glob(filepath.Join(dir, "run/systemd/network/*"))
		if err != nil || len(files) < 3 {
			t.Errorf("%s: netplan writes only %v (%v)", path, files, err)
		}
	}
}

// TestIfupdown configures a bridge with the boot interface and a second network card.
func TestIfupdown(t *testing.T) {
	if !nodetest.InNamespaces(t) {
		return
	}
	nodetest.Needs(t, "ifup")
	nodetest.Cable(t)
	p := goodPlan()
	p.Interfaces = []plan.Interface{
		{
			Name: "BOOTIF", MAC: nodetest.BootMAC.String(), Addresses: []netip.Prefix{netip.MustParsePrefix("10.141.0.1/16"), netip.MustParsePrefix("fd00:141::1/64")},
			Gateway: netip.MustParseAddr("10.141.255.253"), Gateway6: netip.MustParseAddr("fd00:141::fffe"), MTU: 1400,
		},
		{Name: "br0", Type: plan.TypeBridge, Members: []string{"BOOTIF"}, Routes: []string{"10.50.0.0/16=10.141.255.252"}},
	}
	dir := t.TempDir()
	nodetest.Plant(t, dir, []string{"sbin/ifup", "etc/network/"})
	tr, err := tree.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer tr.Close()
	if _, err := setnet(tr, p, network.Interface{Name: "boot0"}, nodetest.Quiet()); err != nil {
		t.Fatal(err)
	}
	for range 2 { // a second start of the service must not fail
		nodetest.Command(t, "ifup", "-a", "--force", "-i", filepath.Join(dir, "etc/network/interfaces.d/luna"))
	}
	if got := strings.Join(nodetest.Addresses(t, "br0"), " "); got != "10.141.0.1/16 fd00:141::1/64" {
		t.Errorf("br0 has the addresses %q", got)
	}
	if got := nodetest.Addresses(t, "boot0"); len(got) > 0 {
		t.Errorf("the member boot0 has the addresses %q", got)
	}
	br0, err := netlink.LinkByName("br0")
	if err != nil {
		t.Fatal(err)
	}
	if a := br0.Attrs(); a.MTU != 1400 || a.HardwareAddr.String() != nodetest.BootMAC.String() {
		t.Errorf("br0 has the MTU %d and the address %s", a.MTU, a.HardwareAddr)
	}
	routes := nodetest.Command(t, "ip", "route") + nodetest.Command(t, "ip", "-6", "route")
	for _, want := range []string{"default via 10.141.255.253 dev br0", "default via fd00:141::fffe dev br0", "10.50.0.0/16 via 10.141.255.252 dev br0"} {
		if !strings.Contains(routes, want) {
			t.Errorf("the route %q is missing:\n%s", want, routes)
		}
	}
}

// TestStatedDefaultRoutes gives the managers default routes as static routes, without a gateway.
func TestStatedDefaultRoutes(t *testing.T) {
	if !nodetest.InNamespaces(t) {
		return
	}
	for _, program := range []string{"ifup", "nmcli", "netplan"} {
		nodetest.Needs(t, program)
	}
	nodetest.Cable(t)
	p, booted := goodPlan(), network.Interface{Name: "boot0"}
	p.Interfaces = []plan.Interface{
		{Name: "BOOTIF", MAC: nodetest.BootMAC.String(), Addresses: []netip.Prefix{netip.MustParsePrefix("10.141.0.1/16"), netip.MustParsePrefix("fd00:141::1/64")}},
		{Name: "br0", Type: plan.TypeBridge, Members: []string{"BOOTIF"}, Routes: []string{"0.0.0.0/0=10.141.0.9", "::/0=fe80::9"}},
	}
	dir := t.TempDir()
	nodetest.Plant(t, dir, []string{"etc/"})
	tr, err := tree.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer tr.Close()
	for _, m := range managers {
		if err := m.write(tr, p, booted); err != nil {
			t.Fatal(err)
		}
	}
	nodetest.Command(t, "netplan", "generate", "--root-dir", dir)
	nodetest.Command(t, "ifup", "-a", "--force", "-i", filepath.Join(dir, "etc/network/interfaces.d/luna"))
	for script, want := range map[string][]string{
		"ip route; ip -6 route":                   {"default via 10.141.0.9 dev br0", "default via fe80::9 dev br0"},
		"cat $0/run/systemd/network/*br0.network": {"Destination=0.0.0.0/0\nGateway=10.141.0.9", "Destination=::/0\nGateway=fe80::9"},
		"nmcli --offline connection modify connection.autoconnect yes <$0/etc/NetworkManager/system-connections/luna-br0.nmconnection": {
			"route1=0.0.0.0/0,10.141.0.9", "route1=::/0,fe80::9",
		},
	} {
		got := nodetest.Command(t, "sh", "-c", script, dir)
		for _, route := range want {
			if strings.Count(got, route) != 1 {
				t.Errorf("%s: want %q once:\n%s", script, route, got)
			}
		}
	}
}
