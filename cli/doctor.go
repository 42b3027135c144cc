package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/cli/view"
)

func doctorCommand(a *app) *cobra.Command {
	var out output
	c := &cobra.Command{
		Use:   "doctor",
		Short: "Check the networks between the heads and the nodes",
		Long: `Check the networks between the heads and the nodes with test packets: before the first
node boots, and when no node boots. The command prints the problems with their causes
and the commands against them. It needs the role operator, and takes a few seconds.

Each live head tests each network of the inventory in which the head has an address:
  foreign DHCP servers  answers to a DHCP request of a firmware
  DHCP                  arrival of these requests at the other heads
  TFTP, HTTP            downloads from each other head, like a node
  MTU                   packets with the full MTU to each other head
  spanning tree         switch ports that drop packets after link up
  clocks                differences between the clocks of the heads
  netmasks              the prefix length of the head and that of the network
  address conflicts     requests for the addresses of heads, nodes and devices
  IPv6 routers          the managed flag in their advertisements

Each head also tests its routes to the networks behind DHCP relays, and the DNS forwarders.
An IPv6 network is tested if it has DHCP, or if it connects the heads.

luna why explains the problems of single nodes.

Exit status: 0 no check found a problem, 1 there are problems, 2 wrong usage or no
answer of a head. Checks without a result do not change the exit status.`,
		Example: `  luna doctor
  luna doctor -o json`,
		Args: noArgs,
		RunE: a.do(func(ctx context.Context, s *session) error {
			r, err := s.CheckNetworks(ctx)
			if err != nil {
				return noAnswer(ctx, err)
			}
			err = out.text(s.stdout(), r, view.DoctorText(r))
			if err == nil && len(r.Problems) > 0 {
				return &exitError{code: exitRefused}
			}
			return err
		}),
	}
	out.list(c)
	return c
}
