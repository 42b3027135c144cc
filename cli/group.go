package cli

import (
	"context"
	"maps"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/syntax12"
	"github.com/clustervision/luna/cli/view"
	"github.com/clustervision/luna/inventory"
)

func groupCommand(a *app) *cobra.Command {
	return objectCommand(a, "group", "Manage groups: common osimage, interfaces and scripts of nodes", "  luna group show compute",
		groupList(a), groupShow(a), groupAdd(a), groupSet(a), asChange(groupSet(a)), groupClone(a))
}

func groupList(a *app) *cobra.Command {
	return listCommand(a, "group", "List the groups", []string{"Name", "Osimage", "Interfaces"},
		func(ctx context.Context, s *session, secrets bool) ([]api.Group, error) {
			return unlessDenied(func(allowed bool) ([]api.Group, error) { return s.Groups(ctx, secrets && allowed) })
		},
		func(g api.Group) []any { return []any{g.Name, view.Ref(g.OSImage), view.GroupInterfacesCell(g)} }, view.GroupList)
}

func groupShow(a *app) *cobra.Command {
	var out output
	var iface string
	var origin bool
	c := named(&cobra.Command{
		Use:   "show NAME",
		Short: "Show a group or one of its properties",
		Long: `Show a group or one of its properties. With --origin, also show the values that the
nodes get from the osimage, the bmcsetup, the networks and the cluster, and the source
of each value.`,
		Example: `  luna group show compute --partscript
  luna group show compute --origin`,
		RunE: a.do(func(ctx context.Context, s *session) error {
			g, err := unlessDenied(func(secrets bool) (api.Group, error) { return s.Group(ctx, s.name, secrets) })
			if err != nil {
				return err
			}
			if origin {
				return printGroupOrigins(ctx, s, &out, g)
			}
			if s.given("interface") {
				i, ok := g.Interfaces[iface]
				if !ok {
					return refusef("group", s.name, "No such interface '%s'", iface)
				}
				return view.WriteJSON(s.stdout(), i)
			}
			ref := func(name string) string {
				if out.isPlain() {
					return name
				}
				return view.Cell(view.Ref(name), 0)
			}
			for option, value := range map[string]string{
				"osimage": ref(g.OSImage), "bmcsetup": ref(g.BMCSetup), "prescript": view.Deref(g.PreScript), "partscript": view.Deref(g.PartScript),
				"postscript": view.Deref(g.PostScript), "comment": view.Deref(g.Comment),
			} {
				if s.given(option) {
					return view.WriteText(s.stdout(), value)
				}
			}
			return out.print(s.stdout(), g, func() *view.Table { return out.settings(view.GroupSettings(g), view.GroupTable(g)) })
		}),
	})
	out.showAll(c)
	f := c.Flags()
	f.Bool("osimage", false, "print the osimage (alias -o without a format)")
	f.BoolP("bmcsetup", "b", false, "print the bmcsetup")
	f.Bool("prescript", false, "print the script that runs before the partitioning")
	f.Bool("partscript", false, "print the script that creates the file systems")
	f.Bool("postscript", false, "print the script that runs after the installation")
	f.StringVarP(&iface, "interface", "i", "", "print an interface as JSON")
	f.BoolP("comment", "C", false, "print the comment")
	f.BoolVar(&origin, "origin", false, "show the source of each value")
	syntax12.Modern(c, "origin")
	c.MarkFlagsMutuallyExclusive("raw", "osimage", "bmcsetup", "prescript", "partscript", "postscript", "interface", "comment")
	for _, one := range []string{"osimage", "bmcsetup", "prescript", "partscript", "postscript", "interface", "comment"} {
		c.MarkFlagsMutuallyExclusive("origin", one)
	}
	return c
}

func groupAdd(a *app) *cobra.Command {
	var network, bmcNetwork string
	c := a.editCommand(&cobra.Command{
		Use:   "add NAME osimage=OSIMAGE BOOTIF=NETWORK [KEY=VALUE...]",
		Short: "Add a group",
		Long: `Add a group. The nodes of the group boot the osimage from the network. The group gets
an interface BOOTIF in the network, the domain of the network, and the scripts for
nodes without a disk. With a BMC network, the group also gets an interface BMC.
` + aboutAssignments("group"),
		Example: `  luna group add compute osimage=compute BOOTIF=cluster
  luna group add gpu osimage=cuda BOOTIF=cluster BMC=ipmi bmcsetup=base`,
	}, "group", "bmcnetwork", func(_ context.Context, s *session, ch *fieldChanges) error {
		if network != "" {
			ch.groupInterface(inventory.BootIF)["network"] = network
		}
		if s.given("bmcnetwork") {
			maps.Copy(ch.groupInterface(inventory.BMC), map[string]any{"network": bmcNetwork, "implicit": true})
		}
		if _, given := ch.fields["osimage"]; !given || ch.inside("interfaces")[inventory.BootIF] == nil {
			return usagef("a group needs an osimage and a network: osimage=OSIMAGE and BOOTIF=NETWORK")
		}
		return nil
	})
	f := c.Flags()
	f.StringVarP(&network, "network", "N", "", "boot network of the nodes, for interface BOOTIF")
	required(c, "osimage", "network")
	f.StringVar(&bmcNetwork, "bmcnetwork", "", "network of interface BMC (alias -bn)")
	return c
}
