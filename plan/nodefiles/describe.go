package nodefiles

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// describe reports the changes of a table and of its table with the passwords. fields names the fields whose values may be shown.
func (r merger) describe(before tables, kind string, public, secret int, fields []string) {
	now := r.tables[public]
	hidden := r.tables[secret]
	was := before[public]
	wasHidden := before[secret]
	for _, name := range slices.Compact(slices.Sorted(slices.Values(append(sortedKeys(was.byName), sortedKeys(now.byName)...)))) {
		c := Change{Action: Update, Type: kind, Name: name}
		var details []string
		for i, field := range fields {
			if old, value := was.get(name, i), now.get(name, i); field != "" && old != value {
				details = append(details, fmt.Sprintf("%s %s -> %s", field, cmp.Or(old, `""`), cmp.Or(value, `""`)))
			}
		}
		if wasHidden.get(name, fPassword) != hidden.get(name, fPassword) {
			details = append(details, "password")
		}
		if secret == tShadow && wasHidden.dates(name) != hidden.dates(name) {
			details = append(details, "expiry")
		}
		switch {
		case !was.has(name):
			c.Action = Add
		case !now.has(name):
			c.Action = Remove
		case slices.Equal(was.byName[name], now.byName[name]) && slices.Equal(wasHidden.byName[name], hidden.byName[name]):
			continue
		default:
			c.Detail = strings.Join(details, ", ")
		}
		r.changed(c)
	}
}
