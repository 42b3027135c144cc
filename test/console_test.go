package test

import (
	"bufio"
	"context"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/bmcsim"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// TestConsole shows the kernel panic of an emulated machine, whose serial port is connected to a BMC. The lines are
// available afterwards, and another head records new lines after the failure of the head with the console.
func TestConsole(t *testing.T) {
	s := newSite(t, "console", 3)
	ctx := labtest.Context(t, 5*time.Minute)
	must(t, s.Mesh(ctx))
	tree, h := labtest.Tree(t), s.Heads[0]
	luna(t, h, "network", "add", "cluster", "-N", site.Network.Addr().String(), "-P", "16")
	luna(t, h, "bmcsetup", "add", "base")
	luna(t, h, "osimage", "add", "compute", "-p", tree)
	luna(t, h, "group", "add", "compute", "-o", "compute", "-N", "cluster", "--bmcsetup", "base", "--bmcnetwork", "cluster")
	luna(t, h, "node", "add", "node001", "-g", "compute")
	var bmc struct{ Address, User, Password string }
	must(t, h.JSON(ctx, &bmc, "node", "show", "node001", "--bmc"))
	at := netip.MustParseAddr(bmc.Address)

	host, err := s.Lab.Host(ctx, "bmc", netip.PrefixFrom(at, site.Network.Bits()))
	must(t, err)
	kernels, err := filepath.Glob(filepath.Join(tree, "boot/vmlinuz-*"))
	if err != nil || len(kernels) == 0 {
		t.Fatalf("no kernel in %s: %v", tree, err)
	}
	// The machine starts when the BMC connects to the serial port. After a panic, the machine boots again.
	_, err = host.Serve(ctx, "machine", lab.Listens("tcp", 4660),
		"qemu-system-x86_64", "-machine", "q35", "-accel", "tcg", "-m", "512", "-display", "none", "-nodefaults",
		"-kernel", kernels[0], "-append", "console=ttyS0,115200 panic=1 init=/nonexistent", "-serial", "tcp:127.0.0.1:4660,server=on,wait=on")
	must(t, err)
	bmcsim.StartConsole(t, host, netip.AddrPortFrom(at, 623), bmc.User, bmc.Password, "127.0.0.1:4660")
	luna(t, h, "group", "set", "compute", "console=yes")

	watching, stop := context.WithCancel(ctx)
	defer stop()
	cmd := s.Heads[1].Command(watching, filepath.Join(s.Bin, "luna"), "--server", "unix://"+s.Heads[1].Socket(), "node", "console", "node001")
	output, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	const panics = "Kernel panic - not syncing"
	found := false
	for lines := bufio.NewScanner(output); !found && lines.Scan(); {
		found = strings.Contains(lines.Text(), panics)
	}
	stop()
	_ = cmd.Wait() // interrupted
	if !found {
		t.Fatal("`luna node console` does not show the panic")
	}
	shows := func(h *site.Head) func() error {
		return func() error {
			out, err := h.Luna(ctx, "node", "console", "node001", "--lines", "500")
			if err == nil && !strings.Contains(out, panics) {
				err = fmt.Errorf("no panic in %q", out)
			}
			return err
		}
	}
	must(t, shows(s.Heads[2])())

	holder := slices.IndexFunc(s.Heads, func(h *site.Head) bool {
		sockets, err := os.ReadFile(fmt.Sprintf("/proc/%d/net/udp", h.Agent.Pid()))
		must(t, err)
		return strings.Contains(string(sockets), ":026F ") // port 623 of the BMC
	})
	if holder < 0 {
		t.Fatal("no head is connected with the BMC")
	}
	s.Heads[holder].Agent.Kill9()
	must(t, site.Until(ctx, 30*time.Second+bootLoop, "another head records the console", shows(s.Other(s.Heads[holder]))))
}

// bootLoop is the time between two panics of the machine.
const bootLoop = 30 * time.Second
