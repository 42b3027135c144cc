package cli

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/internal/local"
	"github.com/clustervision/luna/cli/internal/view"
	"github.com/clustervision/luna/internal/text/authkeys"
	"github.com/clustervision/luna/inventory"
)

func accountCommand(a *app) *cobra.Command {
	return objectCommand(a, "account", "Manage users, groups of users and root's SSH keys on the nodes", "  luna account add root,alice",
		accountList(a), accountShow(a), accountAdd(a), accountUpdate(a))
}

func accountList(a *app) *cobra.Command {
	return listCommand(a, "account", "List the accounts", view.AccountHeader,
		func(ctx context.Context, s *session, _ bool) ([]api.Account, error) { return s.Accounts(ctx) }, view.AccountRow)
}

func accountShow(a *app) *cobra.Command {
	return showCommand(a, &cobra.Command{
		Use:     "show NAME",
		Short:   "Show accounts",
		Long:    "Show accounts. NAME can be a hostlist. With -o json, a single name returns an object, and\na hostlist returns an array.",
		Example: "  luna account show alice",
	}, func(ctx context.Context, s *session) ([]api.Account, error) {
		all, err := s.Accounts(ctx)
		if err != nil {
			return nil, err
		}
		return pick(s, "account", all, func(a api.Account) string { return a.Name })
	}, func(a api.Account) *string { return a.Comment }, view.AccountTable)
}

func accountAdd(a *app) *cobra.Command {
	ch := &fieldChanges{object: "account", fields: map[string]any{}}
	c := named(&cobra.Command{
		Use:   "add NAME [KEY=VALUE...]",
		Short: "Add users and groups of this machine, or new accounts",
		Long: `Add accounts. Nodes get the accounts at their next boot, or from luna node sync. NAME can
be a hostlist, such as alice,bob.

The command copies the user and the group NAME from this machine. A user comes with the
primary group, the hash of the password, and the public keys in ~/.ssh. For root, only the
keys are copied. With uid= or gid=, the command copies nothing.
` + aboutAssignments("account"),
		Example: `  luna account add root,alice
  luna account add bob uid=2001 ssh_keys=@bob.pub
  luna account add video gid= members=alice,bob`,
	})
	withAssignments(c, ch, a.do(func(ctx context.Context, s *session) error {
		_, uid := ch.fields["uid"]
		if _, gid := ch.fields["gid"]; uid || gid {
			return s.done(ch.send(ctx, s, s.Add))
		}
		return copyAccounts(ctx, s, ch.fields, true)
	}))
	return c
}

func accountUpdate(a *app) *cobra.Command {
	c := &cobra.Command{
		Use:   "update [NAME]",
		Short: "Copy accounts from this machine again",
		Long: `Copy accounts from this machine again, for example after a new password or key. NAME can be
a hostlist. Without NAME, the command copies all accounts that this machine knows. The
copy replaces values that were set by hand: --dry-run shows the changes.

The command names each SSH key that it removes. The account root also has the keys of
other heads. So root loses keys only if NAME has root, and root has a key on this machine.`,
		Example: "  luna account update alice",
		RunE:    a.do(func(ctx context.Context, s *session) error { return copyAccounts(ctx, s, nil, false) }),
	}
	takesName(c, "NAME as an option", false)
	return c
}

