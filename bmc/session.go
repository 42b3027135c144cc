package bmc

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"time"

	"github.com/bougou/go-ipmi/pkg/client"
	"github.com/bougou/go-ipmi/pkg/command/app"
	"github.com/bougou/go-ipmi/pkg/types"

	"github.com/clustervision/luna/internal/sleep"
)

const (
	// Timeouts for an answer during the login. After a lost packet the whole login starts again, so the first
	// attempts have a short timeout. Old BMCs need several seconds to compute the keys.
	firstLoginTimeout = time.Second
	maxLoginTimeout   = 5 * time.Second
	// Timeout and repetitions of a command after the login.
	commandTimeout = 2 * time.Second
	commandRetries = 1

	loginPause   = 100 * time.Millisecond // between two logins
	closeTimeout = 300 * time.Millisecond
)

// suites are the supported cipher suites: HMAC-SHA256, and HMAC-SHA1 for older BMCs (§22.15.2). The other suites lack
// authentication, integrity or encryption, or use RC4.
var suites = []types.CipherSuiteID{types.CipherSuiteID17, types.CipherSuiteID3}

// session is an RMCP+ session with a BMC, for a single operation.
type session struct {
	target Target
	op     Op
	client *client.Client
	conn   *socket
	id     uint32 // session ID of the BMC; 0 before the login
}

// dial logs in. Packets can be lost, and BMCs support only a few sessions, so dial repeats the login until the
// context ends. Each attempt uses a new socket, to ignore late answers to earlier attempts.
func dial(ctx context.Context, t Target, op Op) (*session, error) {
	start := time.Now()
	offers := slices.Clone(suites)
	for i, timeout := 0, firstLoginTimeout; ; i, timeout = i+1, min(timeout*3/2, maxLoginTimeout) {
		s := &session{target: t, op: op}
		suite := offers[i%len(offers)] // alternate: some BMCs do not answer if they do not support a suite
		err := s.login(ctx, suite, timeout)
		if err == nil {
			return s, nil
		}
		s.close()
		switch {
		case errors.Is(err, ErrCipher):
			if offers = slices.DeleteFunc(offers, func(id types.CipherSuiteID) bool { return id == suite }); len(offers) == 0 {
				return nil, err
			}
			continue
		case !errors.Is(err, errAgain):
			return nil, err
		}
		if sleep.For(ctx, loginPause) == nil {
			continue
		}
		if errors.Is(ctx.Err(), context.Canceled) {
			return nil, interrupted(ctx)
		}
		end, _ := ctx.Deadline() // and not the present time, which differs between BMCs with the same fault
		within := end.Sub(start).Round(time.Second / 10)
		if errors.Is(err, errFull) {
			return nil, fmt.Errorf("%w: %s had no session free within %s: close others, or wait a minute until it forgets them", ErrNoAnswer, s.addr(), within)
		}
		if t.heard != nil && t.heard.Load() {
			return nil, fmt.Errorf("%w: %s has not completed the login within %s: use a longer --timeout", ErrSlow, s.addr(), within)
		}
		return nil, fmt.Errorf("%w: no answer from %s within %s: check the cable and the address", ErrNoAnswer, s.addr(), within)
	}
}

// redial replaces the session with a new one.
func (s *session) redial(ctx context.Context) error {
	s.close()
	n, err := dial(ctx, s.target, s.op)
	if err == nil {
		*s = *n
	}
	return err
}

// addr is the BMC's address, for errors.
func (s *session) addr() netip.AddrPort {
	if a := s.target.Addr; a.Port() == 0 {
		return netip.AddrPortFrom(a.Addr(), DefaultPort)
	}
	return s.target.Addr
}

