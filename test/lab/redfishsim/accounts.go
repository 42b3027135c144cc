package redfishsim

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
)

// Accounts is the path of the collection of accounts.
const Accounts = Root + "/AccountService/Accounts"

// The ways in which a BMC demands a new password.
const (
	InSession  = "session"   // the new session and all errors have the message, as in DSP0266
	AtTopLevel = "top level" // only errors have the message, without the object "error" (OpenBMC)
	NoSession  = "refusal"   // the BMC refuses the session, and the message has no link
)

// AccountQuirks are the differences between the account services of vendors.
type AccountQuirks struct {
	// Demand is the way in which the BMC demands a new password for the first user. "": no demand.
	Demand string
	// DemandsAgain also demands a change of each password that another user has set (XClarity).
	DemandsAgain bool
	// Slots gives the BMC a fixed list of accounts, of which the first is reserved (iDRAC).
	Slots bool
	// NoEnabled refuses the property Enabled for a new account (iLO).
	NoEnabled bool
	// History refuses the present and the earlier passwords of an account.
	History bool
	// NeedsSymbol refuses a password with only letters and digits.
	NeedsSymbol bool
	// EndsSessions ends the sessions of an account with a new password.
	EndsSessions bool
	// Types are the AccountTypes of the first user, with blanks. A new account has only Redfish, and gets other types only in a PATCH that also
	// has the password (XClarity).
	Types string
	// Discards lists the properties that the BMC accepts for an existing account, but does not store, with blanks.
	Discards string
	// AdmitsDisabled lets a disabled account log in.
	AdmitsDisabled bool
}

type account struct {
	path, user, password, role string
	enabled, mustChange        bool
	history, types             []string
}

func (s *Sim) addAccount() *account {
	a := &account{path: fmt.Sprint(Accounts, "/", len(s.accounts)+1)}
	s.accounts = append(s.accounts, a)
	return a
}

// FactoryReset leaves only the user of the configuration.
func (s *Sim) FactoryReset() {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := &s.config
	s.accounts = nil
	if c.Slots {
		s.addAccount()
	}
	a := s.addAccount()
	*a = account{path: a.path, user: c.User, password: c.Password, role: "Administrator", enabled: true, mustChange: c.Demand != "", history: []string{c.Password}, types: strings.Fields(c.Types)}
	for c.Slots && len(s.accounts) < 4 {
		s.addAccount()
	}
}

// Password returns the password of a user, or "" if the user is missing or disabled.
func (s *Sim) Password(user string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if a := s.named(user); a != nil && a.enabled {
		return a.password
	}
	return ""
}

// Types returns the AccountTypes of a user that exists.
func (s *Sim) Types(user string) []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.named(user).types)
}

// SetTypes changes the AccountTypes of a user that exists, as an administrator does in the web page of the BMC.
func (s *Sim) SetTypes(user string, types ...string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.named(user).types = types
}

// Written returns all passwords that the BMC has stored for any user, also before a reset.
func (s *Sim) Written() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.written)
}

func (s *Sim) named(user any) *account {
	if i := slices.IndexFunc(s.accounts, func(a *account) bool { return a.user != "" && a.user == user }); i >= 0 {
		return s.accounts[i]
	}
	return nil
}

// accepts returns the account of a login, or nil. The failures of all users count together, and a locked BMC stays locked.
func (s *Sim) accepts(user, password any) *account {
	s.state.Passwords++
	a := s.named(user)
	if a == nil || !a.enabled && !s.config.AdmitsDisabled || password != a.password || s.state.Failures >= LockAfter {
		s.state.Failures++
		return nil
	}
	s.state.Failures = 0
	return a
}

func demandFor(a *account) []object {
	return []object{{"MessageId": "Base.1.12.PasswordChangeRequired", "Message": "The password must be changed.", "MessageArgs": []string{a.path}}}
}

func (s *Sim) demand(w http.ResponseWriter, a *account) {
	switch messages := (object{"@Message.ExtendedInfo": demandFor(a)}); s.config.Demand {
	case AtTopLevel:
		reply(w, http.StatusForbidden, messages)
	case NoSession:
		Fail(w, http.StatusForbidden, "Base.1.12.PasswordChangeRequired", "The password must be changed.")
	default:
		reply(w, http.StatusForbidden, object{"error": messages})
	}
}

