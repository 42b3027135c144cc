package system

import (
	"embed"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"strings"
	"sync"
	"text/template"
	"uuid"

	"github.com/clustervision/luna/installer/network"
	"github.com/clustervision/luna/installer/tree"
	"github.com/clustervision/luna/plan"
)

//go:embed templates
var templateFiles embed.FS

// templates has a template for each format, with the settings of one interface. The golden files in testdata show
// examples of the output.
var templates = sync.OnceValue(func() *template.Template {
	return template.Must(template.New("").Funcs(template.FuncMap{
		"next":     func(i int) int { return i + 1 },
		"upper":    strings.ToUpper,
		"title":    func(s string) string { return strings.ToUpper(s[:1]) + s[1:] },
		"join":     strings.Join,
		"netmask":  func(p netip.Prefix) string { return net.IP(net.CIDRMask(p.Bits(), 32)).String() },
		"networkd": option.networkd,
		"netplan":  option.netplan,
		"lines": func(params string) []string {
			return strings.FieldsFunc(params, func(r rune) bool { return r == '\n' })
		},
		"indent": func(params string) (text string) {
			for line := range strings.Lines(params) {
				text += "\n\t" + strings.TrimLeft(strings.TrimSuffix(line, "\n"), " \t")
			}
			return text
		},
	}).ParseFS(templateFiles, "templates/*"))
})

// optionNames has the names of the options of a bond in systemd.netdev(5) and netplan(5), and the unit of numbers. The
// option primary is missing, because both formats have a setting for the member.
var optionNames = map[string]struct{ networkd, netplan, unit string }{
	"mode":             {"Mode", "mode", ""},
	"miimon":           {"MIIMonitorSec", "mii-monitor-interval", "ms"},
	"updelay":          {"UpDelaySec", "up-delay", "ms"},
	"downdelay":        {"DownDelaySec", "down-delay", "ms"},
	"lacp_rate":        {"LACPTransmitRate", "lacp-rate", ""},
	"xmit_hash_policy": {"TransmitHashPolicy", "transmit-hash-policy", ""},
	"min_links":        {"MinLinks", "min-links", ""},
	"ad_select":        {"AdSelect", "ad-select", ""},
	"arp_interval":     {"ARPIntervalSec", "arp-interval", "ms"},
	"arp_ip_target":    {"ARPIPTargets", "arp-ip-targets", ""},
	"fail_over_mac":    {"FailOverMACPolicy", "fail-over-mac-policy", ""},
	"primary_reselect": {"PrimaryReselectPolicy", "primary-reselect-policy", ""},
}

// networkd returns the option as a line of systemd.netdev(5), or "".
func (o option) networkd() string {
	name, ok := optionNames[o.Key]
	if !ok {
		return ""
	}
	return name.networkd + "=" + strings.ReplaceAll(o.Value, ",", " ") + name.unit
}

// netplan returns the option as a line of netplan(5), or "".
func (o option) netplan() string {
	name, ok := optionNames[o.Key]
	switch {
	case !ok:
		return ""
	case o.Key == "arp_ip_target":
		return name.netplan + ": [" + o.Value + "]"
	}
	return name.netplan + ": " + o.Value + name.unit
}

// render returns the configuration of an interface in a format. For netplan, data has all interfaces.
func render(format string, data any) string {
	var b strings.Builder
	if err := templates().ExecuteTemplate(&b, format, data); err != nil {
		panic(err) // the template does not match its data: a bug that the golden tests find
	}
	return b.String()
}

// renderNetworkd returns a .network file for each interface: systemd.network(5). The parameters of an
// administrator follow the section [Network]. A bond, a bridge, a VLAN and a partition also have a .netdev file:
// systemd.netdev(5).
func renderNetworkd(_ tree.Tree, p plan.Plan, booted network.Interface) (files []file) {
	for _, s := range settingsOf(p, booted) {
		path := "etc/systemd/network/10-luna-" + s.Name
		if s.Created() {
			files = append(files, file{path + ".netdev", header(p) + render("netdev", s), 0o644})
		}
		files = append(files, file{path + ".network", header(p) + render("networkd", s), 0o644})
	}
	return files
}

// renderNetplan returns one file for all interfaces: netplan(5).
func renderNetplan(_ tree.Tree, p plan.Plan, booted network.Interface) []file {
	sections := map[string][]*settings{}
	for _, s := range settingsOf(p, booted) {
		section := "ethernets"
		if s.Created() {
			section = s.Type + "s"
		}
		sections[section] = append(sections[section], s)
	}
	return []file{{"etc/netplan/90-luna.yaml", header(p) + render("netplan", sections), 0o600}}
}

