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
	"github.com/clustervision/luna/cli/internal/syntax12"
	"github.com/clustervision/luna/cli/internal/terminal"
	"github.com/clustervision/luna/cli/internal/view"
	"github.com/clustervision/luna/inventory"
)

func nodeCommand(a *app) *cobra.Command {
	return objectCommand(a, "node", "Manage nodes, the machines that Luna provisions", "  luna node list",
		nodeList(a), nodeShow(a), nodeHardware(a), nodeAdd(a), nodeChange(a), nodeAssign(a), nodeBMC(a), nodeNextBoot(a), nodeConsole(a), nodeSync(a), nodeRedeploy(a), nodeSlurmReboot(a), nodeSlurmPower(a), nodeReinstall(a), nodeAdopt(a), nodeNetboot(a))
}

// aboutSelections explains inventory.SelectNodes in the help of every command for existing nodes.
const aboutSelections = `
NAME selects nodes with these expressions, evaluated from left to right:
  node001, node[001-003,007]   nodes by name, as a hostlist
  *                            all nodes
  %GROUP, %rack[1-4]           all nodes of a group or of several groups
  @TAG                         all nodes with a tag
  A,B                          nodes in A or in B
  A,-B or A!B                  nodes in A, but not in B
  A&B                          nodes in A and in B
For example, %compute,-node007 selects the group compute without node007, and
'%compute&@gpu,login1' selects the nodes of compute with the tag gpu, and login1.
'*', '!' and '&' must be quoted in a shell.`

// isPlainName reports whether a selection can only be the name of a single node.
func isPlainName(selection string) bool { return !strings.ContainsAny(selection, "[,%@!&*") }

