package cli

import (
	"context"
	"net/netip"
	"time"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/api"
)

// connectTimeout is the default limit for a restart of the services of the head, and an election.
const connectTimeout = time.Minute

func headConnect(a *app) *cobra.Command {
	var own string
	c := &cobra.Command{
		Use:   "connect [ADDRESS...] [--address OWN]",
		Short: "Connect the heads after a change of their addresses",
		Long: `Tell this head the new addresses of the other heads. This is needed only if the heads
have changed their addresses together, so that none of them finds another. Run the
command as root on one head. The heads recognize each other by their keys, and keep
all data. An ADDRESS can be a host name, and can end with the gossip port.

--address selects the address at which the other heads reach this head. A head whose
interface gets one new address in place of the old one follows automatically, and returns
when the old address is back. A choice with --address is final. If bind is set in
agent.yaml, change bind and restart the agent instead.`,
		Example: `  luna head connect 10.40.255.253 10.40.255.252
  luna head connect --address 10.40.255.254`,
		Args: cobra.ArbitraryArgs,
	}
	c.RunE = func(cmd *cobra.Command, heads []string) error {
		r := api.ConnectRequest{Heads: heads}
		if own == "" && len(heads) == 0 {
			return usagef("give the new address of another head, or the new address of this head with --address")
		}
		if own != "" {
			address, err := netip.ParseAddr(own)
			if err != nil {
				return usagef("argument --address: '%s' is not an IP address", own)
			}
			r.Address = address
		}
		return a.do(noDryRun(func(ctx context.Context, s *session) error { return connectHeads(ctx, s, r) }))(cmd, nil)
	}
	c.Flags().StringVar(&own, "address", "", "new address of this head")
	return c
}

func connectHeads(ctx context.Context, s *session, r api.ConnectRequest) error {
	s.awaitAgent()
	reply, err := s.within(connectTimeout).ConnectHeads(ctx, r)
	if err != nil {
		return err
	}
	for _, w := range reply.Warnings {
		s.warn("%s", w)
	}
	if len(reply.Warnings) == 0 {
		s.note("all heads are connected")
	}
	return nil
}
