package power

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/bmc"
	"github.com/clustervision/luna/inventory"
)

// This file gives one BMC the login of its bmcsetup. DESIGN.md has the rules.

const (
	// maxChanges limits the passwords of a setup: for the factory user, for the user of the bmcsetup, after a demand for
	// that user, and after a declined password.
	maxChanges = 5
	// changeTimeout leaves time for the proof if a BMC does not complete a change.
	changeTimeout = 90 * time.Second
	// proofPause is the time for a BMC that applies a new password late.
	proofPause = 3 * time.Second
	// lateProofs is the number of proofs for a change without a result.
	lateProofs = 5
)

// setup is the setup of one BMC.
type setup struct {
	api.BMCSetupOptions
	inv      *inventory.Inventory // at the start
	node     *inventory.Node      // the owner of the BMC
	settings inventory.BMCSettings
	target   bmc.Target
	guard    *guard

	session *bmc.Accounts
	changes inventory.BMCChanges // for the next record
	report  api.BMCSetupReport
}

// check returns an error if the settings prevent the setup.
func (s *setup) check() error {
	factory := s.inv.FactoryLogin(s.node)
	switch {
	case s.settings.User == "":
		return errors.New("the bmcsetup has no user: set one with `luna bmcsetup set NAME user=USER`")
	case s.Rotate && !s.isDerived():
		return errors.New("the bmcsetup has a fixed password: change or remove the password in the bmcsetup, and run the setup without --rotate")
	case factory.User == "" && (s.DisableFactory || s.node.BMCPassword != ""):
		return errors.New("the factory user is unknown: set bmc_user for the node, or initial_user in the bmcsetup")
	}
	return nil
}

// isDerived reports whether Luna can choose another password.
func (s *setup) isDerived() bool { return s.settings.Password == "" }

func (s *setup) login(rotation int) bmc.Login {
	login, _ := s.inv.RotatedLogin(s.node, rotation)
	return bmc.Login(login)
}

func (s *setup) run(ctx context.Context) error {
	s.changes = s.inv.BMCChanges(s.node)
	s.report.User = s.settings.User
	if err := s.alternate(ctx); err != nil {
		return err
	}
	s.guard.guesses = guesses(s.inv, s.node)
	if err := s.open(ctx, s.guard.leastRefused(append(candidates(s.inv, s.node), s.guard.guesses...))...); err != nil {
		return s.advise(err)
	}
	defer func() { s.session.Close() }()
	s.guard.guesses, s.guard.retry = nil, false
	if user := s.session.Login.User; user != s.settings.User && user != s.inv.FactoryLogin(s.node).User {
		s.report.Former = user
	}
	if err := s.converge(ctx); err != nil {
		return err
	}
	if err := s.store(ctx, bmc.Login{}); err != nil {
		return err
	}
	if factory := s.inv.FactoryLogin(s.node); s.DisableFactory && factory.User != s.settings.User {
		return s.disable(ctx, factory)
	}
	return nil
}

// alternate lets the next command start with the other password of an interrupted change. A head that stops during a
// login does not record the refusal, so a series of stops must not repeat the same password.
func (s *setup) alternate(ctx context.Context) error {
	recorded, _ := s.inv.RecordedLogin(s.node)
	if s.changes.Next.User == "" || s.changes.Next.User != recorded.User {
		return nil
	}
	s.changes.NextFirst = !s.changes.NextFirst
	return s.commit(ctx, recorded)
}

// advise adds the remedy to a refusal of all logins.
func (s *setup) advise(err error) error {
	if !errors.Is(err, bmc.ErrLogin) {
		return err
	}
	if s.changes.Revision > 0 {
		return fmt.Errorf("%w. After a reset of the BMC or a restore, `--setup --retry` tries further logins. Or give a working login as bmc_user and bmc_password of node '%s'", err, s.node.Name)
	}
	return fmt.Errorf("%w. Compare bmc_user and bmc_password of node '%s' with the label of the machine", err, s.node.Name)
}

// open replaces the session. After an error, the closed session stays.
func (s *setup) open(ctx context.Context, logins ...bmc.Login) error {
	if s.session != nil {
		s.session.Close()
	}
	session, err := bmc.OpenAccounts(ctx, s.target.With(logins...))
	if err == nil {
		s.session = session
	}
	return err
}

// wantedRotation returns the number of the password that the BMC should get.
func (s *setup) wantedRotation() int {
	if !s.isDerived() {
		return s.changes.Rotation
	}
	interrupted := bmc.Login(s.changes.Next) == s.login(s.changes.Rotation)
	for ahead := range rotationsAhead + 1 { // after a restore
		if s.session.Login == s.login(s.changes.Rotation+ahead) {
			s.changes.Rotation += ahead
			break
		}
	}
	if s.Rotate && !interrupted {
		return s.changes.Rotation + 1
	}
	return s.changes.Rotation
}

