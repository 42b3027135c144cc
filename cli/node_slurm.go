package cli

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/cli/rollout"
	"github.com/clustervision/luna/cli/slurm"
	"github.com/clustervision/luna/cli/view"
	"github.com/clustervision/luna/inventory/hostlist"
)

const aboutSlurmReboot = `Redeploy the nodes that Slurm has passed to its RebootProgram /usr/lib/luna/slurm-reboot.
The service luna-slurm-reboot runs this command on the Slurm controller, with the OPTIONS
in /etc/luna/slurm-reboot.conf. The command ends when it has no work.

Nodes get the promoted version. To try a draft, run luna node redeploy NODE --version ID on an idle node.

Nodes shut down first as in luna node redeploy, but Slurm decides whether they have jobs. Before the
reset of a node that has not shut down after --shutdown-timeout, the command asks Slurm again.

A node takes no job until it is back and healthy, as luna node redeploy defines it. A failed node
stays drained with the reason. A node that was not restarted returns to service, unless
it was drained before. The results of the nodes do not change the exit status.
`

func nodeSlurmReboot(a *app) *cobra.Command {
	var o redeploying
	var path string
	c := &cobra.Command{
		Use:     "slurm-reboot",
		Short:   "Redeploy the nodes that Slurm wants to reboot; a service runs this command",
		Long:    aboutSlurmReboot,
		Example: `  luna node slurm-reboot --kexec --check 'systemctl is-active slurmd'`,
		Args:    noArgs,
		// Without app.do: the command has to release its nodes, also without a credential and long after SIGTERM.
		RunE: func(cmd *cobra.Command, _ []string) error {
			s := &session{cmd: cmd}
			if err := o.complete(a, s); err != nil {
				return err
			}
			if a.dryRun {
				return usagef("argument --dry-run: use luna node redeploy NAME --force --dry-run")
			}
			if info, err := os.Stat(path); err != nil || info.Mode().Type() != fs.ModeNamedPipe {
				return fmt.Errorf("%s is not a named pipe: try `systemctl status luna-slurm-reboot.socket`", path)
			}
			pipe, err := os.OpenFile(path, os.O_RDWR, 0) // a pipe without a writer would end
			if err != nil {
				return err
			}
			defer pipe.Close()
			return o.serveSlurm(cmd.Context(), a, s, pipe)
		},
	}
	o.declare(c)
	c.Flags().StringVar(&path, "pipe", "/run/luna-slurm-reboot", "named pipe to which the RebootProgram writes")
	return c
}

// serveSlurm executes the calls in the pipe. All rollouts share their connections and boot files.
func (o *redeploying) serveSlurm(ctx context.Context, a *app, s *session, pipe slurm.Pipe) error {
	var printing sync.Mutex
	say := func(line string) {
		printing.Lock()
		defer printing.Unlock()
		s.note("%s", line)
	}
	var cluster *rollout.Remote
	var unusable error
	s.Client, unusable = a.connect(s.cmd.ErrOrStderr())
	if unusable == nil {
		cluster, unusable = o.remote(ctx, s, say)
	}
	if unusable == nil {
		defer logOut(cluster)
	}
	r := slurm.Rebooter{Control: slurm.Scontrol(), Options: o.Options, Log: say}
	r.Known = func(ctx context.Context) (map[string]bool, error) {
		if unusable != nil {
			return nil, unusable
		}
		states, err := cluster.States(ctx, "*")
		known := map[string]bool{}
		for _, state := range states {
			known[state.Name] = true
		}
		return known, err
	}
	r.Redeploy = func(ctx context.Context, names []string, options rollout.Options) (rollout.Report, error) {
		report, err := rollout.Run(ctx, cluster, hostlist.Compress(names), options, say)
		say(strings.TrimSpace(view.RedeployText(report)))
		return report, err
	}
	r.Recover(ctx)
	return slurm.Serve(ctx, pipe, say, r.Reboot)
}
