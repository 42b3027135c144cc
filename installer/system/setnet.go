package system

import (
	"fmt"
	"io/fs"
	"log/slog"
	"slices"
	"strings"

	"github.com/clustervision/luna/installer/network"
	"github.com/clustervision/luna/installer/tree"
	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/plan/netconf"
	"github.com/clustervision/luna/plan/problem"
)

// file is a file to write into the tree.
type file struct {
	path string
	text string
	mode fs.FileMode
}

// manager writes the files for a network manager.
type manager struct {
	name string
	// own is a pattern for files of earlier installations. Without a pattern the file names never change.
	own string
	// render returns the files for all interfaces.
	render func(tree.Tree, plan.Plan, network.Interface) []file
	// resolv is true if luna-install must write /etc/resolv.conf.
	resolv bool
	// parser returns a command of the tree that checks the first file of render, below a root directory. Only managers with
	// one file for all interfaces have a parser.
	parser func(t tree.Tree, root, file string) []string
}

var managers = []manager{
	{name: netconf.Ifcfg, render: renderIfcfg},
	{name: netconf.NetworkManager, own: "etc/NetworkManager/system-connections/luna-*.nmconnection", render: renderKeyfiles},
	{name: netconf.Ifupdown, render: renderInterfaces, resolv: true, parser: ifupdownParser},
	{name: netconf.Wicked, render: renderWicked},
	{name: netconf.Netplan, own: "etc/systemd/network/10-luna-*", render: renderNetplan, resolv: true, parser: netplanParser},
	{name: netconf.Networkd, own: "etc/systemd/network/10-luna-*", render: renderNetworkd, resolv: true},
}

// setnet writes the hostname and the network configuration of the node into the tree. The problems name the settings that
// are left out.
func setnet(t tree.Tree, p plan.Plan, booted network.Interface, log *slog.Logger) (problems []problem.Problem, err error) {
	if err := t.Write("etc/hostname", p.Hostname+"\n", 0o644); err != nil {
		return nil, err
	}
	p.Interfaces = configurable(p.Interfaces, booted)
	hasPartition := false
	for _, i := range p.Interfaces {
		hasPartition = hasPartition || i.Type == plan.TypeInfiniBand && i.Parent != ""
		_, dropped := netconf.SplitOptions(i.Options)
		for _, option := range dropped {
			text := fmt.Sprintf("interface %s: %s. The option is left out", i.Name, option.Fault)
			problems = append(problems, problem.OfInterface(i.Name, option.Key, text))
		}
	}
	used, disabled := netconf.Managers(t.Root.FS())
	if len(used) == 0 {
		log.Warn("the image has no supported network manager: its network is not configured",
			"supported", "NetworkManager, systemd-networkd, netplan, ifcfg, ifupdown, wicked")
	}
	if disabled {
		log.Info("enabling a network manager, because the image has enabled none", "manager", used[0].Name)
		if err := enableManager(t, used[0].Unit); err != nil {
			return nil, err
		}
	}
	for _, u := range used {
		m := managers[slices.IndexFunc(managers, func(m manager) bool { return m.name == netconf.Format(u.Name, hasPartition) })]
		usable, more := m.withUsableParams(t, p, booted)
		if err := m.write(t, usable, booted); err != nil {
			return nil, err
		}
		problems = append(problems, more...)
		log.Info("network configured", "manager", u.Name)
	}
	if err := writeNetworkManagerDefaults(t, p, booted); err != nil {
		return nil, err
	}
	if fault := netconf.MaskFault(t.Root.FS()); fault != "" {
		problems = append(problems, problem.New(problem.MaskedNetwork, "", fault))
	}
	return problems, writeWaitUnit(t, p, booted)
}

// enableManager enables the unit of a network manager.
func enableManager(t tree.Tree, unit string) error {
	if unit != netconf.NetworkScripts {
		return t.Enable(unit)
	}
	const settings = "etc/sysconfig/network" // the init script fails without this file
	if !t.Has(settings) {
		if err := t.Write(settings, "NETWORKING=yes\n", 0o644); err != nil {
			return err
		}
	}
	return t.Link("etc/rc.d/rc3.d/S10network", "../init.d/network")
}

// write writes the files of the manager and removes files of earlier installations.
func (m manager) write(t tree.Tree, p plan.Plan, booted network.Interface) error {
	files := m.render(t, p, booted)
	if m.resolv {
		files = append(files, renderResolv(t, p)...)
	}
	if m.own != "" {
		keep := lists.Map(files, func(f file) string { return f.path })
		if err := t.RemoveOthers(m.own, keep); err != nil {
			return err
		}
	}
	for _, f := range files {
		if err := t.Write(f.path, f.text, f.mode); err != nil {
			return err
		}
	}
	return nil
}

// configurable removes interfaces that the operating system cannot configure: the BMC, and BOOTIF if the boot
// interface is unknown.
func configurable(all []plan.Interface, booted network.Interface) []plan.Interface {
	return slices.DeleteFunc(slices.Clone(all), func(i plan.Interface) bool {
		return i.Name == "BMC" || i.Name == bootif && i.MAC == "" && booted.Name == ""
	})
}

// bootif is the name of the boot interface in the inventory.
const bootif = "BOOTIF"

// header begins every file.
func header(p plan.Plan) string {
	return fmt.Sprintf("# Written by luna-install for node %s. The next installation replaces this file.\n", p.Node)
}

// lines returns the parameters of an administrator with a newline at the end.
func lines(params string) string {
	params = strings.TrimSpace(strings.ReplaceAll(params, "\r\n", "\n"))
	if params == "" {
		return ""
	}
	return params + "\n"
}

// renderResolv returns resolv.conf for managers that do not write the file. If resolv.conf is a link, a program
// such as systemd-resolved writes the file.
func renderResolv(t tree.Tree, p plan.Plan) []file {
	const path = "etc/resolv.conf"
	if st, err := t.Root.Lstat(path); err == nil && !st.Mode().IsRegular() {
		return nil
	}
	search, servers := resolver(p)
	if servers == nil {
		return nil
	}
	text := header(p)
	if search != nil {
		text += "search " + strings.Join(search, " ") + "\n"
	}
	for _, server := range servers {
		text += "nameserver " + server + "\n"
	}
	text += "options timeout:1\n" // a dead name server delays a lookup by 1 s, not by 5 s
	return []file{{path, text, 0o644}}
}

// resolver returns the search domains and the name servers of all interfaces.
func resolver(p plan.Plan) (search, servers []string) {
	add := func(list []string, word string) []string {
		if slices.Contains(list, word) {
			return list
		}
		return append(list, word)
	}
	for _, i := range p.Interfaces {
		for _, domain := range i.Search {
			search = add(search, domain)
		}
		for _, s := range i.DNS {
			servers = add(servers, s.String())
		}
	}
	return search, servers
}
