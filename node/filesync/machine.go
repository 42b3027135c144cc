package filesync

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/clustervision/luna/inventory"
)

// ErrOtherMachine means that a login has not reached the machine of the node. After a change of the MAC address, the earlier machine
// may still run with the address and the host keys of the node.
var ErrOtherMachine = errors.New("another machine runs at the address of the node")

// macsOf returns NodeSetup.MACs.
func macsOf(inv *inventory.Inventory, n *inventory.Node) []string {
	switch {
	case n.MAC != "":
		return inventory.MACTexts(n.MACs())
	case inv.StoredStatus(n.ID).Machine != 0:
		return []string{}
	}
	return nil
}

// checkMachine returns ErrOtherMachine if the system shows its network cards, and none of them belongs to the node.
func (s *shell) checkMachine(macs []string) error {
	if macs == nil {
		return nil
	}
	if len(macs) == 0 {
		return fmt.Errorf("%w, whose MAC address was removed: switch the machine off, or give the node its MAC address again", ErrOtherMachine)
	}
	output, err := s.call("hardware_addresses")
	if err != nil {
		return err
	}
	found := strings.Fields(string(output))
	if len(found) == 0 || slices.ContainsFunc(macs, func(mac string) bool { return slices.Contains(found, mac) }) {
		return nil
	}
	return fmt.Errorf("%w, because it has no card with the MAC address of the node: switch that machine off, or correct the MAC address", ErrOtherMachine)
}
