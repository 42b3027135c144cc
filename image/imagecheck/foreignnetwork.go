package imagecheck

import (
	"fmt"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/clustervision/luna/plan/netconf"
)

// profileFormat describes the files of a network manager that can compete with those of the installer.
type profileFormat struct {
	isRead   func(imageDir) bool
	patterns []string
	own      string         // pattern for the names of the files that the installer replaces
	claims   *regexp.Regexp // the file takes an interface, or sets a route
	passive  *regexp.Regexp // the file does nothing at boot; nil: no such setting
}

func uses(managers ...string) func(imageDir) bool {
	return func(t imageDir) bool {
		return slices.ContainsFunc(NetworkManagers(string(t)), func(name string) bool { return slices.Contains(managers, name) })
	}
}

func runsNetworkManager(t imageDir) bool {
	return t.hasCommand("NetworkManager") && (uses(netconf.NetworkManager)(t) || t.unitIs(netconf.Enabled, "NetworkManager.service"))
}

// readsIfcfg is also true for RHEL 9, for which the installer writes keyfiles.
func readsIfcfg(t imageDir) bool {
	plugins := t.glob("/", "usr/lib64/NetworkManager/*/libnm-settings-plugin-ifcfg-rh.so")
	_, hasReadme := t.find("/etc/sysconfig/network-scripts/readme-ifcfg-rh.txt")
	hasPlugin := hasReadme != nil || slices.ContainsFunc(plugins, func(name string) bool { return t.read(name) != "" })
	return uses(netconf.Ifcfg)(t) || hasPlugin && runsNetworkManager(t)
}

var profileFormats = []profileFormat{
	{
		isRead: runsNetworkManager, patterns: []string{"/etc/NetworkManager/system-connections/*"}, own: "luna-*.nmconnection",
		claims:  regexp.MustCompile(`(?m)^\s*type\s*=\s*(802-3-ethernet|ethernet|infiniband|bond|team|bridge|vlan)\s*$`),
		passive: regexp.MustCompile(`(?m)^\s*autoconnect\s*=\s*(false|no|0)\b`),
	},
	{
		isRead: readsIfcfg, patterns: []string{"/etc/sysconfig/network-scripts/ifcfg-*"}, own: "ifcfg-lo",
		claims:  regexp.MustCompile(`(?m)^\s*(DEVICE|HWADDR|TYPE|BOOTPROTO|IPADDR\d*)=`),
		passive: regexp.MustCompile(`(?im)^\s*ONBOOT=["']?(no|false)\b`),
	},
	{isRead: readsIfcfg, patterns: []string{"/etc/sysconfig/network"}, claims: regexp.MustCompile(`(?m)^\s*(GATEWAY=["']?\d|NETWORKING=["']?no)`)},
	{
		isRead: uses(netconf.Wicked), patterns: []string{"/etc/sysconfig/network/ifcfg-*"}, own: "ifcfg-lo",
		claims: regexp.MustCompile(`(?m)^\s*STARTMODE=["']?(auto|on|boot|hotplug|ifplugd|nfsroot)`),
	},
	{isRead: uses(netconf.Wicked), patterns: []string{"/etc/sysconfig/network/routes", "/etc/sysconfig/network/ifroute-*"}, claims: regexp.MustCompile(`(?m)^\s*(default|0\.0\.0\.0(/0)?)\s`)},
	{
		isRead: uses(netconf.Ifupdown), patterns: []string{"/etc/network/interfaces", "/etc/network/interfaces.d/*"}, own: "luna",
		claims: regexp.MustCompile(`(?m)^\s*iface\s+([^l\s]|l[^o]|lo[^\s:])\S*\s+inet6?\s+(static|dhcp|auto)\b`),
	},
	{
		isRead: func(t imageDir) bool { return t.hasCommand("netplan") }, patterns: []string{"/etc/netplan/*.yaml"}, own: "90-luna.yaml",
		claims: regexp.MustCompile(`\b(dhcp[46]["']?:\s*["']?(true|yes|on)|(addresses|interfaces|set-name)["']?:)`),
	},
	{
		isRead: uses(netconf.Networkd, netconf.Netplan), patterns: []string{"/etc/systemd/network/*.network"}, own: "10-luna-*",
		claims: regexp.MustCompile(`(?m)^\s*(DHCP\s*=\s*(yes|true|on|1|both|ipv[46])|(Address|Gateway|Bond|Bridge)\s*=\s*\S)`),
	},
}

// backupSuffix matches the copies of editors and package managers, which network managers ignore.
var backupSuffix = regexp.MustCompile(`(~|\.(bak|orig|old|rej|swp|rpmnew|rpmsave|rpmorig|nmmeta|template))$`)

func (f profileFormat) competes(name, text string) bool {
	isOwn, _ := path.Match(f.own, path.Base(name)) // the patterns are valid
	isPassive := f.passive != nil && f.passive.MatchString(text)
	return !isOwn && !isPassive && !backupSuffix.MatchString(name) && f.claims.MatchString(text)
}

