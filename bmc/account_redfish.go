package bmc

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/stmcginnis/gofish/schemas"
)

const (
	administrator    = "Administrator"
	standardAccounts = schemas.DefaultServiceRoot + "AccountService/Accounts"
)

var (
	// neededTypes are the AccountTypes for IPMI and for consoles over SSH.
	neededTypes = []string{"IPMI", "ManagerConsole", "HostConsole"}
	// copiedTypes lacks SNMP and OEM, which need further properties. OpenBMC accepts Redfish only together with WebUI.
	copiedTypes = append([]string{"Redfish", "WebUI", "KVMIP", "VirtualMedia"}, neededTypes...)
)

var errNoAccounts = errors.New("has no accounts in Redfish")

// accountProperties are the properties of accounts, and the links that lead to the accounts.
type accountProperties struct {
	AccountService, Accounts       schemas.Link
	UserName                       string
	Role                           string `json:"RoleId"`
	Enabled                        *bool
	AccountTypes                   []string
	Locked, PasswordChangeRequired bool
}

func (p accountProperties) disabled() bool { return p.Enabled != nil && !*p.Enabled }

// demand is the message PasswordChangeRequired. The user can only read the own account, and change the password.
type demand struct {
	account string // the link; "" if the message has none
}

// demandIn returns the demand in the body of an answer, or nil. A new session and the errors of OpenBMC have their
// messages at the top level.
func demandIn(content []byte) *demand {
	type messages struct {
		Code  string
		Infos []schemas.ErrExtendedInfo `json:"@Message.ExtendedInfo"`
	}
	var body struct {
		messages
		Error messages
	}
	_ = json.Unmarshal(content, &body) // any other body has no demand
	for _, m := range slices.Concat(body.Infos, body.Error.Infos, []schemas.ErrExtendedInfo{{MessageID: body.Error.Code}}) {
		if strings.HasSuffix(m.MessageID, ".PasswordChangeRequired") {
			return &demand{account: cmp.Or(m.MessageArgs...)}
		}
	}
	return nil
}

// redfishAccounts changes the accounts of a Redfish service.
type redfishAccounts struct {
	*redfish
	user       string // of the session
	collection string
	all        []*resource
}

// read reads the accounts, and checks the role of the user. With a demand, the list has only the own account.
func (r *redfishAccounts) read(ctx context.Context) error {
	err := r.list(ctx)
	own := r.named(r.user)
	switch {
	case own != nil && own.PasswordChangeRequired:
		r.demand = &demand{account: own.link}
	case own != nil && slices.Contains([]string{"Operator", "ReadOnly"}, own.Role):
		return fmt.Errorf("%w: user %q of %s has the role %s, and the setup needs an administrator", ErrPrivilege, r.user, r.addr, own.Role)
	case own == nil && r.demand != nil:
		return r.readOwn(ctx)
	}
	return err
}

func (r *redfishAccounts) list(ctx context.Context) error {
	if r.root.Systems == "" { // the service root has needed the login
		if err := r.readRoot(ctx); err != nil {
			return err
		}
	}
	if r.root.AccountService == "" {
		return fmt.Errorf("%s %w: start the node, which then sets the account", r.addr, errNoAccounts)
	}
	service, err := r.get(ctx, r.root.AccountService.String())
	if err != nil {
		return err
	}
	r.collection = cmp.Or(service.Accounts.String(), standardAccounts)
	r.all, err = r.members(ctx, r.collection)
	return err
}

// readOwn finds the account of the user without the list. If the demand has no link, the usual links are tried.
func (r *redfishAccounts) readOwn(ctx context.Context) error {
	named := ""
	if at, err := url.Parse(r.demand.account); err == nil && strings.HasPrefix(at.Path, "/") {
		named = at.EscapedPath()
	}
	for _, link := range []string{named, standardAccounts + "/" + url.PathEscape(r.user), standardAccounts + "/1", standardAccounts + "/2"} {
		own, err := r.get(ctx, link)
		if link == named && errors.Is(err, ErrPrivilege) { // the BMC permits only the change
			own, err = &resource{link: link, UserName: r.user}, nil
		}
		if err == nil && own.UserName == r.user {
			r.all = []*resource{own}
			return nil
		}
	}
	return fmt.Errorf("%s demands a new password for user %q, but does not show the account: change the password in the BMC, and give the password to the node as bmc_password", r.addr, r.user)
}