// converge changes passwords until the session has the login of the bmcsetup, and the BMC demands no change. A BMC that
// declines a password of Luna gets a second password, because the rules for passwords differ.
func (s *setup) converge(ctx context.Context) error {
	rotation, forced, declined := s.wantedRotation(), 0, false
	for range maxChanges {
		have, want := s.session.Login, s.login(rotation)
		own := s.isDerived() // Luna has chosen the password
		switch demanded := s.session.MustChange(); {
		case !demanded && have == want:
			return nil
		case demanded && have == want && s.isDerived():
			rotation++
			want = s.login(rotation)
		case demanded && (have == want || have.User != want.User):
			want = bmc.Login{User: have.User, Password: s.inv.ForcedPassword(s.node, forced)}
			own = true
			forced++
		}
		s.report.Forced = s.report.Forced || s.session.MustChange()
		err := s.change(ctx, want, rotation)
		if err == nil {
			declined = false
			continue
		}
		if !errors.Is(err, bmc.ErrDeclined) {
			return err
		}
		if declined || !own {
			return fmt.Errorf("%w. The login of user %q stays in use: check the rules of the BMC for passwords, and its free accounts", err, have.User)
		}
		declined = true
		if want == s.login(rotation) {
			rotation++
		}
	}
	if s.session.MustChange() || s.session.Login != s.login(rotation) {
		return fmt.Errorf("the BMC still demands a new password for user %q: check its rules for passwords", s.session.Login.User)
	}
	return nil
}

// change stores a login, sends the login to the BMC, and proves the login with a new session. After [bmc.ErrDeclined], the
// new session has the old login.
func (s *setup) change(ctx context.Context, want bmc.Login, rotation int) error {
	old, oldRotation := s.session, s.changes.Rotation
	s.changes.Rotation = rotation
	if err := s.store(ctx, want); err != nil {
		return err
	}
	sameUser, existed := want.User == old.Login.User, old.Had(want.User)
	limited, cancel := context.WithTimeout(ctx, changeTimeout)
	failed := old.Set(limited, bmc.Account{Login: want, ID: s.settings.UserID})
	cancel()
	s.guard.written = want
	var err error
	switch {
	case failed == nil:
		if !sameUser && !existed { // a new account has no failures
			s.guard.forgive(want)
		}
		err = s.prove(ctx, want, 2, want, old.Login)
	case sameUser && !errors.Is(failed, bmc.ErrDeclined): // the change can take effect at any moment
		err = s.prove(ctx, want, lateProofs, old.Login, want)
	case !s.isDerived() && existed: // a BMC with a history declines the password that the other user has already
		err = s.open(ctx, want, old.Login)
	default:
		err = s.open(ctx, old.Login, want)
	}
	switch {
	case err != nil:
		return fmt.Errorf("the new login of user %q is not proven: %w. Luna keeps both logins: repeat the command", want.User, err)
	case s.session.Login == want:
		s.report.Changed = true
		return s.checkProtocols(old, failed)
	case errors.Is(failed, bmc.ErrDeclined):
		s.changes.Rotation = oldRotation
		return cmp.Or(s.store(ctx, bmc.Login{}), failed)
	}
	if failed == nil && refusalsOf(want, s.guard.state(s.node.ID).Refused).ofUser >= safeRefusals {
		return fmt.Errorf("the BMC has accepted the change, but a proof could lock user %q after failed logins: repeat the command in %.0f minutes", want.User, quietTime.Minutes())
	}
	if failed == nil {
		failed = fmt.Errorf("the BMC has accepted the change, but refuses the new login of user %q", want.User)
	}
	return fmt.Errorf("%w. Luna keeps both logins: repeat the command", failed)
}

// prove opens sessions until the BMC accepts the wanted login. Each accepted login resets the failures of its user in the BMC.
func (s *setup) prove(ctx context.Context, want bmc.Login, attempts int, logins ...bmc.Login) error {
	for attempt := 1; ; attempt++ {
		err := s.open(ctx, logins...)
		if err != nil || s.session.Login == want || attempt == attempts {
			return err
		}
		mesh.Wait(ctx, nil, proofPause)
	}
}

// checkProtocols returns an error if the new login lacks a protocol of the old login. A demand can block IPMI.
func (s *setup) checkProtocols(old *bmc.Accounts, cause error) error {
	lost := slices.DeleteFunc([]bmc.Protocol{bmc.IPMI, bmc.Redfish}, func(p bmc.Protocol) bool { return !old.Uses(p) || s.session.Uses(p) })
	if len(lost) == 0 || s.session.MustChange() {
		return nil
	}
	reason := "check the privileges of the user in the BMC"
	if cause != nil {
		reason = cause.Error()
	}
	return fmt.Errorf("the new login of user %q does not work over %s: %s", s.session.Login.User, lost[0], reason)
}

func (s *setup) disable(ctx context.Context, factory inventory.BMCLogin) error {
	if err := s.session.Disable(ctx, factory.User); err != nil {
		return fmt.Errorf("user %q works, but user %q is not disabled: %w", s.settings.User, factory.User, err)
	}
	s.report.Disabled = factory.User
	s.changes.Factory, s.changes.FactoryPassword = factory, ""
	return s.store(ctx, bmc.Login{})
}

// store returns after a majority of the heads has the login of the session, and the next login.
func (s *setup) store(ctx context.Context, next bmc.Login) error {
	have := inventory.BMCLogin(s.session.Login)
	if factory := s.inv.FactoryLogin(s.node); have.User == factory.User {
		s.changes.Factory, s.changes.FactoryPassword = factory, have.Password
		if have.User == s.settings.User {
			s.changes.FactoryPassword = ""
		}
	}
	s.changes.Next, s.changes.NextFirst = inventory.BMCLogin(next), false
	return s.commit(ctx, have)
}

func (s *setup) commit(ctx context.Context, have inventory.BMCLogin) error {
	s.changes.Revision++
	s.guard.saveOwn(ctx)
	m := s.guard.mesh
	if err := m.Do(ctx, m.Self(), inventory.RecordBMCSetup{Node: s.node.ID, Login: have, Changes: s.changes}); err != nil {
		return fmt.Errorf("the setup has stopped, because the heads have not stored its step: %w", err)
	}
	return nil
}
