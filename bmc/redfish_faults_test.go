package bmc_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/clustervision/luna/bmc"
	"github.com/clustervision/luna/test/lab/redfishsim"
)

type handler = func(w http.ResponseWriter, r *http.Request, next http.Handler)

// at returns a BMC whose first requests for the path go to the handler.
func at(path string, times int32, h handler) redfishsim.Config {
	var n atomic.Int32
	return redfishsim.Config{Intercept: func(w http.ResponseWriter, r *http.Request, next http.Handler) bool {
		if r.URL.Path != path || n.Add(1) > times {
			return false
		}
		h(w, r, next)
		return true
	}}
}

// TestBusyIDRAC: a request that the BMC has not executed is sent again.
func TestBusyIDRAC(t *testing.T) {
	t.Parallel()
	for _, path := range []string{redfishsim.Root + "/", redfishsim.Sessions, redfishsim.System, redfishsim.Reset} {
		s, to := redfishBMC(t, at(path, 2, func(w http.ResponseWriter, _ *http.Request, _ http.Handler) {
			redfishsim.Fail(w, http.StatusInternalServerError, "IDRAC.2.8.SYS518", "iDRAC is currently unable to display any information because data sources are unavailable.")
		}))
		s.Change(func(s *redfishsim.State) { s.On = true })
		if _, err := bmc.Do(t.Context(), to, bmc.Reset); err != nil || len(s.State().Resets) != 1 {
			t.Errorf("%s: %v, %v", path, s.State().Resets, err)
		}
	}
}

// TestRedfishSendsOnce: the BMC executes the action, and the answer is lost or an error.
func TestRedfishSendsOnce(t *testing.T) {
	t.Parallel()
	for _, status := range []int{0, http.StatusInternalServerError, http.StatusServiceUnavailable} {
		for _, op := range []bmc.Op{bmc.Reset, bmc.Cycle, bmc.Off} {
			s, to := redfishBMC(t, at(redfishsim.Reset, 9, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
				if next.ServeHTTP(httptest.NewRecorder(), r); status == 0 {
					panic(http.ErrAbortHandler)
				}
				w.WriteHeader(status)
			}))
			s.Change(func(s *redfishsim.State) { s.On = true })
			got, err := bmc.Do(t.Context(), to, op)
			if op != bmc.Off {
				wantError(t, err, fmt.Sprintf("it is not known whether %q was executed", op))
			} else if err != nil || !got.Verified { // the power state shows the result
				t.Errorf("status %d: off: %+v, %v", status, got, err)
			}
			if len(s.State().Resets) != 1 {
				t.Errorf("status %d: %s: the machine got %v", status, op, s.State().Resets)
			}
		}
	}
}

// TestRedfishWithoutEffect: the BMC accepts an action, and does nothing.
func TestRedfishWithoutEffect(t *testing.T) {
	t.Parallel()
	_, to := redfishBMC(t, at(redfishsim.Reset, 9, func(http.ResponseWriter, *http.Request, http.Handler) {}))
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
	defer cancel()
	_, err := bmc.Do(ctx, to, bmc.On)
	wantError(t, err, "the machine is still not on")
}

// TestRedfishInterrupted: the session is closed, also if the interruption comes during the login. A cycle does not end with the machine off.
func TestRedfishInterrupted(t *testing.T) {
	t.Parallel()
	for _, path := range []string{redfishsim.Sessions, redfishsim.System, redfishsim.Reset} {
		ctx, cancel := context.WithCancel(t.Context())
		c := at(path, 1, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			cancel()
			next.ServeHTTP(w, r)
		})
		c.ResetTypes = []string{"On", "ForceOff"}
		s, to := redfishBMC(t, c)
		s.Change(func(s *redfishsim.State) { s.On = true })
		want := context.Canceled
		if path == redfishsim.Reset { // the cycle has begun, and is completed
			want = nil
		}
		if _, err := bmc.Do(ctx, to, bmc.Cycle); !errors.Is(err, want) || !s.State().On || s.State().Passwords != 1 {
			t.Errorf("%s: %v, %+v", path, err, s.State())
		}
	}
}

