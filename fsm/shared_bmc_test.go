package fsm_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/clustervision/luna/fsm"
	"github.com/clustervision/luna/inventory"
)

// TestRandomSharedBMCs verifies that changes of shared BMCs leave a valid state, whose export changes nothing.
func TestRandomSharedBMCs(t *testing.T) {
	s := basicSite(t)
	random := rand.New(rand.NewPCG(1, 1))
	one := func(of ...string) string { return of[random.IntN(len(of))] }
	apply := func(mode inventory.Mode, text string) inventory.Command {
		c := inventory.Apply{Mode: mode}
		if err := json.Unmarshal([]byte(`{"luna":1,`+text+`}`), &c.Document); err != nil {
			t.Fatal(err)
		}
		return c
	}
	node := func(names ...string) string {
		return fmt.Sprintf(`%q:{"group":%q,"bmc_system":%q%s%s%s}`, one(names...), one("a", "a", "b"), one("", "0", "1", "2", "3", "4"),
			one("", "", "", `,"bmc_of":null`, `,"bmc_of":"b1"`, `,"bmc_of":"b3"`), one("", "", `,"bmc_mac":"02:00:00:00:00:01"`),
			one("", "", `,"interfaces":{"BMC":{"4":"10.77.0.1"}}`, `,"interfaces":{"BMC":{"4":"10.77.0.2"}}`))
	}
	s.must(t, apply(inventory.ModeApply, `"networks":{"blades":{"network":"10.77.0.0/24"}},
		"groups":{"a":{"osimage":"compute","interfaces":{"BMC":{"4":"blades"}}},"b":{"osimage":"compute"}}`))
	shared := 0
	for range 2000 {
		c := apply(inventory.ModeApply, `"nodes":{`+node("b1", "b2")+","+node("b3", "b4")+"}")
		switch random.IntN(6) {
		case 0:
			c = apply(inventory.ModeAbsent, fmt.Sprintf(`"nodes":{%q:{},%q:{}}`, one("b1", "b2"), one("b3", "b4")))
		case 1:
			c = apply(inventory.ModeApply, `"groups":{"b":{"interfaces":{`+one(`"BMC":{"4":"blades"}`, `"BMC":null`, `"BMC":{"name":"eth1"}`, `"eth1":{"name":"BMC"}`)+"}}}")
		case 2:
			for newest := range s.View().Entries() {
				c = inventory.UndoChange{Entry: newest.ID - random.Uint64N(3)}
				break
			}
		}
		if s.do(c).Error != nil {
			continue
		}
		inv := s.View()
		if err := fsm.Check(inv); err != nil {
			t.Fatalf("%s: %v", describe(c), err)
		}
		if r := s.do(inventory.Apply{Document: inventory.DocumentOf(inv), Mode: inventory.ModePrune}); r.Error != nil || r.Entry != 0 {
			t.Fatalf("the export after %s: %+v", describe(c), r)
		}
		if n, ok := inv.Node("b1"); ok && inv.SharesBMC(n) {
			shared++
		}
	}
	if shared < 100 {
		t.Errorf("only %d states have a shared BMC", shared)
	}
}
