package netboot

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/test/imagetest"
	"github.com/clustervision/luna/test/internal/sitetest"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/bmcsim"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

const (
	page        = "../../docs/netboot.md"
	reference   = "../../docs/reference/netboot.md"
	bootTimeout = 12 * time.Minute
	memtestRuns = `Memtest86\+ v\d`
)

var must = imagetest.Must

// cluster has three heads and the nodes node001 and node002.
type cluster struct {
	*testing.T
	*site.Site
}

func macOf(node int) net.HardwareAddr { return net.HardwareAddr{0x52, 0x54, 0, 0, 0, byte(node)} }

func newCluster(t *testing.T, name string) cluster {
	s := sitetest.Mesh(t.Context(), t, labtest.New(t, name), sitetest.Bin(t), 3)
	sitetest.AddCompute(t, s, labtest.SmallTree(t), sitetest.KernOpts)
	for i := 1; i <= 2; i++ {
		sitetest.Luna(t, s, "node", "add", "-g", "compute", "--mac", macOf(i).String(), "setupbmc=no")
	}
	return cluster{t, s}
}

func (c cluster) shell(script string) string {
	c.Helper()
	return sitetest.Shell(c, c.Site, c.Other(nil), `lpower() { (exec -a lpower luna "$@"); }; cd `+c.Lab.Dir()+"\n"+script)
}

// prints waits until a script prints a text.
func (c cluster) prints(script, text string) {
	c.Helper()
	must(c, site.Until(c.Context(), time.Minute, script+" prints "+text, func() error {
		if out := c.shell(script); !strings.Contains(strings.Join(strings.Fields(out), " "), text) {
			return fmt.Errorf("the output is %s", out)
		}
		return nil
	}))
}

// boot runs a machine until its console has shown the patterns, and returns the whole text.
func (c cluster) boot(node int, firmware lab.Firmware, patterns ...string) string {
	c.Helper()
	config := lab.MachineConfig{Name: fmt.Sprintf("node%03d", node), MAC: macOf(node), Firmware: firmware}
	if firmware == lab.UEFI {
		config.Devices = []string{"VGA"} // for memtest
	}
	m := sitetest.SwitchOn(c, c.Lab, config)
	defer m.Kill()
	for _, pattern := range patterns {
		sitetest.Wait(c, m, bootTimeout, pattern)
	}
	return m.Console()
}

func (c cluster) startBMC() *bmcsim.Sim {
	address := netip.MustParseAddr("10.30.9.1")
	c.shell("luna bmcsetup add base -u admin -p sesame; luna group set compute bmcsetup=base BMC=cluster; luna node set node001 BMC=" + address.String())
	host, err := c.Lab.Host(c.Context(), "bmc", netip.PrefixFrom(address, 16))
	must(c, err)
	return bmcsim.StartOn(c, host, netip.AddrPortFrom(address, 623), "admin", "sesame")
}

// TestMemtestOnce starts memtest with a BIOS and with UEFI. Outside of the soak, the osimage is not built, so the next boot only
// asks for it.
func TestMemtestOnce(t *testing.T) {
	c := newCluster(t, "nbm")
	bmc := c.startBMC()
	steps := labtest.CodeBlocks(t, page, "Test the memory of a node", 3)
	c.shell(steps[0])
	normalBoot := `node001 cannot boot yet\s+osimage 'compute'`
	if soak.Size(0, 1) > 0 {
		c.shell("luna osimage build compute")
		normalBoot = `OS-READY`
	}
	c.prints("! luna node netboot node[001-002] memtest --restart --timeout 2s", "nothing was changed")
	c.prints("luna netboot show memtest -o json", `"once": []`)
	for _, firmware := range []lab.Firmware{lab.BIOS, lab.UEFI} {
		if out := c.shell(steps[1]); !strings.Contains(out, "starts netboot entry 'memtest': with after=osimage") {
			t.Errorf("no warning: %s", out)
		}
		c.boot(1, firmware, memtestRuns)
		c.prints("luna why node001 || true", "the node has started netboot entry memtest")
		c.shell(steps[2])
		c.boot(1, firmware, normalBoot)
	}
	want := []string{"boot pxe", "power 1", "reset 1", "boot pxe", "reset 1", "reset 1"}
	if got := bmc.Calls(); !slices.Equal(got, want) {
		t.Errorf("the BMC has done %q, want %q", got, want)
	}
}

// TestInstaller starts Debian's installer after the death of the head that has received the upload.
func TestInstaller(t *testing.T) {
	soak.Only(t, "starts Debian's installer on two emulated machines")
	c := newCluster(t, "nbi")
	c.shell(labtest.CodeBlocks(t, page, "Install another system", 1)[0])
	c.Heads[0].Agent.Kill9()
	for _, firmware := range []lab.Firmware{lab.BIOS, lab.UEFI} {
		c.prints("luna node netboot node002 debian && echo selected || true", "selected")
		c.boot(2, firmware, `Select a language`)
		c.boot(2, firmware, `node002 boots from its own disk`)
	}
}

// TestScripts runs the script of the manual at each boot, and then a script that looks for the boot ticket and fails.
func TestScripts(t *testing.T) {
	c := newCluster(t, "nbs")
	c.shell(labtest.CodeBlocks(t, reference, "Run an iPXE script", 1)[0])
	selects, ends, _ := strings.Cut(labtest.CodeBlocks(t, reference, "Start an entry at each boot", 1)[0], "\n")
	c.shell(selects)
	for _, firmware := range []lab.Firmware{lab.BIOS, lab.UEFI}[:soak.Size(1, 2)] {
		c.boot(1, firmware, `node001 is a Standard PC`, memtestRuns)
	}
	c.shell(ends)

	c.shell(`printf '#!ipxe\necho found [${filename}${query}${luna-menu}]\nchain missing\n' | luna netboot add nosy script=@-; luna node netboot node001 nosy`)
	if console := c.boot(1, lab.BIOS, `netboot entry nosy has failed`); !strings.Contains(console, "found []") {
		t.Errorf("the script can read the ticket:\n%s", console)
	}
	c.prints("luna why node001 || true", "netboot entry 'nosy' has failed")
}
