package cli

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/bmc"
	"github.com/clustervision/luna/cli/syntax12"
	"github.com/clustervision/luna/cli/terminal"
	"github.com/clustervision/luna/cli/view"
	"github.com/clustervision/luna/internal/plural"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
)

// Power returns the command lpower, which is a separate program. The main function starts lpower
// with [Run].
func Power() *cobra.Command {
	a := &app{}
	return a.program(powerCommand(a))
}

func powerCommand(a *app) *cobra.Command {
	var groups string
	var names []string
	var p power
	c := &cobra.Command{
		Use:   "lpower [NAME] status|on|off|shutdown|reset|cycle|identify|noidentify",
		Short: "Switch nodes on and off through their BMCs, or show the power state",
		Long: `Switch nodes on and off through their BMCs, show the power state, or switch the
identification light (with IPMI for 255 seconds). The operation can also come first.
luna node nextboot selects the boot device.

The heads connect to the BMCs over IPMI 2.0, or over Redfish if a BMC does not work
with IPMI. If possible, a head with an address in the network of the BMCs is used,
otherwise the answering head. The address of a BMC is the address of the interface BMC
of the node. Passwords stay on the heads, and a credential with the role operator is
sufficient. Luna stores the present password of each BMC. After a change of the
password in a bmcsetup, the old password is used until the node boots and gets the new
password.

off cuts the power. shutdown asks the operating system to stop, and waits until the
machine is off: for 5 minutes, or the time in --timeout. shutdown never cuts the power.

Ctrl-C also stops the work on the heads. Operations already sent to a BMC are
completed.

The output has one line for each node, in the order of NAME. On a terminal, nodes with
the same result share a line, printed at the end. The lines have these forms:
  NODE: on, NODE: off      power state, for status
  NODE: OPERATION          the BMC has confirmed the result of the operation
  NODE: cycle accepted     the BMC accepted the cycle, and the node is on, but
                           was never seen off
  NODE: Error ...          reason of a failure, on stderr
If a selected node or group does not exist, no node is switched. on, reset and cycle
skip a node in maintenance, unless NAME is only this node.

Many nodes that start at the same time need much current. With --delay, on, cycle and
reset take one node after the other, with a pause after each answer of a BMC. After
Ctrl-C, the command names the nodes that it has not switched.

The timeout for each BMC is 20 seconds, or the time in --timeout. Without it, status waits
4 seconds for a BMC that is completely silent and has not worked with IPMI before.

Exit status: 0 success, 1 at least one node failed, 2 wrong usage, 255 a node or group
does not exist.
`,
		Annotations: selectingNodes(),
		Example: `  lpower node[001-100] status
  lpower reset node001 node002
  lpower -g compute,login on --delay 2s
  lpower %compute,-node007 cycle --dry-run`,
		Args: func(_ *cobra.Command, args []string) (err error) {
			names, p.Do, err = powerArgs(args, groups)
			return err
		},
		RunE: a.do(func(ctx context.Context, s *session) error {
			if p.Parallel < 1 {
				return usagef("argument --parallel/-w: it cannot be less than 1")
			}
			if p.delay < 0 {
				return usagef("argument --delay: %v is negative: give a time such as 2s", p.delay)
			}
			starts := slices.Contains([]bmc.Op{bmc.On, bmc.Cycle, bmc.Reset}, bmc.Op(p.Do))
			if p.delay > 0 && !starts {
				return usagef("argument --delay: %s starts no machine: use the option with on, cycle or reset", p.Do)
			}
			selection, err := powerSelection(names, groups)
			if err != nil {
				return err
			}
			if s.given("timeout") {
				p.Timeout = a.timeout
			}
			s.name = selection
			return p.run(ctx, s, selection)
		}),
	}
	f := c.Flags()
	f.StringVarP(&groups, "groups", "g", "", "also select the nodes of these groups (a hostlist)")
	f.StringVarP(&p.Interface, "interface", "i", "BMC", "interface with the address of the BMC")
	f.IntVarP(&p.Parallel, "parallel", "w", bmc.DefaultParallel, "maximum number of concurrent connections to BMCs")
	f.DurationVar(&p.delay, "delay", 0, "pause between two nodes for on, cycle and reset, such as 2s")
	syntax12.Modern(c, "delay")
	return c
}

// powerArgs splits the arguments into the nodes and the operation, which is the last word or else the first.
func powerArgs(args []string, groups string) (names []string, do string, err error) {
	if len(args) == 0 {
		return nil, "", errors.New("the following arguments are required: NAME or -g GROUPS, and what to do")
	}
	last := len(args) - 1
	names, do = args[:last], args[last]
	if _, err := bmc.ParseOp(do); err != nil {
		if _, notFirst := bmc.ParseOp(args[0]); notFirst != nil {
			return nil, "", err
		}
		names, do = args[1:], args[0]
	}
	if len(names) == 0 && groups == "" {
		return nil, "", errors.New("the following arguments are required: NAME, or -g GROUPS; all nodes are '*'")
	}
	return names, do, nil
}

