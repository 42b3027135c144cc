package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/test/agenttest"
	"github.com/clustervision/luna/test/kit"
)

// testHead is a real head without services, on an invented machine. [testHead.front] adds invented answers about other heads,
// builds and BMCs.
type testHead struct {
	*agenttest.Head

	mu       sync.Mutex
	asked    int                 // number of calls of heads
	token    string              // the token of join
	after    []inventory.Command // each call of heads applies the next command
	failing  *inventory.Error    // the error of build
	behind   uint64              // replication lag of h2; each call of heads reduces the lag
	dead     bool                // h2 failed
	silent   bool                // heads does not answer
	warnings []string            // of h2
	stale    string              // the reason why answers may be old
	rotation int                 // the step of the rotation of the keys
}

// created is the time of all events in the tests.
var created = time.Date(2026, 1, 2, 15, 4, 5, 0, time.UTC)

// appliedIndex is the invented position of all heads in the Raft log.
const appliedIndex = 21

const testUUID = "0b6e2a52-6c1c-4a1e-9d5e-0d0f6f1d2c3b"

// asRoot is the sender of all requests over the socket.
var asRoot = api.Caller{Name: "root", From: "h1", Role: api.RoleLocal}

func newTestHead(t testing.TB) *testHead {
	t.Helper()
	h := &testHead{Head: agenttest.Quiet(t)}
	h.Server().Identify = func(*http.Request) api.Caller { return asRoot }
	h.Server().Prepare = h.prepare
	h.Mesh().ReportStatus(h.addDownloads)
	return h
}

// addDownloads invents the progress of the nodes that download their image.
func (h *testHead) addDownloads(s *api.HeadStatus) {
	inv := h.View()
	for n := range inv.Nodes() {
		if state.StatusOf(inv, n).Stage == plan.StageDownload {
			s.Progress[n.Name] = state.Progress{Percent: 66.666, Age: 3}
		}
	}
}

// proposeAs commits a command, and returns a refusal as an error.
func (h *testHead) proposeAs(by inventory.Asker, c inventory.Command) error {
	c, err := kit.Translate(h.View(), c)
	if err != nil {
		return err
	}
	r, err := h.Mesh().ProposeFormat(context.Background(), by, c, inventory.FormatVersion)
	return cmp.Or(err, r.Into(nil))
}

func invitation(ttl time.Duration) api.InviteReply {
	return api.InviteReply{Token: "luna1.token", Expires: created.Add(ttl)}
}

func (h *testHead) propose(c inventory.Command) error {
	return h.proposeAs(inventory.Asker{By: "test"}, c)
}

func (h *testHead) step() error {
	h.mu.Lock()
	h.asked++
	var next inventory.Command
	if h.asked > 1 && len(h.after) > 0 {
		next, h.after = h.after[0], h.after[1:]
	}
	h.mu.Unlock()
	if next == nil {
		return nil
	}
	return h.propose(next)
}

func (h *testHead) self(*http.Request) (api.HeadStatus, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	s := api.HeadStatus{Name: "h1", Format: inventory.FormatVersion, Warnings: []string{}, Progress: map[string]state.Progress{}}
	if _, ok := h.View().Cluster(); ok {
		s.Member, s.Leader, s.AppliedIndex, s.CommitIndex = true, "h1", appliedIndex, appliedIndex
	}
	if h.token != "" { // each call advances the join by a step
		h.asked++
		s.Name, s.Member, s.AppliedIndex, s.CommitIndex = "h2", true, min(uint64(h.asked), 3), 3
		if h.asked > 1 {
			s.Leader = "h1"
		}
	}
	return s, nil
}

