package why

import (
	"net"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
)

// secureVars are the variables of OVMF with Secure Boot and the keys of Microsoft.
const secureVars = "/usr/share/OVMF/OVMF_VARS_4M.ms.fd"

// TestWhyWithMachines provokes the faults that need a real firmware or a real kernel. Each machine runs until its console shows the
// fault.
func TestWhyWithMachines(t *testing.T) {
	requireSoak(t)
	t.Parallel()
	c := clusterIn(t, labtest.New(t, "whyvm"))
	ctx := labtest.Context(t, 30*time.Minute)
	c.luna(t, "osimage add -n debian -p "+labtest.SmallTree(t))
	c.luna(t, "osimage pack debian")
	c.luna(t, "group add -n debian -o debian -N cluster")
	vars, err := os.ReadFile(secureVars)
	must(t, err)
	must(t, os.WriteFile(filepath.Join(c.dir, "secure.vars"), vars, 0o600))
	rules := map[string]string{}
	for i, m := range []struct {
		name, kernopts, console, rule string
		firmware                      lab.Firmware
	}{
		{"nodriver", "module_blacklist=virtio_net", `virtio_net is blacklisted`, "installer-silent", lab.BIOS},
		{"panic", "mem=96M", `Kernel panic`, "installer-silent", lab.BIOS},
		{"secure", "", `(?s)Access Denied.*HTTP Boot.*Access Denied`, "loader-not-started", lab.UEFI},
	} {
		mac := net.HardwareAddr{0x52, 0x54, 0, 0x77, 0, byte(i)}
		c.luna(t, "node add -g debian -n "+m.name+" --mac "+mac.String())
		if m.kernopts != "" {
			_, err := c.Heads[0].Luna(ctx, "osimage", "set", "debian", "kernopts=console=ttyS0 "+m.kernopts)
			must(t, err)
		}
		machine, err := c.Lab.Machine(ctx, lab.MachineConfig{Name: m.name, MAC: mac, Firmware: m.firmware})
		must(t, err)
		_, err = machine.WaitFor(ctx, regexp.MustCompile(m.console))
		machine.Kill()
		must(t, err)
		rules[m.name] = m.rule
	}
	c.explains(ctx, t, c.Heads[1], "secure", "loader-not-started")
	c.findsInCluster(ctx, t, rules)
	found, err := c.findings(ctx, c.Heads[0], "panic")
	must(t, err)
	c.undoWorks(t, found[0], "kernopts")
}
