package cli

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/finding"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
)

// This file has the invented answers of testHead about the cluster.

func (h *testHead) drain(name string, r api.DrainRequest, progress func(api.JobEvent)) error {
	yes := true
	if err := h.proposeAs(asRoot.Asker(), inventory.ChangeHead{Name: name, Drained: &yes}); err != nil {
		return err
	}
	progress(api.JobEvent{Phase: "drain", Message: "head '" + name + "' still serves 1 download"})
	if r.Wait < time.Second {
		return inventory.Errorf(inventory.KindUnavailable, "head", name, "head '%s' is drained and takes nothing new, but still serves 1 download", name)
	}
	progress(api.JobEvent{Phase: api.JobDone, Message: "head '" + name + "' may be rebooted"})
	return nil
}

// removeHead removes a head. A dead head is removed only with force.
func (h *testHead) removeHead(name string, force bool) error {
	_, known := h.View().Head(name)
	h.mu.Lock()
	dead := h.dead && name == "h2"
	h.mu.Unlock()
	if known && dead && !force {
		return inventory.Errorf(inventory.KindRefused, "head", name, "head '%s' does not answer: remove it with --force", name)
	}
	return h.proposeAs(asRoot.Asker(), inventory.RemoveHead{Name: name})
}

func leave(name string, r api.LeaveRequest, progress func(api.JobEvent)) error {
	if !r.Force {
		return inventory.Errorf(inventory.KindRefused, "head", name, "head '%s' cannot be removed: it is the only head that votes", name)
	}
	progress(api.JobEvent{Phase: api.JobDone, Message: "head '" + name + "' has left the cluster"})
	return nil
}

// safe reports that only h1 must stay.
func (h *testHead) safe(r *http.Request) (api.Safety, error) {
	name := r.PathValue("name")
	head, ok := h.View().Head(name)
	if !ok {
		return api.Safety{}, inventory.NotFound("head", name)
	}
	s := api.Safety{Head: name, Safe: name != "h1", Reasons: []string{}, Notes: []string{}}
	if !s.Safe {
		s.Reasons = []string{"no other head holds version 0123456789abcdef of osimage 'compute'", "node[001-003] boots from it at this moment"}
	}
	if !head.Drained {
		s.Notes = append(s.Notes, fmt.Sprintf("it is not drained: `luna head drain %s` makes it quiet first", name))
	}
	return s, nil
}

// status returns the status of a cluster with two heads. If h2 is dead, the status contains
// problems.
func (h *testHead) status(r *http.Request) (api.ClusterStatus, error) {
	heads, err := h.heads(r)
	if err != nil {
		return api.ClusterStatus{}, err
	}
	if _, ok := h.View().Cluster(); !ok {
		return api.ClusterStatus{}, inventory.NotFound("cluster", "general")
	}
	s := api.ClusterStatus{
		Cluster: testUUID, Asked: "h1", Leader: "h1", Format: 2, Voters: 2, Alive: 2, Quorum: 2, Heads: heads,
		Duties: []api.DutyStatus{{Duty: "dhcp", On: "cluster", Holder: "h1", Epoch: 3}},
		Images: []api.ImageStatus{
			{Name: "compute", Version: "0123456789abcdef", Heads: []string{"h1", "h2"}, Missing: []string{}, Replicas: 2},
			{Name: "login", Version: "fedcba9876543210", Heads: []string{"h1", "h2"}, Missing: []string{}, Replicas: 2},
		},
		Nodes: api.NodeCounts{Total: 12, Up: 7, Booting: 4, Queued: 3, Wait: 12, Silent: 1}, Warnings: []string{}, Advice: []string{"set name servers"}, Problems: []api.NodeProblem{}, Service: []string{},
	}
	if heads[len(heads)-1].State == "failed" {
		s.Alive, s.Leader, s.Waiting = 1, "", 2
		s.Duties[0].Holder = ""
		s.Heads[0].Leader = false
		s.Images[0].Heads, s.Images[0].Missing = []string{"h1"}, []string{"h2"}
		s.Images[1].Version, s.Images[1].Heads = "", []string{}
		s.Findings = finding.Each("warning", "h2: does not answer since 2026-01-02 15:04:05", "h1: the disk \x1b[31mis full")
		s.Warnings = finding.Texts(s.Findings)
		s.Nodes = api.NodeCounts{Total: 512, Booting: 1, Failed: 499, Stalled: 1, Booted: 9, Service: 1, Silent: 1}
		s.Service = []string{"node012", "node011"}
		s.Problems = []api.NodeProblem{{Kind: state.Failed, Stage: "install.partscript", Reason: "no /dev/nvme0n1\x1b[2J\u202e"}, {Kind: state.Stalled, Stage: "boot.request", Reason: "no report for 7m0s", Nodes: []string{"node003"}}}
		for i := range 499 { // every third node, so that the hostlist is long
			s.Problems[0].Nodes = append(s.Problems[0].Nodes, fmt.Sprintf("node%04d", 3*i))
		}
	}
	return s, nil
}

// testBackup is the header of backups in the tests.
const testBackup = "{\"format\":\"luna-backup\"}\n"

func restoreBackup(r *http.Request) (api.RestoreReply, error) {
	backup, err := io.ReadAll(r.Body)
	if err != nil || !bytes.HasPrefix(backup, []byte(testBackup)) {
		return api.RestoreReply{}, inventory.Errorf(inventory.KindInvalid, "cluster", "general", "this is no backup of luna")
	}
	return api.RestoreReply{UUID: testUUID, Head: "h1", Taken: created, Nodes: 12, Missing: []string{"compute", "login"}, Credential: "a new credential\n"}, nil
}

// rotate starts a rotation. Each call of nextRotation advances the rotation by a step.
func (h *testHead) rotate(*http.Request) (api.Rotation, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.rotation = 1
	return api.Rotation{Step: 1, Heads: []string{"h1", "h2"}, Nodes: []string{}, Away: []string{}}, nil
}

func (h *testHead) nextRotation(*http.Request) (api.Rotation, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.rotation++
	r := api.Rotation{Step: h.rotation, Heads: []string{}, Nodes: []string{}, Away: []string{"h2"}, Done: h.rotation >= 4}
	if r.Done {
		r.Ended = time.Now()
	}
	if h.rotation == 3 {
		r.Nodes = []string{"node001", "node002"}
	}
	return r, nil
}

func (h *testHead) recoverAlone(*http.Request) (any, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.stale = ""
	return struct{}{}, nil
}
