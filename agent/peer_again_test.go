package agent_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clustervision/luna/test/agenttest"
)

func newImportSite(t *testing.T) administrator {
	a := administrator{t, agenttest.Mesh(t, 1)[0]}
	a.luna("cluster set path=" + t.TempDir())
	return a
}

// imports imports a text twice, and returns the first output. The second import must change nothing.
func (a administrator) imports(text string, want ...string) string {
	a.Helper()
	file := filepath.Join(a.TempDir(), "source")
	noError(a.T, os.WriteFile(file, []byte(text), 0o600))
	out := a.luna("import "+file, want...)
	a.luna("import "+file, "no difference")
	return out
}

func TestImportAgain(t *testing.T) {
	t.Parallel()
	const source = `nodeprofiles:
  p: {image name: el9, kernel: {args: [quiet]}, tags: {site: x}, ipmi: {username: u, password: Hunter2}}
  q: {}
nodes:
  n1: {profiles: [p], comment: c, network devices: {a: {ipaddr: 10.9.0.1/24, mtu: 9000, tags: {DNSSEARCH: x.org}}, b: {device: ib0}}}
  n2: {profiles: [p], network devices: {a: {ipaddr: 10.9.0.2/24, mtu: 9000}, b: {device: ib0}}}
  n3: {profiles: [p], network devices: {a: {ipaddr: 10.9.0.3/24, mtu: 9000}, b: {device: ib0}}}
`
	for _, tc := range []struct{ name, commands, edits, groups, listed string }{
		{"renamed group", "group rename p mine", "", "mine mine mine", ""},
		{"moved node", "group add mine osimage=el9 BOOTIF=cluster;node set n2 group=mine", "", "p mine p", ""},
		{"added node", "node add x group=p;group set p kernopts+=nosmt", "site: x|site: y", "p p p", "kernopts nosmt of group p (n[1-3]);the node (x)"},
		{"renamed osimage", "osimage rename el9 rocky", "", "p p p", "no difference"},
		{"other profile", "", "[p]|[p, q]", "p p p", ""},
		{"other image", "", "el9|el10", "p p p", ""},
		{"no image", "node add x group=p", "image name: el9,|", "p p p", "boots the osimage el9"},
		{
			"other image of most nodes", "", "n1: {|n1: {image name: b, |n2: {|n2: {image name: b, ", "p-2 p-2 p",
			"the group (n[1-2]): the node moves from group p to p-2;osimage changes from el9 to b;root changes from disk to the default;it becomes diskless;loses the files /etc/x",
		},
		{"other login of a node", "", "n1: {|n1: {ipmi: {password: Hunter2b}, ", "p-2 p p", "the group (n1)"},
		{
			"removed values", "", "comment: c,||site: x||, mtu: 9000||, b: {device: ib0}||DNSSEARCH: x.org||username: u,||  n3|#|[p]|[r]|  p:|  r:", "p p p",
			"comment (n1);variable site (n[1-2]);BOOTIF.mtu of group p;interface ib0 of group p;search (cluster);bmcsetup of group p;the node (n3);tag p (n[1-2])",
		},
	} {
		t.Run(tc.name, func(t *testing.T) {
			a := newImportSite(t)
			a.imports(source)
			if out := a.imports(source); strings.Contains(out, "stays") {
				t.Errorf("the same file leaves values over:\n%s", out)
			}
			for line := range strings.SplitSeq(strings.TrimSuffix("group set p root=disk;file add %p:/etc/x link=y;"+tc.commands, ";"), ";") {
				a.luna(line)
			}
			changed := source
			if tc.edits != "" {
				changed = strings.NewReplacer(strings.Split(tc.edits, "|")...).Replace(source)
			}
			a.imports(changed, strings.Split(tc.listed, ";")...)
			for i, group := range strings.Fields(tc.groups) {
				a.luna("node get n"+"123"[i:i+1]+" group -o json", `"`+group+`"`)
			}
		})
	}
}

func TestImportAgainMovesAnAddress(t *testing.T) {
	t.Parallel()
	const source = "nodes:\n n1:\n  network devices:\n   a: {ipaddr: 10.9.0.1/24}\n   b: {ipaddr: 10.8.0.7/24, "
	a := newImportSite(t)
	a.imports(source + "device: e1}")
	a.imports(source+"device: e2}", "interface e1 of group default (n1)")
	a.imports(source + "device: bond0}\n   c: {device: e2, tags: {master: bond0}}")
	a.luna("node get n1 bond0", "10.8.0.7")
}

