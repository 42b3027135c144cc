package fsm_test

import (
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/inventory"
)

func issue(name string, key string, created time.Time) inventory.IssueCredential {
	return inventory.IssueCredential{Credential: inventory.Credential{
		Name: name, Role: "reader", Key: strings.Repeat(key, 64), Created: created, Expires: created.Add(time.Hour),
	}}
}

func (s *site) credentialNames() string {
	var names []string
	for c := range s.View().Credentials() {
		names = append(names, c.Name)
	}
	return strings.Join(names, " ")
}

func TestCredentialsAreRevokedByName(t *testing.T) {
	s := basicSite(t)
	s.must(t, issue("bob", "a", epoch), issue("bob", "b", epoch), issue("eve", "c", epoch))
	revoked := s.do(inventory.RevokeCredential{Name: "bob"})
	if revoked.Error != nil || s.credentialNames() != "eve" {
		t.Fatalf("%q are left, %v", s.credentialNames(), revoked.Error)
	}
	if r := s.do(inventory.UndoChange{Entry: revoked.Entry}); r.Error == nil || s.credentialNames() != "eve" {
		t.Errorf("an undo makes a revoked credential valid: %q", s.credentialNames())
	}
	if r := s.do(inventory.RevokeCredential{Name: "bob"}); r.Error == nil || r.Error.Kind != inventory.KindNotFound {
		t.Errorf("revoked twice: %v", r.Error)
	}
	s.must(t, issue("amy", "d", epoch.Add(2*time.Hour)))
	if s.credentialNames() != "amy" {
		t.Errorf("%q are left, and eve's credential has expired", s.credentialNames())
	}
}

// TestMachinesMakeNoLogEntries verifies that leases and status reports make no entries in luna log. Machines need no
// credential for them, and many entries would displace the changes of administrators.
func TestMachinesMakeNoLogEntries(t *testing.T) {
	s := fixture(t, 1)
	s.must(t, makedhcp("cluster", "10.30.200.1", "10.30.200.9"))
	for _, c := range []inventory.Command{
		inventory.LeaseAddress{Network: "cluster", MAC: "52:54:00:00:00:77", TTL: time.Hour},
		inventory.LeaseAddress{Network: "cluster", MAC: "52:54:00:00:00:78", TTL: time.Hour},
		inventory.RecordStatus{Statuses: []inventory.NodeStatus{{Name: "node001", Stage: "install.success", Time: epoch, Head: "h1"}}},
	} {
		if r := s.do(c); r.Error != nil || r.Entry != 0 {
			t.Errorf("%s: entry %d, %v", inventory.Verb(c), r.Entry, r.Error)
		}
	}
}
