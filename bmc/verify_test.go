package bmc_test

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	ipmi "github.com/bougou/go-ipmi/pkg/bmc"
	"github.com/bougou/go-ipmi/pkg/handlers"
	"github.com/bougou/go-ipmi/pkg/types"

	"github.com/clustervision/luna/bmc"
	"github.com/clustervision/luna/test/lab/bmcsim"
	"github.com/clustervision/luna/test/lab/redfishsim"
)

// answers has the fixed answers of a BMC to some commands, which have no effect.
type answers map[types.Command][]byte

// start starts a BMC that has the factory user root with the number 1, like OpenBMC. The answers can hide its name.
func (a answers) start(t *testing.T) bmc.Target {
	t.Helper()
	to, _ := quirky{suites: both, prepare: func(b *ipmi.BMC, commands *handlers.Registry) {
		err := b.Users.Upsert(1, func(u *ipmi.User) error {
			u.Name, u.Enabled = "root", true
			u.SetPassword([]byte("0penBmc"))
			u.ChannelAccess = map[uint8]ipmi.UserChannelAccess{1: {MaxPrivilege: ipmi.PrivilegeLevelAdministrator, Enabled: true}}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
		commands.RegisterFunc(types.CommandGetUsername, func(_ context.Context, _ *handlers.HandlerContext, request []byte) ([]byte, types.CompletionCode, error) {
			return []byte(map[byte]string{1: "root", 2: user}[request[0]]), types.CodeOK, nil
		})
		for command, answer := range a {
			commands.RegisterFunc(command, func(context.Context, *handlers.HandlerContext, []byte) ([]byte, types.CompletionCode, error) {
				return answer, types.CodeOK, nil
			})
		}
	}}.start(t)
	return to
}

func TestDisableOverIPMI(t *testing.T) {
	t.Parallel()
	set, get := types.CommandSetUserPassword, types.CommandGetUserAccess
	silent, lying := []byte{4, 0x02, 0, 0x14}, []byte{4, 0x82, 0, 0x14} // no state, and disabled
	for name, tt := range map[string]struct {
		bmc                  answers
		user, password, want string
	}{
		"user 1":                    {nil, "root", "0penBmc", "<nil>"},
		"reports no state":          {answers{get: silent}, "root", "0penBmc", "<nil>"},
		"hides the name":            {answers{types.CommandGetUsername: nil}, "root", "0penBmc", "<nil>"},
		"missing user":              {nil, "ADMIN", "0penBmc", `has no user "ADMIN"`},
		"discards":                  {answers{set: nil}, "root", "0penBmc", "has not stored it"},
		"discards, and is silent":   {answers{set: nil, get: silent}, "root", "0penBmc", "can still log in over IPMI"},
		"discards, and lies":        {answers{set: nil, get: lying}, "root", "0penBmc", "can still log in over IPMI"},
		"silent, with another word": {answers{set: nil, get: silent}, "root", "wrong", "no login proves it"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			to := tt.bmc.start(t)
			_, err := openAccounts(t, to).Disable(t.Context(), tt.user, tt.password)
			if !strings.Contains(fmt.Sprint(err), tt.want) {
				t.Errorf("got %v, want %s", err, tt.want)
			}
			_, refused := bmc.Do(t.Context(), to.With(bmc.Login{User: "root", Password: "0penBmc"}), bmc.Status)
			if (err == nil) != (refused != nil) {
				t.Errorf("the result is %v, and that of a login %v", err, refused)
			}
		})
	}
}

// TestPasswordOfUserOne: the change creates no second user with the name.
func TestPasswordOfUserOne(t *testing.T) {
	t.Parallel()
	for _, a := range []answers{nil, {types.CommandGetUsername: nil}} {
		to := a.start(t)
		session, err := bmc.OpenAccounts(t.Context(), to.With(bmc.Login{User: "root", Password: "0penBmc"}))
		if err != nil {
			t.Fatal(err)
		}
		next := bmc.Login{User: "root", Password: "another"}
		err = session.Set(t.Context(), bmc.Account{Login: next, ID: 3}, nil)
		session.Close()
		if _, refused := bmc.Do(t.Context(), to.With(next), bmc.Status); err != nil || refused != nil {
			t.Errorf("with the answers %v: %v, and the login gives %v", a, err, refused)
		}
	}
}

// TestSettingsOverIPMI: the BMC accepts each change, and always shows the same state.
func TestSettingsOverIPMI(t *testing.T) {
	t.Parallel()
	const verified, accepted, discarded = "true <nil>", "false <nil>", "has not stored it"
	light := func(state byte) answers {
		return answers{types.CommandChassisIdentify: nil, types.CommandGetChassisStatus: {0, 0, state}}
	}
	pxe := func(flags byte) answers {
		return answers{types.CommandSetSystemBootOptions: nil, types.CommandGetSystemBootOptions: {1, 5, flags, 4, 0, 0, 0}}
	}
	for name, tt := range map[string]struct {
		bmc  answers
		op   bmc.Op
		boot bmc.Boot
		want string
	}{
		"light on":           {light(0x50), bmc.Identify, bmc.Boot{}, verified},
		"light stays off":    {light(0x40), bmc.Identify, bmc.Boot{}, discarded},
		"light stays on":     {light(0x60), bmc.NoIdentify, bmc.Boot{}, discarded},
		"light not reported": {light(0), bmc.Identify, bmc.Boot{}, accepted},
		"all flags":          {pxe(0xe0), bmc.NextBoot, bmc.Boot{Device: bmc.PXE, Persistent: true, Firmware: bmc.UEFI}, verified},
		"only the device":    {pxe(0), bmc.NextBoot, bmc.Boot{Device: bmc.PXE}, verified},
		"no flags":           {pxe(0), bmc.NextBoot, bmc.Boot{Device: bmc.PXE, Persistent: true}, accepted},
		"no mode":            {pxe(0x80), bmc.NextBoot, bmc.Boot{Device: bmc.PXE, Firmware: bmc.UEFI}, accepted},
		"another device":     {pxe(0x80), bmc.NextBoot, bmc.Boot{Device: bmc.Disk}, discarded},
		"not persistent":     {pxe(0x80), bmc.NextBoot, bmc.Boot{Device: bmc.PXE, Persistent: true}, discarded},
		"stays persistent":   {pxe(0xc0), bmc.NextBoot, bmc.Boot{Device: bmc.PXE}, discarded},
		"stays UEFI":         {pxe(0xa0), bmc.NextBoot, bmc.Boot{Device: bmc.PXE, Firmware: bmc.BIOS}, discarded},
		"not valid":          {pxe(0x20), bmc.NextBoot, bmc.Boot{Device: bmc.PXE}, discarded},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			to := tt.bmc.start(t)
			to.Boot = tt.boot
			result, err := bmc.Do(t.Context(), to, tt.op)
			if got := fmt.Sprint(result.Verified, err); !strings.Contains(got, tt.want) {
				t.Errorf("got %s, want %s", got, tt.want)
			}
		})
	}
}

