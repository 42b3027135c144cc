package conformance

import (
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// privateOpt is a command that runs the agent with an empty /opt, because the path of the cluster is in /opt.
var privateOpt = []string{"unshare", "--mount", "--propagation", "private", "sh", "-euc", `mount -t tmpfs tmpfs /opt; exec "$@"`, "sh"}

// TestQuickstart verifies that the quick start of Luna 1.2 runs without errors on a new head, and creates the expected
// objects (decision 1).
func TestQuickstart(t *testing.T) {
	l := labtest.New(t, "quick")
	s, err := site.New(t.Context(), l, programs, 0)
	if err != nil {
		t.Fatal(err)
	}
	h, err := s.Add(t.Context(), "h1", netip.MustParseAddr(frontend))
	if err != nil {
		t.Fatal(err)
	}
	h.Around = privateOpt
	if err := h.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	d := shellAt(t, l, h).forTest(t)
	tree := labtest.SmallTree(t)
	kernels, err := filepath.Glob(filepath.Join(tree, "boot", "vmlinuz-*"))
	if err != nil || len(kernels) != 1 {
		t.Fatalf("the kernels of the tree are %q: %v", kernels, err)
	}
	version := strings.TrimPrefix(filepath.Base(kernels[0]), "vmlinuz-")
	d.ok("cd $D && echo 'echo the post script' > post.sh")
	output := map[string]string{}
	for _, line := range quickstartLines(t) {
		line = strings.NewReplacer(" IMG", " "+tree, "<kernel version>", version).Replace(line)
		stdin := ""
		if strings.HasSuffix(line, "--partscript -e") {
			stdin = "echo the part script\n"
		}
		start := time.Now()
		output[line] = d.okIn(stdin, "cd $D && "+line)
		t.Logf("%5.1f s  %s", time.Since(start).Seconds(), line)
	}
	checkQuickstart(d, tree, version)
	for line, want := range map[string]string{
		`curl "http://10.30.255.254:7050/luna?step=boot"`:                 "#!ipxe\n",
		`curl "http://10.30.255.254:7050/luna?step=install&node=node001"`: "#!/bin/bash\n",
		"luna node show node001 --script boot":                            "#!ipxe\n",
		"luna node show node001 --script install":                         "#!/bin/bash\n",
	} {
		if !strings.HasPrefix(output[line], want) || !strings.Contains(output[line], "node001") {
			t.Errorf("%s printed %.60q, want %q and node001", line, output[line], want)
		}
	}
}

// quickstartLines returns the commands of the quick start without comments.
func quickstartLines(t *testing.T) []string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", "quickstart-1.2.txt"))
	if err != nil {
		t.Fatal(err)
	}
	var lines []string
	for line := range strings.Lines(string(text)) {
		line, _, _ = strings.Cut(line, "  #")
		if line = strings.TrimSpace(line); line != "" && line[0] != '#' {
			lines = append(lines, line)
		}
	}
	return lines
}

// checkQuickstart verifies the objects that the quick start creates.
func checkQuickstart(d *shell, tree, version string) {
	d.Helper()
	d.rows("luna cluster show", "frontend_address", frontend, "path", "/opt/luna", "user", "luna",
		"dhcp_net", "[cluster]", "dhcp_range_start", "10.30.128.1", "dhcp_range_end", "10.30.140.255")
	d.prints(table([]string{"Name", "Network"}, []string{"cluster", "10.30.0.0/16"}, []string{"ipmi", "10.31.0.0/16"}), "luna network list")
	d.rows("luna osimage show compute", "path", tree, "kernver", version, "kernfile", "compute-vmlinuz-"+version, "initrdfile", "compute-initramfs-"+version)
	d.rows("luna bmcsetup show base", "user", "ladmin", "userid", "3")
	d.rows("luna switch show switch01", "oid", ".1.3.6.1.2.1.17.7.1.2.2.1.2", "network", "[ipmi]", "ip", "10.31.253.21")
	d.rows("luna group show compute", "osimage", "[compute]", "bmcsetup", "[base]", "domain", "[cluster]",
		"interfaces", "[BMC]:   [ipmi]:10.31.0.0/16\n[BOOTIF]:[cluster]:10.30.0.0/16",
		"partscript", "echo the part script", "postscript", "echo the post script")
	d.rows("luna node show node001", "group", "[compute]", "interfaces", "BMC:   10.31.0.1\nBOOTIF:10.30.0.1", "switch", "[switch01]", "port", "1",
		"service", "yes", "localboot", "yes", "setupbmc", "yes")
	d.rows("luna node show node002", "group", "[compute]", "interfaces", "BMC:   10.31.0.2\nBOOTIF:10.30.0.2", "switch", "-", "service", "no", "localboot", "no")
	if nodes := decodeNodes(d, "luna node list -o json"); len(nodes) != 2 {
		d.Errorf("there are %d nodes, want 2", len(nodes))
	}
	d.ok("cmp $D/compute-vmlinuz-" + version + " " + tree + "/boot/vmlinuz-" + version)
}
