package discovery

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/clustervision/luna/inventory"
)

// Place is a port that shows a MAC address.
type Place struct {
	Switch string
	*Port
	// Uplink is the reason why the port leads to another switch. Uplink is empty for a port that can have a machine.
	Uplink string
}

// Locate returns the ports that show each MAC address. Every switch between two machines shows the addresses of both machines,
// so most ports of an address are uplinks. A port is an uplink if
//
//  1. the LLDP neighbour of the port is another switch of the tables,
//  2. the port shows an address of another switch of the tables,
//  3. the port shows machines of two ports of another switch. These ports have at most as many addresses as the uplink, or
//  4. the port shows more addresses than one machine has.
//
// The ports that can have the machine come first, and then the uplinks with the fewest addresses. Several ports can have the
// machine if a bond leads to two switches, if the tables have too few machines for the third rule, or if a switch is faulty.
//
// The keys of tables are the names of the switches. A switch that does not answer has an empty Table.
func Locate(tables map[string]Table) map[inventory.MAC][]Place {
	switches := slices.Sorted(maps.Keys(tables))
	names, owners := map[string]string{}, map[inventory.MAC]string{}
	for _, name := range switches {
		names[strings.ToLower(tables[name].SysName)] = name
		for _, mac := range tables[name].Own {
			owners[mac] = name
		}
	}
	all, ports := map[inventory.MAC][]Place{}, []Place{}
	for _, name := range switches {
		names[strings.ToLower(name)] = name
		for i := range tables[name].Ports {
			p := Place{Switch: name, Port: &tables[name].Ports[i]}
			ports = append(ports, p)
			for _, mac := range p.MACs {
				all[mac] = append(all[mac], p)
			}
		}
	}
	delete(names, "")
	uplinks := make(map[*Port]string, len(ports))
	for _, p := range ports {
		uplinks[p.Port] = p.uplink(names, owners, all)
	}
	for _, places := range all {
		for i, p := range places {
			places[i].Uplink = uplinks[p.Port]
		}
		slices.SortStableFunc(places, func(a, b Place) int {
			return cmp.Or(cmp.Compare(min(len(a.Uplink), 1), min(len(b.Uplink), 1)), cmp.Compare(a.Count, b.Count))
		})
	}
	return all
}

// WithoutUplinks returns the ports that can have the machine, from a result of Locate.
func WithoutUplinks(places []Place) []Place {
	if i := slices.IndexFunc(places, func(p Place) bool { return p.Uplink != "" }); i >= 0 {
		return places[:i]
	}
	return places
}

// uplink returns the reason why the port is an uplink, or "".
func (p Place) uplink(names map[string]string, owners map[inventory.MAC]string, all map[inventory.MAC][]Place) string {
	if to := names[strings.ToLower(p.Neighbor)]; to != "" && to != p.Switch {
		return "the LLDP neighbour is switch '" + to + "'"
	}
	for _, mac := range p.MACs {
		if to := owners[mac]; to != "" && to != p.Switch {
			return "the port shows the address " + string(mac) + " of switch '" + to + "'"
		}
	}
	first := map[string]*Port{} // the first port of each other switch with an address of p
	for _, mac := range p.MACs {
		for _, other := range all[mac] {
			switch at := first[other.Switch]; {
			case other.Switch == p.Switch || other.Count > p.Count:
			case at == nil:
				first[other.Switch] = other.Port
			case at != other.Port:
				return "the port shows machines of two ports of switch '" + other.Switch + "'"
			}
		}
	}
	return p.Crowded()
}

// maxPerMachine is the number of addresses that the port of a booting machine can show: those of the machine and of its BMC,
// before and after a replacement of the mainboard.
const maxPerMachine = 4

// Crowded describes a port with more addresses than one machine has. For other ports, the result is "".
func (p *Port) Crowded() string {
	if p.Count <= maxPerMachine {
		return ""
	}
	return fmt.Sprintf("the port shows %d addresses, like an uplink", p.Count)
}

// Find returns the port with the name or the number. The error says that the switch has no such port, or several. Without
// a port and an error, the table does not show the answer.
func (t Table) Find(name string) (*Port, error) {
	var found []*Port
	var example string
	for _, ports := range [][]Port{t.Ports, t.Empty} {
		for i := range ports {
			p := &ports[i]
			if p.Is(name) {
				found = append(found, p)
			}
			if p.Number > 0 && example == "" {
				example = p.Name
			}
		}
	}
	if slices.ContainsFunc(found, func(p *Port) bool { return p.Number > 0 }) {
		found = slices.DeleteFunc(found, func(p *Port) bool { return p.Number == 0 })
	}
	switch {
	case len(found) > 1 && found[0].Number > 0:
		return nil, fmt.Errorf("the switch has several such ports: %s (number %d) and %s (number %d)", found[0].Name, found[0].Number, found[1].Name, found[1].Number)
	case len(found) > 0:
		return found[0], nil
	case example == "":
		return nil, nil
	}
	return nil, fmt.Errorf("the switch shows no such port: its ports have names such as %s", example)
}

// Is reports whether the port has the name or the number.
func (p *Port) Is(name string) bool {
	if _, err := strconv.Atoi(p.Name); err == nil {
		return p.Name == name // the number of the bridge port can be the name of a different port
	}
	return strings.EqualFold(p.Name, name) || p.Number > 0 && strconv.Itoa(p.Number) == name
}
