package nodefiles

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// The tables with the accounts, in the order in which they are written: a new user appears in passwd last.
const (
	tGroup = iota
	tGshadow
	tShadow
	tPasswd
)

var tablePaths = [...]string{"/etc/group", "/etc/gshadow", "/etc/shadow", "/etc/passwd"}

// The fields of the tables.
const (
	fPassword = 1
	fID       = 2 // of passwd and group
	fDates    = 2 // of shadow: the first field of plan.Account.Dates
	fMembers  = 3 // of group and gshadow
	fGID      = 3
	fFullName = 4
	fHome     = 5
	fShell    = 6
)

type tables [len(tablePaths)]*table

// lineRecord has the changes of Luna to the line of an account.
type lineRecord struct {
	Added   bool           `json:"added,omitempty"`
	Fields  map[int]string `json:"fields,omitempty"`  // the earlier values of the fields that Luna has set
	Members []string       `json:"members,omitempty"` // that Luna has added
}

// lineRecords has the changed lines by "PATH:NAME".
type lineRecords map[string]lineRecord

// with returns records that take back the changes of both l and other.
func (l lineRecords) with(other lineRecords) lineRecords {
	both := maps.Clone(l)
	for key, o := range other {
		b := both[key]
		fields := map[int]string{}
		maps.Copy(fields, o.Fields)
		maps.Copy(fields, b.Fields)
		members := slices.Concat(b.Members, further(b.Members, o.Members))
		both[key] = lineRecord{b.Added || o.Added, fields, members}
	}
	return both
}

// split returns the changes that a merge takes back, and the changes of the kept accounts. Members are always taken back.
func (l lineRecords) split(keeps func(account string) bool) (undone, kept lineRecords) {
	undone = maps.Clone(l)
	kept = lineRecords{}
	for key, line := range l {
		if _, account, _ := strings.Cut(key, ":"); keeps(account) {
			undone[key] = lineRecord{Members: line.Members}
			kept[key] = lineRecord{Added: line.Added, Fields: maps.Clone(line.Fields)}
		}
	}
	return undone, kept
}

// further returns the names that are not among the known names, each once.
func further(known, names []string) (rest []string) {
	seen := map[string]bool{}
	for _, name := range known {
		seen[name] = true
	}
	for _, name := range names {
		if !seen[name] {
			rest = append(rest, name)
		}
		seen[name] = true
	}
	return rest
}

// table is a file with lines of fields, such as /etc/passwd. A new table has the lines without the changes of Luna.
type table struct {
	name, path string // as in tablePaths, and resolved
	text       string // the file before the merge; "": the node has no such file
	lines      [][]string
	byName     map[string][]string // shares the fields with lines and added
	// former has the lines that Luna had added. They keep the changes of others, such as a password that was set on the node.
	// Their places in lines are nil.
	former  map[string][]string
	added   [][]string
	changes lineRecords
}

// parseTable parses a file, and takes back the recorded changes. The new changes go to changes.
func parseTable(name, text string, recorded, changes lineRecords) *table {
	t := &table{name: name, text: text, byName: map[string][]string{}, former: map[string][]string{}, changes: changes}
	for line := range strings.Lines(text) {
		fields := strings.Split(strings.TrimSuffix(line, "\n"), ":")
		if account := fields[0]; len(fields) > fMembers && t.byName[account] == nil && t.former[account] == nil && !isNIS(fields) {
			was := recorded[name+":"+account]
			for i, value := range was.Fields {
				if i >= 0 && i < len(fields) {
					fields[i] = value
				}
			}
			if len(was.Members) > 0 {
				fields[fMembers] = strings.Join(further(was.Members, strings.Split(fields[fMembers], ",")), ",")
			}
			if was.Added {
				t.former[account] = fields
				fields = nil
			} else {
				t.byName[account] = fields
			}
		}
		t.lines = append(t.lines, fields)
	}
	return t
}

func isNIS(fields []string) bool {
	return len(fields) > 0 && (strings.HasPrefix(fields[0], "+") || strings.HasPrefix(fields[0], "-"))
}

// without returns a list with commas without some of its names.
func without(list string, drop func(string) bool) string {
	return strings.Join(slices.DeleteFunc(strings.Split(list, ","), drop), ",")
}

