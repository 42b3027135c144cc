package discovery

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/gosnmp/gosnmp"

	"github.com/clustervision/luna/test/snmpsim"
)

// walk returns a recording. Each argument after a column has the form INDEX=VALUE.
func walk(words ...string) string {
	var b strings.Builder
	var column string
	for _, word := range words {
		index, value, isRow := strings.Cut(word, "=")
		if !isRow {
			column = word[1:]
			continue
		}
		kind := "4"
		if strings.Trim(value, "-0123456789") == "" {
			kind = "2"
		}
		fmt.Fprintf(&b, "%s.%s|%s|%s\n", column, index, kind, value)
	}
	return b.String()
}

// summary returns the ports with addresses. Each address is shown as its last byte.
func summary(t Table) string {
	var ports []string
	for _, p := range t.Ports {
		text := p.Name
		for _, mac := range p.MACs {
			text += " " + string(mac[15:])
		}
		if p.Crowded() != "" {
			text = fmt.Sprint(p.Name, " has ", p.Count)
		}
		if p.Doubt != "" {
			text += "?"
		}
		ports = append(ports, text)
	}
	return strings.Join(append(ports, t.Unread...), ", ")
}

func read(t *testing.T, sw snmpsim.Switch) (Table, error) {
	t.Helper()
	sw.Community = "secret"
	return Read(t.Context(), Switch{snmpsim.Start(t, loopback, sw).Addr, settings(sw)})
}

func TestLayouts(t *testing.T) {
	t.Parallel()
	file := func(name string) string { return snmpsim.Load(t, "testdata/snmp-"+name+".snmprec") }
	names := walk(ifName, "1=a", "2=b", "3=c", "4=d")
	table := walk(dot1qTpFdbPort, "1.2.0.0.0.0.1=1", "1.2.0.0.0.0.2=2", "1.2.0.0.0.0.3=3")
	shifted := walk(dot1dBasePortIfIndex, "1=2", "2=3", "3=4")
	_, sonic, _ := strings.Cut(file("sonic-off-by-one"), "\n")
	for name, test := range map[string]struct{ recording, want string }{
		"SONiC":                 {file("sonic-off-by-one"), "Eth1/1 01, Eth1/2 02, Eth1/3 03"},
		"SONiC, no description": {sonic, "Eth1/1 01, Eth1/2 02, Eth1/3 03"},
		"port is ifIndex":       {file("port-is-ifindex"), "Ethernet0 01, Ethernet4 02, Ethernet8 03"},
		"TP-Link":               {file("offset-ports"), "gigabitEthernet 1/0/1 01, gigabitEthernet 1/0/2 02, gigabitEthernet 1/0/3 03"},
		"FortiSwitch":           {file("row-number-index"), "port1 01, port2 02, port3 03"},
		"numeric names":         {file("numeric-names"), "1 01, 2 02, 3 03"},
		"low number is uplink":  {file("low-number-is-uplink"), "ae0 has 40, ge-0/0/1 01, ge-0/0/2 02, ge-0/0/3 03"},
		"standard":              {shifted + table + names, "b 01, c 02, d 03"},
		"only ifDescr":          {walk(ifDescr, "2=b", "3=c", "4=d") + shifted + table, "b 01, c 02, d 03"},
		"no names":              {table, "1 01, 2 02, 3 03"},
		"a port is down":        {walk(ifOperStatus, "1=2", "2=1", "3=2", "4=1") + shifted + table + names, "b 01, c 02?, d 03"},
		"a wrong map":           {walk(ifOperStatus, "1=1", "2=1", "3=1", "4=2") + shifted + table + names, "1 01?, 2 02?, 3 03?"},
		"a gap in the map":      {walk(dot1dBasePortIfIndex, "1=2", "2=3") + table + names, "b 01, c 02, 3 03?"},
		"a map of other ports":  {walk(dot1dBasePortIfIndex, "21=1", "22=2", "23=3") + table + names, "a 01, b 02, c 03"},
		"a map without values":  {walk(dot1dBasePortIfIndex, "1=-1", "2=-1", "3=-1") + table + names, "1 01?, 2 02?, 3 03?"},
		"no map, VLANs":         {walk(ifType, "1=135", "2=6", "3=6") + table + names, "1 01, 2 02, 3 03"},
		"a true port 0":         {walk(dot1dBasePortIfIndex, "0=4", "1=3", "2=2", "3=1") + table + names, "c 01, b 02, a 03"},
		"length in the index":   {walk(dot1qTpFdbPort, "1.6.2.0.0.0.0.1=1") + names, "a 01"},
		"counter in the index":  {walk(dot1qTpFdbPort, "1.2.0.0.0.0.1.7=1") + names, "a 01"},
		"numbered ports": {
			walk(dot1dBasePort, "1=2", "2=32768", dot1dBasePortIfIndex, "1=2", "2=4") +
				dot1dTpFdbAddress[1:] + ".1|4x|020000000001\n" + dot1dTpFdbAddress[1:] + ".2|4x|020000000002\n" + walk(dot1dTpFdbPort, "1=2", "2=32768") + names,
			"b 01, d 02",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if got, err := read(t, snmpsim.Switch{Recording: test.recording}); err != nil || summary(got) != test.want {
				t.Errorf("got %s, %v, want %s", summary(got), err, test.want)
			}
		})
	}
}

