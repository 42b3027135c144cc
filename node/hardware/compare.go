package hardware

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/plan"
)

// GroupHardware is the result of the comparison of the nodes in a group.
type GroupHardware struct {
	Group       string               `json:"group"`
	Reported    int                  `json:"reported" doc:"number of nodes of the whole group that have reported their hardware"`
	Usual       []Fact               `json:"usual" doc:"most frequent value of each fact in the whole group; a fact is missing if several values are equally frequent"`
	Differences []HardwareDifference `json:"differences"`
	Unreported  string               `json:"unreported,omitempty" doc:"hostlist of the nodes without a report"`
}

// HardwareDifference is a value that is not the usual one.
type HardwareDifference struct {
	Nodes string `json:"nodes" doc:"hostlist"`
	Fact  string `json:"fact"`
	Value string `json:"value"`
	Usual string `json:"usual,omitempty" doc:"empty if several values are equally frequent"`
	// Places helps the person who opens the machine.
	Places []string `json:"places,omitempty" doc:"slots and PCI addresses at which the nodes lack the usual part"`
}

// machine is a node with a report.
type machine struct {
	name     string
	hardware plan.Hardware
	facts    []Fact
}

// Compare compares nodes with their whole groups. The result is sorted by group.
func Compare(inv *inventory.Inventory, nodes []*inventory.Node) []GroupHardware {
	selected := map[string]bool{}
	groups := map[inventory.ID]bool{}
	for _, n := range nodes {
		selected[n.Name] = true
		groups[n.Group] = true
	}
	all := []GroupHardware{}
	for g := range inv.Groups() {
		if !groups[g.ID] {
			continue
		}
		var machines []machine
		var unreported []string
		for n := range inv.NodesOf(g.ID) {
			if r, ok := state.Hardware(inv, n); ok {
				machines = append(machines, machine{name: n.Name, hardware: r.Hardware})
			} else if selected[n.Name] {
				unreported = append(unreported, n.Name)
			}
		}
		result := compare(machines, selected)
		result.Group = g.Name
		result.Unreported = hostlist.Compress(unreported)
		all = append(all, result)
	}
	slices.SortFunc(all, func(a, b GroupHardware) int { return strings.Compare(a.Group, b.Group) })
	return all
}

func compare(machines []machine, selected map[string]bool) GroupHardware {
	result := GroupHardware{Reported: len(machines), Usual: []Fact{}, Differences: []HardwareDifference{}}
	if len(machines) == 0 {
		return result
	}
	// Sizes of memory that count as equal become the same size.
	slices.SortStableFunc(machines, func(a, b machine) int { return cmp.Compare(b.hardware.MemoryMiB, a.hardware.MemoryMiB) })
	for i := range machines {
		m := &machines[i]
		if i > 0 && sameMemory(machines[i-1].hardware.MemoryMiB, m.hardware.MemoryMiB) {
			m.hardware.MemoryMiB = machines[i-1].hardware.MemoryMiB
		}
		m.facts = Facts(m.hardware)
	}
	for i := range machines[0].facts {
		usual := mostFrequent(machines, i)
		if usual.Value != "" {
			result.Usual = append(result.Usual, usual)
		}
		result.Differences = append(result.Differences, differences(machines, i, usual, selected)...)
	}
	slices.SortStableFunc(result.Differences, func(a, b HardwareDifference) int { return strings.Compare(a.Nodes, b.Nodes) })
	return result
}

// mostFrequent returns the most frequent value of a fact, or zero if several values are equally frequent.
func mostFrequent(machines []machine, fact int) (usual Fact) {
	counts := map[string]int{}
	most := 0
	for _, m := range machines {
		f := m.facts[fact]
		counts[f.Value]++
		if count := counts[f.Value]; count > most {
			usual = f
			most = count
		} else if count == most {
			usual = Fact{}
		}
	}
	return usual
}

// differences returns the other values of a fact. Nodes with the same value and the same places share an entry.
func differences(machines []machine, fact int, usual Fact, selected map[string]bool) (all []HardwareDifference) {
	found := map[string]HardwareDifference{}
	names := map[string][]string{}
	for _, m := range machines {
		if f := m.facts[fact]; selected[m.name] && f.Value != usual.Value {
			d := HardwareDifference{Fact: f.Name, Value: f.Value, Usual: usual.Value, Places: lacking(usual.parts, f.parts)}
			key := d.Value + "\n" + strings.Join(d.Places, "\n")
			found[key] = d
			names[key] = append(names[key], m.name)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(found)) {
		d := found[key]
		d.Nodes = hostlist.Compress(names[key])
		all = append(all, d)
	}
	return all
}

// lacking returns the places of usual parts at which a machine has no such part.
func lacking(usual, has []plan.HardwarePart) (places []string) {
	for _, u := range usual {
		var same plan.HardwarePart
		if i := slices.IndexFunc(has, func(p plan.HardwarePart) bool { return p.Name == u.Name && p.Size == u.Size }); i >= 0 {
			same = has[i]
		}
		if same.Count >= u.Count { // without a card, the firmware can give other addresses to the remaining cards
			continue
		}
		for _, place := range u.Places {
			if !slices.Contains(same.Places, place) {
				places = append(places, place)
			}
		}
	}
	return places
}
