package released

import (
	"fmt"
	"regexp"
)

// The sentences in this file are recognized by clients, or by a head that asks another head. Released clients recognize them too, so
// the code that sends such a sentence takes it from here.
const (
	// NoRedfish begins the error of a power operation that needs Redfish.
	NoRedfish = "the BMC has no Redfish service"
	// NoNetbootFile is a part of the notice about a netboot entry whose files no head has.
	NoNetbootFile = "cannot start, because no head has"
	// SlurmPrefix begins Luna's part of the reason of a node in Slurm, and SlurmResumed is this part after a RESUME. Slurm stores
	// both since 2.0.0.
	SlurmPrefix  = "luna: "
	SlurmResumed = "returned to service"
)

// NotFound returns the error text for a missing object. Every release sends it, and scripts for Luna 1.2 match it.
func NotFound(object, name string) string {
	return fmt.Sprintf("Object '%s' of type '%s' does not exist", name, object)
}

// Exists returns the error text for an object that exists already. Every release sends it, and scripts for Luna 1.2 match it.
func Exists(name string) string { return fmt.Sprintf("'%s' is already created", name) }

// UnknownField returns the part of an error text that names an unknown field of a document. Every release sends it, and encoding/json
// has the same words.
func UnknownField(name string) string { return `unknown field "` + name + `"` }

var unknownField = regexp.MustCompile(UnknownField(`([^"]*)`))

// UnknownFieldIn returns the name from an error text with [UnknownField].
func UnknownFieldIn(text string) (name string, found bool) {
	m := unknownField.FindStringSubmatch(text)
	if m == nil {
		return "", false
	}
	return m[1], true
}