// TestDisableOverRedfish: only the refusal of a password that has worked is a check, and no check fails twice.
func TestDisableOverRedfish(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		lies           bool
		password, want string
		logins         int32
	}{
		"right password":          {false, password, "true <nil>", 2},
		"wrong password":          {false, "wrong", "false <nil>", 1},
		"lies":                    {true, password, "can still log in over Redfish", 2},
		"lies, with another word": {true, "wrong", "false <nil>", 1},
		"lies, without password":  {true, "", "false <nil>", 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var logins atomic.Int32
			count := func(_ http.ResponseWriter, r *http.Request, _ http.Handler) bool {
				if r.Method == http.MethodPost && strings.Contains(r.URL.Path, "Sessions") {
					logins.Add(1)
				}
				return false
			}
			_, to := redfishBMC(t, redfishsim.Config{AdmitsDisabled: tt.lies, Intercept: count})
			second := bmc.Login{User: "second", Password: "Second-1"}
			if err := openAccounts(t, to).Set(t.Context(), bmc.Account{Login: second, ID: 3}, nil); err != nil {
				t.Fatal(err)
			}
			session := openAccounts(t, to.With(second))
			logins.Store(0)
			got := fmt.Sprint(session.Disable(t.Context(), to.User, tt.password))
			if !strings.Contains(got, tt.want) || logins.Load() != tt.logins {
				t.Errorf("got %s after %d logins, want %s after %d", got, logins.Load(), tt.want, tt.logins)
			}
		})
	}
}

