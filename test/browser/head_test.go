package browser

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/agent/config"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/released"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/test/agenttest"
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

// fakeHead is a real head with 10,000 nodes, without services and with invented observations. Its clock stands still.
// It serves tests of the layout. The pictures of the manual come from real heads: see [TestPictures].
type fakeHead struct {
	*agenttest.Head
	start   time.Time
	server  *httptest.Server
	failure string // message of the failed nodes
}

// newHead starts a head that serves the page. Some nodes have failed with the given message.
func newHead(t testing.TB, failure string) *fakeHead {
	t.Helper()
	h := &fakeHead{start: time.Now(), failure: failure}
	h.Head = agenttest.Quiet(t, func(c *config.Config) { c.Now = func() time.Time { return h.start } })
	h.Mesh().ReportStatus(addDownloads)
	h.fill(t)

	mux := http.NewServeMux()
	mux.Handle("/", h.Agent)
	invent := func(path string, answer func(*http.Request) any) {
		mux.HandleFunc("GET "+path, func(w http.ResponseWriter, r *http.Request) {
			_ = json.NewEncoder(w).Encode(answer(r)) // fails if the browser is gone
		})
	}
	invent("/v1/why", h.why)
	invent("/v1/machines", h.machines)
	invent("/v1/status", h.status)
	mux.HandleFunc("GET "+api.PathEvents, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/x-ndjson")
		for _, e := range h.events(r.FormValue("node")) {
			_ = json.NewEncoder(w).Encode(e)
		}
	})
	h.server = httptest.NewUnstartedServer(h.Server().Page.Handler(mux))
	h.server.EnableHTTP2 = true
	h.server.StartTLS()
	t.Cleanup(h.server.Close)
	return h
}

// link returns a link to the page.
func (h *fakeHead) link(t testing.TB) string {
	t.Helper()
	l, err := h.Server().Page.WebLink(api.Caller{Role: api.RoleLocal})
	must(t, err)
	_, key, _ := strings.Cut(l.URL, "#")
	return h.server.URL + "/#" + key
}

// fill adds the objects to the inventory.
func (h *fakeHead) fill(t testing.TB) {
	t.Helper()
	key, address := bytes.Repeat([]byte("k"), 32), netip.MustParseAddr("10.30.255.254")
	file := inventory.Artifact{SHA256: strings.Repeat("ab", 32), Size: 137 << 20, Descriptor: []byte(`{}`)}
	h.Do(t, inventory.InitCluster{
		Cluster: inventory.Cluster{UUID: "0123", ClusterSettings: kit.Settings("10.30.255.254"), Secrets: inventory.Secrets{CACert: "x", CAKey: "x", GossipKey: key, BootKey: key}},
		Head:    inventory.Head{Name: "h1", Address: address},
	})
	h.Do(t, kit.AddNetwork{Name: "cluster", Prefix: netip.MustParsePrefix("10.30.0.0/16"), NSHostname: "h1", NSIP: address})
	h.Do(t, kit.AddOSImage{Name: "compute", Path: "/opt/luna/os/compute"})
	h.Do(t, inventory.PublishVersion{OSImage: "compute", Head: "h1", Version: inventory.ImageVersion{
		ID: "8facd5a91b3c0e77", Created: h.start.Add(-26 * time.Hour), KernVer: "6.1.0-9-amd64", Root: file, Kernel: file, Initrd: file, TokenInInitrd: true,
	}})
	h.Do(t, kit.AddGroup{Name: "compute", OSImage: "compute", Network: "cluster"})
	for rack := range racks {
		var names []string
		for i := range perRack {
			names = append(names, nameOf(rack*perRack+i))
		}
		h.Do(t, kit.AddNodes{Group: "compute", Names: names, Tags: []string{fmt.Sprintf("rack%d", rack+1)}})
	}
	h.fillStates(t)
	h.fillDetails(t)
}

// isDownloading reports whether a node is in one of the racks that boot.
func isDownloading(i int) bool { return i >= 6*perRack && i < 40*perRack }

func addDownloads(s *api.HeadStatus) {
	for i := range nodes {
		if isDownloading(i) {
			s.Progress[nameOf(i)] = state.Progress{Percent: float64(i % 100)}
		}
	}
}

