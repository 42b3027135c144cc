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
	batch *mesh.Batch[inventory.BMCLogin]
}

// NewLogins returns Logins.
func NewLogins(m *mesh.Mesh) *Logins {
	newest := func(_, newer inventory.BMCLogin) inventory.BMCLogin { return newer }
	return &Logins{mesh: m, batch: mesh.NewBatch("BMC logins", newest)}
}

// Add records the login of a node's BMC, unless the inventory has the same login.
func (l *Logins) Add(n *inventory.Node, login inventory.BMCLogin) {
	if recorded, ok := l.mesh.View().RecordedLogin(n); !ok || recorded != login {
		l.batch.Add(n.Name, login, loginDelay)
	}
}

// Run records the logins until ctx ends.
func (l *Logins) Run(ctx context.Context) error {
	return l.batch.Run(ctx, l.mesh.Log, func(ctx context.Context, logins map[string]inventory.BMCLogin) error {
		_, err := l.mesh.Propose(ctx, l.mesh.Self(), inventory.RecordBMCs{Logins: logins})
		return err
	})
}
