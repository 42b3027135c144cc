package power

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/bmc"
)

// This file changes the passwords during a setup, and proves each change.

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

// wantedRotation returns the number of the password that the BMC should have: its present password, or one that it has never had.
func (s *setup) wantedRotation() int {
	numbers := s.inv.PasswordNumbers()
	stored := s.changes.Rotation
	recorded, _ := s.inv.RecordedLogin(s.node)
	isCounted := stored >= numbers.First
	isInterrupted := bmc.Login(s.changes.Next) == s.login(stored) && !s.hasFailedWith(s.login(stored))
	isFirstSetup := s.changes.Revision == 0 && !s.Rotate && !s.session.Had(s.settings.User)
	isUnused := isFirstSetup && recorded.Password != s.inv.DerivedPassword(s.node, stored)

	known := append([]int{stored}, lostNumbers(s.inv, stored)...)
	at := slices.IndexFunc(known, func(number int) bool { return s.session.Login == s.login(number) })
	hasKnownPassword := at >= 0
	hasLaterPassword := at > 0 // than the stored one, as after a restore
	if hasKnownPassword {
		s.changes.Rotation = known[at]
	}
	resumesChange := isCounted && isInterrupted && !hasLaterPassword
	getsFirstPassword := isCounted && isUnused && !hasKnownPassword
	switch {
	case hasKnownPassword && !s.Rotate:
		return s.changes.Rotation
	case resumesChange, getsFirstPassword:
		return stored
	}
	return numbers.After(s.changes.Rotation)
}

// hasFailedWith reports whether the last setup has proven a login, but has not got the types for it.
func (s *setup) hasFailedWith(l bmc.Login) bool {
	recorded, _ := s.inv.RecordedLogin(s.node)
	return bmc.Login(recorded) == l && bmc.Login(s.changes.Next) == l
}

// forced returns a login with a password that only the heads know. Each change raises the revision, so no password repeats.
func (s *setup) forced(user string) bmc.Login {
	return bmc.Login{User: user, Password: s.inv.ForcedPassword(s.node, s.inv.PasswordNumbers().First+s.changes.Revision)}
}

// converge changes passwords until the session has the login of the bmcsetup, and the BMC demands no change. A BMC that
// declines a password of Luna gets a second password, because the rules for passwords differ.
func (s *setup) converge(ctx context.Context) error {
	numbers := s.inv.PasswordNumbers()
	rotation := s.wantedRotation()
	declined, retyped := false, s.hasFailedWith(s.login(rotation))
	for range maxChanges {
		have, want := s.session.Login, s.login(rotation)
		demanded := s.session.MustChange()
		getsTypes := s.session.LacksTypes(s.types) && s.isDerived() && !retyped // only together with a password
		switch {
		case have == want && !demanded && !getsTypes:
			return s.finish(ctx)
		case have == want && s.isDerived():
			retyped = !demanded
			rotation = numbers.After(rotation)
			want = s.login(rotation)
		case demanded && (have == want || have.User != want.User):
			want = s.forced(have.User)
		case have.User != want.User && s.needsTemporary(ctx, want):
			want = s.forced(want.User)
		}
		s.report.Forced = s.report.Forced || demanded
		err := s.change(ctx, want, rotation)
		if err == nil {
			declined = false
			continue
		}
		if !errors.Is(err, bmc.ErrDeclined) {
			return err
		}
		isFixed := !s.isDerived() && want == s.login(rotation)
		if declined || isFixed {
			return s.giveUp(ctx, err, isFixed)
		}
		declined = true
		if want == s.login(rotation) {
			rotation = numbers.After(rotation)
		}
	}
	if s.session.MustChange() || s.session.Login != s.login(rotation) {
		return fmt.Errorf("the BMC still demands a new password for user %q: check its rules for passwords", s.session.Login.User)
	}
	return s.finish(ctx)
}

// finish checks the access of the last login. A login that lacks types is stored as both the present and the next login, so that a
// repeated setup does not try further passwords.
func (s *setup) finish(ctx context.Context) error {
	if !s.session.LacksTypes(s.types) {
		return s.checkProtocols(nil)
	}
	login := s.session.Login
	lack := fmt.Errorf("the BMC has given user %q the AccountTypes %v instead of %v: add the missing types in the BMC, and repeat the command", login.User, s.session.Types(), s.types)
	return errors.Join(lack, s.store(ctx, login))
}

// needsTemporary reports whether another user needs a temporary password before the fixed one. XClarity demands a change of each
// password that another user has set, and then refuses this password.
func (s *setup) needsTemporary(ctx context.Context, want bmc.Login) bool {
	if s.isDerived() || !s.session.Uses(bmc.Redfish) {
		return false
	}
	if !s.session.Had(want.User) {
		return true
	}
	// A temporary password would put a fixed password that the user has already into the history.
	other, err := bmc.OpenAccounts(ctx, s.target.With(want))
	if err == nil {
		other.Close()
	}
	return errors.Is(err, bmc.ErrLogin)
}

// giveUp returns the error for a declined password. A user with a demand cannot control the power, and so gets a password of Luna.
func (s *setup) giveUp(ctx context.Context, declined error, isFixed bool) error {
	user := s.session.Login.User
	if isFixed && s.session.MustChange() {
		err := s.change(ctx, s.forced(user), s.changes.Rotation)
		if err == nil {
			err = s.store(ctx, bmc.Login{})
		}
		if err != nil {
			return errors.Join(declined, err)
		}
	}
	return fmt.Errorf("%w. The login of user %q stays in use: check the rules of the BMC for passwords, and its free accounts", declined, user)
}

// change stores a login, sends the login to the BMC, and proves the login with a new session. After [bmc.ErrDeclined], the
// new session has the old login.
func (s *setup) change(ctx context.Context, want bmc.Login, rotation int) error {
	old, oldRotation := s.session, s.changes.Rotation
	s.changes.Rotation = rotation
	s.protocols = append(s.protocols, protocolsOf(old)...)
	if err := s.store(ctx, want); err != nil {
		return err
	}
	sameUser, existed := want.User == old.Login.User, old.Had(want.User)
	limited, cancel := context.WithTimeout(ctx, changeTimeout)
	failed := old.Set(limited, bmc.Account{Login: want, ID: s.settings.UserID}, s.types)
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
		if s.session.MustChange() || s.session.LacksTypes(s.types) { // both can block IPMI until the next change
			return nil
		}
		return s.checkProtocols(failed)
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

// checkProtocols returns an error if the session lacks a protocol of an earlier login.
func (s *setup) checkProtocols(cause error) error {
	user := s.session.Login.User
	reason := "check the privileges of the user in the BMC"
	if cause != nil {
		reason = cause.Error()
	}
	for _, p := range s.protocols {
		if !s.session.Uses(p) {
			return fmt.Errorf("the new login of user %q does not work over %s: %s", user, p, reason)
		}
	}
	return nil
}

func protocolsOf(session *bmc.Accounts) []bmc.Protocol {
	return slices.DeleteFunc([]bmc.Protocol{bmc.IPMI, bmc.Redfish}, func(p bmc.Protocol) bool { return !session.Uses(p) })
}
