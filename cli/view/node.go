package view

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/boot/method"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
)

// MachinesTable returns the table of luna node list --unknown.
func MachinesTable(machines []api.Machine) *Table {
	t := &Table{Header: []string{"MAC", "Vendor", "Network", "Address", "Port", "Firmware", "First seen", "Last seen", "Similar"}}
	for _, m := range machines {
		address := ""
		if m.Address.IsValid() {
			address = m.Address.String()
		}
		t.Add(string(m.MAC), m.Vendor, m.Network, address, strings.TrimSpace(m.Switch+" "+m.Port), m.Firmware,
			m.First.Local().Format(time.DateTime), m.Last.Local().Format(time.DateTime), hostlist.Compress(m.Similar))
	}
	return t
}

// Pair is a node with the unknown machine for it.
type Pair struct {
	Node    string      `json:"node"`
	Machine api.Machine `json:"machine"`
}

// PairsTable returns the machine for each node.
func PairsTable(pairs []Pair) *Table {
	t := &Table{Header: []string{"Node", "MAC", "Port", "First seen", "Similar nodes"}}
	for _, p := range pairs {
		t.Add(p.Node, string(p.Machine.MAC), strings.TrimSpace(p.Machine.Switch+" "+p.Machine.Port), p.Machine.First.Local().Format(time.DateTime), hostlist.Compress(p.Machine.Similar))
	}
	return t
}

// NodesTable returns the rows of luna node list.
func NodesTable(nodes []api.Node, oneLine bool) *Table {
	t := &Table{Header: []string{"Name", "Group", "MAC", "IPs"}}
	var flat []string
	if oneLine {
		flat, t.bars = oneLineCells(nodes)
	}
	for i, n := range nodes {
		ips := nodeInterfacesCell(n)
		if oneLine {
			ips = flat[i]
		}
		t.Add(n.Name, Ref(n.Group), orNil(string(n.MAC)), ips)
	}
	return t
}

// nodeInterfacesCell returns NAME:ADDRESS for each interface, sorted by name. An IPv6 address after
// an IPv4 address has a separate line.
func nodeInterfacesCell(n api.Node) string {
	values := map[string][]string{}
	for name, a := range n.Interfaces {
		values[name] = addresses(a)
	}
	return labelled("%s:", values)
}

// addresses returns the addresses of an interface, or one empty text.
func addresses(a inventory.Addresses) []string {
	var list []string
	for _, ip := range []netip.Addr{a.V4, a.V6} {
		if ip.IsValid() {
			list = append(list, ip.String())
		}
	}
	if list == nil {
		return []string{""}
	}
	return list
}

// oneLineCells returns the cells of luna node list -1, with the interfaces of all nodes aligned,
// and the offsets of the bars between the interfaces.
func oneLineCells(nodes []api.Node) (cells []string, bars []int) {
	var widths []int
	split := make([][]string, len(nodes))
	for i, n := range nodes {
		for j, name := range slices.Sorted(maps.Keys(n.Interfaces)) {
			cell := strings.TrimSpace(name + ": " + strings.Join(addresses(n.Interfaces[name]), " "))
			split[i] = append(split[i], cell)
			if j == len(widths) {
				widths = append(widths, 0)
			}
			widths[j] = max(widths[j], len(cell))
		}
	}
	at := 0
	for j := 0; j+1 < len(widths); j++ {
		at += widths[j] + 1
		bars = append(bars, at)
		at += 2
	}
	for _, row := range split {
		for j := range row[:max(0, len(row)-1)] {
			row[j] = fmt.Sprintf("%-*s", widths[j], row[j])
		}
		cells = append(cells, strings.Join(row, " | "))
	}
	return cells, bars
}

// NodeTable returns the rows of luna node show.
func NodeTable(n api.Node, now time.Time) *Table {
	fields := map[string]any{
		"group": Ref(n.Group), "mac": orNil(string(n.MAC)), "interfaces": nodeInterfacesCell(n),
		"localboot": n.LocalBoot, "setupbmc": n.SetupBMC, "service": n.Service,
		"switch": Ref(n.Switch), "port": n.Port,
	}
	if len(n.OtherMACs) > 0 {
		fields["other_macs"] = inventory.JoinMACs(n.OtherMACs)
	}
	if len(n.Tags) > 0 {
		fields["tags"] = strings.Join(n.Tags, ",")
	}
	if n.NetbootOnce != "" {
		fields["netboot_once"] = n.NetbootOnce
	}
	if n.Disks != nil {
		fields["disks"] = disksText(*n.Disks)
	}
	if n.Initrd != nil && n.Initrd.Kind != method.Copied { // Luna 1.2 had no choice of initrds, and no such row
		fields["initrd"] = initrdText(n.Initrd)
	}
	if n.Hardware != nil {
		fields["hardware"] = strings.Join(hardwareLines(n.Hardware), "\n")
	}
	if n.BMC != nil {
		fields["bmc"] = strings.Join(bmcLines(n.BMC, now), "\n")
	}
	if n.Status != nil {
		fields["status"] = statusCell(n.Status, now)
		if len(n.Status.Problems) > 0 { // Luna 1.2 did not have the row
			fields["problems"] = strings.Join(n.Status.Problems, "\n")
		}
	}
	return showTable(n.Name, withModern("node", fields, n), n.Comment)
}

// statusCell returns the stage and the duration of the stage, for example "install.unpack -
// 0:01:10". A download also has the progress and the age of the last report. Negative ages are
// shown as 0, because the clocks of the head and of the local machine may differ.
func statusCell(st *api.Status, now time.Time) string {
	stage := st.Stage
	switch {
	case st.Failed:
		stage += " (failed)"
	case st.Percent > 0:
		stage += fmt.Sprintf(" (%.2f%% / last update %.0fsec)", st.Percent, max(0, st.Age))
	}
	cell := stage + " - " + elapsed(now.Sub(st.Time))
	if st.Message != "" {
		cell += "\n" + strings.TrimRight(st.Message, "\n")
	}
	return cell
}

func elapsed(d time.Duration) string {
	s := int64(max(0, d) / time.Second)
	days := ""
	switch n := s / 86400; {
	case n == 1:
		days = "1 day, "
	case n > 1:
		days = fmt.Sprintf("%d days, ", n)
	}
	return fmt.Sprintf("%s%d:%02d:%02d", days, s%86400/3600, s%3600/60, s%60)
}
