package fsm_test

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/clustervision/luna/fsm"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/kit"
)

// TestDHCPv6NeedsARequest upgrades a cluster in which a network with DHCP has changed to IPv6.
func TestDHCPv6NeedsARequest(t *testing.T) {
	s := &site{Machine: fsm.New()}
	inEarlierFormat := func(c inventory.Command) *inventory.Error {
		b, err := inventory.Envelope{Version: 9, At: s.clock(), Command: c}.Encode()
		if err != nil {
			t.Fatal(err)
		}
		s.index++
		return s.Apply(&raft.Log{Index: s.index, Data: b}).(inventory.Result).Error
	}
	networks := func(text string) inventory.Command {
		return inventory.Apply{Document: kit.Document(`{"networks": {` + text + `}}`)}
	}
	first, _ := inventory.Decode(newSite(t).log[0])
	for _, c := range []inventory.Command{
		first.Command,
		networks(`"moved": {"network": "10.40.0.0/24", "gateway": "10.40.0.1", "dhcp": true}`),
		networks(`"moved": {"network": "fd00:40::/64", "ns_ip": "fd00:40::2", "gateway": "fd00:40::1", "dhcp_range": "fd00:40::8-fd00:40::9"}`),
	} {
		if err := inEarlierFormat(c); err != nil {
			t.Fatal(err)
		}
	}
	if inEarlierFormat(networks(`"new": {"network": "fd00:50::/64", "gateway": "fe80::1", "dhcp": true}`)) == nil {
		t.Error("DHCPv6 is accepted although older heads refuse it")
	}

	s.must(t, inventory.Advance{Elapsed: time.Second})
	if n, _ := s.View().Network("moved"); n.ServesDHCP() {
		t.Error("the upgrade has started DHCPv6")
	}
	s.must(t, networks(`"moved": {"dhcp": true}`), inventory.LeaseAddress{Network: "moved", MAC: machine2, TTL: time.Minute})
	if l, ok := s.View().LeaseAt(addr("fd00:40::8")); !ok || l.MAC != machine2 {
		t.Errorf("the first address of the range has the lease %+v", l)
	}
	s.checkState(t)
}
