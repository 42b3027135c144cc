package discovery

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clustervision/luna/internal/plural"
)

// interfaces has the columns of the interfaces of a switch, by index. Each column can be incomplete.
type interfaces struct {
	names  map[int]string
	types  map[int]int
	states map[int]int
}

// isDown reports whether the switch says that the interface cannot receive packets (ifOperStatus, RFC 2863).
func (f interfaces) isDown(index int) bool {
	const down, notPresent, lowerLayerDown = 2, 6, 7
	return slices.Contains([]int{down, notPresent, lowerLayerDown}, f.states[index])
}

// canBePort reports whether the interface exists, and can be a port (IANAifType).
func (f interfaces) canBePort(index int) bool {
	const loopback, tunnel, l2vlan, l3ipvlan = 24, 131, 135, 136
	return f.names[index] != "" && !slices.Contains([]int{loopback, tunnel, l2vlan, l3ipvlan}, f.types[index])
}

// tpLinkOffset is the difference between the index of an interface and the number of its port in switches of TP-Link.
const tpLinkOffset = 49152

// layout returns the index of the interface of each port, also of ports without addresses. DESIGN.md explains the rules. A doubt
// is the reason why no port of the result can be trusted.
func (b bridge) layout(f interfaces, description string) (ports map[int]int, doubt string) {
	claimed := b.claims()
	direct := map[int]int{} // the numbers in the table are indexes of interfaces
	for index := range f.names {
		if f.canBePort(index) {
			direct[index] = index
		}
	}
	var all, known, differ, down, directKnown, directDown int
	for port := range b.macs {
		all++
		if index, ok := claimed[port]; ok {
			known++
			differ += count(index != port)
			down += count(f.isDown(index))
		}
		directKnown += count(f.canBePort(port))
		directDown += count(f.isDown(port))
	}
	possible := directKnown == all && 2*directDown < all
	switch {
	case strings.Contains(description, "SONiC") || countsFromZero(claimed):
		if directDown <= down || down > 0 || known < all {
			return direct, ""
		}
	case possible && known < all && 2*differ < all:
		return direct, ""
	case possible && down > 0 && directDown == 0:
		return nil, fmt.Sprintf("the tables of the switch contradict each other: they show addresses on %s down", plural.Count(down, "port that is", "ports that are"))
	case len(claimed) == 0 && all == 0:
		return direct, ""
	}
	return claimed, ""
}

// claims returns the interfaces of the ports as the switch claims them, with the port numbers of the bridge table.
func (b bridge) claims() map[int]int {
	if _, usual := b.interfaces[1]; usual || b.interfaces[tpLinkOffset+1] != tpLinkOffset+1 {
		return b.interfaces
	}
	ports := maps.Clone(b.interfaces)
	for port, index := range b.interfaces {
		if port > tpLinkOffset && b.macs[port] == nil {
			delete(ports, port)
			ports[port-tpLinkOffset] = index
		}
	}
	return ports
}

// countsFromZero reports whether the ports are the interfaces, counted from 0 as in SONiC. The standard has no port 0.
func countsFromZero(ports map[int]int) bool {
	for port, index := range ports {
		if index != port+1 {
			return false
		}
	}
	return ports[0] == 1
}

func count(is bool) int {
	if is {
		return 1
	}
	return 0
}
