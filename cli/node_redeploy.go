package cli

import (
	"context"
	"errors"
	"os/signal"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/cli/rollout"
	"github.com/clustervision/luna/cli/view"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/node/filesync"
)

const aboutRedeploy = `Restart the nodes in NAME that do not run their target version, and wait until they are
back and healthy. With --settings, also restart the nodes whose settings need a restart. A canary
tries each new version or new setting first, then the other nodes follow in batches. The
heads keep the result for all commands: a proven change needs no further canary, and a
failed change reaches no further node without --overrule.
Current nodes do not restart, so repeat the command after an interruption. They must be
healthy, too. Without --batch, the first batch has 32 nodes, and each batch without a failure
doubles the next one.

Nodes get the version that is promoted for their group. Only an administrator tries a draft:
with --version, or the newest build by naming its group with %, without --settings and
--promoted. A healthy canary promotes the draft for its group. The command stops if a group
gets another version meanwhile, as by a rollback.

Directly before its restart, the command logs in to a node as luna node sync does, and looks for
processes of ordinary users. A node that has some, or that refuses the login, is busy and keeps
running: repeat the command later, or add --kill-jobs. To wait for the jobs of Slurm, see
luna node slurm-reboot.

A running system shuts down first, over SSH or else through its BMC. It is reset only if it
has not done so after 5 minutes, or the time in --shutdown-timeout. With --kexec, the node gets
its kernel over SSH, and skips its firmware. If this fails, or if the node does not return, the
node restarts through its firmware.

A node is back when it is installed, and its new system answers pings or SSH. If
the old system answered SSH or admitted root, the new system must do so, too. The
installer must report no new problem, and the node must pass --check. A failed canary, or
more failed nodes than --max-failures, stop the command. If the version was new to the
node, the command prints the commands for the rollback. Broken nodes go last, and their
failures do not count against a change. Nodes in maintenance are skipped, unless NAME is
only such a node.

Exit status: 0 success, 1 a node or its canary has failed, is busy or could not be restarted,
2 wrong usage or no answer of a head, 130 interrupted, 255 a node does not exist.
`

func nodeRedeploy(a *app) *cobra.Command {
	var o redeploying
	c := &cobra.Command{
		Use:         "redeploy NAME",
		Short:       "Bring running nodes to their target version: a canary first, then batches",
		Long:        aboutRedeploy,
		Annotations: selectingNodes(),
		Example: `  luna node redeploy %compute --dry-run
  luna node redeploy %compute --kexec --batch 100 --max-failures 3
  luna node redeploy %compute --settings
  luna node redeploy node[001-100] --check 'systemctl is-active slurmd' -o json`,
		RunE: a.do(func(ctx context.Context, s *session) error {
			if err := o.complete(a, s); err != nil {
				return err
			}
			o.Grows = !s.given("batch")
			ctx, stop := untilHangup(ctx)
			defer stop()
			err := o.run(ctx, s)
			if err != nil && ctx.Err() != nil {
				return &exitError{code: interrupted(s.cmd)}
			}
			return err
		}),
	}
	o.out.list(named(c))
	o.declare(c)
	f := c.Flags()
	f.IntVar(&o.Batch, "batch", rollout.DefaultBatch, "fixed number of nodes that restart together; 0 means all nodes. Without the option, batches grow")
	f.BoolVar(&o.KillJobs, "kill-jobs", false, "also restart nodes on which users have processes, or that refuse the login")
	f.IntVar(&o.MaxFailures, "max-failures", 0, "number of failed nodes after which the command still continues")
	f.BoolVar(&o.Settings, "settings", false, "also restart running nodes whose settings need a restart, or are unknown")
	f.BoolVar(&o.Force, "force", false, "also restart nodes that are current, are off, have never booted, or boot from their disk")
	f.BoolVar(&o.Overrule, "overrule", false, "forget the failures of the nodes and of their canaries first; needs the role admin")
	f.StringVar(&o.Version, "version", "", "draft to try; the first digits are enough; needs the role admin")
	f.BoolVar(&o.Promoted, "promoted", false, "try no draft, although NAME is a whole group")
	c.MarkFlagsMutuallyExclusive("version", "promoted")
	return c
}

// untilHangup treats a closed terminal like Ctrl-C, so that the heads get the last results. With nohup, the command continues.
func untilHangup(ctx context.Context) (context.Context, context.CancelFunc) {
	if signal.Ignored(syscall.SIGHUP) {
		return ctx, func() {}
	}
	return signal.NotifyContext(ctx, syscall.SIGHUP)
}

// redeploying has the options of luna node redeploy.
type redeploying struct {
	rollout.Options
	out        output
	keys       []string
	knownHosts string
	port       int
}

