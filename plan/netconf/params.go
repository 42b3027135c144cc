package netconf

import (
	"fmt"
	"regexp"
	"strings"
)

// Entry is a setting in the params of an interface: a line with the lines that continue it.
type Entry struct {
	Line  int    // number of the first line
	Text  string // ends with a newline
	Fault string // reason why the manager cannot use the entry; "": none
}

// Describe returns the first line of the entry with its fault.
func (e Entry) Describe() string {
	return fmt.Sprintf("line %d of the params, '%s', %s", e.Line, e.Start(), e.Fault)
}

// Start returns the start of the first line of the entry.
func (e Entry) Start() string {
	first, _, _ := strings.Cut(strings.TrimSpace(e.Text), "\n")
	return fmt.Sprintf("%.60s", first)
}

// syntax describes the lines in the files of a manager.
type syntax struct {
	example string
	valid   func(line string) bool          // for the first line of an entry, without surrounding blanks
	goesOn  func(e Entry, next string) bool // the next line belongs to the entry
}

var (
	shellRE   = regexp.MustCompile(`^((export\s+)?[A-Za-z_]\w*=|(\.|source|unset|if|then|elif|else|fi)(\s|$))`)
	keyfileRE = regexp.MustCompile(`^(\[[a-z0-9][^\]]*\]$|([a-z0-9][^=\s]*|\S+\.\S+)\s*=)`)
	systemdRE = regexp.MustCompile(`^(\[[A-Z][^\]]*\]$|[A-Z][A-Za-z0-9]*\s*=|;)`)
	// ifcfgRE matches the common variables of ifcfg files that look like settings of systemd.
	ifcfgRE    = regexp.MustCompile(`^(BOOTPROTO|DEFROUTE|DEVICE|DNS\d|DOMAIN|GATEWAY|HWADDR|IPADDR\d*|IPV6INIT|MASTER|MTU|NAME|NETMASK|ONBOOT|PEERDNS|PREFIX|SLAVE|STARTMODE|TYPE|ZONE)=`)
	ifupdownRE = regexp.MustCompile(`^[A-Za-z][\w-]*\s+[^\s=]`)
	netplanRE  = regexp.MustCompile(`^["']?[a-z0-9-]+["']?\s*:(\s|$)`)
	// quotedRE matches a line of the shell with all quotes closed.
	quotedRE = regexp.MustCompile(`^(?s:[^"'\\]|\\.|'[^']*'|"(?:[^"\\]|\\.)*")*?(\s#.*)?\n$`)
)

func endsWithBackslash(e Entry, _ string) bool { return strings.HasSuffix(e.Text, "\\\n") }

// inSection keeps the lines of an invalid section together, because they would move into the section before.
func inSection(e Entry, next string) bool {
	return e.Fault != "" && strings.HasPrefix(e.Text, "[") && !strings.HasPrefix(next, "[")
}

var shell = syntax{"MTU=9000", shellRE.MatchString, func(e Entry, _ string) bool { return e.Fault == "" && !quotedRE.MatchString(e.Text) }}

var syntaxes = map[string]syntax{
	Ifcfg:          shell,
	Wicked:         shell,
	NetworkManager: {"a line [ethernet] and a line mtu=9000", keyfileRE.MatchString, inSection},
	Ifupdown:       {"mtu 9000", ifupdownRE.MatchString, endsWithBackslash},
	Networkd: {
		"LLDP=yes", func(line string) bool { return systemdRE.MatchString(line) && !ifcfgRE.MatchString(line) },
		func(e Entry, next string) bool { return endsWithBackslash(e, next) || inSection(e, next) },
	},
	Netplan: {"optional: true", netplanRE.MatchString, func(_ Entry, next string) bool {
		return isComment(next) || strings.HasPrefix(next, " ") || strings.HasPrefix(next, "- ")
	}},
}

func isComment(line string) bool {
	line = strings.TrimSpace(line)
	return line == "" || line[0] == '#'
}

// ParseParams divides the params of an interface into entries, and marks the entries in a foreign format. ParseParams does
// not know all names and values of the manager. The indentation of the first entry is removed from all lines.
func ParseParams(manager, params string) (entries []Entry) {
	s, known := syntaxes[manager]
	number := 0
	indent := ""
	begun := false
	open := false
	for line := range strings.Lines(params) {
		number++
		line = strings.TrimRight(line, "\r\n") + "\n"
		if !begun && !isComment(line) {
			indent = line[:len(line)-len(strings.TrimLeft(line, " \t"))]
			begun = true
		}
		line = strings.TrimPrefix(line, indent)
		if open && s.goesOn(entries[len(entries)-1], line) {
			entries[len(entries)-1].Text += line
			continue
		}
		e := Entry{Line: number, Text: line}
		open = known && !isComment(line)
		if open && !s.valid(strings.TrimSpace(line)) {
			e.Fault = fmt.Sprintf("is not in the format of %s (example: %s)", manager, s.example)
		}
		entries = append(entries, e)
	}
	if last := len(entries) - 1; open && (manager == Ifcfg || manager == Wicked) && s.goesOn(entries[last], "") {
		entries[last].Fault = "has a quote that is not closed"
	}
	return entries
}

// notAtBoot matches the params with which a manager does not start an interface at boot, or does not wait for it.
var notAtBoot = regexp.MustCompile(`(?im)^\s*(` +
	`(RequiredForOnline|autoconnect|ONBOOT)\s*=\s*["']?(no|false|off|0)\b|` +
	`(STARTMODE|ActivationPolicy|activation-mode)\s*[=:]\s*["']?(manual|off|hotplug|down|always-down)\b|` +
	`optional:\s*(true|yes)\b)`)

// IsOptional reports whether the params let a node boot without the interface.
func IsOptional(params string) bool { return notAtBoot.MatchString(params) }
