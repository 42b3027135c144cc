package boot

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/clustervision/luna/internal/install/plan"
	"github.com/clustervision/luna/internal/install/problem"
	"github.com/clustervision/luna/inventory"
)

// TestExpiryWithOldInstaller: an installer that ignores the dates gets an expired account without a login, and the node has a problem.
func TestExpiryWithOldInstaller(t *testing.T) {
	for _, isOld := range []bool{true, false} {
		mark := InstallerMark
		if isOld {
			mark = strings.Replace(mark, plan.FeatureDates, "", 1)
		}
		s := serverWithInstaller(t, InstallerFeatures([]byte(mark)), "eth1", inventory.InterfaceSettings{})
		tx := s.inv.Begin()
		tx.Put(&inventory.Account{ID: 900, Name: "ended", AccountSettings: inventory.AccountSettings{Password: "$6$a", Expires: new("2001-01-01")}})
		tx.Put(&inventory.Account{ID: 901, Name: "guest", AccountSettings: inventory.AccountSettings{Password: "$6$b", Expires: new("2999-01-01")}})
		s.inv = tx.Commit(3)
		var p plan.Plan
		text := read(t, s.ask("GET", "/plan?node=node001", fromNode1+":700", Token{CmdlineToken, 51, 0, 0, ""}.String(secrets), ""))
		if err := json.Unmarshal([]byte(text), &p); err != nil || p.Setup == nil {
			t.Fatal(text, err)
		}
		n, _ := s.inv.Node("node001")
		r := Site{Inventory: s.inv}.withIgnored(n, Report{Stage: StageSuccess})
		if stored := problem.Join(r.Problems, nil); !slices.Equal(stored, problem.Join(r.Problems, r.Topics)) || len(r.Topics) != len(stored) {
			t.Errorf("the topics are %v, and %v in a status of release 2.0.0", r.Topics, stored)
		}
		problems := strings.Join(r.Problems, "\n")
		if a := p.Setup.Accounts; (a[0].Password == "*") != isOld || a[1].Password != "$6$b" || strings.Contains(problems, "expire") != isOld {
			t.Errorf("old: %t, accounts: %+v, problems: %s", isOld, a, problems)
		}
	}
}