const (
	// redeployAnswer and redeployDownload limit the requests to a head, because --timeout is the time for a boot.
	redeployAnswer   = 30 * time.Second
	redeployDownload = 10 * time.Minute
)

// declare adds the options that luna node slurm-reboot has, too.
func (o *redeploying) declare(c *cobra.Command) {
	f := c.Flags()
	f.BoolVar(&o.Kexec, "kexec", false, "start the new kernel over SSH, without the firmware; needs the role admin")
	f.IntVar(&o.Canaries, "canary", 1, "number of nodes that try each version first")
	f.DurationVar(&o.Timeout, "timeout", rollout.DefaultTimeout, "timeout for each boot of a node; 0 means no timeout")
	f.StringVar(&o.Check, "check", "", "shell command that must succeed on each new system, and on each current node")
	f.StringArrayVarP(&o.keys, "identity", "i", nil, "file with the private SSH key; can be repeated")
	f.StringVar(&o.knownHosts, "known-hosts", "", "file with further host keys that are accepted for all nodes")
	f.IntVar(&o.port, "port", filesync.DefaultPort, "port of sshd on the nodes")
	f.DurationVar(&o.ShutdownTimeout, "shutdown-timeout", rollout.DefaultShutdownTimeout, "time for a clean shutdown, after which the node is reset")
}

// complete checks the options, and adds the global options.
func (o *redeploying) complete(a *app, s *session) error {
	o.DryRun = a.dryRun
	if !s.given("timeout") && s.cmd.Root().PersistentFlags().Changed("timeout") {
		o.Timeout = a.timeout // from luna --timeout TIME node redeploy
	}
	switch {
	case min(o.Canaries, o.Batch, o.MaxFailures) < 0:
		return usagef("the arguments --canary, --batch and --max-failures cannot be negative")
	case o.Timeout < 0:
		return usagef("argument --timeout: %v is not a valid timeout: give one such as 90s, or 0 to wait for ever", o.Timeout)
	case o.ShutdownTimeout < time.Second:
		return usagef("argument --shutdown-timeout: %v is too short for a shutdown: give a time such as 10m", o.ShutdownTimeout)
	case o.port < 1 || o.port > 65535:
		return usagef("argument --port: %d is not a port: write a number from 1 to 65535", o.port)
	case s.given("version") && o.Version == "":
		return usagef("argument --version: the version is empty")
	case s.given("check") && strings.TrimSpace(o.Check) == "":
		return usagef("argument --check: the command is empty")
	}
	return nil
}

// remote returns the heads and the nodes. The caller must call logOut.
func (o *redeploying) remote(ctx context.Context, s *session, say func(string)) (*rollout.Remote, error) {
	login, noLogin := filesync.NewLogin(ctx, o.keys, o.knownHosts)
	if noLogin != nil && (o.Kexec || o.Check != "" || o.keys != nil || o.knownHosts != "") {
		return nil, noLogin
	}
	return &rollout.Remote{
		Head: s.within(redeployAnswer), Patient: s.within(redeployDownload), Port: o.port,
		Login: func() (*filesync.Login, error) { return login, noLogin },
		Warn:  func(node string, err error) { say(node + ": the heads have not recorded the restart: " + err.Error()) },
	}, nil
}

func logOut(cluster *rollout.Remote) {
	if login, err := cluster.Login(); err == nil {
		login.Close()
	}
}

func (o *redeploying) run(ctx context.Context, s *session) error {
	var printing sync.Mutex
	say := func(line string) {
		printing.Lock()
		defer printing.Unlock()
		s.note("%s %s", time.Now().Format(time.TimeOnly), line)
	}
	cluster, err := o.remote(ctx, s, say)
	if err != nil {
		return err
	}
	defer logOut(cluster)
	report, err := rollout.Run(ctx, cluster, s.name, o.Options, say)
	if err == nil || len(report.Nodes) > 0 {
		if err := o.out.text(s.stdout(), report, view.RedeployText(report)); err != nil {
			return err
		}
	}
	if errors.Is(err, inventory.ErrUnavailable) {
		return noAnswer(ctx, err)
	} else if err != nil {
		return err
	}
	var problems []string
	for _, state := range []string{rollout.Failed, rollout.Missed, rollout.Busy} {
		if names := report.In(state); names != nil {
			problems = append(problems, state+": "+hostlist.Compress(names))
		}
	}
	if pending := report.In(rollout.Pending); problems == nil && pending != nil {
		problems = []string{"not restarted: " + hostlist.Compress(pending)}
	}
	if problems == nil && report.Stopped != "" {
		problems = []string{report.Stopped}
	}
	if problems != nil {
		return refusef("node", "", "%s", strings.Join(problems, "\n"))
	}
	return nil
}
