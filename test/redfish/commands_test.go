package redfish

import (
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/clustervision/luna/inventory/backup"
	"github.com/clustervision/luna/test/lab/redfishsim"
	"github.com/clustervision/luna/test/site"
)

// TestCommands runs the Redfish commands of docs/reference/bmcs.md on two heads.
func TestCommands(t *testing.T) {
	t.Parallel()
	r := newRack(t, "redfish", 2, "node[001-003]")
	s := r.bmc(0, redfishsim.Config{Serial: "SN-0001"})
	shows := func(head int, line, text string) {
		t.Helper()
		must(t, site.Until(t.Context(), time.Minute, line+" shows "+text, func() error {
			if out := r.ok(head, line); !strings.Contains(out, text) {
				return errors.New(out)
			}
			return nil
		}))
	}
	shows(0, "luna node show node001", "serial number SN-0001")
	r.ok(0, "luna node show node001 -o json", `"bios_version": "2.4.1"`, `"bmc_version": "7.10.30"`, `"health": "OK"`)
	s.Change(func(s *redfishsim.State) { s.Health = "Critical" })
	shows(1, "luna node show node001", "health Critical")
	if out := r.ok(0, "luna node show node003"); strings.Contains(out, "| bmc ") {
		t.Errorf("a silent BMC has facts:\n%s", out)
	}

	for _, step := range [][2]string{{"status", "off"}, {"on", "on"}, {"reset", "reset"}, {"identify", "identify"}, {"off", "off"}} {
		if out := r.ok(0, "lpower node001 "+step[0]); out != "node001: "+step[1]+"\n" {
			t.Errorf("lpower %s prints %q", step[0], out)
		}
	}
	r.ok(1, "luna node nextboot node001 disk --dry-run", "would ask", "for nextboot disk")
	r.ok(1, "luna node nextboot node001 pxe --persistent", "node001: nextboot pxe")
	r.ok(1, "luna node bmc node001", "SN-0001", "Critical", "Redfish")
	if got := s.State(); strings.Join(got.Resets, " ") != "On ForceRestart ForceOff" || !got.Light || got.Boot.Target != "Pxe" || got.Boot.Enabled != "Continuous" {
		t.Errorf("the BMC has %+v", got)
	}
	r.fails(0, "lpower node003 status --timeout 1s", "the BMC does not answer")
	r.fails(0, "luna node console node001", "announces no console over SSH: set the console_command")

	// A new certificate gets no password from any head, until an administrator accepts the certificate.
	old := s.Fingerprint()
	file := filepath.Join(t.TempDir(), "backup")
	r.ok(1, "luna cluster backup "+file)
	checkBackup(t, file, old)
	s.NewCertificate()
	passwords := s.State().Passwords
	r.fails(1, "lpower node001 on", "`luna node bmc node001 --accept-certificate`")
	r.ok(0, "luna node bmc node001 --accept-certificate --dry-run", "old "+old, "new "+s.Fingerprint())
	r.fails(0, "luna node bmc node001 --accept-certificate", "nothing was changed")
	r.fails(0, "lpower node001 on", "another certificate")
	if s.State().Passwords != passwords {
		t.Error("the new certificate got a password")
	}
	r.ok(0, "luna node bmc node001 --accept-certificate --yes", "new "+s.Fingerprint())
	r.ok(1, "lpower node001 on", "node001: on")
	if n := s.State().Sessions; n > 0 {
		t.Errorf("%d sessions are open", n)
	}
}

func checkBackup(t *testing.T, file, fingerprint string) {
	t.Helper()
	content, err := os.ReadFile(file)
	must(t, err)
	_, snapshot, err := backup.Open(content)
	must(t, err)
	defer snapshot.Close()
	content, err = io.ReadAll(snapshot)
	must(t, err)
	if !strings.Contains(string(content), fingerprint) {
		t.Error("the backup lacks the certificate")
	}
}

