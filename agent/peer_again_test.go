package agent_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clustervision/luna/agent/agenttest"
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
  n1: {profiles: [p], comment: c, network devices: {a: {ipaddr: 10.9.0.1/24, mtu: 9000, tags: {DNS1: 10.9.0.9}}, b: {device: ib0}}}
  n2: {profiles: [p], network devices: {a: {ipaddr: 10.9.0.2/24, mtu: 9000}, b: {device: ib0}}}
  n3: {profiles: [p], network devices: {a: {ipaddr: 10.9.0.3/24, mtu: 9000}, b: {device: ib0}}}
`
	for _, tc := range []struct{ name, commands, edits, groups, listed string }{
		{"renamed group", "group rename p mine", "", "mine mine mine", ""},
		{"moved node", "group add mine osimage=el9 BOOTIF=cluster;node set n2 group=mine", "", "p mine p", ""},
		{"added node", "node add x group=p;group set p kernopts+=nosmt", "site: x|site: y", "p p p", "kernopts nosmt of group p (n[1-3]);the node (x)"},
		{"other profile", "", "[p]|[p, q]", "p p p", ""},
		{"other image", "", "el9|el10", "p p p", ""},
		{"no image", "node add x group=p", "image name: el9,|", "p p p", "boots the osimage el9"},
		{"other image of most nodes", "", "n1: {|n1: {image name: b, |n2: {|n2: {image name: b, ", "p-2 p-2 p",
			"the group (n[1-2]): the node moves from group p to p-2;osimage changes from el9 to b;root changes from disk to the default;loses the files /etc/x"},
		{"other login of a node", "", "n1: {|n1: {ipmi: {password: Hunter2b}, ", "p-2 p p", "the group (n1)"},
		{"removed values", "", "comment: c,||site: x||, mtu: 9000||, b: {device: ib0}||DNS1: 10.9.0.9||username: u,||  n3|#|[p]|[r]|  p:|  r:", "p p p",
			"comment (n1);variable site (n[1-2]);BOOTIF.mtu of group p;interface ib0 of group p;nameservers (cluster);bmcsetup of group p;the node (n3);tag p (n[1-2])"},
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
