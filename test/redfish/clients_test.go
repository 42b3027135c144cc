package redfish

import (
	"fmt"
	"net/netip"
	"os/exec"
	"strings"
	"testing"

	"github.com/clustervision/luna/test/lab/redfishsim"
)

const user, password = "ladmin", "Secret-1"

func simulator(t *testing.T) *redfishsim.Sim {
	t.Helper()
	return redfishsim.Start(t, netip.MustParseAddrPort("127.0.0.1:0"), redfishsim.Config{
		User: user, Password: password, Serial: "SN-1", Ports: []redfishsim.Port{{ID: "1", MAC: "52:54:00:00:00:01", Up: true}},
		LED: []string{"Lit"},
	})
}

// client returns the command of an independent client, which must not use a proxy or the authorities of the environment.
func client(cmd *exec.Cmd) *exec.Cmd {
	cmd.Env = []string{"PATH=/usr/sbin:/usr/bin:/sbin:/bin", "PYTHONWARNINGS=ignore"}
	return cmd
}

func checkState(t *testing.T, s *redfishsim.Sim) {
	t.Helper()
	if got := s.State(); !got.On || !got.Light || fmt.Sprint(got.Boot) != "{Pxe Once UEFI}" || got.Sessions != 0 {
		t.Errorf("the simulator has %+v", got)
	}
}

// TestSushy checks the simulator with the client of OpenStack Ironic.
func TestSushy(t *testing.T) {
	t.Parallel()
	s := simulator(t)
	out, err := client(exec.CommandContext(t.Context(), "/usr/bin/python3", "testdata/sushy_client.py", "change", user, password, s.Addr().String())).CombinedOutput()
	if want := "Off\nOn SN-1 2.4.1 7.10.30 OK 52:54:00:00:00:01 Pxe Lit\n"; err != nil || string(out) != want {
		t.Errorf("%v: sushy prints\n%swant\n%s", err, out, want)
	}
	checkState(t, s)
}

// TestRedfishtool checks the simulator with the client of the DMTF.
func TestRedfishtool(t *testing.T) {
	t.Parallel()
	s := simulator(t)
	for _, step := range [][2]string{
		{"Systems -1 setBootOverride Once Pxe", ""},
		{"Systems -1 setIndicatorLed Lit", ""},
		{"Systems -1 reset On", ""},
		{"Systems -1 get", `"PowerState": "On"`},
		{"Managers -1 get", `"FirmwareVersion": "7.10.30"`},
	} {
		args := append([]string{"-r", s.Addr().String(), "-u", user, "-p", password, "-S", "Always", "-A", "Session"}, strings.Fields(step[0])...)
		if out, err := client(exec.CommandContext(t.Context(), "redfishtool", args...)).CombinedOutput(); err != nil || !strings.Contains(string(out), step[1]) {
			t.Errorf("redfishtool %s: %v\n%s", step[0], err, out)
		}
	}
	checkState(t, s)
}
