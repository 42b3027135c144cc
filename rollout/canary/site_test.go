package canary

import (
	"context"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/clustervision/luna/fsm"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/history"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/rollout/outdated"
	"github.com/clustervision/luna/test/kit"
)

// site is a cluster with the real state machine. The test plays the nodes and the rollouts. Each step takes a second.
type site struct {
	t        *testing.T
	machine  *fsm.Machine
	log      [][]byte
	format   int
	now      time.Time
	versions int
	rollouts int
}

const basicSite = `{"osimages": {"compute": {"path": "/images/compute", "kernver": "6.1"}},
	"groups": {"cpu": {"osimage": "compute"}, "gpu": {"osimage": "compute", "kernopts": "iommu=pt"}},
	"nodes": {"n1": {"group": "cpu"}, "n2": {"group": "cpu"}, "n3": {"group": "cpu"}, "n4": {"group": "cpu"}, "n5": {"group": "cpu"},
		"g1": {"group": "gpu"}, "g2": {"group": "gpu"}}}`

// newSite returns a site whose nodes run version 1, without a rollout.
func newSite(t *testing.T, format int, document string) *site {
	s := &site{t: t, machine: fsm.New(), format: format, now: time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)}
	head := netip.MustParsePrefix("10.30.255.254/16")
	s.do(inventory.InitCluster{
		Cluster: inventory.Cluster{
			UUID: "0123456789abcdef", ClusterSettings: kit.Settings("10.30.255.254"),
			Secrets: inventory.Secrets{CACert: "c", CAKey: "k", GossipKey: make([]byte, 32), BootKey: make([]byte, 32)},
		},
		Head: inventory.Head{Name: "h1", Address: head.Addr(), Addresses: []netip.Prefix{head}, HTTPPort: 7050},
	})
	s.apply(document)
	s.build("compute")
	for n := range s.machine.View().Nodes() {
		s.boot(n.Name)
	}
	return s
}

// copy returns a site with the same past.
func (s *site) copy(t *testing.T) *site {
	c := *s
	c.t = t
	c.machine = fsm.New()
	c.log = c.log[:len(c.log):len(c.log)]
	for i, data := range c.log {
		c.machine.Apply(&raft.Log{Index: uint64(i + 1), Data: data})
	}
	return &c
}

func (s *site) try(c inventory.Command) error {
	s.now = s.now.Add(time.Second)
	c, err := kit.Translate(s.machine.View(), c)
	if err == nil {
		err = s.machine.View().CheckRequest(c)
	}
	if err != nil {
		return err
	}
	data, err := inventory.Envelope{Version: s.format, By: "eva", At: s.now, Command: c}.Encode()
	if err != nil {
		return err
	}
	s.log = append(s.log, data)
	return s.machine.Apply(&raft.Log{Index: uint64(len(s.log)), Data: data}).(inventory.Result).Into(nil)
}

func (s *site) do(c inventory.Command) {
	s.t.Helper()
	if err := s.try(c); err != nil {
		s.t.Fatalf("%T: %v", c, err)
	}
}

// apply also promotes the changed files.
func (s *site) apply(document string) {
	s.t.Helper()
	before := s.machine.View()
	s.do(inventory.Apply{Document: kit.Document(document)})
	if c, isNeeded := kit.Promotion(before, s.machine.View()); isNeeded {
		s.do(c)
	}
}

func versionID(number int) string { return fmt.Sprintf("%016x", number) }

func (s *site) build(image string) {
	s.versions++
	id := versionID(s.versions)
	file := inventory.Artifact{SHA256: strings.Repeat(id, 4), Size: 1, Descriptor: []byte("{}")}
	v := inventory.ImageVersion{ID: id, Created: s.now, KernVer: "6.1", Root: file, Kernel: file, Initrd: file, SmallInitrd: file, CompressedRoot: file}
	v.TokenInInitrd = true
	v.Compression = inventory.CompressionGzip
	s.do(inventory.PublishVersion{OSImage: image, Head: "h1", Version: v, Promote: s.format >= inventory.FormatGroupVersions})
}