// TestSlowPowerOff: the machine is off only after the timeout of a cycle.
func TestSlowPowerOff(t *testing.T) {
	t.Parallel()
	for _, op := range []bmc.Op{bmc.Cycle, bmc.Reset} {
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		c := at(redfishsim.Reset, 1, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			<-ctx.Done()
			next.ServeHTTP(w, r)
		})
		c.ResetTypes = []string{"On", "ForceOff"}
		s, to := redfishBMC(t, c)
		s.Change(func(s *redfishsim.State) { s.On = true })
		if got, err := bmc.Do(ctx, to, op); err != nil || got.Power != "on" || fmt.Sprint(s.State().Resets) != "[ForceOff On]" {
			t.Errorf("%s: %+v, %v, %v", op, got, err, s.State().Resets)
		}
		cancel()
	}
}

// TestRedfishBadAnswers: each answer gives a clear error, and no other server gets a request.
func TestRedfishBadAnswers(t *testing.T) {
	t.Parallel()
	other := httptest.NewTLSServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { t.Errorf("another server got %s", r.URL) }))
	defer other.Close()
	const systems = redfishsim.Root + "/Systems"
	for _, tt := range []struct {
		path, location string
		status         int
		body, want     string
	}{
		{path: redfishsim.Sessions, status: 307, location: other.URL + "/login", want: "does not follow the redirect"},
		{path: redfishsim.System, status: 302, location: other.URL, want: "does not follow the redirect"},
		{path: redfishsim.Reset, status: 302, location: redfishsim.System, want: "does not follow the redirect"},
		{path: systems, body: `{"Members":[{"@odata.id":"` + other.URL + `/1"}]}`, want: "does not lead to the same BMC"},
		{path: systems, body: `{"Members":[{"@odata.id":"` + strings.TrimPrefix(other.URL, "https:") + `/1"}]}`, want: "does not lead to the same BMC"},
		{path: systems, body: `{"Members":[],"Members@odata.nextLink":"` + systems + `"}`, want: "more than 64 members or pages"},
		{path: systems, body: `{"Members":[]}`, want: "manages 0 computer systems"},
		{path: systems, body: `{"Members":[{"@odata.id":"/redfish/v1/Systems/1"},{"@odata.id":"/redfish/v1/Systems/1/"}]}`, want: "manages 2 computer systems"},
		{path: redfishsim.System, body: strings.Repeat(" ", 2<<20), want: "has more than 1048576 bytes"},
		{path: redfishsim.System, body: "null", want: "is not a JSON object"},
		{path: redfishsim.System, body: `{"PowerState":"Off","Model":7}`, want: `offers no way to execute "on"`},
		{path: redfishsim.Reset, status: 403, want: "does not let the user do this"},
		{path: systems, status: 403, body: `{"error":{"code":"Base.1.8.PasswordChangeRequired"}}`, want: "demands a new password"},
		{path: redfishsim.Sessions, status: 500, body: `{"error":{"code":"x","message":"bad ` + password + `"}}`, want: "bad ********"},
		{path: redfishsim.Root + "/", body: "<html>", want: "has no Redfish service"},
		{path: redfishsim.Root + "/", status: 401, body: "<html>", want: "refuses GET /redfish/v1/ with HTTP status 401"},
	} {
		t.Run(tt.want, func(t *testing.T) {
			_, to := redfishBMC(t, at(tt.path, 1000, func(w http.ResponseWriter, _ *http.Request, _ http.Handler) {
				w.Header().Set("Location", tt.location)
				w.WriteHeader(max(tt.status, http.StatusOK))
				fmt.Fprint(w, tt.body)
			}))
			closed := listen(t) // a refusal of IPMI ends the wait for IPMI
			closed.Close()
			to.Addr = addrOf(closed)
			_, err := bmc.Do(t.Context(), to, bmc.On)
			wantError(t, err, tt.want)
		})
	}
}