func (h *testHead) heads(r *http.Request) ([]api.Head, error) {
	h.mu.Lock()
	silent := h.silent
	h.mu.Unlock()
	if silent {
		<-r.Context().Done()
		return nil, r.Context().Err()
	}
	if err := h.step(); err != nil {
		return nil, err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	inv, all := h.View(), []api.Head{}
	for head := range inv.Heads() {
		w := api.Head{
			Name: head.Name, Address: head.Address, State: "alive", Role: "voter", Leader: head.Name == "h1",
			AppliedIndex: appliedIndex, Networks: []string{}, Version: "test", Joined: created, Since: created,
			Addresses: append([]netip.Prefix{}, head.Addresses...), Warnings: []string{},
			Drained: head.Drained, Witness: head.Witness, Weight: max(1, head.Weight), Disks: []api.Disk{},
		}
		if head.Name == "h1" && h.stale != "" {
			w.CutOff = 70
		}
		if head.Name == "h2" {
			w.Warnings = append(w.Warnings, h.warnings...)
			w.AppliedIndex -= h.behind
			h.behind -= min(h.behind, 1)
		}
		if head.Name == "h2" && h.dead {
			w.State, w.AppliedIndex = "failed", 0
		}
		for n := range inv.Networks() {
			if n.Duty.Holder == head.ID {
				w.Networks = append(w.Networks, n.Name)
			}
		}
		all = append(all, w)
	}
	return all, nil
}

// machines returns two unknown machines. The machine with the second request has the first switch port.
func (h *testHead) machines(*http.Request) ([]api.Machine, error) {
	at := time.Date(2026, 9, 1, 12, 0, 0, 0, time.UTC)
	all := []api.Machine{
		{MAC: "52:54:00:00:01:01", Network: "cluster", Switch: "sw1", Port: "10", Firmware: "PXE, x86 with a BIOS (0)", First: at, Last: at},
		{MAC: "52:54:00:00:01:02", Network: "cluster", Switch: "sw1", Port: "9", Firmware: "iPXE, x86 with a BIOS (0)", First: at.Add(time.Minute), Last: at.Add(time.Hour), Similar: []string{"node001"}},
	}
	return slices.DeleteFunc(all, func(m api.Machine) bool {
		_, isNode := h.View().NodeByMAC(m.MAC)
		return isNode
	}), nil
}

func (h *testHead) initCluster(p inventory.Patch[inventory.ClusterSettings]) (api.InitReply, error) {
	c := inventory.Cluster{
		UUID: testUUID, ClusterSettings: inventory.DefaultClusterSettings(),
		Secrets: inventory.Secrets{CAKey: "key", GossipKey: make([]byte, 32), BootKey: make([]byte, 32)},
	}
	p.Into(&c.ClusterSettings)
	if err := errors.Join(p.Check("general"), onThisHead(p)); err != nil {
		return api.InitReply{}, err
	}
	head := inventory.Head{
		Name: "h1", Address: c.FrontendAddress, Joined: created,
		Addresses: []netip.Prefix{netip.PrefixFrom(c.FrontendAddress, 16)},
	}
	var cmd inventory.Command = inventory.InitCluster{Cluster: c, Head: head}
	if old, ok := h.View().Cluster(); ok && old.Deleted {
		cmd = inventory.SetUpCluster{Cluster: c}
	}
	err := h.proposeAs(inventory.Asker{By: "root"}, cmd)
	return api.InitReply{UUID: testUUID, Head: "h1", Credential: "a credential\n"}, err
}

func (h *testHead) join(r api.JoinRequest) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if r.Token != "good" {
		return inventory.Errorf(inventory.KindDenied, "head", "h2", "the token is damaged: copy it whole, or make one with `luna head invite`")
	}
	h.token, h.asked = r.Token, 0
	return nil
}

func (h *testHead) issueCredential(r *http.Request) (string, error) {
	name := r.PathValue("name")
	days, _ := strconv.Atoi(r.FormValue("days"))
	return "credential of " + name + "\n", h.propose(inventory.IssueCredential{Credential: inventory.Credential{
		Name: name, Role: cmp.Or(r.FormValue("role"), "admin"), Key: strings.Repeat(fmt.Sprint(h.View().Index%10), 64), Created: created, Expires: created.AddDate(0, 0, max(1, days)), By: asRoot.Name,
	}})
}