// level returns the lowest privilege level that allows the operation (appendix G).
func (s *session) level() types.PrivilegeLevel {
	switch s.op {
	case Status, Inspect, ListPorts, ReadBIOS, ReadLog, ReadHealth:
		return types.PrivilegeLevelUser
	case NextBoot:
		if s.target.Boot.Persistent { // table 28-14
			return types.PrivilegeLevelAdministrator
		}
	case manageAccounts:
		return types.PrivilegeLevelAdministrator
	case openConsole: // the default of most BMCs; only an administrator can end the session of another client
		return types.PrivilegeLevelAdministrator
	}
	return types.PrivilegeLevelOperator
}

var (
	// errAgain is a temporary failure of a login.
	errAgain = errors.New("try again")
	errFull  = fmt.Errorf("no session free: %w", errAgain)
)

// login opens a session (§13.15). The library's function Connect is not used, because Connect hides the reason of a
// refusal and starts a goroutine that keeps the session alive. The first step of the specification, a test for IPMI
// 2.0, is left out.
func (s *session) login(ctx context.Context, suite types.CipherSuiteID, timeout time.Duration) error {
	if ctx.Err() != nil {
		return errAgain // dial returns the reason
	}
	conn, err := (&net.Dialer{}).DialContext(ctx, "udp", s.addr().String())
	if err != nil {
		return s.noAnswer(ctx, err)
	}
	s.conn = &socket{UDPConn: conn.(*net.UDPConn), suite: suite, heard: s.target.heard}
	if s.client, err = client.NewClient("", 0, s.target.User, s.target.Password); err != nil {
		return err
	}
	s.client.WithUDPProxy(s.conn).WithCipherSuiteID(suite).WithMaxPrivilegeLevel(s.level()).
		WithTimeout(timeout).WithRetry(0)

	opened, err := s.client.OpenSession(ctx)
	if err != nil {
		return s.notOpened(ctx, err)
	}
	// The library derives its keys from the algorithms in the answer. Different keys would make the check of packets useless.
	auth, integrity, crypt, _ := types.GetCipherSuiteAlgorithms(suite)
	if opened.AuthAlg != uint8(auth) || opened.IntegrityAlg != uint8(integrity) || opened.CryptAlg != uint8(crypt) {
		return fmt.Errorf("%w: %s has selected a different suite", ErrCipher, s.addr())
	}
	answer, err := s.client.RAKPMessage1(ctx)
	if err != nil {
		return s.notLoggedIn(ctx, err)
	}
	if _, err := s.client.RAKPMessage3(ctx); err != nil {
		if errors.Is(err, client.ErrRAKPAuthentication) { // the previous step has shown that the password is right
			return fmt.Errorf("%w: %s has a BMC key (K_G) beside the password: remove it", ErrLogin, s.addr())
		}
		return s.notLoggedIn(ctx, err)
	}
	if err := s.conn.loggedIn(s.target.User, s.target.Password, answer.ManagedSystemRandomNumber); err != nil {
		return err
	}
	s.id = opened.ManagedSystemSessionID
	s.client.WithTimeout(commandTimeout).WithRetry(commandRetries)
	if _, err := s.client.SetSessionPrivilegeLevel(ctx, s.level()); err != nil {
		if answer := (*types.ResponseError)(nil); errors.As(err, &answer) {
			return s.forbidden()
		}
		return s.noAnswer(ctx, err)
	}
	return nil
}

// notOpened returns the error for a failed Open Session. All codes except "no resources" are treated like an
// unsupported cipher suite, which has six different codes. ipmi_sim sends a short answer without a code.
func (s *session) notOpened(ctx context.Context, err error) error {
	var status *types.RmcpStatusError
	switch {
	case errors.As(err, &status) && status.StatusCode() == types.RmcpStatusCodeNoResToCreateSess:
		return errFull
	case errors.As(err, &status):
		return fmt.Errorf("%w: %s: %s", ErrCipher, s.addr(), status.StatusCode())
	case errors.Is(err, types.ErrUnpackedDataTooShort):
		return fmt.Errorf("%w: %s", ErrCipher, s.addr())
	}
	return s.noAnswer(ctx, err)
}