func TestImportListsUnusableValues(t *testing.T) {
	t.Parallel()
	const (
		warewulf = "nodes:\n n1:\n  network devices:\n   m: {device: e1, hwaddr: '02:00:00:00:00:01', ipaddr: 10.9.0.1/24, mtu: 1500}\n   a: "
		xcat     = "a:\n objtype=network\n net=10.9.0.0/24\nn1:\n objtype=node\n ip=10.9.0.1\n "
		fabric   = "nicips.ib0=10.8.0.1\nb:\n objtype=network\n net=10.8.0.0/24\n "
	)
	head := newImportSite(t).head
	for _, tc := range [][3]string{
		{warewulf, "{device: e2, mtu: 0}", "a.mtu (n1)"},
		{warewulf, "{device: e2, mtu: jumbo}", "a.mtu (n1)"},
		{warewulf, "{device: e2, mtu: 1000, ipaddr6: 'fd00::1'}", "from 1280 to 65535"},
		{warewulf, "{device: ib0, mtu: 65520}", "from 68 to 4092"},
		{warewulf, "{device: e1.7, mtu: 9000}", "from 68 to 1500"},
		{warewulf, "{device: bond0, mtu: 9000}\n   b: {device: e2, mtu: 1500, tags: {master: bond0}}", "b.mtu (n1)"},
		{warewulf, "{device: e1, ipaddr: 10.9.0.2/24}", "a.ipaddr (n1)"},
		{warewulf, "{device: 'e1:0', ipaddr: 10.9.0.2/24}", "a.ipaddr (n1)"},
		{warewulf, "{hwaddr: '02:00:00:00:00:01', ipaddr: 10.9.0.2/24}", "a.ipaddr (n1)"},
		{warewulf, "{device: e1, ipaddr6: 'fd00::1'}", "fd00::/64"},
		{xcat, "nicips.e1:1=10.9.0.2", "nicips.e1:1 (n1)"},
		{xcat, "nicips.e1=10.9.0.1|tbd", "further addresses in nicips.e1 (n1)"},
		{xcat, "nicips.e1=10.9.0.1\n nicextraparams.e1=MTU=", "nicextraparams.e1 (n1)"},
		{xcat + fabric, "mtu=65520", "mtu (b)"},
		{xcat + fabric, "mtu=0", "mtu (b)"},
	} {
		t.Run(tc[1], func(t *testing.T) {
			a := administrator{t, head}
			defer a.try("undo")
			a.imports(tc[0]+tc[1], tc[2])
			a.luna("node get n1 BOOTIF", "10.9.0.1")
		})
	}
}

func TestImportReservesAddresses(t *testing.T) {
	t.Parallel()
	const source = "a:\n objtype=network\n net=10.9.0.0/24\n gateway=10.9.0.1\n tftpserver=10.9.0.2\n nameservers=10.9.0.254,192.0.2.1\n" +
		"s:\n objtype=site\n master=10.9.0.3\nmn:\n objtype=node\n groups=__mgmtnode\n ip=10.9.0.4\nn1:\n objtype=node\n"
	for _, exists := range []bool{false, true} {
		a := newImportSite(t)
		if exists {
			a.luna("network add a network=10.9.0.0/24")
		}
		a.imports(source)
		a.luna("node get n1 BOOTIF", "10.9.0.5")
		a.imports("n2:\n objtype=node\n ip=10.9.0.2\n", "the reservation (n2)")
	}
}

func TestImportReservesFileServer(t *testing.T) {
	t.Parallel()
	a := newImportSite(t)
	a.imports("nodes:\n n1: {network devices: {a: {ipaddr: 10.9.0.2/24}}, resources: {fstab: [{spec: '10.9.0.1:/home', file: /home}]}}")
	a.luna("node add n2 group=default")
	a.luna("node get n2 BOOTIF", "10.9.0.3")
}

func TestImportAgainWithDisks(t *testing.T) {
	t.Parallel()
	node := func(number, wipe string) string {
		return strings.NewReplacer("N", number, "WIPE", wipe).Replace(`
 nN:
  network devices: {a: {ipaddr: 10.9.0.N/24}}
  disks: {/dev/sda: {wipe_table: WIPE, partitions: {s: {number: '1', should_exist: true}}}}
  filesystems: {/dev/disk/by-partlabel/s: {format: xfs, path: /s, wipe_filesystem: WIPE}}`)
	}
	a := newImportSite(t)
	a.imports("nodes:" + node("1", "true"))
	a.imports("nodes:" + node("2", "true"))
	a.luna("node get n2 group -o json", `"default"`)
	a.imports("nodes:"+node("1", "false")+node("2", "false"), "These fields decide which disks a boot erases")
	out := a.imports("nodes:"+node("1", "false")+node("2", "true"), "the group (n1)", "the new group has no disks")
	if strings.Contains(out, "differ from the file") || strings.Contains(out, "has no partscript") {
		t.Errorf("the list has a difference that does not exist:\n%s", out)
	}
}

func TestImportAgainKeepsPageCountWithSize(t *testing.T) {
	t.Parallel()
	const source = "nodeprofiles:\n p: {kernel: {args: [hugepagesz=1G, hugepages=16, hugepagesz=2M, hugepages=512]}}\n" +
		"nodes:\n n1: {profiles: [p], network devices: {a: {ipaddr: 10.9.0.2/24}}}"
	a := newImportSite(t)
	a.imports(source)
	a.luna("node add x group=p")
	a.imports(strings.Replace(source, "=16", "=32", 1), "kernopts hugepages=16 of group p")
	a.luna("node get n1 kernopts", "hugepagesz=1G hugepages=32")
}
