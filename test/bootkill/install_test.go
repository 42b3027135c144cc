package bootkill

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// installerRate is the speed of a simulated node's link in Mbit/s. The low speed makes the download
// long enough to kill a head in the middle.
const installerRate = 40

// The steps of the installer.
var (
	plan   = when("plan", func(f frame, node int) bool { return f.gets(node, "GET", "/plan") })
	unpack = when("unpack", func(f frame, node int) bool { return reports(f, node, "install.unpack") })
	// status is the last report of the installer. The node sends no further reports.
	status = when("status", func(f frame, node int) bool { return reports(f, node, "install.success") })
)

// reports reports whether the packet contains an installer report of the node for the given stage.
// The header and the body of the request can arrive in separate packets, so only the body is
// checked.
func reports(f frame, node int, stage string) bool {
	return f.tcp && f.from.Addr() == nodeAddr(node) && bytes.Contains(f.payload, []byte(`"stage":"`+stage+`"`))
}

// download is the step when the node has received percent of an image with size bytes from the
// heads. The step returns the head with the largest share of the download.
func download(percent, size int64) step {
	return step{name: fmt.Sprintf("download at %d %%", percent), at: func(node int) func(frame) *site.Head {
		began := false
		var all int64
		sent := map[*site.Head]int64{}
		return func(f frame) *site.Head {
			switch {
			case f.gets(node, "GET", "/plan"):
				began = true
			case began && f.sent() && f.to.Addr() == nodeAddr(node):
				all += int64(len(f.payload))
				sent[f.head] += int64(len(f.payload))
			}
			if all < size*percent/100 || !began {
				return nil
			}
			most := f.head
			for h := range sent {
				if sent[h] > sent[most] {
					most = h
				}
			}
			return most
		}
	}}
}

// install installs a simulated node and kills a head at the given step. The node must have the
// complete tree, and the remaining heads must know the successful installation.
func install(t *testing.T, s *site.Site, w *wire, node int, tree string, at step) {
	ctx := labtest.Context(t, 5*time.Minute)
	must(t, bind(ctx, s, node))
	n, err := s.Lab.Node(ctx, lab.NodeConfig{Name: nodeName(node), MAC: nodeMAC(node), RateMbit: installerRate})
	must(t, err)
	booted, err := n.Boot(ctx)
	must(t, err)
	killed := w.killAt(ctx, t, at, node)
	defer w.watch(nil)
	start := time.Now()
	root := filepath.Join(s.Lab.Dir(), n.Name()+"-root")
	must(t, os.Mkdir(root, 0o755))
	p, err := n.Install(booted, filepath.Join(s.Bin, "luna-install"), root)
	must(t, err)
	must(t, p.Wait(ctx))
	took := time.Since(start)
	var d death
	select {
	case d = <-killed:
	default:
		t.Fatalf("the step was not observed within %s", took)
	}
	again := attempts(t, p.Log()) - 1
	t.Logf("kill -9 of %s after %.1f s; installed after %.1f s with %d restarts of the installation", d.head.Name, d.at.Sub(start).Seconds(), took.Seconds(), again)
	if again > 0 {
		t.Error("the installation restarted instead of continuing")
	}
	must(t, site.SameTree(tree, root, writtenByInstaller...))
	must(t, os.RemoveAll(root))
	known := waitForSuccess(ctx, s, d.head, nodeName(node))
	must(t, revive(ctx, s, d.head))
	must(t, known)
}

// writtenByInstaller lists the files written by the installer for each node.
var writtenByInstaller = []string{"etc/hostname", "etc/machine-id", "etc/resolv.conf", "etc/systemd/network/10-luna-BOOTIF.network"}

// attempts returns the number of installation attempts in the log of an installer.
func attempts(t *testing.T, log string) int {
	t.Helper()
	text, err := os.ReadFile(log)
	must(t, err)
	return 1 + strings.Count(string(text), "the installation begins again")
}

// testInstalls verifies that a node installs successfully when the serving head is killed at any
// step of the installer.
func testInstalls(t *testing.T, s *site.Site, w *wire, tree string) {
	size := imageSize(t, s)
	for i, at := range []step{
		plan, download(10, size), download(50, size), download(90, size), unpack, status,
		plan.silently(), download(50, size).silently(), status.silently(),
	} {
		t.Run(at.name, func(t *testing.T) {
			if at.name != status.name {
				soak.Only(t, "each step needs another installation")
			}
			install(t, s, w, firstInstall+i, tree, at)
		})
	}
}
