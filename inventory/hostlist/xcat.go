package hostlist

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

var (
	// increment matches node10+3, which xCAT reads as node10 and the next three nodes.
	increment = regexp.MustCompile(`^(.*?)([0-9]+)(\.[^+]*)?\+([0-9]{1,5})$`)
	// rangeEnd matches what both ends of a range can be: a name with a number.
	rangeEnd = regexp.MustCompile(`^[A-Za-z0-9][\w.-]*$`)
)

// RangeHint returns the hostlist for a name that is a range in the syntax of xCAT, in a sentence for the user. For other names the
// result is "". A range is an increment, or two names that differ only in their numbers: node001-node004, r1n01:r2n04.
func RangeHint(name string) string {
	list := hostlistOfRange(name)
	if list == "" {
		return ""
	}
	return fmt.Sprintf("'%s' is a range as xCAT writes it: in Luna, write %s", name, list)
}

func hostlistOfRange(name string) string {
	if len(name) > 2*MaxName+1 {
		return ""
	}
	if m := increment.FindStringSubmatch(name); m != nil {
		first, err := strconv.ParseUint(m[2], 10, 32)
		if err != nil {
			return ""
		}
		more, _ := strconv.ParseUint(m[4], 10, 32) // digits
		return fmt.Sprintf("%s[%s-%0*d]%s", m[1], m[2], len(m[2]), first+more, m[3])
	}
	if first, last, ok := strings.Cut(name, ":"); ok {
		return between(first, last)
	}
	if host, domain, ok := strings.Cut(name, "."); ok && !strings.Contains(domain, "-") {
		if list := hostlistOfRange(host); list != "" {
			return list + "." + domain
		}
	}
	if strings.Count(name, "-")%2 == 0 {
		return ""
	}
	parts := strings.Split(name, "-")
	return between(strings.Join(parts[:len(parts)/2], "-"), strings.Join(parts[len(parts)/2:], "-"))
}

// between returns the hostlist from one name to another, or "" unless the names differ, and only in their numbers.
func between(first, last string) (list string) {
	if first == last || !rangeEnd.MatchString(first) {
		return ""
	}
	for first != "" && last != "" {
		a, b := chunk(first), chunk(last)
		first, last = first[len(a):], last[len(b):]
		switch {
		case a == b:
			list += a
		case !isNumber(a) || !isNumber(b):
			return ""
		case compareNumbers(a, b) > 0:
			list += "[" + b + "-" + a + "]"
		default:
			list += "[" + a + "-" + b + "]"
		}
	}
	if first != last {
		return ""
	}
	if list[0] == '[' && strings.IndexByte(list, ']') == len(list)-1 { // xCAT gives plain numbers this prefix
		return "node" + list
	}
	return list
}
