package upgrade

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/internal/release"
	"github.com/clustervision/luna/test/internal/sitetest"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// must stops the test if err is not nil.
func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// labs counts the labs, because parallel tests need labs with different names.
var labs atomic.Int32

func newLab(t *testing.T) *lab.Lab {
	t.Helper()
	return labtest.New(t, fmt.Sprint("upgrade", labs.Add(1)))
}

// lastPrograms returns the directory with the programs of the last release. A test calls it before it becomes parallel, so that
// the compiler does not run beside the heads of another test.
func lastPrograms(t *testing.T) string {
	t.Helper()
	labtest.RequireRoot(t)
	return release.Programs(t, release.Newest().Commit)
}

// mesh is a cluster of three heads. At the beginning, every head runs the old release.
type mesh struct {
	*site.Site
	from    release.Release // the old release
	old     string          // the directory with the program of the old release
	nodes   int             // number of nodes: node001 and so on
	made    int             // number of heads created so far: h1 and so on
	clients []*client

	oldNode, newNode simulatedNode // with the installer of the old release, and with that of this source

	random     *rand.Rand
	undoable   []uint64 // entries of the change log, the oldest first
	hasFullLog bool
}

// emptyMesh returns a cluster of a release without any objects.
func emptyMesh(ctx context.Context, t *testing.T, from release.Release) *mesh {
	t.Helper()
	bin := sitetest.Bin(t)
	m := &mesh{Site: &site.Site{Lab: newLab(t), Bin: bin}, from: from, old: release.Programs(t, from.Commit), random: rand.New(rand.NewPCG(1, 2))}
	t.Cleanup(func() { must(t, m.NeverDiverged()) })
	for range 3 {
		h := m.add(ctx, t)
		h.Bin = m.old
		must(t, h.Start(ctx))
	}
	must(t, m.Mesh(ctx))
	must(t, m.Settle(ctx))
	return m
}

// newMesh returns a cluster of the last release with objects of several types. Two machines send DHCP requests until
// the test ends: node001 and an unknown machine.
func newMesh(ctx context.Context, t *testing.T) *mesh {
	t.Helper()
	m := emptyMesh(ctx, t, release.Newest())
	_, err := m.ServeDHCP(ctx)
	must(t, err)
	for i, args := range []string{
		"osimage add -n compute -o console=ttyS0 -p " + smallTree(t, t.TempDir()),
		"bmcsetup add -n ipmi",
		"group add -n compute -o compute -N cluster -b ipmi",
		"group add -n spare -o compute -N cluster",
		"switch add -n switch01 -N cluster -i 10.30.253.1",
		"otherdev add -n pdu[1-3] -N cluster -i 10.30.250.1+",
		"node add -g compute -n node[001-010]",
		"node change node[002-010] --switch switch01 --tag rack1",
		"osimage pack compute --copy_boot",
		"group add -n simulated -o compute -N cluster",
	} {
		luna(ctx, t, m.Heads[i%3], strings.Fields(args)...)
	}
	m.nodes = 10
	known := m.client(ctx, t, "known", "10.30.0.1/16")
	luna(ctx, t, m.Heads[1], "node", "change", "node001", "--mac", known.node.MAC().String())
	stranger := m.client(ctx, t, "stranger", "10.30.128.1/16")
	for _, c := range []*client{known, stranger} {
		c.requestLeases(t)
	}
	m.oldNode = m.addSimulatedNode(ctx, t, "old", m.old)
	m.newNode = m.addSimulatedNode(ctx, t, "new", m.Bin)
	return m
}

// smallTree writes a tree into a directory, and returns the directory. A build with --copy_boot accepts the tree, but no machine
// can boot it.
func smallTree(t *testing.T, dir string) string {
	t.Helper()
	for _, name := range []string{"boot/vmlinuz-6.1.0", "boot/initrd.img-6.1.0", "lib/modules/6.1.0/modules.dep"} {
		file := filepath.Join(dir, name)
		must(t, os.MkdirAll(filepath.Dir(file), 0o755))
		must(t, os.WriteFile(file, []byte(name+"\n"), 0o644))
	}
	return dir
}

