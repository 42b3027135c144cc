package boot

import (
	"errors"
	"fmt"
	"slices"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/history"
	"github.com/clustervision/luna/plan"
)

// Kexec has the values of the boot script for a node that starts its kernel without firmware.
type Kexec struct {
	Version     string
	Args        string // kernel command line
	SmallInitrd bool   // the node can start with the small initrd
	Token       []byte // archive with the boot token, which comes before the initrd
}

// Refusal returns the reason why the node cannot boot its osimage, or nil.
func Refusal(s Site, n *inventory.Node) error {
	_, err := s.kernel(n, masked)
	return err
}

// runsOwnMachine reports whether the system at the address of a node can be expected on the present machine. Clients give
// the token to any system that admits them.
func runsOwnMachine(inv *inventory.Inventory, n *inventory.Node) bool {
	if now, exists := inv.NodeByID(n.ID); !exists || now.MAC != n.MAC {
		return false
	}
	s := inv.StoredStatus(n.ID)
	hadMachine := s.Disks.MAC != "" || n.Reinstall.MAC != ""
	if n.MAC == "" && hadMachine { // neither the token nor the plan could name a card
		return false
	}
	hasStarted := func(b inventory.Boot) bool {
		return history.Reached(b, plan.StageSuccess) || history.IsLocal(b)
	}
	return s.Machine == 0 || slices.ContainsFunc(s.Boots, hasStarted)
}

// KexecOf returns what the boot script would give to the node. The error says why the node must use its firmware.
func KexecOf(s Site, n *inventory.Node) (Kexec, error) {
	if s.Inventory.BootsLocally(n) {
		return Kexec{}, fmt.Errorf("the node %s", inventory.MessageLocalBoot)
	}
	if !runsOwnMachine(s.Inventory, n) {
		return Kexec{}, errors.New("the node has not booted with its present MAC address, so another machine may run at its address")
	}
	data, err := s.kernel(n, masked)
	if err != nil {
		return Kexec{}, err
	}
	small := data.SmallInitrd && n.OtherMACs == nil // clients select the driver of one card, which may have no link
	return Kexec{data.Version, data.Args, small, tokenArchive(newToken(s.Inventory, n, n.MAC))}, nil
}
