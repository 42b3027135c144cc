package redfish

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/clustervision/luna/test/lab/redfishsim"
)

// TestNoPasswordReturns: no sequence of commands gives a BMC a password twice, whether the BMC has a history or not.
func TestNoPasswordReturns(t *testing.T) {
	t.Parallel()
	const setup, rotate = "luna node bmc %compute --setup", "luna node bmc %compute --setup --rotate"
	r := newRack(t, "rfnew", 1, "node[001-003]")
	var sims []*redfishsim.Sim
	for node, quirks := range []redfishsim.AccountQuirks{{History: true}, {}, {Demand: redfishsim.InSession}} {
		sims = append(sims, r.delivered(node, redfishsim.Config{AccountQuirks: quirks}))
	}
	run := func(lines ...string) {
		t.Helper()
		for _, line := range lines {
			r.ok(0, line)
		}
		for node, l := range r.present() {
			written := sims[node].Written()
			distinct := slices.Compact(slices.Sorted(slices.Values(written)))
			if len(distinct) < len(written) || l.User != "ladmin" || l.Password != sims[node].Password(l.User) {
				t.Fatalf("after %q, BMC %d has had %q, and the record has %+v", lines, node, written, l)
			}
		}
	}
	first, second := filepath.Join(t.TempDir(), "first"), filepath.Join(t.TempDir(), "second")
	run(r.sheet(nil), setup, "luna cluster backup "+first)
	run(slices.Repeat([]string{rotate}, 7)...)
	for range 2 {
		r.restore(first)
		run(setup, rotate, rotate)
	}
	run("luna bmcsetup set base password=Fixed-1", setup, "luna undo", setup)
	run("luna node delete %compute", r.sheet(nil), setup, "luna node delete %compute", "luna undo", rotate)
	sims[2].FactoryReset()
	r.fails(0, setup, "--setup --retry")
	run(setup + " --retry")

	// Without the factory user, Luna must find the password that follows a backup from after a restore.
	run(setup+" --disable-factory", "luna cluster backup "+second, rotate)
	r.restore(second)
	run(setup, rotate)
}

// TestXClarity: the BMC demands a change of each password from another user, has a history, and gives a new account only Redfish.
func TestXClarity(t *testing.T) {
	t.Parallel()
	r := newRack(t, "rfxcc", 1, "node[001-004]")
	all := []string{"Redfish", "IPMI", "ManagerConsole", "WebUI", "SNMP"}
	var sims []*redfishsim.Sim
	for node := range 4 {
		quirks := redfishsim.AccountQuirks{DemandsAgain: node%2 == 0, History: true, NeedsSymbol: node == 2, Types: strings.Join(all, " ")}
		sims = append(sims, r.delivered(node, redfishsim.Config{AccountQuirks: quirks}))
	}
	r.ok(0, r.sheet(nil))
	r.ok(0, "luna node bmc node004 --setup")
	r.ok(0, "luna bmcsetup set base password=Fixed1")
	r.fails(0, "luna node bmc node003 --setup", "stays in use")
	r.ok(0, "lpower node003 status")
	r.ok(0, "luna bmcsetup set base password=Fixed-1")
	backup := filepath.Join(t.TempDir(), "backup")
	r.ok(0, "luna cluster backup "+backup)
	check := func(password string) {
		t.Helper()
		r.ok(0, "luna node bmc %compute --setup")
		for node, s := range sims {
			if s.Password("ladmin") != password || !slices.Equal(s.Types("ladmin"), all[:4]) {
				t.Errorf("BMC %d has the password %q and the types %q", node, s.Password("ladmin"), s.Types("ladmin"))
			}
		}
	}
	check("Fixed-1")
	r.restore(backup) // the user exists, and has the fixed password
	check("Fixed-1")
}

// TestDiscardedAccountChanges: a BMC that answers OK and changes nothing gives an error.
func TestDiscardedAccountChanges(t *testing.T) {
	t.Parallel()
	r := newRack(t, "rfdrop", 1, "node[001-004]")
	honest := r.delivered(0, redfishsim.Config{})
	r.delivered(1, redfishsim.Config{Discards: "Enabled"})
	r.delivered(2, redfishsim.Config{AdmitsDisabled: true})
	r.delivered(3, redfishsim.Config{Types: "Redfish IPMI", Discards: "AccountTypes"})
	r.ok(0, r.sheet(nil))
	r.fails(0, "luna node bmc node004 --setup --disable-factory", "AccountTypes [Redfish] instead of [Redfish IPMI]")
	for _, note := range []string{"\n", " (not checked with a login)"} {
		r.ok(0, "luna node bmc node001 --setup --disable-factory", "user ADMIN disabled"+note)
		r.fails(0, "luna node bmc node002 --setup --disable-factory", "has not stored it")
		r.fails(0, "luna node bmc node003 --setup --disable-factory", "can still log in over Redfish")
	}
	if state := honest.State(); state.Failures > 0 || state.Sessions > 0 {
		t.Errorf("the proof has left %+v", state)
	}
	r.ok(0, "luna node set node001 bmc_user=admin")
	r.fails(0, "luna node bmc node001 --setup --disable-factory", `has no user "admin"`)
	r.ok(0, "luna node set node001 bmc_user=ladmin")
	r.ok(0, "luna node bmc node001 --setup --disable-factory", "no user disabled")
	for _, password := range []string{"typo1234", ""} { // Luna knows the password that has worked
		r.ok(0, "luna node set node003 bmc_password="+password)
		r.fails(0, "luna node bmc node003 --setup --disable-factory", "can still log in over Redfish")
	}

	honest.SetLogin("ladmin", "Unknown-1")
	if out := r.fails(0, "luna node bmc node001 --setup --retry", "a newer backup"); strings.Contains(out, "--setup --retry") {
		t.Error("the error advises the command that has failed")
	}
}