// add creates a head without starting the agent.
func (m *mesh) add(ctx context.Context, t *testing.T) *site.Head {
	t.Helper()
	m.made++
	h, err := m.Add(ctx, fmt.Sprintf("h%d", m.made), netip.AddrFrom4([4]byte{10, 30, 255, byte(255 - m.made)}))
	must(t, err)
	return h
}

// removeHead stops a head without membership in the cluster, and removes the head from the list.
func (m *mesh) removeHead(t *testing.T, h *site.Head) {
	t.Helper()
	must(t, h.Agent.Stop(syscall.SIGTERM, 20*time.Second))
	m.Heads = slices.DeleteFunc(m.Heads, func(o *site.Head) bool { return o == h })
}

// join adds a head to the cluster, with an invitation from the member through.
func (m *mesh) join(ctx context.Context, t *testing.T, h, through *site.Head) error {
	t.Helper()
	_, err := h.Luna(ctx, "join", through.Addr.String(), "--token", luna(ctx, t, through, "head", "invite"))
	return err
}

// luna runs a luna command of the head's release on the head. The command must succeed.
func luna(ctx context.Context, t *testing.T, h *site.Head, args ...string) string {
	t.Helper()
	out, err := h.Luna(ctx, args...)
	must(t, err)
	return out
}

// refused verifies that a command failed with every given text in the error message.
func refused(t *testing.T, err error, words ...string) {
	t.Helper()
	var failure *site.Failure
	if !errors.As(err, &failure) {
		t.Fatalf("%v: want an error message with %q", err, words)
	}
	t.Log(failure)
	for _, w := range words {
		if !strings.Contains(failure.Stderr, w) {
			t.Errorf("%v: want an error message with %q", err, w)
		}
	}
}

// ask runs a luna command of this source on a head of either release. A warning on stderr, for
// example about stale data, is an error.
func (m *mesh) ask(ctx context.Context, h *site.Head, args ...string) (string, error) {
	cmd := h.Command(ctx, append([]string{filepath.Join(m.Bin, "luna"), "--server", "unix://" + h.Socket()}, args...)...)
	var errs bytes.Buffer
	cmd.Stderr = &errs
	out, err := cmd.Output()
	if said := strings.TrimSpace(errs.String()); err != nil || said != "" {
		return "", fmt.Errorf("luna %s on %s: %w", strings.Join(args, " "), h.Name, errors.Join(err, errors.New(said)))
	}
	return string(out), nil
}

// unsetNewField matches the lines that the new format adds to an export or removes from it: fields without a value.
func unsetNewField(oldFormat int) *regexp.Regexp {
	names := []string{"staged", "withdrawn"}
	fields := slices.Clone(inventory.FieldsOf("cluster"))
	for _, s := range inventory.Sections {
		fields = append(fields, inventory.FieldsOf(s.Object)...)
	}
	for _, f := range fields {
		if f.Since > oldFormat {
			names = append(names, f.Name)
		}
	}
	return regexp.MustCompile(`(?m)^ +(` + strings.Join(names, "|") + `): (null|false|0|""|\[\]|\{\})\n`)
}

// everything returns the complete inventory and the change log of a head.
func (m *mesh) everything(ctx context.Context, h *site.Head) (string, error) {
	export, err := m.ask(ctx, h, "export", "--secrets")
	if err != nil {
		return "", err
	}
	log, err := m.ask(ctx, h, "log", "-n", "0", "-o", "json")
	return unsetNewField(m.from.Format).ReplaceAllString(export, "") + log, err
}

// socket returns an API client for the Unix socket of a head.
func socket(h *site.Head) *api.Client {
	return &api.Client{Base: "http://luna", HTTP: &http.Client{Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return (&net.Dialer{}).DialContext(ctx, "unix", h.Socket())
		},
	}}}
}

// waitForSameInventory waits until every running head has the same inventory, and returns the inventory.
func (m *mesh) waitForSameInventory(ctx context.Context, t *testing.T) string {
	t.Helper()
	var all string
	must(t, site.Until(ctx, 20*time.Second, "every head has the same inventory", func() (err error) {
		all, err = m.sameOnAllHeads(ctx, m.everything)
		return err
	}))
	return all
}