// copyAccounts adds or updates the accounts of the command from this machine. The given fields have priority.
func copyAccounts(ctx context.Context, s *session, given map[string]any, adds bool) error {
	present, err := s.Accounts(ctx)
	if err != nil {
		return err
	}
	c := accountCopy{present: map[string]api.Account{}, fields: map[string]map[string]any{}}
	for _, a := range present {
		c.present[a.Name] = a
	}
	names := slices.Sorted(maps.Keys(c.present))
	if s.name != "" {
		if names, err = inventory.ExpandNames("account", s.name); err != nil {
			return err
		}
	}
	if err := c.read(ctx, names); err != nil {
		return err
	}
	for _, name := range names {
		switch _, exists := c.present[name]; {
		case exists && adds && name == "root":
			return inventory.Errorf(inventory.KindExists, "account", name, "account 'root' exists: `luna account set root ssh_keys+=@/root/.ssh/id_ed25519.pub` adds a key of this machine")
		case exists && adds:
			return inventory.Errorf(inventory.KindExists, "account", name, "account '%s' exists: `luna account update %[1]s` copies it again", name)
		case !exists && !adds:
			return inventory.NotFound("account", name)
		case c.copy(name):
			maps.Copy(c.fields[name], given)
		case s.name != "":
			return inventory.Errorf(inventory.KindNotFound, "account", name, "this machine has no user and no group '%s': create it here, or give its uid= or gid=", name)
		default:
			s.warn("account '%s' stays on the nodes unchanged: this machine has no such user or group. That is normal for an account that was added with uid= or gid=", name)
		}
	}
	c.copyMembers()
	for _, key := range c.keepRootKeys(s.name != "") {
		s.warn("account 'root' keeps the SSH key %s, which this machine does not have: `luna account set root ssh_keys-=@FILE` removes a key", key.Name())
	}
	return applySection(ctx, s, "account", c.fields, inventory.ModeApply)
}

// accountCopy converts users and groups of this machine to the fields of accounts.
type accountCopy struct {
	present map[string]api.Account
	users   map[string]local.User
	groups  map[string]local.Group // by name and by number
	logins  map[string]local.Login
	fields  map[string]map[string]any // the result, by name
}

func (c *accountCopy) read(ctx context.Context, names []string) (err error) {
	if c.users, err = local.Users(ctx, names); err != nil {
		return err
	}
	groups := slices.AppendSeq(slices.Clone(names), maps.Keys(c.present))
	for _, u := range c.users {
		groups = append(groups, strconv.Itoa(u.GID))
	}
	if c.groups, err = local.Groups(ctx, groups); err != nil {
		return err
	}
	c.logins, err = local.Logins(ctx, names)
	return err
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
	if !isUser && (!isGroup || g.Name != name) {
		return false
	}
	old, exists := c.present[name]
	fields, withIDs := c.of(name), name != "root" && (!exists || old.UID != nil || old.GID != nil)
	if fields["gid"] = nil; isGroup && withIDs {
		fields["gid"] = g.GID
	}
	if isUser {
		fields["ssh_keys"] = strings.Join(u.Keys(), "\n")
	}
	if !isUser || !withIDs {
		return true
	}
	fields["uid"], fields["fullname"], fields["home"], fields["shell"], fields["group"] = u.UID, u.FullName, u.Home, u.Shell, nil
	if login, readable := c.logins[name]; login.Expired {
		fields["password"], fields["ssh_keys"], fields["shell"] = "", nil, "/sbin/nologin"
	} else if readable {
		fields["password"] = login.Hash
	}
	switch primary, known := c.groups[strconv.Itoa(u.GID)]; {
	case !known: // a directory service can have users whose group has no name
		fields["gid"] = u.GID
	case primary.Name != name:
		fields["group"] = primary.Name
		if c.present[primary.Name].GID == nil && primary.Name != "root" {
			c.of(primary.Name)["gid"] = primary.GID
		}
	}
	return true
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

// copyMembers copies the memberships between accounts, if the user or the group was copied.
func (c *accountCopy) copyMembers() {
	copied := maps.Clone(c.fields)
	for name, g := range c.groups {
		old := c.present[name]
		if _, explicit := copied[name]["members"]; explicit || old.GID == nil && copied[name]["gid"] == nil { // the members of a group of the osimage are set by hand
			continue
		}
		members := slices.DeleteFunc(slices.Clone(old.Members), func(user string) bool {
			_, isLocal := c.users[user]
			return isLocal && copied[user] != nil && !slices.Contains(g.Members, user)
		})
		for _, user := range g.Members {
			if _, isAccount := c.present[user]; (copied[user] != nil || isAccount && copied[name] != nil) && !slices.Contains(members, user) {
				members = append(members, user)
			}
		}
		if !slices.Equal(members, old.Members) {
			c.of(name)["members"] = members
		}
	}
}
