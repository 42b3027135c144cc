package diagnosis

import (
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/checks/erasure"
	"github.com/clustervision/luna/internal/finding"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/test/kit"
)

// ruleFor returns the finding for a rule.
func ruleFor(t *testing.T, rule string, all []api.Finding) api.Finding {
	t.Helper()
	i := slices.IndexFunc(all, func(f api.Finding) bool { return f.Rule == rule })
	if i < 0 {
		t.Fatalf("no finding %s in %+v", rule, all)
	}
	return all[i]
}

// TestRelatedChange verifies that Explain names the last change of a related object between the last good boot and the
// problem, and the command that reverts the change.
func TestRelatedChange(t *testing.T) {
	const script = `{"groups": {"compute": {"postscript": "exit 7"}}}`
	for name, tc := range map[string]struct {
		changes map[time.Duration]string // by the time before now
		good    time.Duration            // time of the last good boot; 0: none
		want    []string
	}{
		"a script":           {map[time.Duration]string{40 * time.Minute: script}, 0, []string{"group/compute"}},
		"a different script": {map[time.Duration]string{40 * time.Minute: `{"groups": {"compute": {"partscript": "exit 7"}}}`}, 0, nil},
		"a comment":          {map[time.Duration]string{40 * time.Minute: `{"groups": {"compute": {"comment": "x"}}}`}, 0, nil},
		"another node":       {map[time.Duration]string{40 * time.Minute: `{"nodes": {"node002": {"service": true}}}`}, 0, nil},
		"after the problem":  {map[time.Duration]string{5 * time.Minute: script}, 0, nil},
		"before a good boot": {map[time.Duration]string{10 * time.Hour: script}, 5 * time.Hour, nil},
		"between the boots":  {map[time.Duration]string{3 * time.Hour: script}, 5 * time.Hour, []string{"group/compute"}},
		"an unrelated field": {map[time.Duration]string{3 * time.Hour: `{"networks": {"cluster": {"mtu": 9000}}}`}, 5 * time.Hour, nil},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			if tc.good > 0 {
				for i, stage := range []string{inventory.StageRequest, plan.StageSuccess} {
					c.report(t, tc.good-time.Duration(i)*time.Minute, inventory.Status{Stage: stage})
				}
			}
			for ago, document := range tc.changes {
				c.change(t, ago, document)
			}
			c.report(t, 13*time.Minute, inventory.Status{Stage: inventory.StageRequest})
			c.report(t, 12*time.Minute, inventory.Status{Stage: plan.StagePostScript, Failed: true, Message: "the postscript failed: exit status 7"})
			f := ruleFor(t, "script-failed", c.explain(state.NodeState{State: state.Failed, Since: now.Add(-12 * time.Minute)}))
			var objects []string
			if f.Change != nil {
				objects = f.Change.Objects
			}
			if !slices.Equal(objects, tc.want) {
				t.Fatalf("change of %v, want %v", objects, tc.want)
			}
			undo := fmt.Sprintf("luna undo %d", len(c.Log()))
			if tc.want != nil && f.Remedies[len(f.Remedies)-1].Command != undo {
				t.Errorf("the last command is %q, want %s", f.Remedies[len(f.Remedies)-1].Command, undo)
			}
		})
	}
}

// Log returns the IDs of the log entries.
func (c *cluster) Log() []uint64 {
	var ids []uint64
	for e := range c.View().Entries() {
		ids = append(ids, e.ID)
	}
	return ids
}

