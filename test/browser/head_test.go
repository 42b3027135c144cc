package browser

import (
	"bytes"
	"context"
	"crypto/x509"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/clustervision/luna/agent/server"
	"github.com/clustervision/luna/agent/web"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/fsm"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/test/kit"
)

const (
	racks   = 250
	perRack = 40
	nodes   = racks * perRack
)

// Messages of a failed node.
const (
	// noDisk is an ordinary message.
	noDisk = "Could not stat device /dev/nvme0n1"
	// markup must appear as text, and must not create an element.
	markup = `<img src=x onerror=alert(1)> no /dev/nvme0n1`
)

// fakeHead is a head with 10,000 nodes: the real state machine, API and web page, without Raft and with invented observations.
// It serves tests of the layout. The pictures of the manual come from real heads: see [TestPictures].
type fakeHead struct {
	server.Backend
	page    *web.Page
	machine *fsm.Machine
	index   uint64
	start   time.Time
	server  *httptest.Server
	failure string // message of the failed nodes
}

// newHead starts a head that serves the page. Some nodes have failed with the given message.
func newHead(t testing.TB, failure string) *fakeHead {
	t.Helper()
	srv := httptest.NewUnstartedServer(nil)
	h := &fakeHead{machine: fsm.New(), start: time.Now(), server: srv, failure: failure}
	srv.EnableHTTP2 = true
	h.page = web.New(web.Options{
		View: h.View, Now: time.Now, Address: srv.Listener.Addr().String(), Leaf: func() *x509.Certificate { return srv.Certificate() },
	})
	srv.Config.Handler = h.page.Handler(server.Handler(h, "test", slog.New(slog.DiscardHandler), func(r *http.Request) api.Caller {
		c, _ := h.page.Caller(r)
		return c
	}))
	srv.StartTLS()
	t.Cleanup(srv.Close)
	h.fill(t)
	return h
}

// link returns a link to the page.
func (h *fakeHead) link(t testing.TB) string {
	t.Helper()
	l, err := h.WebLink(t.Context(), api.Caller{Role: api.RoleLocal})
	if err != nil {
		t.Fatal(err)
	}
	return l.URL
}

// fill adds the objects to the inventory.
func (h *fakeHead) fill(t testing.TB) {
	t.Helper()
	key, address := bytes.Repeat([]byte("k"), 32), netip.MustParseAddr("10.30.255.254")
	file := inventory.Artifact{SHA256: strings.Repeat("ab", 32), Size: 137 << 20, Descriptor: []byte(`{}`)}
	h.do(t, inventory.InitCluster{
		Cluster: inventory.Cluster{UUID: "0123", ClusterSettings: kit.Settings("10.30.255.254"), Secrets: inventory.Secrets{CACert: "x", CAKey: "x", GossipKey: key, BootKey: key}},
		Head:    inventory.Head{Name: "h1", Address: address},
	})
	h.do(t, kit.AddNetwork{Name: "cluster", Prefix: netip.MustParsePrefix("10.30.0.0/16"), NSHostname: "h1", NSIP: address})
	h.do(t, kit.AddOSImage{Name: "compute", Path: "/opt/luna/os/compute"})
	h.do(t, inventory.PublishVersion{OSImage: "compute", Head: "h1", Version: inventory.ImageVersion{
		ID: "8facd5a91b3c0e77", Created: h.start.Add(-26 * time.Hour), KernVer: "6.1.0-9-amd64", Root: file, Kernel: file, Initrd: file, TokenInInitrd: true,
	}})
	h.do(t, kit.AddGroup{Name: "compute", OSImage: "compute", Network: "cluster"})
	for rack := range racks {
		var names []string
		for i := range perRack {
			names = append(names, nameOf(rack*perRack+i))
		}
		h.do(t, kit.AddNodes{Group: "compute", Names: names, Tags: []string{fmt.Sprintf("rack%d", rack+1)}})
	}
	for i, stage := range []string{"boot.address", "boot.request", "install.request", "install.partscript", "install.download", "install.setnet", "install.success"} {
		h.do(t, inventory.RecordStatus{Statuses: []inventory.NodeStatus{{Name: nameOf(1),
			Stage: stage, Time: h.start.Add(time.Duration(i*i) * time.Second), Head: "h1", Version: "8facd5a91b3c0e77"}}})
	}
	h.do(t, inventory.RecordStatus{Statuses: []inventory.NodeStatus{{Name: nameOf(181),
		Stage: "install.partscript", Time: h.start, Head: "h1", Failed: true, Message: h.failure}}})
	h.fillDetails(t)
}