// notLoggedIn returns the error for a failed authentication (table 13-15).
func (s *session) notLoggedIn(ctx context.Context, err error) error {
	var status *types.RmcpStatusError
	switch {
	case errors.Is(err, client.ErrRAKPAuthentication):
		return s.wrongPassword()
	case !errors.As(err, &status):
		return s.noAnswer(ctx, err)
	}
	switch code := status.StatusCode(); code {
	case types.RmcpStatusCodeNoResToCreateSess, types.RmcpStatusCodeNoResToCreateSessAtRole:
		return errFull
	case types.RmcpStatusCodeInvalidSessionID, types.RmcpStatusCodeInactiveSessionID: // the session has expired
		return errAgain
	case types.RmcpStatusCodeInvalidIntegrityCheckValue:
		return s.wrongPassword()
	case types.RmcpStatusCodeUnauthorizedName, types.RmcpStatusCodeInvalidNameLength:
		return fmt.Errorf("%w: %s has no user %q, or has it disabled", ErrLogin, s.addr(), s.target.User)
	case types.RmcpStatusCodeInvalidRole, types.RmcpStatusCodeUnauthorizedRoleOfPriLevel:
		return s.forbidden()
	default:
		return fmt.Errorf("%w: %s: %s", ErrLogin, s.addr(), code)
	}
}

// wrongPassword is the error for a known user with a wrong password.
type wrongPassword struct{ error }

func (e wrongPassword) Unwrap() error { return e.error }

func (s *session) wrongPassword() error {
	return wrongPassword{fmt.Errorf("%w: %s has another password for user %q", ErrLogin, s.addr(), s.target.User)}
}

func (s *session) forbidden() error {
	return fmt.Errorf("%w: %q needs the privilege %s, which user %q of %s lacks", ErrPrivilege, s.op, s.level(), s.target.User, s.addr())
}

// noAnswer returns the error for a request without an answer. The error is final if the network reports that the BMC
// cannot be reached.
func (s *session) noAnswer(ctx context.Context, err error) error {
	switch {
	case errors.Is(err, syscall.ECONNREFUSED):
		return fmt.Errorf("%w: the machine at %s does not support IPMI: check that this is the address of a BMC, and that IPMI over LAN or Redfish is enabled", ErrNoAnswer, s.addr())
	case errors.Is(err, syscall.EHOSTUNREACH):
		return fmt.Errorf("%w: there is no machine at %s: check the cable and the address", ErrNoAnswer, s.addr())
	case errors.Is(err, syscall.ENETUNREACH):
		return fmt.Errorf("%w: this machine has no route to %s", ErrNoAnswer, s.addr())
	case errors.Is(err, syscall.EACCES), errors.Is(err, syscall.EPERM): // a broadcast address, a packet filter
		return fmt.Errorf("%w: this machine may not send to %s: %w", ErrNoAnswer, s.addr(), err)
	case errors.Is(ctx.Err(), context.Canceled):
		return interrupted(ctx)
	case s.id == 0:
		return errAgain
	case ctx.Err() != nil:
		return fmt.Errorf("%w: %s stopped answering during %q, or needs a longer --timeout", ErrSlow, s.addr(), s.op)
	}
	return fmt.Errorf("%w: %s stopped answering during %q", ErrNoAnswer, s.addr(), s.op)
}

func interrupted(ctx context.Context) error {
	return fmt.Errorf("interrupted: %w", context.Cause(ctx))
}

// close ends the session, because BMCs support only a few sessions, and closes the socket. Further calls do nothing.
func (s *session) close() {
	if s.id != 0 {
		// The context of the operation may have ended.
		ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
		defer cancel()
		_, _ = s.client.CloseSession(ctx, &app.CloseSessionRequest{SessionID: s.id}) // without an answer, the BMC ends the session after a minute
		s.id = 0
	}
	if s.conn != nil {
		s.conn.Close()
	}
}
