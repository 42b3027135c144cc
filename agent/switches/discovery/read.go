// Package discovery reads the bridge tables of network switches by SNMP, and finds the switch port of a machine.
package discovery

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gosnmp/gosnmp"

	"github.com/clustervision/luna/inventory"
)

const (
	// readTimeout bounds the time for all tables of a switch.
	readTimeout = time.Minute
	// maxPorts limits the memory for the answers of a faulty switch.
	maxPorts = 4096
	// maxAddresses limits the number of MAC addresses that are stored for a port.
	maxAddresses = 1000
	// maxFailedVLANs is the number of VLANs in a row without an answer after which the rest is not tried.
	maxFailedVLANs = 2
	// macLength is the number of bytes of a MAC address.
	macLength = 6
)

// The objects of the SNMPv2-MIB, IF-MIB, BRIDGE-MIB, RSTP-MIB, Q-BRIDGE-MIB, LLDP-MIB and CISCO-VTP-MIB.
const (
	sysDescr                 = ".1.3.6.1.2.1.1.1.0"
	sysName                  = ".1.3.6.1.2.1.1.5.0"
	ifDescr                  = ".1.3.6.1.2.1.2.2.1.2"
	ifType                   = ".1.3.6.1.2.1.2.2.1.3"
	ifPhysAddress            = ".1.3.6.1.2.1.2.2.1.6"
	ifOperStatus             = ".1.3.6.1.2.1.2.2.1.8"
	ifName                   = ".1.3.6.1.2.1.31.1.1.1.1"
	dot1dBasePort            = ".1.3.6.1.2.1.17.1.4.1.1"
	dot1dBasePortIfIndex     = ".1.3.6.1.2.1.17.1.4.1.2"
	dot1dStpPortOperEdgePort = ".1.3.6.1.2.1.17.2.19.1.3"
	dot1dTpFdbAddress        = ".1.3.6.1.2.1.17.4.3.1.1"
	dot1dTpFdbPort           = ".1.3.6.1.2.1.17.4.3.1.2"
	dot1qTpFdbPort           = inventory.DefaultSwitchOID
	lldpLocPortID            = ".1.0.8802.1.1.2.1.3.7.1.3"
	lldpRemSysName           = ".1.0.8802.1.1.2.1.4.1.1.9"
	vtpVlanState             = ".1.3.6.1.4.1.9.9.46.1.3.1.1.2"
)

// Switch has the address and the login of a switch.
type Switch struct {
	Addr netip.AddrPort
	inventory.SwitchSettings
}

// Table is the bridge table of a switch.
type Table struct {
	SysName string          `json:"sysname"`
	Own     []inventory.MAC `json:"own"`   // addresses of the switch itself, sorted
	Ports   []Port          `json:"ports"` // ports that show addresses, sorted by number
	Empty   []Port          `json:"empty"` // the remaining ports, sorted by number
	// Unread lists the parts that the switch has not sent: VLANs, and tables that only describe ports.
	Unread []string `json:"unread,omitempty"`
}

// LacksAddresses reports whether the switch can have addresses in a VLAN that was not read.
func (t Table) LacksAddresses() bool {
	return slices.ContainsFunc(t.Unread, func(part string) bool { return strings.Contains(part, "VLAN") })
}

// Port is a port of a switch.
type Port struct {
	Number   int    `json:"number"` // of the bridge port; 0: an interface outside of the bridge
	Name     string `json:"name"`   // name of the interface, or the number
	Neighbor string `json:"neighbor,omitempty"`
	// Edge reports whether the port is an edge port of the spanning tree. Nil: the switch does not report edge ports.
	Edge *bool `json:"edge,omitempty"`
	// Count is the number of addresses on the port. MACs has the addresses, sorted, if there are at most maxAddresses.
	Count int             `json:"count"`
	MACs  []inventory.MAC `json:"macs,omitempty"`
	// Doubt is the reason why the machines with these addresses may be on a different port.
	Doubt string `json:"doubt,omitempty"`
}

