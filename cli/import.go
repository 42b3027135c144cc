package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/cli/internal/input"
	"github.com/clustervision/luna/cli/internal/view"
	"github.com/clustervision/luna/inventory"
)

func importCommand(a *app) *cobra.Command {
	var out output
	var group string
	c := &cobra.Command{
		Use:   "import FILE.csv",
		Short: "Add and change nodes from a CSV file",
		Long: `Add and change nodes from a CSV file as one change. If one row is refused, nothing is
changed. FILE can be - for stdin. Fields are separated by commas, semicolons or tabs,
and can be quoted with '"'. Blank lines and lines that begin with # are ignored. The
first line contains the names of the columns, in any order:
  name                            name of the node; a missing node is added
  group, mac, switch, port, ...   fields of luna node set
  tags                            all tags of the node, separated by blanks or commas
  ip, or BOOTIF                   address of the boot interface
  bmc, bmcip                      address of the BMC
  any INTERFACE                   address of the interface with this name
A field can contain an IPv4 and an IPv6 address, separated by a blank. If a field is
empty, an existing node keeps its value, and a new node gets the next free address.`,
		Example: `  luna import nodes.csv -g compute
  luna import nodes.csv --dry-run`,
		Args: oneArgument("FILE.csv"),
		RunE: a.do(func(ctx context.Context, s *session) error {
			content, name, err := readFile(s, s.name, input.MaxDocument)
			if err != nil {
				return err
			}
			interfaces, err := interfaceNames(ctx, s.Client, "", "")
			if err != nil {
				return err
			}
			d, err := input.ReadTable(name, content, group, interfaces)
			if err != nil {
				return err
			}
			w, err := clientFor(s, d).Apply(ctx, d.JSON, inventory.ModeApply)
			switch {
			case err != nil:
				return d.Explain(err)
			case s.DryRun:
				return s.showChanges(out.format, w.Changes)
			case !out.isTable():
				return out.print(s.stdout(), w, nil)
			case w.Entry == 0:
				s.note("nothing was changed: %s already as the table says", view.Counted(len(d.Lines), "node", "nodes"))
			default:
				s.note("imported %s", view.Counted(len(d.Lines), "node", "nodes"))
			}
			return nil
		}),
	}
	out.list(c)
	c.Flags().StringVarP(&group, "group", "g", "", "group of the nodes that have no group in the file")
	return c
}
