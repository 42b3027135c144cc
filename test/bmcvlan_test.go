package test

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/test/internal/sitetest"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/bmcsim"
	"github.com/clustervision/luna/test/lab/labtest"
)

// TestVLANOfBMC boots a machine whose BMC is ipmi_sim, first with a VLAN, and then without.
func TestVLANOfBMC(t *testing.T) {
	soak.Only(t, "boots an emulated machine twice")
	s := newMesh(t, "bmcvlan", 1)
	base, err := os.ReadFile("lab/mkimage.sh")
	must(t, err)
	withIPMI := strings.NewReplacer("linux-image-cloud-amd64", "linux-image-amd64", "drivers/net/ethernet", "drivers/char/ipmi")
	tree, err := lab.ScriptTree(t.Context(), "ipmi12", "LUNA_LAB_PACKAGES=ipmitool\n"+withIPMI.Replace(string(base)), labtest.Log(t))
	must(t, err)
	h := s.Heads[0]
	sitetest.AddCompute(t, s, tree, "console=ttyS0 quiet")
	luna(t, h, "network", "add", "ipmi", "-N", "10.31.0.0/16")
	luna(t, h, "bmcsetup", "add", "base")
	luna(t, h, "group", "set", "compute", "bmcsetup=base", "BMC=ipmi", "BMC.vlan=11")
	luna(t, h, "node", "add", nodeName(1), "-g", "compute", "mac="+nodeMAC(1).String())
	luna(t, h, "osimage", "pack", "compute")

	sim, socket := bmcsim.StartInBand(t, "factory", "default")
	boot := func(want string) {
		t.Helper()
		m := sitetest.SwitchOn(t, s.Lab, lab.MachineConfig{Name: nodeName(1), MAC: nodeMAC(1), BMC: socket})
		defer m.Kill()
		sitetest.Wait(t, m, bootTimeout, `OS-READY`)
		out, _ := exec.CommandContext(t.Context(), "ipmitool", "-I", "lanplus", "-C", "3", "-H", sim.Addr().Addr().String(), "-p", fmt.Sprint(sim.Addr().Port()),
			"-U", "factory", "-P", "default", "lan", "print", "1").CombinedOutput() // fails at the first parameter that ipmi_sim lacks
		checkMatches(t, string(out), `802\.1q VLAN ID +: `+want)
	}
	boot("11")
	luna(t, h, "group", "set", "compute", "BMC.vlan=0")
	boot("Disabled")
}
