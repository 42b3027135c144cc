package test

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// TestFailingPostScript verifies the behaviour of nodes with a failing postscript. The nodes
// download the image only once, stop after the third failure, and finish soon after the script is
// corrected.
func TestFailingPostScript(t *testing.T) {
	const nodes = 12
	s := newSite(t, "retry", 0)
	ctx := labtest.Context(t, 5*time.Minute)
	h, err := s.Add(ctx, "h1", netip.MustParseAddr("10.30.255.254"))
	must(t, err)
	must(t, h.Start(ctx))
	must(t, s.Mesh(ctx))
	_, err = s.ServeDHCP(ctx)
	must(t, err)
	tree := kernelTree(t, s.Lab)
	must(t, os.WriteFile(filepath.Join(tree, "boot/initramfs-6.1.0.img"), []byte("an initrd\n"), 0o644))
	addGroup(t, h, tree)
	script := func(which, text string) {
		t.Helper()
		_, err := h.LunaIn(ctx, text, "group", "change", "compute", which, "-e")
		must(t, err)
	}
	script("--partscript", "echo >>$SYSROOT.parts\n")
	script("--postscript", "nonsense --now\necho >>$SYSROOT.posts\nfalse\n")
	luna(t, h, "osimage", "pack", "compute", "--copy_boot")
	luna(t, h, "node", "add", "-g", "compute", "-n", fmt.Sprintf("node[001-%03d]", nodes))
	for i := range nodes {
		luna(t, h, "node", "change", nodeName(i+1), "--mac", nodeMAC(i+1).String())
	}

	var booting errgroup.Group
	installers := make([]*lab.Process, nodes)
	for i := range installers {
		booting.Go(func() error {
			n, err := s.Lab.Node(ctx, lab.NodeConfig{Name: nodeName(i + 1), MAC: nodeMAC(i + 1)})
			if err != nil {
				return err
			}
			booted, err := n.Boot(ctx)
			if err != nil {
				return err
			}
			root := filepath.Join(s.Lab.Dir(), n.Name()+"-root")
			installers[i], err = n.Install(booted, filepath.Join(s.Bin, "luna-install"), root, "--scripts")
			return err
		})
	}
	must(t, booting.Wait())

	type status struct {
		Stage    string
		Failed   bool
		Message  string
		Problems []string
	}
	// waitForNodes waits until the status of every node fulfils the condition.
	waitForNodes := func(within time.Duration, what string, good func(status) bool) {
		t.Helper()
		must(t, site.Until(ctx, within, what, func() error {
			out, err := h.Luna(ctx, "node", "list", "-o", "json")
			if err != nil {
				return err
			}
			var list []struct {
				Name   string
				Status status
			}
			if err := json.Unmarshal([]byte(out), &list); err != nil {
				return err
			}
			for _, n := range list {
				if !good(n.Status) {
					return fmt.Errorf("the status of %s is %+v", n.Name, n.Status)
				}
			}
			return nil
		}))
	}
	waitForNodes(2*time.Minute, "every node waits after three failures", func(s status) bool {
		return s.Stage == "install.postscript" && s.Failed && strings.Contains(s.Message, "waits after 3 failures") &&
			len(s.Problems) == 2 && s.Problems[0] == "postscript: line 1: nonsense: exit 127"
	})
	script("--postscript", "true\n")
	corrected := time.Now()
	waitForNodes(10*time.Second, "every node is installed", func(s status) bool { return s.Stage == "install.success" && s.Problems == nil })
	t.Logf("every node is installed %.1f s after the script was corrected", time.Since(corrected).Seconds())

	for i, p := range installers {
		must(t, p.Wait(ctx))
		log, err := os.ReadFile(p.Log())
		must(t, err)
		root := filepath.Join(s.Lab.Dir(), nodeName(i+1)+"-root")
		parts, _ := os.ReadFile(root + ".parts")
		posts, _ := os.ReadFile(root + ".posts")
		if downloads := strings.Count(string(log), "the tree is unpacked"); downloads != 1 || len(parts) != 1 || len(posts) != 3 {
			t.Errorf("%s downloaded the image %d times, ran the partscript %d times and the bad postscript %d times, want 1, 1 and 3",
				nodeName(i+1), downloads, len(parts), len(posts))
		}
	}
}