// TestUnsortedTable: a switch with unsorted rows gives the port of each row.
func TestUnsortedTable(t *testing.T) {
	t.Parallel()
	recording, want := snmpsim.Load(t, "testdata/snmp-unsorted.snmprec"), map[string]string{}
	for line := range strings.Lines(recording) {
		var last, port int
		if _, err := fmt.Sscanf(line, dot1qTpFdbPort[1:]+".1.2.0.0.0.0.%d|2|%d", &last, &port); err == nil {
			want[fmt.Sprintf("02:00:00:00:00:%02x", last)] = fmt.Sprint("Gi1/0/", port)
		}
	}
	table, err := read(t, snmpsim.Switch{Recording: recording})
	got := map[string]string{}
	for _, p := range table.Ports {
		for _, mac := range p.MACs {
			got[string(mac)] = p.Name
		}
	}
	if diff := cmp.Diff(want, got); err != nil || diff != "" || len(want) <= repetitions {
		t.Errorf("%v (-want +got):\n%s", err, diff)
	}
}

// TestVLANs: a Cisco switch has a table for each VLAN.
func TestVLANs(t *testing.T) {
	t.Parallel()
	vlan := func(port int) string {
		return walk(dot1dBasePortIfIndex, fmt.Sprintf("%d=1010%[1]d", port), dot1dTpFdbPort, fmt.Sprintf("2.0.0.0.0.%d=%[1]d", port))
	}
	v2 := snmpsim.Switch{
		Community: "secret", VLANs: map[int]string{40: vlan(2), 50: vlan(3)},
		Recording: vlan(1) + walk(ifName, "10101=Gi1", "10102=Gi2", "10103=Gi3", vtpVlanState, "1.1=1", "1.40=1", "1.45=2", "1.50=1", "1.1002=1"),
	}
	v3, partly := v2, v2
	v3.User, v3.Auth, v3.Priv = "luna", "authentication", "encryption"
	partly.VLANs = map[int]string{50: vlan(3)}
	for name, test := range map[string]struct {
		sw                  snmpsim.Switch
		read, context, want string
	}{
		"community":     {sw: v2, read: "secret", want: "Gi1 01, Gi2 02, Gi3 03"},
		"contexts":      {sw: v3, want: "Gi1 01, Gi2 02, Gi3 03"},
		"one community": {sw: v2, read: "secret@40", want: "2 02"},
		"one context":   {sw: v3, context: "vlan-50", want: "3 03"},
		"a silent VLAN": {sw: partly, read: "secret", want: "Gi1 01, Gi3 03, VLAN 40"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := settings(test.sw)
			s.Read, s.SNMPContext = test.read, test.context
			if got, err := Read(t.Context(), Switch{snmpsim.Start(t, loopback, test.sw).Addr, s}); err != nil || summary(got) != test.want {
				t.Errorf("got %s, %v, want %s", summary(got), err, test.want)
			}
		})
	}
}

// TestPartialRead: a read without an error has all addresses and names, and lists the other parts that are missing.
func TestPartialRead(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		oid          string
		status       gosnmp.SNMPError
		want, unread string
	}{
		"genErr":             {oid: dot1qTpFdbPort + ".", status: gosnmp.GenErr, want: "error status GenErr"},
		"noSuchName":         {oid: dot1qTpFdbPort + ".", status: gosnmp.NoSuchName, want: "error status NoSuchName"},
		"authorizationError": {oid: dot1dBasePortIfIndex, status: gosnmp.AuthorizationError, want: "check the SNMP view"},
		"no names":           {oid: ifName, status: snmpsim.Drop, want: "has stopped answering"},
		"no neighbours":      {oid: lldpRemSysName, status: gosnmp.GenErr, unread: "the LLDP neighbours"},
		"tooBig":             {status: gosnmp.TooBig},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			sw := simulated(1)
			sw.Refuse = func(oid string, rows int) gosnmp.SNMPError {
				if strings.HasPrefix(oid, test.oid) && (test.status != gosnmp.TooBig || rows > 5) {
					return test.status
				}
				return gosnmp.NoError
			}
			got, err := read(t, sw)
			if test.want != "" && (err == nil || !strings.Contains(err.Error(), test.want)) {
				t.Errorf("got %v, want %s", err, test.want)
			}
			if test.want == "" && (err != nil || len(got.Ports) != 48 || got.Ports[47].Count != 100 || strings.Join(got.Unread, "") != test.unread) {
				t.Errorf("got %s, %v", summary(got), err)
			}
		})
	}
}

// TestLostRequests: the first request and a request in the middle of a table get no answer.
func TestLostRequests(t *testing.T) {
	t.Parallel()
	sw := simulated(1)
	var requests atomic.Int32
	sw.Refuse = func(string, int) gosnmp.SNMPError {
		switch requests.Add(1) {
		case 1, 10:
			return snmpsim.Drop
		}
		return gosnmp.NoError
	}
	got, err := read(t, sw)
	if err != nil || len(got.Ports) != 48 || len(got.Unread) > 0 || requests.Load() < 10 {
		t.Errorf("got %s, %v after %d requests", summary(got), err, requests.Load())
	}
}

// TestSlowSwitch: the error does not blame the address or the community of a switch that answers.
func TestSlowSwitch(t *testing.T) {
	t.Parallel()
	sw := simulated(1)
	sw.Refuse = func(string, int) gosnmp.SNMPError {
		time.Sleep(200 * time.Millisecond) // the speed of the switch
		return gosnmp.NoError
	}
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
	defer cancel()
	if _, err := Read(ctx, Switch{snmpsim.Start(t, loopback, sw).Addr, settings(sw)}); err == nil || !strings.Contains(err.Error(), "too large for its speed") {
		t.Errorf("got %v", err)
	}
}
