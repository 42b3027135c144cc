package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/syntax12"
	"github.com/clustervision/luna/cli/view"
)

func osimageDiff(a *app) *cobra.Command {
	var out output
	c := named(&cobra.Command{
		Use:   "diff NAME [FROM [TO]]",
		Short: "Show the packages and paths that differ between two versions",
		Long: `Show the packages and paths that differ between two versions of an osimage. The first
digits of an ID are enough. TO is by default the newest version that is not rolled back.
FROM is by default the version that nodes boot. If that is TO, it is the newest earlier
version that a node has run, or else the previous version.

A path differs in its type, content, link, mode, owner or extended attributes, but not in
its time. Many paths are summed up by directory. Only admins get the paths.`,
		Example: `  luna osimage diff compute
  luna osimage diff compute 5f0c2a9b 81d4e7c0 --all`,
	})
	withOperands(a, c, 2, func(ctx context.Context, s *session, ids []string) error {
		client := s.Client
		if !s.given("timeout") { // the head reads both versions
			client = s.within(0)
		}
		d, err := client.DiffVersions(ctx, s.name, ids[0], ids[1])
		if err != nil {
			return err
		}
		defer notices(s, d.Unknown)
		if out.isTable() {
			return view.WriteVersionDiff(s.stdout(), d, out.all)
		}
		return out.print(s.stdout(), d, nil)
	})
	out.list(c)
	c.Flags().BoolVarP(&out.all, "all", "a", false, "list each path, also if there are many")
	syntax12.Modern(c, "all")
	return c
}

func osimagePackages(a *app) *cobra.Command {
	out := output{alwaysPlain: true}
	c := named(&cobra.Command{
		Use:   "packages NAME [PATTERN]",
		Short: "List the packages of an osimage, with the nodes that run them",
		Long: `List each version of a package in the versions of an osimage, with the nodes that run it.
PATTERN has the wildcards of a shell. Without a wildcard, it is the whole name of a package.

Warnings name the versions and the nodes whose packages are unknown, and those that have
a newer kernel installed than they boot. Luna does not know the packages that a script or
a person has installed on a node.`,
		Example: `  luna osimage packages compute openssl
  luna osimage packages compute 'libssl*'`,
	})
	withOperands(a, c, 1, func(ctx context.Context, s *session, pattern []string) error {
		all, err := s.Packages(ctx, s.name, pattern[0])
		if err != nil {
			return err
		}
		defer warnOfPackages(s, all)
		switch {
		case len(all.Packages) > 0 || !out.isTable():
			return out.print(s.stdout(), all, func() *view.Table { return view.PackageList(all.Packages) })
		case pattern[0] == "":
			s.note("no packages of osimage '%s' are known", s.name)
		default:
			s.note("no known package of osimage '%s' matches '%s'. The pattern must match the whole name: * stands for any text", s.name, pattern[0])
		}
		return nil
	})
	out.list(c)
	return c
}

// warnOfPackages says where the list of packages does not tell what nodes run.
func warnOfPackages(s *session, all api.ImagePackages) {
	warn := func(text, nodes string) {
		if nodes != "" {
			text += ". Nodes: " + nodes
		}
		s.warn("%s", text)
	}
	for _, u := range all.Unknown {
		warn(u.Reason, u.Nodes)
	}
	for _, k := range all.UnusedKernels {
		warn(fmt.Sprintf("version %.8s has the newer kernel %s installed, but boots %s", k.Version, k.NewerKernel, k.KernVer), k.Nodes)
	}
}

// withOperands lets a command take count optional arguments after NAME. run gets "" for a missing one.
func withOperands(a *app, c *cobra.Command, count int, run func(context.Context, *session, []string) error) {
	checkName := c.Args
	c.Args = func(cmd *cobra.Command, args []string) error {
		name, operands := cutName(args)
		if slices.Contains(operands, "") { // probably an unset variable in a script
			return usagef("an argument is empty: leave it out, or give one")
		}
		return cmp.Or(checkName(cmd, name), noArgs(cmd, operands[min(count, len(operands)):]))
	}
	c.RunE = func(cmd *cobra.Command, args []string) error {
		name, given := cutName(args)
		operands := make([]string, count)
		copy(operands, given)
		return a.do(func(ctx context.Context, s *session) error { return run(ctx, s, operands) })(cmd, name)
	}
}

func cutName(args []string) (name, rest []string) {
	end := min(1, len(args))
	return args[:end], args[end:]
}
