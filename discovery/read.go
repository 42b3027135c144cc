// Package discovery reads the bridge tables of network switches by SNMP, and finds the switch port of a machine.
package discovery

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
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
	readTimeout = 20 * time.Second
	// requestTimeout bounds the time for an answer. A request without an answer is sent a second time.
	requestTimeout = 2 * time.Second
	// repetitions is the number of rows in an answer. Some switches do not answer requests for more rows.
	repetitions = 16
	// maxRows and maxPorts limit the memory for the answers of a faulty switch.
	maxRows, maxPorts = 100_000, 4096
	// maxAddresses limits the number of MAC addresses that are stored for a port. A port with more addresses is an
	// uplink.
	maxAddresses = 1000
	// maxText limits the length of names and errors in bytes.
	maxText = 100
	// macLength is the number of bytes of a MAC address.
	macLength = 6
)

// The standard objects of the SNMPv2-MIB, IF-MIB, BRIDGE-MIB, RSTP-MIB, Q-BRIDGE-MIB and LLDP-MIB.
const (
	sysName                  = ".1.3.6.1.2.1.1.5.0"
	ifPhysAddress            = ".1.3.6.1.2.1.2.2.1.6"
	ifName                   = ".1.3.6.1.2.1.31.1.1.1.1"
	dot1dBasePortIfIndex     = ".1.3.6.1.2.1.17.1.4.1.2"
	dot1dStpPortOperEdgePort = ".1.3.6.1.2.1.17.2.19.1.3"
	dot1dTpFdbPort           = ".1.3.6.1.2.1.17.4.3.1.2"
	dot1qTpFdbPort           = inventory.DefaultSwitchOID
	lldpLocPortID            = ".1.0.8802.1.1.2.1.3.7.1.3"
	lldpRemSysName           = ".1.0.8802.1.1.2.1.4.1.1.9"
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
}

// Port is a port of a switch.
type Port struct {
	Number   int    `json:"number"` // of the bridge port
	Name     string `json:"name"`   // name of the interface, or the number
	Neighbor string `json:"neighbor,omitempty"`
	// Edge reports whether the port is an edge port of the spanning tree. Nil: the switch does not report edge ports.
	Edge *bool `json:"edge,omitempty"`
	// Count is the number of addresses on the port. MACs has the addresses, sorted, if there are at most maxAddresses.
	Count int             `json:"count"`
	MACs  []inventory.MAC `json:"macs,omitempty"`
}

// Read reads the bridge table, the names of the ports and the LLDP neighbours. A switch without names or neighbours
// has an incomplete Table.
func Read(ctx context.Context, s Switch) (Table, error) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	r := reader{client: s.client(ctx), ports: map[int]*Port{}}
	if err := r.client.Connect(); err != nil {
		return Table{}, explain(err)
	}
	conn := r.client.Conn
	defer conn.Close()
	stop := context.AfterFunc(ctx, func() { conn.Close() }) // the library does not notice the end of ctx while it waits
	defer stop()

	name, err := r.client.Get([]string{sysName})
	if err != nil { // also without an answer
		return Table{}, explain(err)
	}
	t := Table{Own: []inventory.MAC{}, Ports: []Port{}}
	for _, v := range name.Variables {
		t.SysName = text(v)
	}
	if err := r.bridgeTable(s.OID); err != nil {
		return Table{}, explain(err)
	}
	t.Own = r.interfaces()
	for _, number := range slices.Sorted(maps.Keys(r.ports)) {
		t.Ports = append(t.Ports, r.ports[number].without(t.Own))
	}
	if ctx.Err() != nil {
		return Table{}, explain(ctx.Err())
	}
	return t, nil
}