// Read reads the bridge table, the names and states of the ports, and the LLDP neighbours. A table that the switch does not
// have counts as empty. A table that the switch does not send completely causes an error, or an entry in Table.Unread.
func Read(ctx context.Context, s Switch) (Table, error) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	r := reader{agent: &agent{GoSNMP: s.client(ctx)}, ports: map[int]*Port{}}
	if err := r.Connect(); err != nil {
		return Table{}, r.explain(err)
	}
	conn := r.Conn
	defer conn.Close()
	stop := context.AfterFunc(ctx, func() { conn.Close() }) // the library does not notice the end of ctx while it waits
	defer stop()
	if err := cmp.Or(r.read(s), ctx.Err()); err != nil {
		return Table{}, r.explain(err)
	}
	return r.result(), nil
}

// reader reads the tables of a switch.
type reader struct {
	*agent
	table       Table
	description string
	interfaces  interfaces
	ports       map[int]*Port // by the index of the interface, or else by the negative number
}

func (r *reader) read(s Switch) error {
	system, err := r.Get([]string{sysName, sysDescr})
	if err != nil { // also without an answer
		return err
	}
	for _, v := range system.Variables {
		if v.Name == sysName {
			r.table.SysName = text(v)
		} else {
			r.description = text(v)
		}
	}
	first, err := r.bridge(tableColumns(s.OID)...)
	if err == nil {
		err = r.readInterfaces()
	}
	if err != nil {
		return err
	}
	r.add(first)
	// A table of the Q-BRIDGE-MIB has all VLANs. With a context or COMMUNITY@VLAN, the administrator has selected one VLAN.
	hasAll := len(first.macs) > 0 && first.column != dot1dTpFdbPort
	if selected := s.SNMPUser != "" && s.SNMPContext != "" || s.SNMPUser == "" && strings.Contains(s.Read, "@"); !hasAll && !selected {
		r.readVLANs(s)
	}
	r.optional("the edge ports", r.readEdges())
	r.optional("the LLDP neighbours", r.readNeighbors())
	return nil
}

// optional records the failure of a part without which the table is still useful.
func (r *reader) optional(part string, err error) {
	if err != nil {
		r.table.Unread = append(r.table.Unread, part)
	}
}

// readInterfaces reads the interfaces and the MAC addresses of the switch.
func (r *reader) readInterfaces() (err error) {
	f := &r.interfaces
	if f.states, err = column(r.agent, ifOperStatus, number); err != nil {
		return err
	}
	if f.names, err = column(r.agent, ifName, text); err == nil && len(f.names) == 0 {
		f.names, err = column(r.agent, ifDescr, text)
	}
	if err != nil {
		return err
	}
	if f.types, err = column(r.agent, ifType, number); err != nil {
		return err
	}
	own, err := column(r.agent, ifPhysAddress, macValue)
	r.table.Own = slices.Compact(slices.Sorted(maps.Values(own)))
	r.table.Own = slices.DeleteFunc(append([]inventory.MAC{}, r.table.Own...), func(mac inventory.MAC) bool { return mac == "" })
	return err
}

// readVLANs reads the bridge tables of the VLANs of a Cisco switch. The table without a context is that of VLAN 1.
func (r *reader) readVLANs(s Switch) {
	const operational, firstReserved, lastReserved = 1, 1002, 1005 // reserved for FDDI and Token Ring
	var vlans []int
	r.optional("the list of VLANs", r.walk(vtpVlanState, func(index []int, v gosnmp.SnmpPDU) {
		if vlan := index[len(index)-1]; number(v) == operational && vlan != 1 && (vlan < firstReserved || vlan > lastReserved) {
			vlans = append(vlans, vlan)
		}
	}))
	defer func() { r.Community, r.ContextName = s.Read, "" }()
	silent := 0
	for _, vlan := range vlans {
		if silent < maxFailedVLANs {
			r.Community, r.ContextName = fmt.Sprintf("%s@%d", s.Read, vlan), fmt.Sprint("vlan-", vlan)
			b, err := r.bridge(dot1dTpFdbPort)
			if err == nil {
				silent = 0
				r.add(b)
				continue
			}
			silent += count(isSilence(err))
		}
		r.table.Unread = append(r.table.Unread, fmt.Sprint("VLAN ", vlan))
	}
}

