package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/bootpath"
	"github.com/clustervision/luna/inventory"
)

func groupCommand(a *app) *cobra.Command {
	return objectCommand(a, "group", "Manage groups: common osimage, interfaces and scripts of nodes", "  luna group show compute",
		groupList(a), groupShow(a), groupAdd(a), groupChange(a), groupClone(a))
}

func groupList(a *app) *cobra.Command {
	return listCommand(a, "group", "List the groups", []string{"Name", "Osimage", "Interfaces"},
		func(ctx context.Context, s *session, secrets bool) ([]api.Group, error) {
			return unlessDenied(func(allowed bool) ([]api.Group, error) { return s.Groups(ctx, secrets && allowed) })
		},
		func(g api.Group) []any { return []any{g.Name, ref(g.OSImage), groupInterfacesCell(g)} })
}

// groupInterfacesCell returns a line [NAME]:[net]:base/prefix for each interface, sorted by name.
// An interface with IPv4 and IPv6 has two lines. Each setting of the interface, such as the members
// of a bond, has a further line.
func groupInterfacesCell(g api.Group) string {
	values := map[string][]string{}
	for name, i := range g.Interfaces {
		for _, net := range [][2]string{{i.Network4, i.Prefix4}, {i.Network6, i.Prefix6}} {
			if net[0] != "" {
				values[name] = append(values[name], "["+net[0]+"]:"+net[1])
			}
		}
		settings := jsonFields(i)
		for _, f := range inventory.FieldsOf("interface") {
			if v := settings[f.Name]; v != nil && f.Text != "long" {
				values[name] = append(values[name], f.Name+"="+fmt.Sprint(fieldCell(v)))
			}
		}
		if values[name] == nil {
			values[name] = []string{"-"}
		}
	}
	return labelled("[%s]:", values)
}

// labelled returns a line for each value, sorted by name. The first line of a name begins with the
// name in the given format. The values are aligned.
func labelled(format string, values map[string][]string) string {
	width := 0
	for name := range values {
		width = max(width, len(fmt.Sprintf(format, name)))
	}
	var lines []string
	for _, name := range slices.Sorted(maps.Keys(values)) {
		label := fmt.Sprintf(format, name)
		for _, v := range values[name] {
			lines = append(lines, fmt.Sprintf("%-*s%s", width, label, v))
			label = ""
		}
	}
	return strings.Join(lines, "\n")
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
				return writeJSON(s.stdout(), i)
			}
			for option, value := range map[string]string{
				"osimage": text(ref(g.OSImage), 0), "bmcsetup": text(ref(g.BMCSetup), 0), "prescript": deref(g.PreScript), "partscript": deref(g.PartScript),
				"postscript": deref(g.PostScript), "comment": deref(g.Comment),
			} {
				if s.given(option) {
					return writeText(s.stdout(), value)
				}
			}
			return out.print(s.stdout(), g, func() *table {
				if isTerminal(s.stdout()) { // in a pipe, an unset root has no row, as in Luna 1.2
					g.Root = new(bootpath.Root(g.GroupSettings))
				}
				return groupTable(g)
			})
		}),
	})
	out.show(c)
	f := c.Flags()
	f.Bool("osimage", false, "print the osimage (alias -o without a format)")
	f.BoolP("bmcsetup", "b", false, "print the bmcsetup")
	f.Bool("prescript", false, "print the script that runs before the partitioning")
	f.Bool("partscript", false, "print the script that creates the file systems")
	f.Bool("postscript", false, "print the script that runs after the installation")
	f.StringVarP(&iface, "interface", "i", "", "print an interface as JSON")
	f.BoolP("comment", "C", false, "print the comment")
	f.BoolVar(&origin, "origin", false, "show the source of each value")
	modern(c, "origin")
	c.MarkFlagsMutuallyExclusive("raw", "osimage", "bmcsetup", "prescript", "partscript", "postscript", "interface", "comment")
	for _, one := range []string{"osimage", "bmcsetup", "prescript", "partscript", "postscript", "interface", "comment"} {
		c.MarkFlagsMutuallyExclusive("origin", one)
	}
	return c
}

func groupTable(g api.Group) *table {
	return showTable(g.Name, withModern("group", map[string]any{
		"osimage": ref(g.OSImage), "domain": ref(g.Domain), "interfaces": groupInterfacesCell(g),
		"prescript": deref(g.PreScript), "partscript": g.PartScript, "postscript": g.PostScript,
		"bmcsetup": ref(g.BMCSetup), "torrent_if": g.TorrentIF,
	}, g), g.Comment)
}

func groupAdd(a *app) *cobra.Command {
	var network, bmcNetwork string
	c := a.editCommand(&cobra.Command{
		Use:   "add NAME -o OSIMAGE -N NETWORK",
		Short: "Add a group",
		Long: `Add a group. The nodes of the group boot the osimage from the network. The group gets
an interface BOOTIF in the network, the domain of the network, and the scripts for
nodes without a disk. With a BMC network, the group also gets an interface BMC.
` + aboutAssignments("group"),
		Example: `  luna group add compute -o compute -N cluster
  luna group add compute -o compute -N cluster -b base -bn ipmi
  luna group add compute osimage=compute BOOTIF=cluster bmcsetup=base BMC=ipmi`,
	}, "group", "", func(_ context.Context, s *session, ch *fieldChanges) error {
		interfaces, _ := ch.fields["interfaces"].(map[string]any)
		if interfaces == nil {
			interfaces = map[string]any{}
		}
		if _, given := ch.fields["osimage"]; !given || network == "" && interfaces[inventory.BootIF] == nil {
			return usagef("a group needs an osimage and a network: --osimage/-o and --network/-N, or osimage=OSIMAGE and BOOTIF=NETWORK")
		}
		if network != "" {
			interfaces[inventory.BootIF] = map[string]any{"network": network}
		}
		if s.given("bmcnetwork") {
			interfaces[inventory.BMC] = map[string]any{"network": bmcNetwork, "implicit": true}
		}
		ch.fields["interfaces"] = interfaces
		return nil
	})
	f := c.Flags()
	f.StringVarP(&network, "network", "N", "", "boot network of the nodes, for interface BOOTIF")
	required(c, "osimage", "network")
	f.StringVar(&bmcNetwork, "bmcnetwork", "", "network of interface BMC (alias -bn)")
	return c
}

func groupClone(a *app) *cobra.Command {
	var to string
	c := named(&cobra.Command{
		Use:     "clone NAME --to NEW",
		Short:   "Copy the settings of a group to a new group, without the nodes",
		Example: "  luna group clone compute --to gpu",
		RunE: a.do(func(ctx context.Context, s *session) error {
			d, err := s.ExportObject(ctx, "group", s.name)
			if err != nil {
				return err
			}
			d.Groups = inventory.Objects[inventory.GroupSpec]{to: d.Groups[s.name]}
			b, err := json.Marshal(d)
			if err != nil {
				return err
			}
			return s.done(s.Apply(ctx, b, inventory.ModeAdd))
		}),
	})
	c.Flags().StringVarP(&to, "to", "t", "", "name of the new group")
	required(c, "to")
	return c
}
