package agent_test

import (
	"fmt"
	"maps"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/dns"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/templates"
	"github.com/clustervision/luna/test/agenttest"
)

// importedSite is a cluster with a built osimage compute, and a head at 10.97.0.1/16.
type importedSite struct {
	administrator
	directory string
}

func newImportedSite(t *testing.T) importedSite {
	h := agenttest.Mesh(t, 1)[0]
	v := publish(t, h).ImageVersion
	v.ID = "1111111111111111"
	h.Do(t, inventory.PublishVersion{OSImage: "compute", Version: v, Head: h.Name})
	addHeadAt(t, h, netip.MustParsePrefix("10.97.0.1/16"))
	s := importedSite{administrator{t, h}, t.TempDir()}
	self, err := os.Executable()
	noError(t, err)
	noError(t, os.Symlink(self, filepath.Join(s.directory, "luna")))
	return s
}

func (s importedSite) write(name, text string) string {
	path := filepath.Join(s.directory, name)
	noError(s.T, os.WriteFile(path, []byte(text), 0o600))
	return path
}

var printedCommand = regexp.MustCompile(`(?m)^ +luna .*$`)

// follow imports a file, and types the printed commands twice. A further import then has nothing to change or to advise.
func (s importedSite) follow(file string, want ...string) string {
	s.Helper()
	out := s.luna("import "+file, want...)
	script := strings.Join(printedCommand.FindAllString(out, -1), "\n") + "\n"
	shell := exec.CommandContext(s.Context(), "sh", "-ec", script+script)
	shell.Env = append(os.Environ(), "PATH="+s.directory+":"+os.Getenv("PATH"), "LUNA_SERVER=unix://"+s.head.Config.Socket)
	if printed, err := shell.CombinedOutput(); err != nil {
		s.Fatalf("%s%v: %s", script, err, printed)
	}
	s.Log(out)
	if again := s.luna("import "+file, "no difference"); regexp.MustCompile(`(?m)^ +luna network set \S+ \w+=`).MatchString(again) {
		s.Errorf("the advice is still there:\n%s", again)
	}
	return out
}

// installs compares the install plan of a node with a text.
func (s importedSite) installs(name, want string) {
	s.Helper()
	inv := s.head.View()
	n, _ := inv.Node(name)
	plan, err := boot.Site{Inventory: inv}.Plan(n, "")
	noError(s.T, err)
	var routes, search []string
	var servers []netip.Addr
	for _, i := range plan.Interfaces {
		if i.Gateway.IsValid() {
			routes = append(routes, i.Name+":0.0.0.0/0="+i.Gateway.String())
		}
		for _, route := range i.Routes {
			routes = append(routes, i.Name+":"+route)
		}
		if i.Name == inventory.BootIF {
			search = i.Search
		}
		servers = append(servers, i.DNS...)
	}
	// The running head is on loopback, so the nodes reach it through the gateway of their boot network.
	routes = slices.DeleteFunc(routes, func(route string) bool { return strings.HasPrefix(route, "BOOTIF:127.") })
	servers = slices.DeleteFunc(servers, netip.Addr.IsLoopback)
	got := fmt.Sprintln(plan.Hostname, plan.MAC, routes, "DNS", servers, search, "NTP", plan.TimeServers)
	setup, problems := templates.New(inv).Setup(n)
	for _, f := range setup.Files {
		got += strings.TrimSpace(f.Path+": "+f.Link+string(f.Content)) + "\n"
	}
	if got != want || problems != nil {
		s.Errorf("%s gets\n%swant\n%s%v", name, got, want, problems)
	}
}

// resolves compares the addresses of names, and the forwarders of the heads.
func (s importedSite) resolves(forwarders string, want map[string]string) {
	s.Helper()
	inv := s.head.View()
	if got := fmt.Sprint(dns.Forwarders(inv)); got != forwarders {
		s.Errorf("the forwarders are %s, want %s", got, forwarders)
	}
	zones, _ := dns.Zones(inv)
	got := map[string]string{}
	for _, z := range zones {
		for _, r := range z.Records {
			if f := strings.Fields(r.String()); f[3] == "A" && want[f[0]] != "" {
				got[f[0]] += f[4]
			}
		}
	}
	if !maps.Equal(got, want) {
		s.Errorf("the heads resolve %v, want %v", got, want)
	}
}

