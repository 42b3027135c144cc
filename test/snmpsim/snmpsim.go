// Package snmpsim simulates network switches that answer SNMP version 2c and 3 on loopback addresses.
package snmpsim

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/gosnmp/gosnmp"
)

// Fault is a fault of a switch.
type Fault int

// The faults.
const (
	Healthy Fault = iota
	Silent        // the switch does not answer
	Garbage       // the switch answers with random bytes
	Endless       // the switch repeats the same rows for ever
)

// Port is a port of a switch.
type Port struct {
	Name     string
	Neighbor string   // system name of the LLDP neighbour
	MACs     []string // learned addresses
	Edge     int      // edge port of the spanning tree: 1 yes, 2 no, 0 the switch does not report edge ports
}

// Switch describes a switch. The number of a port is its index plus one, and the index of its interface is 100 higher.
type Switch struct {
	Name      string
	Community string // for version 2c
	User      string // for version 3, with SHA and AES
	Auth      string
	Priv      string
	MAC       string // of the switch
	Ports     []Port
	// BridgeMIB moves the bridge table to the BRIDGE-MIB. Otherwise the table is in the Q-BRIDGE-MIB.
	BridgeMIB bool
	Fault     Fault

	// Recording replaces Name, MAC and Ports with a walk in the format snmprec. The switch keeps the order of the lines.
	Recording string
	// VLANs has the recordings for COMMUNITY@VLAN and for the context vlan-VLAN. Requests for other VLANs get no answer.
	VLANs map[int]string
	// Refuse returns the error status for a request with the OID and the number of rows, or Drop. Nil: no errors.
	Refuse func(oid string, rows int) gosnmp.SNMPError
}

// Drop is the result of [Switch.Refuse] for a request that gets no answer.
const Drop gosnmp.SNMPError = 255

// Server is a running switch.
type Server struct {
	Addr netip.AddrPort

	conn   *net.UDPConn
	client *gosnmp.GoSNMP // decodes requests

	mu       sync.Mutex
	sw       Switch
	rows     []row
	requests int
}

type row struct {
	oid   []int
	value gosnmp.SnmpPDU
}

// engine is the engine ID of the switches (RFC 3411).
const engine = "\x80\x00\x1f\x88\x04luna"

// Start starts a switch on an address. Port 0 means any free port.
func Start(tb testing.TB, addr netip.AddrPort, sw Switch) *Server {
	tb.Helper()
	conn, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(addr))
	if err != nil {
		tb.Fatal(err)
	}
	s := &Server{Addr: conn.LocalAddr().(*net.UDPAddr).AddrPort(), conn: conn, client: &gosnmp.GoSNMP{Version: gosnmp.Version2c}}
	if sw.User != "" {
		s.client.Version, s.client.SecurityModel, s.client.MsgFlags = gosnmp.Version3, gosnmp.UserSecurityModel, gosnmp.AuthPriv
		login := s.login(sw)
		login.AuthoritativeEngineID = "" // each packet has its engine ID
		s.client.SecurityParameters = login
	}
	s.Set(sw)
	done := make(chan struct{})
	go func() {
		defer close(done)
		s.serve()
	}()
	tb.Cleanup(func() {
		conn.Close()
		<-done
	})
	return s
}

func (s *Server) login(sw Switch) *gosnmp.UsmSecurityParameters {
	return &gosnmp.UsmSecurityParameters{
		UserName: sw.User, AuthoritativeEngineID: engine, AuthoritativeEngineBoots: 1, AuthoritativeEngineTime: 1,
		AuthenticationProtocol: gosnmp.SHA, AuthenticationPassphrase: sw.Auth,
		PrivacyProtocol: gosnmp.AES, PrivacyPassphrase: sw.Priv, PrivacyParameters: []byte("saltsalt"),
	}
}

// Set replaces the tables and the fault of the switch.
func (s *Server) Set(sw Switch) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sw, s.rows = sw, sw.rows()
}

// Requests returns the number of received requests.
func (s *Server) Requests() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.requests
}

func (s *Server) serve() {
	buf := make([]byte, 65535)
	for {
		n, from, err := s.conn.ReadFromUDPAddrPort(buf)
		if err != nil {
			return // closed
		}
		if answer := s.answer(buf[:n]); answer != nil {
			s.conn.WriteToUDPAddrPort(answer, from) //nolint:errcheck // the client repeats the request
		}
	}
}

// answer returns the answer to a packet, or nil.
func (s *Server) answer(packet []byte) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.requests++
	switch s.sw.Fault {
	case Silent:
		return nil
	case Garbage:
		return []byte("\x30\x82\xff\xff\x02\x01\x01\x04\xff garbage \x00\x01\x02\x03")
	}
	p, err := s.client.SnmpDecodePacket(packet)
	if err != nil {
		return nil
	}
	reply := &gosnmp.SnmpPacket{
		Version: p.Version, Community: p.Community, MsgID: p.MsgID, RequestID: p.RequestID, PDUType: gosnmp.GetResponse,
		MsgFlags: p.MsgFlags &^ gosnmp.Reportable, SecurityModel: p.SecurityModel, ContextEngineID: engine,
	}
	if p.Version == gosnmp.Version3 {
		login := s.login(s.sw)
		reply.SecurityParameters = login
		if from := p.SecurityParameters.(*gosnmp.UsmSecurityParameters); from.AuthoritativeEngineID != engine {
			// RFC 3414 §4: the client asks for the engine ID.
			login.UserName, reply.PDUType, reply.MsgFlags = "", gosnmp.Report, gosnmp.NoAuthNoPriv
			reply.Variables = []gosnmp.SnmpPDU{{Name: ".1.3.6.1.6.3.15.1.1.4.0", Type: gosnmp.Counter32, Value: uint32(1)}}
		} else if from.UserName != s.sw.User {
			return nil
		}
		if err := login.InitSecurityKeys(); err != nil {
			return nil
		}
	} else if community, _, _ := strings.Cut(p.Community, "@"); community != s.sw.Community && p.Community != s.sw.Community {
		return nil
	}
	if reply.PDUType == gosnmp.GetResponse {
		rows, ok := s.rowsFor(p)
		if s.sw.Refuse != nil {
			reply.Error = s.sw.Refuse(p.Variables[0].Name, int(p.MaxRepetitions))
		}
		if !ok || reply.Error == Drop {
			return nil
		}
		reply.ContextName, reply.Variables = p.ContextName, p.Variables
		if reply.Error == gosnmp.NoError {
			reply.Variables = s.values(rows, p)
		}
	}
	out, err := reply.MarshalMsg()
	if err != nil {
		panic(err) // a mistake in a test
	}
	return out
}

