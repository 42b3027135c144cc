package view

import (
	"fmt"
	"net/netip"
	"strings"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/lists"
)

// HeadAlive is the state of a head that answers the gossip of the remaining heads.
const HeadAlive = "alive"

// MaxAppliedIndex returns the newest log entry that a head has applied.
func MaxAppliedIndex(all []api.Head) uint64 {
	var index uint64
	for _, h := range all {
		index = max(index, h.AppliedIndex)
	}
	return index
}

// HeadState returns the state of a head in the short form for a table, for example "alive,
// drained".
func HeadState(h api.Head) string {
	state := h.State
	if h.CutOff > 0 {
		state += ", cut off"
	}
	if h.Drained {
		state += ", drained"
	}
	return state
}

// Behind returns how many changes of the inventory a head has not applied yet, compared with the
// newest head. The result is "?" if the head reports no index.
func Behind(h api.Head, all []api.Head) any {
	if h.AppliedIndex == 0 {
		return "?"
	}
	return MaxAppliedIndex(all) - h.AppliedIndex
}

// HeadRole returns the role of a head and marks witnesses, which also vote.
func HeadRole(h api.Head) string {
	if h.Witness {
		return h.Role + ", witness"
	}
	return h.Role
}

// HeadList returns the table of luna head list.
func HeadList(all []api.Head) *Table {
	t := &Table{Header: []string{"Name", "Address", "State", "Role", "Leader", "Behind", "Networks"}, plainNames: map[string]string{"Networks": "DHCP for"}}
	for _, h := range all {
		t.Add(h.Name, h.Address, released(HeadState(h)), HeadRole(h), h.Leader, Behind(h, all), strings.Join(h.Networks, ","))
	}
	return t
}

// HeadTable returns the rows of luna head show.
func HeadTable(h api.Head) *Table {
	at := func(t time.Time) any {
		if t.IsZero() {
			return nil
		}
		return LocalTime(t)
	}
	addresses := lists.Map(h.Addresses, netip.Prefix.String)
	cutOff := "no"
	if h.CutOff > 0 {
		cutOff = fmt.Sprintf("for %.0f s", h.CutOff)
	}
	t := objectTable()
	t.Add("name", h.Name)
	t.Add("address", h.Address)
	t.Add("addresses", strings.Join(addresses, ","))
	t.Add("applied_index", h.AppliedIndex)
	t.Add(released("cut_off"), cutOff)
	t.Add("drained", h.Drained)
	t.Add("joined", at(h.Joined))
	t.Add("leader", h.Leader)
	t.Add("networks", strings.Join(h.Networks, ","))
	t.Add("role", h.Role)
	t.Add("since", at(h.Since))
	t.Add("state", h.State)
	t.Add("version", h.Version)
	t.Add("warnings", strings.Join(h.Warnings, "\n"))
	t.Add("weight", h.Weight)
	t.Add("witness", h.Witness)
	return t
}