const warewulfSite = "../cli/migrate/testdata/site.conf"

func TestImportedWarewulfSiteWorks(t *testing.T) {
	t.Parallel()
	const (
		names = " DNS [10.97.0.1] [cluster example.org] NTP [10.97.0.5]\n"
		home  = "/etc/fstab: warewulf:/home /home nfs defaults,nofail 0 0\n"
		zone  = "/etc/localtime: /usr/share/zoneinfo/Europe/Berlin\n"
	)
	for name, tc := range map[string]struct{ commands, forwarders string }{
		"new cluster": {"", "[192.0.2.53 192.0.2.54]"},
		"used cluster": {
			"network add cluster network=10.97.0.0/16 nameservers=192.0.2.53;cluster set dns_forwarders=198.51.100.1,192.0.2.54",
			"[198.51.100.1 192.0.2.54 192.0.2.53]",
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newImportedSite(t)
			for _, line := range strings.FieldsFunc(tc.commands, func(r rune) bool { return r == ';' }) {
				s.luna(line)
			}
			out := s.follow(warewulfSite, "overlay nodeconfig (", "on the head 10.97.0.1", "luna network set cluster dhcp=yes")
			order := regexp.MustCompile(`(?s)before the nodes boot.*nodeconfig.*dhcp=yes.*Not carried over.*without an effect on the nodes: `)
			if !order.MatchString(out) || strings.Count(out, "dhcp=yes\n") != 1 || strings.Contains(out, "luna file add") {
				t.Errorf("the report is:\n%s", out)
			}
			s.installs("c1", "c1.cluster 52:54:00:00:00:01 [BOOTIF:0.0.0.0/0=10.97.0.1]"+names+home+"io1-data:/scratch /scratch nfs4 defaults 0 0\n"+zone)
			s.installs("c2", "c2.cluster 52:54:00:00:00:04 [BOOTIF:0.0.0.0/0=10.97.0.1]"+names+
				"/etc/fstab: nas.example.org:/home /home nfs ro 0 0\nio1-data:/scratch /scratch nfs4 defaults 0 0\n/etc/localtime: /usr/share/zoneinfo/UTC\n")
			s.installs("io1", "io1.cluster 52:54:00:00:00:02 [BOOTIF:0.0.0.0/0=10.97.0.1]"+names+home+zone)
			s.installs("login1", "login1.cluster 52:54:00:00:00:03 [eno2:0.0.0.0/0=192.0.2.1]"+names+home+zone)
			s.resolves(tc.forwarders, map[string]string{"warewulf.cluster.": "10.97.0.1", "io1-data.cluster.": "10.60.0.2", "login1.cluster.": "10.97.1.3"})

			// The address in warewulf.conf replaces the head, and stays when the file is gone.
			text, err := os.ReadFile(warewulfSite)
			noError(t, err)
			s.write("warewulf.conf", "ipaddr: 10.97.0.9\n")
			s.follow(s.write("nodes.conf", string(text)))
			s.luna("import "+warewulfSite, "no difference")
			s.resolves(tc.forwarders, map[string]string{"warewulf.cluster.": "10.97.0.9"})
		})
	}
}

