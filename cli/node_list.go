package cli

import (
	"cmp"
	"context"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/syntax12"
	"github.com/clustervision/luna/cli/view"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/node/maintenance"
	"github.com/clustervision/luna/node/state"
)

const aboutStates = `
STATES selects nodes by state, for example failed,stalled. These are the states:
  failed    a stage of the boot failed
  looping   at least three unexpected boots in an hour, none up for ten minutes
  stalled   no report, or no answer to pings, within the timeout of the stage
  down      the node was up, and no longer answers pings
  booting   the node is booting
  service   the node has started a shell instead of an installation
  netboot   the node has started a netboot entry, such as memtest
  new       no head has seen the node
  off       an administrator has switched the node off with lpower
  booted    installed, or started from its own disk, but no answer to pings yet
  up        the operating system answers pings
Nodes in maintenance have none of these states here. The word maintenance selects them.
`

func nodeList(a *app) *cobra.Command {
	var l nodeListing
	var unknown bool
	c := &cobra.Command{
		Use:   "list [STATES] [NAME]",
		Short: "List the nodes with state, group, image and address",
		Long: `List all nodes, or the nodes in NAME, sorted by group and name. In a pipe, add -o plain to
get the same columns as on a terminal. luna node get prints the columns of your choice.

With --unknown, list the other machines that have sent DHCP requests in the last 24 hours.
luna node assign gives their MAC addresses to nodes.
` + aboutStates,
		Annotations: selectingNodes(),
		Example: `  luna node list
  luna node list failed,stalled
  luna node list 10.30.0.7
  luna node list up %compute --long
  luna node list %gpu -o names
  luna node list --unknown
  luna node list --known-hosts >/etc/ssh/ssh_known_hosts`,
		Args: cobra.ArbitraryArgs,
		RunE: a.do(func(ctx context.Context, s *session) error {
			if !unknown {
				return l.run(ctx, s)
			}
			machines, err := s.Machines(ctx)
			if err != nil {
				return err
			}
			return l.out.print(s.stdout(), machines, func() *view.Table { return view.MachinesTable(machines) })
		}),
	}
	l.out.list(c, view.FormatNames)
	f := c.Flags()
	f.StringVarP(&l.group, "group", "g", "", "only the nodes of this group")
	f.BoolVarP(&l.oneLine, "one-line", "1", false, "print the addresses of all interfaces")
	f.BoolVarP(&l.long, "long", "l", false, "also print the switch port, the tags and the image version")
	f.BoolVarP(&l.long, "all", "a", false, "the same as --long")
	f.BoolVar(&l.knownHosts, "known-hosts", false, "print the SSH host keys of the nodes in the format of known_hosts")
	f.BoolVar(&unknown, "unknown", false, "list the unknown machines instead of the nodes")
	f.BoolVar(&l.outdated, "outdated", false, "only the nodes whose image version or settings are out of date")
	syntax12.Modern(c, "known-hosts", "unknown", "long", "all", "outdated")
	c.MarkFlagsMutuallyExclusive("unknown", "known-hosts", "outdated")
	c.MarkFlagsMutuallyExclusive("unknown", "known-hosts", "one-line", "long")
	c.MarkFlagsMutuallyExclusive("unknown", "group")
	c.MarkFlagsMutuallyExclusive("known-hosts", "output")
	return c
}

// nodeListing has the options of luna node list.
type nodeListing struct {
	out                                 output
	group                               string
	oneLine, long, knownHosts, outdated bool
}

func (l *nodeListing) run(ctx context.Context, s *session) error {
	states := takeStates(ctx, s)
	if l.knownHosts {
		return printKnownHosts(ctx, s, l.group)
	}
	nodes, err := l.selected(ctx, s, states)
	if err != nil {
		return err
	}
	reasons := maintenance.Reasons{}
	for _, n := range nodes {
		reasons.Add(n.Name, n.Maintenance)
	}
	if l.out.isBordered() && len(reasons) > 0 { // scripts know the columns of this table
		s.note("in maintenance: %s", reasons)
	}
	return l.out.print(s.stdout(), nodes, func() *view.Table { return l.table(nodes) })
}

// selected returns the nodes of the list. It asks the head only for as much of their states as the list needs.
func (l *nodeListing) selected(ctx context.Context, s *session, states []string) ([]view.Node, error) {
	all, err := listNodes(ctx, s, l.group)
	if err != nil {
		return nil, err
	}
	slices.SortStableFunc(all, func(a, b api.Node) int {
		return cmp.Or(strings.Compare(a.Group, b.Group), strings.Compare(a.Name, b.Name))
	})
	if l.long || l.outdated || states != nil {
		known, err := s.States(ctx, s.name)
		return slices.DeleteFunc(joinStates(all, known), func(n view.Node) bool {
			hasOtherState := states != nil && !slices.Contains(states, api.CountsAs(n.Details))
			return hasOtherState || (l.outdated && !api.IsOutdated(n.Details))
		}), err
	}
	if l.out.isBordered() || l.out.format == view.FormatNames {
		return joinStates(all, nil), nil
	}
	return withStates(ctx, s, all, s.BriefStates)
}