// prepare completes a command as on a machine with the name h1, on which each directory has the kernels testKernels.
func (h *testHead) prepare(_ context.Context, c inventory.Command) (inventory.Command, error) {
	if err := c.Validate(); err != nil {
		return c, err
	}
	a, ok := c.(inventory.Apply)
	if !ok || a.Mode == inventory.ModeDelete {
		return c, nil
	}
	if err := a.Document.ValidateIn(h.View()); err != nil {
		return c, err
	}
	if a.Document.Cluster != nil && a.Mode == inventory.ModeChange {
		return c, onThisHead(*a.Document.Cluster)
	}
	for name, p := range a.Document.Networks {
		if _, exists := h.View().Network(name); !exists {
			a.Document.Networks[name] = p.Or(inventory.Given(inventory.NetworkSettings{NSHostname: "h1"}))
		}
	}
	for name, p := range a.Document.OSImages {
		if a.Mode != inventory.ModeAdd {
			continue
		}
		path, version := p.Value.Path, p.Value.KernVer
		if st, err := os.Stat(path); err != nil || !st.IsDir() {
			return c, inventory.Errorf(inventory.KindInvalid, "osimage", name, "'%s' is not a valid directory", path)
		}
		switch {
		case strings.HasSuffix(path, "/empty"):
			return c, inventory.Errorf(inventory.KindInvalid, "osimage", name, "No kernels installed in '%s'", path)
		case version == "ANY":
			p.Value.KernVer = ""
		case version != "" && !slices.Contains(testKernels, version):
			return c, inventory.Errorf(inventory.KindInvalid, "osimage", name, "Available kernels are %q", testKernels)
		}
		a.Document.OSImages[name] = p.Or(inventory.Given(inventory.OSImageSettings{KernVerConfirmed: true}))
	}
	return c, nil
}

// testKernels are the kernels in every osimage tree. The first kernel is the default.
var testKernels = []string{"6.1.0-9-amd64", "6.1.0-10-amd64"}

// onThisHead checks the user and the path of the cluster settings, as an agent does.
func onThisHead(p inventory.Patch[inventory.ClusterSettings]) error {
	if p.Value.User == "nosuch" {
		return inventory.Errorf(inventory.KindRefused, "cluster", "general", "No such user exists: '%s'", p.Value.User)
	}
	if st, err := os.Stat(p.Value.Path); p.Has("path") && (err != nil || !st.IsDir()) {
		return inventory.Errorf(inventory.KindRefused, "cluster", "general", "'%s' is not a valid directory", p.Value.Path)
	}
	return nil
}

func (h *testHead) kernels(r *http.Request) ([]string, error) {
	image := r.PathValue("name")
	o, ok := h.View().OSImage(image)
	if !ok {
		return nil, inventory.NotFound("osimage", image)
	}
	if st, err := os.Stat(o.Path); err != nil || !st.IsDir() {
		return nil, inventory.Errorf(inventory.KindInvalid, "osimage", image, "'%s' is not a valid directory on this head", o.Path)
	}
	return testKernels, nil
}

func (h *testHead) clone(image string, r api.CloneRequest, progress func(api.JobEvent)) error {
	progress(api.JobEvent{Phase: "copy", Done: 20 << 20, Total: 40 << 20})
	from, ok := h.View().OSImage(image)
	if !ok {
		return inventory.NotFound("osimage", image)
	}
	settings := from.OSImageSettings
	settings.Path = r.Path
	d, err := inventory.Edit([]string{r.To}, inventory.Whole(settings), false)
	if err != nil {
		return err
	}
	if err := h.proposeAs(asRoot.Asker(), inventory.Apply{Document: d, Mode: inventory.ModeAdd}); err != nil {
		return err
	}
	progress(api.JobEvent{Phase: api.JobDone, Message: "osimage '" + r.To + "' is to be built before nodes can boot it"})
	return nil
}

func (h *testHead) grab(image string, r api.GrabRequest, progress func(api.JobEvent)) error {
	if _, ok := h.View().OSImage(image); !ok {
		return inventory.NotFound("osimage", image)
	}
	progress(api.JobEvent{Phase: "grab", Message: fmt.Sprintf("/ from %s (dry %t, verbose %t)", r.Host, r.DryRun, r.Verbose)})
	progress(api.JobEvent{Phase: api.JobDone})
	return nil
}

func dhcpConfig(r *http.Request) (api.Exported, error) {
	e := api.Exported{Files: []api.ExportedFile{{Path: "dhcpd.conf", Content: "subnet\n"}}, Notices: []string{}}
	if r.FormValue("failover") == "true" {
		e.Files = append(e.Files, api.ExportedFile{Path: "dhcpd-secondary.conf", Content: "secondary\n"})
	}
	return e, nil
}

func (h *testHead) zones(*http.Request) (api.Exported, error) {
	if _, ok := h.View().Cluster(); !ok {
		return api.Exported{}, inventory.NotFound("cluster", "general")
	}
	e := api.Exported{Files: []api.ExportedFile{}, Notices: []string{"network 'cluster': MX has no address"}}
	for n := range h.View().Networks() {
		e.Files = append(e.Files, api.ExportedFile{Path: "/var/named/" + n.Name + ".luna.zone", Content: "; " + n.Name + "\n"})
	}
	if len(e.Files) == 0 {
		return e, inventory.Errorf(inventory.KindRefused, "cluster", "general", "No networks configured in this cluster")
	}
	return e, nil
}