func TestImportedOldWarewulfSiteWorks(t *testing.T) {
	t.Parallel()
	s := newImportedSite(t)
	s.luna("file add /etc/fstab content=nas:/data~/data~nfs~ro~0~0")
	before := s.luna("export")
	s.write("warewulf.conf", `ipaddr: 10.97.0.9
nfs:
  enabled: true
  export paths:
  - {path: /home, mount options: "defaults,nofail", mount: true}
  - {path: /opt, mount: false}
`)
	file := s.write("nodes.conf", `WW_INTERNAL: 45
nodeprofiles:
  default: {container name: compute, tags: {ntpserver: warewulf}}
nodes:
  n1:
    network devices:
      a: {device: eno2, hwaddr: "52:54:00:00:01:01", ipaddr: 172.16.0.1, gateway: 172.16.0.254}
      b: {device: eno1, hwaddr: "52:54:00:00:00:01", ipaddr: 10.97.1.1, netmask: 255.255.0.0, tags: {DNS1: 10.97.0.1, DNS2: 192.0.2.53}}
`)
	s.luna("import " + file)
	s.luna("undo")
	if s.luna("export") != before {
		t.Error("the undo has not restored the inventory")
	}
	s.follow(file, "the mount /data")
	s.installs("n1", "n1.cluster 52:54:00:00:00:01 [eno2:0.0.0.0/0=172.16.0.254] DNS [10.97.0.1] [cluster] NTP [10.97.0.9]\n"+
		"/etc/fstab: nas:/data /data nfs ro 0 0\nwarewulf:/home /home nfs defaults,nofail 0 0\n")
	s.resolves("[192.0.2.53]", map[string]string{"warewulf.cluster.": "10.97.0.9"})
}

func TestImportedXCATSiteWorks(t *testing.T) {
	t.Parallel()
	s := newImportedSite(t)
	s.write("getent", "#!/bin/sh\ntest $2 = ntp.example.org && printf '192.0.2.123  STREAM ntp.example.org\\n192.0.2.123  DGRAM\\n'\n")
	noError(t, os.Chmod(filepath.Join(s.directory, "getent"), 0o755))
	s.follow("../cli/migrate/testdata/site.stanza")
	const rest = " DNS [10.97.0.1] [hpc] NTP [10.97.0.2 192.0.2.123]\n/etc/localtime: /usr/share/zoneinfo/Europe/Berlin\n"
	s.installs("x1", "x1.hpc 52:54:00:00:00:11 [BOOTIF:0.0.0.0/0=10.97.0.2]"+rest)
	s.installs("login1", "login1.hpc 52:54:00:00:00:12 [eth1:0.0.0.0/0=192.0.2.1]"+rest)
	s.luna("cluster get dns_forwarders", "192.0.2.53")
	s.luna("node get x1 tags vars.unit", "rackr1", "12")

	s.luna("import --column U=vars.u "+s.write("moved.csv", "Hostname,Rack,U\nx1,R 03,7\n"), "imported")
	s.luna("node get x1 tags -o json", `"compute", "rackR-03" ]`)
	s.luna("node get x1 vars.u vars.unit", "7", "12")
}

// TestImportKeepsOutsideApart has a node that mounts nothing, and a public network with other machines in it.
func TestImportKeepsOutsideApart(t *testing.T) {
	t.Parallel()
	s := newImportedSite(t)
	s.follow(s.write("nodes.conf", `nodeprofiles:
  default:
    image name: compute
    system overlay: [wwinit, fstab]
    resources: {fstab: [{spec: "10.97.0.9:/home", file: /home, vfstype: nfs}]}
  dmz:
    system overlay: ["~fstab"]
nodes:
  c1:
    profiles: [default]
    network devices: {default: {hwaddr: "52:54:00:00:00:01", ipaddr: 10.97.1.1, netmask: 255.255.0.0}}
  dmz1:
    profiles: [default, dmz]
    network devices:
      default: {hwaddr: "52:54:00:00:00:02", ipaddr: 10.97.1.2, netmask: 255.255.0.0}
      public: {device: eno2, ipaddr: 192.0.2.20, netmask: 255.255.255.0}
`))
	s.luna("file list --node c1", "/etc/fstab", "remote-fs.target")
	s.lunaWithout("file list --node dmz1", "/etc/fstab")
	public, _ := s.head.View().Network("public")
	cluster, _ := s.head.View().Network("cluster")
	if public.Zone == nil || *public.Zone || cluster.Zone != nil {
		t.Errorf("the networks have the zones %v and %v", public.Zone, cluster.Zone)
	}
}
