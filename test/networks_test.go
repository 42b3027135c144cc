package test

import (
	"context"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// maxLookup is the longest permitted lookup of a name while two of three heads are off. The resolver waits one second for each
// of these heads.
const maxLookup = 3 * time.Second

// TestNetworks verifies the assignment of machines to nodes, the name service, and the network settings of nodes, with a cluster
// of three heads.
func TestNetworks(t *testing.T) {
	s := newMesh(t, "networks", 3)
	_, err := s.ServeDHCP(t.Context())
	must(t, err)
	tree := kernelTree(t, s.Lab)
	for path, text := range map[string]string{
		"boot/initramfs-6.1.0.img":         "an initrd\n",
		"usr/lib/systemd/systemd-networkd": "", // the installer writes the network configuration for this program
	} {
		must(t, os.MkdirAll(filepath.Dir(filepath.Join(tree, path)), 0o755))
		must(t, os.WriteFile(filepath.Join(tree, path), []byte(text), 0o644))
	}
	addGroup(t, s.Heads[0], tree)
	luna(t, s.Heads[0], "osimage", "pack", "compute", "--copy_boot")
	t.Run("SwitchPorts", func(t *testing.T) { testSwitchPorts(t, s) })
	t.Run("Names", func(t *testing.T) { testNames(t, s) })
	t.Run("RemovedHead", func(t *testing.T) { testRemovedHead(t, s) })
}

// testNames verifies that each head resolves each name and address of the inventory, that BIND accepts the exported zones, and
// that an installed node resolves names while two of three heads are off.
func testNames(t *testing.T, s *site.Site) {
	ctx := labtest.Context(t, 2*time.Minute)
	h := s.Heads[0]
	networks := []string{"cluster", "ipmi", "six"}
	for _, command := range []string{
		"network change cluster --ns_hostname master",
		"network add -n ipmi -N 10.31.0.0 -P 24 --ns_hostname master",
		"network add -n six -N fd00:1:: -P 64 --ns_hostname master",
		"bmcsetup add -n base",
		"group add -n storage -o compute -N cluster -b base -bn ipmi",
		"group change storage -i BOOTIF --setnet six",
		"node add -g storage -n storage[01-40]",
		"switch add -n core -N ipmi -i 10.31.0.200",
		"otherdev add -n pdu -N cluster -i 10.30.3.9",
	} {
		luna(t, h, strings.Fields(command)...)
	}
	_, err := h.LunaIn(ctx, "www CNAME storage01\n", "network", "change", "cluster", "--include")
	must(t, err)

	records := []string{"www.cluster. CNAME storage01.cluster."}
	addresses := map[string]string{} // IPv4 addresses in the network "cluster" by name
	for _, network := range networks {
		for line := range strings.Lines(luna(t, h, "network", "show", network, "--reservedips")) {
			colon := strings.LastIndexByte(line, ':')
			address, name := netip.MustParseAddr(line[:colon]), strings.TrimSpace(line[colon+1:])
			reverse, err := dns.ReverseAddr(address.String())
			must(t, err)
			rrtype := "A"
			if address.Is6() {
				rrtype = "AAAA"
			}
			records = append(records, fmt.Sprintf("%s.%s. %s %s", name, network, rrtype, address), fmt.Sprintf("%s PTR %s.%s.", reverse, name, network))
			if network == "cluster" {
				addresses[name] = address.String()
			}
		}
	}
	for _, h := range s.Heads {
		must(t, site.Until(ctx, 5*time.Second, h.Name+" resolves every name", func() error { return resolve(ctx, h, records) }))
	}
	t.Logf("each head resolves %d names and addresses", len(records))
	for path := range strings.FieldsSeq(luna(t, h, "cluster", "makedns", "--export", t.TempDir())) {
		if zone, ok := strings.CutSuffix(filepath.Base(path), ".luna.zone"); ok {
			if out, err := exec.CommandContext(ctx, "named-checkzone", zone, path).CombinedOutput(); err != nil {
				t.Errorf("named-checkzone %s: %v\n%s", zone, err, out)
			}
		}
	}
	testLookups(t, s, addresses["storage02"])
}

// resolve asks a head for records with dig. The result is an error unless the answers are the same records.
func resolve(ctx context.Context, h *site.Head, records []string) error {
	var queries strings.Builder
	for _, r := range records {
		words := strings.Fields(r)
		fmt.Fprintf(&queries, "@%s +noall +answer %s %s\n", h.Addr, words[0], words[1])
	}
	dig := h.Command(ctx, "dig", "-f", "-")
	dig.Stdin = strings.NewReader(queries.String())
	out, err := dig.Output()
	if err != nil {
		return fmt.Errorf("dig: %w: %s", err, out)
	}
	var answers []string
	for line := range strings.Lines(string(out)) {
		if words := strings.Fields(line); len(words) == 5 { // name, TTL, IN, type, data
			answers = append(answers, words[0]+" "+words[3]+" "+words[4])
		}
	}
	for i, r := range records {
		if i >= len(answers) || answers[i] != r {
			return fmt.Errorf("no record %s in the answers:\n%s", r, out)
		}
	}
	return nil
}

// testLookups installs node storage01, and measures lookups on the node while the first two name servers of the node are off.
func testLookups(t *testing.T, s *site.Site, address string) {
	ctx := labtest.Context(t, time.Minute)
	node, err := s.Lab.Node(ctx, lab.NodeConfig{Name: "storage01"})
	must(t, err)
	luna(t, s.Heads[0], "node", "change", "storage01", "--mac", node.MAC().String())
	root, err := installOn(ctx, s, node)
	must(t, err)
	resolver := filepath.Join(root, "etc/resolv.conf")
	text, err := os.ReadFile(resolver)
	must(t, err)
	var servers []*site.Head
	for line := range strings.Lines(string(text)) {
		for _, h := range s.Heads {
			if strings.TrimSpace(line) == "nameserver "+h.Addr.String() {
				servers = append(servers, h)
			}
		}
	}
	if len(servers) != 3 {
		t.Fatalf("the node has %d heads as name servers, want 3:\n%s", len(servers), text)
	}
	lookup := func(state string) {
		t.Helper()
		suspended, began := suspendedTime(t), time.Now()
		script := `mount --bind "$0" /etc/resolv.conf && getent ahosts storage02`
		out, err := node.Command(ctx, "unshare", "--mount", "sh", "-c", script, resolver).CombinedOutput()
		took := time.Since(began)
		t.Logf("%s: a lookup takes %.2f s", state, took.Seconds())
		if err != nil || !strings.Contains(string(out), address) {
			t.Errorf("lookup of storage02: %v, %s, want %s", err, out, address)
		}
		labtest.Limit(t, "duration of the lookup", took-suspended(), maxLookup)
	}
	off := servers[:2]
	lookup("three heads")
	for _, h := range off {
		h.Agent.Kill9()
	}
	lookup("the agents of two heads are killed")
	for _, h := range off {
		must(t, h.Cut(ctx))
	}
	lookup("two heads are disconnected")
	for _, h := range off {
		must(t, h.Heal(ctx))
		must(t, h.Start(ctx))
	}
	must(t, s.Settle(ctx))
}

// testRemovedHead verifies that nodes get no address of a removed head: by DHCP, in boot scripts, install plans and installed
// files, and in the exported files for DHCP and DNS servers. One of the nodes is behind a DHCP relay.
func testRemovedHead(t *testing.T, s *site.Site) {
	ctx := labtest.Context(t, 3*time.Minute)
	removed, h := s.Heads[0], s.Heads[1]
	must(t, s.Relay(ctx, "routed", netip.MustParsePrefix("10.40.255.250/16")))
	for _, command := range []string{
		"network add routed network=10.40.0.0/16 gateway=10.40.255.250 ns_ip=10.40.255.250 dhcp_range=10.40.128.1-10.40.140.255",
		"group add -n routed -o compute -N routed",
		"node add -g compute -n local",
		"node add -g routed -n remote",
	} {
		luna(t, h, strings.Fields(command)...)
	}
	must(t, site.Until(ctx, 20*time.Second, "a head answers DHCP for the network behind the router", func() error {
		_, err := s.HolderOf(ctx, h, "routed")
		return err
	}))
	var nodes []*lab.Node
	for _, config := range []lab.NodeConfig{{Name: "local"}, {Name: "remote", Network: "routed"}} {
		n, err := s.Lab.Node(ctx, config)
		must(t, err)
		luna(t, h, "node", "change", config.Name, "--mac", n.MAC().String())
		nodes = append(nodes, n)
	}
	// contains reports whether a text contains the address, also in the form of a reverse zone.
	contains := func(text string) bool {
		return strings.Contains(text, removed.Addr.String()) || strings.Contains(text, "\n254.255\t")
	}
	for source, text := range nodeValues(ctx, t, s, h, nodes) {
		if !contains(text) {
			t.Errorf("%s: no address of %s before the removal:\n%s", source, removed.Name, text)
		}
	}
	removed.Agent.Kill9()
	luna(t, h, "head", "remove", removed.Name, "--force")
	for source, text := range nodeValues(ctx, t, s, h, nodes) {
		if contains(text) {
			t.Errorf("%s: an address of %s after the removal:\n%s", source, removed.Name, text)
		}
	}
}

// nodeValues installs the nodes, and returns the values for nodes by source. The files for DHCP and DNS servers come from h.
func nodeValues(ctx context.Context, t *testing.T, s *site.Site, h *site.Head, nodes []*lab.Node) map[string]string {
	t.Helper()
	all := map[string]string{}
	for _, n := range nodes {
		logged := len(n.Console())
		root, err := installOn(ctx, s, n)
		must(t, err)
		all["DHCP and boot scripts of "+n.Name()] = n.Console()[logged:]
		all["installed files of "+n.Name()] = textOf(t, filepath.Join(root, "etc"))
		all["install plan of "+n.Name()] = luna(t, h, "node", "show", n.Name(), "--script", "install")
		must(t, os.RemoveAll(root))
	}
	for _, command := range []string{"makedhcp", "makedns"} {
		dir := t.TempDir()
		luna(t, h, "cluster", command, "--export", dir)
		all["files of "+command] = textOf(t, dir)
	}
	return all
}

// textOf returns the text of all files in a directory.
func textOf(t *testing.T, dir string) string {
	t.Helper()
	var all []byte
	must(t, filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		text, err := os.ReadFile(path)
		all = slices.Concat(all, text, []byte("\n"))
		return err
	}))
	return string(all)
}
