package settings

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/hostlist"
)

// ofRanges returns the names that a command introduces, and that are ranges in xCAT. The status does not list such names, because
// they work. Only a node is refused: rack1-rack4 is a good name for a group, and 12-34 can be a rack with a slot.
func ofRanges(c inventory.Command, before *inventory.Inventory) (warnings []string, err error) {
	check := func(object, name string, exported bool) {
		hint := rangeHint(name)
		if hint == "" || before.Named(object, name) != nil {
			return
		}
		isCertain := hostlist.RangeHint(name) != "" && name[0] > '9'
		if object == "node" && !exported && isCertain && err == nil {
			err = inventory.Errorf(inventory.KindInvalid, object, name, "%s for several nodes, or choose another name for one node", hint)
		}
		warnings = append(warnings, fmt.Sprintf("%s for several objects. This name makes one %s", hint, object))
	}
	switch c := c.(type) {
	case inventory.Rename:
		check(c.Object, c.NewName, false)
	case inventory.Apply:
		for _, object := range []string{"network", "osimage", "bmcsetup", "group", "switch", "otherdev", "node"} {
			for _, name := range slices.DeleteFunc(c.Document.Names(object), func(name string) bool { return rangeHint(name) == "" }) {
				check(object, name, c.Mode != inventory.ModeAdd && isExport("node", c.Document.Nodes[name].Names()))
			}
		}
	}
	return warnings[:min(len(warnings), maxWarnings)], err
}

// rangeHint returns the hostlist for a name that is probably meant as a range, or "".
func rangeHint(name string) string { return cmp.Or(bracketHint(name), hostlist.RangeHint(name)) }

// bracketHint finds a hostlist without its brackets, such as node001-004. Shorter numbers are usually a chassis and a slot.
func bracketHint(name string) string {
	if !strings.Contains(name, "-") { // saves the pattern for most names
		return ""
	}
	m := withoutBrackets.FindStringSubmatch(name)
	if m == nil {
		return ""
	}
	prefix, first, last := m[1], m[2], m[3]
	if len(first) != len(last) || first >= last {
		return ""
	}
	return fmt.Sprintf("'%s' looks like a range: write %s[%s-%s]", name, prefix, first, last)
}

var withoutBrackets = regexp.MustCompile(`^(.*\D)(\d{3,})-(\d{3,})$`)
