package luna12

import (
	"fmt"
	"slices"
	"strings"

	"github.com/clustervision/luna/inventory"
)

// renamed returns the new names of objects of a type, and reports all changes.
func renamed[T keyed](c *converter, kind string, list []T) []string {
	old := make([]string, len(list))
	for i, o := range list {
		old[i], _ = o.key()
	}
	return names(kind, old, func(i int, now, why string) {
		c.about(kind, old[i]).report(Adjusted, "its name is '%s' now: %s", now, why)
	})
}

// names returns a valid and unique name for each old name of the type. Luna 1.2 did not check names, and under load
// or after a failure it stored the same name twice (bug 1 and bug 4 in test/conformance/CHECKS.md). The first object
// with a valid name keeps the name.
// report is called for each changed name.
func names(kind string, old []string, report func(i int, now, why string)) []string {
	now := make([]string, len(old))
	key := func(name string) string {
		if slices.Contains([]string{"node", "switch", "otherdev", "network"}, kind) {
			return strings.ToLower(name) // these names are in DNS, which ignores case
		}
		return name
	}
	taken := map[string]bool{}
	for i, name := range old {
		if inventory.CheckName(kind, name) == nil && !taken[key(name)] {
			now[i], taken[key(name)] = name, true
		}
	}
	for i, name := range old {
		if now[i] != "" {
			continue
		}
		why := ""
		switch err := inventory.CheckName(kind, name); {
		case err != nil && name == "":
			why = "it had no name"
		case err != nil:
			why = oneLine(err.Error())
		case slices.Contains(now, name):
			why = "another object has the same name"
		default:
			why = "another name differs only in case, and DNS ignores case"
		}
		now[i] = unique(spell(kind, name), func(name string) bool { return taken[key(name)] }, longest(kind))
		taken[key(now[i])] = true
		report(i, now[i], why)
	}
	return now
}

// longest returns the maximum length of a name of the type.
func longest(kind string) int {
	if kind == "interface" {
		return inventory.MaxInterface
	}
	return inventory.MaxName
}

// unique returns the name, or the first of name-2, name-3, ... that is not taken.
func unique(name string, taken func(string) bool, longest int) string {
	try := name
	for n := 2; taken(try); n++ {
		suffix := fmt.Sprintf("-%d", n)
		try = strings.TrimRight(name[:min(len(name), longest-len(suffix))], ".-") + suffix
	}
	return try
}

// spell returns a valid name that is similar to the old name. Invalid characters become "-". Parts between dots are
// not empty, and neither begin nor end with "-".
func spell(kind, name string) string {
	var b strings.Builder
	for _, r := range name {
		valid := r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || strings.ContainsRune("._-", r)
		switch {
		case valid:
			b.WriteRune(r)
		case !strings.HasSuffix(b.String(), "-"):
			b.WriteByte('-')
		}
	}
	s := strings.TrimLeft(b.String(), "._-")
	s = s[:min(len(s), longest(kind))]
	var labels []string
	for label := range strings.SplitSeq(s, ".") {
		if label = strings.Trim(label, "-"); label != "" {
			labels = append(labels, label)
		}
	}
	if len(labels) == 0 {
		return kind
	}
	return strings.Join(labels, ".")
}
