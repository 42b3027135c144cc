package boot

import (
	"encoding/json"
	"slices"
	"testing"

	"github.com/clustervision/luna/plan"
)

// The heads in a plan follow the racks at once, and a dead head comes last.
func TestPlanHeadsFollowRacks(t *testing.T) {
	s := newServer(t)
	setRacks := func(first, others string) {
		tx := s.inv.Begin()
		model, _ := s.inv.Node("node001")
		for n := range s.inv.Nodes() {
			changed := *n
			changed.Group, changed.Switch, changed.Tags = model.Group, 0, []string{"gpu", others}
			if n == model {
				changed.Tags = []string{first}
			}
			tx.Put(&changed)
		}
		s.inv = tx.Commit(s.inv.Index + 1)
	}
	headsOf := func(name string) []string {
		n, _ := s.inv.Node(name)
		text := read(t, s.ask("GET", "/plan?node="+name, fromNode1, Token{NodeToken, n.ID, 0, 0, ""}.String(secrets), ""))
		var p plan.Plan
		if err := json.Unmarshal([]byte(text), &p); err != nil {
			t.Fatal(text)
		}
		return p.Heads
	}
	setRacks("Rack1", "Rack1")
	together := headsOf("node001")
	if other := headsOf("node002"); !slices.Equal(together, other) {
		t.Errorf("the nodes of a rack have the heads %v and %v", together, other)
	}
	setRacks("rack1", "rack2")
	if a, b := headsOf("node001"), headsOf("node002"); a[0] == b[0] {
		t.Errorf("two racks have the heads %v and %v", a, b)
	}
	setRacks("rack1", "rack1")
	for dead := range s.inv.Heads() {
		s.Live = func(head string) bool { return head != dead.Name }
		a, b := headsOf("node001"), headsOf("node002")
		if a[0] != b[0] || a[len(a)-1] != hostPort(dead.Address, dead) {
			t.Errorf("without %s, the nodes of a rack have the heads %v and %v", dead.Name, a, b)
		}
	}
}
