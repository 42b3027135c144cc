package cli

import (
	"context"
	"net/netip"
	"slices"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/cli/input"
	"github.com/clustervision/luna/cli/migrate"
	"github.com/clustervision/luna/cli/syntax12"
	"github.com/clustervision/luna/internal/plural"
	"github.com/clustervision/luna/inventory"
)

func importCommand(a *app) *cobra.Command {
	var out output
	var options input.TableOptions
	var yes bool
	c := &cobra.Command{
		Use:         "import FILE",
		Annotations: arguments(takesFile),
		Short:       "Add and change nodes from a table, or from Warewulf or xCAT",
		Long: `Add and change nodes from a table as one change. If one row is refused, nothing is
changed. FILE is an xlsx workbook, or a text with cells separated by commas, semicolons,
tabs or '|'. FILE can be - for stdin. Title rows, empty rows and lines that begin with #
are ignored. One row contains the titles of the columns, in any order:
  name                            name of the node; a missing node is added
  group, mac, switch, port, ...   fields of luna node set
  tags                            all tags, separated by blanks or commas
  rack                            R3 gives the tag rackR3 for the relay
  vars.NAME                       a variable for templates
  ip, or BOOTIF                   address of the boot interface
  bmc, bmcip                      address of the BMC
  bmc_user, bmc_password          factory login, for luna node bmc --setup
  any INTERFACE                   address of the interface with this name
Usual titles such as Hostname, MAC Address, BMC MAC and IPMI IP work too. Of LAN1 MAC and
LAN2 MAC, the first is the mac. Other columns are skipped, and a message names them.

A cell can contain an IPv4 and an IPv6 address, separated by a blank. If a cell is
empty, an existing node keeps its value, and a new node gets the next free address.

FILE can also be the nodes.conf of Warewulf 4, the output of wwctl node export, or the
output of lsdef -z of xCAT. The command then also adds networks, groups, bmcsetups, empty
osimages, DNS forwarders, and files for mounts and the time zone. It also reads a
warewulf.conf in the directory of FILE. It shows the changes and what it cannot carry
over, and asks for confirmation on a terminal.`,
		Example: `  luna import nodes.csv -g compute
  luna import delivery.xlsx -g compute --column 'LAN2 MAC=mac' --dry-run
  luna import /etc/warewulf/nodes.conf --dry-run`,
		Args: oneArgument("FILE"),
		RunE: a.do(func(ctx context.Context, s *session) error {
			content, name, err := input.ReadFile(s.name, s.cmd.InOrStdin(), input.MaxDocument)
			if err != nil {
				return err
			}
			if migrate.Recognize(content) != "" {
				return importPeer(ctx, s, &applying{out: out, file: s.name, yes: yes}, name, content, options.Group)
			}
			if err := addInterfaces(ctx, s, &options); err != nil {
				return err
			}
			options.Tags = func() (map[string][]string, error) { return tagsOfNodes(ctx, s) }
			d, notes, err := input.ReadTable(name, content, options)
			if err != nil {
				return err
			}
			notices(s, notes)
			w, err := clientFor(s, d).Apply(ctx, d.JSON, inventory.ModeApply)
			switch {
			case err != nil:
				return d.Explain(err)
			case s.DryRun:
				s.notice(w)
				return s.showChanges(out.format, w.Changes)
			case !out.isTable():
				return out.print(s.stdout(), w, nil)
			case w.Entry == 0:
				s.note("nothing was changed: %s already as the table says", plural.Count(len(d.Lines), "node", "nodes"))
			default:
				s.note("imported %s", plural.Count(len(d.Lines), "node", "nodes"))
			}
			return nil
		}),
	}
	out.list(c)
	c.Flags().StringVarP(&options.Group, "group", "g", "", "group of the nodes that have no group in the file; Warewulf and xCAT: nodes without an image get its osimage")
	c.Flags().BoolVarP(&yes, "yes", "y", false, "import from Warewulf or xCAT without confirmation")
	c.Flags().StringArrayVar(&options.Columns, "column", nil, "read the column TITLE as FIELD: TITLE=FIELD. TITLE= skips the column. TITLE can be a letter, such as C; repeatable")
	c.Flags().StringVar(&options.Sheet, "sheet", "", "sheet of the workbook, if several sheets have nodes")
	syntax12.Modern(c, "column", "sheet", "yes")
	return c
}

// addInterfaces adds the interfaces of all groups and their networks to the options.
func addInterfaces(ctx context.Context, s *session, o *input.TableOptions) error {
	groups, err := s.Groups(ctx, false)
	o.Networks = map[string][]netip.Prefix{}
	for _, g := range groups {
		for name, i := range g.Interfaces {
			o.Interfaces = append(o.Interfaces, name)
			for _, text := range []string{i.Prefix4, i.Prefix6} {
				if p, err := netip.ParsePrefix(text); err == nil && !slices.Contains(o.Networks[name], p) {
					o.Networks[name] = append(o.Networks[name], p)
				}
			}
		}
	}
	return err
}

func tagsOfNodes(ctx context.Context, s *session) (map[string][]string, error) {
	all, err := s.Export(ctx, false)
	tags := map[string][]string{}
	for name, p := range all.Nodes {
		tags[name] = p.Value.Tags
	}
	return tags, err
}
