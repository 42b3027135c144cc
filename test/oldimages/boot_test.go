package oldimages

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/imagetest"
	"github.com/clustervision/luna/test/internal/release"
	"github.com/clustervision/luna/test/internal/sitetest"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

const node = "node001"

var (
	must = imagetest.Must
	mac  = net.HardwareAddr{0x52, 0x54, 0, 0, 0, 1}
)

func TestVersionsOfReleasesBoot(t *testing.T) {
	soak.Only(t, "builds all releases, and boots an emulated machine for each")
	for _, test := range []struct {
		commit  string
		machine lab.MachineConfig
		before  []string // settings of the group at the build
		after   []string // and at the boot
		initrd  string
	}{
		{commit: "e94f7f4", machine: lab.MachineConfig{Firmware: lab.BIOS}, initrd: "copied"},
		{commit: "033978d", machine: lab.MachineConfig{Firmware: lab.UEFI}, initrd: "complete"},
		{commit: "0b8a2b7", machine: lab.MachineConfig{Firmware: lab.BIOS}, initrd: "small"},
		{commit: "6c9c6288", machine: lab.MachineConfig{Firmware: lab.BIOS}, after: []string{"postscript=true"}, initrd: "small+complete"},
		{commit: "c251b9e7", machine: lab.MachineConfig{Firmware: lab.UEFI, SecureBoot: true}, before: []string{"secureboot=grub"}, initrd: "small"},
		{commit: "cf4eb6f9", machine: lab.MachineConfig{Firmware: lab.BIOS}, after: []string{"kernopts=rd.info"}, initrd: "complete"},
	} {
		t.Run(test.commit, func(t *testing.T) {
			labtest.RequireRoot(t)
			tree := labtest.SmallTree(t)
			if test.machine.SecureBoot {
				signed, err := lab.SecureBootTree(t.Context(), labtest.Log(t))
				must(t, err)
				tree = signed
			}
			s := sitetest.Mesh(t.Context(), t, labtest.New(t, "old"), release.Programs(t, test.commit), 1)
			luna := func(args ...string) string { return sitetest.Luna(t, s, args...) }
			setGroup := func(settings []string) {
				for _, setting := range settings {
					luna("group", "set", "compute", setting)
				}
			}
			_, err := s.ServeDHCP(t.Context())
			must(t, err)
			luna("osimage", "add", "-n", "compute", "-p", tree, "-o", sitetest.KernOpts)
			luna("group", "add", "-n", "compute", "-o", "compute", "-N", "cluster")
			luna("node", "add", "-n", node, "-g", "compute", "--mac", mac.String())
			setGroup(test.before)
			luna("osimage", "pack", "compute")

			upgrade(t, s, test.commit == "e94f7f4")
			setGroup(test.after)
			luna("file", "add", "/etc/proof", "content=written at boot") // the first two releases knew no files
			if shown := luna("node", "show", node, "-o", "json"); !strings.Contains(shown, fmt.Sprintf(`"kind": %q`, test.initrd)) {
				t.Errorf("the node does not load the initrd %q:\n%s", test.initrd, shown)
			}
			config := test.machine
			config.Name, config.MAC, config.Life = node, mac, time.Hour
			m := sitetest.SwitchOn(t, s.Lab, config)
			must(t, m.Login(labtest.Context(t, 20*time.Minute), "root"))
			if got := sitetest.Run(t, m, "cat /etc/proof"); got != "written at boot" {
				t.Errorf("the file has %q", got)
			}
			// An installer of a release gets no plan, so a first boot with a success is the work of the new one.
			shown := luna("node", "show", node, "-o", "json")
			if !strings.Contains(shown, `"stage": "install.success"`) || strings.Contains(shown, "earlier release of Luna") || strings.Contains(shown, `"problems"`) {
				t.Errorf("the boot is not clean:\n%s", shown)
			}
			if boots := strings.Count(m.Console(), "the operating system starts"); boots != 1 || strings.Contains(m.Console(), "the machine restarts") {
				t.Errorf("the installer has finished %d times, or has restarted the machine:\n%s", boots, m.Console())
			}
		})
	}
}

// upgrade replaces the release on the only head by this source, and waits until the head serves nodes.
func upgrade(t *testing.T, s *site.Site, byBackup bool) {
	t.Helper()
	h, backup := s.Heads[0], filepath.Join(t.TempDir(), "backup")
	sitetest.Luna(t, s, "cluster", "backup", backup)
	must(t, h.Agent.Stop(syscall.SIGTERM, time.Minute))
	if byBackup {
		must(t, os.Rename(h.Dir(), h.Dir()+".old"))
		must(t, os.Mkdir(h.Dir(), 0o700))
		must(t, os.Rename(h.Dir()+".old/artifacts", h.Dir()+"/artifacts"))
	}
	s.Bin = sitetest.Bin(t)
	must(t, h.Start(t.Context()))
	if byBackup {
		sitetest.Luna(t, s, "cluster", "restore", backup)
	}
	must(t, site.Until(t.Context(), time.Minute, "the head has the new format, and holds DHCP", func() error {
		var status struct{ Format int }
		if err := h.JSON(t.Context(), &status, "cluster", "status"); err != nil || status.Format != inventory.FormatVersion {
			return fmt.Errorf("format %d: %w", status.Format, err)
		}
		_, err := s.Holder(t.Context(), h)
		return err
	}))
}
