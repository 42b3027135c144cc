package hardware

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// GroupBIOS is the result of the comparison of the BIOS settings in a group.
type GroupBIOS struct {
	Group       string               `json:"group"`
	Reported    int                  `json:"reported"` // nodes of the whole group
	Differences []HardwareDifference `json:"differences"`
	Individual  []string             `json:"individual"`           // names of the settings that differ on every node
	Unreported  string               `json:"unreported,omitempty"` // hostlist
}

// CompareBIOS compares the selected nodes with all nodes. A setting counts only for the nodes that have the setting, because
// names can contain the address of a card.
func CompareBIOS(byNode map[string]map[string]string, selected map[string]bool) GroupBIOS {
	names := map[string]bool{}
	for _, settings := range byNode {
		for name := range settings {
			names[name] = true
		}
	}
	result := GroupBIOS{Reported: len(byNode), Differences: []HardwareDifference{}, Individual: []string{}}
	nodes := slices.Sorted(maps.Keys(byNode))
	var machines []machine
	for _, name := range slices.Sorted(maps.Keys(names)) {
		machines = machines[:0]
		values := map[string]bool{}
		for _, node := range nodes {
			if value, ok := byNode[node][name]; ok {
				values[value] = true
				machines = append(machines, machine{name: node, facts: []Fact{{Name: name, Value: cmp.Or(value, `""`)}}})
			}
		}
		if len(machines) > 2 && len(values) == len(machines) { // with two nodes, the rule would hide every difference
			result.Individual = append(result.Individual, name)
			continue
		}
		result.Differences = append(result.Differences, differences(machines, 0, mostFrequent(machines, 0), selected)...)
	}
	slices.SortStableFunc(result.Differences, func(a, b HardwareDifference) int { return strings.Compare(a.Nodes, b.Nodes) })
	return result
}
