// Package redeploy is the part of a head for luna node redeploy: it describes nodes, gives out what kexec needs, and records
// restarts. Package canary decides which nodes may restart, and package rollout restarts them.
package redeploy

import (
	"context"
	"io"
	"time"

	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/agent/power"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/boot/method"
	"github.com/clustervision/luna/checks/erasure"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/filesync"
	"github.com/clustervision/luna/node/history"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/rollout/canary"
)

// Steps has the operations of a head for luna node redeploy.
type Steps struct {
	// Sent, if not nil, records that a node gets a part of its settings from an inventory.
	Sent func(inv *inventory.Inventory, n *inventory.Node, part string)
	// Board receives the progress of rollouts.
	Board *Board

	mesh  *mesh.Mesh
	files *boot.Files
}

// New returns the Steps of a head.
func New(m *mesh.Mesh, files *boot.Files) *Steps {
	board := &Board{rollouts: map[string]api.RolloutStatus{}, arrived: map[string]time.Time{}}
	m.ReportStatus(board.addTo)
	return &Steps{Board: board, mesh: m, files: files}
}

// Deployments describes the nodes for a rollout that tries some drafts. A state has only the name of its node.
func (s *Steps) Deployments(inv *inventory.Inventory, nodes []*inventory.Node, drafts canary.Drafts) []api.Deployment {
	view := canary.NewView(inv, s.mesh.Clocks.Now(), drafts)
	site := boot.Site{Inventory: drafts.Preview(inv), Live: s.mesh.Serves}
	restarts := erasure.RestartsIn(inv)
	all := make([]api.Deployment, len(nodes))
	for i, n := range nodes {
		ssh := filesync.Locate(inv, n)
		_, noBMC := power.BMC(inv, n)
		d := api.Deployment{
			State: state.NodeState{Name: n.Name}, LocalBoot: inv.BootsLocally(n), Service: n.Service, BMC: noBMC == nil, MAC: string(n.MAC),
			MACs: ssh.MACs, Hostname: ssh.Hostname, Address: ssh.Address, HostKeys: ssh.HostKeys, ImageKeys: ssh.ImageKeys, Interfaces: ssh.Interfaces,
			Check: ssh.Check,
		}
		if _, wanted := filesync.WantedAddress(inv, n); wanted != ssh.Address && !d.LocalBoot {
			d.Address, d.OldAddress = wanted, ssh.Address
		}
		d.Reinstall = inv.PendingReinstallation(n).Replaces()
		d.Erases = restarts.Known(n)
		d.Installed = method.KeepsSystem(inv, n)
		if err := boot.Refusal(site, n); err != nil {
			d.Refusal = err.Error()
		}
		d.Standing = view.Standing(n)
		d.Target = d.Standing.System.Version
		if g, ok := inv.GroupByID(n.Group); ok && !d.Standing.Draft {
			d.Rollback = canary.Rollback(inv, g, n)
		}
		if d.Netboot = netbootOf(inv, n); d.Netboot != "" {
			d.Service, d.LocalBoot = true, false
		}
		all[i] = d
	}
	return all
}

// netbootOf returns the netboot entry that a restart would start or interrupt, or "".
func netbootOf(inv *inventory.Inventory, n *inventory.Node) string {
	if entry, ok := inv.NextNetboot(n); ok {
		return entry.Name
	}
	if s := state.StatusOf(inv, n); !s.Off && s.SwitchedOn.IsZero() {
		return history.Netboot(s)
	}
	return ""
}

// Kexec returns what a node needs to start its target version by kexec.
func (s *Steps) Kexec(n *inventory.Node) (api.Kexec, error) {
	inv := s.mesh.View()
	k, err := boot.KexecOf(boot.Site{Inventory: inv, Live: s.mesh.Serves}, n)
	if err != nil {
		return api.Kexec{}, inventory.Errorf(inventory.KindRefused, "node", n.Name, "%v", err)
	}
	if s.Sent != nil {
		s.Sent(inv, n, inventory.SentScript)
	}
	return api.Kexec(k), nil
}

// OpenBootFile opens the "kernel" or the "initrd" of a version. With a known card, the initrd is the small initrd.
func (s *Steps) OpenBootFile(v *inventory.ImageVersion, file, card string) (io.ReadCloser, int64, error) {
	refused := func(err error) error {
		return inventory.Errorf(inventory.KindRefused, "version", v.ID, "head '%s' cannot send the %s of version %s (%v): name a different head in --server", s.mesh.Name, file, v.ID, err)
	}
	if file == "kernel" {
		f, err := s.files.Open(v.Kernel)
		if err != nil {
			return nil, 0, refused(err)
		}
		return f, v.Kernel.Size, nil
	}
	f, err := s.files.Initrd(v, boot.InitrdRequest{Card: card})
	if err != nil {
		return nil, 0, refused(err)
	}
	return f, f.Size(), nil
}

// RecordRestart marks the next boot of a node as intended, as lpower does.
func (s *Steps) RecordRestart(ctx context.Context, n *inventory.Node, r api.Restart) error {
	inv := s.mesh.View()
	if _, ok := inv.Version(r.Kexec); !ok && r.Kexec != "" {
		return inventory.NotFound("version", r.Kexec)
	}
	restart := state.Restart{At: s.mesh.Clocks.Now().UTC(), Reported: &r.Reported, Kexec: r.Kexec, Head: s.mesh.Name}
	records := restart.Records(inv, n)
	if records == nil {
		return nil
	}
	return s.mesh.Do(ctx, s.mesh.Self(), inventory.RecordStatus{Statuses: records})
}