// TestSelection verifies that a finding for a selected node lists the remaining nodes with the same problem apart, and that nodes
// without a problem have no finding.
func TestSelection(t *testing.T) {
	c := newCluster(t)
	f := c.facts
	f.Now, f.Inventory, f.Selected = now, c.View(), []string{"node002"}
	for i, nodeState := range []string{state.New, state.New, state.New, state.Up} {
		f.States = append(f.States, state.NodeState{Name: fmt.Sprintf("node%03d", i+1), State: nodeState})
	}
	all := Explain(f)
	if len(all) != 1 || !slices.Equal(all[0].Nodes, []string{"node002"}) || !slices.Equal(all[0].Others, []string{"node001", "node003"}) {
		t.Errorf("findings for node002: %+v", all)
	}
	for _, r := range all[0].Remedies { // the commands must not restart or change nodes that the user has not selected
		if strings.Contains(r.Command, "node[") || strings.Contains(r.Command, "node001") {
			t.Errorf("the command for node002 contains further nodes: %s", r.Command)
		}
	}
	f.Cluster.Findings = []finding.Warning{
		finding.ImageNotBuilt.New("osimage 'empty' has no version that nodes can boot: luna osimage build empty", finding.Subjects{"image": "empty"}),
		finding.HeadFailed.New("h2: does not answer since 2026-01-02 14:00:00", finding.Subjects{"head": "h2"}),
	}
	if all := Explain(f); len(all) != 2 || ruleFor(t, "head-failed", all).State != stateHead {
		t.Errorf("findings for node002 and a failed head: %+v", all)
	}
	f.Selected, f.Cluster.Findings = []string{"node004"}, nil
	if all := Explain(f); len(all) != 0 {
		t.Errorf("findings for a running node: %+v", all)
	}
	f.Selected, f.States = []string{"node001"}, []state.NodeState{{Name: "node001", State: state.Booting}}
	if all := Explain(f); len(all) != 1 || all[0].Rule != "booting" {
		t.Errorf("findings for a booting node: %+v", all)
	}
	f.Selected = nil
	if all := Explain(f); len(all) != 0 {
		t.Errorf("findings for the cluster: %+v", all)
	}
}

// TestEachNodeThatIsNotUpHasAFinding covers nodes without any observation.
func TestEachNodeThatIsNotUpHasAFinding(t *testing.T) {
	c := newCluster(t)
	for _, nodeState := range []string{state.Failed, state.Looping, state.Stalled, state.Down, state.Booting, state.Service, state.New} {
		if all := c.explain(state.NodeState{State: nodeState}, "node001"); len(all) != 1 || all[0].Cause == "" || len(all[0].Remedies) == 0 {
			t.Errorf("%s: %+v", nodeState, all)
		}
	}
}

func TestSlowDownload(t *testing.T) {
	f := ruleFor(t, "slow-download", newCluster(t).explain(state.NodeState{State: state.Booting, Percent: 50, Slower: 18}))
	if !strings.Contains(f.Cause, "18 times slower") {
		t.Errorf("cause %q", f.Cause)
	}
}

// TestImageNotReplicated covers an osimage with a copy on only one of two heads.
func TestImageNotReplicated(t *testing.T) {
	c := newCluster(t)
	secret := strings.Repeat("0", 64)
	artifact := inventory.Artifact{SHA256: strings.Repeat("b", 64), Size: 1, Descriptor: []byte("{}")}
	c.do(t, time.Hour, inventory.CreateInvite{Invite: inventory.Invite{ID: "i", Hash: secret, Created: now.Add(-time.Hour), Expires: now}})
	c.do(t, time.Hour, inventory.AdmitHead{Invite: "i", Secret: secret, Head: inventory.Head{Name: "h2", Address: netip.MustParseAddr("10.30.255.253"), Key: "k"}})
	c.do(t, time.Hour, inventory.PublishVersion{OSImage: "empty", Head: "h1", Version: inventory.ImageVersion{
		ID: "1123456789abcdef", Created: now, KernVer: "6.1", Root: artifact, Kernel: artifact, Initrd: artifact,
	}})
	c.change(t, time.Hour, `{"groups": {"compute": {"osimage": "empty"}}}`)
	f := ruleFor(t, "image-not-replicated", c.explain(state.NodeState{State: state.New}))
	if !strings.Contains(f.Cause, "only 1 of 2 heads") {
		t.Errorf("cause %q", f.Cause)
	}
}

