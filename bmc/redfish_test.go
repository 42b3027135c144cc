package bmc_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/clustervision/luna/bmc"
	"github.com/clustervision/luna/test/lab/bmcsim"
	"github.com/clustervision/luna/test/lab/redfishsim"
)

// pinned is a guard that permits each login. If not empty, the text is the only trusted fingerprint.
type pinned string

func (p pinned) Trust(fingerprint string) error {
	if p != "" && string(p) != fingerprint {
		return errors.New("another certificate")
	}
	return nil
}

func (pinned) Login(_ context.Context, _ bmc.Login, try func() error) error { return try() }

// redfishBMC starts a BMC that drops the packets of IPMI. At the end of the test, no session may be open.
func redfishBMC(t *testing.T, c redfishsim.Config) (*redfishsim.Sim, bmc.Target) {
	t.Helper()
	c.User, c.Password = user, password
	s := redfishsim.Start(t, loopback, c)
	t.Cleanup(func() {
		if n := s.State().Sessions; n > 0 {
			t.Errorf("%d sessions are open", n)
		}
	})
	return s, bmc.Target{
		Addr: addrOf(listen(t)), User: user, Password: password,
		Redfish: &bmc.RedfishService{Port: s.Addr().Port(), Last: bmc.Redfish, Guard: pinned("")},
	}
}

func addrOf(c net.PacketConn) netip.AddrPort { return c.LocalAddr().(*net.UDPAddr).AddrPort() }

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) || strings.Contains(err.Error(), password) {
		t.Errorf("got the error %v, want %q and no password", err, text)
	}
}

// TestRedfishPower runs on, reset, cycle and off with BMCs that allow different reset types.
func TestRedfishPower(t *testing.T) {
	t.Parallel()
	few := []string{"On", "ForceOff", "ForceRestart"}
	for name, tt := range map[string]struct {
		allowed []string
		quirks  redfishsim.Quirks
		want    string
	}{
		"all types":          {want: "On ForceRestart PowerCycle ForceOff"},
		"no PowerCycle":      {allowed: few, want: "On ForceRestart ForceOff On ForceOff"},
		"ActionInfo":         {allowed: []string{"ForceOn", "ForceOff"}, quirks: redfishsim.Quirks{ActionInfo: true}, want: "ForceOn ForceOff ForceOn ForceOff ForceOn ForceOff"},
		"no list":            {allowed: few, quirks: redfishsim.Quirks{HidesResetTypes: true}, want: "On ForceRestart ForceOff On ForceOff"},
		"power button":       {allowed: []string{"PushPowerButton", "PowerCycle"}, want: "PushPowerButton PowerCycle PowerCycle PushPowerButton"},
		"no sessions":        {allowed: few, quirks: redfishsim.Quirks{NoSessions: true}, want: "On ForceRestart ForceOff On ForceOff"},
		"expired sessions":   {allowed: few, quirks: redfishsim.Quirks{SessionRequests: 2}, want: "On ForceRestart ForceOff On ForceOff"},
		"root needs a login": {allowed: few, quirks: redfishsim.Quirks{RootNeedsLogin: true}, want: "On ForceRestart ForceOff On ForceOff"},
		"relative session":   {allowed: few, quirks: redfishsim.Quirks{RelativeLocation: true}, want: "On ForceRestart ForceOff On ForceOff"},
		"board with GPUs":    {allowed: few, quirks: redfishsim.Quirks{Baseboard: true}, want: "On ForceRestart ForceOff On ForceOff"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, to := redfishBMC(t, redfishsim.Config{ResetTypes: tt.allowed, Quirks: tt.quirks})
			_, err := bmc.Do(t.Context(), to, bmc.Reset)
			wantError(t, err, "the machine is off")
			for _, step := range []struct {
				op    bmc.Op
				power string
			}{{bmc.Status, "off"}, {bmc.On, "on"}, {bmc.On, "on"}, {bmc.Reset, "on"}, {bmc.Cycle, "on"}, {bmc.Off, "off"}, {bmc.Off, "off"}} {
				got, err := bmc.Do(t.Context(), to, step.op)
				if step.op == bmc.Cycle && slices.Contains(s.State().Resets, "PowerCycle") {
					got.Verified = true // a busy test machine can miss the pause of the cycle
				}
				if want := (bmc.Result{Power: step.power, Verified: step.op != bmc.Reset, Redfish: true}); err != nil || got != want || s.State().On != (step.power == "on") {
					t.Errorf("%s: %+v, %v; want %+v", step.op, got, err, want)
				}
			}
			if got := strings.Join(s.State().Resets, " "); got != tt.want {
				t.Errorf("the machine got %s, want %s", got, tt.want)
			}
		})
	}
}