// TestCertificateChangesDuringOperation: the second connection gets no password.
func TestCertificateChangesDuringOperation(t *testing.T) {
	t.Parallel()
	var sim atomic.Pointer[redfishsim.Sim]
	s, to := redfishBMC(t, at(redfishsim.Root+"/", 1, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		sim.Load().NewCertificate()
		w.Header().Set("Connection", "close")
		next.ServeHTTP(w, r)
	}))
	sim.Store(s)
	_, err := bmc.Do(t.Context(), to, bmc.Status)
	if wantError(t, err, "the certificate has changed"); s.State().Passwords > 0 {
		t.Error("the BMC got a password")
	}
}

// TestOldTLS: the BMC has only an RSA key exchange, and a certificate with a negative serial number.
func TestOldTLS(t *testing.T) {
	t.Parallel()
	_, to := redfishBMC(t, redfishsim.Config{TLS: func(c *tls.Config) {
		cert, _ := c.GetCertificate(nil)
		der := slices.Clone(cert.Certificate[0])
		parsed, err := x509.ParseCertificate(der)
		if err != nil {
			t.Fatal(err)
		}
		start := bytes.Index(der, []byte{0xa0, 3, 2, 1, 2}) + 7 // after the version, and the tag and the length of the number
		if der[start] = 0x80; parsed.SerialNumber.Sign() <= 0 {
			t.Fatal("the simulator has no serial number")
		}
		c.GetCertificate, c.Certificates = nil, []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: cert.PrivateKey, Leaf: parsed}}
		c.MaxVersion, c.CipherSuites = tls.VersionTLS12, []uint16{tls.TLS_RSA_WITH_AES_256_GCM_SHA384}
	}})
	if _, err := bmc.Do(t.Context(), to, bmc.Status); err != nil {
		t.Error(err)
	}
}

// TestNoFreeSession: the login is repeated after a known message, and after the header Retry-After.
func TestNoFreeSession(t *testing.T) {
	t.Parallel()
	for id, later := range map[string]string{"IDRAC.2.4.RAC0218": "", "Base.1.12.GeneralError": "1"} {
		_, to := redfishBMC(t, at(redfishsim.Sessions, 1, func(w http.ResponseWriter, _ *http.Request, _ http.Handler) {
			w.Header().Set("Retry-After", later)
			redfishsim.Fail(w, http.StatusServiceUnavailable, id, "No session is free.")
		}))
		if _, err := bmc.Do(t.Context(), to, bmc.Status); err != nil {
			t.Errorf("%s: %v", id, err)
		}
	}
}

// TestTLSAtFirstContact: the mandatory suite of TLS 1.2 works, and IPMI hides no error of TLS.
func TestTLSAtFirstContact(t *testing.T) {
	t.Parallel()
	for want, change := range map[string]func(*tls.Config){
		"": func(c *tls.Config) {
			c.MaxVersion, c.CipherSuites = tls.VersionTLS12, []uint16{tls.TLS_RSA_WITH_AES_128_CBC_SHA}
		},
		"protocol version":  func(c *tls.Config) { c.MinVersion, c.MaxVersion = tls.VersionTLS10, tls.VersionTLS10 },
		"handshake failure": func(c *tls.Config) { c.MaxVersion, c.ClientAuth = tls.VersionTLS12, tls.RequireAnyClientCert },
	} {
		_, to := redfishBMC(t, redfishsim.Config{TLS: change})
		closed := listen(t)
		closed.Close()
		to.Addr, to.Redfish.Last = addrOf(closed), ""
		if _, err := bmc.Do(t.Context(), to, bmc.Status); want != "" {
			wantError(t, err, want)
		} else if err != nil {
			t.Error(err)
		}
	}
}

func TestSlowIsNotSilent(t *testing.T) {
	t.Parallel()
	for path, slow := range map[string]bool{redfishsim.Root + "/": false, redfishsim.System: true} {
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		_, to := redfishBMC(t, at(path, 1, func(_ http.ResponseWriter, r *http.Request, _ http.Handler) { <-r.Context().Done() }))
		if _, err := bmc.Do(ctx, to, bmc.Status); !errors.Is(err, bmc.ErrNoAnswer) || errors.Is(err, bmc.ErrSlow) != slow {
			t.Errorf("%s: %v", path, err)
		}
		cancel()
	}
}
