package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/view"
)

func netbootCommand(a *app) *cobra.Command {
	return objectCommand(a, "netboot", "Manage other programs that nodes can boot: memtest, vendors' tools, installers", "  luna netboot list",
		netbootList(a), netbootShow(a), netbootAdd(a), newerSet(a, "netboot", "netboot entries", "memtest kernopts=console=ttyS1,115200"))
}

func netbootList(a *app) *cobra.Command {
	return listCommand(a, "netboot", "List the netboot entries", view.NetbootHeader,
		func(ctx context.Context, s *session, _ bool) ([]api.Netboot, error) { return s.Netboots(ctx) }, view.NetbootRow, nil)
}

func netbootShow(a *app) *cobra.Command {
	return showCommand(a, &cobra.Command{
		Use:     "show NAME",
		Short:   "Show netboot entries",
		Long:    "Show netboot entries. NAME can be a hostlist. With -o json, a single name returns an object,\nand a hostlist returns an array.",
		Example: "  luna netboot show memtest",
	}, namedNetboots, func(e api.Netboot) *string { return e.Comment }, view.NetbootTable, view.NetbootTable)
}

// namedNetboots returns the entries in the hostlist of the command.
func namedNetboots(ctx context.Context, s *session) ([]api.Netboot, error) {
	all, err := s.Netboots(ctx)
	if err != nil {
		return nil, err
	}
	return pick(s, "netboot", all, func(e api.Netboot) string { return e.Name })
}

func netbootAdd(a *app) *cobra.Command {
	ch := &fieldChanges{object: "netboot", fields: map[string]any{}}
	c := named(&cobra.Command{
		Use:   "add NAME KEY=VALUE...",
		Short: "Add an EFI program, a kernel or an iPXE script",
		Long: `Add a netboot entry: an EFI program, a kernel with initrds, or an iPXE script with files.
efi, kernel, initrd and files take paths on this machine, and files also takes directories.
The command uploads the files, and waits until enough heads have them. Every machine
in the network can read them, so they must contain no secrets.

luna node netboot selects an entry for one boot. The field netboot of a node or a group
selects it for each boot.
` + aboutAssignments("netboot"),
		Example: `  luna netboot add memtest efi=memtest86+x64.efi kernel=memtest86+x64.bin after=osimage
  luna netboot add debian kernel=linux initrd=initrd.gz kernopts=console=ttyS0 after=disk
  luna netboot add firmware script=@update.ipxe files=./tools`,
	})
	ch.declare(c)
	withAssignments(c, ch, a.do(func(ctx context.Context, s *session) error {
		return s.done(ch.send(ctx, s, s.Add))
	}))
	return c
}
