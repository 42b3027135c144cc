package system

import (
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/clustervision/luna/installer/network"
	"github.com/clustervision/luna/installer/nodetest"
	"github.com/clustervision/luna/installer/tree"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/plan/netconf"
	"github.com/clustervision/luna/plan/problem"
)

// managerTrees has the files of a tree for each network manager.
var managerTrees = map[string][]string{
	netconf.Ifcfg:          {"etc/sysconfig/network-scripts/"},
	netconf.NetworkManager: {"usr/sbin/NetworkManager", enabledNM},
	netconf.Ifupdown:       {"sbin/ifup", "etc/network/", enabledIfupdown},
	netconf.Wicked:         {"usr/sbin/wicked", enabledWicked},
	netconf.Netplan:        {"usr/lib/systemd/systemd-networkd", "usr/sbin/netplan", "etc/netplan/", enabledNetworkd},
	netconf.Networkd:       {"usr/lib/systemd/systemd-networkd", enabledNetworkd},
}

// configured returns the text of all files that the installer writes into the tree in dir, and the problems.
func configured(t *testing.T, dir string, p plan.Plan) (text, problems string) {
	t.Helper()
	tr, err := tree.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer tr.Close()
	list, err := setnet(tr, p, network.Interface{Name: "enp1s0"}, nodetest.Quiet())
	if err != nil {
		t.Fatal(err)
	}
	for _, content := range snapshot(t, filepath.Join(dir, "etc")) {
		text += content
	}
	return text, textOf(t, list)
}

// textOf returns the texts of problems. An older installer sends only these texts, which must lead to the same topics.
func textOf(t *testing.T, list []problem.Problem) string {
	t.Helper()
	for _, p := range list {
		if old := problem.FromText(p.Text); old != p {
			t.Errorf("%+v has the topic %+v without its own", p, old.Topic)
		}
	}
	texts, _ := problem.Split(list)
	return strings.Join(texts, "\n")
}

func planted(t *testing.T, paths ...string) string {
	t.Helper()
	dir := t.TempDir()
	nodetest.Plant(t, dir, paths)
	return dir
}

func TestLinkLocalGateway(t *testing.T) {
	p := netPlan("")
	p.Interfaces[1].Gateway6 = netip.MustParseAddr("fe80::1")
	for manager, want := range map[string]string{
		netconf.Ifcfg: "IPV6_DEFAULTGW=fe80::1%eth1\n", netconf.NetworkManager: "gateway=fe80::1\n", netconf.Ifupdown: "\tgateway fe80::1\n",
		netconf.Wicked: "default fe80::1 - -\n", netconf.Netplan: `{to: "::/0", via: "fe80::1"}`, netconf.Networkd: "Gateway=fe80::1\n",
	} {
		if text, _ := configured(t, planted(t, managerTrees[manager]...), p); !strings.Contains(text, want) {
			t.Errorf("%s: no %q in\n%s", manager, want, text)
		}
	}
}

func TestInvalidOptionsAreLeftOut(t *testing.T) {
	p := withoutPartition(linkedPlan(""))
	p.Interfaces[1].Options = "miimon=$(evil) updelay=100ms mode=802.3ad"
	for manager, files := range managerTrees {
		text, problems := configured(t, planted(t, files...), p)
		if strings.Contains(text, "evil") || strings.Contains(text, "msms") || !strings.Contains(text, "802.3ad") || strings.Count(problems, "interface bond0: the option") != 2 {
			t.Errorf("%s: problems %q, files\n%s", manager, problems, text)
		}
	}
}

func TestParentGetsTheMTUOfItsVLAN(t *testing.T) {
	p := goodPlan()
	p.Interfaces = []plan.Interface{
		{Name: "bond0", Type: "bond", Members: []string{"eth1"}},
		{Name: "bond0.1", Type: "vlan", Parent: "bond0", VLAN: 1},
		{Name: "bond0.2", Type: "vlan", Parent: "bond0", VLAN: 2},
		{Name: "br0", Type: "bridge", Members: []string{"bond0.2"}, MTU: 9000},
		{Name: "eth2.3", Type: "vlan", Parent: "eth2", VLAN: 3, MTU: 1400},
	}
	want := map[string]int{"eth1": 9000, "bond0": 9000, "bond0.1": 1500, "bond0.2": 9000, "br0": 9000, "eth2": 0, "eth2.3": 1400}
	for _, s := range settingsOf(p, network.Interface{}) {
		if s.MTU != want[s.Name] {
			t.Errorf("%s has the MTU %d, want %d", s.Name, s.MTU, want[s.Name])
		}
	}
}

func TestParamsInAForeignFormat(t *testing.T) {
	for manager, files := range managerTrees {
		line := "CONNECTED_MODE=yes"
		if manager == netconf.Ifcfg || manager == netconf.Wicked {
			line = "infiniband-mode: connected"
		}
		text, problems := configured(t, planted(t, files...), netPlan("# a comment\n"+line))
		if strings.Contains(text, line) || !strings.Contains(text, "10.141.0.1") || !strings.HasPrefix(problems, "interface eth1: line 2 of the params, '"+line) {
			t.Errorf("%s: problems %q, files\n%s", manager, problems, text)
		}
	}
}

