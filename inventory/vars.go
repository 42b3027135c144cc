package inventory

import (
	"encoding/json"
	"maps"
	"regexp"
	"slices"
)

// Vars are free variables for templates, by name. An empty value means no variable. In a [Patch], "vars" replaces all
// variables, "vars+" sets some variables, and "vars-" deletes the variables with the given names.
type Vars map[string]string

// The limits of the variables of one object.
const (
	maxVars     = 200
	maxVarValue = 4096 // bytes
)

var varRE = regexp.MustCompile(`^[A-Za-z_]\w*$`)

// IsVariable reports whether a template can write a name as .Vars.NAME.
func IsVariable(name string) bool { return len(name) <= 63 && varRE.MatchString(name) }

// MarshalJSON writes no variables as an empty object.
func (v Vars) MarshalJSON() ([]byte, error) {
	if len(v) == 0 {
		return []byte("{}"), nil
	}
	return json.Marshal(map[string]string(v))
}

// UnmarshalJSON reads an empty object as nil, so a stored object equals its original.
func (v *Vars) UnmarshalJSON(b []byte) error {
	var read map[string]string
	err := json.Unmarshal(b, &read)
	if *v = read; len(read) == 0 {
		*v = nil
	}
	return err
}

// with returns a copy with other variables added or removed. The result has no empty values, and is nil without variables.
func (v Vars) with(other Vars, remove bool) Vars {
	all := Vars{}
	maps.Copy(all, v)
	maps.Copy(all, other)
	maps.DeleteFunc(all, func(name, value string) bool {
		_, named := other[name]
		return value == "" || named && remove
	})
	if len(all) == 0 {
		return nil
	}
	return all
}

func (v Vars) check(object, name string) error {
	if err := checkCount(object, name, "variables", len(v), maxVars); err != nil {
		return err
	}
	for _, key := range slices.Sorted(maps.Keys(v)) {
		switch {
		case !IsVariable(key):
			return invalid(object, name, "'%s' cannot name a variable: use letters, digits and '_', at most 63, and do not begin with a digit", shorten(key))
		case len(v[key]) > maxVarValue:
			return invalid(object, name, "the variable %s is %d bytes long: at most %d are possible", key, len(v[key]), maxVarValue)
		}
	}
	return nil
}