func TestNotPromoted(t *testing.T) {
	c := newCluster(t)
	c.report(t, time.Hour, inventory.Status{Stage: plan.StageSuccess, Version: firstVersion})
	artifact := inventory.Artifact{SHA256: strings.Repeat("b", 64), Size: 1, Descriptor: []byte("{}")}
	c.do(t, time.Minute, inventory.PublishVersion{OSImage: "compute", Head: "h1", Version: inventory.ImageVersion{
		ID: "1123456789abcdef", Created: now, KernVer: "6.1", Root: artifact, Kernel: artifact, Initrd: artifact,
	}})
	c.report(t, time.Minute, inventory.Status{Stage: inventory.StageAddress})
	// After a restore, the heads have got only the draft back.
	head, _ := c.View().Head("h1")
	c.do(t, time.Second, inventory.AdoptCluster{Head: inventory.Head{Name: "h1", Key: "new", Address: head.Address}, Forget: true})
	c.do(t, time.Second, inventory.RecordHolder{Version: "1123456789abcdef", Head: "h1", Held: true})
	c.do(t, time.Second, inventory.AssignDuties{DHCP: map[string]string{"cluster": "h1"}})
	f := ruleFor(t, "not-promoted", c.explain(state.NodeState{State: state.New}))
	if !strings.Contains(fmt.Sprint(f.Remedies), "luna osimage promote compute") {
		t.Errorf("remedies %v", f.Remedies)
	}
}

// TestRetiredAddress covers a node with the former address of a deleted node.
func TestRetiredAddress(t *testing.T) {
	c := newCluster(t)
	c.do(t, time.Hour, inventory.Apply{Document: kit.Document(`{"nodes": {"node002": {}}}`), Mode: inventory.ModeDelete})
	c.change(t, time.Hour, `{"nodes": {"node001": {"interfaces": {"BOOTIF": {"4": "10.30.0.2"}}}}}`)
	f := ruleFor(t, "address-retired", c.explain(state.NodeState{State: state.New}))
	if !strings.Contains(f.Cause, "10.30.0.2") {
		t.Errorf("cause %q", f.Cause)
	}
}

// TestReplacementWaitsForHead: the node is down, because its earlier machine has stopped answering.
func TestReplacementWaitsForHead(t *testing.T) {
	c := newCluster(t)
	c.answer(t, 3*time.Hour, true, "node001")
	c.answer(t, 2*time.Hour, false, "node001")
	c.change(t, time.Hour, `{"nodes": {"node001": {"mac": "52:54:00:00:00:99"}}}`)
	atOnce := fmt.Sprint(ruleFor(t, "address-retired", c.explain(state.NodeState{State: state.Down})))
	if strings.Contains(atOnce, "away") || strings.Contains(atOnce, "--unplugged") {
		t.Errorf("with all heads: %s", atOnce)
	}
	c.do(t, time.Hour, inventory.Advance{Held: true})
	c.facts.Cluster.Heads = []api.Head{{Name: "h1", State: "alive"}, {Name: "h2", State: "failed"}}
	f := ruleFor(t, "address-retired", c.explain(state.NodeState{State: state.Down}))
	for _, want := range []string{"head h2 does not answer", "luna address release --unplugged node001", "luna node set node001 BOOTIF=ADDRESS"} {
		if got := fmt.Sprint(f); !strings.Contains(got, want) {
			t.Errorf("no %q in %s", want, got)
		}
	}
	if got := fmt.Sprint(f); strings.Contains(got, "luna undo") {
		t.Errorf("an undo does not end the wait: %s", got)
	}
}

// TestUrgency verifies that each state has a position.
func TestUrgency(t *testing.T) {
	for _, c := range scenes {
		for _, f := range c.findings(t) {
			if urgency(f) < 0 {
				t.Errorf("the state %q has no position", f.State)
			}
		}
	}
}

// TestForeignServerOnce verifies that the warning of a head does not repeat the finding for the nodes.
func TestForeignServerOnce(t *testing.T) {
	c := newCluster(t)
	c.facts.Events = []api.Event{{Type: api.EventForeign, Time: now, Node: "node001", Network: "cluster", Server: netip.MustParseAddr("10.30.9.9")}}
	c.facts.Cluster.Findings = []finding.Warning{
		finding.ForeignDHCP.New("h1: a foreign DHCP server answers on network 'cluster': 10.30.9.9. Machines that accepted its offers: 1", finding.Subjects{"network": "cluster", "server": "10.30.9.9"}),
	}
	if all := c.explain(state.NodeState{State: state.Stalled}); len(all) != 1 || !slices.Equal(all[0].Nodes, []string{"node001"}) {
		t.Errorf("findings %+v", all)
	}
}

