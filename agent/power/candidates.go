package power

import (
	"slices"

	"github.com/clustervision/luna/bmc"
	"github.com/clustervision/luna/inventory"
)

// rotationsAhead is the number of rotations after a backup that a setup can find again.
const rotationsAhead = 4

// candidates returns the logins that the BMC of a node can have, the most probable login first. The node must have a bmcsetup.
//
// The BMC has the recorded login until a setup or a boot changes the login. The record is wrong after an interrupted
// setup, a lost report, a new mainboard, or an exchange of addresses.
func candidates(inv *inventory.Inventory, n *inventory.Node) []bmc.Login {
	changes := inv.BMCChanges(n)
	wanted, _ := inv.SetupLogin(n)
	first, known := inv.RecordedLogin(n)
	factory := inv.FactoryLogin(n)
	if factory == changes.Factory {
		if factory.Password = changes.FactoryPassword; factory.Password == "" {
			factory = inventory.BMCLogin{}
		}
	}
	if !known && inv.BMCOwner(n).BMCPassword != "" && factory.User != "" {
		first = factory
	}
	if factory.User == "" {
		factory = inventory.BMCLogin{}
	}
	second := changes.Next
	if changes.NextFirst {
		first, second = second, first
	}
	if inv.HasInheritedLogin(n) { // the address can have a new BMC, and no BMC has the login of the new node yet
		return distinct(first, second, factory, wanted)
	}
	return distinct(first, second, wanted, inv.LoginAtAddress(n), factory)
}

// guesses returns further logins for a setup. A BMC has such a login after a restore of an older backup, or after a reset
// to its factory settings.
func guesses(inv *inventory.Inventory, n *inventory.Node) []bmc.Login {
	changes, factory := inv.BMCChanges(n), inv.FactoryLogin(n)
	if _, known := inv.RecordedLogin(n); !known && factory.User == "" {
		return nil
	}
	rotated := func(number int) inventory.BMCLogin {
		login, _ := inv.RotatedLogin(n, number)
		return login
	}
	lost := lostNumbers(inv, changes.Rotation)
	all := []inventory.BMCLogin{rotated(lost[0]), changes.Abandoned, factory}
	switch {
	case changes.FactoryPassword != "": // after a restore, this password would have worked
		all = slices.Insert(all, 0, factory, inventory.BMCLogin{User: factory.User, Password: changes.FactoryPassword})
	case factory.User == rotated(0).User: // the user has only one safe attempt left
		all = slices.Insert(all, 0, factory)
	}
	all = append(all, inventory.BMCLogin{User: factory.User, Password: inv.ForcedPassword(n, inv.PasswordNumbers().Former)})
	for _, number := range lost[1:] {
		all = append(all, rotated(number))
	}
	all = append(all, rotated(max(0, changes.Rotation-1))) // from a node that has booted during a rotation
	likely := candidates(inv, n)
	return slices.DeleteFunc(distinct(all...), func(l bmc.Login) bool { return l.User == "" || slices.Contains(likely, l) })
}

// lostNumbers returns the numbers of the passwords that a BMC may have got after the last number in a backup, the most probable first.
// The BMC can also have a password from before an earlier restore.
func lostNumbers(inv *inventory.Inventory, last int) (numbers []int) {
	for _, first := range slices.Compact([]int{max(last+1, inv.PasswordNumbers().Former), last + 1}) {
		for ahead := range rotationsAhead {
			numbers = append(numbers, first+ahead)
		}
	}
	return numbers
}

// distinct returns the logins without empty logins and repetitions.
func distinct(logins ...inventory.BMCLogin) (all []bmc.Login) {
	for _, l := range logins {
		if l != (inventory.BMCLogin{}) && !slices.Contains(all, bmc.Login(l)) {
			all = append(all, bmc.Login(l))
		}
	}
	return all
}
