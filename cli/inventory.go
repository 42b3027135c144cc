package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/cli/view"
)

// Group names in the dynamic inventory of Luna 1.2, which playbooks use.
const (
	ansibleImages = "osimages.luna" // hosts IMAGE.osimages.luna
	ansibleGroups = "groups.luna"   // all nodes; GROUP.groups.luna has the nodes of a group
)

// ansibleInventory is the output of a dynamic inventory for Ansible: groups by name, and "_meta".
type ansibleInventory map[string]any

type ansibleGroup struct {
	Hosts    []string       `json:"hosts"`
	Children []string       `json:"children,omitempty"`
	Vars     map[string]any `json:"vars,omitempty"`
}

func newAnsibleInventory(hostvars map[string]map[string]any) ansibleInventory {
	return ansibleInventory{"_meta": map[string]any{"hostvars": hostvars}}
}

func inventoryCommand(a *app) *cobra.Command {
	var list bool
	c := &cobra.Command{
		Use:   "inventory --list | --host NAME",
		Short: "Print nodes and osimages as a dynamic inventory for Ansible",
		Long: `Print nodes and osimages as a dynamic inventory for Ansible, in the format of Luna
1.2. The groups groups.luna and GROUP.groups.luna contain the nodes, each with its
bmc_ip. The group osimages.luna contains the osimages for the connection plugin
lchroot. The script /usr/share/luna/inventory runs this command, for ansible -i.

After an error, the command prints a warning on stderr and an empty inventory, so that
playbooks without nodes continue to work. The inventory plugin
clustervision.luna.luna returns more data, and stops after an error.`,
		Example: "  luna inventory --list",
		Args:    noArgs,
	}
	show := a.do(func(ctx context.Context, s *session) error {
		if !list { // --list prints the variables of all hosts
			return view.WriteJSON(s.stdout(), struct{}{})
		}
		all, err := ansibleList(ctx, s)
		if err != nil {
			return err
		}
		return view.WriteJSON(s.stdout(), all)
	})
	c.RunE = func(cmd *cobra.Command, args []string) error {
		if list == cmd.Flags().Changed("host") {
			return usagef("one of the arguments --list --host is required")
		}
		if err := show(cmd, args); err != nil {
			fmt.Fprintf(cmd.ErrOrStderr(), "WARNING:%s:the inventory is empty: %v\n", logger(cmd, ""), err)
			return view.WriteJSON(cmd.OutOrStdout(), newAnsibleInventory(map[string]map[string]any{}))
		}
		return nil
	}
	c.Flags().BoolVar(&list, "list", false, "print the whole inventory")
	c.Flags().String("host", "", "print the variables of this host; always empty, because --list has all variables")
	return c
}

// ansibleList returns the whole inventory.
func ansibleList(ctx context.Context, s *session) (ansibleInventory, error) {
	nodes, err := s.Nodes(ctx, "")
	if err != nil {
		return nil, err
	}
	groups, err := s.Groups(ctx, false)
	if err != nil {
		return nil, err
	}
	images, err := s.OSImages(ctx)
	if err != nil {
		return nil, err
	}
	hostvars := map[string]map[string]any{}
	all := newAnsibleInventory(hostvars)
	allNodes := &ansibleGroup{Hosts: []string{}}
	all[ansibleGroups] = allNodes
	for _, g := range groups {
		name := g.Name + "." + ansibleGroups
		all[name] = &ansibleGroup{Hosts: []string{}}
		allNodes.Children = append(allNodes.Children, name)
	}
	for _, n := range nodes {
		allNodes.Hosts = append(allNodes.Hosts, n.Name)
		if g, ok := all[n.Group+"."+ansibleGroups].(*ansibleGroup); ok { // false for a group that was added after the request for the groups
			g.Hosts = append(g.Hosts, n.Name)
		}
		hostvars[n.Name] = map[string]any{"bmc_ip": false}
		if ip := n.Interfaces["BMC"].Main(); ip.IsValid() {
			hostvars[n.Name]["bmc_ip"] = ip
		}
	}
	imageDirs := &ansibleGroup{Hosts: []string{}, Vars: map[string]any{"ansible_connection": "lchroot"}}
	all[ansibleImages] = imageDirs
	for _, o := range images {
		host := o.Name + "." + ansibleImages
		imageDirs.Hosts = append(imageDirs.Hosts, host)
		hostvars[host] = map[string]any{"ansible_host": o.Name}
	}
	return all, nil
}
