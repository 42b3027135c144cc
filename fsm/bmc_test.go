package fsm_test

import (
	"slices"
	"testing"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/kit"
)

// TestStepsOfBMCSetups: neither a second setup nor a late result of lpower replaces a newer login.
func TestStepsOfBMCSetups(t *testing.T) {
	s := basicSite(t)
	s.must(t, kit.AddNodes{Names: []string{"delivered"}, Group: "compute"})
	n, _ := s.View().Node("delivered")
	login := func(password string) inventory.BMCLogin {
		return inventory.BMCLogin{User: "ladmin", Password: password}
	}
	step := func(revision int, have, next string) inventory.RecordBMCSetup {
		return inventory.RecordBMCSetup{Node: n.ID, Login: login(have), Changes: inventory.BMCChanges{Revision: revision, Next: login(next)}}
	}
	seen := func(revision int, have string) inventory.RecordBMCs {
		return inventory.RecordBMCs{Logins: map[string]inventory.BMCLogin{n.Name: login(have)}, Revisions: map[string]int{n.Name: revision}}
	}
	for i, tt := range []struct {
		command inventory.Command
		want    [3]string // recorded, next, abandoned
	}{
		{step(1, "a", "b"), [3]string{"a", "b", ""}},
		{step(1, "a", "x"), [3]string{"a", "b", ""}},
		{step(2, "a", "c"), [3]string{"a", "c", "b"}},
		{seen(1, "x"), [3]string{"a", "c", "b"}},
		{seen(2, "c"), [3]string{"c", "", "b"}},
	} {
		s.do(tt.command)
		recorded, _ := s.View().RecordedLogin(n)
		changes := s.View().BMCChanges(n)
		if got := [3]string{recorded.Password, changes.Next.Password, changes.Abandoned.Password}; got != tt.want {
			t.Errorf("step %d: got %q, want %q", i, got, tt.want)
		}
	}
}

// TestRefusalAfterLogin: the record of an accepted login arrives late, so it says nothing about the refusals in the meantime.
func TestRefusalAfterLogin(t *testing.T) {
	s := basicSite(t)
	s.must(t, kit.AddNodes{Names: []string{"delivered"}, Group: "compute"})
	n, _ := s.View().Node("delivered")
	logins := map[string]inventory.BMCLogin{n.Name: {User: "ladmin", Password: "a"}}
	refused := []inventory.RefusedLogin{{Login: "hash", User: "ladmin", Count: 1}}
	s.must(t, inventory.RecordRedfish{States: []inventory.RedfishState{{Node: n.ID, Certificate: "c", Refused: refused}}})

	s.must(t, inventory.RecordBMCs{Logins: logins, Revisions: map[string]int{n.Name: 0}})
	if len(s.View().Redfish(n.ID).Refused) != 1 {
		t.Error("the login of a head has ended a later refusal")
	}
	s.must(t, inventory.RecordBMCs{Logins: logins})
	if len(s.View().Redfish(n.ID).Refused) != 0 {
		t.Error("the refusal remains after the node has written the login")
	}
}

// TestDerivedPasswordDoesNotReturn: only boots change the password, and the bmcsetup has a fixed password in between.
func TestDerivedPasswordDoesNotReturn(t *testing.T) {
	s := basicSite(t)
	s.must(t, kit.AddNodes{Names: []string{"n1"}, Group: "compute"})
	n, _ := s.View().Node("n1")
	var had []string
	for _, fixed := range []string{"", "one", "", "two", "three", ""} {
		s.must(t, inventory.Apply{Document: kit.Document(`{"bmcsetups": {"base": {"password": "` + fixed + `"}}, "groups": {"compute": {"bmcsetup": "base"}}}`)})
		login, _ := s.View().SetupLogin(n)
		if slices.Contains(had, login.Password) {
			t.Errorf("the BMC gets %q after %q", login.Password, had)
		}
		had = append(had, login.Password)
		s.must(t, inventory.RecordBMCs{Logins: map[string]inventory.BMCLogin{n.Name: login}})
		if next, _ := s.View().SetupLogin(n); next != login {
			t.Errorf("the next boot would change the password %q", login.Password)
		}
	}
}
