package server

import (
	"cmp"
	"net/netip"
	"strings"
	"testing"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
)

func sampleRows() []api.NodeRow {
	addresses := func(texts ...string) (all []api.NodeRowAddress) {
		for _, text := range texts {
			all = append(all, api.NodeRowAddress{Address: netip.MustParseAddr(text)})
		}
		return all
	}
	return []api.NodeRow{
		{Name: "n10", State: state.Failed, Group: "r10", OSImage: "a", Version: "1f", Addresses: addresses("10.0.0.9", "10.1.0.1")},
		{Name: "n1", State: state.Up, Group: "r9", OSImage: "b", Addresses: addresses("10.0.0.90"), MACs: []inventory.MAC{"52:54:00:00:00:0b"}},
		{Name: "n2", State: state.Booting, Group: "r9", OSImage: "b", Version: "0a", Addresses: addresses("10.0.0.100")},
		{Name: "v1", State: state.Up, Group: "v", OSImage: "a", Addresses: addresses("fd00::10"), MACs: []inventory.MAC{"52:54:00:00:00:0a", "52:54:00:00:ff:01"}},
		{Name: "v2", State: state.Down, Group: "v", OSImage: "a", Addresses: addresses("fd00::f")},
		{Name: "bare", State: state.New, Group: "v", OSImage: "a"},
	}
}

func TestNodeTableFiltersAndSorts(t *testing.T) {
	for q, want := range map[nodeTableQuery]string{
		{}:                               "bare n1 n2 n10 v1 v2",
		{Order: "desc"}:                  "v2 v1 n10 n2 n1 bare",
		{Sort: "state"}:                  "n10 v2 n2 bare n1 v1",
		{Sort: "group"}:                  "n1 n2 n10 bare v1 v2",
		{Sort: "osimage", Order: "desc"}: "n1 n2 bare n10 v1 v2",
		{Sort: "version"}:                "n2 n10 bare n1 v1 v2",
		{Sort: "address"}:                "n10 n1 n2 v2 v1 bare",
		{Sort: "address", Order: "desc"}: "v1 v2 n2 n1 n10 bare",
		{Sort: "mac"}:                    "v1 n1 bare n2 n10 v2",
		{Search: " N1 "}:                 "n1 n10",
		{Search: "0"}:                    "n10",
		{Search: "n?"}:                   "n1 n2",
		{Search: "n[1,3-10]"}:            "n1 n10",
		{Search: "n1,v* 10.0.0.100"}:     "n1 n2 v1 v2",
		{Search: "10.0.0.9"}:             "n10",
		{Search: "10.1."}:                "n10",
		{Search: "10.0.0.9*"}:            "n1 n10",
		{Search: "10.0.0.64/26"}:         "n1 n2",
		{Search: "FD00:0::0010"}:         "v1",
		{Search: "52-54-00-00-00-0B"}:    "n1",
		{Search: "5254.0000.ff01"}:       "v1",
		{Search: "00:0a"}:                "v1",
		{Search: "nothing"}:              "",
		{State: state.Up, OSImage: "a"}:  "v1",
		{Group: "r9", Search: "2"}:       "n2",
	} {
		q.Sort = cmp.Or(q.Sort, "name")
		q.Page = 7 // beyond the end, so the last page is returned
		table, err := q.table(sampleRows())
		var names []string
		for _, r := range table.Rows {
			names = append(names, r.Name)
		}
		if got := strings.Join(names, " "); got != want || err != nil {
			t.Errorf("%+v: got %q, %v, want %q", q, got, err, want)
		}
	}
}

func TestNodeTableRefusesBadSearches(t *testing.T) {
	for _, search := range []string{"n[1-", "n*[", "n[1-99999999999]"} {
		if _, err := parseSearch(search); err == nil {
			t.Errorf("%q is accepted", search)
		}
	}
}
