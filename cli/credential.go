package cli

import (
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/view"
	"github.com/clustervision/luna/internal/plural"
	"github.com/clustervision/luna/inventory"
)

func credentialCommand(a *app) *cobra.Command {
	return noun("credential", "Manage the access of people and programs to the API", "  luna credential add alice --role operator > alice.pem",
		credentialAdd(a), credentialList(a), credentialRevoke(a), credentialCA(a))
}

func credentialAdd(a *app) *cobra.Command {
	var r api.CredentialRequest
	c := named(&cobra.Command{
		Use:   "add NAME --role ROLE",
		Short: "Issue a credential, and print it",
		Long: `Print a new credential for NAME, with which luna and other programs reach the heads from
any machine. It contains a private key and is printed only once, so redirect it to a file,
which the command closes to other users. luna looks for such files in ~/.luna. The role defines the rights of the owner:
  reader    read the inventory and the states, except passwords and scripts
  operator  also switch power, and set localboot, service and maintenance
  admin     everything but the tasks of root on a head; includes root on nodes

Only root on a head can issue credentials, and needs none. Earlier credentials of NAME
stay valid.`,
		Example: "  luna credential add alice --role operator > alice.pem\n  luna credential add prometheus role=reader days=90 > luna.pem",
		RunE: a.do(noDryRun(func(ctx context.Context, s *session) error {
			if err := protectOutput(s.stdout()); err != nil {
				s.warn("all users can read the file with the private key: %v", err)
			}
			return issueCredential(ctx, s, s.name, r)
		})),
	})
	declareCredential(c, &r)
	required(c, "role")
	return optionsAsKeys(c, "role", "days")
}

// protectOutput gives a file that the shell has created for all users the mode 0600. A stricter mode is deliberate, and stays.
func protectOutput(w io.Writer) error {
	f, ok := w.(*os.File)
	if !ok {
		return nil
	}
	info, err := f.Stat()
	if err != nil || !info.Mode().IsRegular() || info.Mode()&0o004 == 0 {
		return err
	}
	return f.Chmod(0o600)
}

func declareCredential(c *cobra.Command, r *api.CredentialRequest) {
	c.Flags().Var(choice{&r.Role, inventory.CredentialRoles}, "role", "role of the owner")
	c.Flags().IntVar(&r.Days, "days", 365, "lifetime in days")
}

func issueCredential(ctx context.Context, s *session, name string, r api.CredentialRequest) error {
	if r.Days < 1 {
		return inventory.Errorf(inventory.KindInvalid, "credential", name, "a credential is valid for at least one day, not %d", r.Days)
	}
	credential, err := s.IssueCredential(ctx, name, r)
	if err != nil {
		return err
	}
	defer s.hint("issued the credential '%s' with the role %s for %s", name, r.Role, plural.Count(r.Days, "day", "days"))
	return view.WriteText(s.stdout(), credential)
}

func credentialList(a *app) *cobra.Command {
	out := output{alwaysPlain: true}
	c := &cobra.Command{
		Use:         "list [NAME]",
		Annotations: arguments("credential"),
		Short:       "List the credentials",
		Example:     "  luna credential list",
		Args:        optionalArgument,
		RunE:        a.do(func(ctx context.Context, s *session) error { return listCredentials(ctx, s, &out) }),
	}
	out.list(c, view.FormatNames)
	return c
}

func listCredentials(ctx context.Context, s *session, out *output) error {
	all, err := s.Credentials(ctx)
	if err != nil {
		return err
	}
	if s.name != "" {
		all = slices.DeleteFunc(all, func(c api.Credential) bool { return c.Name != s.name })
	}
	return out.print(s.stdout(), nonNil(all), func() *view.Table { return view.CredentialTable(all) })
}

func credentialRevoke(a *app) *cobra.Command {
	return named(&cobra.Command{
		Use:     "revoke NAME",
		Short:   "Revoke all credentials with a name",
		Long:    "Revoke all credentials with a name at once. Only root on a head can do this, and luna undo\ncannot revert it.",
		Example: "  luna credential revoke alice",
		RunE:    a.do(func(ctx context.Context, s *session) error { return s.done(s.RevokeCredential(ctx, s.name)) }),
	})
}

func credentialCA(a *app) *cobra.Command {
	return &cobra.Command{
		Use:   "ca",
		Short: "Print the CA certificate of the cluster",
		Long: `Print the CA certificate of the cluster in PEM, with which programs verify the heads. It
contains no secret. During luna cluster rotate, the command prints the old and the new one.`,
		Example: "  luna credential ca > luna-ca.pem",
		Args:    noArgs,
		RunE: a.do(func(ctx context.Context, s *session) error {
			if _, err := s.Cluster(ctx); err != nil {
				return err
			}
			certificates, err := s.CA(ctx)
			if errors.Is(err, inventory.ErrNotFound) {
				return refusef("credential", "", "this head is too old for the command: upgrade it, or copy the CA certificate from a credential")
			}
			if err != nil {
				return err
			}
			return view.WriteText(s.stdout(), certificates)
		}),
	}
}

func clusterCredential(a *app) *cobra.Command {
	var out output
	var list, revoke bool
	r := api.CredentialRequest{Role: "admin"}
	c := named(&cobra.Command{
		Use:   "credential [NAME]",
		Short: "Issue, list and revoke credentials",
		Long: `This is the older form of luna credential. Without --list or --revoke, it issues a new
credential for NAME (default admin), and prints it with its private key.`,
		Example: "  luna credential add alice --role operator > alice.pem",
		RunE: a.do(func(ctx context.Context, s *session) error {
			switch {
			case list:
				return listCredentials(ctx, s, &out)
			case revoke && s.name == "":
				return usagef("argument --revoke: the NAME of the credential is needed, `luna credential list` shows them")
			case revoke:
				return s.done(s.RevokeCredential(ctx, s.name))
			case isVerb(s.name), s.name == "ca":
				return usagef("'%s' looks like an action, so no credential was issued: %s", s.name, credentialActions)
			}
			return issueCredential(ctx, s, cmp.Or(s.name, "admin"), r)
		}),
	})
	c.Args = func(cmd *cobra.Command, args []string) error {
		if err := optionalArgument(cmd, args); err != nil {
			return usagef("%v: %s", err, credentialActions)
		}
		return nil
	}
	out.list(c, view.FormatNames)
	declareCredential(c, &r)
	c.Flags().BoolVar(&list, "list", false, "list the credentials")
	c.Flags().BoolVar(&revoke, "revoke", false, "revoke all credentials of the name")
	c.MarkFlagsMutuallyExclusive("list", "revoke", "role")
	c.MarkFlagsMutuallyExclusive("list", "revoke", "days")
	return older(c, "luna credential")
}

//nolint:gosec // G101: a hint
const credentialActions = "use luna credential list, luna credential add NAME --role ROLE, luna credential revoke NAME, or luna credential ca"
