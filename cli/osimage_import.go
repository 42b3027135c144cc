package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/view"
	"github.com/clustervision/luna/image/oci"
	"github.com/clustervision/luna/internal/bounded"
	"github.com/clustervision/luna/internal/textfile"
)

func osimageImport(a *app) *cobra.Command {
	var r api.ImportImageRequest
	var wait bool
	var test imageTest
	c := &cobra.Command{
		Use:         "import NAME SOURCE",
		Annotations: arguments("osimage"),
		Short:       "Import a container image or a tar file, and build a version",
		Long: `Unpack a container image or a tar file into the directory of an osimage on the answering head, and
build it. A missing osimage is added. SOURCE is one of:
  docker://REGISTRY/IMAGE:TAG   an image in a registry, also with @sha256:DIGEST
  FILE                          an OCI or Docker archive, or a chroot as tar
  DIRECTORY                     an OCI layout
Files must be on the head, and may be compressed. FILE:NAME selects one of several
images. The prefixes oci:, oci-archive: and docker-archive: are optional.

The command uses the logins of podman and docker, HTTPS_PROXY, NO_PROXY and
SSL_CERT_FILE. It prints the ID of the new version on stdout. A failed or cancelled
import changes nothing.`,
		Example: `  luna osimage import compute docker://ghcr.io/warewulf/warewulf-rockylinux:9
  luna osimage import compute docker://registry.example.com/hpc/compute:2 --username ann < password
  luna osimage import compute compute.tar --no-pack`,
		Args: cobra.ExactArgs(2),
		RunE: a.do(noDryRun(func(ctx context.Context, s *session) (err error) {
			s.name, r.Source = s.cmd.Flags().Arg(0), s.cmd.Flags().Arg(1)
			if r.Path, err = a.imageDirPath(r.Path); err != nil {
				return err
			}
			if r.Test, err = test.request(a, s); err != nil {
				return err
			}
			if err := completeImport(s, &r, a.local()); err != nil {
				return err
			}
			p := view.NewProgress(s.cmd.ErrOrStderr(), "import "+s.name)
			version, err := s.within(0).ImportImage(ctx, s.name, r, test.follow(p))
			p.End()
			test.note(s)
			if err != nil || version == "" {
				return err
			}
			if wait {
				err = waitReplicated(ctx, s, version)
			}
			fmt.Fprintln(s.stdout(), version)
			return err
		})),
	}
	f := c.Flags()
	f.StringVarP(&r.Path, "path", "p", "", "image directory; by default the path of the osimage, or /opt/luna/os/NAME")
	f.StringVar(&r.Platform, "platform", "", "platform of the image, such as linux/amd64/v2; by default that of the head")
	f.StringVar(&r.Username, "username", "", "user of the registry; the password is read from stdin")
	f.BoolVar(&r.Insecure, "insecure", false, "allow plain HTTP, and any certificate of the registry")
	f.BoolVar(&r.NoBuild, "no-pack", false, "do not build a version")
	f.BoolVar(&r.Force, "force", false, "also replace a directory with files that no version has")
	f.BoolVar(&wait, "wait", true, "wait until nodes can boot the version")
	test.declareOptional(c)
	c.MarkFlagsMutuallyExclusive("test", "no-pack")
	return c
}

// completeImport adds what only the process of the user knows: the working directory, credentials, proxies and certificates.
func completeImport(s *session, r *api.ImportImageRequest, local bool) error {
	if !local && !strings.HasPrefix(r.Source, "docker://") {
		return nil // the file is on another machine
	}
	from, err := oci.Parse(r.Source)
	if err != nil {
		return refusef("osimage", s.name, "%v", err)
	}
	if from.Path != "" {
		from.Path, err = filepath.Abs(from.Path)
		r.Source = from.String()
		return err
	}
	access, err := oci.UserAccess(from, r.Username == "")
	if err != nil {
		return refusef("osimage", s.name, "%v", err)
	}
	r.HTTPSProxy, r.HTTPProxy, r.NoProxy, r.CA = access.HTTPSProxy, access.HTTPProxy, access.NoProxy, access.CA
	if r.Username == "" {
		r.Username, r.Password, r.Token = access.Username, access.Password, access.Token
		return nil
	}
	r.Password, err = readRegistryPassword(s, r.Username)
	return err
}

// readRegistryPassword reads a password from stdin. A terminal does not show it.
func readRegistryPassword(s *session, user string) (string, error) {
	const limit = 64 << 10 // some registries take a key file as the password
	var text []byte
	var err error
	if in, ok := s.cmd.InOrStdin().(*os.File); ok && term.IsTerminal(int(in.Fd())) {
		if state, err := term.GetState(int(in.Fd())); err == nil { // Ctrl-C must not leave the echo off
			defer context.AfterFunc(s.cmd.Context(), func() { _ = term.Restore(int(in.Fd()), state) })()
		}
		fmt.Fprintf(s.cmd.ErrOrStderr(), "Password of %s: ", user)
		text, err = term.ReadPassword(int(in.Fd()))
		fmt.Fprintln(s.cmd.ErrOrStderr())
	} else {
		text, err = bounded.ReadAll(s.cmd.InOrStdin(), limit)
	}
	if err == nil {
		text, err = textfile.Read("the password", text)
	}
	password := strings.TrimRight(string(text), "\r\n")
	if err == nil && password == "" || errors.Is(err, bounded.ErrTooLong) {
		err = usagef("--username needs a password of at most 64 KiB on stdin")
	}
	return password, err
}

func osimageUnpack(a *app) *cobra.Command {
	var r api.UnpackImageRequest
	c := named(&cobra.Command{
		Use:   "unpack NAME",
		Short: "Recreate the directory of an osimage from a version",
		Long: `Recreate the directory of an osimage on the answering head from a version. Use the command
after the loss of the head with the image directory, or to return the image directory to an older version.
The default is the newest version that is not rolled back. The command prints
the ID of the version on stdout. It does not change which version nodes boot.`,
		Example: `  luna osimage unpack compute
  luna osimage unpack compute --version 3f2a9c1e5b7d8064 --force`,
		RunE: a.do(noDryRun(func(ctx context.Context, s *session) (err error) {
			if r.Path, err = a.imageDirPath(r.Path); err != nil {
				return err
			}
			p := view.NewProgress(s.cmd.ErrOrStderr(), "unpack "+s.name)
			version, err := s.within(0).UnpackImage(ctx, s.name, r, p.Show)
			p.End()
			if err == nil {
				fmt.Fprintln(s.stdout(), version)
			}
			return err
		})),
	})
	f := c.Flags()
	f.StringVar(&r.Version, "version", "", "ID of the version, or its first digits")
	f.StringVarP(&r.Path, "path", "p", "", "image directory, which becomes the path of the osimage")
	f.BoolVar(&r.Force, "force", false, "also replace a directory with files that no version has")
	return c
}
