package cli

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/syntax12"
	"github.com/clustervision/luna/cli/view"
	"github.com/clustervision/luna/inventory"
)

func networkCommand(a *app) *cobra.Command {
	return objectCommand(a, "network", "Manage the networks of the nodes", "  luna network list",
		networkList(a), networkShow(a), networkAdd(a), networkSet(a), asChange(networkSet(a)))
}

func networkList(a *app) *cobra.Command {
	return listCommand(a, "network", "List the networks", []string{"Name", "Network"},
		func(ctx context.Context, s *session, _ bool) ([]api.Network, error) { return s.Networks(ctx) },
		func(n api.Network) []any { return []any{n.Name, n.Prefix.String()} }, view.NetworkList)
}

func networkShow(a *app) *cobra.Command {
	var out output
	var reserved bool
	c := named(&cobra.Command{
		Use:   "show NAME",
		Short: "Show a network or its used addresses",
		Example: `  luna network show cluster
  luna network show cluster --reservedips`,
		RunE: a.do(func(ctx context.Context, s *session) error {
			n, err := s.Network(ctx, s.name)
			switch {
			case err != nil:
				return err
			case out.comment:
				return view.WriteText(s.stdout(), view.Deref(n.Comment))
			case reserved:
				return printOwners(ctx, s, n)
			}
			return out.print(s.stdout(), n, func() *view.Table { return out.settings(view.NetworkSettings(n), view.NetworkTable(n, out.all)) })
		}),
	})
	out.showObject(c)
	f := c.Flags()
	f.BoolVarP(&reserved, "reservedips", "r", false, "print the used addresses as IP:NAME; reserved addresses have no name")
	c.MarkFlagsMutuallyExclusive("output", "raw", "reservedips", "comment")
	return c
}

// printOwners prints each used address of the network and the owner, sorted by address.
func printOwners(ctx context.Context, s *session, n api.Network) error {
	owners, err := addressOwners(ctx, s, n)
	if err != nil {
		return err
	}
	var b strings.Builder
	for _, a := range slices.SortedFunc(maps.Keys(owners), netip.Addr.Compare) {
		fmt.Fprintf(&b, "%s:%s\n", a, owners[a])
	}
	_, err = io.WriteString(s.stdout(), b.String())
	return err
}

// addressOwners returns the name of the owner for each used address of the network. The name is
// empty for a reserved address.
func addressOwners(ctx context.Context, s *session, n api.Network) (map[netip.Addr]string, error) {
	nodes, err := s.Nodes(ctx, "")
	if err != nil {
		return nil, err
	}
	switches, err := s.Switches(ctx, false)
	if err != nil {
		return nil, err
	}
	devices, err := s.OtherDevs(ctx)
	if err != nil {
		return nil, err
	}
	owners := map[netip.Addr]string{}
	put := func(a netip.Addr, name string) {
		if n.Prefix.Contains(a) {
			owners[a] = name
		}
	}
	for _, a := range n.Reserved {
		put(a, "")
	}
	old, err := s.ReservedAddresses(ctx)
	if err != nil {
		return nil, err
	}
	for _, r := range old {
		put(r.Address, "")
	}
	for _, node := range nodes {
		for _, a := range node.Interfaces {
			put(a.V4, node.Name)
			put(a.V6, node.Name)
		}
	}
	for _, w := range switches {
		put(w.Addr, w.Name)
	}
	for _, d := range devices {
		put(d.Connected[n.Name], d.Name)
	}
	put(n.NSIP, n.NSHostname)
	return owners, nil
}

func networkAdd(a *app) *cobra.Command {
	var base, length string
	c := a.editCommand(&cobra.Command{
		Use:   "add NAME network=ADDRESS/PREFIX [KEY=VALUE...]",
		Short: "Add a network",
		Long: `Add a network. Its name is also the name of its DNS zone.
` + aboutAssignments("network"),
		Example: `  luna network add ipmi network=10.31.0.0/16
  luna network add cluster network=10.30.0.0/16 dhcp_range=10.30.128.1-10.30.140.255`,
	}, "network", "network", func(_ context.Context, s *session, ch *fieldChanges) error {
		if base == "" {
			if ch.fields["network"] == nil {
				return usagef("%s", lacksOptions(s.cmd, "--network/-N"))
			}
			return nil
		}
		if ch.fields["network"] != nil {
			s.warn("the network is given more than once: only --network counts")
		}
		prefix, err := networkPrefix(s.name, base, length)
		ch.fields["network"] = prefix
		return err
	})
	f := c.Flags()
	f.StringVarP(&base, "network", "N", "", aboutNetwork)
	required(c, "network")
	f.StringVarP(&length, "prefix", "P", "", aboutPrefix)
	return c
}