func (l *nodeListing) table(nodes []view.Node) *view.Table {
	if l.out.isBordered() {
		return l.borderedTable(nodes)
	}
	slices.SortStableFunc(nodes, func(a, b view.Node) int {
		return cmp.Or(hostlist.Natural(a.Group, b.Group), hostlist.Natural(a.Name, b.Name))
	})
	return view.WithMaintenance(l.plainTable(nodes), nodes)
}

func (l *nodeListing) plainTable(nodes []view.Node) *view.Table {
	switch {
	case l.long:
		return view.LongNodeList(nodes, time.Now())
	case l.oneLine:
		return view.AddressList(nodes)
	}
	return view.NodeList(nodes)
}

func (l *nodeListing) borderedTable(nodes []view.Node) *view.Table {
	if l.long {
		return view.StatesTable(nodes, time.Now())
	}
	all := make([]api.Node, len(nodes))
	for i, n := range nodes {
		all[i] = n.Node
	}
	return view.NodesTable(all, l.oneLine)
}

// statesFunc is the method States or BriefStates of a client.
type statesFunc = func(ctx context.Context, names string) ([]state.NodeState, error)

// withStates adds the present states to the nodes of the command.
func withStates(ctx context.Context, s *session, nodes []api.Node, method statesFunc) ([]view.Node, error) {
	states, err := method(ctx, s.name)
	if err != nil {
		return nil, err
	}
	return joinStates(nodes, states), nil
}

func joinStates(nodes []api.Node, states []state.NodeState) []view.Node {
	byName := make(map[string]state.NodeState, len(states))
	for _, state := range states {
		byName[state.Name] = state
	}
	joined := make([]view.Node, len(nodes))
	for i, n := range nodes {
		state := byName[n.Name]
		joined[i] = view.Node{Node: n, State: state.State, Details: state}
	}
	return joined
}

func nodeStatus(a *app) *cobra.Command {
	l := nodeListing{long: true}
	c := &cobra.Command{
		Use:   "status [STATES] [NAME]",
		Short: "Summarize the states of nodes, with their reasons",
		Long: `Summarize the states of all nodes, or of the nodes in NAME, the most urgent state first.
Nodes with the same state and reason share a row. luna boot follows booting nodes.
` + aboutStates,
		Annotations: selectingNodes(),
		Example:     "  luna node status\n  luna node status failed,stalled %compute",
		Args:        cobra.ArbitraryArgs,
		RunE: a.do(func(ctx context.Context, s *session) error {
			nodes, err := l.selected(ctx, s, takeStates(ctx, s))
			if err != nil {
				return err
			}
			states := make([]state.NodeState, len(nodes))
			for i, n := range nodes {
				states[i] = n.Details
			}
			text := view.NewScreen(s.stdout())
			text.NodeStates(states, time.Now())
			return l.out.text(s.stdout(), states, text.String())
		}),
	}
	l.out.list(c, view.FormatNames)
	c.Flags().StringVarP(&l.group, "group", "g", "", "only the nodes of this group")
	return c
}

// printKnownHosts prints the SSH host keys, and on stderr the nodes without a listed key.
func printKnownHosts(ctx context.Context, s *session, group string) error {
	known, err := s.KnownHosts(ctx, group, s.name)
	if err != nil {
		return err
	}
	if len(known.Without) > 0 {
		notices(s, []string{"not listed: " + hostlist.Compress(known.Without) + ", whose osimage has keep_identity set"})
	}
	_, err = io.WriteString(s.stdout(), known.Text)
	return err
}

// listNodes returns the nodes of the selection in the group. An empty selection or group means no
// restriction.
func listNodes(ctx context.Context, s *session, group string) ([]api.Node, error) {
	switch {
	case s.name == "":
		return s.Nodes(ctx, group)
	case group == "":
		return s.NodesNamed(ctx, s.name)
	}
	return s.NodesNamed(ctx, s.name+"&%"+group)
}

// takeStates returns the states at the beginning of the arguments, and leaves the other arguments as NAME.
func takeStates(ctx context.Context, s *session) (states []string) {
	isName := func(word string) bool {
		if word == api.NodeMaintenance { // a node with this name keeps it
			_, err := s.NodesNamed(ctx, word)
			return err == nil
		}
		return !slices.Contains(state.All, word)
	}
	args := s.cmd.Flags().Args()
	for len(args) > 0 {
		words := strings.Split(args[0], ",")
		if slices.ContainsFunc(words, isName) {
			break
		}
		states = append(states, words...)
		args = args[1:]
	}
	s.name = strings.Join(args, ",")
	return states
}