// fillStates records the reports of nodes with problems, of racks that boot, and of nodes that are up.
func (h *fakeHead) fillStates(t testing.TB) {
	t.Helper()
	var c inventory.RecordStatus
	for i := range nodes {
		add := func(s inventory.Status) {
			c.Statuses = append(c.Statuses, inventory.NodeStatus{Name: nameOf(i), Status: s})
		}
		report := func(stage string, age time.Duration) inventory.Status {
			return inventory.Status{Stage: stage, Time: h.start.Add(-age), Head: "h1", Version: "8facd5a91b3c0e77"}
		}
		comeUp := func(age time.Duration) {
			add(report(plan.StageSuccess, age))
			add(inventory.Status{Up: true, UpSince: h.start.Add(-age)})
		}
		switch rack := i / perRack; {
		case i == 1:
			for step, stage := range []string{"boot.address", "boot.request", "install.request", "install.partscript", "install.download", "install.setnet"} {
				add(report(stage, time.Hour+time.Minute-time.Duration(step*step)*time.Second))
			}
			comeUp(time.Hour)
		case i >= 181 && i < 190:
			failed := report("install.partscript", 0)
			failed.Failed, failed.Message = true, h.failure
			add(failed)
		case i >= 200 && i < 206:
			add(report(inventory.StageAddress, time.Hour))
		case isDownloading(i):
			add(report(plan.StageDownload, time.Duration(i%90)*time.Second))
		case i%3001 == 7: // looping
			for boot := range 7 {
				add(report(inventory.StageRequest, time.Duration(7-boot)*3*time.Minute))
				add(report("install.request", time.Duration(7-boot)*3*time.Minute-time.Minute))
			}
		case i%2503 == 11: // down
			comeUp(72 * time.Hour)
			add(inventory.Status{UpSince: h.start.Add(-time.Hour)})
		case i%1999 == 150: // booted
			add(report(plan.StageSuccess, 0))
		case i == 77:
			service := report(inventory.StageRequest, 0)
			service.Message = released.Service
			add(service)
		case rack >= 40 && rack < 60:
			comeUp(time.Minute)
		case i < nodes-12:
			comeUp(72 * time.Hour)
		}
	}
	h.Do(t, c)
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
		report.Hardware = append(report.Hardware, inventory.HardwareRecord{
			Node: n.ID, MAC: n.MAC, Since: h.start,
			Arch: "amd64", Model: "Supermicro SYS-120U", BIOS: "1.4", CPU: "Xeon Gold 6338", Sockets: 2, Cores: 64, Threads: 128, MemoryMiB: int64(len(slots)) << 16,
			DIMMs: []plan.HardwarePart{{Count: len(slots), Name: "DDR4", Size: 64 << 30, Places: slots}},
		})
	}
	h.Do(t, report)
	before := h.View()
	h.Do(t, inventory.Apply{Mode: inventory.ModeAdd, Document: inventory.Document{Luna: inventory.DocumentVersion, Files: inventory.Objects[inventory.FileSettings]{
		"/etc/munge/munge.key": inventory.Given(inventory.FileSettings{Content: "key", Secret: true, Owner: new("munge")}),
		"%compute:/etc/motd":   inventory.Given(inventory.FileSettings{Content: "Welcome", Template: true}),
	}}})
	promotion, _ := kit.Promotion(before, h.View())
	h.Do(t, promotion)
}

func nameOf(i int) string { return fmt.Sprintf("node%05d", i+1) }

func (h *fakeHead) why(r *http.Request) any {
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
	switch r.FormValue("names") {
	case "":
		return []api.Finding{failed, stalled}
	case failed.Nodes[0]:
		return []api.Finding{failed}
	}
	return []api.Finding{}
}

func (h *fakeHead) events(node string) []api.Event {
	return []api.Event{
		{Time: h.start, Type: api.EventDHCP, Head: "h1", Node: node, Firmware: "UEFI x86-64", File: "ipxe.efi", Address: netip.MustParseAddr("10.30.0.2")},
		{Time: h.start.Add(time.Second), Type: api.EventFile, Head: "h2", Node: node, File: "ipxe.efi", Sent: 1 << 20, Size: 1 << 20},
	}
}

func (h *fakeHead) machines(*http.Request) any {
	return []api.Machine{{
		MAC: "52:54:00:00:01:02", Vendor: "Supermicro", Network: "cluster", Address: netip.MustParseAddr("10.30.128.1"), Firmware: "UEFI x86-64",
		First: h.start, Last: h.start, Similar: []string{nameOf(1)},
	}}
}

func (h *fakeHead) status(*http.Request) any {
	s := api.ClusterStatus{Asked: "h1", Leader: "h1", Voters: 3, Alive: 2, Quorum: 2, Warnings: []string{"h3: does not answer since 03:02:10"}}
	s.PendingWipes = []api.ArmedNodes{{Nodes: []string{nameOf(1), nameOf(2)}, Erases: "the installed system"}}
	for i, state := range []string{"alive", "alive", "failed"} {
		s.Heads = append(s.Heads, api.Head{
			Name: fmt.Sprintf("h%d", i+1), Address: netip.AddrFrom4([4]byte{10, 30, 255, byte(254 - i)}), State: state, Version: "2.1",
			Networks: []string{}, Disks: []api.Disk{{Path: "/var/lib/luna", Used: 41}},
		})
	}
	return s
}