func (h *testHead) build(image string, r api.BuildRequest, progress func(api.JobEvent)) error {
	if _, ok := h.View().OSImage(image); !ok {
		return inventory.NotFound("osimage", image)
	}
	if !r.Boot {
		progress(api.JobEvent{Phase: "tree", Done: 10 << 20, Total: 40 << 20})
		progress(api.JobEvent{Phase: "tree", Done: 40 << 20, Total: 40 << 20})
	}
	switch {
	case r.ImageDir:
	case r.CopyBoot:
		progress(api.JobEvent{Phase: "initrd", Message: "that of the tree"})
	default:
		progress(api.JobEvent{Phase: "initrd", Message: "dracut in a chroot of the tree"})
	}
	h.mu.Lock()
	failing := h.failing
	h.mu.Unlock()
	if failing != nil {
		return failing
	}
	a := inventory.Artifact{SHA256: strings.Repeat("ab", 32), Size: 12 << 20, Descriptor: []byte(`{}`)}
	v := inventory.ImageVersion{ID: "0123456789abcdef", Created: created, KernVer: "6.1.0-9-amd64", Root: a, Kernel: a, Initrd: a, SmallInitrd: a, TokenInInitrd: true, Compression: inventory.CompressionGzip, UnpackedSize: 40 << 20}
	if err := h.proposeAs(asRoot.Asker(), inventory.PublishVersion{OSImage: image, Version: v, Head: "h1"}); err != nil {
		return err
	}
	progress(api.JobEvent{Phase: api.JobDone, Version: v.ID})
	return nil
}

// webLink returns a link with a constant key.
func webLink(*http.Request) (api.WebLink, error) {
	return api.WebLink{URL: "https://10.30.255.254:7051/#key=KEY", Expires: created, Fingerprint: "AB:CD"}, nil
}

// macs returns a machine on the first port of each switch with a community.
func (h *testHead) macs(*http.Request) ([]api.PortMAC, error) {
	list := []api.PortMAC{}
	for w := range h.View().Switches() {
		if w.HasLogin() {
			list = append(list, api.PortMAC{Switch: w.Name, Port: 1, PortName: "eth1", MAC: "52:54:00:00:00:aa"})
		}
	}
	return list, nil
}

func (h *testHead) script(r *http.Request) (string, error) {
	n, ok := h.View().Node(r.PathValue("name"))
	if !ok {
		return "", inventory.NotFound("node", r.PathValue("name"))
	}
	return fmt.Sprintf("#!%s\n# of %s\n", map[string]string{"boot": "ipxe", "install": "/bin/bash"}[r.PathValue("step")], n.Name), nil
}

// frontend returns the settings of a cluster with a frontend address.
func frontend(address string) inventory.Patch[inventory.ClusterSettings] {
	return inventory.Given(inventory.ClusterSettings{FrontendAddress: netip.MustParseAddr(address)})
}

// secondHead adds head h2 to the cluster.
func (h *testHead) secondHead() error {
	hash := strings.Repeat("0", 64)
	if err := h.propose(inventory.CreateInvite{Invite: inventory.Invite{ID: "i", Hash: hash, Created: created, Expires: created.Add(time.Hour)}}); err != nil {
		return err
	}
	return h.propose(inventory.AdmitHead{Invite: "i", Secret: hash, Head: inventory.Head{Name: "h2", Address: netip.MustParseAddr("10.30.255.253"), Key: "k"}})
}

// serve starts the API on a unix socket until the test ends, and returns the path of the socket.
func (h *testHead) serve(t testing.TB) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "luna-cli-") // a short path: the limit for sockets is 107 bytes
	if err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("unix", dir+"/s")
	if err != nil {
		t.Fatal(err)
	}
	srv := &http.Server{Handler: h.front(), ReadHeaderTimeout: time.Minute}
	done := make(chan struct{})
	go func() {
		defer close(done)
		_ = srv.Serve(l) // ends with Close
	}()
	t.Cleanup(func() {
		_ = srv.Close()
		<-done
		_ = os.RemoveAll(dir)
	})
	return dir + "/s"
}
