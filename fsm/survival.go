package fsm

import (
	"reflect"

	"github.com/clustervision/luna/inventory"
)

// This file is the only place that says which records of a node survive an event. Heads replay old commands with these tables, so
// an existing line can change only under a condition on the format. TestEverythingIsClassified demands a line for each new field
// and table.

// event is a set of things that happen to a node.
type event uint8

const (
	newMachine  event = 1 << iota // the node gets another MAC address, or loses it
	deletion                      // the node is deleted. What survives is there for an undo
	restoration                   // a backup is restored, so the records may be older than the machine
	newReport                     // a report arrives, and cannot set the field

	everything = newMachine | deletion | restoration
)

// statusFields has the events that each field of inventory.Status survives.
var statusFields = map[string]event{
	"Node": everything,
	// Without its number, an undone deletion would give the node the tokens of its first machine, which a backup may accept.
	"Machine": everything | newReport,
	// Disks names its machine, which may return. Installed describes the same disks.
	"Disks":     everything,
	"Installed": everything,
	// A lower count would revive expired tokens. After a deletion, the undo sets a higher one.
	"FinishedBoots": newMachine | restoration,

	// Pings and the power belong to the addresses of the node.
	"Up":      newMachine | restoration,
	"Off":     newMachine | restoration,
	"UpSince": newMachine | restoration,

	// The boots belong to the machine.
	"Stage":          restoration,
	"Time":           restoration,
	"Head":           restoration,
	"Version":        restoration,
	"Failed":         restoration,
	"Message":        restoration,
	"CompleteInitrd": restoration,
	"Problems":       restoration,
	"Topics":         restoration,
	"Run":            restoration,
	"Number":         restoration,
	"SwitchedOn":     restoration,
	"Shutdown":       restoration,
	"Boots":          restoration,
	"Netboot":        restoration | newReport,
	"SSH":            restoration | newReport,
	"Restored":       restoration | newReport,
	// The node may have booted other settings since the backup.
	"Sent": newReport,
}

// nodeTables has the events that the records of a node survive in the other tables. A record that survives a new machine may describe
// the earlier one, so its readers ask package node/state, or compare the MAC address in the record.
var nodeTables = []struct {
	name     string
	survives event
	forget   func(*inventory.Tx, *inventory.Node) // nil if the records survive everything
}{
	{"hardware", newMachine | restoration, func(tx *inventory.Tx, n *inventory.Node) { tx.ForgetHardware(n.ID) }},
	// The login is also stored under the MAC address, and that record stays. It takes over the refusals, so "redfish" must follow.
	{"bmc-login", newMachine | restoration, (*inventory.Tx).ForgetLogin},
	// A new network card leaves the BMC in place, and only an administrator accepts another certificate.
	{"redfish", newMachine | restoration, func(tx *inventory.Tx, n *inventory.Node) { tx.ForgetRedfish(n.ID) }},
	{"attempt", newMachine | restoration, func(tx *inventory.Tx, n *inventory.Node) { tx.ForgetAttempt(n.ID) }},
	// A failed version stays withheld, whatever becomes of its canary.
	{"proof", everything, nil},
	{"staging", everything, nil},
	// These addresses belong to machines, which may still run.
	{"used-address", everything, nil},
	{"lease", everything, nil},
}

// survive deletes the records of a node that end with an event, and returns what remains of its status. The caller stores the status.
func survive(tx *inventory.Tx, n *inventory.Node, e event) inventory.Status {
	for _, table := range nodeTables {
		if table.survives&e == 0 {
			table.forget(tx, n)
		}
	}
	return remainsOf(tx.StoredStatus(n.ID), e)
}

// remainsOf returns a status with only the fields that survive an event.
func remainsOf(s inventory.Status, e event) (remains inventory.Status) {
	copyFields(&remains, s, e)
	return remains
}

// copyFields copies the fields of a status that survive an event.
func copyFields(to *inventory.Status, from inventory.Status, e event) {
	target := reflect.ValueOf(to).Elem()
	source := reflect.ValueOf(from)
	for i, survives := range fieldEvents {
		if survives&e != 0 {
			target.Field(i).Set(source.Field(i))
		}
	}
}

// fieldEvents has the values of statusFields in the order of the fields, because each report needs them.
var fieldEvents = func() (all []event) {
	for field := range reflect.TypeFor[inventory.Status]().Fields() {
		all = append(all, statusFields[field.Name])
	}
	return all
}()
