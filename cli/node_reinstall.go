package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/api"
)

const aboutReinstall = `Install the nodes in NAME again at their next boot. A node with root=disk is installed
once, and then boots from its disk until this command. The command restarts no node.
The installation erases the declared file systems without keep.

The installer stops before its first write if too many disks match, or if a disk has
data that Luna did not write for the node. luna why lists the disks. --wipe lets the
installer continue, but never erases a kept file system of the node. --wipe and
--erase-kept need the role admin, and end with the next finished installation.
`

func nodeReinstall(a *app) *cobra.Command {
	var r api.Reinstall
	c := named(&cobra.Command{
		Use:   "reinstall NAME",
		Short: "Install the declared disks of nodes again at their next boot",
		Long:  aboutReinstall + aboutSelections,
		Example: `  luna node reinstall node[001-040] --dry-run
  luna node reinstall node007 --wipe
  luna node reinstall %compute --cancel`,
		RunE: a.do(func(ctx context.Context, s *session) error {
			if r.Cancel && (r.Wipe || r.EraseKept) {
				return usagef("argument --cancel: not allowed with --wipe or --erase-kept")
			}
			w, err := s.Reinstall(ctx, s.name, r)
			if err == nil && w.Entry == 0 && !s.DryRun {
				s.note("nothing was changed: no node waits for a reinstallation")
			}
			return s.done(w, err)
		}),
	})
	f := c.Flags()
	f.BoolVar(&r.Wipe, "wipe", false, "permit the erasure of foreign data, and a choice among the disks that match")
	f.BoolVar(&r.EraseKept, "erase-kept", false, "also erase the file systems with keep")
	f.BoolVar(&r.Cancel, "cancel", false, "withdraw the command; a node whose installation has begun to write is still installed")
	return c
}
