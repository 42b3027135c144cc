package upgrade

import (
	"context"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/site"
)

// bootPause is the time between two boots of a simulated node. It leaves CPU time for the heads.
const bootPause = time.Second

// simulatedNode sends the requests of a booting machine, and runs a real installer.
type simulatedNode struct {
	*lab.Node
	bin string // the directory of the installer
}

func (m *mesh) addSimulatedNode(ctx context.Context, t *testing.T, name, bin string) simulatedNode {
	t.Helper()
	n, err := m.Lab.Node(ctx, lab.NodeConfig{Name: name})
	must(t, err)
	luna(ctx, t, m.Heads[0], "node", "add", name, "-g", "simulated", "setupbmc=no", "mac="+n.MAC().String())
	return simulatedNode{n, bin}
}

// whileBooting does some work while the nodes boot again and again. Each node boots at least once, and each installation must succeed.
func (m *mesh) whileBooting(ctx context.Context, t *testing.T, nodes []simulatedNode, work func()) {
	t.Helper()
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	done := make(chan struct{})
	var boots errgroup.Group
	for _, n := range nodes {
		boots.Go(func() error { return m.bootUntil(ctx, n, done) })
	}
	work()
	close(done)
	must(t, boots.Wait())
}

func (m *mesh) bootUntil(ctx context.Context, n simulatedNode, done <-chan struct{}) error {
	for {
		if err := site.BootOnce(ctx, m.Lab, n.bin, n.Node); err != nil {
			return err
		}
		select {
		case <-done:
			return nil
		case <-time.After(bootPause):
		}
	}
}
