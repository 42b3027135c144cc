package installer

import (
	"fmt"
	"slices"

	"github.com/clustervision/luna/installer/internal/network"
	"github.com/clustervision/luna/internal/install/plan"
)

// This file has the rules for a node with several boot cards. The first of Boot.MACs identifies the machine.

// lacksFirstCard reports whether the machine has booted from a further card of the node, and does not show the first one.
func (in *installation) lacksFirstCard() bool {
	if in.cfg.Boot.MACs == nil || in.cfg.Environment == Simulation {
		return false
	}
	first := in.cfg.Boot.MACs[0].String()
	return !slices.ContainsFunc(in.host.Cards(), func(c network.Card) bool { return c.MAC == first })
}

// checkMachine stops a machine without the first card before anything can write to its disks. The orders and the records of the
// heads apply to the machine with this card, and an address in other_macs can be wrong.
func (in *installation) checkMachine() error {
	scripts := in.plan.Scripts()
	mayErase := in.plan.Disks != nil || scripts.Pre != "" || scripts.Part != ""
	if !mayErase || !in.lacksFirstCard() {
		return nil
	}
	booted := in.host.Cards()[0].MAC
	return fmt.Errorf("%s%s of other_macs, but not the mac %s of the node, so its disks stay unchanged: luna why %s",
		plan.OtherCard, booted, in.cfg.Boot.MACs[0], in.plan.Node)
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