// rowsFor returns the objects of the VLAN that a request names.
func (s *Server) rowsFor(p *gosnmp.SnmpPacket) ([]row, bool) {
	name := strings.TrimPrefix(p.ContextName, "vlan-")
	if p.Version != gosnmp.Version3 && p.Community != s.sw.Community {
		_, name, _ = strings.Cut(p.Community, "@")
	}
	if name == "" {
		return s.rows, true
	}
	vlan, _ := strconv.Atoi(name)
	text, ok := s.sw.VLANs[vlan]
	return recorded(text), ok
}

// values returns the values for a request. The rows of a column can have any order.
func (s *Server) values(rows []row, p *gosnmp.SnmpPacket) (list []gosnmp.SnmpPDU) {
	find := func(name string) int { return slices.IndexFunc(rows, func(r row) bool { return r.value.Name == name }) }
	if p.PDUType == gosnmp.GetRequest {
		for _, v := range p.Variables {
			if v.Type = gosnmp.NoSuchInstance; find(v.Name) >= 0 {
				v = rows[find(v.Name)].value
			}
			list = append(list, v)
		}
		return list
	}
	oid, at := numbers(p.Variables[0].Name), find(p.Variables[0].Name)+1
	if at == 0 {
		for at < len(rows) && slices.Compare(rows[at].oid, oid) < 0 {
			at++
		}
	}
	if s.sw.Fault == Endless {
		at = min(at, len(rows)/2)
	}
	for range max(1, int(p.MaxRepetitions)) {
		if at >= len(rows) {
			return append(list, gosnmp.SnmpPDU{Name: p.Variables[0].Name, Type: gosnmp.EndOfMibView})
		}
		list = append(list, rows[at].value)
		at++
	}
	return list
}

// rows returns the objects of the switch, sorted by OID.
func (sw Switch) rows() (list []row) {
	if sw.Recording != "" {
		return recorded(sw.Recording)
	}
	add := func(value any, format string, args ...any) {
		v := gosnmp.SnmpPDU{Name: fmt.Sprintf(format, args...), Type: gosnmp.OctetString, Value: value}
		if _, ok := value.(int); ok {
			v.Type = gosnmp.Integer
		}
		list = append(list, row{numbers(v.Name), v})
	}
	add(sw.Name, ".1.3.6.1.2.1.1.5.0")
	if sw.MAC != "" {
		add(octets(sw.MAC), ".1.3.6.1.2.1.2.2.1.6.1")
	}
	for i, p := range sw.Ports {
		number, index := i+1, i+101
		add(p.Name, ".1.3.6.1.2.1.31.1.1.1.1.%d", index)
		add(index, ".1.3.6.1.2.1.17.1.4.1.2.%d", number)
		if p.Edge != 0 {
			add(p.Edge, ".1.3.6.1.2.1.17.2.19.1.3.%d", number)
		}
		if p.Neighbor != "" {
			add(p.Name, ".1.0.8802.1.1.2.1.3.7.1.3.%d", index)
			add(p.Neighbor, ".1.0.8802.1.1.2.1.4.1.1.9.0.%d.1", index)
		}
		for _, mac := range p.MACs {
			column := ".1.3.6.1.2.1.17.7.1.2.2.1.2.1" // in VLAN 1
			if sw.BridgeMIB {
				column = ".1.3.6.1.2.1.17.4.3.1.2"
			}
			o := octets(mac)
			add(number, "%s.%d.%d.%d.%d.%d.%d", column, o[0], o[1], o[2], o[3], o[4], o[5])
		}
	}
	slices.SortFunc(list, func(a, b row) int { return slices.Compare(a.oid, b.oid) })
	return slices.CompactFunc(list, func(a, b row) bool { return slices.Compare(a.oid, b.oid) == 0 })
}

// octets returns the bytes of a MAC address.
func octets(mac string) []byte {
	b, err := hex.DecodeString(strings.ReplaceAll(mac, ":", ""))
	if err != nil || len(b) != 6 {
		panic("no MAC address: " + cmp.Or(mac, "''")) // a mistake in a test
	}
	return b
}

// numbers returns the numbers of an OID.
func numbers(oid string) (list []int) {
	for word := range strings.SplitSeq(strings.Trim(oid, "."), ".") {
		n, err := strconv.Atoi(word)
		if err != nil {
			panic(err) // a mistake in a test
		}
		list = append(list, n)
	}
	return list
}
