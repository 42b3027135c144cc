package cli

import (
	"context"
	"errors"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/view"
	"github.com/clustervision/luna/inventory"
)

func osimageCommand(a *app) *cobra.Command {
	return objectCommand(a, "osimage", "Manage osimages, the operating systems of the nodes", "  luna osimage build compute",
		osimageList(a), osimageShow(a), osimageAdd(a), osimageSet(a), asChange(osimageSet(a), fieldNames("osimage")...),
		osimageVersions(a), osimageDiff(a), osimagePackages(a), osimageKernels(a), osimageShell(a), osimageBuild(a), osimageTest(a), osimageImport(a), osimageUnpack(a),
		osimageGrab(a), osimageClone(a), osimageSync(a), osimagePromote(a), osimageRollback(a))
}

func osimageList(a *app) *cobra.Command {
	var kernelOf func(api.OSImage) string
	return listCommand(a, "osimage", "List the osimages", []string{"Name", "Path", "Kernel version"},
		func(ctx context.Context, s *session, _ bool) ([]api.OSImage, error) {
			kernelOf = func(o api.OSImage) string { return shownKernel(ctx, s, o) }
			return s.OSImages(ctx)
		},
		func(o api.OSImage) []any { return []any{o.Name, o.Path, kernelOf(o)} }, view.OSImageList)
}

// shownKernel returns the kernver for the tables of Luna 1.2, whose readers expect a kernel also if the osimage follows its newest one.
func shownKernel(ctx context.Context, s *session, o api.OSImage) string {
	if o.KernVer != "" {
		return o.KernVer
	}
	if len(o.Versions) > 0 {
		return o.Versions[0].KernVer
	}
	if kernels, _ := s.Kernels(ctx, o.Name); len(kernels) > 0 { // another head may have the image directory
		return kernels[0]
	}
	return ""
}

func osimageShow(a *app) *cobra.Command {
	var out output
	c := named(&cobra.Command{
		Use:     "show NAME",
		Short:   "Show the settings of an osimage",
		Example: "  luna osimage show compute",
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
			if out.isBordered() {
				o.KernVer = shownKernel(ctx, s, o)
			}
			return out.print(s.stdout(), o, func() *view.Table { return out.settings(view.OSImageSettings(o), view.OSImageTable(o, out.all)) })
		}),
	})
	out.showAll(c)
	f := c.Flags()
	f.BoolP("path", "p", false, "print the path of the image directory")
	f.BoolP("kernver", "k", false, "print the kernels of the image directory on this head; <= marks the kernel of the next build")
	f.Bool("kernopts", false, "print the kernel options (alias -o without a format)")
	f.BoolP("grab_exclude_list", "e", false, "print the files that grab does not copy")
	f.BoolP("grab_filesystems", "f", false, "print the file systems that grab copies")
	f.BoolP("comment", "C", false, "print the comment")
	c.MarkFlagsMutuallyExclusive("output", "raw", "path", "kernver", "kernopts", "grab_exclude_list", "grab_filesystems", "comment")
	return c
}

func osimageVersions(a *app) *cobra.Command {
	out := output{alwaysPlain: true}
	c := named(&cobra.Command{
		Use:   "versions NAME",
		Short: "List the versions of an osimage",
		Long: `List the versions of an osimage, the newest first, with the nodes that run them. To pin a
group or a node to a version, set its key version. A version has one of these states:
  draft         it waits for a canary, or for luna osimage promote
  promoted      groups boot it, or did so before
  pinned        no group has it now, but a pin names it
  failed        a canary has failed with it
  rolled back   luna osimage rollback has taken it out of use

Each build deletes old versions. The heads keep the newest three, the last three of each
group, and all that are pinned or running.`,
		Example: "  luna osimage versions compute",
		RunE: a.do(func(ctx context.Context, s *session) error {
			o, err := s.OSImage(ctx, s.name)
			if err != nil {
				return err
			}
			if len(o.Versions) == 0 {
				s.hint("osimage '%s' has no version yet: `luna osimage build %[1]s` builds one", o.Name)
			}
			return out.print(s.stdout(), nonNil(o.Versions), func() *view.Table { return view.VersionList(o.Versions) })
		}),
	})
	out.list(c)
	return c
}

