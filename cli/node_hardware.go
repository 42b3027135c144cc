package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/cli/view"
)

func nodeHardware(a *app) *cobra.Command {
	var out output
	c := &cobra.Command{
		Use:   "hardware [NAME ...]",
		Short: "Show the hardware of groups, and the nodes that differ",
		Long: `Show the usual hardware of each group, and the nodes that differ from the rest of their
group: model, BIOS version, processors, memory, DIMMs, disks and PCI cards. With NAME,
show only the differences of these nodes. The comparison always uses the whole group.

A node reports its hardware at each installation. luna node show prints the report.
`,
		Annotations: selectingNodes(),
		Example: `  luna node hardware
  luna node hardware %compute -o json`,
		Args: cobra.ArbitraryArgs,
		RunE: a.do(func(ctx context.Context, s *session) error {
			groups, err := s.Hardware(ctx, s.name)
			if err != nil {
				return err
			}
			return out.text(s.stdout(), nonNil(groups), view.HardwareText(groups))
		}),
	}
	out.list(c)
	return c
}
