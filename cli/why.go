package cli

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/rollout"
	"github.com/clustervision/luna/cli/view"
	"github.com/clustervision/luna/node/filesync"
	"github.com/clustervision/luna/node/state"
)

func whyCommand(a *app) *cobra.Command {
	var out output
	c := &cobra.Command{
		Use:   "why [NAME ...]",
		Short: "Explain why nodes do not boot or do not work",
		Long: `Explain the problems of nodes: the probable cause, the observations that led to the
cause, nodes with the same problem, the changes of the inventory that can be the
cause, and the commands against the problem. Without NAME, the command explains all
problems of the cluster, the worst first: also unknown machines and heads.

The heads observe the requests of the machines, the reports of the installer, the
switches, the BMCs and the answers to pings. docs/reference/diagnosis.md lists all
causes that the heads recognize. If your SSH keys admit you as root, the command also
looks whether the named nodes have their configured interfaces.

Exit status: 0 no problem is known, 1 there are problems, 2 wrong usage or no answer of
a head, 255 a node does not exist.
`,
		Annotations: selectingNodes(),
		Example: `  luna why
  luna why node017
  luna why @rack6 -o json`,
		Args: cobra.ArbitraryArgs,
		RunE: a.do(func(ctx context.Context, s *session) error {
			surveyNodes(ctx, s)
			findings, notes, err := s.WhyWithNotes(ctx, s.name)
			if err != nil {
				return noAnswer(ctx, err)
			}
			text := view.WhyText(findings)
			if len(notes) > 0 {
				text += "\n" + view.WhyText(notes)
			}
			err = out.text(s.stdout(), nonNil(findings), text)
			if err == nil && len(findings) > 0 {
				return &exitError{code: exitRefused}
			}
			return err
		}),
	}
	out.list(c)
	return c
}

// surveyTimeout limits the logins of luna why.
const surveyTimeout = 4 * time.Second

// surveyNodes brings the heads up to date about the missing cards of the named nodes. Without the role or the SSH keys for that, the
// heads answer with what they know.
func surveyNodes(ctx context.Context, s *session) {
	if s.name == "" {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, surveyTimeout)
	defer cancel()
	head := s.within(surveyTimeout)
	states, err := head.BriefStates(ctx, s.name)
	mayRun := func(nodeState state.NodeState) bool { return state.MayRun(nodeState) }
	if err != nil || !slices.ContainsFunc(states, mayRun) { // a deployment costs the head a look at the whole group
		return
	}
	nodes, err := head.Deployments(ctx, s.name, false, nil)
	if err != nil {
		return
	}
	nodes = slices.DeleteFunc(nodes, func(d api.Deployment) bool {
		return d.Interfaces == nil || d.Netboot != "" || !state.MayRun(d.State)
	})
	if len(nodes) == 0 {
		return
	}
	login := sync.OnceValues(func() (*filesync.Login, error) { return filesync.NewLogin(ctx, nil, "") })
	cluster := &rollout.Remote{Head: head, Login: login, Port: filesync.DefaultPort}
	defer logOut(cluster)
	var all sync.WaitGroup
	surveys := make([]filesync.Survey, len(nodes))
	for i, d := range nodes {
		all.Go(func() { surveys[i], _ = cluster.LogIn(ctx, d) })
	}
	all.Wait()
	for _, survey := range surveys {
		if survey.IsEarly {
			s.warn("%s still waits for interface %s, and so far has %s", survey.Node, survey.Absent[0], strings.Join(survey.Cards, ", "))
		}
	}
}