func nodeList(a *app) *cobra.Command {
	var l nodeListing
	var unknown bool
	c := &cobra.Command{
		Use:   "list [STATES] [NAME]",
		Short: "List the nodes, sorted by group and name",
		Long: `List all nodes, or the nodes in NAME, sorted by group and name. With --known-hosts,
print the SSH host keys with the names and addresses of each node, for
/etc/ssh/ssh_known_hosts.

On a terminal, the list shows the states of the nodes, the most urgent state first.
Nodes with the same state and reason share a row. With --long, each node has a row with
its image version, switch port and tags. With -1 or -o table, and in a pipe, the list
shows the groups, MAC addresses and IP addresses.

STATES selects nodes by state, for example failed,stalled. These are the states:
  failed    a stage of the boot failed
  looping   three unintended boots within an hour, and never up for ten minutes
  stalled   no report, or no answer to pings, within the timeout of the stage
  down      the node was up, and no longer answers pings
  booting   the node boots at the moment
  service   the node has started a shell instead of an installation
  new       no head has seen the node
  off       an administrator has switched the node off with lpower
  booted    installed, or started from its own disk, but no answer to pings yet
  up        the operating system answers pings

With --unknown, list the machines that have sent DHCP requests in the last 24 hours, and
are no nodes. ` + "`luna node assign`" + ` makes them nodes.
` + aboutSelections,
		Example: `  luna node list failed,stalled
  luna node list -g compute
  luna node list up @gpu,-node007 --long
  luna node list --unknown
  luna node list --known-hosts >/etc/ssh/ssh_known_hosts`,
		Args: func(cmd *cobra.Command, args []string) error {
			_, names := stateFilter(args)
			return noArgs(cmd, names[min(1, len(names)):])
		},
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
	f.BoolVarP(&l.oneLine, "one-line", "1", false, "print one line for each node, with its addresses")
	f.BoolVarP(&l.long, "long", "l", false, "print one line for each node, with its state")
	f.BoolVar(&l.knownHosts, "known-hosts", false, "print the SSH host keys of the nodes in the format of known_hosts")
	f.BoolVar(&unknown, "unknown", false, "list the unknown machines instead of the nodes")
	f.BoolVar(&l.outdated, "outdated", false, "only the nodes whose image version or settings are out of date")
	syntax12.Modern(c, "known-hosts", "unknown", "long", "outdated")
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
	filter, names := stateFilter(s.cmd.Flags().Args())
	s.name = strings.Join(names, "")
	if l.knownHosts {
		return printKnownHosts(ctx, s, l.group)
	}
	all, err := listNodes(ctx, s, l.group)
	if err != nil {
		return err
	}
	slices.SortStableFunc(all, func(a, b api.Node) int {
		return cmp.Or(strings.Compare(a.Group, b.Group), strings.Compare(a.Name, b.Name))
	})
	terminal := terminal.Is(s.stdout())
	grouped := terminal && !l.oneLine && !l.long && !s.given("output")
	states := map[string]api.NodeState{}
	if grouped || l.long || l.outdated || filter != nil {
		list, err := s.States(ctx, s.name)
		if err != nil {
			return err
		}
		for _, state := range list {
			states[state.Name] = state
		}
		all = slices.DeleteFunc(all, func(n api.Node) bool {
			hasOtherState := filter != nil && !slices.Contains(filter, states[n.Name].State)
			return hasOtherState || (l.outdated && !api.IsOutdated(states[n.Name]))
		})
	}
	if grouped {
		var selected []api.NodeState
		for _, n := range all {
			selected = append(selected, states[n.Name])
		}
		text := view.NewScreen(s.stdout())
		text.NodeStates(selected, time.Now())
		_, err = io.WriteString(s.stdout(), text.String())
		return err
	}
	return l.out.print(s.stdout(), nonNil(all), func() *view.Table {
		if l.long {
			return view.StatesTable(all, states, time.Now())
		}
		t := view.NodesTable(all, l.oneLine || terminal, noAddress(s))
		t.Tight = terminal
		return t
	})
}

// printKnownHosts prints the SSH host keys, and on stderr the nodes without a listed key.
func printKnownHosts(ctx context.Context, s *session, group string) error {
	known, err := s.KnownHosts(ctx, group, s.name)
	if err != nil {
		return err
	}
	if len(known.Without) > 0 {
		notices(s, []string{"not listed: " + inventory.CompressHostlist(known.Without) + ", whose osimage has keep_identity set"})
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

// noAddress returns the text for an interface without an address: a dash on a terminal, empty in a
// pipe.
func noAddress(s *session) string {
	if terminal.Is(s.stdout()) {
		return view.Unset
	}
	return ""
}

func nodeShow(a *app) *cobra.Command {
	var out output
	var script string
	var comment, origin, bmc, all bool
	c := named(&cobra.Command{
		Use:   "show NAME",
		Short: "Show nodes or their boot scripts",
		Long: `Show nodes. On a terminal, a single name shows the state of the node, and the stages of
its last two boots. With --all or -o table, for several nodes, and in a pipe, show a
table with all settings. A BMC with Redfish adds the serial number, the firmware versions
and the health: see luna node bmc.

With -o json, a single name returns an object, and any other selection returns an
array. With --origin, also show the values that a node gets from its group,
osimage, bmcsetup, networks and the cluster, and the source of each value. With --bmc,
show the user and the password of the BMC of each node in plain text. --bmc needs a
credential with the role admin.
` + aboutSelections,
		Example: `  luna node show node001
  luna node show node001 --script boot
  luna node show node[001-003] --origin
  luna node show %compute --bmc`,
		RunE: a.do(func(ctx context.Context, s *session) error {
			if bmc {
				return printBMCs(ctx, s, &out)
			}
			nodes, err := s.NodesNamed(ctx, s.name)
			switch {
			case err != nil:
				return err
			case script != "":
				return printScripts(ctx, s, nodes, script)
			case origin:
				return printNodeOrigins(ctx, s, &out, nodes)
			case comment:
				return printComments(s, nodes, func(n api.Node) *string { return n.Comment })
			}
			if refreshBMCFacts(ctx, s, nodes); terminal.Is(s.stdout()) && !all && !out.raw && !s.given("output") && len(nodes) == 1 {
				return printNodeScreen(ctx, s, nodes[0])
			}
			return printSelected(s, &out, nodes, func(n api.Node) *view.Table { return view.NodeTable(n, time.Now(), noAddress(s)) })
		}),
	})
	out.show(c)
	f := c.Flags()
	f.VarP(choice{&script, []string{"boot", "install"}}, "script", "s", "print the boot script or the installation script of the node")
	f.BoolVarP(&comment, "comment", "C", false, "print the comment")
	f.BoolVar(&origin, "origin", false, "show the source of each value")
	f.BoolVar(&bmc, "bmc", false, "show user and password of the BMC")
	f.BoolVarP(&all, "all", "a", false, "show the table with all settings, as in a pipe")
	syntax12.Modern(c, "origin", "bmc", "all")
	c.MarkFlagsMutuallyExclusive("raw", "script", "comment")
	c.MarkFlagsMutuallyExclusive("origin", "script", "comment", "bmc")
	return c
}

func nodeAdd(a *app) *cobra.Command {
	var interfaces interfaceAddresses
	var tags []string
	c := a.editCommand(&cobra.Command{
		Use:   "add [NAME] -g GROUP",
		Short: "Add nodes",
		Long: `Add nodes. If one node is refused, nothing is changed. NAME can be a hostlist. Without
NAME, the command adds one node with the next free name.

Each node gets the next free address on each interface of its group, or the address in
--interface. With a '+' after the address, the first node gets the address, and each
further node gets the next address. If the output is a pipe, the command prints the
names of the new nodes, one on each line.
` + aboutAssignments("node"),
		Example: `  luna node add node[001-100] -g compute
  luna node add node001 -g compute --mac 52:54:00:00:00:01
  luna node add node[001-100] -g compute -i BOOTIF 10.30.1.1+
  luna node add node[001-100] group=compute BOOTIF=10.30.1.1+ tags=gpu,rack7`,
	}, "node", "", func(_ context.Context, _ *session, ch *fieldChanges) error {
		if _, given := ch.fields["group"]; !given {
			return usagef("the following arguments are required: --group/-g")
		}
		if len(tags) > 0 {
			ch.fields["tags"] = tags
		}
		return interfaces.set(ch)
	})
	f := c.Flags()
	f.Var(listOption{&tags}, "tag", "tags of the nodes, comma separated")
	f.VarP(&interfaces, "interface", "i", "interface and address; a + after the address: address of the first node")
	syntax12.Modern(c, "tag", "interface")
	required(c, "group")
	return c
}

func nodeChange(a *app) *cobra.Command {
	var interfaces interfaceAddresses
	var tag, untag []string
	c := a.editCommand(&cobra.Command{
		Use:   "change NAME",
		Short: "Change nodes",
		Long: `Change nodes. If one change is refused, nothing is changed. After a change of the
group, a node keeps each address in a network that the new group also uses. With a '+'
after an address, the first node gets the address, and each further node gets the next
address.
` + aboutSelections,
		Example: `  luna node change node001 --mac 52:54:00:12:34:56
  luna node change node001 --switch switch01 --port 7
  luna node change node[001-100] -i BOOTIF 10.30.1.1+
  luna node change %compute --tag gpu --untag spare`,
	}, "node", "", func(_ context.Context, s *session, ch *fieldChanges) error {
		if s.given("tag") {
			ch.fields["tags+"] = tag
		}
		if s.given("untag") {
			ch.fields["tags-"] = untag
		}
		return interfaces.set(ch)
	})
	f := c.Flags()
	f.VarP(&interfaces, "interface", "i", "interface and new address, such as -i BOOTIF 10.30.0.77")
	f.Var(listOption{&tag}, "tag", "add these tags, comma separated")
	f.Var(listOption{&untag}, "untag", "remove these tags, comma separated")
	syntax12.Modern(c, "tag", "untag")
	c.MarkFlagsMutuallyExclusive("group", "interface")
	return c
}

// listOption is an option with words, separated by commas. The head refuses empty words and words with line breaks.
type listOption struct{ words *[]string }

func (listOption) String() string { return "" }
func (listOption) Type() string   { return "strings" }

func (o listOption) Set(text string) error {
	*o.words = append(*o.words, strings.Split(text, ",")...)
	return nil
}

// interfaceAddresses is the value of the option --interface: IF=IP, repeatable.
type interfaceAddresses []string

func (v *interfaceAddresses) String() string { return "" }
func (v *interfaceAddresses) Type() string   { return syntax12.PairType }

// Set accepts any text, because a bad address is a bad value and not wrong usage.
func (v *interfaceAddresses) Set(s string) error {
	*v = append(*v, s)
	return nil
}

func (v *interfaceAddresses) set(ch *fieldChanges) error {
	for _, s := range *v {
		name, ip, _ := strings.Cut(s, "=")
		if ip == "" {
			return inventory.Errorf(inventory.KindInvalid, "node", "", "interface '%s' needs an IP address", name)
		}
		ch.setAddress(name, ip)
	}
	return nil
}

// setAddress sets the address of an interface of the nodes.
func (ch *fieldChanges) setAddress(name, ip string) {
	family := "4"
	if strings.Contains(ip, ":") {
		family = "6"
	}
	interfaces, _ := ch.fields["interfaces"].(map[string]map[string]string)
	if interfaces == nil {
		interfaces = map[string]map[string]string{}
		ch.fields["interfaces"] = interfaces
	}
	if interfaces[name] == nil {
		interfaces[name] = map[string]string{}
	}
	if earlier := interfaces[name][family]; earlier != "" && earlier != ch.address(ip) {
		ch.warnings = append(ch.warnings, name+" is given more than once: only the last address counts")
	}
	interfaces[name][family] = ch.address(ip)
}

// printBMCs prints the users and passwords of the BMCs of nodes.
func printBMCs(ctx context.Context, s *session, out *output) error {
	all, err := s.BMCs(ctx, s.name, true)
	if err != nil {
		return err
	}
	if !out.isTable() && isPlainName(s.name) {
		return out.print(s.stdout(), all[0], nil)
	}
	return out.print(s.stdout(), all, func() *view.Table {
		t := &view.Table{Header: []string{"Name", "Address", "User", "Password", "State"}}
		for _, b := range all {
			state := "in use"
			switch {
			case b.User+b.Password == "":
				state = "the group has no bmcsetup"
			case !b.Known:
				state = "not confirmed yet"
			case b.Pending:
				state = "in use, replaced when the node boots"
			}
			t.Add(b.Name, b.Address, b.User, b.Password, state)
		}
		return t
	})
}

func printScripts(ctx context.Context, s *session, nodes []api.Node, step string) error {
	for _, n := range nodes {
		text, err := s.Script(ctx, n.Name, step)
		if err != nil {
			return err
		}
		if err := view.WriteText(s.stdout(), text); err != nil {
			return err
		}
	}
	return nil
}

// stateFilter splits the arguments of luna node list into states and names.
func stateFilter(args []string) (states, names []string) {
	for i, arg := range args {
		words := strings.Split(arg, ",")
		if slices.ContainsFunc(words, func(w string) bool { return !slices.Contains(api.NodeStates, w) }) {
			return states, args[i:]
		}
		states = append(states, words...)
	}
	return states, nil
}

// printNodeScreen prints the state and the last two boots of a node.
func printNodeScreen(ctx context.Context, s *session, listed api.Node) error {
	n, err := s.Node(ctx, listed.Name)
	if err != nil {
		return err
	}
	n.BMC = listed.BMC
	states, err := s.States(ctx, n.Name)
	if err != nil {
		return err
	}
	text := view.NewScreen(s.stdout())
	text.Node(n, states[0], time.Now())
	_, err = io.WriteString(s.stdout(), text.String())
	return err
}
