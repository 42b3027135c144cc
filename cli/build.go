package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/syntax12"
	"github.com/clustervision/luna/cli/view"
	"github.com/clustervision/luna/internal/plural"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
)

// Limits for waiting until the heads hold a version. The deadline is three times the transfer time
// of 20 GiB over a link of 1 Gb/s.
const (
	replicateDeadline = 10 * time.Minute
	replicatePoll     = 500 * time.Millisecond
)

func osimageBuild(a *app) *cobra.Command {
	var r api.BuildRequest
	var wait bool
	var test imageTest
	c := named(&cobra.Command{
		Use:     "build NAME",
		Aliases: []string{"pack"},
		Short:   "Build a new version from the image directory (also: pack)",
		Long: `Build a new version from the directory of an osimage on the answering head. The command
waits until enough heads have a copy.

The version is a draft, which nodes do not boot until luna node redeploy %GROUP has tried it.
With --promote, or under the command's name in Luna 1.2 (also: pack), all groups get it at once.
So they do while no node has come up with the osimage, or if the heads have no promoted version.

The head builds an initrd again only if something that goes into it has changed, and
names the reason. So a build after a small change takes seconds.

The command prints the ID of the new version on stdout, and the kernel version and
the problems of the image directory on stderr. With --image or --boot, the remaining
files are copied from the newest version. Ctrl-C cancels the build. After the build,
Ctrl-C only ends the wait.

If the image directory is not based on the newest version, the command warns. If another head
has built that version, the command publishes nothing without --force.`,
		Example: `  luna osimage build compute
  luna osimage build compute --comment 'update of OpenSSL'
  luna osimage build compute --rebuild --verbose
  luna osimage build compute --test`,
		RunE: a.do(noDryRun(func(ctx context.Context, s *session) (err error) {
			if r.Test, err = test.request(a, s); err != nil {
				return err
			}
			if !s.given("promote") {
				r.Promote = s.cmd.CalledAs() == "pack"
			}
			if r.CopyBoot {
				s.warn("the initrd is copied from the image directory: nodes can install only if the initrd starts the installer of Luna")
			}
			p := view.NewProgress(s.cmd.ErrOrStderr(), "build "+s.name)
			version, err := s.within(0).Build(ctx, s.name, r, test.follow(p))
			p.End()
			test.note(s)
			if err != nil {
				return err
			}
			if wait {
				err = waitReplicated(ctx, s, version)
			}
			fmt.Fprintln(s.stdout(), version)
			s.hint("`luna osimage versions %s` lists the versions, and `luna node redeploy %%GROUP` updates running nodes", s.name)
			return err
		})),
	})
	f := c.Flags()
	f.BoolVarP(&r.ImageDir, "image", "i", false, "build only the root file system")
	f.BoolVarP(&r.Boot, "boot", "b", false, "build only the kernel and the initrd")
	f.BoolVarP(&r.CopyBoot, "copy_boot", "c", false, "copy the initrd from the image directory instead of building an initrd")
	f.BoolVar(&wait, "wait", true, "wait until nodes can boot the version")
	f.BoolVar(&r.Force, "force", false, "also build from an image directory that lacks the changes of another head")
	f.BoolVar(&r.Promote, "promote", false, "promote the version for all groups, without a canary")
	f.BoolVar(&r.Rebuild, "rebuild", false, "build the initrds even if they are up to date")
	f.BoolVarP(&r.Verbose, "verbose", "v", false, "print the log of dracut also if the build succeeds")
	f.StringVar(&r.Comment, "comment", "", "note about the version: one line of at most 200 characters")
	test.declareOptional(c)
	syntax12.Modern(c, "wait", "force", "promote", "rebuild", "verbose", "comment")
	c.MarkFlagsMutuallyExclusive("image", "boot")
	c.MarkFlagsMutuallyExclusive("rebuild", "image")
	c.MarkFlagsMutuallyExclusive("rebuild", "copy_boot")
	return c
}

// waitReplicated returns when nodes can boot the version.
func waitReplicated(ctx context.Context, s *session, version string) error {
	reported := ""
	done, err := await(ctx, replicateDeadline, replicatePoll, func(ctx context.Context) (bool, error) {
		state, err := replicationState(ctx, s, version)
		if err == nil && state != "" && state != reported {
			s.note("version %s is %s", version, state)
			reported = state
		}
		return state == "", err
	})
	switch {
	case ctx.Err() != nil:
		s.note("version %s is built; the other heads fetch it by themselves", version)
		return ctx.Err()
	case err == nil && !done:
		return inventory.Errorf(inventory.KindUnavailable, "osimage", s.name,
			"version %s of '%s' is built, but %s: it can be booted as soon as enough heads hold it, see `luna osimage versions %s` and `luna head list`", version, s.name, reported, s.name)
	}
	return err
}