func osimageKernels(a *app) *cobra.Command {
	return named(&cobra.Command{
		Use:     "kernels NAME",
		Short:   "List the kernels in the image directory; <= marks the selected one",
		Example: "  luna osimage kernels compute",
		RunE: a.do(func(ctx context.Context, s *session) error {
			o, err := s.OSImage(ctx, s.name)
			if err != nil {
				return err
			}
			return printKernels(ctx, s, o)
		}),
	})
}

// osimageShell returns lchroot as an action of luna osimage.
func osimageShell(a *app) *cobra.Command {
	c := chrootCommand(a)
	c.Use = "shell NAME [COMMAND ARG...]"
	c.Long = c.Short + ", like lchroot, whose help has the details.\nNodes get your changes after luna osimage build."
	c.Example = "  luna osimage shell compute\n  luna osimage shell compute dnf -y install htop"
	return c
}

// printKernels prints the installed kernels of the image directory and the configured kernel, which may be a
// manual build.
func printKernels(ctx context.Context, s *session, o api.OSImage) error {
	kernels, err := s.Kernels(ctx, o.Name)
	if errors.Is(err, inventory.ErrInvalid) { // another head has the image directory
		notices(s, []string{err.Error() + ": its kernels are not known here"})
	} else if err != nil {
		return err
	}
	if o.KernVer == "" && len(kernels) > 0 {
		o.KernVer = kernels[0] // the newest
	}
	if k := shownKernel(ctx, s, o); k != "" {
		o.KernVer = k
		kernels = append(slices.Clone(kernels), k)
	}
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
		Use:   "add NAME path=DIRECTORY [KEY=VALUE...]",
		Short: "Add an osimage from a chroot directory on this head",
		Long: `Add an osimage from a chroot directory on the answering head. The image directory must contain a kernel.
Scripts and disks also need dracut. Nodes can boot the osimage after luna osimage build.
Without kernver, each build takes the newest kernel.
` + aboutAssignments("osimage"),
		Example: "  luna osimage add compute path=/opt/luna/os/compute",
	}, "osimage", "", func(_ context.Context, s *session, ch *fieldChanges) error {
		if _, given := ch.fields["path"]; !given {
			return usagef("%s", lacksOptions(s.cmd, "--path/-p"))
		}
		return a.setImageDirPath(ch)
	})
	required(c, "path")
	return c
}

// setImageDirPath makes the path of an image directory absolute, as explained at imageDirPath.
func (a *app) setImageDirPath(ch *fieldChanges) (err error) {
	if path, ok := ch.fields["path"].(string); ok {
		ch.fields["path"], err = a.imageDirPath(path)
	}
	return err
}

// imageDirPath returns an absolute path if the head runs on the local machine. The head refuses an
// empty path.
func (a *app) imageDirPath(path string) (string, error) {
	if path == "" || !a.local() {
		return path, nil
	}
	return filepath.Abs(path)
}

func osimageSet(a *app) *cobra.Command {
	return a.editCommand(&cobra.Command{
		Use:   "set NAME KEY=VALUE...",
		Short: "Change the settings of osimages",
		Long: `Change the settings of osimages. Nodes use new kernel options at their next boot, and
keep_identity at their next installation. All other settings need
luna osimage build. Every kernel version is accepted, because kernels can be built by hand.
` + aboutAssignments("osimage"),
		Example: `  luna osimage set compute kernopts='console=ttyS0,115200 console=tty0'
  luna osimage set compute kernopts+=nomodeset
  luna osimage set compute grab_exclude_list=@list`,
	}, "osimage", "", func(_ context.Context, _ *session, ch *fieldChanges) error { return a.setImageDirPath(ch) })
}

// hintUnbuilt tells people that the nodes of an osimage have nothing to boot yet. luna status has the same warning for scripts.
func hintUnbuilt(ctx context.Context, s *session, name string) {
	if img, err := s.OSImage(ctx, name); err == nil && len(img.Versions) == 0 {
		s.hint("nodes cannot boot osimage '%s' until it is built: luna osimage build %[1]s", name)
	}
}