// difference returns an error with the first line of difference between two texts, or nil.
func difference(a, b string) error {
	if a == b {
		return nil
	}
	x, y := strings.Split(a, "\n"), strings.Split(b, "\n")
	for i := range max(len(x), len(y)) {
		if i >= len(x) || i >= len(y) || x[i] != y[i] {
			return fmt.Errorf("line %d: %.2000q and %.2000q", i+1, x[min(i, len(x)-1)], y[min(i, len(y)-1)])
		}
	}
	return nil
}

// upgrade stops a head regularly and starts the head with this source, as a package manager does. Meanwhile nodes boot, and the
// other heads accept changes.
func (m *mesh) upgrade(ctx context.Context, t *testing.T, h *site.Head) {
	t.Helper()
	nodes := []simulatedNode{m.oldNode, m.newNode}
	var added []string
	m.whileBooting(ctx, t, nodes, func() {
		must(t, h.Agent.Stop(syscall.SIGTERM, 20*time.Second))
		added = m.change(ctx, t)
	})
	before := m.waitForNodes(ctx, t, added)
	for _, other := range m.running() {
		must(t, wantFormat(ctx, other, m.from.Format)) // the stopped head must be able to read the log after the restart
	}
	h.Bin = ""
	endsUpgrade := !slices.ContainsFunc(m.Heads, func(o *site.Head) bool { return o.Bin == m.old })
	if endsUpgrade {
		nodes = []simulatedNode{m.newNode} // the old installer is now told to restart
	}
	m.whileBooting(ctx, t, nodes, func() {
		must(t, h.Start(ctx))
		must(t, m.Settle(ctx))
	})
	if err := difference(before, m.waitForSameInventory(ctx, t)); err != nil {
		t.Errorf("the upgrade of %s changed the inventory: %v", h.Name, err)
	}
	m.waitForNewVersion(ctx, t, h)
}

// waitForNewVersion waits until every head shows the version of this source for an upgraded head.
func (m *mesh) waitForNewVersion(ctx context.Context, t *testing.T, h *site.Head) {
	t.Helper()
	self, err := socket(h).Self(ctx)
	must(t, err)
	must(t, site.Until(ctx, 20*time.Second, "every head shows the new release of "+h.Name, func() error {
		for _, asked := range m.Heads {
			out, err := m.ask(ctx, asked, "head", "show", h.Name)
			if err != nil {
				return err
			}
			if !strings.Contains(out, self.Version) {
				return fmt.Errorf("head show on %s does not contain %q:\n%s", asked.Name, self.Version, out)
			}
		}
		return nil
	}))
}

// restart starts the agent of a head again, with the programs in the directory bin.
func (m *mesh) restart(ctx context.Context, t *testing.T, h *site.Head, bin string) {
	t.Helper()
	must(t, h.Agent.Stop(syscall.SIGTERM, 20*time.Second))
	h.Bin = bin
	must(t, h.Start(ctx))
	must(t, m.Settle(ctx))
}

// write makes changes through every running head. At the end, every head must have the same inventory.
func (m *mesh) write(ctx context.Context, t *testing.T) {
	t.Helper()
	m.waitForNodes(ctx, t, m.change(ctx, t))
}

// change makes changes of several types through every running head, and returns the names of the nodes that it has added.
func (m *mesh) change(ctx context.Context, t *testing.T) (added []string) {
	t.Helper()
	m.randomChanges(ctx, t)
	for _, h := range m.running() {
		m.nodes++
		name := fmt.Sprintf("node%03d", m.nodes)
		m.changeDisks(ctx, t, h)
		m.changeBlades(ctx, t, h)
		m.changeNetboots(ctx, t, h)
		m.changeNodes(ctx, t, h, name)
		added = append(added, name)
	}
	return added
}

// waitForNodes waits until every running head has the same state, and returns the inventory, which must have the nodes.
func (m *mesh) waitForNodes(ctx context.Context, t *testing.T, added []string) string {
	t.Helper()
	m.waitForSameState(ctx, t)
	all := m.waitForSameInventory(ctx, t)
	for _, name := range added {
		if !strings.Contains(all, name) {
			t.Errorf("node %s was added but is missing", name)
		}
	}
	return all
}