// TestWrongPassword: many commands on two heads send a wrong password only once.
func TestWrongPassword(t *testing.T) {
	t.Parallel()
	r := newRack(t, "rflock", 2, "node001")
	s := r.bmc(0, redfishsim.Config{User: "ladmin", Password: "Another-1"})
	for head := range r.Heads {
		var commands sync.WaitGroup
		for range redfishsim.LockAfter {
			commands.Go(func() { r.fails(head, "lpower node001 status", "the BMC refuses user and password") })
		}
		commands.Wait()
		r.ok(head, "luna node show node001")
	}
	r.fails(0, "lpower node001 on", "`luna node bmc node001 --retry`")
	if n := s.State().Passwords; n != 1 {
		t.Errorf("the BMC got %d passwords", n)
	}
	s.SetLogin(r.logins[0].User, r.logins[0].Password)
	r.ok(1, "luna node bmc node001 --retry", "Simulator")
	r.ok(0, "lpower node001 status", "node001: off")

	// The mainboard has another password again. The right password in the bmcsetup works at once.
	s.SetLogin("ladmin", "Another-2")
	r.fails(0, "lpower node001 status", "the BMC refuses user and password")
	r.ok(0, "luna bmcsetup change base --password Another-2")
	r.ok(1, "lpower node001 status", "node001: off")
}

// TestExpiredInitialPassword: the BMC accepts the second login, but refuses the operation. The first login keeps its pause.
func TestExpiredInitialPassword(t *testing.T) {
	t.Parallel()
	r := newRack(t, "rfold", 1, "node001")
	s := r.bmc(0, redfishsim.Config{User: "root", Password: "calvin", Intercept: func(w http.ResponseWriter, r *http.Request, _ http.Handler) bool {
		if r.URL.Path == redfishsim.System {
			redfishsim.Fail(w, http.StatusForbidden, "Base.1.12.PasswordChangeRequired", "The password must be changed.")
		}
		return r.URL.Path == redfishsim.System
	}})
	r.ok(0, "luna bmcsetup set base initial_user=root initial_password=calvin")
	for range 3 {
		r.fails(0, "lpower node001 status", "demands a new password")
	}
	if n := s.State().Passwords; n != 1+3 {
		t.Errorf("the BMC got %d passwords", n)
	}
}

// TestLearnMACs: the BMCs of a new rack have the login of their vendor.
func TestLearnMACs(t *testing.T) {
	t.Parallel()
	r := newRack(t, "rfmac", 1, "node[001-006]")
	port := func(id, mac string, up bool) redfishsim.Port {
		return redfishsim.Port{ID: id, MAC: "52:54:00:AA:00:" + mac, Up: up}
	}
	for node, ports := range [][]redfishsim.Port{
		{port("1", "11", false)},
		{port("1", "21", false), port("2", "22", true)},
		{port("1", "31", true), port("2", "32", true)},
		{port("1", "41", false)},
		{port("1", "41", false)},
		{},
	} {
		r.bmc(node, redfishsim.Config{User: "root", Password: "calvin", Ports: ports})
	}
	r.ok(0, "luna bmcsetup set base initial_user=root initial_password=calvin")
	if out := r.ok(0, "luna export") + r.ok(0, "luna bmcsetup show base -o json"); strings.Contains(out, "calvin") {
		t.Errorf("the initial password is not masked:\n%s", out)
	}
	r.fails(0, "luna node assign %compute --by bmc --dry-run", "52:54:00:aa:00:11", "52:54:00:aa:00:22",
		"node003: Error the machine has several ports: select one of 1 (link), 2 (link) with --nic",
		"node005: Error the BMCs of node[004-005] report the same MAC address", "node006: Error the BMC reports no network port", "4 of 6 nodes failed")
	if out := r.ok(0, "luna node list"); strings.Contains(out, "52:54") {
		t.Errorf("the dry run has assigned addresses:\n%s", out)
	}
	r.ok(0, "luna node assign node[001-002] --by bmc --yes")
	r.ok(0, "luna node assign node[001-003] --by bmc --nic 2 --yes", "52:54:00:aa:00:32")
	r.ok(0, "luna node assign node004 --by bmc --yes")
	r.ok(0, "luna node assign node[001-004] --by bmc", "each node already has an address")
	r.fails(0, "luna node assign node005 --by bmc --yes", "of node 'node004'")
	r.ok(0, "luna node set node001 mac=52:54:00:bb:00:01")
	r.fails(0, "luna node assign node001 --by bmc --yes", "`luna node set node001 mac=`")
	r.ok(0, "luna node set node001 mac=")
	r.ok(0, "luna node assign node001 --by bmc --yes")
	r.ok(0, "luna node list", "52:54:00:aa:00:11", "52:54:00:aa:00:22", "52:54:00:aa:00:32", "52:54:00:aa:00:41")
	r.ok(0, "lpower node001 on", "node001: on")
}