// BenchmarkExplain explains 10,000 nodes that no head has seen, with 1,000 unknown machines.
func BenchmarkExplain(b *testing.B) {
	c := newCluster(b)
	d := kit.Document(`{"nodes": {}}`)
	for i := range 10_000 {
		kit.Set(d.Nodes, fmt.Sprintf("n%05d", i), "group", "compute", "mac", fmt.Sprintf("52:54:01:00:%02x:%02x", i>>8, i&0xff))
	}
	c.do(b, time.Hour, inventory.Apply{Document: d})
	f := Facts{Now: now, Inventory: c.View()}
	for n := range f.Inventory.Nodes() {
		f.States = append(f.States, state.NodeState{Name: n.Name, State: state.New})
	}
	for i := range 1000 {
		f.Machines = append(f.Machines, api.Machine{MAC: inventory.MAC(fmt.Sprintf("3c:ec:ef:00:%02x:%02x", i>>8, i&0xff)), Network: "cluster", Firmware: "PXE, BIOS", Last: now})
	}
	for b.Loop() {
		Explain(f)
	}
}

// TestSilentNetwork verifies that the failure of a network is a single finding, without a command that restarts the nodes.
func TestSilentNetwork(t *testing.T) {
	f := Facts{Now: now, Inventory: newCluster(t).View()}
	for n := range f.Inventory.Nodes() {
		f.States = append(f.States, state.NodeState{Name: n.Name, State: state.Down, Since: now.Add(-time.Minute)})
	}
	found := Explain(f)
	if len(found) != 1 || found[0].Rule != "network-silent" || len(found[0].Nodes) != 4 {
		t.Errorf("findings %+v", found)
	}
}

// TestUnknownMachines verifies that a flood of requests with invented MAC addresses has a single finding, and that the problems of
// selected nodes come before the problems of unknown machines.
func TestUnknownMachines(t *testing.T) {
	c := newCluster(t)
	for i := range 1000 {
		mac := inventory.MAC(fmt.Sprintf("3c:ec:ef:00:%02x:%02x", i>>8, i&0xff))
		c.facts.Machines = append(c.facts.Machines, api.Machine{MAC: mac, Network: "cluster", Firmware: "PXE, BIOS", First: now, Last: now})
	}
	c.facts.Cluster.Findings = []finding.Warning{
		finding.PoolFull.New("every address of the DHCP range 10.30.128.1-10.30.128.9 of network 'cluster' is leased", finding.Subjects{"range": "10.30.128.1-10.30.128.9", "network": "cluster"}),
	}
	all := c.explain(state.NodeState{State: state.Up})
	if f := ruleFor(t, "unknown-machine", all); len(all) != 2 || len(f.Machines) != 1000 || len(f.Evidence) != shownLines || !strings.HasPrefix(f.Problem, "1000 unknown machines") {
		t.Errorf("%d findings: %+v", len(all), f)
	}
	if all := c.explain(state.NodeState{State: state.New}, "node001"); len(all) != 2 || len(all[0].Nodes) != 1 || all[1].Rule != "pool-full" {
		t.Errorf("findings for node001: %+v", all)
	}
}

