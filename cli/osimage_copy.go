package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/terminal"
	"github.com/clustervision/luna/cli/view"
)

func osimageGrab(a *app) *cobra.Command {
	var r api.GrabRequest
	c := named(&cobra.Command{
		Use:   "grab NAME --host HOST",
		Short: "Copy the files of a running host to the directory of an osimage",
		Long: `Copy the files of a running host to the directory of an osimage on the answering head. The
head uses rsync over ssh, as root. grab_filesystems defines the file systems to copy,
and grab_exclude_list the files to omit. Files that do not exist on the host are
deleted from the image directory. Build the osimage afterwards. --dry-run prints the expected
changes, --verbose the changes.`,
		Example: `  luna osimage grab compute --host node001 --dry-run
  luna osimage grab compute --host node001`,
		RunE: a.do(func(ctx context.Context, s *session) error {
			r.DryRun = r.DryRun || s.DryRun
			head := s.within(0)
			head.DryRun = false // GrabRequest has its own DryRun
			p := view.NewProgress(s.cmd.ErrOrStderr(), "grab "+s.name)
			err := head.Grab(ctx, s.name, r, func(e api.JobEvent) {
				if (r.DryRun || r.Verbose) && e.Message != "" && e.Phase != "warning" {
					fmt.Fprintln(s.stdout(), terminal.Printable(e.Message))
					return
				}
				p.Show(e)
			})
			p.End()
			return err
		}),
	})
	f := c.Flags()
	f.StringVarP(&r.Host, "host", "H", "", "name or address of the host")
	f.BoolVarP(&r.DryRun, "dry_run", "d", false, "change nothing, and print the files to copy and to delete")
	f.BoolVarP(&r.Verbose, "verbose", "v", false, "print the copied and deleted files")
	required(c, "host")
	return c
}

func osimageClone(a *app) *cobra.Command {
	var r api.CloneRequest
	c := named(&cobra.Command{
		Use:   "clone NAME NEW --path PATH",
		Short: "Copy an osimage and its directory",
		Long: `Copy an osimage and its directory on the answering head. The copy has the same settings.
Nodes can boot the copy after luna osimage build.`,
		Example: "  luna osimage clone compute test --path /opt/luna/os/test",
		RunE: a.do(noDryRun(func(ctx context.Context, s *session) (err error) {
			if r.Path, err = a.imageDirPath(r.Path); err != nil {
				return err
			}
			p := view.NewProgress(s.cmd.ErrOrStderr(), "clone "+s.name)
			err = s.within(0).Clone(ctx, s.name, r, p.Show)
			p.End()
			return err
		})),
	})
	f := c.Flags()
	f.StringVarP(&r.To, "to", "t", "", "NEW as an option")
	f.StringVarP(&r.Path, "path", "p", "", "directory of the copy, on the head")
	required(c, "to", "path")
	return optionsAsKeys(secondArgument(c, "to"), "path")
}
