package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/view"
	"github.com/clustervision/luna/internal/plural"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
)

func nodeAssign(a *app) *cobra.Command {
	var out output
	var mac, by, from, network, nic string
	var yes bool
	c := &cobra.Command{
		Use:   "assign NAME [MAC]",
		Short: "Assign unknown machines to nodes",
		Long: `Assign the machine with the hardware address MAC to a node, or assign all listed
machines of luna node list --unknown to the nodes in NAME, one machine to each node.
The nodes must exist. Machines without boot firmware, such as BMCs, are left out. The
order of the machines is the order in which they were switched on, or the order of the
switch ports. So a whole rack gets its names in one step. "Similar nodes" are nodes with
a similar MAC address: the machine can be a further network card of such a node.

With --by bmc, each node gets the address that its BMC reports over Redfish. The machines
can be off. If a machine has several ports, the command selects the port in --nic, the
port that has tried to boot, or the only port with a link.

The command prints the assignment and asks for a confirmation. NAME is one argument here,
such as a hostlist.
`,
		Annotations: selectingNodes(),
		Example: `  luna node assign node001 52:54:00:12:34:56
  luna node assign node[001-040] --by port --switch switch01
  luna node assign node[001-040] --by time --yes
  luna node assign %compute --by bmc --dry-run`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 || len(args) > 2 {
				return usagef("one or two arguments are required: NAME [MAC]")
			}
			return nil
		},
	}
	run := a.do(func(ctx context.Context, s *session) error {
		switch {
		case by == "bmc" && mac+from+network != "", by != "bmc" && nic != "":
			return usagef("--nic needs --by bmc, and --by bmc excludes MAC, --switch and --network")
		case by == "bmc":
			return bmcAssignment{&out, nic, yes, bmcTimeout(a, s)}.run(ctx, s)
		case mac != "":
			return s.done(s.Change(ctx, "node", s.name, map[string]any{"mac": mac}, api.Edit{}))
		}
		nodes, err := s.NodesNamed(ctx, s.name)
		if err != nil {
			return err
		}
		machines, err := s.Machines(ctx)
		if err != nil {
			return err
		}
		machines = slices.DeleteFunc(machines, func(m api.Machine) bool {
			return m.Firmware == "" || from != "" && m.Switch != from || network != "" && m.Network != network
		})
		pairs, err := pairMachines(nodes, machines, by)
		if err != nil {
			return err
		}
		if err := out.print(s.stdout(), pairs, func() *view.Table { return view.PairsTable(pairs) }); err != nil {
			return err
		}
		macs := map[string]inventory.MAC{}
		for _, p := range pairs {
			macs[p.Node] = p.Machine.MAC
		}
		return assignMACs(ctx, s, macs, yes)
	})
	c.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) == 2 {
			mac = args[1]
		}
		return run(cmd, args[:1])
	}
	out.list(c)
	f := c.Flags()
	f.VarP(choice{&by, []string{"time", "port", "bmc"}}, "by", "", "order of the machines: time of the first request, or switch port; bmc asks the BMCs (default time)")
	f.StringVar(&nic, "nic", "", "with --by bmc: ID of the network port in Redfish")
	f.StringVar(&from, "switch", "", "only machines at this switch")
	f.StringVar(&network, "network", "", "only machines in this network")
	f.BoolVarP(&yes, "yes", "y", false, "do not ask for a confirmation")
	return c
}

// assignMACs gives nodes their MAC addresses in one change, after a confirmation.
func assignMACs(ctx context.Context, s *session, macs map[string]inventory.MAC, yes bool) error {
	if !yes && !s.DryRun {
		if err := confirm(ctx, s, fmt.Sprintf("Assign %s?", plural.Count(len(macs), "machine", "machines"))); err != nil {
			return err
		}
	}
	d := map[string]any{}
	for node, mac := range macs {
		d[node] = map[string]any{"mac": mac}
	}
	document, err := json.Marshal(map[string]any{"luna": inventory.DocumentVersion, "nodes": d})
	if err != nil {
		return err
	}
	return s.done(s.Apply(ctx, document, inventory.ModeChange))
}

// pairMachines assigns the machines to the nodes. Both must have the same number, because a missing or an additional
// machine would shift all further assignments.
func pairMachines(nodes []api.Node, machines []api.Machine, by string) ([]view.Pair, error) {
	for _, n := range nodes {
		if n.MAC != "" {
			return nil, refusef("node", n.Name, "node '%s' has the MAC address %s: name only nodes without an address", n.Name, n.MAC)
		}
	}
	if len(nodes) != len(machines) {
		return nil, refusef("node", "", "%s and %s: the numbers must be equal, see `luna node list --unknown`, --switch and --network",
			plural.Count(len(nodes), "node", "nodes"), plural.Count(len(machines), "unknown machine", "unknown machines"))
	}
	order := func(a, b api.Machine) int { return cmp.Or(a.First.Compare(b.First), cmp.Compare(a.MAC, b.MAC)) }
	if by == "port" {
		for _, m := range machines {
			if m.Port == "" {
				return nil, refusef("node", "", "the switch port of machine %s is not known", m.MAC)
			}
		}
		order = func(a, b api.Machine) int {
			return cmp.Or(hostlist.Natural(a.Switch, b.Switch), hostlist.Natural(a.Port, b.Port), cmp.Compare(a.MAC, b.MAC))
		}
	}
	slices.SortFunc(machines, order)
	pairs := make([]view.Pair, len(nodes))
	for i, n := range nodes {
		pairs[i] = view.Pair{Node: n.Name, Machine: machines[i]}
	}
	return pairs, nil
}