// renderKeyfiles returns a profile for each interface: nm-settings-keyfile(5). NetworkManager ignores profiles
// that any user can read.
func renderKeyfiles(_ tree.Tree, p plan.Plan, booted network.Interface) (files []file) {
	for _, s := range settingsOf(p, booted) {
		path := "etc/NetworkManager/system-connections/luna-" + s.Name + ".nmconnection"
		files = append(files, file{path, header(p) + render("keyfile", s), 0o600})
	}
	return files
}

// formatUUID returns a UUID of RFC 9562 with the given version. The other bits are those of id.
func formatUUID(id []byte, version byte) string {
	id[6], id[8] = id[6]&0x0f|version<<4, id[8]&0x3f|0x80
	return uuid.UUID(id).String()
}

// renderIfcfg returns a file ifcfg-NAME for each interface, as Luna 1.2, and files for static routes. If a variable
// occurs twice, the last value is used, so the parameters of an administrator have priority.
func renderIfcfg(_ tree.Tree, p plan.Plan, booted network.Interface) (files []file) {
	const dir = "etc/sysconfig/network-scripts/"
	for _, s := range settingsOf(p, booted) {
		if s.Device == "" {
			continue
		}
		files = append(files, file{dir + "ifcfg-" + s.Device, header(p) + render("ifcfg", s), 0o644})
		for i, name := range []string{"route-", "route6-"} {
			routes := ""
			for _, r := range s.Families[i].Static {
				routes += fmt.Sprintf("%s via %s", r.To, r.Via)
				if r.Via.Is6() && r.Via.IsLinkLocalUnicast() {
					routes += " dev " + s.Device
				}
				routes += "\n"
			}
			if routes != "" {
				files = append(files, file{dir + name + s.Device, header(p) + routes, 0o644})
			}
		}
	}
	return files
}

// renderWicked returns files for SUSE: ifcfg(5) and ifroute(5). The name servers are in the file config, from which
// netconfig(8) makes resolv.conf.
func renderWicked(t tree.Tree, p plan.Plan, booted network.Interface) (files []file) {
	const dir = "etc/sysconfig/network/"
	for _, s := range settingsOf(p, booted) {
		if s.Device == "" {
			continue
		}
		files = append(files, file{dir + "ifcfg-" + s.Device, header(p) + render("wicked", s), 0o644})
		routes := ""
		for _, gateway := range s.Gateways() {
			routes += fmt.Sprintf("default %s - -\n", gateway)
		}
		for _, r := range s.Static {
			routes += fmt.Sprintf("%s %s - -\n", r.To, r.Via)
		}
		if routes != "" {
			files = append(files, file{dir + "ifroute-" + s.Device, header(p) + routes, 0o644})
		}
	}
	search, servers := resolver(p)
	text, _ := t.Root.ReadFile(dir + "config") // without the file, the result has only the two variables
	config := string(text)
	for _, v := range [][2]string{{"NETCONFIG_DNS_STATIC_SEARCHLIST", strings.Join(search, " ")}, {"NETCONFIG_DNS_STATIC_SERVERS", strings.Join(servers, " ")}} {
		config = regexp.MustCompile(`(?m)^`+v[0]+`=.*\n?`).ReplaceAllString(config, "") + fmt.Sprintf("%s=\"%s\"\n", v[0], v[1])
	}
	return append(files, file{dir + "config", config, 0o644})
}

// renderInterfaces writes one file for ifupdown: interfaces(5). The commands in the file create bonds and other devices,
// so the image does not need the packages ifenslave, vlan and bridge-utils.
func renderInterfaces(t tree.Tree, p plan.Plan, booted network.Interface) []file {
	interfaces := header(p)
	for _, s := range settingsOf(p, booted) {
		if s.Device != "" {
			interfaces += render("interfaces", s)
		}
	}
	const main = "etc/network/interfaces"
	files := []file{{main + ".d/luna", interfaces, 0o644}}
	// ifupdown reads the new file only if this line exists.
	text, err := t.Root.ReadFile(main)
	if err != nil {
		text = []byte("auto lo\niface lo inet loopback\n")
	}
	if !strings.Contains(string(text), "/etc/network/interfaces.d") {
		files = append(files, file{main, strings.TrimRight(string(text), "\n") + "\n\nsource /etc/network/interfaces.d/*\n", 0o644})
	}
	return files
}
