// Package netconf has the rules for the network configuration of a node: which network manager a tree uses, and which
// options and params work. Heads apply the rules when a value is entered, and the installer before it writes a file.
package netconf

import (
	"io/fs"
	"slices"
)

// The names of the network managers. Image versions store them: never change a name.
const (
	Ifcfg          = "ifcfg"
	NetworkManager = "NetworkManager"
	Ifupdown       = "ifupdown"
	Wicked         = "wicked"
	Netplan        = "netplan"
	Networkd       = "systemd-networkd"
)

// NetworkScripts is the unit that systemd generates for the init script of the package network-scripts.
const NetworkScripts = "network.service"

// Manager is a program that configures the network of the installed system.
type Manager struct {
	Name string
	Unit string // of systemd; "": the manager is used if it is installed
}

// Managers returns the managers that the tree starts at boot. If the tree starts none, for example after debootstrap,
// the result is the first installed manager, if possible one without a mask, and disabled is true.
func Managers(root fs.FS) (used []Manager, disabled bool) {
	t := tree{root}
	networkd := t.has("usr/lib/systemd/systemd-networkd", "lib/systemd/systemd-networkd")
	netplan := t.has("usr/sbin/netplan") && t.has("etc/netplan") // writes the configuration of networkd at boot
	var installed []Manager
	for _, m := range []struct {
		Manager
		installed bool
	}{
		{Manager{Ifcfg, t.ifcfgUnit()}, t.readsIfcfg()},
		// Up to RHEL 8 NetworkManager also reads ifcfg files. Two profiles for an interface would conflict.
		{Manager{NetworkManager, "NetworkManager.service"}, t.hasNetworkManager() && !t.readsIfcfg()},
		{Manager{Ifupdown, "networking.service"}, t.has("usr/sbin/ifup", "sbin/ifup") && t.has("etc/network")}, // ifup alone is also on RHEL
		{Manager{Wicked, "wicked.service"}, t.has("usr/sbin/wicked")},
		{Manager{Netplan, "systemd-networkd.service"}, networkd && netplan},
		{Manager{Networkd, "systemd-networkd.service"}, networkd && !netplan},
	} {
		if !m.installed {
			continue
		}
		installed = append(installed, m.Manager)
		if m.Unit == "" || Enabled(root, m.Unit) {
			used = append(used, m.Manager)
		}
	}
	if len(used) > 0 || len(installed) == 0 {
		return used, false
	}
	for _, m := range installed {
		if !Masked(root, m.Unit) {
			return []Manager{m}, true
		}
	}
	return installed[:1], true
}

// Format returns the manager whose files a node gets. netplan does not support partitions of InfiniBand, so a node with
// a partition gets files for networkd, which reads both.
func Format(manager string, hasPartition bool) string {
	if manager == Netplan && hasPartition {
		return Networkd
	}
	return manager
}

type tree struct{ fs.FS }

// has reports whether any of the paths exists. A link at the end of a path is not followed.
func (t tree) has(paths ...string) bool {
	return slices.ContainsFunc(paths, func(p string) bool {
		_, err := fs.Lstat(t.FS, p)
		return err == nil
	})
}

// ifcfgUnit returns the unit that reads the ifcfg files, or "" if the tree has no known unit.
func (t tree) ifcfgUnit() string {
	const networkManager = "NetworkManager.service"
	switch {
	case Enabled(t.FS, NetworkScripts):
		return NetworkScripts
	case t.hasNetworkManager() && !Masked(t.FS, networkManager):
		return networkManager
	case t.has("etc/rc.d/init.d/network"):
		return NetworkScripts
	}
	return ""
}

func (t tree) hasNetworkManager() bool {
	return t.has("usr/sbin/NetworkManager", "usr/bin/NetworkManager")
}

// readsIfcfg reports whether the tree uses ifcfg files, as RHEL up to version 8. RHEL 9 has the same directory
// with a readme. The NetworkManager of RHEL 10 has no plugin for the files, but other packages can create the directory.
func (t tree) readsIfcfg() bool {
	const dir = "etc/sysconfig/network-scripts"
	plugins, _ := fs.Glob(t.FS, "usr/lib*/NetworkManager/*/libnm-settings-plugin-ifcfg-rh.so")
	isRead := len(plugins) > 0 || t.has(dir+"/ifup-eth") || !t.hasNetworkManager()
	return isRead && t.has(dir) && !t.has(dir+"/readme-ifcfg-rh.txt")
}
