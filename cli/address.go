package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/view"
)

func addressCommand(a *app) *cobra.Command {
	return noun("address", "List and release old addresses that machines may still use", "  luna address list", addressList(a), addressRelease(a))
}

func addressList(a *app) *cobra.Command {
	var out output
	c := &cobra.Command{
		Use:   "list",
		Short: "List the old addresses that stay reserved",
		Long: `List the old addresses that stay reserved. A running node, an installed disk, a BMC and
a removed head keep their address when the inventory changes. Nothing else gets such an
address until the machine is seen with its new one, or until luna address release.`,
		Example: "  luna address list",
		Args:    noArgs,
		RunE: a.do(func(ctx context.Context, s *session) error {
			all, err := s.ReservedAddresses(ctx)
			if err != nil {
				return err
			}
			return out.print(s.stdout(), nonNil(all), func() *view.Table {
				t := &view.Table{Header: []string{"Address", "Used by", "Remedy"}}
				for _, r := range all {
					t.Add(r.Address, r.User, r.Remedy)
				}
				return t
			})
		}),
	}
	out.list(c)
	return c
}

func addressRelease(a *app) *cobra.Command {
	var unplugged bool
	c := &cobra.Command{
		Use:         "release ADDRESS|NAME...",
		Annotations: arguments("address"),
		Short:       "Release old addresses that no machine uses any more",
		Long: `Release old addresses that no machine uses any more, so that other objects can get them.
NAME stands for all reserved addresses of nodes or heads, which may be deleted, and can be
a hostlist. Luna does not check the machines, and luna undo cannot revert a release.

While a head is down, the new machine of a node gets no address, because that head could
still give it to the earlier machine. --unplugged ends this wait, and no reservation.`,
		Example: `  luna address release 10.30.0.3
  luna address release node[001-040]
  luna address release --unplugged node005`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) == 0 {
				return usagef("the following arguments are required: ADDRESS|NAME")
			}
			return nil
		},
		RunE: a.do(func(ctx context.Context, s *session) error {
			w, err := s.ReleaseAddresses(ctx, api.Release{Addresses: s.cmd.Flags().Args(), Unplugged: unplugged})
			s.notice(w)
			return err
		}),
	}
	c.Flags().BoolVar(&unplugged, "unplugged", false, "confirm that the earlier machines of these nodes or addresses are unplugged")
	return c
}
