package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/terminal"
	"github.com/clustervision/luna/cli/view"
	"github.com/clustervision/luna/internal/plural"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/node/filesync"
)

// longestSync is the timeout for a node with --timeout 0.
const longestSync = 24 * time.Hour

func nodeSync(a *app) *cobra.Command {
	var o syncing
	c := &cobra.Command{
		Use:   "sync NAME",
		Short: "Give running nodes their files and accounts, over SSH",
		Long: `Give the nodes in NAME the files and accounts that they would get at their next boot.
Files and accounts that were deleted in Luna disappear. Each file is replaced in one
step. Then the reload commands of the changed files run, and the check of the group.

One node tries the drafts of files first. They are promoted, and the other nodes get them,
if its reload commands, its units, the check and a new login work. Otherwise that node gets
its old files back, and later syncs skip the failed drafts until these change. With the role
operator, the head connects to the nodes, and tries no draft.

The command logs in as root with the keys of ssh-agent and ~/.ssh/id_*. It accepts only
the host keys that Luna derives. For nodes with the host keys of their osimage, it reads
~/.ssh/known_hosts and /etc/ssh/ssh_known_hosts. A node is missed after two minutes
without progress, or after the time in --timeout.

The command leaves out a change of root's keys or account after which its own key could
not log in, and reports a problem. A sync with another key removes the old key.

Nodes with the same result share an entry. With --dry-run, the command shows what
differs, but never the content of a secret file.

Exit status: 0 success, 1 a node was missed or has a problem, 2 wrong usage, 255 a node
does not exist.
`,
		Annotations: selectingNodes(),
		Example: `  luna node sync '*'
  luna node sync %compute --dry-run
  luna node sync node[001-100] -i /root/.ssh/cluster -o json`,
		RunE: a.do(func(ctx context.Context, s *session) error {
			if o.Port < 1 || o.Parallel < 1 {
				return usagef("the arguments --port and --parallel/-w cannot be less than 1")
			}
			if o.DryRun = s.DryRun; s.given("timeout") {
				o.Timeout = cmp.Or(a.timeout, longestSync)
			}
			if err := o.Check(); err != nil {
				return usagef("%v", err)
			}
			ctx, stop := untilHangup(ctx)
			defer stop()
			return o.run(ctx, s)
		}),
	}
	o.out.list(named(c))
	f := c.Flags()
	f.StringArrayVarP(&o.keys, "identity", "i", nil, "file with the private SSH key; can be repeated")
	f.StringVar(&o.knownHosts, "known-hosts", "", "file with further host keys that are accepted for all nodes")
	f.BoolVar(&o.onHead, "on-head", false, "let the head connect to the nodes, with the SSH keys of its root")
	f.BoolVar(&o.AllowLockout, "allow-lockout", false, "also make the changes after which the SSH key of this sync cannot log in")
	f.BoolVar(&o.Promoted, "promoted", false, "try no draft of a file")
	f.BoolVar(&o.Overrule, "overrule", false, "also try the drafts that have failed, or have no result on another node")
	f.IntVar(&o.Port, "port", filesync.DefaultPort, "port of sshd on the nodes")
	f.IntVarP(&o.Parallel, "parallel", "w", filesync.DefaultParallel, "maximum number of concurrent connections to nodes")
	c.MarkFlagsMutuallyExclusive("on-head", "identity")
	c.MarkFlagsMutuallyExclusive("on-head", "known-hosts")
	return c
}

// syncing has the options of luna node sync.
type syncing struct {
	filesync.SyncRequest
	out        output
	keys       []string
	knownHosts string
	onHead     bool
}

func (o *syncing) run(ctx context.Context, s *session) error {
	var nodes []string
	done, counting := map[string]filesync.SyncResult{}, terminal.Is(s.cmd.ErrOrStderr())
	err := o.sync(ctx, s, func(e api.JobEvent) {
		if e.Message != "" {
			s.warn("%s", e.Message)
		}
		if nodes = append(nodes, e.Nodes...); e.Sync != nil {
			if done[e.Sync.Node] = *e.Sync; counting {
				fmt.Fprintf(s.cmd.ErrOrStderr(), "\r%d of %s done\x1b[K", len(done), plural.Count(len(nodes), "node", "nodes"))
			}
		}
	})
	if counting && len(done) > 0 {
		fmt.Fprint(s.cmd.ErrOrStderr(), "\r\x1b[K")
	}
	if err != nil && len(nodes) == 0 {
		return err
	}
	results, byState := make([]filesync.SyncResult, len(nodes)), map[string][]string{}
	for i, name := range nodes {
		r, ok := done[name]
		if !ok {
			r = filesync.SyncResult{Node: name, State: filesync.Missed, Error: fmt.Sprint("no result: ", err)}
		}
		results[i], byState[r.State] = r, append(byState[r.State], name)
	}
	if err := o.out.text(s.stdout(), results, view.SyncText(results, o.DryRun)); err != nil {
		return err
	}
	var failed []string
	for _, state := range []string{filesync.Incomplete, filesync.Missed} {
		if names := byState[state]; names != nil {
			failed = append(failed, state+": "+hostlist.Compress(names))
		}
	}
	if failed != nil {
		return refusef("node", "", "%s", strings.Join(failed, "\n"))
	}
	return nil
}

// sync syncs the nodes from this machine or from the head, with the events of api.Client.Sync.
func (o *syncing) sync(ctx context.Context, s *session, progress func(api.JobEvent)) error {
	onHead := func() error {
		head := s.within(0) // the head limits the time of each node
		head.DryRun = false // SyncRequest has its own DryRun
		return head.Sync(ctx, s.name, o.SyncRequest, progress)
	}
	if o.onHead {
		return onHead()
	}
	heads := s.within(max(o.Timeout, filesync.DefaultTimeout))
	setups, err := heads.Setups(ctx, s.name, o.Drafts())
	if errors.Is(err, inventory.ErrDenied) && o.keys == nil && o.knownHosts == "" { // an operator may not see the secrets
		return onHead()
	}
	if err != nil {
		return err
	}
	login, err := filesync.NewLogin(ctx, o.keys, o.knownHosts)
	if err != nil {
		return err
	}
	defer login.Close()
	for _, n := range setups.Nodes {
		progress(api.JobEvent{Nodes: []string{n.Name}})
	}
	syncer := filesync.Syncer{
		Heads: heads, Login: login, Request: o.SyncRequest,
		Done: func(r filesync.SyncResult) { progress(api.JobEvent{Sync: &r}) },
		Warn: func(text string) { progress(api.JobEvent{Message: text}) },
	}
	if setups.Drafts != nil && !o.DryRun {
		s.mustFinish.Store(true)
		defer context.AfterFunc(ctx, func() { s.warn("waiting until no node has an untested draft: a second Ctrl-C leaves it there") })()
	}
	return syncer.Sync(ctx, s.name, setups)
}
