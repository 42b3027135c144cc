package cli

import (
	"context"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/syntax12"
	"github.com/clustervision/luna/cli/view"
	"github.com/clustervision/luna/inventory"
)

func nodeCommand(a *app) *cobra.Command {
	return objectCommand(a, "node", "Manage nodes, the machines that Luna provisions", "  luna node list",
		nodeList(a), nodeStatus(a), nodeShow(a), nodeHardware(a), nodeAdd(a), nodeSet(a), asChange(nodeSet(a), "group", "interface"), nodeAssign(a), nodeBMC(a), nodeNextBoot(a), nodeConsole(a), nodeSync(a), nodeRedeploy(a), nodeSlurmReboot(a), nodeSlurmPower(a), nodeReinstall(a), nodeAdopt(a), nodeNetboot(a))
}

func nodeShow(a *app) *cobra.Command {
	var out output
	var script string
	var comment, origin, bmc bool
	c := named(&cobra.Command{
		Use:   "show NAME",
		Short: "Show nodes or their boot scripts",
		Long: `Show the settings and the state of nodes. For a single node, the plain output also has
the stages of its last two boots. A BMC with Redfish adds the serial number, the firmware versions
and the health: see luna node bmc.

With -o json, a single name returns an object, and any other selection returns an
array. With --origin, also show the values that a node gets from its group,
osimage, bmcsetup, networks and the cluster, and the source of each value. With --bmc,
show the user and the password of the BMC of each node in plain text. --bmc needs a
credential with the role admin.
`,
		Annotations: selectingNodes(),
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
			refreshBMCFacts(ctx, s, nodes)
			return printNodes(ctx, s, &out, nodes)
		}),
	})
	out.showAll(c)
	f := c.Flags()
	f.VarP(choice{&script, []string{"boot", "install"}}, "script", "s", "print the boot script or the installation script of the node")
	f.BoolVarP(&comment, "comment", "C", false, "print the comment")
	f.BoolVar(&origin, "origin", false, "show the source of each value")
	f.BoolVar(&bmc, "bmc", false, "show user and password of the BMC")
	syntax12.Modern(c, "origin", "bmc")
	c.MarkFlagsMutuallyExclusive("raw", "script", "comment")
	c.MarkFlagsMutuallyExclusive("origin", "script", "comment", "bmc")
	return c
}

func nodeAdd(a *app) *cobra.Command {
	var interfaces interfaceAddresses
	var tags []string
	c := a.editCommand(&cobra.Command{
		Use:   "add [NAME] group=GROUP [KEY=VALUE...]",
		Short: "Add nodes",
		Long: `Add nodes. If one node is refused, nothing is changed. NAME can be a hostlist. Without
NAME, the command adds one node with the next free name.

Each node gets the next free address on each interface of its group, unless you give one.
If the output is a pipe, the command prints the
names of the new nodes, one on each line.
` + aboutAssignments("node"),
		Example: `  luna node add node[001-100] group=compute
  luna node add node001 group=compute mac=52:54:00:00:00:01 BOOTIF=10.30.0.7
  luna node add node[001-100] group=compute BOOTIF=10.30.1.1+ tags=gpu,rack7`,
	}, "node", "", func(_ context.Context, s *session, ch *fieldChanges) error {
		if _, given := ch.fields["group"]; !given {
			return usagef("%s", lacksOptions(s.cmd, "--group/-g"))
		}
		ch.extend("tags", tags)
		return interfaces.set(ch)
	})
	f := c.Flags()
	f.Var(listOption{&tags}, "tag", "tags of the nodes, comma separated")
	f.VarP(&interfaces, "interface", "i", "interface and address; a + after the address: address of the first node")
	syntax12.Modern(c, "tag", "interface")
	required(c, "group")
	return c
}

func nodeSet(a *app) *cobra.Command {
	var interfaces interfaceAddresses
	var tag, untag []string
	c := a.editCommand(&cobra.Command{
		Use:   "set NAME KEY=VALUE...",
		Short: "Change the settings of nodes",
		Long: `Change the settings of nodes. The osimage and the interfaces of a node come from its
group. In another group, a node keeps each address in a network that this group also uses.
` + aboutAssignments("node") + "\n",
		Annotations: selectingNodes(),
		Example: `  luna node set node001 mac=52:54:00:12:34:56 BOOTIF=10.30.0.77
  luna node set node001 node002 group=gpu comment='new GPUs'
  luna node set node[001-100] BOOTIF=10.30.1.1+
  luna node set %compute tags+=gpu tags-=spare`,
	}, "node", "", func(_ context.Context, _ *session, ch *fieldChanges) error {
		ch.extend("tags+", tag)
		ch.extend("tags-", untag)
		return interfaces.set(ch)
	})
	f := c.Flags()
	f.VarP(&interfaces, "interface", "i", "interface and new address, such as -i BOOTIF 10.30.0.77")
	f.Var(listOption{&tag}, "tag", "add these tags, comma separated")
	f.Var(listOption{&untag}, "untag", "remove these tags, comma separated")
	syntax12.Modern(c, "tag", "untag")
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

// printNodes prints the output of luna node show.
func printNodes(ctx context.Context, s *session, out *output, listed []api.Node) error {
	if out.isBordered() {
		return printSelected(s, out, listed, func(n api.Node) *view.Table { return view.NodeTable(n, time.Now()) })
	}
	states := s.BriefStates
	if out.isPlain() { // it also says whether the settings are out of date
		states = s.States
	}
	nodes, err := withStates(ctx, s, listed, states)
	if err != nil {
		return err
	}
	if out.isPlain() && len(nodes) == 1 && nodes[0].State != "" {
		return printNodeScreen(ctx, s, nodes[0])
	}
	return printSelected(s, out, nodes, func(n view.Node) *view.Table { return view.NodeSettings(n, time.Now()) })
}

// printNodeScreen prints the state, the settings and the last two boots of a node.
func printNodeScreen(ctx context.Context, s *session, listed view.Node) error {
	n, err := s.Node(ctx, listed.Name)
	if err != nil {
		return err
	}
	n.BMC = listed.BMC
	text := view.NewScreen(s.stdout())
	text.Node(n, listed.Details, time.Now())
	_, err = io.WriteString(s.stdout(), text.String())
	return err
}