// powerSelection returns a selection with the nodes of NAME, if given, and of the groups.
func powerSelection(name []string, groups string) (string, error) {
	if groups == "" {
		return strings.Join(name, ","), nil
	}
	list, err := hostlist.Expand(groups)
	if err != nil {
		return "", inventory.Errorf(inventory.KindInvalid, "group", groups, "%v", err)
	}
	terms := slices.Clone(name)
	for _, g := range list {
		terms = append(terms, "%"+g)
	}
	return strings.Join(terms, ","), nil
}

// power is a power command for many nodes. A head executes the command.
type power struct {
	api.PowerRequest
	nodes   []string                    // in the order of the selection
	results map[string]*api.PowerResult // results of finished nodes, by name
	printed int                         // number of printed nodes
	all     view.Results
	quiet   bool          // print only errors
	delay   time.Duration // between two nodes
	left    []string      // nodes that still wait for their turn
}

func (p *power) run(ctx context.Context, s *session, selection string) error {
	p.DryRun, p.results = s.DryRun, map[string]*api.PowerResult{}
	terminal, counted := terminal.Is(s.cmd.ErrOrStderr()), false
	head := s.within(0) // the head limits the time of each BMC
	head.DryRun = false // PowerRequest has its own DryRun
	progress := func(e api.JobEvent) {
		if len(e.Nodes) > 0 {
			p.nodes = e.Nodes
		}
		if e.Message != "" {
			s.warn("%s", e.Message)
		}
		if e.Power == nil {
			return
		}
		p.results[e.Power.Node] = e.Power
		p.printFinished(s)
		if terminal && len(p.nodes) > 1 && e.Power.Head != "" { // the head contacted the BMC
			counted = true
			fmt.Fprintf(s.cmd.ErrOrStderr(), "\r%d of %d nodes done\x1b[K", len(p.results), len(p.nodes))
		}
	}
	var err error
	if p.delay > 0 && !p.DryRun {
		err = p.inTurn(ctx, head, selection, progress)
	} else {
		err = head.Power(ctx, selection, p.PowerRequest, progress)
	}
	if len(p.nodes) == 0 {
		return err // the head refused the command
	}
	if counted {
		fmt.Fprint(s.cmd.ErrOrStderr(), "\r\x1b[K")
	}
	if err != nil {
		why := err.Error()
		if ctx.Err() != nil {
			why = "interrupted"
		}
		p.nodes = slices.DeleteFunc(p.nodes, func(name string) bool { return slices.Contains(p.left, name) })
		for _, name := range p.nodes {
			if p.results[name] == nil {
				p.results[name] = &api.PowerResult{Node: name, Error: why + ": whether the BMC obeyed is not known"}
			}
		}
		p.printFinished(s)
	}
	p.all.Flush()
	p.warnOfUnverified(s)
	if len(p.left) > 0 {
		s.warn("not switched: %s", hostlist.Compress(p.left))
		return err
	}
	return p.failures()
}

// warnOfUnverified counts the BMCs that have accepted a setting, but do not report it.
func (p *power) warnOfUnverified(s *session) {
	const light = "the state of the light"
	setting := map[bmc.Op]string{bmc.Identify: light, bmc.NoIdentify: light, bmc.NextBoot: "the boot mode or the duration"}[bmc.Op(p.Do)]
	count := 0
	for _, r := range p.results {
		if r.Error == "" && !r.Verified {
			count++
		}
	}
	if setting != "" && count > 0 && !p.DryRun {
		s.warn("the change is not verified for %d of %s: their BMCs have accepted it, but do not report %s", count, plural.Count(len(p.nodes), "node", "nodes"), setting)
	}
}

// printFinished prints the results of finished nodes in the order of the selection, up to the first
// unfinished node.
func (p *power) printFinished(s *session) {
	for ; p.printed < len(p.nodes) && p.results[p.nodes[p.printed]] != nil; p.printed++ {
		r := p.results[p.nodes[p.printed]]
		w, text := s.stdout(), p.Do // the BMC only confirms that reset and identify were accepted
		if p.Do == string(bmc.NextBoot) {
			text += " " + p.Boot.Device
		}
		switch {
		case r.Error != "":
			w, text = s.cmd.ErrOrStderr(), "Error "+terminal.Printable(r.Error)
		case p.quiet:
			continue
		case p.DryRun:
			text = fmt.Sprintf("would ask %s for %s", r.Address, text)
		case p.Do == string(bmc.Status):
			text = r.Power
		case p.Do == string(bmc.Cycle) && !r.Verified:
			text = "cycle accepted"
		}
		p.all.Add(w, r.Node, r.Address, text)
	}
}

// failures returns an error if nodes failed.
func (p *power) failures() error {
	failed, silent := 0, map[string]bool{}
	for _, r := range p.results {
		if r.Error != "" {
			failed++
		}
		if r.Silent {
			silent["'"+r.Head+"'"] = true
		}
	}
	if failed == 0 {
		return nil
	}
	text := fmt.Sprintf("%d of %s failed", failed, plural.Count(len(p.nodes), "node", "nodes"))
	if len(silent) > 0 {
		text += fmt.Sprintf("\nBMCs are asked by the heads, here by head %s: it needs a way to their network", strings.Join(slices.Sorted(maps.Keys(silent)), ", "))
	}
	return refusef("lpower", "", "%s", text)
}
