package redfish

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/clustervision/luna/test/lab/bmcsim"
	"github.com/clustervision/luna/test/lab/redfishsim"
	"github.com/clustervision/luna/test/site"
)

func factoryPassword(node int) string { return fmt.Sprintf("LABEL%05d", node) }

// delivered starts the BMC of a node with the login from the label of the machine.
func (r *rack) delivered(node int, c redfishsim.Config) *redfishsim.Sim {
	r.tb.Helper()
	c.User, c.Password = "ADMIN", factoryPassword(node)
	return r.bmc(node, c)
}

// sheet writes the delivery sheet of the rack, and returns the command that imports the sheet.
func (r *rack) sheet(macs map[int]string) string {
	r.tb.Helper()
	rows := []string{"Hostname,MAC,BMC IP,BMC User,BMC Password"}
	for node, l := range r.logins {
		rows = append(rows, strings.Join([]string{l.Name, macs[node], l.Address, "ADMIN", factoryPassword(node)}, ","))
	}
	file := filepath.Join(r.tb.TempDir(), "delivery.csv")
	must(r.tb, os.WriteFile(file, []byte(strings.Join(rows, "\r\n")), 0o600))
	return "luna import " + file + " -g compute"
}

// present returns the recorded logins of all nodes.
func (r *rack) present() (logins []login) {
	r.tb.Helper()
	must(r.tb, r.Heads[0].JSON(r.tb.Context(), &logins, "node", "show", "%compute", "--bmc"))
	return logins
}

// ipmiBMC gives a node an ipmi_sim on a host of its own. With c, the BMC also has Redfish, with separate accounts.
func (r *rack) ipmiBMC(node int, c *redfishsim.Config) *bmcsim.Sim {
	r.tb.Helper()
	address := netip.AddrFrom4([4]byte{10, 30, 201, byte(node + 1)})
	host, err := r.Lab.Host(r.tb.Context(), fmt.Sprint("bmc", node), netip.PrefixFrom(address, site.Network.Bits()))
	must(r.tb, err)
	r.logins[node].Address = address.String()
	if c != nil {
		l, err := host.Listen(address.String() + ":443")
		must(r.tb, err)
		c.User, c.Password = "ADMIN", factoryPassword(node)
		redfishsim.Serve(r.tb, l, *c)
	}
	return bmcsim.StartOn(r.tb, host, netip.AddrPortFrom(address, 623), "ADMIN", factoryPassword(node))
}

// logsIn reports whether an independent client, ipmitool or redfishtool, can use a login.
func (r *rack) logsIn(program string, l login) bool {
	args := map[string][]string{
		"ipmitool":    {program, "-I", "lanplus", "-C", "3", "-R", "2", "-H", l.Address, "-U", l.User, "-P", l.Password, "power", "status"},
		"redfishtool": {program, "-r", l.Address, "-u", l.User, "-p", l.Password, "-S", "Always", "Systems", "-1", "get"},
	}[program]
	return client(r.Heads[0].Command(r.tb.Context(), args...)).Run() == nil
}

// vendor returns a BMC with some of the known differences. Each second BMC demands a new password.
func vendor(node int) redfishsim.Config {
	c := redfishsim.Config{
		Ports: []redfishsim.Port{{ID: "1", MAC: fmt.Sprintf("52:54:00:aa:01:%02x", node)}},
		AccountQuirks: []redfishsim.AccountQuirks{
			{}, {Slots: true}, {NoEnabled: true}, {DemandsAgain: true, History: true}, {NeedsSymbol: true}, {EndsSessions: true}, {Slots: true, History: true, EndsSessions: true},
		}[node%7],
	}
	c.Demand = []string{redfishsim.InSession, "", redfishsim.AtTopLevel, "", redfishsim.NoSession, ""}[node%6]
	c.NoSessions = node%5 == 4
	return c
}

