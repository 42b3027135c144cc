package view

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
)

// BMCSetupTable returns the rows of luna bmcsetup show.
func BMCSetupTable(b api.BMCSetup) *Table {
	return showTable(b.Name, withModern("bmcsetup", map[string]any{
		"mgmtchannel": b.MgmtChannel, "netchannel": b.NetChannel, "password": PasswordCell(b), "user": b.User, "userid": b.UserID,
	}, b), b.Comment)
}

// PasswordCell returns the password of a bmcsetup for a table.
func PasswordCell(b api.BMCSetup) string {
	if b.Password == "" {
		return "(one per node)"
	}
	return b.Password
}

// GroupInterfacesCell returns a line [NAME]:[net]:base/prefix for each interface, sorted by name.
// An interface with IPv4 and IPv6 has two lines. Each setting of the interface, such as the members
// of a bond, has a further line.
func GroupInterfacesCell(g api.Group) string {
	values := map[string][]string{}
	for name, i := range g.Interfaces {
		for _, net := range [][2]string{{i.Network4, i.Prefix4}, {i.Network6, i.Prefix6}} {
			if net[0] != "" {
				values[name] = append(values[name], "["+net[0]+"]:"+net[1])
			}
		}
		settings := JSONFields(i)
		for _, f := range inventory.FieldsOf("interface") {
			if v := settings[f.Name]; v != nil && f.Text != "long" {
				values[name] = append(values[name], f.Name+"="+fmt.Sprint(FieldCell(v)))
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

// GroupTable returns the rows of luna group show.
func GroupTable(g api.Group) *Table {
	return showTable(g.Name, withModern("group", map[string]any{
		"osimage": Ref(g.OSImage), "domain": Ref(g.Domain), "interfaces": GroupInterfacesCell(g),
		"prescript": Deref(g.PreScript), "partscript": g.PartScript, "postscript": g.PostScript,
		"bmcsetup": Ref(g.BMCSetup), "torrent_if": g.TorrentIF,
	}, g), g.Comment)
}

// NetworkTable returns the rows of Luna 1.2 and, if all is set, the rows for DHCP.
func NetworkTable(n api.Network, all bool) *Table {
	fields := map[string]any{
		"NETWORK": n.Base, "PREFIX": n.Length, "version": n.Version,
		"ns_hostname": orNil(n.NSHostname), "ns_ip": n.NSIP, "include": n.Include, "rev_include": n.RevInclude,
	}
	if all {
		fields["dhcp_range"], fields["dhcp_holder"], fields["dhcp_leases"] = nil, orNil(n.DHCPHolder), n.Leases
		if !n.Range.IsZero() {
			fields["dhcp_range"] = n.Range
		}
		for name, list := range map[string][]netip.Addr{"nameservers": n.DNS, "ntp_servers": n.NTP, "relays": n.Relays} {
			if len(list) > 0 {
				fields[name] = strings.Trim(fmt.Sprint(list), "[]")
			}
		}
		fields = withModern("network", fields, n)
		delete(fields, "network") // the rows NETWORK and PREFIX have the value
	}
	return showTable(n.Name, fields, n.Comment)
}

// ConnectedCell returns [NETWORK]:IP for each network, sorted by name.
func ConnectedCell(d api.OtherDev) any {
	var lines []string
	for _, net := range slices.Sorted(maps.Keys(d.Connected)) {
		lines = append(lines, "["+net+"]:"+d.Connected[net].String())
	}
	return orNil(strings.Join(lines, "\n"))
}

// OtherDevTable returns the rows of luna otherdev show.
func OtherDevTable(d api.OtherDev) *Table {
	return showTable(d.Name, map[string]any{"connected": ConnectedCell(d)}, d.Comment)
}

// SwitchTable returns the rows of luna switch show.
func SwitchTable(w api.Switch) *Table {
	return showTable(w.Name, withModern("switch", map[string]any{
		"ip": w.Addr, "network": Ref(w.Network), "oid": w.OID, "read": w.Read, "rw": w.RW,
	}, w), w.Comment)
}
