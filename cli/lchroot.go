package cli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/syntax12"
	"github.com/clustervision/luna/image/initrd"
	"github.com/clustervision/luna/image/origin"
	"github.com/clustervision/luna/image/sandbox"
	"github.com/clustervision/luna/image/source"
	"github.com/clustervision/luna/inventory"
)

// The exit codes of lchroot are the same as in Luna 1.2. All remaining codes come from the command
// or from chroot(1): 127 command not found, 126 command not executable, 125 different error.
const (
	exitNoImage = 7
	exitInUse   = 8
)

// Chroot returns the command lchroot, which is a separate program. The main function calls
// [sandbox.ChrootChild] first and then [Run].
func Chroot() *cobra.Command {
	a := &app{}
	return a.program(chrootCommand(a))
}

func chrootCommand(a *app) *cobra.Command {
	c := &cobra.Command{
		Use:   "lchroot IMAGE [COMMAND ARG...]",
		Short: "Run a command or a shell in the directory of an osimage",
		Long: `Run a command or a shell in the directory of an osimage, as root on a head with the image directory.
Options of lchroot must precede IMAGE. All arguments after IMAGE belong to the
command.

The command has the /dev and /etc/resolv.conf of the machine, and a separate /proc.
The kernel version in uname -r and in the variable FAKE_KERN is the kernver of the
osimage, or its newest kernel if kernver is empty. When the command ends, lchroot stops
its remaining processes and removes its mounts. Only one lchroot at a time can use an
image directory.

The exit status is the status of the command, or:
    1  no answer from a head
    7  the osimage does not exist
    8  the image directory is in use
  125  the image directory could not be entered
  126  the command cannot be executed
  127  the command does not exist`,
		Example: `  lchroot compute
  lchroot compute dnf -y install htop
  lchroot compute uname -r`,
		Args:        cobra.ArbitraryArgs,
		Annotations: map[string]string{syntax12.AnnotationRuns: "IMAGE", annotationArguments: "osimage"},
		RunE: a.do(func(ctx context.Context, s *session) error {
			args := s.cmd.Flags().Args()
			if len(args) == 0 {
				return &exitError{exitNoImage, errors.New("the name of an osimage is missing. `luna osimage list` lists the osimages, and `lchroot -h` the options")}
			}
			command := args[1:]
			if slices.Index(command, "--") == 0 {
				command = command[1:]
			}
			return enter(ctx, s, args[0], command)
		}),
	}
	c.Flags().SetInterspersed(false)
	return c
}

// doubtOfImageDir returns why the local image directory may lack changes of the newest version, or "".
func doubtOfImageDir(img api.OSImage) string {
	origin := origin.Origin(source.ReadOrigin(img.Path))
	for _, v := range img.Versions {
		if v.State == api.VersionRolledBack {
			continue
		}
		if v.Serial == 0 && len(origin) == 0 { // an earlier release has recorded nothing
			return ""
		}
		return origin.Doubt(img.Name, &inventory.ImageVersion{ID: v.ID, Serial: v.Serial, BuiltBy: v.BuiltBy})
	}
	return ""
}

// kernelOfBuild returns the kernel that a build would take from the local image directory. "ANY" is Luna 1.2's word for the newest one.
func kernelOfBuild(img api.OSImage) string {
	kernels, err := initrd.Kernels(img.Path)
	if followsNewest := img.KernVer == "" || img.KernVer == "ANY"; followsNewest && err == nil {
		return kernels[0].Version
	}
	return img.KernVer
}

// enter runs a command in an osimage's image directory.
func enter(ctx context.Context, s *session, name string, command []string) error {
	img, err := s.OSImage(ctx, name)
	switch {
	case errors.Is(err, inventory.ErrNotFound):
		return &exitError{exitNoImage, err}
	case err != nil:
		return err
	}
	if _, err := os.Stat(img.Path); errors.Is(err, fs.ErrNotExist) {
		remedy := "run lchroot on the head that has it"
		if len(img.Versions) > 0 {
			remedy += ", or recreate it on a head with luna osimage unpack " + name
		}
		return refusef("osimage", name, "its directory %s is not on this machine: %s", img.Path, remedy)
	}
	heading := s.cmd.ErrOrStderr() // the output of the command can then go to a file
	if s.cmd.Name() == "lchroot" || s.DryRun {
		heading = s.stdout() // as in Luna 1.2
	}
	fmt.Fprintf(heading, "IMAGE PATH: %s\n", img.Path)
	if doubt := doubtOfImageDir(img); doubt != "" {
		s.warn("%s. Get its changes before you work here: luna osimage unpack %s", doubt, name)
	}
	if s.DryRun {
		return nil
	}
	// Ctrl-C is handled by the command in the image directory, which may continue.
	code, err := sandbox.Chroot(context.WithoutCancel(ctx), sandbox.ChrootSpec{
		ImageDir: img.Path, Name: img.Name, KernelVersion: kernelOfBuild(img), Command: command,
		Stdin: s.cmd.InOrStdin(), Stdout: s.stdout(), Stderr: s.cmd.ErrOrStderr(),
		User: os.Getenv("SUDO_USER"),
		Warn: func(m string) { s.warn("%s", m) },
	})
	var locked *sandbox.LockedError
	switch {
	case errors.As(err, &locked):
		return &exitError{exitInUse, err}
	case err != nil || code != exitOK:
		return &exitError{code, err}
	}
	return nil
}
