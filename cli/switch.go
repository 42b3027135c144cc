package cli

import (
	"cmp"
	"context"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/view"
	"github.com/clustervision/luna/inventory"
)

func switchCommand(a *app) *cobra.Command {
	return objectCommand(a, "switch", "Manage network switches", "  luna switch list",
		switchList(a), switchShow(a), switchAdd(a), switchSet(a), asChange(switchSet(a)))
}

func switchList(a *app) *cobra.Command {
	return listCommand(a, "switch", "List the switches", []string{"Name", "IP"},
		func(ctx context.Context, s *session, secrets bool) ([]api.Switch, error) {
			return unlessDenied(func(allowed bool) ([]api.Switch, error) { return s.Switches(ctx, secrets && allowed) })
		},
		func(w api.Switch) []any { return []any{w.Name, w.Addr} }, view.SwitchList)
}

func switchShow(a *app) *cobra.Command {
	return showCommand(a, &cobra.Command{
		Use:   "show NAME",
		Short: "Show switches",
		Long: `Show switches. NAME can be a hostlist. With -o json, a single name returns an object,
and a hostlist returns an array. Notices on standard error name the nodes whose ports
the switch does not have, and the names of ports that are set by number.`,
		Example: "  luna switch show switch[01-02]",
	}, switchesWithPorts, func(w api.Switch) *string { return w.Comment }, settingsOf[api.Switch]("switch"), view.SwitchTable)
}

// switchesWithPorts returns the named switches, and prints notices about the ports of their nodes.
func switchesWithPorts(ctx context.Context, s *session) ([]api.Switch, error) {
	switches, err := switchesNamed(ctx, s)
	for _, w := range switches {
		ports, _ := s.NodePorts(ctx, w.Name) // the notices are not worth an error
		for _, p := range ports {
			if text := p.Notice(); text != "" {
				notices(s, []string{text})
			}
		}
	}
	return switches, err
}

func switchesNamed(ctx context.Context, s *session) ([]api.Switch, error) {
	all, err := unlessDenied(func(secrets bool) ([]api.Switch, error) { return s.Switches(ctx, secrets) })
	if err != nil {
		return nil, err
	}
	return pick(s, "switch", all, func(w api.Switch) string { return w.Name })
}

func switchAdd(a *app) *cobra.Command {
	c := a.editCommand(&cobra.Command{
		Use:   "add NAME network=NETWORK ip=IP [KEY=VALUE...]",
		Short: "Add switches",
		Long: `Add switches. If one switch is refused, nothing is changed. NAME can be a hostlist.
For a hostlist, the IP must end with a '+': the first switch gets the address, and
each further switch gets the next address.

With an SNMP community or an SNMP user, the heads read the MAC addresses on the ports of
the switch. An unknown machine then becomes the node that is configured for its port
(luna node set NODE switch=SWITCH port=PORT).
` + aboutAssignments("switch"),
		Example: `  luna switch add switch01 network=ipmi ip=10.31.253.21
  luna switch add switch[01-04] network=ipmi ip=10.31.253.21+`,
	}, "switch", "", func(_ context.Context, s *session, ch *fieldChanges) error {
		if ch.fields["network"] == nil || !s.given("ip") && ch.fields["ip"] == nil {
			return usagef("%s", lacksOptions(s.cmd, "--network/-N, --ip/-i"))
		}
		if ch.fields["ip"] == "" {
			return inventory.Errorf(inventory.KindInvalid, "switch", s.name, "IP needs to be specified")
		}
		read, _ := ch.fields["read"].(string)
		user, _ := ch.fields["snmp_user"].(string)
		if read == "" && user == "" {
			notices(s, []string{noLogin(s.name)})
		}
		return nil
	})
	required(c, "network", "ip")
	return c
}

// noLogin describes switches without an SNMP login.
func noLogin(name string) string {
	return "Luna cannot read the MAC addresses on the ports of " + name + " without an SNMP community: luna switch set " + name + " read=COMMUNITY"
}

func switchSet(a *app) *cobra.Command {
	return a.editCommand(&cobra.Command{
		Use:   "set NAME KEY=VALUE...",
		Short: "Change the settings of switches",
		Long: `Change the settings of switches. NAME can be a hostlist. In another network, a switch
keeps the host part of its address if that is free, unless you give an ip.
` + aboutAssignments("switch"),
		Example: `  luna switch set switch01 ip=10.31.253.22
  luna switch set switch[01-04] read=secret`,
	}, "switch", "", func(ctx context.Context, s *session, ch *fieldChanges) error {
		if !s.isChange() || !s.given("network") || s.given("ip") {
			return nil
		}
		switches, err := switchesNamed(ctx, s)
		for _, w := range switches {
			if w.Network == ch.fields["network"] { // as in Luna 1.2
				return refusef("switch", w.Name, "switch '%s' is in network '%s' already", w.Name, w.Network)
			}
		}
		return err
	})
}

func clusterListMACs(a *app) *cobra.Command {
	var out output
	c := &cobra.Command{
		Use:     "listmacs",
		Short:   "List the MAC addresses on the ports of the switches",
		Example: "  luna cluster listmacs",
		Args:    noArgs,
		RunE: a.do(func(ctx context.Context, s *session) error {
			switches, err := s.Switches(ctx, false)
			if err != nil {
				return err
			}
			if len(switches) == 0 {
				return refusef("cluster", "general", "no switch is configured: add one with luna switch add")
			}
			macs, err := s.MACs(ctx)
			if err != nil {
				return err
			}
			for _, w := range switches {
				if !w.HasLogin() {
					notices(s, []string{noLogin(w.Name)})
				}
			}
			if len(macs) == 0 {
				notices(s, []string{"no switch has reported a MAC address: `luna status` shows whether the switches answer"})
			}
			return out.print(s.stdout(), macs, func() *view.Table {
				t := &view.Table{Header: []string{"Switch", "Port", "Portname", "MAC", "Confport", "Node"}}
				for _, m := range macs {
					t.Add(m.Switch, m.Port, m.PortName, m.MAC, m.ConfPort, cmp.Or(m.Node, "-"))
				}
				return t
			})
		}),
	}
	out.list(c)
	return c
}