// TestDisableAgain: Redfish shows the user as disabled, which says nothing about IPMI. IPMI reports no state.
func TestDisableAgain(t *testing.T) {
	t.Parallel()
	set, get, silent := types.CommandSetUserPassword, types.CommandGetUserAccess, []byte{4, 0x02, 0, 0x14}
	for name, tt := range map[string]struct {
		bmc            answers
		password, want string
	}{
		"disabled":                   {answers{get: silent}, "0penBmc", "<nil>"},
		"enabled":                    {answers{set: nil, get: silent}, "0penBmc", "can still log in over IPMI"},
		"enabled, with another word": {answers{set: nil, get: silent}, "wrong", "no login proves it"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			sim, redfish := redfishBMC(t, redfishsim.Config{})
			if err := openAccounts(t, redfish).Set(t.Context(), bmc.Account{User: "root", Password: "0penBmc"}, nil); err != nil {
				t.Fatal(err)
			}
			if _, err := openAccounts(t, redfish).Disable(t.Context(), "root"); err != nil {
				t.Fatal(err)
			}
			to := tt.bmc.start(t)
			sim.SetLogin(to.User, to.Password)
			to.Redfish = &bmc.RedfishService{Port: sim.Addr().Port(), Last: bmc.IPMI, Guard: pinned("")}
			session := openAccounts(t, to)
			if !session.Uses(bmc.IPMI) || !session.Uses(bmc.Redfish) {
				t.Fatal("the session lacks a protocol")
			}
			_, err := session.DisableAgain(t.Context(), "root", tt.password)
			if failures := sim.State().Failures; !strings.Contains(fmt.Sprint(err), tt.want) || failures > 0 {
				t.Errorf("got %v after %d failed logins in Redfish, want %s", err, failures, tt.want)
			}
		})
	}
}

// TestHiddenBootMode: a mode is verified only if Redfish shows it.
func TestHiddenBootMode(t *testing.T) {
	t.Parallel()
	hide := func(w http.ResponseWriter, r *http.Request, next http.Handler) bool {
		answer := httptest.NewRecorder()
		next.ServeHTTP(answer, r)
		maps.Copy(w.Header(), answer.Header())
		w.WriteHeader(answer.Code)
		fmt.Fprint(w, strings.ReplaceAll(answer.Body.String(), "OverrideMode", "OverrideNone"))
		return true
	}
	for name, tt := range map[string]struct {
		bmc      redfishsim.Config
		boot     bmc.Boot
		verified bool
	}{
		"shown":             {redfishsim.Config{}, bmc.Boot{Device: bmc.PXE, Firmware: bmc.BIOS}, true},
		"hidden":            {redfishsim.Config{Intercept: hide}, bmc.Boot{Device: bmc.PXE, Firmware: bmc.UEFI}, false},
		"hidden, not asked": {redfishsim.Config{Intercept: hide}, bmc.Boot{Device: bmc.PXE}, true},
	} {
		_, to := redfishBMC(t, tt.bmc)
		to.Boot = tt.boot
		if result, err := bmc.Do(t.Context(), to, bmc.NextBoot); err != nil || result.Verified != tt.verified {
			t.Errorf("%s: %+v, %v", name, result, err)
		}
	}
}

// TestUnknownUsers: the error names the most probable user first, and each other user once.
func TestUnknownUsers(t *testing.T) {
	t.Parallel()
	to := target(bmcsim.Start(t, loopback, user, password)).With(bmc.Login{User: "factory", Password: "a"}, bmc.Login{User: "other", Password: "b"}, bmc.Login{User: "other", Password: "c"})
	_, err := bmc.Do(t.Context(), to, bmc.Status)
	if !strings.HasSuffix(fmt.Sprint(err), `has no user "factory", or has it disabled, and also refuses "other"`) {
		t.Error(err)
	}
}

// openAccounts returns a session that ends with the test.
func openAccounts(t *testing.T, to bmc.Target) *bmc.Accounts {
	t.Helper()
	session, err := bmc.OpenAccounts(t.Context(), to)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(session.Close)
	return session
}
