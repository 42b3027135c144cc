package bmc

import (
	"context"
	"errors"
	"fmt"
	"slices"
)

// This file disables a user, and proves that the user cannot log in.

// Disable disables the account of another user in each protocol, and reads the account back. It then tries to log in with the
// passwords that the user may have, the most probable one first. Redfish gets only the first password, because it counts failed
// logins. A user that no protocol knows is an error.
func (a *Accounts) Disable(ctx context.Context, user string, passwords ...string) error {
	if user == a.Login.User || user == "" {
		return fmt.Errorf("the session of user %q does not disable user %q", a.Login.User, user)
	}
	var inRedfish, inIPMI bool
	var err error
	if a.redfish != nil {
		if inRedfish, err = a.redfish.disable(ctx, user, passwords); err != nil {
			return err
		}
	}
	if a.ipmi != nil {
		if inIPMI, err = a.ipmi.disableUser(ctx, user, passwords); err != nil {
			return err
		}
	}
	if !inRedfish && !inIPMI {
		return fmt.Errorf("the BMC has no user %q: compare the name with the users in the BMC", user)
	}
	return nil
}

// ShowsDisabled reports whether Redfish has listed the user as disabled.
func (a *Accounts) ShowsDisabled(user string) bool {
	return a.Had(user) && a.redfish.named(user).disabled()
}

func stillLogsIn(user string, p Protocol) error {
	return fmt.Errorf("the BMC has accepted the change, but user %q can still log in over %s: disable the user in the BMC", user, p)
}

func (r *redfishAccounts) disable(ctx context.Context, user string, passwords []string) (exists bool, _ error) {
	account := r.named(user)
	if account == nil {
		return false, nil
	}
	if !account.disabled() {
		if _, err := r.change(ctx, account, map[string]any{"Enabled": false}, (*resource).disabled); err != nil {
			return true, err
		}
	}
	if len(passwords) == 0 {
		return true, nil
	}
	return true, proveRefusal(ctx, r.target.With(Login{user, passwords[0]}))
}

// proveRefusal returns nil if Redfish refuses the login of the target. The guard does not learn of the refusal, which would keep
// the login from a BMC that is reset later.
func proveRefusal(ctx context.Context, t Target) error {
	r := newRedfish(t, manageAccounts)
	defer r.close()
	if err := r.find(ctx); err != nil {
		return err
	}
	if err := t.Redfish.Guard.Trust(r.certificate()); err != nil {
		return err
	}
	err := r.authenticate(ctx, Login{t.User, t.Password})
	switch {
	case err == nil:
		return stillLogsIn(t.User, Redfish)
	case errors.Is(err, ErrLogin):
		return nil
	}
	return err
}

// The states of a user in Get User Access (§22.27). Older BMCs report neither.
const userEnabled, userDisabled = 1, 2

func (s *session) disableUser(ctx context.Context, name string, passwords []string) (exists bool, _ error) {
	id, exists, err := s.findUser(ctx, name, 0)
	if err != nil {
		return false, err
	}
	if !exists {
		if !slices.ContainsFunc(passwords, func(password string) bool { return s.tryLogin(ctx, Login{name, password}) == nil }) {
			return false, nil
		}
		id = hiddenUser
	}
	if _, err := s.app(ctx, setUserPassword, padded("", maxUser, id, disableUser)...); err != nil {
		return true, err
	}
	access, err := s.userAccess(ctx, id)
	if err != nil {
		return true, err
	}
	state := access[1] >> 6
	if state == userEnabled {
		return true, fmt.Errorf("%s %w", s.addr(), errDiscarded)
	}
	isProven := state == userDisabled
	for _, password := range passwords {
		err = s.tryLogin(ctx, Login{name, password})
		if err == nil {
			return true, stillLogsIn(name, IPMI)
		}
		isRefused := errors.Is(err, ErrLogin) || errors.Is(err, ErrPrivilege)
		isProven = isProven || isRefused && !errors.As(err, new(wrongPassword)) // an enabled user refuses a wrong password too
	}
	if !isProven {
		return true, fmt.Errorf("%s does not report the state of user %q, and no login proves it: check the password of the user, or look in the BMC", s.addr(), name)
	}
	return true, nil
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