// client returns an SNMP client. A client must not be used concurrently.
func (s Switch) client(ctx context.Context) *gosnmp.GoSNMP {
	c := &gosnmp.GoSNMP{
		Context: ctx, Target: s.Addr.Addr().String(), Port: s.Addr.Port(), Version: gosnmp.Version2c, Community: s.Read,
		Timeout: requestTimeout, Retries: 1, MaxRepetitions: repetitions,
	}
	if s.SNMPUser == "" {
		return c
	}
	login := &gosnmp.UsmSecurityParameters{UserName: s.SNMPUser}
	c.Version, c.SecurityModel, c.SecurityParameters, c.MsgFlags = gosnmp.Version3, gosnmp.UserSecurityModel, login, gosnmp.NoAuthNoPriv
	if s.SNMPAuth != "" {
		login.AuthenticationProtocol, login.AuthenticationPassphrase, c.MsgFlags = gosnmp.SHA, s.SNMPAuth, gosnmp.AuthNoPriv
	}
	if s.SNMPPriv != "" {
		login.PrivacyProtocol, login.PrivacyPassphrase, c.MsgFlags = gosnmp.AES, s.SNMPPriv, gosnmp.AuthPriv
	}
	return c
}

// explain returns an error for administrators. After a panic, an error of the library contains the stacks of all
// goroutines.
func explain(err error) error {
	switch {
	case errors.Is(err, gosnmp.ErrMaxRetriesExceeded), errors.Is(err, context.DeadlineExceeded):
		return errors.New("no answer by SNMP in time: check the address, the SNMP community or user, and the access list of the switch")
	case errors.Is(err, gosnmp.ErrUnknownUsername), errors.Is(err, gosnmp.ErrWrongDigest), errors.Is(err, gosnmp.ErrDecryption), errors.Is(err, gosnmp.ErrUnknownSecurityLevel):
		return fmt.Errorf("the switch refuses the SNMP login: %w", err)
	}
	line, _, _ := strings.Cut(err.Error(), "\n")
	return fmt.Errorf("the switch sends no valid table: %s", line[:min(len(line), maxText)])
}

// reader reads the tables of a switch.
type reader struct {
	client *gosnmp.GoSNMP
	rows   int
	ports  map[int]*Port // by number
}

var errTooLarge = fmt.Errorf("the tables have more than %d rows or %d ports", maxRows, maxPorts)

// walk calls f with the index and the value of each row of a column. The library returns an error if the OIDs do not
// increase, so a faulty switch cannot cause an endless walk.
func (r *reader) walk(column string, f func(index []int, value gosnmp.SnmpPDU)) error {
	return r.client.BulkWalk(column, func(v gosnmp.SnmpPDU) error {
		if r.rows++; r.rows > maxRows || len(r.ports) > maxPorts {
			return errTooLarge
		}
		rest, ok := strings.CutPrefix(v.Name, column+".")
		if !ok {
			return nil
		}
		var index []int
		for word := range strings.SplitSeq(rest, ".") {
			n, _ := strconv.Atoi(word) // the library has parsed the number
			index = append(index, n)
		}
		f(index, v)
		return nil
	})
}

// bridgeTable reads the first table with addresses: the configured table, or else a table of the standards. The last six
// numbers of an index are a MAC address, and the value is the number of a port.
func (r *reader) bridgeTable(configured string) error {
	columns := []string{"." + strings.Trim(configured, "."), dot1qTpFdbPort, dot1dTpFdbPort}
	for _, standard := range columns[1:] {
		if strings.HasPrefix(standard, columns[0]+".") {
			columns[0] = standard // the whole table is configured
		}
	}
	for i, column := range columns {
		if slices.Contains(columns[:i], column) {
			continue
		}
		err := r.walk(column, func(index []int, v gosnmp.SnmpPDU) {
			if mac, ok := macOf(index); ok {
				r.port(number(v)).add(mac)
			}
		})
		delete(r.ports, 0) // addresses without a known port
		if err != nil || len(r.ports) > 0 {
			return err
		}
	}
	return nil
}

// port returns the port with the number.
func (r *reader) port(number int) *Port {
	p, ok := r.ports[number]
	if !ok {
		p = &Port{Number: number, Name: strconv.Itoa(number)}
		r.ports[number] = p
	}
	return p
}

