package system

import (
	"fmt"
	"io/fs"
	"log/slog"
	"slices"
	"strings"

	"github.com/clustervision/luna/installer/internal/network"
	"github.com/clustervision/luna/installer/internal/tree"
	"github.com/clustervision/luna/internal/plan"
)

// file is a file to write into the tree.
type file struct {
	path string
	text string
	mode fs.FileMode
}

// manager is a program that configures the network of the installed system.
type manager struct {
	name string
	// unit is the systemd unit of the manager. "": the manager is used if installed is true.
	unit string
	// installed reports whether the tree has the manager.
	installed func(tree.Tree) bool
	// own is a pattern for files of earlier installations. Without a pattern the file names never change.
	own string
	// render returns the files for all interfaces.
	render func(tree.Tree, plan.Plan, network.Interface) []file
	// resolv is true if luna-install must write /etc/resolv.conf.
	resolv bool
}

// managers returns the supported managers. If the image enables none, the first installed manager is used.
func managers() []manager {
	return []manager{
		{
			name: "ifcfg", installed: legacyIfcfg, render: renderIfcfg,
		},
		{
			name: "NetworkManager", unit: "NetworkManager.service",
			installed: func(t tree.Tree) bool {
				// Up to RHEL 8 NetworkManager also reads ifcfg files. Two profiles for an interface would
				// conflict.
				return t.Has("usr/sbin/NetworkManager", "usr/bin/NetworkManager") && !legacyIfcfg(t)
			},
			own: "etc/NetworkManager/system-connections/luna-*.nmconnection", render: renderKeyfiles,
		},
		{
			name: "ifupdown", unit: "networking.service",
			// ifup alone is also on RHEL.
			installed: func(t tree.Tree) bool { return t.Has("usr/sbin/ifup", "sbin/ifup") && t.Has("etc/network") },
			render:    renderInterfaces, resolv: true,
		},
		{
			name: "wicked", unit: "wicked.service", installed: func(t tree.Tree) bool { return t.Has("usr/sbin/wicked") }, render: renderWicked,
		},
		{
			name: "netplan", unit: networkd, installed: func(t tree.Tree) bool { return hasNetworkd(t) && hasNetplan(t) },
			own: "etc/systemd/network/10-luna-*", render: renderNetplan, resolv: true,
		},
		{
			name: "systemd-networkd", unit: networkd, installed: func(t tree.Tree) bool { return hasNetworkd(t) && !hasNetplan(t) },
			own: "etc/systemd/network/10-luna-*", render: renderNetworkd, resolv: true,
		},
	}
}

const networkd = "systemd-networkd.service"

func hasNetworkd(t tree.Tree) bool {
	return t.Has("usr/lib/systemd/systemd-networkd", "lib/systemd/systemd-networkd")
}

// hasNetplan reports whether the tree has netplan, as Ubuntu. netplan writes the configuration of networkd at boot.
func hasNetplan(t tree.Tree) bool { return t.Has("usr/sbin/netplan") && t.Has("etc/netplan") }

// legacyIfcfg reports whether the tree uses ifcfg files, as RHEL up to version 8. RHEL 9 has the same directory
// with a readme. The NetworkManager of RHEL 10 has no plugin for the files, but other packages can create the directory.
func legacyIfcfg(t tree.Tree) bool {
	const dir = "etc/sysconfig/network-scripts"
	plugins, _ := fs.Glob(t.Root.FS(), "usr/lib*/NetworkManager/*/libnm-settings-plugin-ifcfg-rh.so")
	isRead := len(plugins) > 0 || t.Has(dir+"/ifup-eth") || !t.Has("usr/sbin/NetworkManager", "usr/bin/NetworkManager")
	return isRead && t.Has(dir) && !t.Has(dir+"/readme-ifcfg-rh.txt")
}

// setnet writes the hostname and the network configuration of the node into the tree.
func setnet(t tree.Tree, p plan.Plan, booted network.Interface, log *slog.Logger) error {
	if err := t.Write("etc/hostname", p.Hostname+"\n", 0o644); err != nil {
		return err
	}
	p.Interfaces = configurable(p.Interfaces, booted)
	used, err := inUse(t, log)
	if err != nil {
		return err
	}
	if len(used) == 0 {
		log.Warn("the image has no supported network manager: its network is not configured",
			"supported", "NetworkManager, systemd-networkd, netplan, ifcfg, ifupdown, wicked")
	}
	for _, m := range used {
		if err := m.write(t, p, booted); err != nil {
			return err
		}
		log.Info("network configured", "manager", m.name)
	}
	return nil
}

// write writes the files of the manager and removes files of earlier installations.
func (m manager) write(t tree.Tree, p plan.Plan, booted network.Interface) error {
	files := m.render(t, p, booted)
	if m.resolv {
		files = append(files, renderResolv(t, p)...)
	}
	if m.own != "" {
		var keep []string
		for _, f := range files {
			keep = append(keep, f.path)
		}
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

// inUse returns the managers that the tree starts at boot. If the tree starts none, for example after
// debootstrap, inUse enables the first installed manager.
func inUse(t tree.Tree, log *slog.Logger) ([]manager, error) {
	var installed, used []manager
	for _, m := range managers() {
		if !m.installed(t) {
			continue
		}
		installed = append(installed, m)
		if m.unit == "" || t.Enabled(m.unit) {
			used = append(used, m)
		}
	}
	if len(used) > 0 || len(installed) == 0 {
		return used, nil
	}
	log.Info("enabling a network manager, because the image has enabled none", "manager", installed[0].name)
	return installed[:1], t.Enable(installed[0].unit)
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
