package bootserver

import (
	"context"
	"maps"
	"net/netip"
	"slices"

	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/inventory"
)

// sightings records the addresses at which the local head has seen machines.
type sightings struct {
	mesh  *mesh.Mesh
	batch *mesh.Batch[inventory.Sighting]
}

func newSightings(m *mesh.Mesh) sightings {
	newest := func(_, newer inventory.Sighting) inventory.Sighting { return newer }
	return sightings{m, mesh.NewBatch("addresses", newest)}
}

func (r sightings) add(n *inventory.Node, s inventory.Sighting) {
	s.Node = n.ID
	s.MAC = n.MAC
	s.At = r.mesh.Clocks.Now().UTC()
	if r.mesh.View().IsNews(s) {
		r.batch.Add(n.Name+" "+s.Interface, s, mesh.Urgent)
	}
}

// addAnswer records that a node has answered a ping at its new address.
func (r sightings) addAnswer(n *inventory.Node, a netip.Addr) {
	r.add(n, inventory.Sighting{Interface: inventory.BootIF, Addr: a})
}

// addFirmware records that the firmware of a node has accepted an address, if the node starts a netboot entry. Such a boot has no
// installation that could end the old addresses.
func (r sightings) addFirmware(n *inventory.Node, a netip.Addr) {
	if _, startsEntry := r.mesh.View().NextNetboot(n); startsEntry {
		r.add(n, inventory.Sighting{Interface: inventory.BootIF, Addr: a, Firmware: true})
	}
}

// addLease records that a machine has accepted an address by DHCP, if the machine is the BMC of a node.
func (r sightings) addLease(mac inventory.MAC, a netip.Addr) {
	inv := r.mesh.View()
	for n := range inv.NodesByBMCMAC(mac) {
		if own := inv.BMCAddresses(n); a.IsValid() && (own.V4 == a || own.V6 == a) {
			r.add(n, inventory.Sighting{Interface: inventory.BMC, Addr: a})
		}
	}
}

// run stores the records until ctx ends.
func (r sightings) run(ctx context.Context) error {
	return r.batch.Run(ctx, r.mesh.Log, func(ctx context.Context, all map[string]inventory.Sighting) error {
		_, err := r.mesh.Propose(ctx, r.mesh.Self(), inventory.RecordStatus{Sightings: slices.Collect(maps.Values(all))})
		return err
	})
}