// named returns the account of a user, or nil.
func (r *redfishAccounts) named(user string) *resource {
	if i := slices.IndexFunc(r.all, func(a *resource) bool { return a.UserName == user }); i >= 0 {
		return r.all[i]
	}
	return nil
}

func (r *redfishAccounts) set(ctx context.Context, want Account, added []string) error {
	r.target = r.target.With(append(r.target.logins(), want.Login)...) // errors then mask the new password
	account := r.named(want.User)
	properties := map[string]any{"Password": want.Password}
	send := func() error {
		if account == nil {
			return r.create(ctx, want, properties)
		}
		return r.patch(ctx, account, properties)
	}
	types := widerTypes(account, added)
	if types != nil {
		properties["AccountTypes"] = types // XClarity adds IPMI only together with a password
	}
	err := send()
	if types != nil && (declined(err) || errors.Is(err, ErrPrivilege)) { // many BMCs choose the types themselves
		delete(properties, "AccountTypes")
		err = send()
	}
	if declined(err) || errors.Is(err, errTaskFailed) {
		return fmt.Errorf("%w: %w", ErrDeclined, err)
	}
	if err != nil || want.User == r.user {
		return err
	}
	return r.activate(ctx, want.User)
}

// widerTypes returns the types of an account together with the wanted types, or nil if the account has them all. The account can be nil.
func widerTypes(account *resource, wanted []string) []string {
	has := []string{"Redfish"} // the default of the schema
	if account != nil && len(account.AccountTypes) > 0 {
		has = account.AccountTypes
	}
	missing := slices.DeleteFunc(slices.Clone(wanted), func(t string) bool { return slices.Contains(has, t) })
	if len(missing) == 0 {
		return nil
	}
	return slices.Concat(has, missing)
}

// create adds an account. Some BMCs have a fixed list, in which the free accounts have no name. The first account of such a
// list is the anonymous user of IPMI.
func (r *redfishAccounts) create(ctx context.Context, want Account, given map[string]any) error {
	properties := map[string]any{"UserName": want.User, "RoleId": administrator, "Enabled": true}
	maps.Copy(properties, given)
	var free *resource
	for _, a := range r.all {
		if a.UserName == "" && a.ID != "1" && (free == nil || a.ID == strconv.Itoa(want.ID)) {
			free = a
		}
	}
	var first error
	if free != nil {
		if first = r.patch(ctx, free, properties); !declined(first) {
			return first
		}
	}
	post := request{method: http.MethodPost, link: r.collection, body: properties}
	_, err := r.do(ctx, post) //nolint:bodyclose // in memory
	if f, ok := errors.AsType[*failure](err); ok && f.says("PropertyUnknown", "PropertyNotWritable", "PropertyNotWritableOrUnknown") {
		delete(properties, "Enabled") // some BMCs need the property, and others do not know the property
		_, err = r.do(ctx, post)      //nolint:bodyclose // in memory
	}
	if declined(err) {
		return cmp.Or(first, err)
	}
	return err
}

// activate corrects the properties that keep an account from working as an administrator.
func (r *redfishAccounts) activate(ctx context.Context, user string) error {
	if err := r.list(ctx); err != nil {
		return err
	}
	account := r.named(user)
	if account == nil {
		return fmt.Errorf("%s %w", r.addr, errDiscarded)
	}
	properties := corrections(account)
	if len(properties) == 0 {
		return nil
	}
	_, err := r.change(ctx, account, properties, func(now *resource) bool { return len(corrections(now)) == 0 })
	return err
}

func corrections(account *resource) map[string]any {
	properties := map[string]any{}
	if account.Role != administrator && account.Role != "" {
		properties["RoleId"] = administrator
	}
	if account.disabled() {
		properties["Enabled"] = true
	}
	if account.Locked {
		properties["Locked"] = false
	}
	return properties
}
