package cli

import (
	"cmp"
	"context"
	"errors"
	"path"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/terminal"
	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/inventory/hostlist"
)

const aboutReinstall = `Install the nodes in NAME again at their next boot. A node with root=disk is installed
once, and then boots from its disk until this command. The command restarts no node.
The installation erases the file systems of the disk layout, but preserves those with keep.

The installer stops before its first write if too many disks match, or if a disk has
data that Luna did not write for the node. luna why lists the disks. --wipe lets the
installer continue, but never erases a preserved file system. With --erase-others, it also
erases the preserved file systems of other nodes and clusters, as on a used replacement disk.
--erase-kept erases all preserved file systems, also the node's own, and --erase-kept=/cache
erases those with one mount point. --adopt takes over the preserved file systems of a deleted
node or of an earlier cluster.

A reinstall request works once. These options need the role admin, and end if the node gets another
MAC address, group or layout. luna status lists the nodes with a pending wipe.
On a terminal, --wipe and the --erase options ask first if NAME excludes a name that no node has.
`

const aboutAdopt = `Give the nodes in NAME the disks that Luna has installed for a deleted node, for another
node or for an earlier cluster. The next boot does this. The command restarts no node.

The finished installation and the preserved file systems stay. The system gets the host name, the
network settings and the SSH host keys of the node, and then boots from its disks. Without a
finished installation, the node is installed and takes over the preserved file systems.
The request replaces a pending reinstallation. luna node reinstall --cancel cancels it.
`

// erasePreserved is the option --erase-kept: a switch that also takes mount points.
type erasePreserved struct{ *api.Reinstall }

func (erasePreserved) Type() string     { return "bool" }
func (erasePreserved) IsBoolFlag() bool { return true }
func (e erasePreserved) String() string { return cmp.Or(e.Erase, strconv.FormatBool(e.ErasePreserved)) }

func (e erasePreserved) Set(text string) error {
	if all, err := strconv.ParseBool(text); err == nil {
		e.ErasePreserved = all
		return nil
	}
	for mount := range strings.SplitSeq(text, ",") {
		if !path.IsAbs(mount) {
			return errors.New("name mount points, such as --erase-kept=/cache,/data")
		}
		e.Erase = strings.TrimPrefix(e.Erase+","+path.Clean(mount), ",")
	}
	return nil
}

func nodeAdopt(a *app) *cobra.Command {
	return named(&cobra.Command{
		Use:         "adopt NAME",
		Short:       "Keep the installation and the data that the disks of nodes already have",
		Long:        aboutAdopt,
		Annotations: selectingNodes(),
		Example:     "  luna node adopt node007",
		RunE: a.do(func(ctx context.Context, s *session) error {
			return s.done(s.AdoptDisks(ctx, s.name))
		}),
	})
}

func nodeReinstall(a *app) *cobra.Command {
	var r api.Reinstall
	var yes bool
	c := named(&cobra.Command{
		Use:         "reinstall NAME",
		Short:       "Install the disks of nodes again at their next boot",
		Long:        aboutReinstall,
		Annotations: selectingNodes(),
		Example: `  luna node reinstall node[001-040] --dry-run
  luna node reinstall node007 --wipe
  luna node reinstall node007 --wipe --erase-others
  luna node reinstall node007 --erase-kept=/cache
  luna node reinstall %compute --cancel`,
		RunE: a.do(func(ctx context.Context, s *session) error {
			if r.Cancel && r != (api.Reinstall{Cancel: true}) {
				return usagef("argument --cancel: not allowed with --wipe, --erase-others, --erase-kept or --adopt")
			}
			erases := r.Wipe || r.EraseOthers || r.ErasePreserved || r.Erase != ""
			mayAsk := !yes && !s.DryRun && terminal.Is(s.cmd.InOrStdin())
			if erases && mayAsk {
				if err := confirmExclusions(ctx, s); err != nil {
					return err
				}
			}
			w, err := s.Reinstall(ctx, s.name, r)
			if err == nil && w.Entry == 0 && !s.DryRun {
				s.note("nothing was changed: no node waits for a reinstallation")
			}
			return s.done(w, err)
		}),
	})
	f := c.Flags()
	f.BoolVar(&r.Wipe, "wipe", false, "permit wiping foreign data, and a choice among the disks that match")
	f.BoolVar(&r.EraseOthers, "erase-others", false, "with --wipe: also erase the preserved file systems of other nodes; the node's own stay")
	f.VarPF(erasePreserved{&r}, "erase-kept", "", "also erase the node's own file systems with keep; --erase-kept=/a,/b erases only these").NoOptDefVal = "true"
	f.BoolVar(&r.Adopt, "adopt", false, "treat the disks of a deleted node or of an earlier cluster as the node's own")
	f.BoolVar(&r.Cancel, "cancel", false, "cancel the request; a node whose installation has begun to write is still installed")
	f.BoolVarP(&yes, "yes", "y", false, "do not ask if NAME excludes a name that no node has")
	return c
}

// confirmExclusions asks whether to continue if the head warns about an excluded name. After a typo, the selection still has the
// node that was to be spared.
func confirmExclusions(ctx context.Context, s *session) error {
	nodes, err := s.NodesNamed(ctx, s.name)
	if err != nil || !s.transport().warnings.hasCode(hostlist.UnknownExclusion) {
		return err
	}
	names := lists.Map(nodes, func(n api.Node) string { return n.Name })
	return confirm(ctx, s, "Reinstall "+hostlist.Compress(names)+" anyway?")
}