// TestMissedStart has a node that was switched off directly after a boot, and does not boot after the next start.
func TestMissedStart(t *testing.T) {
	off := now.Add(-30 * time.Minute)
	on := now.Add(-11 * time.Minute)
	for rule, facts := range map[string]func(*Facts){
		"unknown-mac":   stranger("3c:ec:ef:12:34:56"), // a new mainboard
		"no-connection": func(*Facts) {},
		"no-request": func(f *Facts) {
			f.Ports = []api.PortMAC{{Switch: "sw1", Port: 7, PortName: "ge7", MAC: "52:54:00:00:00:01", Node: "node001"}}
		},
	} {
		c := newCluster(t)
		c.report(t, 30*time.Minute+30*time.Second, inventory.Status{Stage: plan.StageSuccess})
		c.report(t, 11*time.Minute, inventory.Status{UpSince: off, SwitchedOn: on})
		facts(&c.facts)
		all := c.explain(state.NodeState{State: state.Down, Stage: state.StagePowerOn, Since: off}, "node001")
		if all[0].Rule != rule {
			t.Errorf("the cause is %s, want %s", all[0].Rule, rule)
		}
	}
}

// TestNodeWithoutBMC verifies that Explain proposes no command that needs a BMC.
func TestNodeWithoutBMC(t *testing.T) {
	c := newCluster(t)
	c.change(t, time.Hour, `{"groups": {"compute": {"bmcsetup": ""}}}`)
	for _, r := range ruleFor(t, "stopped-answering", c.explain(state.NodeState{State: state.Down}, "node001")).Remedies {
		if strings.HasPrefix(r.Command, "lpower") {
			t.Errorf("proposed command %s", r.Command)
		}
	}
}

// TestAdviceThatErases verifies for each scene with a group that installs on a disk: a command that leads to an installation
// names the danger, and is not the first command.
func TestAdviceThatErases(t *testing.T) {
	installs := regexp.MustCompile(`^lpower \S+ (on|cycle|reset)|\breboot|nextboot|service=no|localboot=no|node (assign|redeploy|reinstall)`)
	warned := 0
	for _, c := range scenes {
		if c.document != "" && c.document != localBoot {
			continue
		}
		isLocal := c.document == localBoot
		c.document = fmt.Sprintf(`{"groups": {"compute": {"partscript": "mkfs.ext4 /dev/sda"}}, "nodes": {"node001": {"localboot": %t}}}`, isLocal)
		for _, f := range c.findings(t) {
			for i, r := range f.Remedies {
				harms := installs.MatchString(r.Command) && (!isLocal || strings.Contains(r.Command, "localboot=no"))
				if says := strings.Contains(r.Effect, erasure.MayErase) || strings.Contains(r.Effect, "The next boot erases"); says != harms || says && i == 0 && len(f.Remedies) > 1 {
					t.Errorf("%s: command %d is %q: %s", f.Rule, i+1, r.Command, r.Effect)
				}
				if harms {
					warned++
				}
			}
		}
	}
	if warned < 20 {
		t.Errorf("only %d commands lead to an installation", warned)
	}
}

// TestOfferIsARequest verifies that no cause denies a request, however young or old the request is.
func TestOfferIsARequest(t *testing.T) {
	on := now.Add(-11 * time.Minute)
	unaccepted := offer
	unaccepted.Accepted = false
	menu := api.Event{Type: api.EventFile, File: "/luna?step=boot", Sent: 9, Size: 9}
	for _, nodeState := range []state.NodeState{{State: state.New}, {State: state.Down, Stage: state.StagePowerOn, Since: on}} {
		for _, e := range []api.Event{unaccepted, offer, menu} {
			for _, age := range []time.Duration{0, 9 * time.Second, 30 * time.Second, 10 * time.Minute} {
				c := newCluster(t)
				if nodeState.State == state.Down {
					c.report(t, 11*time.Minute, inventory.Status{UpSince: on, SwitchedOn: on})
				}
				e.Node, e.Head = "node001", "h1"
				e.Time, e.Last = now.Add(-age), now.Add(-age)
				c.facts.Events = []api.Event{e}
				f := c.explain(nodeState, "node001")[0]
				namesRequest := slices.ContainsFunc(f.Evidence, func(text string) bool { return strings.Contains(text, "head h1") })
				if f.Rule == "no-connection" || f.Rule == "unexplained" || !namesRequest {
					t.Errorf("%s, %s after %s %s: %s %q", nodeState.State, age, e.Type, e.File, f.Rule, f.Evidence)
				}
			}
		}
	}
}
