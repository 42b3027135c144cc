package power

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/inventory"
)

// loginDelay is the time to collect the logins of several nodes for a command.
const loginDelay = time.Second

// Logins records the present logins and VLANs of BMCs in the inventory.
type Logins struct {
	mesh  *mesh.Mesh
	batch *mesh.Batch[sighting]
	vlans *mesh.Batch[int]
}

// sighting is a login that a BMC has had.
type sighting struct {
	login    inventory.BMCLogin
	revision *int // see [inventory.RecordBMCs]; nil if the node has written the login
}

// NewLogins returns Logins.
func NewLogins(m *mesh.Mesh) *Logins {
	newest := func(_, newer sighting) sighting { return newer }
	newestVLAN := func(_, newer int) int { return newer }
	return &Logins{mesh: m, batch: mesh.NewBatch("BMC logins", newest), vlans: mesh.NewBatch("BMC VLANs", newestVLAN)}
}

// Add records the login of a node's BMC, unless the inventory has the same login.
func (l *Logins) Add(n *inventory.Node, login inventory.BMCLogin) { l.add(n, sighting{login: login}) }

func (l *Logins) add(n *inventory.Node, s sighting) {
	if recorded, ok := l.mesh.View().RecordedLogin(n); !ok || recorded != s.login {
		l.batch.Add(n.Name, s, loginDelay)
	}
}

// AddVLAN records the VLAN ID that an installer has set in a node's BMC, unless the inventory has the same ID.
func (l *Logins) AddVLAN(n *inventory.Node, id int) {
	if l.mesh.View().RecordedVLAN(n) != id {
		l.vlans.Add(n.Name, id, loginDelay)
	}
}

// Run records the logins and the VLANs until ctx ends.
func (l *Logins) Run(ctx context.Context) error {
	running, ctx := errgroup.WithContext(ctx)
	running.Go(func() error { return l.recordLogins(ctx) })
	running.Go(func() error { return l.recordVLANs(ctx) })
	return running.Wait()
}

func (l *Logins) recordVLANs(ctx context.Context) error {
	return l.vlans.Run(ctx, l.mesh.Log, func(ctx context.Context, ids map[string]int) error {
		_, err := l.mesh.Propose(ctx, l.mesh.Self(), inventory.RecordBMCs{VLANs: ids})
		return err
	})
}

func (l *Logins) recordLogins(ctx context.Context) error {
	return l.batch.Run(ctx, l.mesh.Log, func(ctx context.Context, sightings map[string]sighting) error {
		c := inventory.RecordBMCs{Logins: map[string]inventory.BMCLogin{}, Revisions: map[string]int{}}
		for name, s := range sightings {
			c.Logins[name] = s.login
			if s.revision != nil {
				c.Revisions[name] = *s.revision
			}
		}
		_, err := l.mesh.Propose(ctx, l.mesh.Self(), c)
		return err
	})
}
