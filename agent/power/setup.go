package power

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/bmc"
	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/inventory"
)

// This file gives one BMC the login of its bmcsetup. DESIGN.md has the rules.

// setup is the setup of one BMC.
type setup struct {
	api.BMCSetupOptions
	inv      *inventory.Inventory // at the start
	node     *inventory.Node      // the owner of the BMC
	settings inventory.BMCSettings
	target   bmc.Target
	guard    *guard

	// The user of the bmcsetup needs the protocols of all earlier sessions, and these types of accounts.
	protocols []bmc.Protocol
	types     []string

	session *bmc.Accounts
	changes inventory.BMCChanges // for the next record
	report  api.BMCSetupReport
}

// newSetup returns the setup of the BMC of a node, without a target and a guard.
func newSetup(inv *inventory.Inventory, n *inventory.Node, o api.BMCSetupOptions) *setup {
	owner := inv.BMCOwner(n)
	b, _ := inv.BMCSetupOf(owner)
	return &setup{BMCSetupOptions: o, inv: inv, node: owner, settings: b.BMCSettings}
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
	s.types = s.neededTypes()
	if user := s.session.Login.User; user != s.settings.User && user != s.inv.FactoryLogin(s.node).User {
		s.report.Former = user
	}
	if err := s.converge(ctx); err != nil {
		return err
	}
	if err := s.store(ctx, bmc.Login{}); err != nil {
		return err
	}
	if s.DisableFactory {
		return s.disable(ctx, s.inv.FactoryLogin(s.node))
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
	if s.changes.Revision > 0 && s.guard.retry {
		return fmt.Errorf("%w. Give a working login as bmc_user and bmc_password of node '%s', or boot the node. After a restore, a newer backup can have the login. Over Redfish, the search continues only after a pause of %.0f minutes", err, s.node.Name, quietTime.Minutes())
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

// neededTypes returns the types of the first session. After an unfinished setup, that session may have the new user, which
// still lacks types of the factory user. After a finished setup, fewer types are the decision of an administrator.
func (s *setup) neededTypes() []string {
	types := s.session.Types()
	if isFinished := s.changes.Next.User == ""; isFinished {
		return types
	}
	factory := s.inv.FactoryLogin(s.node)
	types = lists.AppendNew(types, s.session.TypesOf(factory.User)...)
	return types
}

// disable disables the factory user, unless Luna needs this user.
func (s *setup) disable(ctx context.Context, factory inventory.BMCLogin) error {
	if factory.User == s.settings.User {
		s.report.Kept = factory.User
		return nil
	}
	disable, passwords := s.session.Disable, []string{factory.Password}
	switch {
	case s.changes.Factory.User == factory.User && s.changes.FactoryPassword != "": // this password has worked
		passwords = slices.Compact([]string{s.changes.FactoryPassword, factory.Password})
	case s.changes.Factory == factory:
		disable = s.session.DisableAgain
	}
	isChecked, err := disable(ctx, factory.User, passwords...)
	if err != nil {
		return fmt.Errorf("user %q works, but user %q is not disabled: %w", s.settings.User, factory.User, err)
	}
	if err := s.open(ctx, s.session.Login); err != nil { // also ends the count of failed logins
		return fmt.Errorf("user %q is disabled, but the next login of user %q has failed: %w", factory.User, s.settings.User, err)
	}
	s.report.Disabled, s.report.Unchecked = factory.User, !isChecked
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
