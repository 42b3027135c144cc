package power

import (
	"context"
	"time"

	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/inventory"
)

// loginDelay is the time to collect the logins of several nodes for a command.
const loginDelay = time.Second

// Logins records the present logins of BMCs in the inventory.
type Logins struct {
	mesh  *mesh.Mesh
	batch *mesh.Batch[sighting]
}

// sighting is a login that a BMC has had.
type sighting struct {
	login    inventory.BMCLogin
	revision *int // see [inventory.RecordBMCs]; nil if the node has written the login
}

// NewLogins returns Logins.
func NewLogins(m *mesh.Mesh) *Logins {
	newest := func(_, newer sighting) sighting { return newer }
	return &Logins{mesh: m, batch: mesh.NewBatch("BMC logins", newest)}
}

// Add records the login of a node's BMC, unless the inventory has the same login.
func (l *Logins) Add(n *inventory.Node, login inventory.BMCLogin) { l.add(n, sighting{login: login}) }

func (l *Logins) add(n *inventory.Node, s sighting) {
	if recorded, ok := l.mesh.View().RecordedLogin(n); !ok || recorded != s.login {
		l.batch.Add(n.Name, s, loginDelay)
	}
}

// Run records the logins until ctx ends.
func (l *Logins) Run(ctx context.Context) error {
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
