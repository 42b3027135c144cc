package test

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/agenttest"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// TestEvents verifies that a head without the DHCP duty returns each step of the boot of a node and of an unknown machine, and
// that a node is up when its operating system answers pings.
func TestEvents(t *testing.T) {
	s := newMesh(t, "events", 3)
	ctx := labtest.Context(t, 3*time.Minute)
	holder, err := s.ServeDHCP(ctx)
	must(t, err)
	tree := kernelTree(t, s.Lab)
	must(t, os.WriteFile(filepath.Join(tree, "boot/initramfs-6.1.0.img"), []byte("an initrd\n"), 0o644))
	addGroup(t, holder, tree)
	_, err = holder.LunaIn(ctx, "true\n", "group", "change", "compute", "--partscript", "-e")
	must(t, err)
	luna(t, holder, "osimage", "pack", "compute", "--copy_boot")
	luna(t, holder, "node", "add", "-g", "compute", "-n", "node001")
	luna(t, holder, "node", "change", "node001", "--mac", nodeMAC(1).String())
	must(t, s.Settle(ctx))
	asked := agenttest.Client(s.Other(holder).Socket())

	// has waits until the list of events contains the steps in their order.
	has := func(q api.EventQuery, steps ...string) {
		t.Helper()
		must(t, site.Until(ctx, 30*time.Second, "the head has all events", func() error {
			list, err := asked.Events(ctx, q)
			if err != nil {
				return err
			}
			text := ""
			for _, e := range list {
				text += fmt.Sprintln(e.Type, e.Firmware+e.File+e.Stage, e.Address, e.Accepted, e.Sent == e.Size && !e.Failed)
			}
			rest := text
			for _, step := range steps {
				_, after, ok := strings.Cut(rest, step)
				if !ok {
					return fmt.Errorf("no '%s' in the remaining events of\n%s", step, text)
				}
				rest = after
			}
			return nil
		}))
	}

	stranger, err := s.Lab.Node(ctx, lab.NodeConfig{Name: "stranger"})
	must(t, err)
	lease, err := stranger.DHCP(ctx, false)
	must(t, err)
	_, err = stranger.TFTP(ctx, lease.NextServer, lease.File, io.Discard)
	must(t, err)
	_, err = stranger.DHCP(ctx, true)
	must(t, err)
	mac := inventory.MAC(stranger.MAC().String())
	has(api.EventQuery{MAC: mac}, "dhcp PXE, x86 with a BIOS (0)undionly.kpxe 10.30.128.1 true", "file undionly.kpxe 10.30.128.1 false true", "dhcp iPXE, x86 with a BIOS (0)")

	node, err := s.Lab.Node(ctx, lab.NodeConfig{Name: "node001", MAC: nodeMAC(1)})
	must(t, err)
	booted, err := node.Boot(ctx)
	must(t, err)
	installer, err := node.Install(booted, filepath.Join(s.Bin, "luna-install"), t.TempDir(), "--once")
	must(t, err)
	must(t, installer.Wait(ctx))
	must(t, node.Command(ctx, "ip", "address", "replace", "10.30.0.1/16", "dev", "eth0").Run()) // as the installed system
	has(api.EventQuery{Node: "node001"}, "dhcp PXE", "report boot.address", "file undionly.kpxe 10.30.0.1 false true", "dhcp iPXE", "vmlinuz 10.30.0.1 false true",
		"initrd/TICKET 10.30.0.1 false true", "report install.success", "up ")
	if out := luna(t, s.Other(holder), "boot", "node001", "--timeout", "30s"); !strings.HasSuffix(out, " 1 node: 1 up") {
		t.Errorf("luna boot:\n%s", out)
	}
	list, err := asked.NodesNamed(ctx, "node001")
	must(t, err)
	if list[0].Status == nil || list[0].Status.Stage != "install.success" {
		t.Errorf("status of the node: %+v", list[0].Status)
	}
}
