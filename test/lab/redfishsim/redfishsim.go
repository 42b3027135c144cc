// Package redfishsim simulates the Redfish service of a BMC (DMTF DSP0266), with the known faults of vendors. The tests in
// test/redfish check the simulator with the independent clients sushy and redfishtool.
package redfishsim

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"time"
)

// Paths of the resources.
const (
	Root     = "/redfish/v1"
	Sessions = Root + "/SessionService/Sessions"
	System   = Root + "/Systems/1"
	Reset    = System + "/Actions/ComputerSystem.Reset"
	Chassis  = Root + "/Chassis/1"
	Manager  = Root + "/Managers/1"
)

// LockAfter is the number of failed logins in a row that locks the account.
const LockAfter = 3

// Config describes a BMC.
type Config struct {
	User, Password string
	Serial, SKU    string
	Ports          []Port
	BIOS           map[string]any
	Events         []Event
	// ResetTypes are the allowed values. Nil: On, ForceOff, ForceRestart, PowerCycle and GracefulShutdown.
	ResetTypes []string
	// Switch is called when the power changes. A restart is off and on. Nil: no machine.
	Switch func(on bool)
	// Intercept can answer a request in place of the simulator, and then returns true. next is the simulator.
	Intercept func(w http.ResponseWriter, r *http.Request, next http.Handler) bool
	// TLS changes the configuration of the server.
	TLS func(*tls.Config)
	Quirks
	AccountQuirks
}

// Quirks are the differences between the BMCs of vendors.
type Quirks struct {
	// ETag is the header of the system, and IfMatch is the only accepted header of a PATCH. "-" stands for no header.
	ETag, IfMatch string
	// Settings is the only resource that accepts a boot override. The system links "/Settings" with @Redfish.Settings (iDRAC 10),
	// and names "/SD" only in an error (ASRock).
	Settings string
	// StrictBoot refuses all properties of the override except the target and Enabled (iLO).
	StrictBoot bool
	// ResetsMode sets the boot mode to Legacy if a PATCH has no mode, and DiscardsBoot stores only the target (Supermicro).
	ResetsMode, DiscardsBoot bool
	// LED lists the accepted values of IndicatorLED, which then replaces LocationIndicatorActive.
	LED []string
	// ChassisLight moves the light from the system to the chassis.
	ChassisLight bool
	// ActionInfo moves the allowed reset types to a resource of their own, and HidesResetTypes lists them nowhere.
	ActionInfo, HidesResetTypes bool
	// NoSessions permits only basic authentication.
	NoSessions bool
	// RootNeedsLogin refuses the service root without a login.
	RootNeedsLogin bool
	// RelativeLocation gives the link of a new session relative to the service root.
	RelativeLocation bool
	// SessionRequests is the number of requests after which a session expires. 0: never.
	SessionRequests int
	// Baseboard adds a second system that cannot boot, before the real system.
	Baseboard bool
}

// Port is a network port of the machine.
type Port struct {
	ID, MAC string
	Up      bool
	// Below moves the port from the system to a collection of a card in the chassis: Ports, NetworkPorts or NetworkDeviceFunctions.
	Below string
}

// Boot is the boot override.
type Boot struct{ Target, Enabled, Mode string }

// State is the state of a BMC and its machine.
type State struct {
	On, Light bool
	Health    string
	Boot      Boot
	// Resets has the executed reset types, in order.
	Resets []string
	// Sessions is the number of open sessions.
	Sessions int
	// Passwords counts the received passwords, and Failures the wrong passwords since the last login.
	Passwords, Failures int
	// Requests counts all requests.
	Requests int
}

// Sim is a simulated BMC that runs until the test ends.
type Sim struct {
	tb       testing.TB
	addr     netip.AddrPort
	server   *http.Server
	config   Config
	mu       sync.Mutex
	state    State
	cert     *tls.Certificate
	sessions map[string]*session // by token
	lastID   int
	accounts []*account
	written  []string  // passwords
	offUntil time.Time // end of the pause of a power cycle
}

type session struct {
	path     string
	requests int
	account  *account
}

// key is the same for all BMCs, because a thousand keys would take minutes. Most real BMCs have RSA keys.
var key = sync.OnceValues(func() (*rsa.PrivateKey, error) { return rsa.GenerateKey(rand.Reader, 2048) })

// Start starts a BMC at an address of the test. The machine is off. With port 0, Start selects a free port.
func Start(tb testing.TB, addr netip.AddrPort, c Config) *Sim {
	tb.Helper()
	l, err := net.Listen("tcp", addr.String())
	if err != nil {
		tb.Fatal(err)
	}
	return Serve(tb, l, c)
}

// Serve is like Start, for a listener such as that of a host of a lab.
func Serve(tb testing.TB, l net.Listener, c Config) *Sim {
	tb.Helper()
	if c.ResetTypes == nil {
		c.ResetTypes = []string{"On", "ForceOff", "ForceRestart", "PowerCycle", "GracefulShutdown"}
	}
	s := &Sim{
		tb: tb, addr: netip.MustParseAddrPort(l.Addr().String()), config: c, sessions: map[string]*session{},
		state: State{Health: "OK", Boot: Boot{"None", "Disabled", "UEFI"}},
	}
	s.NewCertificate()
	s.FactoryReset()
	config := &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		s.mu.Lock()
		defer s.mu.Unlock()
		return s.cert, nil
	}}
	if c.TLS != nil {
		c.TLS(config)
	}
	s.server = &http.Server{ReadHeaderTimeout: time.Minute, ErrorLog: log.New(io.Discard, "", 0), Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if c.Intercept == nil || !c.Intercept(w, r, http.HandlerFunc(s.serve)) {
			s.serve(w, r)
		}
	})}
	go func() { _ = s.server.Serve(tls.NewListener(l, config)) }() // ends with Stop
	tb.Cleanup(s.Stop)
	return s
}

// Stop closes the port and all connections.
func (s *Sim) Stop() { s.server.Close() }

// Addr returns the address of the BMC.
func (s *Sim) Addr() netip.AddrPort { return s.addr }

// NewCertificate gives the BMC a new certificate, like an update of its firmware.
func (s *Sim) NewCertificate() {
	k, err := key()
	if err != nil {
		s.tb.Error(err)
		return
	}
	template := &x509.Certificate{Subject: pkix.Name{CommonName: "bmc"}, NotAfter: time.Unix(1e9, 0)} // expired, like many real certificates
	der, err := x509.CreateCertificate(rand.Reader, template, template, k.Public(), k)
	if err != nil {
		s.tb.Error(err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.cert = &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: k}
}

// Fingerprint returns the SHA-256 hash of the certificate.
func (s *Sim) Fingerprint() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return fmt.Sprintf("%x", sha256.Sum256(s.cert.Certificate[0]))
}

// State returns the present state.
func (s *Sim) State() State {
	s.mu.Lock()
	defer s.mu.Unlock()
	state := s.state
	state.Resets, state.Sessions = slices.Clone(state.Resets), len(s.sessions)
	return state
}

// Change changes the state without a request, like a person at the machine.
func (s *Sim) Change(change func(*State)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change(&s.state)
}

// SetLogin replaces the user of the BMC.
func (s *Sim) SetLogin(user, password string) {
	s.mu.Lock()
	s.config.User, s.config.Password = user, password
	s.mu.Unlock()
	s.FactoryReset()
}
