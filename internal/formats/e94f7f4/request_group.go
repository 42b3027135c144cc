package e94f7f4

import (
	"cmp"
	"slices"
	"strings"

	"github.com/clustervision/luna/inventory"
)

// scripts are the fields of a group with scripts.
var scripts = []string{"prescript", "partscript", "postscript"}

func addGroup(r *Request) {
	r.named("name")
	interfaces := object{inventory.BootIF: object{"network": r.need("network")}}
	if network := take[string](r, "bmcnetwork"); network != "" {
		interfaces[inventory.BMC] = object{"network": network, "implicit": true}
	}
	r.put("interfaces", interfaces)
}

func cloneGroup(r *Request) {
	r.dropName()
	r.inherit("group", r.Name)
	r.named("to")
}

// interfaces are the interfaces of a group, by name.
type interfaces = map[string]*inventory.Patch[inventory.InterfaceSpec]

// changeGroup converts a list of actions on interfaces to the result of all actions.
func changeGroup(r *Request) {
	for _, script := range scripts {
		// The old luna sends the name, and opens the editor with the mask instead of the script.
		if text, _ := r.fields[script].(string); r.fields["name"] != nil && slices.Contains(strings.Split(text, "\n"), inventory.Masked) {
			r.refuse("the new %s contains the mask %s instead of the present script: edit the script with the program luna of this release", script, inventory.Masked)
		}
	}
	r.dropName()
	if _, isList := r.fields["interfaces"].([]any); !isList {
		return
	}
	actions := take[[]inventory.InterfaceChange](r, "interfaces")
	inv := r.State()
	stored := &Request{State: func() *inventory.Inventory { return inv }, fields: object{}}
	stored.inherit("group", r.Name)
	now := take[interfaces](stored, "interfaces")
	r.fail(stored.err)
	if r.err != nil {
		return
	}
	is6 := func(name string) (bool, error) {
		n, ok := inv.Network(name)
		if !ok {
			return false, inventory.NotFound("network", name)
		}
		return n.Prefix.Addr().Is6(), nil
	}
	result := interfaces{}
	firstName := map[string]string{} // the result has the names before all renames
	for _, a := range actions {
		patches, notices, err := inventory.ChangeInterfaces(r.Name, inventory.GroupSpec{Interfaces: now}, []inventory.InterfaceChange{a}, is6)
		r.fail(err)
		if r.err != nil {
			return
		}
		r.Notices = append(r.Notices, notices...)
		for name, p := range patches { // at most one
			key := cmp.Or(firstName[name], name)
			spec := inventory.InterfaceSpec{}
			if before := now[name]; before != nil {
				spec = before.Value
			} else if result[key] != nil {
				r.refuse("one request cannot rename interface '%s' and add a new interface with this name: send two requests", name)
			}
			delete(now, name)
			delete(firstName, name)
			result[key] = nil
			if p != nil {
				p.Into(&spec)
				name = cmp.Or(spec.Name, name)
				result[key] = new(inventory.Given(spec, "4", "6", "params", "implicit"))
				now[name] = result[key]
				firstName[name] = key
			}
		}
	}
	r.put("interfaces", result)
}
