package cli

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/syntax12"
	"github.com/clustervision/luna/cli/view"
	"github.com/clustervision/luna/inventory"
)

func bmcsetupCommand(a *app) *cobra.Command {
	return objectCommand(a, "bmcsetup", "Manage the settings of BMCs", "  luna bmcsetup list",
		bmcsetupList(a), bmcsetupShow(a), bmcsetupAdd(a), bmcsetupSet(a), asChange(bmcsetupSet(a)))
}

func bmcsetupList(a *app) *cobra.Command {
	var secrets bool
	c := listCommand(a, "bmcsetup", "List the bmcsetups with masked passwords", []string{"Name", "User", "Password"},
		func(ctx context.Context, s *session, _ bool) ([]api.BMCSetup, error) {
			return s.BMCSetups(ctx, secrets)
		},
		func(b api.BMCSetup) []any { return []any{b.Name, b.User, view.PasswordCell(b)} }, nil)
	c.Example += " --secrets"
	c.Flags().BoolVar(&secrets, "secrets", false, "print passwords in plain text")
	syntax12.Modern(c, "secrets")
	return c
}

func bmcsetupShow(a *app) *cobra.Command {
	var out output
	var secrets bool
	c := named(&cobra.Command{
		Use:   "show NAME",
		Short: "Show a bmcsetup",
		Long: `Show a bmcsetup. The table contains the password. In JSON and YAML, the password is
masked unless --secrets is given.`,
		Example: "  luna bmcsetup show base",
		RunE: a.do(func(ctx context.Context, s *session) error {
			b, err := s.BMCSetup(ctx, s.name, secrets)
			if !secrets && out.isTable() && !out.comment {
				b, err = unlessDenied(func(secrets bool) (api.BMCSetup, error) { return s.BMCSetup(ctx, s.name, secrets) })
			}
			if err != nil {
				return err
			}
			if out.comment {
				return view.WriteText(s.stdout(), view.Deref(b.Comment))
			}
			return out.print(s.stdout(), b, func() *view.Table { return out.settings(view.BMCSetupSettings(b), view.BMCSetupTable(b)) })
		}),
	})
	out.showObject(c)
	c.Flags().BoolVar(&secrets, "secrets", false, "include the password in JSON and YAML")
	syntax12.Modern(c, "secrets")
	return c
}

func bmcsetupAdd(a *app) *cobra.Command {
	return a.editCommand(&cobra.Command{
		Use:   "add NAME [KEY=VALUE...]",
		Short: "Add a bmcsetup",
		Long: `Add a bmcsetup. Without a password, the BMC of each node gets a different password, so
a stolen password gives access to only one BMC. luna node show NODE --bmc prints the
password of a node.
` + aboutAssignments("bmcsetup"),
		Example: `  luna bmcsetup add base
  luna bmcsetup add fixed user=admin password='a password'`,
	}, "bmcsetup", "", nil)
}

func bmcsetupSet(a *app) *cobra.Command {
	return a.editCommand(&cobra.Command{
		Use:   "set NAME KEY=VALUE...",
		Short: "Change the settings of bmcsetups",
		Long: `Change the settings of bmcsetups. Nodes configure their BMCs with the new settings
during the next installation. Until then, lpower uses the old user and password.
` + aboutAssignments("bmcsetup"),
		Example: `  luna bmcsetup set base password='a password'
  luna bmcsetup set base password=`,
	}, "bmcsetup", "", nil)
}

// unlessDenied reads an object with its secrets. If the user may not read secrets, unlessDenied
// reads the object without them.
func unlessDenied[T any](get func(secrets bool) (T, error)) (T, error) {
	o, err := get(true)
	if errors.Is(err, inventory.ErrDenied) {
		return get(false)
	}
	return o, err
}
