package installer

import (
	"context"
	"fmt"
	"slices"

	"github.com/clustervision/luna/installer/network"
	"github.com/clustervision/luna/installer/wait"
	"github.com/clustervision/luna/internal/released"
	"github.com/clustervision/luna/plan"
)

// This file compares the cards of the machine with those of the node.

// lacksNodeCard reports whether the node has a MAC address that neither the firmware nor the kernel has seen in this machine.
func (in *installation) lacksNodeCard() bool {
	card := in.plan.MAC
	hasBootedFromIt := card == in.cfg.Boot.BootMAC.String()
	return card != "" && !hasBootedFromIt && !in.host.HasCard(card)
}

// checkMachine stops a machine without the card of the node before anything can write to its disks. The requests and the records of the
// heads apply to the machine with this card. An address in other_macs can be wrong, and a kexec can bring a token to another machine.
func (in *installation) checkMachine(ctx context.Context) error {
	scripts := in.plan.Scripts()
	mayErase := in.plan.Disks != nil || scripts.Pre != "" || scripts.Part != ""
	if !mayErase {
		return nil
	}
	patience := 6 * in.cfg.Backoff // for a slow driver or a USB card, because the refusal is final
	found, err := wait.For(ctx, patience, in.cfg.Backoff/10, func() (bool, error) { return !in.lacksNodeCard(), nil })
	if found || err != nil {
		return err
	}
	lack := "the machine has no card with"
	if cards := in.host.Cards(); cards != nil {
		lack = released.OtherCard + cards[0].MAC + " of other_macs, but not"
	}
	return fmt.Errorf("%s the mac %s of the node, so its disks stay unchanged: luna why %s", lack, in.plan.MAC, in.plan.Node)
}

// systemNetwork returns the plan for the installed system, and the card that is BOOTIF there. This is the boot interface, unless the
// plan has that card under its own name, as the second member of a bond.
func (in *installation) systemNetwork() (plan.Plan, network.Interface) {
	p, cards := in.plan, in.host.Cards()
	if cards == nil {
		return p, in.host.Interface()
	}
	isUnnamed := func(c network.Card) bool { return !hasInterface(p, c.Name) }
	card := cards[max(0, slices.IndexFunc(cards, isUnnamed))]
	p.Interfaces = slices.Clone(p.Interfaces)
	for i := range p.Interfaces {
		if p.Interfaces[i].MAC != "" {
			p.Interfaces[i].MAC = card.MAC
		}
	}
	return p, network.Interface{Name: card.Name}
}

// hasInterface reports whether the plan names an interface, also as a member.
func hasInterface(p plan.Plan, name string) bool {
	return slices.ContainsFunc(p.Interfaces, func(i plan.Interface) bool { return i.Name == name || slices.Contains(i.Members, name) })
}
