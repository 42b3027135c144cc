package status

import (
	"bufio"
	"cmp"
	"context"
	"encoding/binary"
	"net"
	"os"
	"slices"
	"strings"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
)

// Machines returns the unknown machines that have sent DHCP requests to any head, in the order of their first requests.
func (r *Reporter) Machines(ctx context.Context) []api.Machine {
	inv := r.mesh.View()
	byMAC := map[inventory.MAC]api.Machine{}
	for _, s := range r.mesh.AskAll(ctx) {
		for _, m := range s.Machines {
			if _, isNode := inv.NodeByMAC(m.MAC); isNode {
				continue
			}
			if known, ok := byMAC[m.MAC]; ok { // the network had a different DHCP holder before
				if known.Last.After(m.Last) {
					known, m = m, known
				}
				m.Firmware = cmp.Or(m.Firmware, known.Firmware)
				if known.First.Before(m.First) {
					m.First = known.First
				}
			}
			byMAC[m.MAC] = m
		}
	}
	vendors, neighbours := vendorsOf(byMAC), newNeighbours(inv)
	all := []api.Machine{}
	for _, m := range byMAC {
		m.Vendor, m.Similar = vendors[prefixOf(m.MAC)], neighbours.of(m.MAC)
		all = append(all, m)
	}
	slices.SortFunc(all, func(a, b api.Machine) int { return cmp.Or(a.First.Compare(b.First), cmp.Compare(a.MAC, b.MAC)) })
	return all
}

// vendorFiles are the lists of the IEEE with the owners of MAC addresses: in the packages ieee-data (Debian, Ubuntu) and
// hwdata (RHEL, SUSE).
var vendorFiles = []string{"/usr/share/ieee-data/oui.txt", "/usr/share/hwdata/oui.txt"}

// vendorsOf returns the manufacturers of network cards, by the prefix of their addresses. Without a list of the IEEE, the
// result is empty.
func vendorsOf(machines map[inventory.MAC]api.Machine) map[string]string {
	vendors := map[string]string{}
	if len(machines) == 0 {
		return vendors
	}
	for m := range machines {
		vendors[prefixOf(m)] = ""
	}
	for _, path := range vendorFiles {
		f, err := os.Open(path)
		if err != nil {
			continue
		}
		defer f.Close()
		for lines := bufio.NewScanner(f); lines.Scan(); { // such as "525400     (base 16)		Vendor"
			prefix, vendor, ok := strings.Cut(lines.Text(), "(base 16)")
			if _, wanted := vendors[strings.TrimSpace(prefix)]; ok && wanted {
				vendors[strings.TrimSpace(prefix)] = strings.TrimSpace(vendor)
			}
		}
		break
	}
	return vendors
}

// prefixOf returns the first three octets of an address in the notation of the IEEE, such as "525400".
func prefixOf(m inventory.MAC) string {
	return strings.ToUpper(strings.ReplaceAll(string(m[:min(len(m), 8)]), ":", ""))
}

// neighbours finds nodes with similar MAC addresses. The ports of a machine usually have consecutive addresses, so the
// unknown machine is often a port of a known node, or the BMC.
type neighbours struct{ inv *inventory.Inventory }

// neighbourDistance is the largest difference between similar addresses.
const neighbourDistance = 8

func newNeighbours(inv *inventory.Inventory) *neighbours {
	return &neighbours{inv}
}

// of returns the names of the nodes with similar addresses.
func (s *neighbours) of(m inventory.MAC) []string {
	names, number := []string{}, numberOf(m)
	for near := max(number, neighbourDistance) - neighbourDistance; near <= number+neighbourDistance; near++ {
		mac := net.HardwareAddr(binary.BigEndian.AppendUint64(nil, near)[2:])
		if n, ok := s.inv.NodeByMAC(inventory.MAC(mac.String())); ok {
			names = append(names, n.Name)
		}
	}
	return names
}

// numberOf returns the address as a number, or 0 for an invalid address.
func numberOf(m inventory.MAC) uint64 {
	hw, err := net.ParseMAC(string(m))
	if err != nil || len(hw) != 6 {
		return 0
	}
	return binary.BigEndian.Uint64(append([]byte{0, 0}, hw...))
}
