package cli

import (
	"context"
	"errors"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/internal/syntax12"
	"github.com/clustervision/luna/cli/internal/terminal"
	"github.com/clustervision/luna/cli/internal/view"
	"github.com/clustervision/luna/inventory"
)

func osimageCommand(a *app) *cobra.Command {
	return objectCommand(a, "osimage", "Manage osimages, the operating systems of the nodes", "  luna osimage pack compute",
		osimageList(a), osimageShow(a), osimageAdd(a), osimageChange(a),
		osimagePack(a), osimageTest(a), osimageImport(a), osimageUnpack(a), osimageGrab(a), osimageClone(a), osimageSync(a), osimageRollback(a))
}

func osimageList(a *app) *cobra.Command {
	return listCommand(a, "osimage", "List the osimages", []string{"Name", "Path", "Kernel version"},
		func(ctx context.Context, s *session, _ bool) ([]api.OSImage, error) { return s.OSImages(ctx) },
		func(o api.OSImage) []any { return []any{o.Name, o.Path, o.KernVer} })
}

func osimageShow(a *app) *cobra.Command {
	var out output
	var all bool
	c := named(&cobra.Command{
		Use:   "show NAME",
		Short: "Show an osimage and its packed versions",
		Long: `Show an osimage. On a terminal, or with --all, also show the packed versions, the
newest first. The states of a version are:
  replicating   not enough heads have a copy
  ready         enough heads have a copy
  boots         nodes boot this version, unless they or their group have a pin
  withdrawn     luna osimage rollback has withdrawn the version
The lines below a version name the pins, and the nodes that run the version.
On a terminal, long lists are omitted. Use --all or the option of the list.`,
		Example: `  luna osimage show compute
  luna osimage show compute --all
  luna osimage show compute --kernver`,
		RunE: a.do(func(ctx context.Context, s *session) error {
			o, err := s.OSImage(ctx, s.name)
			if err != nil {
				return err
			}
			if s.given("kernver") {
				return printKernels(ctx, s, o)
			}
			for option, value := range map[string]string{
				"path": o.Path, "kernopts": o.KernOpts, "grab_exclude_list": o.GrabExcludeList,
				"grab_filesystems": o.GrabFilesystems, "comment": view.Deref(o.Comment),
			} {
				if s.given(option) {
					return view.WriteText(s.stdout(), value)
				}
			}
			return out.print(s.stdout(), o, func() *view.Table {
				if !all && terminal.Is(s.stdout()) {
					return view.OSImageSummary(o)
				}
				return view.OSImageTable(o, all)
			})
		}),
	})
	out.show(c)
	f := c.Flags()
	f.BoolVarP(&all, "all", "a", false, "also show the packed versions")
	syntax12.Modern(c, "all")
	f.BoolP("path", "p", false, "print the path of the tree")
	f.BoolP("kernver", "k", false, "print the kernels of the tree on this head; <= marks the packed kernel")
	f.Bool("kernopts", false, "print the kernel options (alias -o without a format)")
	f.BoolP("grab_exclude_list", "e", false, "print the files that grab does not copy")
	f.BoolP("grab_filesystems", "f", false, "print the file systems that grab copies")
	f.BoolP("comment", "C", false, "print the comment")
	c.MarkFlagsMutuallyExclusive("output", "raw", "path", "kernver", "kernopts", "grab_exclude_list", "grab_filesystems", "comment")
	return c
}

// printKernels prints the installed kernels of the tree and the configured kernel, which may be a
// manual build.
func printKernels(ctx context.Context, s *session, o api.OSImage) error {
	kernels, err := s.Kernels(ctx, o.Name)
	if errors.Is(err, inventory.ErrInvalid) { // another head has the tree
		notices(s, []string{err.Error() + ": its kernels are not known here"})
	} else if err != nil {
		return err
	}
	kernels = append(slices.Clone(kernels), o.KernVer)
	slices.Sort(kernels)
	var b strings.Builder
	for _, k := range slices.Compact(kernels) {
		b.WriteString(k)
		if k == o.KernVer {
			b.WriteString(" <=")
		}
		b.WriteString("\n")
	}
	_, err = io.WriteString(s.stdout(), b.String())
	return err
}

func osimageAdd(a *app) *cobra.Command {
	c := a.editCommand(&cobra.Command{
		Use:   "add NAME -p PATH",
		Short: "Add an osimage from a tree on this head",
		Long: `Add an osimage from a tree on the answering head. The tree must contain a kernel.
Scripts and disks also need dracut. Nodes can boot the osimage after luna osimage pack.
` + aboutAssignments("osimage"),
		Example: "  luna osimage add compute -p /opt/luna/os/compute",
	}, "osimage", "", func(_ context.Context, _ *session, ch *fieldChanges) error {
		if _, given := ch.fields["path"]; !given {
			return usagef("the following arguments are required: --path/-p")
		}
		return a.setTreePath(ch)
	})
	required(c, "path")
	return c
}

// setTreePath makes the path of a tree absolute, as explained at treePath.
func (a *app) setTreePath(ch *fieldChanges) (err error) {
	if path, ok := ch.fields["path"].(string); ok {
		ch.fields["path"], err = a.treePath(path)
	}
	return err
}

// treePath returns an absolute path if the head runs on the local machine. The head refuses an
// empty path.
func (a *app) treePath(path string) (string, error) {
	if path == "" || !a.local() {
		return path, nil
	}
	return filepath.Abs(path)
}

func osimageChange(a *app) *cobra.Command {
	c := a.editCommand(&cobra.Command{
		Use:   "change NAME",
		Short: "Change an osimage",
		Long: `Change an osimage. New kernel options are used at the next boot of a node, without a
pack. keep_identity takes effect at the next installation of a node, and all remaining
settings at the next pack. Every kernel version is accepted, because kernels can be
built by hand.`,
		Example: `  luna osimage change compute --kernopts 'console=ttyS0,115200 console=tty0'
  luna osimage change login --keep_identity y
  luna osimage change compute --grab_exclude_list < list`,
	}, "osimage", "", func(_ context.Context, _ *session, ch *fieldChanges) error { return a.setTreePath(ch) })
	var options []string // Luna 1.2 accepted one option
	c.LocalNonPersistentFlags().VisitAll(func(f *pflag.Flag) {
		if slices.ContainsFunc(inventory.FieldsOf("osimage"), func(field inventory.Field) bool { return field.Name == f.Name }) {
			options = append(options, f.Name)
		}
	})
	c.MarkFlagsMutuallyExclusive(options...)
	return c
}