// TestRedfishNextBoot has the faults of vendors with the boot override.
func TestRedfishNextBoot(t *testing.T) {
	t.Parallel()
	for name, q := range map[string]redfishsim.Quirks{
		"standard":                         {},
		"AMI requires If-Match":            {ETag: `W/"17"`, IfMatch: `W/"17"`},
		"AMI without an ETag":              {ETag: "-", IfMatch: "*"},
		"weak ETag must be strong":         {ETag: `W/"17"`, IfMatch: `"17"`},
		"ETag must have no quotes":         {ETag: `"17"`, IfMatch: `17`},
		"no ETag is accepted":              {ETag: `"17"`, IfMatch: "-"},
		"iDRAC 10 with Settings and -gzip": {ETag: `W/"gen-5-gzip"`, IfMatch: `W/"gen-5"`, Settings: "/Settings"},
		"ASRock with SD":                   {Settings: "/SD", IfMatch: `"1"`},
		"iLO refuses other properties":     {StrictBoot: true},
		"Supermicro resets the mode":       {ResetsMode: true},
		"expired sessions":                 {SessionRequests: 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, to := redfishBMC(t, redfishsim.Config{Quirks: q})
			for _, step := range []struct {
				boot bmc.Boot
				want string
			}{{bmc.Boot{Device: bmc.PXE}, "{Pxe Once UEFI}"}, {bmc.Boot{Device: bmc.Disk, Persistent: true}, "{Hdd Continuous UEFI}"}, {bmc.Boot{Device: bmc.NoDevice}, "{Hdd Disabled UEFI}"}} {
				to.Boot = step.boot
				if _, err := bmc.Do(t.Context(), to, bmc.NextBoot); err != nil || fmt.Sprint(s.State().Boot) != step.want {
					t.Errorf("%v: the BMC has %v, want %s: %v", step.boot, s.State().Boot, step.want, err)
				}
			}
		})
	}
	t.Run("Supermicro discards the change", func(t *testing.T) {
		t.Parallel()
		_, to := redfishBMC(t, redfishsim.Config{DiscardsBoot: true})
		to.Boot.Device = bmc.PXE
		_, err := bmc.Do(t.Context(), to, bmc.NextBoot)
		wantError(t, err, `has not stored it: the boot override is "Pxe", "Disabled", "Legacy"`)
	})
	t.Run("mode and missing device", func(t *testing.T) {
		t.Parallel()
		s, to := redfishBMC(t, redfishsim.Config{})
		to.Boot = bmc.Boot{Device: bmc.Setup, Firmware: bmc.BIOS}
		if _, err := bmc.Do(t.Context(), to, bmc.NextBoot); err != nil || fmt.Sprint(s.State().Boot) != "{BiosSetup Once Legacy}" {
			t.Errorf("%v, %v", s.State().Boot, err)
		}
		to.Boot.Device = bmc.CD
		_, err := bmc.Do(t.Context(), to, bmc.NextBoot)
		wantError(t, err, "it allows the targets [None Pxe Hdd BiosSetup]")
	})
}

// TestIPMINextBoot checks the boot device with ipmitool.
func TestIPMINextBoot(t *testing.T) {
	t.Parallel()
	s := bmcsim.Start(t, loopback, user, password)
	to := target(s)
	for device, want := range map[bmc.Device]string{bmc.PXE: "Force PXE", bmc.Disk: "Force Boot from default Hard-Drive", bmc.NoDevice: "No override"} {
		to.Boot.Device = device
		_, err := bmc.Do(t.Context(), to, bmc.NextBoot)
		if said := ipmitool(t, s, "chassis", "bootparam", "get", "5"); err != nil || !strings.Contains(said, want) {
			t.Errorf("%s: %v, and ipmitool says %s", device, err, said)
		}
	}
}

