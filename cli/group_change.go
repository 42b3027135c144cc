package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/inventory"
)

// anyNetwork is the value of --delnet without a network.
const anyNetwork = "*"

// interfaceOptions has the options of Luna 1.2 that change an interface.
type interfaceOptions struct {
	name     string
	bmc      bool // selects interface BMC and adds a missing interface
	add, del bool
	setnet   string
	delnet   string
	rename   string
	params   bool // edit the parameters of the interface
}

func groupSet(a *app) *cobra.Command {
	var i interfaceOptions
	c := a.editCommand(&cobra.Command{
		Use:   "set NAME KEY=VALUE...",
		Short: "Change the settings of groups",
		Long: `Change the settings of groups. A new interface gives every node of the group an
address in its network. If an interface moves to another network, each node keeps the host
part of its address where that is free, and otherwise gets the lowest free address.

An option such as --postscript without a value opens the text in $EDITOR, or reads stdin.
` + aboutAssignments("group"),
		Example: `  luna group set compute osimage=rocky9 kernopts+=nomodeset
  luna group set compute BMC=ipmi bmcsetup=base
  luna group set compute ib0=ib ib0.mtu=4092
  luna group set compute postscript=@postscript.sh`,
	}, "group", "bmcnetwork", func(ctx context.Context, s *session, ch *fieldChanges) error { return i.translate(ctx, s, ch) })
	f := c.Flags()
	f.StringVarP(&i.name, "interface", "i", "", "interface to change, in this order: --add, --delete, --delnet, --setnet, --rename, --edit")
	f.BoolVar(&i.bmc, "bmcnetwork", false, "same as -i BMC; a missing interface BMC is added")
	f.BoolVarP(&i.add, "add", "A", false, "add the interface")
	f.BoolVarP(&i.del, "delete", "D", false, "delete the interface")
	f.StringVar(&i.setnet, "setnet", "", "add the interface to this network (alias --sn)")
	f.StringVar(&i.delnet, "delnet", "", "remove the interface from its network; with two networks, the name is required (alias --dn)")
	f.Lookup("delnet").NoOptDefVal = anyNetwork
	f.StringVar(&i.rename, "rename", "", "new name of the interface (alias --nn)")
	f.BoolVarP(&i.params, "edit", "e", false, "edit the parameters of the interface; not needed for scripts")
	c.MarkFlagsMutuallyExclusive("interface", "bmcnetwork")
	return c
}

// translate converts the options to the new interfaces of the group.
func (i *interfaceOptions) translate(ctx context.Context, s *session, ch *fieldChanges) error {
	if i.bmc {
		i.name = inventory.BMC
	}
	changes, err := i.changes(s)
	if err != nil || len(changes) == 0 {
		return err
	}
	if ch.fields["interfaces"] != nil {
		return usagef("argument --interface/-i: not allowed together with INTERFACE=NETWORK or INTERFACE.FIELD=VALUE")
	}
	d, err := s.ExportObject(ctx, "group", s.name)
	if err != nil {
		return err
	}
	group := d.Groups[s.name].Value
	if last := &changes[len(changes)-1]; last.Action == inventory.InterfaceParams {
		if len(ch.texts) > 0 {
			return refusef("group", s.name, "Only one element can be edited")
		}
		has, ok := group.Interfaces[i.name]
		if !ok && !i.add {
			return refusef("group", s.name, "No such interface '%s'", i.name)
		}
		before := ""
		if has != nil {
			before = has.Value.Params
		}
		last.Params, err = ch.editor.edit(ctx, s, before, i.name+".conf")
		if err != nil {
			return err
		}
	}
	interfaces, messages, err := inventory.ChangeInterfaces(s.name, group, changes, func(network string) (bool, error) {
		n, err := s.Network(ctx, network)
		return n.Version == 6, err
	})
	ch.fields["interfaces"] = interfaces
	notices(s, messages)
	return err
}

// changes returns the changes of the interface in their order. Luna 1.2 made only the first
// change.
func (i *interfaceOptions) changes(s *session) ([]inventory.InterfaceChange, error) {
	var list []inventory.InterfaceChange
	put := func(on bool, c inventory.InterfaceChange) {
		if on {
			c.Interface = i.name
			list = append(list, c)
		}
	}
	network := i.delnet
	if network == anyNetwork {
		network = ""
	}
	put(i.add, inventory.InterfaceChange{Action: inventory.InterfaceAdd})
	put(i.del, inventory.InterfaceChange{Action: inventory.InterfaceDelete})
	put(s.given("delnet"), inventory.InterfaceChange{Action: inventory.InterfaceDelNet, Network: network})
	put(s.given("setnet"), inventory.InterfaceChange{Action: inventory.InterfaceSetNet, Network: i.setnet, Implicit: i.bmc})
	put(s.given("rename"), inventory.InterfaceChange{Action: inventory.InterfaceRename, NewName: i.rename})
	put(i.params && i.name != "", inventory.InterfaceChange{Action: inventory.InterfaceParams})
	switch {
	case i.name == "" && len(list) > 0:
		return nil, usagef("argument --%s: an interface is needed: --interface/-i", list[0].Action)
	case i.name != "" && len(list) == 0:
		return nil, refusef("group", s.name, "Action for interfaces should be specified.\nfor interface '%s' give --add, --delete, --setnet NETWORK, --delnet, --rename NEW or --edit", i.name)
	}
	return list, nil
}
