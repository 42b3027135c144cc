package membership

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/agent/status"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/plural"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
)

const (
	// drainTimeout is the time for a drain, unless the administrator sets a time. Booting nodes finish within
	// the default.
	drainTimeout = 10 * time.Minute
	// drainInterval is the time between two checks of the activities of a drained head.
	drainInterval = 200 * time.Millisecond
	// idleChecks is the number of checks without activity for a complete drain. A node may be between two
	// downloads.
	idleChecks = 3
	// removalTimeout bounds the wait until the leader has taken the vote of a removed head.
	removalTimeout = 10 * time.Second
)

// Manager drains, removes and replaces heads.
type Manager struct {
	mesh      *mesh.Mesh
	authority *Authority
}

// NewManager returns the Manager of a head.
func NewManager(m *mesh.Mesh, a *Authority) *Manager { return &Manager{m, a} }

// ChangeHead changes the share of the duties of a head.
func (h *Manager) ChangeHead(ctx context.Context, by inventory.Asker, name string, r api.HeadChange) error {
	if r.Weight != nil && *r.Weight < 1 {
		return inventory.Errorf(inventory.KindInvalid, "head", name, "the weight of a head is 1 to 100, not %d: to move all services off it, run `luna head drain %s`", *r.Weight, name)
	}
	return h.mesh.Do(ctx, by, inventory.ChangeHead{Name: name, Weight: r.Weight})
}

// Undrain ends a drain.
func (h *Manager) Undrain(ctx context.Context, by inventory.Asker, name string) error {
	return h.setDrained(ctx, by, name, false)
}

func (h *Manager) setDrained(ctx context.Context, by inventory.Asker, name string, drained bool) error {
	return h.mesh.Do(ctx, by, inventory.ChangeHead{Name: name, Drained: &drained})
}

// find returns a head by name.
func (h *Manager) find(name string) (*inventory.Head, error) {
	if head, ok := h.mesh.View().Head(name); ok {
		return head, nil
	}
	return nil, inventory.NotFound("head", name)
}

// Drain moves the duties of a head to remote heads, and returns when the head can be stopped.
func (h *Manager) Drain(ctx context.Context, by inventory.Asker, name string, r api.DrainRequest, progress func(api.JobEvent)) error {
	head, err := h.find(name)
	if err != nil {
		return err
	}
	if err := checkWait(name, r.Wait); err != nil {
		return err
	}
	if !head.Witness && !h.othersServe(ctx, name) {
		return inventory.Errorf(inventory.KindRefused, "head", name, "no other head can take over from '%s': first start another head, or undrain one", name)
	}
	if reasons := h.installersOnlyOn(head, h.mesh.AskAll(ctx)); reasons != nil {
		return inventory.Errorf(inventory.KindRefused, "head", name, "nodes need head '%s', because %s", name, reasons[0])
	}
	if err := h.setDrained(ctx, by, name, true); err != nil {
		return err
	}
	if r.NoWait {
		progress(api.JobEvent{Phase: api.JobDone, Message: fmt.Sprintf("head '%s' is drained. Nodes that boot from it continue: `luna cluster safe %s` shows when you can stop it", name, name)})
		return nil
	}
	if err := h.mesh.Peer.DiskError(); err != nil {
		return inventory.Errorf(inventory.KindUnavailable, "head", name, "head '%s' is drained and gets no new tasks, but head '%s' cannot observe the progress (%v): wait with `luna head drain %s` on another head", name, h.mesh.Name, err, name)
	}
	return h.waitDrained(ctx, name, cmp.Or(r.Wait, drainTimeout), progress)
}

// checkWait refuses a negative time.
func checkWait(head string, wait time.Duration) error {
	if wait < 0 {
		return inventory.Errorf(inventory.KindInvalid, "head", head, "the wait time %s is invalid: use a time such as 90s or 10m", wait)
	}
	return nil
}

// othersServe reports whether a remote head can take over from the given head.
func (h *Manager) othersServe(ctx context.Context, name string) bool {
	answers := h.mesh.AskAll(ctx)
	for other := range h.mesh.View().Heads() {
		if other.Name != name && h.mesh.Able(other.Name) && mesh.Connected(other.Name, answers) {
			return true
		}
	}
	return false
}

// waitDrained waits until a drained head has no activity.
func (h *Manager) waitDrained(ctx context.Context, name string, timeout time.Duration, progress func(api.JobEvent)) error {
	// The timeout does not interrupt a check, because an interrupted check misses activities.
	waiting, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	last := ""
	for idle := 0; ; {
		activities, err := h.activities(ctx, name)
		if err != nil {
			return err
		}
		text := strings.Join(activities, ", ")
		if text != last && text != "" {
			progress(api.JobEvent{Phase: "drain", Message: fmt.Sprintf("waiting, because head '%s' still %s", name, text)})
		}
		last = text
		if text != "" {
			idle = 0
		} else if idle++; idle == idleChecks {
			progress(api.JobEvent{Phase: api.JobDone, Message: fmt.Sprintf("head '%s' may be rebooted", name)})
			return nil
		}
		if !mesh.Sleep(waiting, drainInterval) {
			return inventory.Errorf(inventory.KindUnavailable, "head", name, "head '%s' is drained and gets no new tasks, but after %s it still %s: wait again with `luna head drain %s`, or stop it, and the nodes continue with the other heads. `luna head undrain %s` ends the drain", name, timeout, cmp.Or(text, "may have a task"), name, name)
		}
	}
}

