package failover

import (
	"context"
	"os/exec"
	"runtime"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/clustervision/luna/internal/soak"
)

// TestBusyMachine verifies that the leader and the DHCP holder stay the same while processes keep
// every CPU core busy.
func TestBusyMachine(t *testing.T) {
	m := newMesh(t, "busy", false)
	importNodes(t, m, loadNodes())
	w := m.newWire(t, "", "wire")
	node, unknown := w.machine("known0"), w.machine("unknown0")
	startRequests(t, node, unknown)
	waitForAnswer(t, node)
	waitForAnswer(t, unknown)

	idle := keepBusy(t, runtime.NumCPU())
	checkStable := m.watchStability(t)
	stop := m.startWrites(t)
	node.begin()
	unknown.begin()
	select {
	case <-t.Context().Done():
	case <-time.After(soak.Duration(10*time.Second, 3*time.Minute)):
	}
	measured := map[string]sample{"write is done": stop(), "node without an answer": {node.longest()}, "unknown machine without an answer": {unknown.longest()}}
	checkStable(t)
	idle()
	t.Logf("\n%s", durationTable(measured))
}

// keepBusy runs the given number of busy loops in separate processes, until end is called or the
// test ends.
func keepBusy(tb testing.TB, loops int) (end func()) {
	tb.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	end = sync.OnceFunc(func() {
		cancel()
		running.Wait()
	})
	tb.Cleanup(end)
	for range loops {
		loop := exec.CommandContext(ctx, "sh", "-c", "while :; do :; done")
		loop.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} // stop the loops if the test is killed
		must(tb, loop.Start())
		running.Go(func() { _ = loop.Wait() }) // killed
	}
	return end
}
