package redfish

import (
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/redfishsim"
)

// TestMachine: a node without a MAC address learns the address from its BMC, and lpower boots the emulated machine up to the login.
// luna node redeploy boots the machine again. The BMC has the login of its vendor, and drops the packets of IPMI.
func TestMachine(t *testing.T) {
	soak.Only(t, "an emulated machine needs minutes to boot")
	r := newRack(t, "rfqemu", 1, "node001")
	// On a busy host, systemd would give up the serial port after 90 seconds.
	_, err := r.Heads[0].Luna(t.Context(), "osimage", "set", "compute", "kernopts=console=ttyS0 quiet systemd.default_device_timeout_sec=1800")
	must(t, err)
	r.ok(0, "luna osimage build compute")

	mac := net.HardwareAddr{0x52, 0x54, 0, 0, 0, 1}
	started := make(chan *lab.Machine, 2)
	var running *lab.Machine // guarded by the simulator
	s := r.bmc(0, redfishsim.Config{
		User: "root", Password: "calvin", Ports: []redfishsim.Port{{ID: "1", MAC: mac.String(), Up: true}, {ID: "2", MAC: "52:54:00:00:00:02"}},
		Switch: func(on bool) {
			if !on {
				running.Kill()
				return
			}
			var err error
			if running, err = r.Lab.Machine(t.Context(), lab.MachineConfig{Name: "node001", MAC: mac, Life: time.Hour}); err != nil {
				t.Error(err)
			}
			started <- running
		},
	})
	r.ok(0, "luna bmcsetup set base initial_user=root initial_password=calvin")
	r.ok(0, "luna node assign node001 --by bmc --yes", mac.String())
	r.ok(0, "luna node nextboot node001 pxe", "node001: nextboot pxe")
	r.ok(0, "lpower node001 on", "node001: on")
	m := <-started
	if m == nil {
		t.FailNow()
	}
	must(t, m.Login(t.Context(), "root"))
	if name, err := m.Run(t.Context(), "hostname -s"); err != nil || strings.TrimSpace(name) != "node001" {
		t.Errorf("the machine has the name %q: %v", name, err)
	}
	r.ok(0, "luna node show node001", "install.success", "BIOS version 2.4.1")
	r.ok(0, "luna node redeploy node001 --force --timeout 30m -o json", `"bmc"`)
	if resets := fmt.Sprint(s.State().Resets); resets != "[On GracefulShutdown On]" {
		t.Fatalf("the BMC has executed %s", resets)
	}
	m = <-started
	if r.ok(0, "lpower node001 off", "node001: off"); m.Running() {
		t.Error("the machine still runs")
	}
}