// replicationState returns the progress of the replication as text, or "" when nodes can boot the
// version.
func replicationState(ctx context.Context, s *session, version string) (string, error) {
	o, err := s.OSImage(ctx, s.name)
	if err != nil {
		return "", err
	}
	cluster, err := s.Cluster(ctx)
	if err != nil {
		return "", err
	}
	heads, err := s.Heads(ctx)
	if err != nil {
		return "", err
	}
	hold := 0 // number of heads that can hold images
	for _, h := range heads {
		if !h.Witness {
			hold++
		}
	}
	needed := max(1, min(cluster.Replicas, hold))
	for _, v := range o.Versions {
		if v.ID == version && (v.Ready || len(v.Heads) >= needed) {
			return "", nil
		}
		if v.ID == version {
			state := fmt.Sprintf("held by %d of %s", len(v.Heads), plural.Count(needed, "required head", "required heads"))
			return state + warningsAbout(version, heads), nil
		}
	}
	return "", inventory.NotFound("version", version)
}

// warningsAbout returns the warnings of the heads about a version, such as a lack of space, each in parentheses.
func warningsAbout(version string, heads []api.Head) string {
	var text strings.Builder
	for _, h := range heads {
		for _, warning := range h.Warnings {
			if strings.Contains(warning, version) {
				fmt.Fprintf(&text, " (%s: %s)", h.Name, warning)
			}
		}
	}
	return text.String()
}

func osimageSync(a *app) *cobra.Command {
	var out output
	c := named(&cobra.Command{
		Use:   "sync NAME",
		Short: "Wait until all live heads have the current version of an osimage",
		Long: `Wait until all live heads have the current version of an osimage, and show the state
of each head. The heads download missing versions automatically. The command only
waits, for ten minutes or for the time in --timeout.

The current version is the newest version that is not rolled back, also if nodes cannot
boot it yet. A witness needs no copy.`,
		Example: "  luna osimage sync compute",
		RunE: a.do(func(ctx context.Context, s *session) error {
			limit := replicateDeadline
			if s.given("timeout") {
				limit = a.timeout
			}
			heads, late, err := versionCopies(ctx, s)
			if err != nil {
				return err
			}
			waitsFor := s.waitNotes()
			_, err = await(ctx, limit, replicatePoll, func(ctx context.Context) (bool, error) {
				all, missing, err := versionCopies(ctx, s)
				if err != nil {
					return false, err // after the deadline, the previous answer is the result
				}
				heads = all
				late = missing
				if len(late) > 0 {
					waitsFor(hostlist.Compress(late) + " to fetch the version")
				}
				return len(late) == 0, nil
			})
			if err != nil {
				return err
			}
			notices(s, []string{"each head fetches what it lacks by itself: there is nothing to copy"})
			if err := out.print(s.stdout(), nonNil(heads), func() *view.Table { return view.ImageSyncTable(heads) }); err != nil {
				return err
			}
			if len(late) > 0 {
				return inventory.Errorf(inventory.KindUnavailable, "osimage", s.name,
					"after %v not every head holds the version (%s): they go on by themselves, see `luna head list`", limit, hostlist.Compress(late))
			}
			return nil
		}),
	})
	out.list(c)
	return c
}

// versionCopies returns the state of the current version on each head, and the names of the live
// heads without the version.
func versionCopies(ctx context.Context, s *session) (heads []view.ImageSync, late []string, err error) {
	o, err := s.OSImage(ctx, s.name)
	if err != nil {
		return nil, nil, err
	}
	if len(o.Versions) == 0 {
		return nil, nil, refusef("osimage", s.name, "osimage '%s' was never built: there is nothing to hold", s.name)
	}
	v := o.Versions[0] // the newest version, if all are rolled back
	if at := slices.IndexFunc(o.Versions, func(v api.Version) bool { return v.State != api.VersionRolledBack }); at >= 0 {
		v = o.Versions[at]
	}
	all, err := s.Heads(ctx)
	for _, h := range all {
		w := view.ImageSync{Name: h.Name, State: h.State, Version: v.ID, Held: slices.Contains(v.Heads, h.Name)}
		if h.State == view.HeadAlive && !h.Witness && !w.Held {
			late = append(late, h.Name)
		}
		heads = append(heads, w)
	}
	return heads, late, err
}