// fillDetails adds files and hardware. The second node lacks a DIMM.
func (h *fakeHead) fillDetails(t testing.TB) {
	t.Helper()
	var report inventory.RecordStatus
	for n := range h.View().Nodes() {
		slots := []string{"A1", "A2", "B1", "B2"}
		if n.Name == nameOf(1) {
			slots = slots[:3]
		}
		report.Hardware = append(report.Hardware, inventory.HardwareRecord{Node: n.ID, MAC: n.MAC, Since: h.start,
			Arch: "amd64", Model: "Supermicro SYS-120U", BIOS: "1.4", CPU: "Xeon Gold 6338", Sockets: 2, Cores: 64, Threads: 128, MemoryMiB: int64(len(slots)) << 16,
			DIMMs: []plan.HardwarePart{{Count: len(slots), Name: "DDR4", Size: 64 << 30, Places: slots}}})
	}
	h.do(t, report)
	h.do(t, inventory.Apply{Mode: inventory.ModeAdd, Document: inventory.Document{Luna: inventory.DocumentVersion, Files: inventory.Objects[inventory.FileSettings]{
		"/etc/munge/munge.key": inventory.Given(inventory.FileSettings{Content: "key", Secret: true, Owner: new("munge")}),
		"%compute:/etc/motd":   inventory.Given(inventory.FileSettings{Content: "Welcome", Template: true}),
	}}})
}

func (h *fakeHead) Preview(by inventory.Asker, c inventory.Command) (inventory.Result, []inventory.Change, *inventory.Inventory, error) {
	r, changes, then := h.machine.Preview(inventory.Envelope{Asker: by, Command: c})
	return r, changes, then, nil
}

func nameOf(i int) string { return fmt.Sprintf("node%05d", i+1) }

func (h *fakeHead) do(t testing.TB, c inventory.Command) {
	t.Helper()
	h.index++
	c, err := kit.Translate(h.View(), c)
	if err != nil {
		t.Fatal(err)
	}
	b, err := inventory.Envelope{By: "root", At: h.start, Command: c}.Encode()
	if err != nil {
		t.Fatal(err)
	}
	if r := h.machine.Apply(&raft.Log{Index: h.index, Data: b}).(inventory.Result); r.Error != nil {
		t.Fatalf("%s: %v", inventory.Verb(c), r.Error)
	}
}

func (h *fakeHead) View() *inventory.Inventory { return h.machine.View() }

func (h *fakeHead) WebLink(ctx context.Context, by api.Caller) (api.WebLink, error) {
	return h.page.WebLink(ctx, by)
}

func (*fakeHead) Fresh(context.Context) error { return nil }

func (*fakeHead) Self(context.Context) (api.HeadStatus, error) {
	return api.HeadStatus{Name: "h1", Time: time.Now()}, nil
}

func (*fakeHead) Progress(context.Context, []string) map[string]state.Progress { return nil }