const (
	aboutNetwork = "any address of the network, with the prefix length: 10.30.0.0/16"
	aboutPrefix  = "prefix length or netmask, if missing in --network"
)

// networkPrefix returns the network of an address and a prefix length. The prefix length is part of
// the address, or a separate argument, or both if they agree.
func networkPrefix(name, address, length string) (netip.Prefix, error) {
	base, behind, _ := strings.Cut(address, "/")
	addr, err := parseAddr("network", name, base)
	if err != nil {
		return netip.Prefix{}, err
	}
	bits, given := 0, false
	for _, text := range []string{behind, length} {
		if text == "" {
			continue
		}
		n, ok := prefixLength(text, addr)
		switch {
		case !ok && addr.Is4():
			return netip.Prefix{}, usagef("'%s' is not a prefix length: write 16 or 255.255.0.0", text)
		case !ok:
			return netip.Prefix{}, usagef("'%s' is not a prefix length: write 64", text)
		case given && n != bits:
			return netip.Prefix{}, usagef("argument --prefix/-P: '%s' contradicts the network %s", length, address)
		}
		bits, given = n, true
	}
	if !given {
		return netip.Prefix{}, usagef("the prefix length is missing: write it behind the address, such as 10.30.0.0/16 or fd00:1::/64, or give --prefix/-P")
	}
	return makePrefix(name, addr, bits)
}

// prefixLength parses the length of a prefix: a number or, for IPv4, a netmask.
func prefixLength(text string, of netip.Addr) (bits int, ok bool) {
	if n, err := strconv.Atoi(text); err == nil {
		return n, true
	}
	mask, err := netip.ParseAddr(text)
	if err != nil || !mask.Is4() || !of.Is4() {
		return 0, false
	}
	bits, size := net.IPMask(mask.AsSlice()).Size()
	return bits, size > 0 // the size is 0 for a mask with holes
}

// makePrefix returns the network of an address. A wrong length is refused here, because
// netip.Prefix cannot represent a wrong length.
func makePrefix(name string, a netip.Addr, bits int) (netip.Prefix, error) {
	top := 30
	if a.Is6() {
		top = 126
	}
	if bits < 1 || bits > top {
		return netip.Prefix{}, inventory.Errorf(inventory.KindInvalid, "network", name, "Prefix should be in the range [1..%d]", top)
	}
	return netip.PrefixFrom(a, bits).Masked(), nil
}

func networkSet(a *app) *cobra.Command {
	var base, prefix string
	var reserve, release []string
	var force bool
	c := a.editCommand(&cobra.Command{
		Use:   "set NAME KEY=VALUE...",
		Short: "Change the settings of networks",
		Long: `Change the settings of networks. DHCP and DNS follow at once. If the network gets
another address or prefix length, the addresses inside the new network stay, and the others
keep their offset.
` + aboutAssignments("network"),
		Example: `  luna network set cluster gateway=10.30.255.1 mtu=9000
  luna network set cluster dhcp_range=10.30.128.1-10.30.140.255
  luna network set cluster reservedips+=10.30.0.250
  luna network set cluster include=@mx-records`,
	}, "network", "network", func(ctx context.Context, s *session, ch *fieldChanges) error {
		if s.given("network") || s.given("prefix") {
			now, err := s.Network(ctx, s.name)
			if err != nil {
				return err
			}
			if ch.fields["network"], err = movedPrefix(s, now, base, prefix); err != nil {
				return err
			}
		}
		ch.extend("reservedips+", reserve)
		ch.extend("reservedips-", release)
		ch.Force = force
		return nil
	})
	f := c.Flags()
	f.StringVarP(&base, "network", "N", "", aboutNetwork)
	f.StringVarP(&prefix, "prefix", "P", "", aboutPrefix)
	f.StringSliceVarP(&reserve, "reserve", "R", nil, "reserve these addresses: no object gets them automatically")
	f.StringSliceVar(&release, "release", nil, "release these reserved addresses")
	f.BoolVar(&force, "force", false, "reservedips-= also takes an address from a node, which gets the next free one")
	syntax12.Modern(c, "force")
	return c
}

// movedPrefix returns the new prefix of a network. Without --network or --prefix, the old address
// or length stays.
func movedPrefix(s *session, now api.Network, base, length string) (netip.Prefix, error) {
	if !s.given("network") {
		base = now.Base
	}
	if !s.given("prefix") && !strings.Contains(base, "/") {
		length = strconv.Itoa(now.Length)
	}
	return networkPrefix(s.name, base, length)
}