func (c checker) foreignProfiles() (warnings []string) {
	for _, f := range profileFormats {
		if !c.assumes(f.isRead) {
			continue
		}
		for _, name := range c.files(f.patterns...) {
			if f.competes(name, c.settingsIn(name)) {
				warnings = append(warnings, fmt.Sprintf("%s configures the network beside Luna, so nodes may get a wrong address or route, or none: "+
					"remove these settings from %s, and set the interfaces in the group", name, c.onHead(name)))
			}
		}
	}
	return warnings
}

const macAddress = `([[:xdigit:]]{2}:){5}[[:xdigit:]]{2}`

// cardRules match the rules of udev that have the MAC address of one card, by the pattern of their files.
var cardRules = []struct {
	pattern string
	rule    *regexp.Regexp
}{
	{"/etc/udev/rules.d/*.rules", regexp.MustCompile(`ATTRS?\{address\}=="` + macAddress + `.*\bNAME:?="`)},
	{"/etc/systemd/network/*.link", regexp.MustCompile(`MACAddress\s*=\s*` + macAddress)},
}

func (c checker) foreignCards() (warnings []string) {
	for _, r := range cardRules {
		for _, name := range c.files(r.pattern) {
			if r.rule.MatchString(c.settingsIn(name)) {
				warnings = append(warnings, fmt.Sprintf("%s has rules for the network cards of one machine, so the interfaces of nodes may not have the names "+
					"and MAC addresses of the inventory: %s", name, c.removal("rm "+c.onHead(name))))
			}
		}
	}
	return warnings
}

const (
	resolvConf    = "/etc/resolv.conf"
	noNameServers = "nodes do not get the name servers of their networks"
	noAddresses   = "nodes may not get their addresses"
)

var networkManagerSettings = []string{
	"/etc/NetworkManager/NetworkManager.conf", "/etc/NetworkManager/conf.d/*.conf", "/usr/lib/NetworkManager/conf.d/*.conf",
}

// usualCards matches a list of devices that begins with all cards, or with a usual name or type of them.
const usualCards = `(\*|(interface-name:)?(e[nt]|ib|bond)|type:(ethernet|infiniband))\S*`

// harmfulLines are the settings with which a network manager ignores a part of the files of the installer.
var harmfulLines = []struct {
	isRead       func(imageDir) bool
	patterns     []string
	line, effect string
}{
	{runsNetworkManager, networkManagerSettings, `dns\s*=\s*none|rc-manager\s*=\s*unmanaged|\[global-dns-domain-\*\]`, noNameServers},
	{uses(netconf.NetworkManager), networkManagerSettings, `unmanaged-devices\s*=\s*` + usualCards, noAddresses},
	{uses(netconf.NetworkManager), networkManagerSettings, `match-device\s*=\s*` + usualCards + `\s+managed\s*=\s*(0|no|false)`, noAddresses},
	{runsNetworkManager, []string{"/var/lib/NetworkManager/NetworkManager.state"}, `NetworkingEnabled=false`, noAddresses},
	{uses(netconf.Wicked), []string{"/etc/sysconfig/network/config"}, `NETCONFIG_DNS_POLICY=(""|'')`, noNameServers},
}

func (c checker) managerSettings() (warnings []string) {
	for _, h := range harmfulLines {
		isIntended := h.effect == noNameServers && c.isManaged(resolvConf)
		if isIntended || !c.assumes(h.isRead) {
			continue
		}
		for _, name := range c.files(h.patterns...) {
			harmful := regexp.MustCompile(`(?m)^\s*(` + h.line + `)\s*$`)
			line := strings.Join(strings.Fields(harmful.FindString(c.settingsIn(name))), " ")
			if line != "" && !c.isHidden(name) {
				warnings = append(warnings, fmt.Sprintf("%s has %s, so %s: remove the setting from %s", name, c.quote(line), h.effect, c.onHead(name)))
			}
		}
	}
	return warnings
}

// isHidden reports whether a file in /etc, or a link to /dev/null, replaces a file of a package.
func (c checker) isHidden(name string) bool {
	rest, isOfPackage := strings.CutPrefix(name, "/usr/lib/")
	dir, _ := c.imageDir.find(path.Dir("/etc/" + rest))
	_, err := os.Lstat(path.Join(dir, path.Base(name)))
	return isOfPackage && err == nil
}

// resolverLink finds a resolv.conf that leads to a program that does not run. The installer replaces only a regular file.
func (c checker) resolverLink() []string {
	etc, _ := c.imageDir.find("/etc")
	target, _ := os.Readlink(etc + "/resolv.conf") // "" for a regular file
	var program string
	switch {
	case c.isManaged(resolvConf):
		return nil
	case strings.Contains(target, "/systemd/resolve/") && !c.imageDir.unitIs(netconf.Enabled, "systemd-resolved.service"):
		program = "systemd-resolved"
	case strings.Contains(target, "/NetworkManager/") && !runsNetworkManager(c.imageDir):
		program = "NetworkManager"
	default:
		return nil
	}
	return []string{fmt.Sprintf("%s is a link to a file of %s, which is not enabled, so %s: rm %s", resolvConf, program, noNameServers, c.onHead(resolvConf))}
}