// serveAccounts answers a request below the account service.
func (s *Sim) serveAccounts(w http.ResponseWriter, method, path string, by *account, body object) {
	var paths []string
	for _, a := range s.accounts {
		paths = append(paths, a.path)
	}
	switch i := slices.Index(paths, path); {
	case method == http.MethodGet && path == Root+"/AccountService":
		reply(w, http.StatusOK, resource(path, "AccountService.v1_10_0", object{"Accounts": link(Accounts), "AccountLockoutThreshold": LockAfter}))
	case method == http.MethodGet && path == Accounts:
		reply(w, http.StatusOK, collection(path, "ManagerAccount", paths...))
	case method == http.MethodPost && path == Accounts && !s.config.Slots:
		s.createAccount(w, by, body)
	case method == http.MethodGet && i >= 0:
		a := s.accounts[i]
		properties := object{"UserName": a.user, "Password": nil, "RoleId": a.role, "Enabled": a.enabled, "Locked": false, "PasswordChangeRequired": a.mustChange}
		if len(a.types) > 0 {
			properties["AccountTypes"] = a.types
		}
		reply(w, http.StatusOK, resource(path, "ManagerAccount.v1_8_0", properties))
	case method == http.MethodPatch && (i > 0 || i == 0 && !s.config.Slots):
		for name := range strings.FieldsSeq(s.config.Discards) {
			delete(body, name)
		}
		if s.changeAccount(w, s.accounts[i], by, body) {
			w.WriteHeader(http.StatusNoContent)
		}
	default:
		Fail(w, http.StatusMethodNotAllowed, "Base.1.12.OperationNotAllowed", "The HTTP method is not allowed on this resource.")
	}
}

func (s *Sim) createAccount(w http.ResponseWriter, by *account, body object) {
	if _, given := body["Enabled"]; given && s.config.NoEnabled {
		Fail(w, http.StatusBadRequest, "Base.1.12.PropertyUnknown", "The property Enabled is unknown.")
		return
	}
	created := account{enabled: true}
	if s.config.Types != "" {
		created.types = []string{"Redfish"}
	}
	delete(body, "AccountTypes")
	if !s.changeAccount(w, &created, by, body) {
		return
	}
	a := s.addAccount()
	created.path = a.path
	*a = created
	w.Header().Set("Location", a.path)
	w.WriteHeader(http.StatusCreated)
}

// changeAccount changes an account, or answers with an error and returns false.
func (s *Sim) changeAccount(w http.ResponseWriter, a, by *account, body object) bool {
	c := &s.config
	if other := s.named(body["UserName"]); other != nil && other != a {
		Fail(w, http.StatusBadRequest, "Base.1.12.ResourceAlreadyExists", "The user exists.")
		return false
	}
	if password, ok := body["Password"].(string); ok {
		if c.History && slices.Contains(a.history, password) || c.NeedsSymbol && !strings.ContainsAny(password, "!@#-") {
			Fail(w, http.StatusBadRequest, "Base.1.12.PropertyValueFormatError", fmt.Sprintf("The value %s for Password is not permitted.", password))
			return false
		}
		a.password, a.history, a.mustChange = password, append(a.history, password), c.DemandsAgain && a != by
		s.written = append(s.written, password)
		if types, ok := body["AccountTypes"].([]any); ok {
			a.types = nil
			for _, t := range types {
				a.types = append(a.types, fmt.Sprint(t))
			}
		}
		for token, session := range s.sessions {
			if c.EndsSessions && session.account == a {
				delete(s.sessions, token)
			}
		}
	}
	if user, ok := body["UserName"].(string); ok {
		a.user = user
	}
	if role, ok := body["RoleId"].(string); ok {
		a.role = role
	}
	if enabled, ok := body["Enabled"].(bool); ok {
		a.enabled = enabled
	}
	return true
}

// ExpireSessions ends all sessions, like their timeout.
func (s *Sim) ExpireSessions() {
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.sessions)
}