// changeNodes adds a node, changes and deletes another one, and undoes a change.
func (m *mesh) changeNodes(ctx context.Context, t *testing.T, h *site.Head, node string) {
	t.Helper()
	type fields = map[string]any
	accepted := func(w api.Written, err error) api.Written {
		t.Helper()
		must(t, err)
		return w
	}
	c, gone := socket(h), "gone"+node
	mac := fmt.Sprintf("02:00:00:00:00:%02x", m.nodes)
	address := fields{"BOOTIF": fields{"4": fmt.Sprint("10.30.9.", m.nodes)}}
	accepted(c.Add(ctx, "node", node, fields{"group": "compute"}, api.Edit{}))
	accepted(c.Change(ctx, "node", node, fields{"mac": mac, "switch": "switch01", "tags+": []string{h.Name}}, api.Edit{}))
	accepted(c.Add(ctx, "node", gone, fields{"group": "compute"}, api.Edit{}))
	accepted(c.Change(ctx, "node", gone, fields{"interfaces": address}, api.Edit{}))
	accepted(c.Delete(ctx, "node", gone))
	comment := accepted(c.Change(ctx, "osimage", "compute", fields{"comment": node}, api.Edit{}))
	accepted(c.Undo(ctx, comment.Entry))
	_, err := c.Node(ctx, node) // a head must show a change immediately after accepting the change
	must(t, err)
}

// changeDisks adds a node with disks, an account and a file, and undoes the deletion of the node.
func (m *mesh) changeDisks(ctx context.Context, t *testing.T, h *site.Head) {
	t.Helper()
	name := fmt.Sprint("disk", m.nodes)
	document := fmt.Appendf(nil, `{"luna": 1, "groups": {"disks": {"osimage": "unpacked", "root": "disk", "interfaces": {"BOOTIF": {"4": "cluster"}},
		"disks": "- partitions: [{mount: /, size: %[2]dG}, {mount: /data, keep: true}]"}}, "osimages": {"unpacked": {"path": "/opt/luna/os/unpacked"}},
		"nodes": {"%[1]s": {"group": "disks"}}, "accounts": {"%[1]s": {"uid": 30%[2]d}}, "files": {"%[1]s:/etc/motd": {"content": "x"}}}`, name, m.nodes)
	_, err := socket(h).Apply(ctx, document, inventory.ModeApply)
	must(t, err)
	luna(ctx, t, h, "node", "reinstall", name)
	deleted, err := socket(h).Delete(ctx, "node", name)
	must(t, err)
	_, err = socket(h).Undo(ctx, deleted.Entry)
	must(t, err)
}

// changeBlades adds two nodes that share a BMC, and renames an account.
func (m *mesh) changeBlades(ctx context.Context, t *testing.T, h *site.Head) {
	t.Helper()
	name := fmt.Sprint("blade", m.nodes)
	document := fmt.Appendf(nil, `{"luna": 1, "bmcsetups": {"ipmi": {"console_command": "console %[1]s", "console_port": 2200}},
		"nodes": {"%[1]sa": {"group": "compute", "bmc_system": "1", "bmc_user": "ADMIN", "bmc_password": "factory"},
			"%[1]sb": {"group": "compute", "bmc_system": "2", "bmc_of": "%[1]sa"}},
		"accounts": {"%[1]s": {"uid": 40%[2]d, "expires": "2099-01-31"}, "of%[1]s": {"gid": 50%[2]d, "members": ["%[1]s"]}}}`, name, m.nodes)
	_, err := socket(h).Apply(ctx, document, inventory.ModeApply)
	must(t, err)
	luna(ctx, t, h, "account", "rename", name, "renamed"+name)
}

// changeNetboots adds a netboot entry, and selects it for a new node.
func (m *mesh) changeNetboots(ctx context.Context, t *testing.T, h *site.Head) {
	t.Helper()
	name := fmt.Sprint("tool", m.nodes)
	document := fmt.Appendf(nil, `{"luna": 1, "netboots": {"%[1]s": {"script": "#!ipxe\nexit\n", "after": "osimage"}},
		"nodes": {"%[1]s": {"group": "compute", "mac": "02:00:00:00:02:%02[2]x", "other_macs": ["02:00:00:00:03:%02[2]x"]}}}`, name, m.nodes)
	_, err := socket(h).Apply(ctx, document, inventory.ModeApply)
	must(t, err)
	luna(ctx, t, h, "node", "netboot", name, name)
}

