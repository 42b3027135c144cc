package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/view"
)

func accountCommand(a *app) *cobra.Command {
	return objectCommand(a, "account", "Manage users, groups of users and root's SSH keys on the nodes", "  luna account add root,alice",
		accountList(a), accountShow(a), accountAdd(a), accountUpdate(a), newerSet(a, "account", "accounts", "alice shell=/bin/zsh ssh_keys+=@alice.pub"))
}

func accountList(a *app) *cobra.Command {
	return listCommand(a, "account", "List the accounts", view.AccountHeader,
		func(ctx context.Context, s *session, _ bool) ([]api.Account, error) { return s.Accounts(ctx) }, view.AccountRow, nil)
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
	}, func(a api.Account) *string { return a.Comment }, settingsOf[api.Account]("account"), view.AccountTable)
}

func accountAdd(a *app) *cobra.Command {
	ch := &fieldChanges{object: "account", fields: map[string]any{}}
	c := named(&cobra.Command{
		Use:   "add NAME [KEY=VALUE...]",
		Short: "Add users and groups of this machine, or new accounts",
		Long: `Add accounts. Nodes get the accounts at their next boot, or from luna node sync. NAME can
be a hostlist, such as alice,bob.

The command copies the user and the group NAME from this machine. A user comes with the
primary group, the hash of the password, the expiry, and the public keys. For root, only
the keys are copied. A warning names each part that is left out. With uid= or gid=, the
command copies nothing.
` + aboutAssignments("account"),
		Example: `  luna account add root,alice
  luna account add bob uid=2001 ssh_keys=@bob.pub
  luna account add video gid= members=alice,bob`,
	})
	ch.declare(c)
	withAssignments(c, ch, a.do(func(ctx context.Context, s *session) error {
		_, uid := ch.fields["uid"]
		if _, gid := ch.fields["gid"]; uid || gid {
			return s.done(ch.send(ctx, s, s.Add))
		}
		return copyAccounts(ctx, s, copyRequest{given: ch.fields, onlyNew: true})
	}))
	return c
}

func accountUpdate(a *app) *cobra.Command {
	var r copyRequest
	c := &cobra.Command{
		Use:   "update [NAME]",
		Short: "Copy accounts from this machine again, or all its users",
		Long: `Copy accounts from this machine again, for example after a new password or key. NAME can be
a hostlist, and missing accounts are added. Without NAME, the command copies all accounts
that this machine knows. The copy replaces values that were set by hand: --dry-run shows
the changes.

With --all, the command also adds all ordinary users of this machine, with their groups.
It adds neither root nor the users and groups of the system, and it deletes no account.

The command names each SSH key that it removes. The account root also has the keys of
other heads. So root loses keys only if NAME has root, and root has a key on this machine.`,
		Example: "  luna account update alice\n  luna account update --all --except admin",
		RunE:    a.do(func(ctx context.Context, s *session) error { return copyAccounts(ctx, s, r) }),
	}
	c.Flags().BoolVar(&r.all, "all", false, "also add all ordinary users of this machine")
	c.Flags().StringSliceVar(&r.except, "except", nil, "neither add nor change these accounts")
	takesName(c, "NAME as an option", false)
	return c
}