// add adds the ports of a bridge table with their addresses.
func (r *reader) add(b bridge) {
	layout, doubt := b.layout(r.interfaces, r.description)
	port := func(number int) *Port {
		key := layout[number]
		if key <= 0 {
			key = -number
		}
		p := r.ports[key]
		if p == nil {
			p = &Port{Number: number, Name: cmp.Or(r.interfaces.names[key], strconv.Itoa(number))}
			r.ports[key] = p
		}
		return p
	}
	for _, number := range slices.Sorted(maps.Keys(b.macs)) {
		p := port(number)
		p.MACs = append(p.MACs, b.macs[number]...)
		switch index := layout[number]; {
		case doubt != "":
			p.Doubt = doubt
		case index <= 0 && len(layout) > 0:
			p.Doubt = fmt.Sprintf("the switch does not say which of its interfaces is port %d", number)
		case index > 0 && r.interfaces.isDown(index):
			p.Doubt = "the switch says that the port is down"
		}
	}
	for _, number := range slices.Sorted(maps.Keys(layout)) {
		if number > 0 && len(r.ports) < maxPorts && (len(b.macs) > 0 || len(b.interfaces) > 0) {
			port(number)
		}
	}
}

// readEdges reads which ports are edge ports.
func (r *reader) readEdges() error {
	edges, err := column(r.agent, dot1dStpPortOperEdgePort, number)
	for _, p := range r.ports {
		if value, ok := edges[p.Number]; ok {
			edge := value == 1 // 2 is false (SNMPv2-TC, TruthValue)
			p.Edge = &edge
		}
	}
	return err
}

// readNeighbors adds the system names of the LLDP neighbours to the ports. LLDP has port numbers of its own. If the ID of a
// port is not the name of an interface, the number is the number of the bridge port (IEEE 802.1AB, LldpPortNumber).
func (r *reader) readNeighbors() error {
	found := map[int]string{} // by LLDP port
	err := r.walk(lldpRemSysName, func(index []int, v gosnmp.SnmpPDU) {
		if len(index) == 3 && text(v) != "" { // time, port, neighbour
			found[index[1]] = text(v)
		}
	})
	if err != nil || len(found) == 0 {
		return err
	}
	ids, err := column(r.agent, lldpLocPortID, text)
	if err != nil {
		return err
	}
	byName, byNumber := map[string]*Port{}, map[int]*Port{}
	for index, name := range r.interfaces.names {
		byName[name] = cmp.Or(r.ports[index], byName[name], &Port{}) // also a member of a bond, which is no bridge port
	}
	delete(byName, "")
	for _, p := range r.ports {
		byNumber[p.Number] = p
	}
	for number, neighbor := range found {
		if p := cmp.Or(byName[ids[number]], byNumber[number]); p != nil {
			p.Neighbor = neighbor
		}
	}
	return nil
}

// result returns the table. Some switches list only ports with a link as bridge ports, so each interface counts as a port.
func (r *reader) result() Table {
	t := r.table
	t.Ports, t.Empty = []Port{}, []Port{}
	for _, p := range r.ports {
		if len(p.MACs) == 0 {
			t.Empty = append(t.Empty, *p)
		} else {
			t.Ports = append(t.Ports, p.without(t.Own))
		}
	}
	for index, name := range r.interfaces.names {
		if r.ports[index] == nil && r.interfaces.canBePort(index) && len(t.Empty) < maxPorts {
			t.Empty = append(t.Empty, Port{Name: name})
		}
	}
	for _, ports := range [][]Port{t.Ports, t.Empty} {
		slices.SortFunc(ports, func(a, b Port) int { return cmp.Or(cmp.Compare(a.Number, b.Number), strings.Compare(a.Name, b.Name)) })
	}
	return t
}

// without returns the port with sorted addresses, and without the given addresses. A switch has an entry for each VLAN
// of an address.
func (p Port) without(own []inventory.MAC) Port {
	slices.Sort(p.MACs)
	p.MACs = slices.Clone(slices.DeleteFunc(slices.Compact(p.MACs), func(mac inventory.MAC) bool {
		_, found := slices.BinarySearch(own, mac)
		return found
	}))
	if p.Count = len(p.MACs); p.Count > maxAddresses {
		p.MACs = nil
	}
	return p
}