// leader returns the current leader, according to the head asked.
func (m *mesh) leader(ctx context.Context, asked *site.Head) (*site.Head, error) {
	var list []site.HeadStatus
	if err := asked.JSON(ctx, &list, "head", "list"); err != nil {
		return nil, err
	}
	for _, h := range list {
		if h.Leader {
			return m.Head(h.Name), nil
		}
	}
	return nil, errors.New("no head is the leader")
}

// waitForLeader waits until a head of the wanted release is the leader. Until then, waitForLeader pauses each leader
// of the wrong release to cause an election.
func (m *mesh) waitForLeader(ctx context.Context, t *testing.T, old bool) {
	t.Helper()
	for range 20 { // each election has a random winner
		var leads *site.Head
		must(t, site.Until(ctx, 20*time.Second, "a leader is elected", func() (err error) {
			leads, err = m.leader(ctx, m.Heads[0])
			return err
		}))
		if (leads.Bin != "") == old {
			t.Logf("%s is the leader", leads.Name)
			return
		}
		leads.Agent.Pause()
		asked := m.Other(leads)
		err := site.Until(ctx, 20*time.Second, "a new leader is elected", func() error {
			h, err := m.leader(ctx, asked)
			if err == nil && h == leads {
				err = fmt.Errorf("%s is still the leader", h.Name)
			}
			return err
		})
		leads.Agent.Continue()
		must(t, err)
		must(t, m.Settle(ctx))
	}
	t.Fatalf("a head of the wrong release won twenty elections (want old release: %t)", old)
}

// wantFormat returns an error if the cluster uses a different log format.
func wantFormat(ctx context.Context, h *site.Head, want int) error {
	var s struct {
		Format int `json:"format"`
	}
	err := h.JSON(ctx, &s, "cluster", "status")
	if err == nil && s.Format != want {
		err = fmt.Errorf("%s reports log format %d, want %d", h.Name, s.Format, want)
	}
	return err
}

// client is a machine with repeated DHCP requests. Every answer must contain the same address.
type client struct {
	node *lab.Node
	want netip.Prefix

	mu      sync.Mutex
	answers int
	last    error // of the latest request
	wrong   []netip.Prefix
}

func (m *mesh) client(ctx context.Context, t *testing.T, name, address string) *client {
	t.Helper()
	n, err := m.Lab.Node(ctx, lab.NodeConfig{Name: name})
	must(t, err)
	c := &client{node: n, want: netip.MustParsePrefix(address)}
	m.clients = append(m.clients, c)
	return c
}

// requestLeases sends DHCP requests until the test ends.
func (c *client) requestLeases(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		tick := time.NewTicker(500 * time.Millisecond)
		defer tick.Stop()
		for {
			lease, err := c.node.DHCP(ctx, false)
			c.note(lease, err)
			select {
			case <-ctx.Done():
				return
			case <-tick.C:
			}
		}
	}()
	t.Cleanup(func() {
		cancel()
		<-done
		t.Logf("%s: %d answers", c.node.Name(), c.answers)
		for _, a := range c.wrong {
			t.Errorf("%s received address %s, want %s", c.node.Name(), a, c.want)
		}
	})
}

func (c *client) note(lease lab.Lease, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.last = err
	if err != nil {
		return
	}
	c.answers++
	if lease.Address != c.want {
		c.wrong = append(c.wrong, lease.Address)
	}
}

// waitForDHCP waits until each client has received two new answers. The first answer may belong to a
// request from before the call, the second answer cannot.
func (m *mesh) waitForDHCP(ctx context.Context, t *testing.T) {
	t.Helper()
	for _, c := range m.clients {
		c.mu.Lock()
		from := c.answers
		c.mu.Unlock()
		must(t, site.Until(ctx, 30*time.Second, c.node.Name()+" receives DHCP answers", func() error {
			c.mu.Lock()
			defer c.mu.Unlock()
			if c.answers < from+2 {
				return fmt.Errorf("no new answers: %w", c.last)
			}
			return nil
		}))
	}
}
