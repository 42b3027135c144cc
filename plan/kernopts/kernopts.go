// Package kernopts reads and edits kernel command lines. A line is an ordered list of options. An option can occur several times,
// and can have blanks between double quotes. The kernel passes the words after "--" to init.
package kernopts

import (
	"slices"
	"strings"
	"unicode"
)

// Split returns the options of a line, with their quotes. As in next_arg of the kernel, each double quote begins or ends a
// quotation. Backslashes and single quotes are ordinary characters.
func Split(line string) []string {
	var options []string
	quoted := false
	start := 0
	for i, r := range line {
		if r == '"' {
			quoted = !quoted
		}
		if unicode.IsSpace(r) && !quoted {
			options = append(options, line[start:i])
			start = i + len(string(r))
		}
	}
	options = append(options, line[start:])
	return slices.DeleteFunc(options, func(o string) bool { return o == "" })
}

// Parse returns the name and the value of an option, without quotes. The name has '_' for each '-', which is the same for the kernel.
func Parse(option string) (name, value string, hasValue bool) {
	name, value, hasValue = strings.Cut(strings.ReplaceAll(option, `"`, ""), "=")
	return strings.ReplaceAll(name, "-", "_"), value, hasValue
}

func nameOf(option string) string {
	name, _, _ := Parse(option)
	return name
}

// Value returns the last value that the kernel gets for a name, or "".
func Value(line, name string) string {
	options, _ := parts(line)
	for _, option := range slices.Backward(options) {
		if has, value, ok := Parse(option); ok && has == nameOf(name) {
			return value
		}
	}
	return ""
}

// Join returns the options of all lines in their order, and then their arguments for init.
func Join(lines ...string) string {
	var options, arguments []string
	for _, line := range lines {
		o, a := parts(line)
		options = append(options, o...)
		arguments = append(arguments, a...)
	}
	return lineOf(options, arguments)
}

// parts returns the options for the kernel and the arguments for init.
func parts(line string) (options, arguments []string) {
	all := Split(line)
	if at := slices.Index(all, "--"); at >= 0 {
		return all[:at], all[at+1:]
	}
	return all, nil
}

// lineOf is the inverse of parts.
func lineOf(options, arguments []string) string {
	if len(arguments) > 0 {
		options = slices.Concat(options, []string{"--"}, arguments)
	}
	return strings.Join(options, " ")
}
