package settings

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/clustervision/luna/fsm"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/kit"
)

func document(tb testing.TB, mode inventory.Mode, sections string) inventory.Apply {
	tb.Helper()
	a := inventory.Apply{Mode: mode}
	if err := json.Unmarshal([]byte(`{"luna":1,`+sections+`}`), &a.Document); err != nil {
		tb.Fatal(err)
	}
	return a
}

// store applies a command without a review, as an earlier release does.
func store(tb testing.TB, m *fsm.Machine, c inventory.Command) {
	tb.Helper()
	data, err := inventory.Envelope{Command: c}.Encode()
	if err != nil {
		tb.Fatal(err)
	}
	if r := m.Apply(&raft.Log{Index: m.View().Index + 1, Data: data}).(inventory.Result); r.Error != nil {
		tb.Fatal(r.Error)
	}
}

// site returns a cluster without faults, whose osimage uses netplan.
func site(tb testing.TB) *fsm.Machine {
	tb.Helper()
	m := fsm.New()
	store(tb, m, inventory.InitCluster{Cluster: inventory.Cluster{ClusterSettings: kit.Settings("10.0.255.253")}, Head: inventory.Head{Name: "h1", HTTPPort: 7050, Address: netip.MustParseAddr("10.0.255.253")}})
	store(tb, m, document(tb, "", `"osimages":{"o":{"path":"/o"}},
		"networks":{"cluster":{"network":"10.0.0.0/14","include":"gw CNAME n1\nfs.cluster. A 10.0.200.1"},"data":{"network":"10.31.0.0/16"},
			"jumbo":{"network":"10.32.0.0/16","mtu":9000},"six":{"network":"fd00::/64"}},
		"groups":{"g":{"osimage":"o","interfaces":{"BOOTIF":{"4":"cluster"},"eno2":{},"bond0":{"members":["BOOTIF","eno2"]},"ib0":{"4":"data"}}}},
		"nodes":{"n1":{"group":"g","mac":"02:00:00:00:00:01","bmc_mac":"02:00:00:00:01:01"},"n2":{"group":"g"}},
		"otherdevs":{"pdu":{"mac":"02:00:00:00:02:01","connected":{"cluster":"10.0.100.1"}}}`))
	store(tb, m, inventory.PublishVersion{OSImage: "o", Head: "h1", Version: inventory.ImageVersion{ID: "0123456789abcdef", NetworkManagers: []string{"netplan"}}})
	return m
}

// review returns the messages about a command, after "refused: " for an error.
func review(tb testing.TB, m *fsm.Machine, c inventory.Command) string {
	tb.Helper()
	r, _, then := m.Preview(inventory.Envelope{Command: c})
	if r.Error != nil {
		tb.Fatal(r.Error)
	}
	warnings, err := Review(c, m.View(), then)
	if err != nil {
		return "refused: " + err.Error()
	}
	return strings.Join(warnings, "\n")
}

// stored returns the messages about an inventory, without the next steps.
func stored(inv *inventory.Inventory) []string { return listed(list(rules, inv, everything(inv))) }