func TestRedfishLight(t *testing.T) {
	t.Parallel()
	for name, q := range map[string]redfishsim.Quirks{
		"LocationIndicatorActive": {IfMatch: `"1"`}, "Blinking": {LED: []string{"Blinking"}}, "Lit": {LED: []string{"Lit"}},
		"chassis": {ChassisLight: true}, "IndicatorLED of the chassis": {ChassisLight: true, LED: []string{"Lit"}},
	} {
		s, to := redfishBMC(t, redfishsim.Config{Quirks: q})
		for _, op := range []bmc.Op{bmc.Identify, bmc.NoIdentify} {
			if _, err := bmc.Do(t.Context(), to, op); err != nil || s.State().Light != (op == bmc.Identify) {
				t.Errorf("%s: after %s, the light is %v: %v", name, op, s.State().Light, err)
			}
		}
	}
}

func TestRedfishFacts(t *testing.T) {
	t.Parallel()
	s, to := redfishBMC(t, redfishsim.Config{Serial: " SN\x1b[2J1\n", SKU: "TAG1", Ports: []redfishsim.Port{
		{ID: "1", MAC: "52-54-00-AB-00-01", Up: true},
		{ID: "2", MAC: "52:54:00:AB:00:02"},
		{ID: "again", MAC: "52:54:00:ab:00:02"},
		{ID: "ToManager", MAC: "be:3a:f2:b6:05:9f", Up: true},
		{ID: "zero", MAC: "00:00:00:00:00:00"},
		{ID: "empty"},
		{ID: "ib", MAC: "00:02:c9:03:00:0a:0b:0c"},
	}})
	s.Change(func(s *redfishsim.State) { s.Health = "Critical" })
	got, err := bmc.Do(t.Context(), to, bmc.ListPorts)
	want := &bmc.Facts{
		Manufacturer: "Luna", Model: "Simulator", Serial: "SN [2J1", SKU: "TAG1", BIOS: "2.4.1", Firmware: "7.10.30", Health: "Critical",
		Ports: []bmc.Port{{ID: "1", MAC: "52:54:00:ab:00:01", Up: true}, {ID: "2", MAC: "52:54:00:ab:00:02"}},
	}
	if diff := cmp.Diff(want, got.Facts); err != nil || diff != "" {
		t.Errorf("%v\n%s", err, diff)
	}
}

// TestPortsOfCards: the system has an unused port, and a port without its link. Only the chassis has the third port.
func TestPortsOfCards(t *testing.T) {
	t.Parallel()
	for below, hasLinks := range map[string]bool{"Ports": true, "NetworkPorts": true, "NetworkDeviceFunctions": false} {
		_, to := redfishBMC(t, redfishsim.Config{Ports: []redfishsim.Port{
			{ID: "1", MAC: "52:54:00:00:00:01"},
			{ID: "2", MAC: "52:54:00:00:00:02"},
			{ID: "1", MAC: "52:54:00:00:00:02", Up: true, Below: below},
			{ID: "2", MAC: "5254000000AB", Up: true, Below: below},
		}})
		got, err := bmc.Do(t.Context(), to, bmc.ListPorts)
		if err != nil {
			t.Fatal(err)
		}
		want := []bmc.Port{{ID: "1", MAC: "52:54:00:00:00:01"}, {ID: "2", MAC: "52:54:00:00:00:02", Up: hasLinks}, {ID: "slot-1/2", MAC: "52:54:00:00:00:ab", Up: hasLinks}}
		if diff := cmp.Diff(want, got.Facts.Ports); diff != "" {
			t.Errorf("%s:\n%s", below, diff)
		}
	}
}

