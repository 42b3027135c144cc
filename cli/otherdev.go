package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/view"
	"github.com/clustervision/luna/inventory"
)

func otherdevCommand(a *app) *cobra.Command {
	return objectCommand(a, "otherdev", "Manage other devices with addresses: storage, PDUs, gateways", "  luna otherdev list",
		otherdevList(a), otherdevShow(a), otherdevAdd(a), otherdevSet(a), asChange(otherdevSet(a)))
}

func otherdevList(a *app) *cobra.Command {
	return listCommand(a, "otherdev", "List the other devices", []string{"Name", "IPs"},
		func(ctx context.Context, s *session, _ bool) ([]api.OtherDev, error) { return s.OtherDevs(ctx) },
		func(d api.OtherDev) []any { return []any{d.Name, view.ConnectedCell(d)} }, view.OtherDevList)
}

func otherdevShow(a *app) *cobra.Command {
	return showCommand(a, &cobra.Command{
		Use:   "show NAME",
		Short: "Show other devices",
		Long: `Show other devices. NAME can be a hostlist. With -o json, a single name returns an
object, and a hostlist returns an array.`,
		Example: "  luna otherdev show pdu[1-2]",
	}, otherdevsNamed, func(d api.OtherDev) *string { return d.Comment }, settingsOf[api.OtherDev]("otherdev"), view.OtherDevTable)
}

func otherdevsNamed(ctx context.Context, s *session) ([]api.OtherDev, error) {
	all, err := s.OtherDevs(ctx)
	if err != nil {
		return nil, err
	}
	return pick(s, "otherdev", all, func(d api.OtherDev) string { return d.Name })
}

// connection has the values of the options --network and --ip.
type connection struct{ network, ip string }

func (n *connection) declare(c *cobra.Command, about string) {
	c.Flags().StringVarP(&n.network, "network", "N", "", "network of the address")
	c.Flags().StringVarP(&n.ip, "ip", "i", "", about)
}

func (n *connection) translate(ctx context.Context, s *session, ch *fieldChanges) error {
	_, connected := ch.fields["connected"]
	switch adds := s.cmd.Name() == "add"; {
	case adds && n.network == "" && !connected:
		return usagef("%s", lacksOptions(s.cmd, "--network/-N"))
	case adds && n.ip == "" && !connected:
		return inventory.Errorf(inventory.KindInvalid, "otherdev", s.name, "IP needs to be specified")
	case !s.given("ip") && n.network != "" && !adds: // only verify that the network exists
		_, err := s.Network(ctx, n.network)
		return err
	case !s.given("ip"):
		return nil
	case n.network == "":
		return inventory.Errorf(inventory.KindInvalid, "otherdev", s.name, "Network should be specified: say in which network the address is")
	}
	ch.inside("connected")[n.network] = ch.address(n.ip)
	return nil
}

func otherdevAdd(a *app) *cobra.Command {
	var n connection
	c := a.editCommand(&cobra.Command{
		Use:   "add NAME NETWORK=IP [KEY=VALUE...]",
		Short: "Add other devices",
		Long: `Add other devices. If one device is refused, nothing is changed. NAME can be a
hostlist. For a hostlist, the IP must end with a '+': the first device gets the
address, and each further device gets the next address.
` + aboutAssignments("otherdev"),
		Example: `  luna otherdev add storage cluster=10.30.250.1
  luna otherdev add pdu[1-8] ipmi=10.31.250.1+`,
	}, "otherdev", "", n.translate)
	n.declare(c, "address in the network; a + after the address: address of the first device")
	required(c, "network")
	return c
}

func otherdevSet(a *app) *cobra.Command {
	var n connection
	c := a.editCommand(&cobra.Command{
		Use:   "set NAME KEY=VALUE...",
		Short: "Change the settings of other devices",
		Long: `Change the settings of other devices. NAME can be a hostlist. A device can have one
address in each network.
` + aboutAssignments("otherdev"),
		Example: `  luna otherdev set storage ib=10.32.250.1
  luna otherdev set storage ib=`,
	}, "otherdev", "", n.translate)
	n.declare(c, "address in the network; a + after the address: address of the first device; '' removes the address")
	return c
}