func (t *table) has(name string) bool { return t.byName[name] != nil }

func (t *table) get(name string, field int) string {
	if fields := t.byName[name]; field < len(fields) {
		return fields[field]
	}
	return ""
}

func (t *table) record(name string, change func(*lineRecord)) {
	l := t.changes[t.name+":"+name]
	change(&l)
	t.changes[t.name+":"+name] = l
}

// add adds a line, if the node has the table and the name has no line. defaults are the fields after the name.
func (t *table) add(name, defaults string) {
	if t.text == "" || t.has(name) {
		return
	}
	fields := t.former[name]
	if fields == nil {
		fields = strings.Split(name+":"+defaults, ":")
	}
	t.byName[name] = fields
	t.added = append(t.added, fields)
	t.record(name, func(l *lineRecord) { l.Added = true })
}

// set sets a field. An empty value keeps the field.
func (t *table) set(name string, field int, value string) {
	fields := t.byName[name]
	if value == "" || field >= len(fields) || fields[field] == value {
		return
	}
	t.record(name, func(l *lineRecord) {
		if l.Fields == nil {
			l.Fields = map[int]string{}
		}
		if _, recorded := l.Fields[field]; !recorded {
			l.Fields[field] = fields[field]
		}
	})
	fields[field] = value
}

// join adds members to a group.
func (t *table) join(name string, members []string) {
	fields := t.byName[name]
	if fields == nil || len(members) == 0 {
		return
	}
	members = further(strings.Split(fields[fMembers], ","), members)
	if len(members) > 0 {
		fields[fMembers] = strings.TrimPrefix(fields[fMembers]+","+strings.Join(members, ","), ",")
		t.record(name, func(l *lineRecord) { l.Members = members })
	}
}

// dates returns the fields of shadow after the password.
func (t *table) dates(name string) string {
	if !t.has(name) {
		return ""
	}
	return strings.TrimRight(strings.Join(t.byName[name][fDates:], ":"), ":")
}

// String returns the file. The added lines take the places of the former ones, so the order of the lines does not depend on the
// history of the node. Further lines come before the lines for NIS.
func (t *table) String() string {
	var b strings.Builder
	added := t.added
	write := func(lines ...[]string) {
		for _, fields := range lines {
			b.WriteString(strings.Join(fields, ":") + "\n")
		}
	}
	for _, fields := range t.lines {
		switch {
		case isNIS(fields):
			write(added...)
			write(fields)
			added = nil
		case fields != nil:
			write(fields)
		case len(added) > 0:
			write(added[0])
			added = added[1:]
		}
	}
	write(added...)
	if b.String() == t.text+"\n" {
		return t.text
	}
	return b.String()
}

// ids returns the first name of each ID.
func (t *table) ids() map[string]string {
	names := map[string]string{}
	for _, fields := range slices.Backward(slices.Concat(t.lines, t.added)) {
		if len(fields) > fMembers && !isNIS(fields) {
			names[fields[fID]] = fields[0]
		}
	}
	return names
}

// id returns the number for a name or a number.
func (t *table) id(name string) (uint32, bool) {
	if t.has(name) {
		name = t.get(name, fID)
	} else if name == "root" {
		name = "0"
	}
	id, err := strconv.ParseUint(name, 10, 32)
	return uint32(id), err == nil && id < 1<<32-1 // chown ignores the last number
}

// owner returns the numbers for the owner of a file. Without a group, the file gets the primary group of the user.
func (t tables) owner(user, group string) (uid, gid uint32, _ error) {
	const unknown = "the node has no %s '%s' in %s: add the account, or write the number"
	uid, ok := t[tPasswd].id(user)
	if !ok {
		return 0, 0, fmt.Errorf(unknown, "user", user, t[tPasswd].name)
	}
	if group == "" {
		if !t[tPasswd].has(user) {
			user = t[tPasswd].ids()[fmt.Sprint(uid)]
		}
		group = t[tPasswd].get(user, fGID)
		if group == "" {
			return uid, 0, nil
		}
	}
	if gid, ok = t[tGroup].id(group); !ok {
		return 0, 0, fmt.Errorf(unknown, "group", group, t[tGroup].name)
	}
	return uid, gid, nil
}
