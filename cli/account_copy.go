package cli

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/local"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/plan/authkeys"
)

// copyRequest has the options of a copy.
type copyRequest struct {
	given   map[string]any // fields that have priority
	onlyNew bool           // an existing account is an error
	all     bool           // the ordinary users are added
	except  []string
}

// names returns the accounts to copy.
func (r copyRequest) names(ctx context.Context, s *session, present map[string]api.Account) (names []string, err error) {
	switch {
	case r.all && s.name != "":
		return nil, usagef("argument --all: not allowed with NAME")
	case s.name != "":
		names, err = inventory.ExpandNames("account", s.name)
	case r.all:
		names, err = local.Ordinary(ctx, "/etc/login.defs")
		fallthrough
	default:
		names = slices.AppendSeq(names, maps.Keys(present))
		slices.Sort(names)
	}
	if err != nil {
		return nil, err
	}
	for _, name := range r.except {
		if !slices.Contains(names, name) {
			s.warn("--except %s has no effect: the command would not copy such an account", name)
		}
	}
	names = slices.DeleteFunc(names, func(name string) bool { return slices.Contains(r.except, name) })
	return slices.Compact(names), nil
}

// copyAccounts adds or updates the accounts of the command from this machine.
func copyAccounts(ctx context.Context, s *session, r copyRequest) error {
	present, err := s.Accounts(ctx)
	if err != nil {
		return err
	}
	c := accountCopy{session: s, sshd: local.ReadSSHD("/etc/ssh"), avoided: map[string]bool{}, present: map[string]api.Account{}, fields: map[string]map[string]any{}}
	for _, a := range present {
		c.present[a.Name] = a
	}
	names, err := r.names(ctx, s, c.present)
	if err != nil {
		return err
	}
	if err := c.read(ctx, names); err != nil {
		return err
	}
	var unknown []string
	for _, name := range names {
		switch _, exists := c.present[name]; {
		case exists && r.onlyNew && name == "root":
			return inventory.Errorf(inventory.KindExists, "account", name, "account 'root' exists: `luna account set root ssh_keys+=@/root/.ssh/id_ed25519.pub` adds a key of this machine")
		case exists && r.onlyNew:
			return inventory.Errorf(inventory.KindExists, "account", name, "account '%s' exists: `luna account update %s` copies existing and new accounts", name, withoutRoot(names))
		case c.copy(name):
			maps.Copy(c.fields[name], r.given)
		case s.name != "":
			return inventory.Errorf(inventory.KindNotFound, "account", name, "this machine has no user and no group '%s': create it here, or give its uid= or gid=", name)
		default:
			unknown = append(unknown, name)
		}
	}
	c.warnAboutMachine(unknown)
	c.warnOfForeignKeys(ctx, c.keepRootKeys(s.name != ""))
	c.warnOfRootWithoutKey()
	_, hasGroup := r.given["group"]
	if hasGroup {
		c.withGroup = nil
	}
	err = c.send(ctx)
	if _, isRefusal := errors.AsType[*inventory.Error](err); isRefusal && r.all {
		s.warn("no account is copied: --except NAME leaves out a user or a group")
	}
	return err
}

// withoutRoot returns the names as a hostlist. An update that names root would remove the keys of the other heads.
func withoutRoot(names []string) string {
	others := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return name == "root" })
	return hostlist.Compress(others)
}

// accountCopy converts users and groups of this machine to the fields of accounts.
type accountCopy struct {
	session *session
	present map[string]api.Account
	users   map[string]local.User
	groups  map[string]local.Group
	primary map[int]local.Group
	logins  map[string]local.Login
	sshd    local.SSHD

	fields    map[string]map[string]any // the result, by name
	withGroup []local.User              // need their primary groups
	avoided   map[string]bool           // names that the heads have refused for a primary group
	noShadow  []string                  // users
}

func (c *accountCopy) read(ctx context.Context, names []string) (err error) {
	if c.users, err = local.Users(ctx, names); err != nil {
		return err
	}
	if c.primary, err = local.PrimaryGroups(ctx, c.users); err != nil {
		return err
	}
	groups := slices.AppendSeq(slices.Clone(names), maps.Keys(c.present))
	for _, g := range c.primary {
		groups = append(groups, g.Name)
	}
	if c.groups, err = local.Groups(ctx, groups); err != nil {
		return err
	}
	c.logins, err = local.Logins(ctx, names)
	return err
}

// warnAboutMachine warns about unknown accounts, missing shadow entries and the access rules of sshd.
func (c *accountCopy) warnAboutMachine(unknown []string) {
	s := c.session
	for _, name := range unknown {
		a := c.present[name]
		isPrimary := a.UID == nil && a.GID != nil && slices.ContainsFunc(c.withGroup, func(u local.User) bool { return u.GID == *a.GID })
		if !isPrimary {
			s.warn("account '%s' stays on the nodes unchanged: this machine has no such user or group. That is normal for an account that was added with uid= or gid=", name)
		}
	}
	if c.noShadow != nil {
		s.warn("the password, the lock and the expiry of %s are not copied, because `getent shadow` does not show them: run the command as root, "+
			"or set expires= for users of a directory service", hostlist.Compress(c.noShadow))
	}
	if c.sshd.Rules != nil && len(c.users) > 0 {
		s.warn("sshd of this machine has %s, which accounts do not carry: give the nodes such rules with `luna file add`", strings.Join(c.sshd.Rules, ", "))
	}
}