// TestRepeatedDisable: ipmi_sim does not report the state of a user, so each command needs the proof of a login.
func TestRepeatedDisable(t *testing.T) {
	t.Parallel()
	r := newRack(t, "rftwice", 1, "node[001-003]")
	r.ipmiBMC(0, nil)
	r.ipmiBMC(1, &redfishsim.Config{})
	r.ipmiBMC(2, &redfishsim.Config{Demand: redfishsim.InSession})
	r.ok(0, r.sheet(nil))
	for range 2 {
		r.ok(0, "luna node bmc %compute --setup --disable-factory", "user ADMIN disabled")
	}
}

// TestMissingTypes: the setup fails for as long as its user lacks a type of the factory user, and writes no further passwords.
func TestMissingTypes(t *testing.T) {
	t.Parallel()
	const setup, lack = "luna node bmc node001 --setup", "AccountTypes [Redfish] instead of [Redfish HostConsole]"
	r := newRack(t, "rftypes", 1, "node001")
	var stores atomic.Bool
	discardTypes := func(_ http.ResponseWriter, r *http.Request, _ http.Handler) bool {
		var body map[string]any
		if r.Method != http.MethodPatch || stores.Load() || json.NewDecoder(r.Body).Decode(&body) != nil {
			return false
		}
		delete(body, "AccountTypes")
		text, _ := json.Marshal(body)
		r.Body = io.NopCloser(bytes.NewReader(text))
		return false
	}
	s := r.delivered(0, redfishsim.Config{Types: "Redfish HostConsole", Intercept: discardTypes})
	keepsFailing := func(first string) {
		t.Helper()
		before := len(s.Written())
		r.fails(0, first, lack)
		written := s.Written()
		if len(written) == before || r.present()[0].Password != s.Password("ladmin") {
			t.Errorf("%s has written no password, or has not recorded it", first)
		}
		r.fails(0, setup, lack)
		r.ok(0, "lpower node001 status")
		r.fails(0, setup+" --disable-factory", lack)
		if !slices.Equal(s.Written(), written) || s.Password("ADMIN") == "" || s.State().Failures > 0 {
			t.Errorf("after %s, the repetitions have changed an account, or have sent a wrong password", first)
		}
	}
	r.ok(0, r.sheet(nil))
	keepsFailing(setup)
	keepsFailing(setup + " --rotate")
	s.FactoryReset()
	keepsFailing(setup + " --retry")
	if written := s.Written(); len(slices.Compact(slices.Sorted(slices.Values(written)))) < len(written) {
		t.Errorf("the BMC has had a password twice: %q", written)
	}
	r.ok(0, "luna bmcsetup set base password=Fixed-1")
	keepsFailing(setup)

	stores.Store(true)
	r.ok(0, "luna bmcsetup set base password=")
	r.ok(0, setup, "new password")
	r.ok(0, setup, "unchanged")

	s.SetTypes("ladmin", "Redfish")
	r.ok(0, setup, "unchanged")
	r.ok(0, setup+" --rotate", "new password")
	if got := s.Types("ladmin"); !slices.Equal(got, []string{"Redfish"}) {
		t.Errorf("a type that the administrator has removed is back: %v", got)
	}
}

// TestSetupDryRun: the preview names each change, and refuses what the setup would refuse.
func TestSetupDryRun(t *testing.T) {
	t.Parallel()
	const preview = "luna node bmc node001 --setup --dry-run"
	r := newRack(t, "rfdry", 1, "node001")
	start := "would set up the BMC at " + r.logins[0].Address
	r.fails(0, preview+" --disable-factory", "the factory user is unknown")
	r.ok(0, r.sheet(nil))
	r.ok(0, preview, start+"\n")
	r.ok(0, preview+" --rotate", start+", rotate its password\n")
	r.ok(0, preview+" --disable-factory", start+", disable the factory user unless it is the user of the bmcsetup\n")
	r.ok(0, preview+" --rotate --disable-factory", start+", rotate its password, disable the factory user unless it is the user of the bmcsetup\n")
	r.ok(0, "luna bmcsetup set base password=Fixed-1")
	r.fails(0, preview+" --rotate", "fixed password")
}