func TestReview(t *testing.T) {
	const accepted, warned, refused = "accepted", "warned", "refused"
	set := func(interfaces string) string { return `"groups":{"g":{"interfaces":{` + interfaces + `}}}` }
	for _, test := range []struct{ change, verdict, text string }{
		{set(`"bond0":{"options":"mode=802.3ad miimon=100","mtu":9000,"routes":["10.50.0.0/16=10.0.0.9"]}`), accepted, ""},
		{set(`"bond0.7":{"4":"jumbo"}`), accepted, ""},
		{set(`"ib0":{"mtu":4092,"6":"six","routes":["fd01::/64=fe80::1"],"params":"optional: true"}`), accepted, ""},
		{set(`"ib0":{"mtu":65520,"params":"infiniband-mode: connected"}`), accepted, ""},
		{set(`"bond0":{"options":"miimon=100ms"}`), refused, "interface 'bond0' of group 'g': the option 'miimon=100ms' is invalid"},
		{set(`"v":{"parent":"$(true)","vlan":7}`), refused, "cannot name an interface"},
		{set(`"bond0":{"mtu":1500},"bond0.7":{"4":"jumbo"}`), refused, "set bond0.mtu=9000"},
		{set(`"bond0":{"mtu":1500},"eno2":{"mtu":9000}`), refused, "a member has the MTU of 'bond0'"},
		{set(`"ib0":{"mtu":2044},"ib0.8001":{"mtu":4092}`), refused, "set ib0.mtu=4092"},
		{set(`"ib0":{"mtu":65520}`), refused, "datagram mode"},
		{set(`"ib0":{"mtu":1000,"6":"six"}`), refused, "at least 1280"},
		{set(`"ib0":{"mtu":9}`), refused, "at least 68"},
		{set(`"BMC":{"mtu":1400}`), refused, "in a BMC"},
		{set(`"ib0":{"routes":["10.50.0.0/16=10.0.0.9"]}`), refused, "in no network of the interface"},
		{set(`"ib0":{"routes":["fd01::/64=fe80::1"]}`), refused, "in no network of the interface"},
		{set(`"bond0":{"routes":["0.0.0.0/0=10.0.0.9","0.0.0.0/0=10.0.0.8"]}`), warned, "bond0.routes-=0.0.0.0/0=10.0.0.9"},
		{set(`"ib0":{"params":"CONNECTED_MODE=yes"}`), refused, "interface 'ib0' of group 'g': line 1 of the params is not in the format of netplan"},
		{`"networks":{"data":{"mtu":65520}}`, refused, "datagram mode"},
		{`"networks":{"data":{"ntp_servers":["10.31.255.255"]}}`, refused, "no machine can have the address"},
		{`"networks":{"data":{"search":"a..b"}}`, refused, "empty label"},
		{`"networks":{"six":{"mtu":1000}}`, refused, "at least 1280"},
		{`"networks":{"six":{"gateway":"fe80::1"}}`, accepted, ""},
		{`"networks":{"data":{"include":"www A"}}`, refused, "line 1 of the include of network 'data'"},
		{`"networks":{"data":{"include":"www CNAME web"}}`, warned, "leads to 'web.data.', which does not exist"},
		{`"nodes":{"n2":{"mac":"02:00:00:00:00:02","bmc_mac":"02:00:00:00:00:02"}}`, refused, "node 'n2' and the BMC of node 'n2' have the same MAC address"},
		{`"nodes":{"n2":{"mac":"02:00:00:00:01:01"}}`, refused, "node 'n2' and the BMC of node 'n1'"},
		{`"nodes":{"n2":{"bmc_mac":"02:00:00:00:00:01"}}`, refused, "node 'n1' and the BMC of node 'n2'"},
		{`"nodes":{"n2":{"mac":"02:00:00:00:02:01"}}`, refused, "node 'n2' and otherdev 'pdu'"},
		{`"otherdevs":{"pdu":{"mac":"02:00:00:00:00:01"}}`, refused, "node 'n1' and otherdev 'pdu'"},
		{`"nodes":{"n1":{"mac":"02:00:00:00:01:01","bmc_mac":"02:00:00:00:00:01"}}`, accepted, ""},
		{`"nodes":{"gw":{"group":"g"}}`, warned, "'gw.cluster.' is an alias"},
		{`"nodes":{"n2.cluster":{"group":"g"}}`, warned, "the name has both values"},
		{`"otherdevs":{"n2":{"connected":{"cluster":"10.0.100.2"}}}`, warned, "the name has both values"},
	} {
		m, c := site(t), document(t, "", test.change)
		got := review(t, m, c)
		if !strings.Contains(got, test.text) || strings.HasPrefix(got, refused) != (test.verdict == refused) || (got == "") != (test.verdict == accepted) {
			t.Errorf("%s: got %q, want %s with %q", test.change, got, test.verdict, test.text)
		}
		// A stored fault is listed, and has no effect on other changes of the same objects.
		store(t, m, c)
		if listed := strings.Join(stored(m.View()), "\n"); listed != strings.TrimPrefix(got, refused+": ") {
			t.Errorf("%s: the list has %q", test.change, listed)
		}
		other := `"groups":{"g":{"comment":"x"}},"networks":{"data":{"comment":"x"}},"nodes":{"n1":{"comment":"x"},"n2":{"comment":"x"},"n3":{"group":"g"}}`
		if got := review(t, m, document(t, "", other)); got != "" {
			t.Errorf("%s: a different change gets %q", test.change, got)
		}
	}
}

