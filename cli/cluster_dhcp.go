package cli

import (
	"context"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/syntax12"
	"github.com/clustervision/luna/cli/view"
	"github.com/clustervision/luna/inventory"
)

// makedhcp waits until a head answers DHCP on the network, because the report contains the name of
// the head.
const (
	holderDeadline = 2 * time.Second
	holderPoll     = 50 * time.Millisecond
)

// dhcpRange has the options of luna cluster makedhcp that change the range.
type dhcpRange struct {
	network, start, end string
	off                 bool
}

func clusterMakeDHCP(a *app) *cobra.Command {
	var r dhcpRange
	var export string
	var failover bool
	var out output
	c := &cobra.Command{
		Use:   "makedhcp [-N NETWORK -s FIRST -e LAST]",
		Short: "Configure DHCP on a network",
		Long: `Configure DHCP on a network. Unknown machines get their addresses from the range. The
change takes effect at once. To set several ranges, use
luna network set NAME dhcp_range=A-B,C-D. Without a range, the command lists the networks
with DHCP.

For a site with ISC dhcpd, --export writes dhcpd.conf to DIR on this machine. With
--native-dhcp-ha, the command writes one file for each server of a failover pair.`,
		Example: `  luna cluster makedhcp --network cluster -s 10.30.128.1 -e 10.30.140.255
  luna cluster makedhcp --off -N cluster
  luna cluster makedhcp --export /etc/dhcp`,
		Args: noArgs,
		RunE: a.do(func(ctx context.Context, s *session) error {
			changed, err := r.set(ctx, s)
			if err != nil {
				return err
			}
			if s.DryRun && changed {
				return nil // the difference is printed already
			}
			if s.given("export") {
				conf, err := s.DHCPConfig(ctx, failover)
				if err != nil {
					return err
				}
				return saveExported(s, export, conf, 0o600) // the file contains a key
			}
			if failover {
				notices(s, []string{"there is nothing to do for --native-dhcp-ha: when the head that answers DHCP dies, another one takes over"})
			}
			return reportDHCP(ctx, s, &out, r.off)
		}),
	}
	f := c.Flags()
	f.StringVarP(&r.network, "network", "N", "", "name of the network")
	f.StringVarP(&r.start, "start_ip", "s", "", "first address of the range")
	f.StringVarP(&r.end, "end_ip", "e", "", "last address of the range")
	f.BoolVar(&failover, "native_dhcp_ha", false, "with --export: write the files of a failover pair (Luna 1.2)")
	f.BoolVar(&r.off, "off", false, "stop DHCP on the network")
	f.StringVar(&export, "export", "", "write dhcpd.conf for ISC dhcpd to this directory")
	syntax12.Modern(c, "off", "export")
	out.list(c)
	c.MarkFlagsMutuallyExclusive("off", "start_ip")
	c.MarkFlagsMutuallyExclusive("off", "end_ip")
	c.MarkFlagsMutuallyExclusive("off", "export")
	c.MarkFlagsMutuallyExclusive("output", "export")
	return c
}

// set changes the range if the options contain a range, and reports whether a change was sent.
func (r dhcpRange) set(ctx context.Context, s *session) (changed bool, err error) {
	ranged := s.given("start_ip") || s.given("end_ip")
	switch {
	case r.off && r.network == "", ranged && r.network == "":
		return false, refusef("cluster", "general", "Network should be specified: give --network")
	case r.off:
		return true, s.done(s.Change(ctx, "network", r.network, map[string]any{"dhcp": nil, "dhcp_range": nil}, api.Edit{}))
	case r.network == "":
		return false, nil
	case r.start == "" || r.end == "":
		return false, refusef("cluster", "general", "Network range should be specified: give --start-ip and --end-ip")
	}
	first, err := parseAddr("cluster", "general", r.start)
	if err != nil {
		return false, err
	}
	last, err := parseAddr("cluster", "general", r.end)
	if err != nil {
		return false, err
	}
	if last.Less(first) {
		return false, refusef("cluster", "general", "Wrong range definition: %s comes after %s", first, last)
	}
	err = s.done(s.Change(ctx, "network", r.network, map[string]any{"dhcp": nil, "dhcp_range": inventory.AddrRange{Start: first, End: last}}, api.Edit{}))
	if err != nil || s.DryRun {
		return true, err
	}
	// After a timeout the report shows that no head answers.
	_, err = await(ctx, holderDeadline, holderPoll, func(ctx context.Context) (bool, error) {
		n, err := s.Network(ctx, r.network)
		return n.DHCPHolder != "", err
	})
	return true, err
}

// reportDHCP prints the networks with DHCP.
func reportDHCP(ctx context.Context, s *session, out *output, off bool) error {
	all, err := s.Networks(ctx)
	if err != nil {
		return err
	}
	with := slices.DeleteFunc(nonNil(all), func(n api.Network) bool { return !n.ServesDHCP() })
	if len(with) == 0 && !off {
		return refusef("cluster", "general", "Network range should be specified: no network has DHCP yet; give --network, --start-ip and --end-ip")
	}
	for _, n := range with {
		if n.DHCPHolder == "" && !s.DryRun {
			s.warn("no head answers DHCP on network '%s' now: none that is alive has an address in it", n.Name)
		}
	}
	return out.print(s.stdout(), with, func() *view.Table { return view.DHCPTable(with) })
}