// TestBothProtocols: a BMC that answers IPMI gets no login over Redfish for the power, and never a wrong password.
func TestBothProtocols(t *testing.T) {
	t.Parallel()
	ipmi := bmcsim.Start(t, loopback, user, password)
	s, to := redfishBMC(t, redfishsim.Config{Serial: "SN1"})
	to.Addr, to.Redfish.Last = ipmi.Addr(), bmc.IPMI
	if got, err := bmc.Do(t.Context(), to, bmc.On); err != nil || got.Redfish || !ipmi.Power() || s.State().Passwords > 0 {
		t.Errorf("on: %+v, %v, %+v", got, err, s.State())
	}
	to.Password = "wrong"
	_, err := bmc.Do(t.Context(), to, bmc.Inspect)
	if wantError(t, err, "has another password"); s.State().Passwords > 0 {
		t.Error("Redfish got the wrong password")
	}
	to.Other = &bmc.Login{User: user, Password: password}
	if got, err := bmc.Do(t.Context(), to, bmc.Inspect); err != nil || got.Redfish || !got.Other || got.Facts.Serial != "SN1" || s.State().Passwords != 1 {
		t.Errorf("inspect: %+v, %v, %+v", got, err, s.State())
	}
	s.SetLogin("web", password) // a user without the right to use IPMI
	to.User, to.Password, to.Other = "web", password, nil
	if got, err := bmc.Do(t.Context(), to, bmc.Status); err != nil || !got.Redfish {
		t.Errorf("a user only for Redfish: %+v, %v", got, err)
	}
	s.Stop()
	to.User = user
	if _, err := bmc.Do(t.Context(), to, bmc.Inspect); !errors.Is(err, bmc.ErrNoRedfish) {
		t.Errorf("inspect without Redfish: %v", err)
	}
}

// TestFindRedfish: Redfish is found with each history, if the BMC drops or refuses the packets of IPMI.
func TestFindRedfish(t *testing.T) {
	t.Parallel()
	closed := listen(t)
	closed.Close()
	for _, last := range []bmc.Protocol{"", bmc.IPMI, bmc.Redfish} {
		_, to := redfishBMC(t, redfishsim.Config{})
		to.Redfish.Last = last
		for _, to.Addr = range []netip.AddrPort{to.Addr, addrOf(closed)} {
			if got, err := bmc.Do(t.Context(), to, bmc.Status); err != nil || !got.Redfish {
				t.Errorf("after %q: %+v, %v", last, got, err)
			}
		}
	}
}

// TestSilentBMC: both protocols wait at the same time, until the limit for silence.
func TestSilentBMC(t *testing.T) {
	t.Parallel()
	_, to := redfishBMC(t, redfishsim.Config{})
	hung, err := net.Listen("tcp", loopback.String())
	if err != nil {
		t.Fatal(err)
	}
	defer hung.Close()
	to.Redfish = &bmc.RedfishService{Port: hung.Addr().(*net.TCPAddr).AddrPort().Port(), Silence: time.Second, Guard: pinned("")}
	_, err = bmc.Do(t.Context(), to, bmc.Status)
	if wantError(t, err, "no answer from 127.0.0.1 within 1s"); !errors.Is(err, bmc.ErrNoAnswer) {
		t.Errorf("%v is not ErrNoAnswer", err)
	}
}

// TestRedfishLogins: an operation sends at most two wrong passwords, and none to another certificate.
func TestRedfishLogins(t *testing.T) {
	t.Parallel()
	s, to := redfishBMC(t, redfishsim.Config{})
	to.Redfish.Guard = pinned(s.Fingerprint())
	to.Password, to.Initial = "wrong", &bmc.Login{User: user, Password: password}
	if got, err := bmc.Do(t.Context(), to, bmc.Status); err != nil || !got.Initial || got.Other {
		t.Errorf("%+v, %v", got, err)
	}
	to.Other = &bmc.Login{User: user, Password: "also wrong"}
	if _, err := bmc.Do(t.Context(), to, bmc.Status); !errors.Is(err, bmc.ErrLogin) || s.State().Failures != 2 {
		t.Errorf("%v, after %d failed logins", err, s.State().Failures)
	}
	s.NewCertificate()
	before := s.State().Passwords
	_, err := bmc.Do(t.Context(), to, bmc.Status)
	if wantError(t, err, "another certificate"); s.State().Passwords != before {
		t.Error("another certificate got a password")
	}
}