// TestDeliveredRack runs the commands of docs/power.md for a new rack with 40 BMCs.
func TestDeliveredRack(t *testing.T) {
	t.Parallel()
	const both, onlyIPMI = 38, 39
	r := newRack(t, "rfrack", 2, "node[001-040]")
	r.ok(0, "luna node delete node[001-040]")
	var sims []*redfishsim.Sim
	for node := range both {
		sims = append(sims, r.delivered(node, vendor(node)))
	}
	ipmi := map[int]*bmcsim.Sim{both: r.ipmiBMC(both, new(vendor(both))), onlyIPMI: r.ipmiBMC(onlyIPMI, nil)}
	sheet := r.sheet(map[int]string{onlyIPMI: "52:54:00:aa:02:01"})

	printed := r.ok(0, sheet+" --dry-run") + r.ok(0, sheet+" -o json")
	printed += r.ok(0, "luna node bmc %compute --setup", "new password, user ladmin works over IPMI and Redfish, forced change completed")
	printed += r.ok(1, "luna node assign %compute --by bmc --yes")
	printed += r.ok(1, "lpower %compute on")
	check := func() []login {
		t.Helper()
		logins := r.present()
		for node, s := range sims {
			if got := s.State(); !got.On || got.Failures > 0 || got.Sessions > 0 || s.Password("ladmin") != logins[node].Password {
				t.Errorf("BMC %d has %+v, or another password", node, got)
			}
		}
		for node, s := range ipmi {
			if !s.Power() || logins[node].User != "ladmin" || !r.logsIn("ipmitool", logins[node]) {
				t.Errorf("machine %d is off, or ipmitool cannot log in", node)
			}
		}
		for _, node := range []int{0, 1, 3, both} {
			if !r.logsIn("redfishtool", logins[node]) {
				t.Errorf("redfishtool cannot log in to BMC %d", node)
			}
		}
		return logins
	}
	first := check()

	r.ok(1, sheet, "nothing was changed")
	r.ok(1, "luna node bmc %compute --setup --rotate --dry-run", "would set up")
	if out := r.ok(1, "luna node bmc %compute --setup"); strings.Contains(out, "new password") {
		t.Errorf("the repeated setup changes passwords:\n%s", out)
	}
	printed += r.ok(1, "luna node bmc %compute --setup --rotate --disable-factory -o json")
	second := check()
	if sims[0].Password("ADMIN") != "" || r.logsIn("ipmitool", login{Address: first[onlyIPMI].Address, User: "ADMIN", Password: factoryPassword(onlyIPMI)}) {
		t.Error("the factory user works")
	}

	for _, line := range []string{"export", "log -o json", "node list -o json", "node show %compute", "node show %compute -o yaml", "why node001 -o json", "node delete node001 --dry-run"} {
		out, _ := r.command(0, "luna "+line).CombinedOutput() // luna why has findings
		printed += string(out)
	}
	for _, h := range r.Heads {
		log, err := os.ReadFile(h.Agent.Log())
		must(t, err)
		printed += string(log)
	}
	for node := range first {
		if first[node].Password == second[node].Password {
			t.Errorf("BMC %d has kept its password", node)
		}
		for _, secret := range []string{factoryPassword(node), first[node].Password, second[node].Password} {
			if at := strings.Index(printed, secret); at >= 0 {
				t.Fatalf("the output has a password after %q", printed[max(0, at-300):at])
			}
		}
	}
	r.ok(0, "luna export --secrets", factoryPassword(0))
}

// TestWrongSheet: no sequence of commands locks a BMC whose password in the sheet is wrong.
func TestWrongSheet(t *testing.T) {
	t.Parallel()
	r := newRack(t, "rfsheet", 2, "node[001-002]")
	wrong := r.bmc(0, redfishsim.Config{User: "ADMIN", Password: "0THER"})
	r.delivered(1, redfishsim.Config{})
	r.ok(0, r.sheet(nil))
	for round := range 4 {
		r.fails(round%2, "luna node bmc %compute --setup", "the label of the machine", "user ladmin works")
		r.fails(round%2, "lpower node001 status")
	}
	if n := wrong.State().Failures; n >= redfishsim.LockAfter {
		t.Fatalf("the BMC got %d wrong passwords", n)
	}
	r.ok(0, "luna node set node001 bmc_password=0THER")
	r.ok(1, "luna node bmc node001 --setup", "new password")
}

// TestSetupSequences: the BMC stays usable after changes of the inventory and of the BMC.
func TestSetupSequences(t *testing.T) {
	t.Parallel()
	r := newRack(t, "rfseq", 1, "node001")
	var discards atomic.Bool
	s := r.delivered(0, redfishsim.Config{
		Demand: redfishsim.InSession, NeedsSymbol: true,
		Intercept: func(_ http.ResponseWriter, r *http.Request, _ http.Handler) bool {
			return discards.Load() && r.Method == http.MethodPatch
		},
	})
	const setup = "luna node bmc node001 --setup"
	works := func() {
		t.Helper()
		r.ok(0, "lpower node001 status")
		if l := r.present()[0]; l.User != "ladmin" || l.Password != s.Password("ladmin") {
			t.Fatalf("the recorded login of user %s is wrong", l.User)
		}
	}
	r.ok(0, "luna node delete node001")
	r.ok(0, r.sheet(nil))
	r.fails(0, "lpower node001 on", "`"+setup+"`")
	r.ok(0, setup+" --disable-factory", "user ADMIN disabled")

	// The new node has another ID, and so another derived password.
	r.ok(0, "luna undo")
	r.ok(0, r.sheet(nil))
	works()
	r.ok(0, setup, "new password")
	works()

	r.ok(0, "luna bmcsetup set base password=NoSymbol1")
	r.fails(0, setup, "The value ******** for Password is not permitted", "stays in use")
	r.fails(0, setup+" --rotate", "fixed password")
	works()
	r.ok(0, "luna bmcsetup set base password=Symbol-1")
	discards.Store(true)
	r.fails(0, setup, "has accepted the change, but refuses the new login")
	works()
	discards.Store(false)
	r.ok(0, setup, "new password")
	r.ok(0, "luna bmcsetup set base password=")
	r.ok(0, "luna cluster rotate")
	r.ok(0, setup, "new password")
	works()

	s.FactoryReset()
	s.NewCertificate()
	r.fails(0, setup, "--accept-certificate")
	r.ok(0, "luna node bmc node001 --accept-certificate --yes")
	r.ok(0, setup, "forced change completed")
	works()

	s.FactoryReset()
	r.fails(0, setup, "--setup --retry")
	r.ok(0, setup+" --retry", "forced change completed")
	works()
}

