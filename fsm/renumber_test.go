package fsm_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clustervision/luna/fsm"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/kit"
)

func TestNewPrefixMovesLittle(t *testing.T) {
	t.Parallel()
	const site = `{
		"networks": {"x": {"network": "10.8.5.0/24", "ns_ip": "10.8.5.2", "gateway": "10.8.5.254", "nameservers": ["10.8.5.3", "9.9.9.9"],
			"dhcp_range": "10.8.5.100-10.8.5.110", "reservedips": ["10.8.5.9"]}},
		"groups": {"g": {"osimage": "compute", "interfaces": {"BOOTIF": {"4": "x"}}}},
		"nodes": {"a": {"group": "g", "interfaces": {"BOOTIF": {"4": "10.8.5.7"}}}, "b": {"group": "g", "interfaces": {"BOOTIF": {"4": "10.8.5.140"}}}}}`
	const unchanged = "ns 5.2 gateway 5.254 dns [5.3 9.9.9.9] range 5.100-5.110 reserved [5.9] a 5.7 b 5.140"
	for _, tt := range []struct {
		name   string
		format int
		fields []string // of the network, in consecutive commands
		want   string
	}{
		{"wider", 10, []string{`"network": "10.8.4.0/22"`}, unchanged},
		{"wider and back", 10, []string{`"network": "10.8.4.0/22"`, `"network": "10.8.5.0/24"`}, unchanged},
		{"wider, with the same gateway", 10, []string{`"network": "10.8.4.0/22", "gateway": "10.8.5.254"`}, unchanged},
		{
			"wider in a released format", 9,
			[]string{`"network": "10.8.4.0/22", "gateway": "10.8.5.254"`},
			"ns 4.2 gateway 4.254 dns [4.3 9.9.9.9] range 4.100-4.110 reserved [4.9] a 4.7 b 4.140",
		},
		{"elsewhere", 10, []string{`"network": "10.8.9.0/24"`}, "ns 9.2 gateway 9.254 dns [9.3 9.9.9.9] range 9.100-9.110 reserved [9.9] a 9.7 b 9.140"},
		{
			"elsewhere, with stated values", 10,
			[]string{`"network": "10.8.9.0/24", "gateway": "10.8.9.1", "nameservers": ["10.8.5.3"], "dhcp_range": "10.8.9.20-10.8.9.30", "reservedips": []`},
			"ns 9.2 gateway 9.1 dns [5.3] range 9.20-9.30 reserved [] a 9.7 b 9.140",
		},
		{
			"elsewhere, with an added name server", 10,
			[]string{`"network": "10.8.9.0/24", "nameservers+": ["10.8.5.4"]`},
			"ns 9.2 gateway 9.254 dns [9.3 9.9.9.9 5.4] range 9.100-9.110 reserved [9.9] a 9.7 b 9.140",
		},
		{"a stated gateway outside", 10, []string{`"network": "10.8.9.0/24", "gateway": "10.8.5.254"`}, "the gateway cannot be 5.254"},
		{"a stated ns_ip outside", 10, []string{`"network": "10.8.9.0/24", "ns_ip": "10.8.5.2"`}, "the name server cannot have 5.2"},
		{"a stated range outside", 10, []string{`"network": "10.8.9.0/24", "dhcp_range": "10.8.5.100-10.8.5.110"`}, "5.100 is not an address of network"},
		{"a stated reservation outside", 10, []string{`"network": "10.8.9.0/24", "reservedips": ["10.8.5.9"]`}, "5.9 is not an address of network"},
		{"narrower", 10, []string{`"network": "10.8.5.128/25"`}, "ns 5.130 gateway 5.254 dns [5.131 9.9.9.9] range 5.228-5.238 reserved [5.137] a 5.135 b 5.140"},
		{"onto the gateway", 10, []string{`"gateway": "10.8.5.135"`, `"network": "10.8.5.128/25"`}, "5.135 (gateway) and 5.7 (node 'a') would both become 5.135"},
		{"onto a node", 10, []string{`"gateway": "10.8.5.12"`, `"network": "10.8.5.128/25"`}, "5.12 (gateway) and 5.140 (node 'b') would both become 5.140"},
		{"a range onto a node", 10, []string{`"dhcp_range": "10.8.5.10-10.8.5.20"`, `"network": "10.8.5.128/25"`}, "5.140 belongs to the DHCP range"},
		{"a range onto a range", 10, []string{`"dhcp_range": "10.8.5.20-10.8.5.30,10.8.5.150-10.8.5.160"`, `"network": "10.8.5.128/25"`}, "would overlap"},
		{"no place", 10, []string{`"network": "10.8.5.0/25"`}, "5.254 (gateway) has no place in 5.0/25"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			a := newStoryActor(t, tt.format)
			a.tell("")
			a.send(inventory.Apply{Document: kit.Document(site)})
			var got string
			for _, fields := range tt.fields {
				c := inventory.Apply{Document: kit.Document(`{"networks": {"x": {` + fields + `}}}`)}
				result, _, _ := a.site.Preview(inventory.Envelope{Command: c})
				a.send(c)
				got = addressesOfX(a.site.View())
				if result.Error != nil {
					got = result.Error.Error()
				}
			}
			if got = strings.ReplaceAll(got, "10.8.", ""); !strings.Contains(got, tt.want) {
				t.Errorf("got  %s\nwant %s", got, tt.want)
			}
			if err := fsm.Check(a.site.View()); err != nil {
				t.Error(err)
			}
		})
	}
}

func addressesOfX(inv *inventory.Inventory) string {
	x, _ := inv.Network("x")
	text := fmt.Sprint("ns ", x.NSIP, " gateway ", x.Gateway, " dns ", x.DNS, " range ", x.Range, " reserved ", x.Reserved)
	for _, name := range []string{"a", "b"} {
		n, _ := inv.Node(name)
		a, _ := inv.BootAddress(n, x.ID)
		text += fmt.Sprint(" ", name, " ", a)
	}
	return text
}