// States returns six kinds of problems, racks that boot, and nodes that are up.
func (h *fakeHead) States(_ context.Context, names []string) []state.NodeState {
	all := make([]state.NodeState, nodes)
	for i := range all {
		s := state.NodeState{Name: nameOf(i), State: state.Up, Stage: "install.success", Since: h.start.Add(-72 * time.Hour)}
		s.Version = "8facd5a91b3c0e77"
		switch rack := i / perRack; {
		case i >= 181 && i < 190:
			s.State, s.Stage, s.Reason = state.Failed, "install.partscript", h.failure
		case i >= 200 && i < 206:
			s.State, s.Stage = state.Stalled, "boot.address"
		case i%3001 == 7:
			s.State, s.Stage, s.Boots = state.Looping, "install.request", 7
		case i%2503 == 11:
			s.State = state.Down
		case i%1999 == 150:
			s.State = state.Booted
		case i == 77:
			s.State = state.Service
		case rack >= 5 && rack < 40:
			s.State, s.Stage, s.Percent = state.Booting, "install.download", float64(i%100)
			s.Since = h.start.Add(-time.Duration(i%90) * time.Second)
		case rack >= 40 && rack < 60:
			s.Since = h.start.Add(-time.Minute)
		case i >= nodes-12:
			s.State, s.Stage = state.New, ""
		}
		all[i] = s
	}
	return slices.DeleteFunc(all, func(s state.NodeState) bool { return names != nil && !slices.Contains(names, s.Name) })
}

func (h *fakeHead) Why(_ context.Context, names []string) []api.Finding {
	failed := api.Finding{
		Rule: "no-disk", State: state.Failed, Problem: "The partition script fails", Cause: h.failure, Since: h.start,
		Evidence: []string{"install.partscript failed on 9 nodes"},
		Changes:  []api.RelatedChange{{ID: 253, Time: h.start, By: "root", Objects: []string{"group/compute"}}},
		Remedies: []api.Remedy{{Command: "luna undo 253", Effect: "restores the previous partition script"}},
	}
	for i := 181; i < 190; i++ {
		failed.Nodes = append(failed.Nodes, nameOf(i))
	}
	stalled := api.Finding{
		Rule: "no-loader", State: state.Stalled, Problem: "Nodes receive an address and request no boot loader", Cause: "A firewall blocks TFTP from rack6",
		Since: h.start, Nodes: []string{nameOf(200), nameOf(201), nameOf(202), nameOf(203), nameOf(204), nameOf(205)},
		Remedies: []api.Remedy{{Command: "luna doctor", Effect: "tests TFTP between the heads"}},
	}
	switch {
	case names == nil:
		return []api.Finding{failed, stalled}
	case names[0] == failed.Nodes[0]:
		return []api.Finding{failed}
	}
	return []api.Finding{}
}

func (h *fakeHead) Events(_ context.Context, q api.EventQuery) []api.Event {
	return []api.Event{
		{Time: h.start, Type: api.EventDHCP, Head: "h1", Node: q.Node, Firmware: "UEFI x86-64", File: "ipxe.efi", Address: netip.MustParseAddr("10.30.0.2")},
		{Time: h.start.Add(time.Second), Type: api.EventFile, Head: "h2", Node: q.Node, File: "ipxe.efi", Sent: 1 << 20, Size: 1 << 20},
	}
}

func (h *fakeHead) Machines(context.Context) []api.Machine {
	return []api.Machine{{
		MAC: "52:54:00:00:01:02", Vendor: "Supermicro", Network: "cluster", Address: netip.MustParseAddr("10.30.128.1"), Firmware: "UEFI x86-64",
		First: h.start, Last: h.start, Similar: []string{nameOf(1)},
	}}
}

func (h *fakeHead) Status(context.Context) (api.ClusterStatus, error) {
	s := api.ClusterStatus{Asked: "h1", Leader: "h1", Voters: 3, Alive: 2, Quorum: 2, Warnings: []string{"h3: does not answer since 03:02:10"}}
	s.Armed = []api.ArmedNodes{{Nodes: []string{nameOf(1), nameOf(2)}, Erases: "the installed system"}}
	for i, state := range []string{"alive", "alive", "failed"} {
		s.Heads = append(s.Heads, api.Head{
			Name: fmt.Sprintf("h%d", i+1), Address: netip.AddrFrom4([4]byte{10, 30, 255, byte(254 - i)}), State: state, Version: "2.1",
			Networks: []string{}, Disks: []api.Disk{{Path: "/var/lib/luna", Used: 41}},
		})
	}
	return s, nil
}

func (h *fakeHead) BriefStates(ctx context.Context, names []string) []state.NodeState {
	return h.States(ctx, names)
}
