package system

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/clustervision/luna/installer/network"
	"github.com/clustervision/luna/installer/nodetest"
	"github.com/clustervision/luna/plan"
)

const (
	vendorUnits = "usr/lib/systemd/system/"
	siteUnits   = "etc/systemd/system/"
)

// withSystemd configures a tree with systemd twice, and returns its files and the problems.
func withSystemd(t *testing.T, paths ...string) (files map[string]string, problems string) {
	t.Helper()
	dir := t.TempDir()
	nodetest.Plant(t, dir, append(paths, "usr/lib/systemd/systemd"))
	for range 2 {
		found, err := Configure(dir, netPlan(""), network.Interface{Name: "eth0"}, nodetest.Quiet())
		if err != nil {
			t.Fatal(err)
		}
		problems = textOf(t, found)
	}
	return snapshot(t, dir), problems
}

func TestManagersStart(t *testing.T) {
	const (
		networkd     = "usr/lib/systemd/systemd-networkd"
		networkdUnit = vendorUnits + "systemd-networkd.service = [Install]\nWantedBy=multi-user.target\n# Also=no\nAlso=missing.socket \\\n wait.service\n"
		wait         = vendorUnits + "wait.service = [Install]\nWantedBy = network-online.target\nAlso=systemd-networkd.service\n"
		nm           = "usr/sbin/NetworkManager"
		nmUnit       = vendorUnits + "NetworkManager.service = [Install]\nWantedBy=multi-user.target\nAlso=wait.service\n"
		scripts      = "etc/sysconfig/network-scripts/ifup-eth"
		waits        = siteUnits + "network-online.target.wants/wait.service"
		started      = siteUnits + "multi-user.target.wants/"
	)
	mask := func(unit string) string { return siteUnits + unit + " -> /dev/null" }
	for name, test := range map[string]struct {
		tree                []string
		has, lacks, problem string
	}{
		"networkd":            {tree: []string{networkd, networkdUnit, wait}, has: waits},
		"netplan":             {tree: []string{networkd, networkdUnit, wait, "usr/sbin/netplan", "etc/netplan/"}, has: waits},
		"NetworkManager":      {tree: []string{nm, nmUnit, wait}, has: waits},
		"RHEL 8":              {tree: []string{nm, nmUnit, wait, scripts}, has: started + "NetworkManager.service"},
		"ifupdown":            {tree: []string{"sbin/ifup", "etc/network/", vendorUnits + "networking.service"}, has: started + "networking.service"},
		"wicked":              {tree: []string{"usr/sbin/wicked", vendorUnits + "wicked.service = [Install]\nAlias=network.service\n"}, has: siteUnits + "network.service"},
		"network-scripts":     {tree: []string{scripts, "etc/rc.d/init.d/network"}, has: "etc/rc.d/rc3.d/S10network"},
		"enabled init script": {tree: []string{nm, nmUnit, scripts, "etc/rc.d/rc3.d/S10network -> x"}, lacks: started + "NetworkManager.service"},
		"masked wait unit":    {tree: []string{networkd, networkdUnit, wait, mask("wait.service")}, lacks: waits},
		"one masked manager":  {tree: []string{nm, enabledNM, mask("NetworkManager.service"), networkd, networkdUnit}, has: started + "systemd-networkd.service"},
		"all managers masked": {tree: []string{networkd, enabledNetworkd, siteUnits + "systemd-networkd.service"}, problem: "unmask systemd-networkd.service in"},
		"masked target":       {tree: []string{nm, enabledNM, mask("network-online.target")}, problem: "unmask network-online.target in"},
	} {
		t.Run(name, func(t *testing.T) {
			files, problems := withSystemd(t, test.tree...)
			for _, file := range []string{test.has, waitScriptPath, siteUnits + "network-online.target.wants/" + waitUnit} {
				if file != "" && files[file] == "" {
					t.Errorf("%s is missing", file)
				}
			}
			if files[test.lacks] != "" {
				t.Errorf("%s exists", test.lacks)
			}
			if (problems == "") != (test.problem == "") || !strings.Contains(problems, test.problem) {
				t.Errorf("got the problems %q, want %q", problems, test.problem)
			}
		})
	}
	if files, _ := withSystemd(t, mask(waitUnit)); files[siteUnits+waitUnit] != "link to /dev/null\n" {
		t.Errorf("the mask of %s is lost", waitUnit)
	}
}

