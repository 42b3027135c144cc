package cli

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/bmc"
	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/inventory/hostlist"
)

const aboutNetboot = `Let the nodes in NAME start a netboot entry at their next boot. The boot after that is
normal again. The program may erase the disks, so the command needs the role admin.

--restart also tells the BMCs to boot from the network once, and resets the machines or
switches them on. Running jobs are lost. Many BMCs with IPMI do not report the boot mode:
add --firmware uefi if such a machine boots with UEFI.

The selection ends if the node gets another MAC address. No export, restore or undo brings
it back. To start an entry at each boot, set the field netboot of the node or its group.
`

func nodeNetboot(a *app) *cobra.Command {
	var entry, firmware string
	var restart, cancel bool
	c := &cobra.Command{
		Use:         "netboot NAME [ENTRY]",
		Short:       "Start memtest or another netboot entry at the next boot",
		Long:        aboutNetboot,
		Annotations: selectingNodes(),
		Example: `  luna node netboot node007 memtest --restart
  luna node netboot node007 --cancel`,
		Args: func(_ *cobra.Command, args []string) error {
			switch {
			case cancel && (len(args) == 0 || restart):
				return usagef("argument --cancel: it takes only NAME")
			case firmware != "" && !restart:
				return usagef("argument --firmware: it needs --restart")
			case cancel:
			case len(args) < 2 || args[len(args)-1] == "":
				return usagef("two arguments are required: NAME and ENTRY (luna netboot list shows the entries)")
			default:
				entry = args[len(args)-1]
			}
			return nil
		},
	}
	run := a.do(func(ctx context.Context, s *session) error {
		if restart {
			return restartInto(ctx, s, entry, firmware, bmcTimeout(a, s))
		}
		w, err := s.NetbootOnce(ctx, s.name, entry)
		if err == nil && cancel && w.Entry == 0 && !s.DryRun {
			s.note("nothing was changed: no entry is selected for one boot of %s. luna netboot list shows all selections", s.name)
		}
		return s.done(w, err)
	})
	c.RunE = func(cmd *cobra.Command, args []string) error {
		if cancel {
			return run(cmd, args)
		}
		return run(cmd, args[:len(args)-1])
	}
	f := c.Flags()
	f.BoolVar(&restart, "restart", false, "restart the machines now through their BMCs")
	f.Var(choice{&firmware, []string{"uefi", "bios"}}, "firmware", "boot mode for --restart; by default the mode that the BMC reports")
	f.BoolVar(&cancel, "cancel", false, "cancel the selection")
	return c
}

// restartInto selects an entry, and restarts the machines. It asks all BMCs first, so that a dead BMC leaves no forgotten selection.
func restartInto(ctx context.Context, s *session, entry, firmware string, timeout time.Duration) error {
	if _, err := s.dry().NetbootOnce(ctx, s.name, entry); err != nil {
		return err
	}
	selected, err := s.NodesNamed(ctx, s.name)
	if err != nil {
		return err
	}
	names := lists.Map(withoutMaintenance(s, selected), func(n api.Node) string { return n.Name })
	if names == nil {
		return nil
	}
	nodes := hostlist.Compress(names)
	status := power{Do: string(bmc.Status), Timeout: timeout, quiet: true}
	if err := status.run(ctx, s, nodes); err != nil {
		s.note("nothing was changed. Leave these nodes out, or select the entry without --restart")
		return err
	}
	if err := s.done(s.NetbootOnce(ctx, nodes, entry)); err != nil {
		return err
	}
	s.tellWarnings() // before the reset
	device := power{Do: string(bmc.NextBoot), Timeout: timeout, quiet: true}
	device.Boot = api.NextBoot{Device: "pxe", Firmware: firmware}
	if device.run(ctx, s, nodes) != nil {
		s.warn("these machines start the entry only if the network comes first in their boot order")
	}
	byOperation := map[string][]string{}
	for name, r := range status.results {
		do := bmc.Reset
		if r.Power == "off" {
			do = bmc.On
		}
		byOperation[string(do)] = append(byOperation[string(do)], name)
	}
	for _, do := range slices.Sorted(maps.Keys(byOperation)) {
		start := power{Do: do, Timeout: timeout}
		err = cmp.Or(err, start.run(ctx, s, hostlist.Compress(byOperation[do])))
	}
	if err != nil {
		s.note("the entry stays selected for the next boot. To cancel it: luna node netboot NAME --cancel")
	}
	return err
}