// TestRepeatedMistakes: neither --setup --retry nor a new node sends a refused login again.
func TestRepeatedMistakes(t *testing.T) {
	t.Parallel()
	r := newRack(t, "rfagain", 1, "node001")
	r.ok(0, "luna bmcsetup set base user=ADMIN")
	s := r.bmc(0, redfishsim.Config{User: "ADMIN", Password: "0THER"})
	for range 3 {
		r.ok(0, "luna node delete node001")
		r.ok(0, r.sheet(nil))
		r.fails(0, "lpower node001 status")
		r.fails(0, "luna node bmc node001 --setup")
		r.fails(0, "luna node bmc node001 --setup --retry")
	}
	if n := s.State().Failures; n >= redfishsim.LockAfter {
		t.Fatalf("the BMC got %d wrong passwords", n)
	}
	r.ok(0, "luna node set node001 bmc_password=0THER")
	r.ok(0, "luna node bmc node001 --setup --retry", "new password")

	s.FactoryReset()
	r.ok(0, "luna node bmc node001 --setup", "new password")
}

// TestExchangedAddresses: the sheet had two rows in the wrong order.
func TestExchangedAddresses(t *testing.T) {
	t.Parallel()
	r := newRack(t, "rfswap", 1, "node[001-002]")
	r.delivered(0, vendor(0))
	r.delivered(1, vendor(0))
	r.ok(0, r.sheet(nil))
	r.ok(0, "luna node bmc %compute --setup --disable-factory")
	r.logins[0].Name, r.logins[1].Name = r.logins[1].Name, r.logins[0].Name
	r.ok(0, r.sheet(nil))
	r.ok(0, "luna node bmc %compute --accept-certificate --yes")
	r.ok(0, "luna node bmc node001 --setup", "new password")
	r.ok(0, "luna node bmc node002 --setup", "new password")
}

// TestLatePassword: the BMC shows no task, and applies the password directly after the next login.
func TestLatePassword(t *testing.T) {
	t.Parallel()
	r := newRack(t, "rflate", 1, "node001")
	var late atomic.Pointer[string]
	var bmc atomic.Pointer[redfishsim.Sim]
	bmc.Store(r.bmc(0, redfishsim.Config{Intercept: func(w http.ResponseWriter, r *http.Request, next http.Handler) bool {
		var change struct{ Password string }
		if r.Method == http.MethodPatch && json.NewDecoder(r.Body).Decode(&change) == nil {
			late.Store(&change.Password)
			w.WriteHeader(http.StatusAccepted)
			return true
		}
		next.ServeHTTP(w, r)
		if r.Method == http.MethodPost && late.Load() != nil {
			bmc.Load().SetLogin("ladmin", *late.Swap(nil))
		}
		return true
	}}))
	r.ok(0, "luna node bmc node001 --setup --rotate", "new password")
}

// TestSetupAfterRestore: a backup from before a rotation loses no BMC.
func TestSetupAfterRestore(t *testing.T) {
	t.Parallel()
	r := newRack(t, "rfback", 1, "node[001-004]")
	for node := range 3 {
		r.delivered(node, vendor(0))
	}
	r.ipmiBMC(3, nil)
	r.ok(0, r.sheet(nil))
	r.ok(0, "luna node bmc node001 --setup")
	r.ok(0, "luna node bmc node[002,004] --setup --disable-factory")
	file := filepath.Join(t.TempDir(), "backup")
	r.ok(0, "luna cluster backup "+file)
	r.ok(0, "luna node bmc node003 --setup")
	r.ok(0, "luna node bmc node[001,002,004] --setup --rotate")
	r.ok(0, "luna node bmc node[001,004] --setup --rotate")

	r.restore(file)
	r.fails(0, "lpower %compute status")
	r.ok(0, "luna node bmc %compute --setup")
	r.ok(0, "lpower %compute on")
}

// restore replaces the state of the only head with a backup.
func (r *rack) restore(file string) {
	r.tb.Helper()
	h := r.Heads[0]
	h.Agent.Kill9()
	must(r.tb, os.RemoveAll(h.Dir()))
	must(r.tb, h.Start(r.tb.Context()))
	r.ok(0, "luna cluster restore "+file)
}