// warnOfForeignKeys names the keys that root keeps, except those to which ssh-keygen has given the name of a head.
func (c *accountCopy) warnOfForeignKeys(ctx context.Context, kept []authkeys.Line) {
	if len(kept) == 0 {
		return
	}
	heads, _ := c.session.Heads(ctx) // without them, each key gets its warning
	for _, key := range kept {
		origin, _, _ := strings.Cut(key.Comment, ".")
		if !slices.ContainsFunc(heads, func(h api.Head) bool { return origin == "root@"+h.Name }) {
			c.session.warn("account 'root' keeps the SSH key %s, which this machine does not have: `luna account set root ssh_keys-=@FILE` removes a key", key.Name())
		}
	}
}

// warnOfRootWithoutKey warns if the copy of root admits nobody. Only its keys are copied.
func (c *accountCopy) warnOfRootWithoutKey() {
	root, isCopied := c.fields["root"]
	keys, _ := root["ssh_keys"].(string)
	hasKey := keys != "" || root["ssh_keys+"] != nil || len(c.present["root"].Keys()) > 0
	if isCopied && !hasKey {
		c.session.warn("account 'root' has no SSH key, so it gives you no SSH login on the nodes: " +
			"run ssh-keygen and `luna account update root`, or `luna account set root ssh_keys+=@FILE`")
	}
}

// of returns the fields of an account in the result.
func (c *accountCopy) of(name string) map[string]any {
	if c.fields[name] == nil {
		c.fields[name] = map[string]any{}
	}
	return c.fields[name]
}

// copy copies the user and the group with a name, and reports whether one of them exists. An account that takes an ID
// from the osimage keeps doing so.
func (c *accountCopy) copy(name string) bool {
	u, isUser := c.users[name]
	g, isGroup := c.groups[name]
	if !isUser && !isGroup {
		return false
	}
	old, exists := c.present[name]
	fields, withIDs := c.of(name), name != "root" && (!exists || old.UID != nil || old.GID != nil)
	fields["gid"] = nil
	if isGroup && withIDs {
		fields["gid"] = g.GID
	}
	if !isUser {
		return true
	}
	c.copyKeys(u)
	if withIDs {
		maps.Copy(fields, map[string]any{"uid": u.UID, "fullname": c.fullName(u), "home": u.Home, "shell": u.Shell, "group": nil})
		c.withGroup = append(c.withGroup, u)
	}
	if name != "root" {
		c.copyLogin(name, withIDs)
	}
	return true
}

// fullName returns the full name in UTF-8. Users can set their own names, so a refusal would let one user stop the update of all accounts.
func (c *accountCopy) fullName(u local.User) string {
	valid := strings.ToValidUTF8(u.FullName, "?")
	if valid != u.FullName {
		c.session.warn("the full name of '%s' is read as %q, because it is not UTF-8: `usermod --comment` corrects the name", u.Name, valid)
	}
	return valid
}

// copyKeys copies all keys of a user, or none. An unusable key file gives a warning, and the command continues.
func (c *accountCopy) copyKeys(u local.User) {
	keys, err := u.Keys(c.sshd)
	if err != nil {
		c.session.warn("the SSH keys of '%s' are not copied, and the account keeps its present keys: %v. `luna account set %[1]s ssh_keys=@FILE` sets the keys", u.Name, err)
		return
	}
	for _, part := range keys.LeftOut {
		c.session.warn("account '%s' does not get %s", u.Name, part)
	}
	text := strings.Join(keys.Lines, "\n")
	if keys.Own != nil && u.Name != "root" && text != strings.Join(c.present[u.Name].Keys(), "\n") && !c.logins[u.Name].Expired {
		notices(c.session, []string{fmt.Sprintf("the nodes also admit the own keys of '%s', which this machine does not admit: %q", u.Name, keys.Own)})
	}
	c.of(u.Name)["ssh_keys"] = text
}

// copyLogin copies the expiry of a user. A user of the osimage keeps the password and the shell.
func (c *accountCopy) copyLogin(name string, withPassword bool) {
	login, readable := c.logins[name]
	if !readable {
		if c.present[name].Expires == nil {
			c.noShadow = append(c.noShadow, name)
		}
		return
	}
	fields := c.of(name)
	fields["expires"] = login.Expires
	fields["aging"] = login.Aging
	end := c.present[name].Expires
	hadExpired := end != nil && *end <= time.Now().Format(time.DateOnly)
	if hadExpired && !login.Expired {
		c.session.warn("user '%s' can log in again, because the account has not expired on this machine", name)
	}
	if withPassword && login.Hash == "" && c.present[name].Password != "" {
		c.session.warn("account '%s' loses its password, because the user has no usable one on this machine", name)
	}
	if withPassword {
		fields["password"] = login.Hash
	}
	switch {
	case login.Expired:
		c.session.warn("user '%s' cannot log in on the nodes, because the account or its password has expired on this machine", name)
		fields["ssh_keys"] = nil
		if withPassword {
			maps.Copy(fields, map[string]any{"password": "", "shell": "/sbin/nologin"})
		}
	case login.Locked && fields["ssh_keys"] != "":
		c.session.warn("user '%s' has a locked password, but can log in on the nodes with an SSH key: `usermod --expiredate 1 %[1]s` and another copy end all logins", name)
	case login.Weak:
		c.session.warn("the password of '%s' is not copied, because its hash has an obsolete format: set the password again", name)
	}
}

// keepRootKeys adds the keys of other machines to the copy of root, and returns them. Only a command that names root replaces its
// keys, and never with none.
func (c *accountCopy) keepRootKeys(named bool) []authkeys.Line {
	own, copied := c.fields["root"]["ssh_keys"].(string)
	old := c.present["root"].SSHKeys
	if !copied || old == nil || named && own != "" {
		return nil
	}
	c.fields["root"]["ssh_keys"] = authkeys.With(*old, own)
	kept, _ := authkeys.Compare(*old, own)
	return kept
}