// activities describes the remaining tasks of a drained head.
func (h *Manager) activities(ctx context.Context, name string) (list []string, err error) {
	inv := h.mesh.View()
	head, err := h.find(name)
	if err != nil {
		return nil, err
	}
	if !head.Drained {
		return nil, inventory.Errorf(inventory.KindRefused, "head", name, "head '%s' was undrained in the meantime", name)
	}
	for _, network := range status.NetworksOf(inv, head) {
		list = append(list, "answers DHCP on "+network)
	}
	if n := status.SwitchesOf(inv, head); n > 0 {
		list = append(list, "polls "+plural.Count(n, "switch", "switches"))
	}
	if h.mesh.Leader() == name && h.mesh.AbleVoter(name) {
		list = append(list, "leads")
	}
	s, err := h.mesh.StatusOf(ctx, head)
	if err != nil && h.mesh.IsAlive(name) { // a head that serves many downloads may answer late
		list = append(list, "does not answer")
	}
	if s.Transfers > 0 {
		list = append(list, "serves "+plural.Count(s.Transfers, "download", "downloads"))
	}
	if len(s.Booting) > 0 {
		list = append(list, "receives the boot reports of "+hostlist.Compress(s.Booting))
	}
	return list, nil
}

// RemoveHead removes a head from the cluster, and returns when the leader has taken the vote.
func (h *Manager) RemoveHead(ctx context.Context, by inventory.Asker, name string, force bool) error {
	head, err := h.find(name)
	if err != nil {
		return err
	}
	if err := h.checkRemoval(ctx, head, force); err != nil {
		return err
	}
	if err := h.mesh.Do(ctx, by, inventory.RemoveHead{Name: name}); err != nil {
		return err
	}
	if name == h.mesh.Name || h.mesh.Peer.DiskError() != nil {
		return nil // the local head cannot see the new configuration of Raft
	}
	ctx, cancel := context.WithTimeout(ctx, removalTimeout)
	defer cancel()
	for voteRemoved(h.mesh, name) != nil {
		if !mesh.Sleep(ctx, 50*time.Millisecond) {
			return inventory.Errorf(inventory.KindUnavailable, "head", name, "head '%s' is removed, but its vote still counts: wait until `luna status` does not count it any more, then make a token for the new head with `luna head invite`", name)
		}
	}
	return nil
}

// voteRemoved returns an error while Raft still knows a head that the inventory does not list. A new head
// with the same name must not join before.
func voteRemoved(m *mesh.Mesh, name string) error {
	if _, listed := m.View().Head(name); listed {
		return nil // the replicated state decides about the name
	}
	servers, err := m.Peer.Servers()
	if err != nil {
		return err
	}
	for _, s := range servers {
		if s.Name == name {
			return inventory.Errorf(inventory.KindUnavailable, "head", name, "the removed head '%s' still has a vote: try again in a few seconds", name)
		}
	}
	return nil
}

// ReplaceHead removes a lost head and makes a join token for the new head.
func (h *Manager) ReplaceHead(ctx context.Context, by inventory.Asker, name string, r api.ReplaceRequest) (api.InviteReply, error) {
	if _, ok := h.mesh.View().Head(name); ok && h.mesh.IsAlive(name) {
		return api.InviteReply{}, inventory.Errorf(inventory.KindRefused, "head", name, "head '%s' is alive: replace is only for a lost head. To remove a working head, run `luna leave` on it", name)
	}
	if _, err := tokenLife(r.TTL); err != nil {
		return api.InviteReply{}, err // before the removal
	}
	if err := h.RemoveHead(ctx, by, name, r.Force); err != nil {
		return api.InviteReply{}, err
	}
	reply, err := h.authority.Invite(ctx, by, api.InviteRequest{TTL: r.TTL})
	if err != nil {
		return reply, inventory.Errorf(inventory.AsError(err).Kind, "head", name, "head '%s' is removed, but the token for the new head is missing (%v): make it with `luna head invite`", name, err)
	}
	return reply, nil
}

// checkRemoval refuses a removal if the cluster would lose the majority, the only copy of an image, or the gateway of a network.
func (h *Manager) checkRemoval(ctx context.Context, head *inventory.Head, force bool) error {
	m := h.mesh
	if onlyHead(m.View()) {
		return inventory.Errorf(inventory.KindRefused, "head", head.Name, "'%s' is the only head of the cluster. To delete the cluster, stop the agent and empty %s", head.Name, m.Config.DataDir)
	}
	if m.NoLeaderPossible() {
		return inventory.Errorf(inventory.KindUnavailable, "head", head.Name, "no change can be made now: %s", m.WhyNoChange())
	}
	if force {
		return nil
	}
	answers := m.AskAll(ctx)
	available := func(other string) bool {
		_, answered := answers[other]
		return answered && m.IsAlive(other)
	}
	losses := slices.Concat(votesWithout(m.Votes(), head.Name, true, answers), imagesOnlyOn(m.View(), head, available))
	if !answers[head.Name].Diverged { // a diverged head leaves only to join again with the same address
		losses = append(losses, settingsWith(m.View(), head, true)...)
	}
	costs := strings.Join(losses, "; ")
	switch {
	case !m.IsAlive(head.Name): // a head that is only cut off goes on booting nodes
		text := fmt.Sprintf("head '%s' does not answer, and may still boot nodes: make sure that it is off and stays off, then remove it with --force", head.Name)
		if costs != "" {
			text += "; the removal costs: " + costs
		}
		return inventory.Errorf(inventory.KindRefused, "head", head.Name, "%s", text)
	case costs != "":
		return inventory.Errorf(inventory.KindRefused, "head", head.Name, "head '%s' cannot be removed: %s (--force removes it anyway)", head.Name, costs)
	}
	return nil
}

// onlyHead reports whether the cluster has a single head.
func onlyHead(inv *inventory.Inventory) bool {
	n := 0
	for range inv.Heads() {
		n++
	}
	return n == 1
}
