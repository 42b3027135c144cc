package bmc

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

// manageAccounts is the operation of an [Accounts].
const manageAccounts Op = "setup"

// secondProtocolWait is the time in which a BMC that answers IPMI must also answer Redfish.
const secondProtocolWait = 10 * time.Second

// ErrDeclined is a change of an account that the BMC has refused, for example because of its rules for passwords.
var ErrDeclined = errors.New("the BMC declines the new login")

// Account is an administrator of a BMC.
type Account struct {
	Login
	// ID is the number for a new user. If another user has the number, the new user gets a free number.
	ID int
}

// Accounts is a session that changes the accounts of a BMC. The session uses both protocols if possible, because some
// BMCs keep separate privileges for each protocol.
type Accounts struct {
	// Login is the login that the BMC has accepted.
	Login Login

	ipmi    *session
	redfish *redfishAccounts
}

// OpenAccounts logs in as an administrator. The caller must close the session.
func OpenAccounts(ctx context.Context, t Target) (*Accounts, error) {
	c, err := open(ctx, t, manageAccounts)
	if err != nil {
		return nil, err
	}
	a := &Accounts{Login: t.logins()[c.login]}
	switch first := c.controller.(type) {
	case *redfish:
		a.redfish = &redfishAccounts{redfish: first, user: a.Login.User}
		err = a.redfish.read(ctx)
	case *session:
		a.ipmi = first
		err = a.addRedfish(ctx, t.With(a.Login))
	}
	if err != nil {
		a.Close()
		return nil, err
	}
	return a, nil
}

// addRedfish adds a second session, unless the BMC lacks Redfish, or refuses Redfish to the user.
func (a *Accounts) addRedfish(ctx context.Context, t Target) error {
	if t.Redfish == nil {
		return nil
	}
	r := &redfishAccounts{redfish: newRedfish(t, manageAccounts), user: t.User}
	search, cancel := context.WithTimeout(ctx, secondProtocolWait)
	defer cancel()
	if r.find(search) != nil {
		r.close()
		return nil
	}
	err := r.login(ctx)
	if err == nil {
		err = r.read(ctx)
	}
	if errors.Is(err, ErrLogin) || errors.Is(err, ErrPrivilege) || errors.Is(err, errNoAccounts) {
		r.close()
		return nil
	}
	a.redfish = r
	return err
}

// Uses reports whether the login works with a protocol.
func (a *Accounts) Uses(p Protocol) bool {
	return p == IPMI && a.ipmi != nil || p == Redfish && a.redfish != nil
}

// MustChange reports whether the BMC demands a new password for the user of the session before any other work.
func (a *Accounts) MustChange() bool { return a.redfish != nil && a.redfish.demand != nil }

// Had reports whether Redfish has listed the user, and the user is not that of the session.
func (a *Accounts) Had(user string) bool {
	return a.redfish != nil && user != a.Login.User && a.redfish.named(user) != nil
}

// Set creates or changes the account with the name, makes the account an administrator, and adds [Accounts.Types]. Only a
// new login proves the change. After any error, the BMC can have the old or the new password: a BMC can decline the repetition of a
// request whose answer was lost.
func (a *Accounts) Set(ctx context.Context, want Account, types []string) error {
	if a.redfish == nil {
		return a.ipmi.setAccount(ctx, want)
	}
	err := a.redfish.set(ctx, want, types)
	if a.ipmi == nil || err != nil {
		return err
	}
	if failed := a.ipmi.setAccount(ctx, want); failed != nil {
		return fmt.Errorf("set the user for IPMI: %v", failed) //nolint:errorlint // no ErrDeclined: Redfish has the login
	}
	return nil
}

// LacksTypes reports whether the account of the session lacks one of the types, and so a protocol or the console.
func (a *Accounts) LacksTypes(types []string) bool {
	own := a.Types()
	isMissing := func(t string) bool { return slices.Contains(neededTypes, t) && !slices.Contains(own, t) }
	return len(own) > 0 && slices.ContainsFunc(types, isMissing)
}

// Types returns the AccountTypes of Redfish that the account of the session has, and that another account can get.
func (a *Accounts) Types() []string { return a.TypesOf(a.Login.User) }

// TypesOf is [Accounts.Types] for any user that Redfish has listed.
func (a *Accounts) TypesOf(user string) []string {
	if a.redfish == nil || user == "" { // free accounts have no name
		return nil
	}
	account := a.redfish.named(user)
	if account == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(account.AccountTypes), func(t string) bool { return !slices.Contains(copiedTypes, t) })
}

// Close ends the session. Further calls do nothing.
func (a *Accounts) Close() {
	if a.ipmi != nil {
		a.ipmi.close()
	}
	if a.redfish != nil {
		a.redfish.close()
	}
}
