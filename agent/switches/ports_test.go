package switches

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/agent/switches/discovery"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/snmpsim"
)

// recorded returns the table of a recorded switch, after replacements in the recording.
func recorded(t *testing.T, name string, replace ...string) discovery.Table {
	t.Helper()
	text := strings.NewReplacer(replace...).Replace(snmpsim.Load(t, "discovery/testdata/snmp-"+name+".snmprec"))
	sw := snmpsim.Start(t, netip.MustParseAddrPort("127.0.0.1:0"), snmpsim.Switch{Community: "c", Recording: text})
	table, err := discovery.Read(t.Context(), discovery.Switch{Addr: sw.Addr, Read: "c", OID: inventory.DefaultSwitchOID})
	if err != nil {
		t.Fatal(err)
	}
	return table
}

// TestRecordedSwitches verifies which machine of a recorded switch becomes node n1, and the notice about its port.
func TestRecordedSwitches(t *testing.T) {
	const fdb = "1.3.6.1.2.1.17.7.1.2.2.1.2."
	for name, test := range map[string]struct {
		file, port      string
		replace         []string
		machine         int // last byte of the address
		refusal, notice string
	}{
		"SONiC":          {file: "sonic-off-by-one", port: "Eth1/1", machine: 1},
		"ifIndex":        {file: "port-is-ifindex", port: "Ethernet4", machine: 2},
		"TP-Link":        {file: "offset-ports", port: "gigabitEthernet 1/0/3", machine: 3},
		"by number":      {file: "offset-ports", port: "3", machine: 3, notice: "node n1 has port 3 of switch leaf, which is gigabitEthernet 1/0/3"},
		"FortiSwitch":    {file: "row-number-index", port: "port2", machine: 2},
		"numeric names":  {file: "numeric-names", port: "2", machine: 2},
		"unsorted":       {file: "unsorted", port: "Gi1/0/21", machine: 24},
		"without a link": {file: "sonic-off-by-one", port: "Eth1/4"},
		"no such port":   {file: "sonic-off-by-one", port: "Ethernet1", notice: "but the switch shows no such port: its ports have names such as Eth1/1"},
		"uplink":         {file: "low-number-is-uplink", port: "3", machine: 30, refusal: "40 addresses", notice: "which is ae0, but the port shows 40 addresses, like an uplink"},
		"down":           {file: "sonic-off-by-one", replace: []string{"8.1|2|1", "8.1|2|2"}, port: "Eth1/1", machine: 1, refusal: "the port is down"},
		"two ports":      {file: "port-is-ifindex", replace: []string{fdb + "1.2.0.0.0.0.2", fdb + "2.2.0.0.0.0.1"}, port: "Ethernet0", machine: 1, refusal: "also shows the address on port Ethernet4"},
		"same names":     {file: "port-is-ifindex", replace: []string{"Ethernet4", "Ethernet0"}, port: "Ethernet0", machine: 1, refusal: "several such ports", notice: "several such ports"},
		"another node":   {file: "port-is-ifindex", replace: []string{"0.0.2|2|5", "0.0.255|2|1"}, port: "Ethernet0", machine: 1, refusal: "also shows the machine of node n2"},
	} {
		t.Run(name, func(t *testing.T) {
			tx := inventory.Empty().Begin()
			tx.Put(&inventory.Cluster{})
			tx.Put(&inventory.Switch{ID: 1, Name: "leaf"})
			tx.Put(&inventory.Node{ID: 2, Name: "n1", Switch: 1, Port: &test.port})
			tx.Put(&inventory.Node{ID: 3, Name: "n2", MAC: "02:00:00:00:00:ff"})
			inv, table, now := tx.Commit(1), recorded(t, test.file, test.replace...), time.Now()
			tables := newSnapshot(inv, []reading{{Switch: 1, Table: table}}, now)
			for last := range 255 {
				d := tables.decide(inv, inventory.MAC(fmt.Sprintf("02:00:00:00:00:%02x", last)), now)
				if (d.Node != "") != (last == test.machine && last > 0 && test.refusal == "") || last == test.machine && !strings.Contains(d.refusal, test.refusal) {
					t.Errorf("machine %d: %+v", last, d)
				}
			}
			if got := nodePort("n1", "leaf", test.port, table).Notice(); !strings.Contains(got, test.notice) || test.notice == "" && got != "" {
				t.Errorf("notice %q, want %q", got, test.notice)
			}
		})
	}
}

// TestStore: a failed or partial read does not replace a more complete table before its timeout.
func TestStore(t *testing.T) {
	p := poll{done: make(chan struct{})}
	for _, step := range []struct {
		name, unread, want string
		err                error
		age                time.Duration
	}{
		{name: "first", unread: "VLAN 40", want: "first"},
		{name: "as partial", unread: "VLAN 40", want: "as partial"},
		{name: "complete", want: "complete"},
		{name: "failed", err: errors.New("no answer"), want: "complete"},
		{name: "partial", unread: "VLAN 40", want: "complete"},
		{name: "later", unread: "VLAN 40", age: tableTimeout, want: "later"},
	} {
		table := discovery.Table{SysName: step.name}
		if step.unread != "" {
			table.Unread = []string{step.unread}
		}
		p.at = p.at.Add(-step.age)
		if err := p.store(table, step.err); p.table.SysName != step.want || (err == nil) != (step.name == step.want) {
			t.Errorf("%s: table %q, error %v", step.name, p.table.SysName, err)
		}
	}
}