// interfaces adds the names and the neighbours to the ports, and returns the MAC addresses of the switch. Missing tables
// are ignored.
func (r *reader) interfaces() []inventory.MAC {
	own, names, byName := []inventory.MAC{}, map[int]string{}, map[string]int{}
	_ = r.walk(ifPhysAddress, func(_ []int, v gosnmp.SnmpPDU) {
		if b, ok := v.Value.([]byte); ok && len(b) == macLength {
			if mac, err := inventory.ParseMAC(net.HardwareAddr(b).String()); err == nil {
				own = append(own, mac)
			}
		}
	})
	_ = r.walk(ifName, func(index []int, v gosnmp.SnmpPDU) { names[index[0]] = text(v) })
	_ = r.walk(dot1dBasePortIfIndex, func(index []int, v gosnmp.SnmpPDU) {
		if name := names[number(v)]; name != "" {
			byName[name] = index[0]
			if p, ok := r.ports[index[0]]; ok {
				p.Name = name
			}
		}
	})
	_ = r.walk(dot1dStpPortOperEdgePort, func(index []int, v gosnmp.SnmpPDU) {
		if p, ok := r.ports[index[0]]; ok {
			edge := number(v) == 1 // 2 is false (SNMPv2-TC, TruthValue)
			p.Edge = &edge
		}
	})
	r.neighbors(byName)
	slices.Sort(own)
	return slices.Compact(own)
}

// neighbors adds the system names of the LLDP neighbours to the ports. LLDP has port numbers of its own. If the ID of a
// port is not the name of an interface, the number is the number of the bridge port (IEEE 802.1AB, LldpPortNumber).
func (r *reader) neighbors(byName map[string]int) {
	found := map[int]string{} // by LLDP port
	_ = r.walk(lldpRemSysName, func(index []int, v gosnmp.SnmpPDU) {
		if len(index) == 3 && text(v) != "" { // time, port, neighbour
			found[index[1]] = text(v)
		}
	})
	if len(found) == 0 {
		return
	}
	ports := map[int]int{}
	_ = r.walk(lldpLocPortID, func(index []int, v gosnmp.SnmpPDU) { ports[index[0]] = byName[text(v)] })
	for port, neighbor := range found {
		if ports[port] != 0 {
			port = ports[port]
		}
		if p, ok := r.ports[port]; ok {
			p.Neighbor = neighbor
		}
	}
}

// add adds an address to the port.
func (p *Port) add(mac inventory.MAC) {
	if p.Count++; p.Count > maxAddresses {
		p.MACs = nil
		return
	}
	p.MACs = append(p.MACs, mac)
}

// without returns the port with sorted addresses, and without the given addresses. A switch has an entry for each VLAN
// of an address.
func (p *Port) without(own []inventory.MAC) Port {
	if p.Count <= maxAddresses {
		slices.Sort(p.MACs)
		p.MACs = slices.DeleteFunc(slices.Compact(p.MACs), func(mac inventory.MAC) bool {
			_, found := slices.BinarySearch(own, mac)
			return found
		})
		p.MACs, p.Count = slices.Clip(p.MACs), len(p.MACs)
	}
	return *p
}

// macOf returns the MAC address in the last six numbers of an index.
func macOf(index []int) (inventory.MAC, bool) {
	if len(index) < macLength {
		return "", false
	}
	b := make(net.HardwareAddr, 0, macLength)
	for _, n := range index[len(index)-macLength:] {
		if n > 255 {
			return "", false
		}
		b = append(b, byte(n))
	}
	mac, err := inventory.ParseMAC(b.String())
	return mac, err == nil
}

// number returns a value of a number type, or 0.
func number(v gosnmp.SnmpPDU) int { return int(gosnmp.ToBigInt(v.Value).Int64()) }

// text returns a value of a text type, or "". Control characters are replaced.
func text(v gosnmp.SnmpPDU) string {
	b, _ := v.Value.([]byte)
	return strings.TrimSpace(strings.Map(func(r rune) rune {
		if r < ' ' || r == 0x7f {
			return ' '
		}
		return r
	}, strings.ToValidUTF8(string(b[:min(len(b), maxText)]), "")))
}
