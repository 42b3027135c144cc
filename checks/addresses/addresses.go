// Package addresses describes the old addresses that machines may still have, and what each machine needs in order to follow.
package addresses

import (
	"fmt"
	"slices"
	"strings"

	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/checks/erasure"
	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/internal/plural"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
)

// names stands for the names of the machines in a remedy.
const names = "NAME"

// Remedy returns what ends the reservation of an address.
func Remedy(inv *inventory.Inventory, restarts erasure.Restarts, u *inventory.UsedAddress) string {
	return strings.ReplaceAll(remedy(inv, restarts, u), names, u.Name)
}

func remedy(inv *inventory.Inventory, restarts erasure.Restarts, u *inventory.UsedAddress) string {
	n, exists := inv.NodeByID(u.Holder)
	if !exists || !u.IsOf(n) {
		return "when the machine is gone or has another address, run `luna address release NAME`"
	}
	_, hasEntry := inv.PermanentNetboot(n)
	switch {
	case u.IsBMC() && inv.BMCAddresses(n) == (inventory.Addresses{}):
		return "when the BMC is gone or has another address, run `luna address release NAME`"
	case u.IsBMC() && n.BMCMAC != nil:
		return "a BMC follows when it asks by DHCP again"
	case u.IsBMC() && (!boot.BMCAddress(inv, n).IsValid() || n.LocalBoot):
		return "set the new address in the BMC by hand, and run `lpower NAME status`"
	case n.LocalBoot:
		return withoutLocalBoot(restarts, *n)
	case hasEntry && (u.Stored || u.IsBMC()):
		return "the node boots a netboot entry, which reports no addresses: when the machine has its new address, run `luna address release NAME`"
	case hasEntry && !isEntangled(inv, n, u): // a redeployment skips the node
		return erasure.After("restart the node, for example with `lpower NAME cycle`", restarts.Of(n))
	case inv.IsInstalled(n):
		return "run `luna node adopt NAME`, which keeps the installation, and restart the node"
	}
	advice := "restart the node, for example with `luna node redeploy NAME`"
	if !u.IsBMC() && isEntangled(inv, n, u) {
		advice = "switch off NAME, and wait a minute before the next start"
	}
	return erasure.After(advice, restarts.Of(n))
}

// withoutLocalBoot returns the remedy for a node whose system Luna does not configure.
func withoutLocalBoot(restarts erasure.Restarts, n inventory.Node) string {
	const advice = "change the network settings on the node, or install it again without localboot"
	n.LocalBoot = false
	if restarts.Of(&n) == "" {
		return advice
	}
	return erasure.After(advice, erasure.MayErase)
}

// Announce returns the warnings of a command: about new reservations, and about machines that have the address of another machine.
func Announce(_ inventory.Command, before, after *inventory.Inventory) ([]string, error) {
	var added []*inventory.UsedAddress
	if before.ReservedRevision() != after.ReservedRevision() {
		for u := range after.ReservedAddresses() {
			if old, ok := before.Used(u.Addr); !ok || !old.Reserved || isDeleted(after, u) && !isDeleted(before, old) {
				added = append(added, u)
			}
		}
	}
	changed := inventory.ChangedNodes(before, after)
	replaced := withNewMAC(before, changed)
	return slices.Concat(describe(after, added), replacedMachines(after, replaced), leftBMCs(after, replaced), removedCards(before, after, changed)), nil
}

func isDeleted(inv *inventory.Inventory, u *inventory.UsedAddress) bool {
	_, exists := inv.NodeByID(u.Holder)
	return !exists
}

// Status returns a message for each kind of reservation.
func Status(inv *inventory.Inventory) []string {
	isInMaintenance := func(u *inventory.UsedAddress) bool {
		n, exists := inv.NodeByID(u.Holder)
		return exists && n.InMaintenance()
	}
	return describe(inv, slices.DeleteFunc(slices.Collect(inv.ReservedAddresses()), isInMaintenance))
}

// kind has the properties of reservations that share a message.
type kind struct {
	isHead, isBMC, isDeleted bool
	remedy                   string
}

func describe(inv *inventory.Inventory, all []*inventory.UsedAddress) (messages []string) {
	var order []kind
	restarts := erasure.RestartsIn(inv)
	byKind := map[kind][]*inventory.UsedAddress{}
	for _, u := range all {
		k := kind{u.Interface == "", u.IsBMC(), isDeleted(inv, u), remedy(inv, restarts, u)}
		if byKind[k] == nil {
			order = append(order, k)
		}
		byKind[k] = append(byKind[k], u)
	}
	for _, k := range order {
		messages = append(messages, k.describe(inv, byKind[k]))
	}
	return messages
}

// shownAddresses limits the addresses in a message.
const shownAddresses = 4

func (k kind) describe(inv *inventory.Inventory, all []*inventory.UsedAddress) string {
	addresses := lists.Map(all, func(u *inventory.UsedAddress) string { return u.Addr.String() })
	selection := hostlist.Compress(inventory.HoldersOf(all))
	reserved := strings.Join(addresses, ", ") + " stay reserved"
	if len(addresses) == 1 {
		reserved = addresses[0] + " stays reserved"
	} else if len(addresses) > shownAddresses {
		reserved = fmt.Sprintf("%d addresses stay reserved (`luna address list`)", len(addresses))
	}
	return fmt.Sprintf("%s, because %s may still use %s: %s", reserved, inv.UserOf(all...), plural.Form(len(addresses), "it", "them"), strings.ReplaceAll(k.remedy, names, selection))
}

// List names addresses with their machines.
func List(inv *inventory.Inventory, all []*inventory.UsedAddress) string {
	return list(all, func(u *inventory.UsedAddress) string { return inv.UserOf(u) })
}

func list(all []*inventory.UsedAddress, userOf func(*inventory.UsedAddress) string) string {
	var texts []string
	for _, u := range all[:min(len(all), shownAddresses)] {
		texts = append(texts, fmt.Sprintf("%s of %s", u.Addr, userOf(u)))
	}
	if more := len(all) - len(texts); more > 0 {
		texts = append(texts, fmt.Sprintf("and %d more", more))
	}
	return strings.Join(texts, ", ")
}