func TestRenamesAndDeletions(t *testing.T) {
	m := site(t)
	store(t, m, document(t, "", `"groups":{"g":{"interfaces":{"ib0":{"routes":["10.50.0.0/16=10.31.0.9"]}}}}`))
	for want, c := range map[string]inventory.Command{
		"'gw.cluster.' leads to 'n1.cluster.'":         inventory.Rename{Object: "node", Name: "n1", NewName: "login"},
		"which does not exist":                         document(t, inventory.ModeDelete, `"nodes":{"n1":{}}`),
		"'fs.cluster.' is not in zone hpc.":            inventory.Rename{Object: "network", Name: "cluster", NewName: "hpc"},
		"still has the line 'fs.cluster.":              inventory.Rename{Object: "network", Name: "cluster", NewName: "hpc"},
		"the route 10.50.0.0/16=10.31.0.9 is in no ne": document(t, "", `"networks":{"data":{"network":"10.41.0.0/16"}}`),
	} {
		if got := review(t, m, c); !strings.Contains(got, want) || strings.HasPrefix(got, "refused") {
			t.Errorf("got %q, want a warning with %q", got, want)
		}
	}
}

// TestCostOfOneNode counts allocations, because times depend on the load of the machine.
func TestCostOfOneNode(t *testing.T) {
	cost := func(nodes int) float64 {
		m := site(t)
		var all []string
		for i := range nodes {
			all = append(all, fmt.Sprintf(`"node%d":{"group":"g"}`, i))
		}
		store(t, m, document(t, "", `"nodes":{`+strings.Join(all, ",")+`}`))
		c := document(t, "", `"nodes":{"new":{"group":"g","mac":"02:00:00:00:00:09"}}`)
		_, _, then := m.Preview(inventory.Envelope{Command: c})
		return testing.AllocsPerRun(3, func() {
			if warnings, err := Review(c, m.View(), then); warnings != nil || err != nil {
				t.Fatal(warnings, err)
			}
		})
	}
	if few, many := cost(10), cost(5000); many > 1.2*few {
		t.Errorf("%.0f allocations with 10 nodes, but %.0f with 5,000", few, many)
	}
}

// TestParamsOfAnotherImage verifies that a group can get its new osimage before its new params.
func TestParamsOfAnotherImage(t *testing.T) {
	m := site(t)
	store(t, m, document(t, "", `"osimages":{"rhel":{"path":"/rhel"}},"groups":{"g":{"osimage":"rhel","interfaces":{"ib0":{"params":"CONNECTED_MODE=yes"}}}}`))
	if got := review(t, m, document(t, "", `"groups":{"g":{"osimage":"o"}}`)); !strings.HasPrefix(got, "interface 'ib0' of group 'g': line 1 of the params") {
		t.Errorf("got %q, want a warning", got)
	}
}

// TestTextsAsFilesHaveThem verifies texts that Ansible stores with a byte order mark and the line ends of Windows.
func TestTextsAsFilesHaveThem(t *testing.T) {
	change := `"networks":{"data":{"include":"\ufeffa A 10.31.9.1\rb A 10.31.9.2\r"}},"groups":{"g":{"interfaces":{"ib0":{"params":"\ufeffoptional: true\r\n"}}}}`
	if got := review(t, site(t), document(t, "", change)); got != "" {
		t.Errorf("got %q", got)
	}
}

func TestHostNameOfAnotherMachine(t *testing.T) {
	m := site(t)
	store(t, m, document(t, "", `"groups":{"g":{"interfaces":{"BMC":{"4":"cluster"}}}}`))
	const want = "n1-bmc.cluster. leads to interface 'BMC' of node 'n1', and not to interface 'BOOTIF' of node 'n1-bmc'"
	if got := review(t, m, document(t, "", `"nodes":{"n1-bmc":{"group":"g"}}`)); !strings.HasPrefix(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestPinWithoutCompressedRoot(t *testing.T) {
	const want = "n[1-2]: group 'g' has root=compressed, but version 0123456789abcdef has no compressed root"
	pin := document(t, "", `"nodes":{"n1":{"version":"0123456789abcdef"},"n2":{"version":"0123456789abcdef"}}`)
	compress := document(t, "", `"groups":{"g":{"root":"compressed"}}`)
	for _, steps := range [][2]inventory.Apply{{pin, compress}, {compress, pin}} {
		m := site(t)
		store(t, m, inventory.PublishVersion{OSImage: "o", Head: "h1", Version: inventory.ImageVersion{ID: "1123456789abcdef", CompressedRoot: inventory.Artifact{SHA256: "ab"}}})
		if got := review(t, m, steps[0]); got != "" {
			t.Errorf("first step: got %q", got)
		}
		store(t, m, steps[0])
		if got := review(t, m, steps[1]); !strings.HasPrefix(got, want) || strings.Contains(got, "\n") {
			t.Errorf("got %q, want %q", got, want)
		}
		store(t, m, steps[1])
		if got := review(t, m, document(t, "", `"nodes":{"n1":{"comment":"x"}}`)); got != "" {
			t.Errorf("later change: got %q", got)
		}
	}
}
