package cli

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/syntax12"
	"github.com/clustervision/luna/internal/atomicfile"
)

func clusterMakeDNS(a *app) *cobra.Command {
	var export string
	c := &cobra.Command{
		Use:   "makedns",
		Short: "Write the DNS zones as files for BIND",
		Long: `Write the DNS zones as files for BIND: one forward zone for each network, with the
name of the network, the reverse zones, and the include file for named.conf. The
answering head writes the files to the paths in named_zone_dir and named_include_file
of the cluster. With --export, the files are written to DIR on this machine. The
command prints the names of the files.`,
		Example: `  luna cluster makedns
  luna cluster makedns --export /tmp/zones`,
		Args: noArgs,
		RunE: a.do(func(ctx context.Context, s *session) error {
			zones, err := s.Zones(ctx, !s.given("export") && !s.DryRun)
			if err != nil {
				return err
			}
			if s.given("export") {
				return saveExported(s, export, zones, 0o644)
			}
			notices(s, zones.Notices)
			for _, f := range zones.Files {
				fmt.Fprintln(s.stdout(), f.Path)
			}
			return nil
		}),
	}
	c.Flags().StringVar(&export, "export", "", "write the files to this directory on this machine")
	syntax12.Modern(c, "export")
	return c
}

// saveExported writes the files of a head into a local directory and prints their paths.
func saveExported(s *session, dir string, e api.Exported, mode fs.FileMode) error {
	notices(s, e.Notices)
	if dir == "" {
		return usagef("argument --export: a directory is needed")
	}
	if !s.DryRun {
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return fmt.Errorf("make the directory to export to: %w", err)
		}
	}
	for _, f := range e.Files {
		path := filepath.Join(dir, filepath.Base(f.Path))
		if !s.DryRun {
			// A server may read the file at any time.
			if err := atomicfile.Replace(path, []byte(f.Content), mode); err != nil {
				return fmt.Errorf("export %s: %w", path, err)
			}
		}
		fmt.Fprintln(s.stdout(), path)
	}
	return nil
}