// copyProgram copies a program of this machine with its libraries into a tree.
func copyProgram(t *testing.T, dir, program string) {
	t.Helper()
	for _, path := range append(regexp.MustCompile(`/\S+`).FindAllString(nodetest.Command(t, "ldd", program), -1), program) {
		nodetest.Command(t, "install", "-D", path, dir+path)
	}
}

// The lines look right, but the real programs refuse the whole file.
func TestParamsThatTheManagerRefuses(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("needs root: runs the parsers in a tree")
	}
	nodetest.Needs(t, "netplan", "ifquery")
	ifquery, _ := exec.LookPath("ifquery") // exists
	for _, test := range []struct{ manager, program, params, kept, want string }{
		{netconf.Netplan, "/usr/libexec/netplan/generate", "  optional: true\n  wake-on-lan: true\n  dhcp6-overrides:\n    use-dns: false", "use-dns", "unknown key 'wake-on-lan'"},
		{netconf.Netplan, "/usr/libexec/netplan/generate", "optional: true\nmtu: [9000\nwakeonlan: true", "wakeonlan", "is refused by netplan"},
		{netconf.Ifupdown, ifquery, "mtu 9000\niface broken\nup true", "up true", "is refused by ifupdown"},
	} {
		dir := planted(t, managerTrees[test.manager]...)
		copyProgram(t, dir, test.program)
		text, problems := configured(t, dir, netPlan(test.params))
		if !strings.HasPrefix(problems, "interface eth1: line 2 ") || !strings.Contains(problems, test.want) || strings.Contains(problems, "\n") || !strings.Contains(text, test.kept) {
			t.Errorf("%s: problems %q, files\n%s", test.manager, problems, text)
		}
		if test.manager == netconf.Netplan {
			nodetest.Command(t, test.program, "--root-dir", dir)
		} else {
			nodetest.Command(t, test.program, "--list", "-i", dir+"/etc/network/interfaces.d/luna")
		}
		if left, _ := filepath.Glob(dir + "/.luna*"); left != nil {
			t.Errorf("temporary files remain: %v", left)
		}
	}
}

func TestTimeServers(t *testing.T) {
	const chrony = "pool 2.debian.pool.ntp.org iburst\nmakestep 1 3\n"
	servers := []netip.Addr{netip.MustParseAddr("10.9.0.1"), netip.MustParseAddr("fd00::1")}
	wantChrony := replacedMark + chrony + addedMark + "server 10.9.0.1 iburst\n" + addedMark + "server fd00::1 iburst\n"
	for _, test := range []struct {
		tree             []string
		file, want, unit string
	}{
		{[]string{"usr/sbin/chronyd", "etc/chrony/chrony.conf = " + chrony, "lib/systemd/system/chrony.service"}, "etc/chrony/chrony.conf", wantChrony, "chrony.service"},
		{[]string{"usr/sbin/chronyd", "etc/chrony.conf = " + chrony, "usr/lib/systemd/system/chronyd.service"}, "etc/chrony.conf", wantChrony, "chronyd.service"},
		{ // Ubuntu
			[]string{"usr/sbin/chronyd", "etc/chrony/chrony.conf = sourcedir /etc/chrony/sources.d\n", "lib/systemd/system/chrony.service"},
			"etc/chrony/chrony.conf", strings.Replace(wantChrony, chrony, "sourcedir /etc/chrony/sources.d\n", 1), "chrony.service",
		},
		{ // SUSE
			[]string{"usr/sbin/chronyd", "etc/chrony.conf = include /etc/chrony.d/*.conf\n", "etc/chrony.d/pool.conf = " + chrony, "usr/lib/systemd/system/chronyd.service"},
			"etc/chrony.d/pool.conf", replacedMark + chrony, "chronyd.service",
		},
		{[]string{"lib/systemd/systemd-timesyncd", "lib/systemd/system/systemd-timesyncd.service"}, timesyncdFile, "[Time]\nNTP=\nNTP=10.9.0.1\nNTP=fd00::1\n", "systemd-timesyncd.service"},
		{nil, "", "", ""},
	} {
		tr, err := tree.Open(planted(t, test.tree...))
		if err != nil {
			t.Fatal(err)
		}
		defer tr.Close()
		set := func(servers []netip.Addr) (string, []problem.Problem) {
			p := goodPlan()
			p.TimeServers = servers
			problems, err := setTimeServers(tr, p)
			if err != nil {
				t.Fatal(err)
			}
			text, _ := tr.Root.ReadFile(test.file)
			return strings.TrimPrefix(string(text), header(p)), problems
		}
		before, problems := set(nil)
		if problems != nil || tr.Enabled(test.unit) {
			t.Errorf("%s: without time servers, the tree has changed: %q", test.file, problems)
		}
		for range 2 {
			if got, problems := set(servers); got != test.want || tr.Enabled(test.unit) == (test.tree == nil) || (problems != nil) != (test.tree == nil) {
				t.Errorf("%s: problems %q, enabled %t, text\n%s", test.file, problems, tr.Enabled(test.unit), got)
			}
		}
		if after, _ := set(nil); after != before {
			t.Errorf("%s: the time servers remain:\n%s", test.file, after)
		}
	}
}
