package boot

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
)

func TestVLANOfTheBMC(t *testing.T) {
	for name, tt := range map[string]struct {
		ofGroup, recorded int
		ofNode            *int
		change            func(*inventory.Tx, *inventory.Node, *inventory.Group)
		want              string // the argument of ipmitool, and the former ID
	}{
		"never set by Luna": {want: " 0"},
		"of the group":      {ofGroup: 11, recorded: 7, want: "11 0"},
		"of the node":       {ofGroup: 11, ofNode: new(12), want: "12 0"},
		"untagged node":     {ofGroup: 11, ofNode: new(0), want: "off 0"},
		"removed":           {recorded: 11, want: "off 11"},
		"another machine": {recorded: 11, want: " 0", change: func(_ *inventory.Tx, n *inventory.Node, _ *inventory.Group) {
			n.MAC = "52:54:00:00:77:77"
		}},
		"no interface": {recorded: 11, want: " 0", change: func(_ *inventory.Tx, _ *inventory.Node, g *inventory.Group) {
			g.Interfaces = g.Interfaces[1:]
		}},
		"address at another BMC": {ofGroup: 11, want: " 0", change: func(tx *inventory.Tx, n *inventory.Node, _ *inventory.Group) {
			tx.Put(&inventory.UsedAddress{Addr: tx.BMCAddresses(n).V4, Holder: 999, Interface: inventory.BMC})
		}},
	} {
		t.Run(name, func(t *testing.T) {
			tx := fixture().Begin()
			defer tx.Abort()
			tx.Put(&inventory.BMCSetup{ID: 60, Name: "base", BMCSettings: inventory.DefaultBMCSettings})
			n := *mustNode(t, &tx.Inventory, "node001")
			n.SetupBMC, n.BMCVLAN = true, tt.ofNode
			stored, _ := tx.GroupByID(n.Group)
			g := *stored
			g.BMCSetup, g.Interfaces = 60, slices.Clone(g.Interfaces)
			g.Interfaces[0].VLAN = tt.ofGroup
			tx.RecordVLAN(&n, tt.recorded)
			if tt.change != nil {
				tt.change(tx, &n, &g)
			}
			tx.Put(&g)
			p := Site{Inventory: &tx.Inventory}.planBMC(&n, &g)
			if got := fmt.Sprintf("%s %d", p.VLANArgument(), p.FormerVLAN); got != tt.want {
				t.Errorf("got %q, want %q", got, tt.want)
			}
			if script := InstallScript(plan.Plan{BMC: p}, Masked); strings.Contains(script, "vlan id") != (tt.want != " 0") {
				t.Errorf("the script is\n%s", script)
			}
		})
	}
}
