package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/cli/migrate/luna12"
	"github.com/clustervision/luna/internal/plural"
	"github.com/clustervision/luna/inventory"
)

func clusterImport(a *app) *cobra.Command {
	return &cobra.Command{
		Use:         "import FILE",
		Annotations: arguments(takesFile),
		Short:       "Import a database of Luna 1.2",
		Long: `Import a database of Luna 1.2: a directory or an archive of mongodump (gzipped or
not), or files of mongoexport. The command reads the files on this machine and imports
all objects in one change. If one object is refused, nothing is imported. The command
reports changed and ignored values, one line for each object. The image directories
are not imported: copy them, then build the osimages.

With --dry-run, the command only prints the report and the expected changes.`,
		Example: `  luna cluster import --dry-run /root/dump
  luna cluster import /root/dump`,
		Args: oneArgument("FILE"),
		RunE: a.do(func(ctx context.Context, s *session) error {
			db, err := luna12.Read(s.name)
			if err != nil {
				if errors.Is(err, os.ErrNotExist) {
					return inventory.Errorf(inventory.KindNotFound, "cluster", "general", "'%s' does not exist", s.name)
				}
				return inventory.Errorf(inventory.KindInvalid, "cluster", "general", "%v", err)
			}
			own, err := addressesOfHeads(ctx, s) // not available for imported objects
			if err != nil {
				return err
			}
			d, report := luna12.Convert(db, own...)
			if _, err := fmt.Fprint(s.stdout(), report.String()); err != nil {
				return err
			}
			b, err := json.Marshal(d)
			if err != nil {
				return err
			}
			if err := s.done(s.Apply(ctx, b, "")); err != nil || s.DryRun {
				return err
			}
			s.note("imported %s, %s, %s, %s, %s, %s and %s",
				plural.Count(len(d.Networks), "network", "networks"), plural.Count(len(d.OSImages), "osimage", "osimages"),
				plural.Count(len(d.BMCSetups), "bmcsetup", "bmcsetups"), plural.Count(len(d.Groups), "group", "groups"),
				plural.Count(len(d.Switches), "switch", "switches"), plural.Count(len(d.OtherDevs), "otherdev", "otherdevs"),
				plural.Count(len(d.Nodes), "node", "nodes"))
			return nil
		}),
	}
}