func TestWaitArguments(t *testing.T) {
	booted := network.Interface{Name: "eth0"}
	check := func(p plan.Plan, want string) {
		t.Helper()
		p.Interfaces = configurable(p.Interfaces, booted)
		if got := strings.Join(waitArguments(settingsOf(p, booted), booted), " "); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	check(dhcpPlan(), "eth0,any,180")
	check(netPlan("ONBOOT=yes"), "52:54:00:00:00:01,ipv4,180 eth1,ipv4,60 eth1,ipv6,60 ib0,ipv4,60")
	check(linkedPlan(""), "bond0,ipv4,180 bond0,ipv6,180 bond0.100,ipv4,60 br0,ipv6,60 ib0,ipv4,60 ib0.80a1,ipv4,60")
	for _, params := range []string{"[Link]\nRequiredForOnline=no", "optional: true", `ONBOOT="no"`, "STARTMODE='hotplug'", "[connection]\nautoconnect=false"} {
		check(netPlan(params), "52:54:00:00:00:01,ipv4,180 ib0,ipv4,60")
	}
}

// TestWaitScript runs the script with real interfaces. The third sleep of the script runs the command late.
func TestWaitScript(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("needs root: makes a network namespace")
	}
	const link, four, six = "ip link set peer up;", "ip address add 10.1.0.1/16 dev card;", "ip address add fd00::1/64 dev card nodad;"
	const slowDetection = "echo 1000 >/proc/sys/net/ipv6/conf/card/dad_transmits;"
	for name, test := range map[string]struct{ early, late, arguments, want string }{
		"online":            {link + four + six, "", "card,ipv4,9 card,ipv6,9 52:54:00:00:00:0a,any,9", "status 0 after 0"},
		"late link":         {four, link, "52:54:00:00:00:0a,ipv4,9", "status 0 after 4"},
		"late address":      {link + six, four, "card,ipv4,9", "status 0 after 4"},
		"late IPv6":         {link + four, six, "card,ipv6,9", "status 0 after 4"},
		"only link-local":   {link + "ip address add fe80::1/64 dev card nodad;", "", "card,any,5", "status 1 after 6"},
		"tentative":         {slowDetection + link + "ip address add fd00::1/64 dev card;", "", "card,ipv6,5", "status 1 after 6"},
		"limits do not add": {four, "", "card,ipv4,5 ib0,ipv4,5 peer,ipv4,5", "status 1 after 6"},
		"missing card":      {four, link, "ib0,ipv4,1 card,ipv4,9", "status 1 after 4"},
	} {
		script := `set -e; mount -t sysfs sysfs /sys; ip link add card address 52:54:00:00:00:0a type veth peer name peer; ip link set card up;` +
			test.early + `set +e; n=0; sleep() { n=$((n+1)); if [ $n = 3 ]; then :;` + test.late + ` fi; }
trap 'echo "status $? after $n"' EXIT; set -- ` + test.arguments + "\n" + waitScript
		out, err := exec.CommandContext(t.Context(), "unshare", "--net", "--mount", "sh", "-c", script).CombinedOutput()
		if !strings.HasSuffix(string(out), test.want+"\n") {
			t.Errorf("%s: got %q (%v), want %s", name, out, err, test.want)
		}
	}
}

func TestLocalhost(t *testing.T) {
	const both = "127.0.0.1 localhost\n::1 localhost\n"
	for file, want := range map[string]string{
		"etc/other":                          both,
		"etc/hosts":                          both,
		"etc/hosts = 10.0.0.1 a # localhost": both + "10.0.0.1 a # localhost",
		"etc/hosts = 127.0.0.1 localhost.localdomain": both + "127.0.0.1 localhost.localdomain",
		"etc/hosts = ::1 localhost\n":                 both,
		"etc/hosts = 127.0.0.1\ta LocalHost\n":        "127.0.0.1\ta LocalHost\n",
	} {
		if files, problems := withSystemd(t, file); files["etc/hosts"] != "-rw-r--r--\n"+want || problems != "" {
			t.Errorf("%q: got %q and the problems %q, want %q", file, files["etc/hosts"], problems, want)
		}
	}
	if files, _ := withSystemd(t, "etc/hosts -> /srv/hosts", "srv/hosts"); !strings.HasSuffix(files["srv/hosts"], both) {
		t.Errorf("the target of the link has %q", files["srv/hosts"])
	}
	if _, problems := withSystemd(t, "etc/hosts -> /shared/hosts"); !strings.Contains(problems, "leads to /shared/hosts") {
		t.Errorf("a broken link causes the problems %q", problems)
	}
}
