package bmc

import (
	"context"
	"errors"
	"fmt"
	"slices"
)

// This file disables a user, and checks that the user cannot log in.

// Disable disables the account of another user in each protocol, and reads the account back. It also tries to log in with the
// passwords that the user may have, the most probable one first. Redfish gets only the first password, because it counts failed
// logins. A login that still works is an error, and so is a user that no protocol knows.
//
// isChecked reports that each protocol has refused a login for another reason than a wrong password.
func (a *Accounts) Disable(ctx context.Context, user string, passwords ...string) (isChecked bool, err error) {
	return a.disable(ctx, user, passwords, passwords)
}

// DisableAgain is [Accounts.Disable] for a user that has passed the check before. If Redfish still shows the user as
// disabled, only IPMI gets the passwords: a refusal in Redfish would prove nothing, and would count as a failed login.
func (a *Accounts) DisableAgain(ctx context.Context, user string, passwords ...string) (isChecked bool, err error) {
	if a.Had(user) && a.redfish.named(user).disabled() {
		return a.disable(ctx, user, nil, passwords)
	}
	return a.Disable(ctx, user, passwords...)
}

func (a *Accounts) disable(ctx context.Context, user string, forRedfish, forIPMI []string) (isChecked bool, err error) {
	if user == a.Login.User || user == "" {
		return false, fmt.Errorf("the session of user %q does not disable user %q", a.Login.User, user)
	}
	var inRedfish, inIPMI evidence
	if a.redfish != nil {
		if inRedfish, err = a.redfish.disable(ctx, user, forRedfish); err != nil {
			return false, err
		}
	}
	if a.ipmi != nil {
		if inIPMI, err = a.ipmi.disableUser(ctx, user, forIPMI); err != nil {
			return false, err
		}
	}
	if inRedfish == noUser && inIPMI == noUser {
		return false, fmt.Errorf("the BMC has no user %q: compare the name with the users in the BMC", user)
	}
	return inRedfish != shownDisabled && inIPMI != shownDisabled, nil
}

// evidence is what a protocol shows about a user that it should have disabled.
type evidence int

const (
	noUser        evidence = iota
	shownDisabled          // only the BMC says so
	loginRefused
)

func stillLogsIn(user string, p Protocol) error {
	return fmt.Errorf("the BMC has accepted the change, but user %q can still log in over %s: disable the user in the BMC", user, p)
}

// disable causes at most one failed login. Redfish refuses a wrong password and a disabled user alike, so a refusal counts
// only for a password that has worked directly before the change.
func (r *redfishAccounts) disable(ctx context.Context, user string, passwords []string) (evidence, error) {
	account := r.named(user)
	if account == nil {
		return noUser, nil
	}
	var password string
	if len(passwords) > 0 {
		password = passwords[0]
	}
	target := r.target.With(Login{user, password})
	mayWork, hasWorked := password != "", false
	if !account.disabled() {
		if mayWork {
			err := tryRedfishLogin(ctx, target)
			mayWork, hasWorked = !errors.Is(err, ErrLogin), err == nil
		}
		if _, err := r.change(ctx, account, map[string]any{"Enabled": false}, (*resource).disabled); err != nil {
			return 0, err
		}
	}
	if !mayWork {
		return shownDisabled, nil
	}
	switch err := tryRedfishLogin(ctx, target); {
	case err == nil:
		return 0, stillLogsIn(user, Redfish)
	case !errors.Is(err, ErrLogin):
		return 0, err
	case hasWorked:
		return loginRefused, nil
	}
	return shownDisabled, nil
}

// tryRedfishLogin logs in and out. The guard does not learn of a refusal, which would keep the login from a BMC that is reset later.
func tryRedfishLogin(ctx context.Context, t Target) error {
	r := newRedfish(t, manageAccounts)
	defer r.close()
	if err := r.find(ctx); err != nil {
		return err
	}
	if err := t.Redfish.Guard.Trust(r.certificate()); err != nil {
		return err
	}
	return r.authenticate(ctx, Login{t.User, t.Password})
}

// The states of a user in Get User Access (§22.27). Older BMCs report neither.
const userEnabled, userDisabled = 1, 2

func (s *session) disableUser(ctx context.Context, name string, passwords []string) (evidence, error) {
	id, exists, err := s.findUser(ctx, name, 0)
	if err != nil {
		return 0, err
	}
	if !exists {
		if !slices.ContainsFunc(passwords, func(password string) bool { return s.tryLogin(ctx, Login{name, password}) == nil }) {
			return noUser, nil
		}
		id = hiddenUser
	}
	if _, err := s.app(ctx, setUserPassword, padded("", maxUser, id, disableUser)...); err != nil {
		return 0, err
	}
	access, err := s.userAccess(ctx, id)
	if err != nil {
		return 0, err
	}
	state := access[1] >> 6
	if state == userEnabled {
		return 0, fmt.Errorf("%s %w", s.addr(), errDiscarded)
	}
	isProven := false
	for _, password := range passwords {
		err = s.tryLogin(ctx, Login{name, password})
		if err == nil {
			return 0, stillLogsIn(name, IPMI)
		}
		isRefused := errors.Is(err, ErrLogin) || errors.Is(err, ErrPrivilege)
		isProven = isProven || isRefused && !errors.As(err, new(wrongPassword)) // an enabled user refuses a wrong password too
	}
	if isProven {
		return loginRefused, nil
	}
	if state != userDisabled {
		return 0, fmt.Errorf("%s does not report the state of user %q, and no login proves it: check the password of the user, or look in the BMC", s.addr(), name)
	}
	return shownDisabled, nil
}

// tryLogin logs in with the lowest privilege. Some BMCs do not answer for a disabled user.
func (s *session) tryLogin(ctx context.Context, l Login) error {
	ctx, cancel := context.WithTimeout(ctx, secondProtocolWait)
	defer cancel()
	other, _, err := connect(ctx, s.target.With(l), Status)
	if err == nil {
		other.close()
	}
	return err
}