func (s *site) node(name string) *inventory.Node {
	n, _ := s.machine.View().Node(name)
	return n
}

func (s *site) wanted(name string) string {
	return history.NewTarget(s.machine.View()).Of(s.node(name))
}

func (s *site) report(name string, status inventory.Status) {
	s.do(inventory.RecordStatus{Statuses: []inventory.NodeStatus{{Name: name, Status: status}}})
}

// load plays a boot up to the start of the installer.
func (s *site) load(name string) (version string) {
	version = s.wanted(name)
	s.report(name, inventory.Status{Stage: inventory.StageRequest, Time: s.now})
	for _, part := range []string{inventory.SentScript, inventory.SentPlan} {
		if s.format >= inventory.PreviousFormat {
			s.do(inventory.RecordStatus{Sent: []inventory.SentRecord{outdated.Record(s.machine.View(), s.node(name), part, s.now)}})
		}
	}
	s.report(name, inventory.Status{Stage: "install.request", Time: s.now, Version: version})
	return version
}

// boot plays a boot until the node answers pings.
func (s *site) boot(name string) {
	version := s.load(name)
	finished := s.machine.View().FinishedBoots(s.node(name).ID) + 1
	status := inventory.Status{Stage: plan.StageSuccess, Time: s.now, Version: version, FinishedBoots: finished}
	if g, _ := s.machine.View().GroupByID(s.node(name).Group); g.Root != nil && *g.Root == plan.RootDisk {
		status.Disks = inventory.DiskStatus{Bootable: true, MAC: s.node(name).MAC}
	}
	s.report(name, status)
	s.report(name, state.Ping(true, s.now))
}

func (s *site) view() *View { return NewView(s.machine.View(), s.now, nil) }

// ask sends a request of the last rollout.
func (s *site) ask(r TurnRequest) Turns {
	s.t.Helper()
	head := Head{
		Read:   func(context.Context) (*inventory.Inventory, time.Time, error) { return s.machine.View(), s.now, nil },
		Commit: func(_ context.Context, c inventory.Command) error { return s.try(c) },
	}
	r.Rollout = fmt.Sprint("rollout", s.rollouts)
	r.Canaries = 1
	answer, err := head.Turns(s.t.Context(), r)
	if err != nil {
		s.t.Fatal(err)
	}
	return answer
}

// wish returns the wish to restart a node whose SSH server answers.
func (s *site) wish(name string) TurnWish {
	f, _ := s.view().facts(name)
	return TurnWish{Node: name, System: f.Target, Reported: f.State.Reported, Restart: true, SSH: true}
}

// begin starts a rollout, and returns its turn for a node.
func (s *site) begin(name string) Turn {
	s.t.Helper()
	s.rollouts++
	answer := s.ask(TurnRequest{Wishes: []TurnWish{s.wish(name)}})
	if len(answer.Turns) != 1 {
		s.t.Fatalf("no turn for %s: %+v", name, answer)
	}
	return answer.Turns[0]
}

func (s *site) end(result TurnResult) {
	s.t.Helper()
	result.Restarted = true
	s.ask(TurnRequest{Results: []TurnResult{result}})
}

// redeploy plays a rollout for each node, in which the node returns.
func (s *site) redeploy(names ...string) {
	s.t.Helper()
	for _, name := range names {
		s.begin(name)
		s.boot(name)
		s.end(TurnResult{Node: name, Outcome: OutcomeHealthy, SSH: true})
	}
}

// loseSSH plays a rollout for each node, after which the node answers only pings.
func (s *site) loseSSH(names ...string) {
	s.t.Helper()
	for _, name := range names {
		s.begin(name)
		s.boot(name)
		s.end(TurnResult{Node: name, Outcome: OutcomeFailed, Reason: "no SSH"})
	}
}

// verdict returns what a dry run says about the restart of a node: canary, batch or refused.
func (s *site) verdict(name string) string {
	s.rollouts++
	switch turns := s.ask(TurnRequest{Plan: true, Wishes: []TurnWish{s.wish(name)}}).Turns; {
	case turns == nil:
		return "refused"
	case turns[0].Canary:
		return "canary"
	}
	return "batch"
}
