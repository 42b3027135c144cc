package redfish

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/clustervision/luna/test/lab/redfishsim"
	"github.com/clustervision/luna/test/site"
)

// TestSharedBMC has two blades behind a BMC with a single session. The system of the simulator belongs to the guest.
func TestSharedBMC(t *testing.T) {
	t.Parallel()
	const other = redfishsim.Root + "/Systems/0"
	r := newRack(t, "rfblade", 1, "node[001-002]")
	var inSession atomic.Bool
	s := r.bmc(0, redfishsim.Config{Serial: "GUEST", Intercept: func(w http.ResponseWriter, q *http.Request, _ http.Handler) bool {
		switch {
		case q.URL.Path == redfishsim.Root+"/Systems":
			fmt.Fprintf(w, `{"Members":[{"@odata.id":%q},{"@odata.id":%q}],"Members@odata.count":2}`, other, redfishsim.System)
		case q.URL.Path == other:
			fmt.Fprint(w, `{"PowerState":"Off","SerialNumber":"OWNER"}`)
		case q.URL.Path == redfishsim.Sessions && inSession.Swap(true):
			w.Header().Set("Retry-After", "1")
			w.WriteHeader(http.StatusServiceUnavailable)
		case q.Method == http.MethodDelete:
			inSession.Store(false)
			return false
		default:
			return false
		}
		return true
	}})
	r.ok(0, "luna node set node001 bmc_system=0")
	r.ok(0, "luna node set node002 bmc_system=1 bmc_of=node001")
	r.ok(0, "lpower node002 on")
	r.ok(0, "lpower %compute status", "node001: off", "node002: on")
	r.ok(0, "luna node bmc %compute")
	r.ok(0, "luna node show node001 -o json", "OWNER")
	r.ok(0, "luna node show node002 -o json", "GUEST")
	if hosts := r.ok(0, "luna inventory --list"); strings.Count(hosts, r.logins[0].Address) != 2 {
		t.Errorf("the nodes have different values of bmc_ip: %s", hosts)
	}

	// Recorded consoles send a wrong password once.
	s.SetLogin(r.logins[0].User, "another")
	r.ok(0, "luna group set compute console=yes")
	must(t, site.Until(t.Context(), time.Minute, "a console logs in", func() error {
		if s.State().Failures == 0 {
			return errors.New("no login")
		}
		return nil
	}))
	inSession.Store(false)
	r.fails(0, "luna node console node001", "--retry")
	r.fails(0, "luna node console node002", "--retry")
	if got := s.State().Failures; got != 1 {
		t.Errorf("the BMC got %d wrong passwords", got)
	}
	s.SetLogin(r.logins[0].User, r.logins[0].Password)
	r.ok(0, "luna group set compute console=no")

	s.NewCertificate()
	r.fails(0, "lpower node002 status", "another certificate")
	r.ok(0, "luna node bmc node002 --accept-certificate --yes")
	r.ok(0, "lpower %compute status")
}

// TestRefusalDuringOperation: an operation that has logged in before a refusal does not end the pause.
func TestRefusalDuringOperation(t *testing.T) {
	t.Parallel()
	r := newRack(t, "rfpause", 1, "node001")
	var holds atomic.Bool
	held, resume := make(chan struct{}), make(chan struct{})
	s := r.bmc(0, redfishsim.Config{Intercept: func(w http.ResponseWriter, q *http.Request, next http.Handler) bool {
		if q.URL.Path != redfishsim.System || !holds.Swap(false) {
			return false
		}
		answer := httptest.NewRecorder()
		next.ServeHTTP(answer, q)
		close(held)
		select {
		case <-resume:
		case <-q.Context().Done():
		}
		_, _ = answer.Body.WriteTo(w)
		return true
	}})
	r.ok(0, "lpower node001 status")
	holds.Store(true)
	slow := r.command(0, "lpower node001 status --timeout 1m")
	must(t, slow.Start())
	select {
	case <-held:
	case <-time.After(time.Minute):
		t.Fatal("lpower does not read the system")
	}
	s.SetLogin(r.logins[0].User, "another")
	r.fails(0, "lpower node001 status", "HTTP status 401")
	close(resume)
	must(t, slow.Wait())
	r.fails(0, "lpower node001 status", "--retry")
	if got := s.State().Failures; got != 1 {
		t.Errorf("the BMC got %d wrong passwords", got)
	}
}
