package input

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"golang.org/x/text/unicode/norm"

	"github.com/clustervision/luna/cli/spelling"
	"github.com/clustervision/luna/inventory"
)

// column is a column of a table with its meaning.
type column struct {
	title string
	key   string // "name", a field of nodes, or an interface; "" for a skipped column
	rank  rank
	// The first of several network cards is the boot interface. series is the title without its number.
	series string
	number int
}

// rank tells how sure a title is. Of several columns with the same key, the highest rank counts.
type rank int

const (
	doubtful rank = iota // the title can have another meaning, as "Mgmt MAC"
	likely
	certain
	chosen // by the option --column
)

const (
	bmcWords = `bmc|ipmi|idrac|drac|ilo|ilom|imm|xcc|cimc|irmc|oob`
	// cardWords are the parts of the names of Ethernet cards, without their numbers.
	cardWords = `(?:lan|nic|eth|ethernet|eno|em|lom|onboard|embedded|integrated|port|host|node|system|[0-9])+`
	bootWords = `pxe|boot|bootif|provisioning|primary`
	// The titles of the factory login of a BMC.
	loginOf       = `(default|factory|initial|unique)?(` + bmcWords + `|factory)[0-9]*(default|factory|initial|unique|admin)?`
	userWords     = `user|username|login|account`
	passwordWords = `password|passwd|passwort|pass|pwd|pw`
)

type usualTitle struct {
	pattern *regexp.Regexp
	key     string
	rank    rank
}

// usualTitles returns the titles in the sheets of vendors, in lower case, without blanks and punctuation.
var usualTitles = sync.OnceValue(func() []usualTitle {
	return []usualTitle{
		{regexp.MustCompile(`^(host|node|server|computer|machine)?names?$`), "name", certain},
		{regexp.MustCompile(`^(host|node|server|systemname|devicename|fqdn)s?$`), "name", likely},
		{regexp.MustCompile(`^((` + bmcWords + `)[0-9]*)+(lan|nic|port)?1?mac(address|id)?$|^mac(address)?(` + bmcWords + `)+$`), "bmc_mac", certain},
		{regexp.MustCompile(`^((` + bmcWords + `)[0-9]*)+(ip|ipv4)?(address)?$|^ip(address)?(` + bmcWords + `)+$`), inventory.BMC, certain},
		{regexp.MustCompile(`^(` + bootWords + `)?(mac(address|id)?|hwaddress|hardwareaddress)(` + bootWords + `)?$`), "mac", certain},
		{regexp.MustCompile(`^` + cardWords + `mac(address|id)?[0-9]*$|^mac(address)?` + cardWords + `$`), "mac", likely},
		{regexp.MustCompile(`^(` + bootWords + `)?(ip|ipv4)(address)?$|^bootif$`), inventory.BootIF, certain},
		{regexp.MustCompile(`^` + cardWords + `(ip|ipv4)(address)?$`), inventory.BootIF, likely},
		{regexp.MustCompile(`^` + loginOf + `(` + userWords + `)$`), userKey, certain},
		{regexp.MustCompile(`^` + loginOf + `(` + passwordWords + `)$`), passwordKey, certain},
		{regexp.MustCompile(`^rack(name|id|no|number)?$`), rackColumn, certain},
		{regexp.MustCompile(`^switchname$`), "switch", certain},
		{regexp.MustCompile(`^switchport$`), "port", certain},
		{regexp.MustCompile(`^nodegroup$|^groupname$`), "group", certain},
	}
})

var (
	punctuation = regexp.MustCompile(`[^\pL\pN]+`)
	addressWord = regexp.MustCompile(`add?r(ess(es|e|en)?)?`)
	digits      = regexp.MustCompile(`[0-9]+`)
	macWord     = regexp.MustCompile(`(?i)(^|[^a-z])mac($|[^a-z])`)
	bmcWord     = regexp.MustCompile(`(?i)(^|[^a-z])(` + bmcWords + `)($|[^a-z])`)
	// The two parts of a title in a header of two rows.
	addressTitle = regexp.MustCompile(`^(mac|ip|ipv4)(address)?$`)
	loginTitle   = regexp.MustCompile(`^(default)?(` + userWords + `|` + passwordWords + `)$`)
	cardTitle    = regexp.MustCompile(`^(` + bmcWords + `|` + bootWords + `|(lan|nic|eth|eno|lom|port)[0-9]*)[0-9]*$`)
	otherDevice  = regexp.MustCompile(`(?i)(^|[^a-z])(mgmt|management|ib|infiniband|hca|switch|pdu)($|[^a-z])`)
)

// squash returns a title in lower case, without blanks and punctuation, and with one spelling of "address".
func squash(title string) string {
	return addressWord.ReplaceAllString(punctuation.ReplaceAllString(strings.ToLower(norm.NFKC.String(title)), ""), "address")
}

// YieldsToInterface reports whether a field leaves its name to an interface. Many sites have a maintenance network.
func YieldsToInterface(f inventory.Field) bool { return f.Name == "maintenance" }

// tableFields returns the columns that are fields of a node. All further columns are interfaces.
func tableFields(interfaces []string) []string {
	names := []string{"name"}
	for _, f := range inventory.FieldsOf("node") {
		isInterface := YieldsToInterface(f) && slices.Contains(interfaces, f.Name)
		if f.Kind() != "object" && !isInterface {
			names = append(names, f.Name)
		}
	}
	return names
}

// maxTitle limits the title of a known column, in bytes.
const maxTitle = 200

// meaning returns the column with a title.
func (o *TableOptions) meaning(title string) column {
	c, plain := column{title: title, rank: certain}, squash(title[:min(len(title), maxTitle)])
	for _, choice := range o.choices {
		if choice.names(title) {
			return column{title: title, key: choice.key, rank: chosen}
		}
	}
	if plain == "" {
		return c
	}
	if name, ok := strings.CutPrefix(title, "vars."); ok && inventory.IsVariable(name) {
		c.key = title
		return c
	}
	if i := slices.IndexFunc(o.fields, func(f string) bool { return strings.ReplaceAll(f, "_", "") == plain }); i >= 0 {
		c.key = o.fields[i]
		return c
	}
	if slices.Contains(o.Interfaces, title) {
		c.key = title
		return c
	}
	for _, name := range o.Interfaces {
		if rest, ok := strings.CutPrefix(plain, squash(name)); ok && slices.Contains([]string{"", "ip", "ipaddress", "address"}, rest) {
			c.key = name
			return c
		}
	}
	for _, usual := range usualTitles() {
		if usual.pattern.MatchString(plain) {
			c.key, c.rank, c.series = usual.key, usual.rank, digits.ReplaceAllString(plain, "#")
			c.number, _ = strconv.Atoi(strings.Join(digits.FindAllString(plain, -1), "")) // 0 without a number
			return c
		}
	}
	if macWord.MatchString(title) {
		if c.key, c.rank = "mac", doubtful; bmcWord.MatchString(title) {
			c.key = "bmc_mac"
		}
	}
	return c
}

// headerScore returns the number of known columns in a row, or 0 if no column has the names of nodes.
func (o *TableOptions) headerScore(r row) (score int) {
	named := false
	for i := range min(len(r.cells), maxColumns) {
		// A colon ends the label of a title row, as in "Name: Example University".
		if c := o.meaning(r.cell(i)); c.key != "" && !strings.HasSuffix(c.title, ":") {
			score, named = score+1, named || c.key == "name"
		}
	}
	if !named {
		return 0
	}
	return score
}

// maxColumns limits the columns of a table.
const maxColumns = 1000

// columnsOf returns the columns of a sheet. Each key has one column.
func (o *TableOptions) columnsOf(s *sheet) ([]column, error) {
	count := len(s.header.cells)
	for count > 0 && s.header.cell(count-1) == "" {
		count--
	}
	if count > maxColumns {
		return nil, BadFile("%s:%d: the table has more than %d columns", s.name, s.header.line, maxColumns)
	}
	columns, group := make([]column, count), ""
	for i := range columns {
		columns[i] = o.meaning(s.header.cell(i))
		if group = cmp.Or(s.above.cell(i), group); columns[i].key == "name" {
			group = "" // the title of the sheet, or of the columns before
		}
		if group != "" && columns[i].rank != chosen {
			columns[i] = o.below(group, columns[i])
		}
	}
	for _, choice := range o.choices {
		if slices.ContainsFunc(columns, func(c column) bool { return choice.names(c.title) }) {
			continue
		}
		i := 0
		for i < maxColumns && columnLetters(i) != choice.title {
			i++
		}
		if i == maxColumns || i >= len(s.header.cells) && (s.header.columns != nil || len(choice.title) > 1) {
			return nil, s.header.errorAt(s.name, 0, "--column: no column has the title or the letter '%s'", choice.title)
		}
		columns = append(columns, make([]column, max(0, i+1-len(columns)))...) // the last columns can lack a title
		columns[i].key, columns[i].rank = choice.key, chosen
	}
	return columns, chooseColumns(s, columns)
}

// below returns the meaning of a column below the title of a group of columns, such as MAC below BMC, or LAN1 below MAC.
func (o *TableOptions) below(group string, c column) column {
	isAddress := addressTitle.MatchString(squash(c.title))
	switch {
	case (isAddress || loginTitle.MatchString(squash(c.title))) && bmcWord.MatchString(group):
		return o.meaning("BMC " + c.title)
	case isAddress && (cardTitle.MatchString(squash(group)) || otherDevice.MatchString(group)):
		return o.meaning(group + " " + c.title)
	case cardTitle.MatchString(squash(c.title)) && addressTitle.MatchString(squash(group)):
		return o.meaning(c.title + " " + group)
	}
	return c
}

// chooseColumns keeps the best column for each key, and returns an error if the best column is not clear.
func chooseColumns(s *sheet, columns []column) error {
	best := map[string]int{}
	for i, c := range columns {
		if j, ok := best[c.key]; !ok || c.rank > columns[j].rank || c.rank == columns[j].rank && c.series == columns[j].series && c.number < columns[j].number {
			best[c.key] = i
		}
	}
	for i, c := range columns {
		winner := columns[best[c.key]]
		switch {
		case c.key == "":
		case i == best[c.key] && c.rank == doubtful:
			return s.header.errorAt(s.name, i, "column '%s' can have the addresses of the boot interface, of the BMC, or of another card: give --column '%[1]s=mac', --column '%[1]s=bmc_mac', or --column '%[1]s=' to skip it", c.title)
		case i == best[c.key]:
		case c.rank < winner.rank, c.key == rackColumn, c.rank != chosen && c.series == winner.series && c.number > winner.number:
			columns[i].key = ""
		case strings.EqualFold(c.title, winner.title):
			return s.header.errorAt(s.name, i, "column '%s' is there for the second time: give --column %s= to skip one, or --column %[2]s=FIELD", c.title, columnLetters(i))
		default:
			return s.header.errorAt(s.name, i, "the columns '%s' and '%s' both mean %s: give --column 'TITLE=%[3]s' for the right one", winner.title, c.title, c.key)
		}
	}
	return nil
}

// choice is a value of the option --column.
type choice struct{ title, key string }

func (c choice) names(title string) bool {
	return title != "" && (title == c.title || squash(title) == squash(c.title) && squash(title) != "")
}

// parseChoices reads the values of the option --column.
func (o *TableOptions) parseChoices() error {
	o.fields, o.choices = tableFields(o.Interfaces), nil
	for _, text := range o.Columns {
		title, field, found := strings.CutLast(text, "=")
		if !found || title == "" {
			return BadFile("--column '%s': write TITLE=FIELD, such as 'LAN2 MAC=mac', or TITLE= to skip a column", text)
		}
		c, target := choice{title: strings.TrimSpace(title)}, strings.TrimSpace(field)
		if meant := (&TableOptions{fields: o.fields, Interfaces: o.Interfaces}).meaning(target); meant.rank == certain && meant.key != "" {
			c.key = meant.key
		} else if target != "" {
			return BadFile("--column '%s': '%s' is not a field%s: choose from %s, rack, vars.NAME", text, target, o.suggestion(target), strings.Join(o.keys(), ", "))
		}
		o.choices = append(o.choices, c)
	}
	return nil
}

// keys returns all fields and interfaces.
func (o *TableOptions) keys() []string {
	return slices.Concat(o.fields, slices.Compact(slices.Sorted(slices.Values(o.Interfaces))))
}

func (o *TableOptions) suggestion(title string) string {
	if loginTitle.MatchString(squash(title)) { // can also be the login of the operating system
		return fmt.Sprintf(" (did you mean %s?)", o.meaning("BMC "+title).key)
	}
	if near := spelling.Nearest(title[:min(len(title), maxTitle)], o.keys()); len(near) > 0 && !slices.Contains(near, title) {
		return fmt.Sprintf(" (did you mean %s?)", strings.Join(near, " or "))
	}
	return ""
}

// describeColumns returns messages about the columns whose title is not their key, and about the skipped columns. filled has the
// indexes of the columns with values.
func (o *TableOptions) describeColumns(columns []column, filled map[int]bool) (notes []string) {
	var read, skipped []string
	for i, c := range columns {
		switch {
		case c.key == "" && c.title != "":
			skipped = append(skipped, fmt.Sprintf("'%s'%s", c.title, o.suggestion(c.title)))
		case c.key == "" && filled[i]:
			skipped = append(skipped, columnLetters(i)+" (no title)")
		case c.key != "" && squash(c.title) != squash(c.key) && !slices.Contains([]string{"ip", "bmcip"}, squash(c.title)):
			read = append(read, fmt.Sprintf("'%s' as %s", cmp.Or(c.title, columnLetters(i)), c.key))
		}
	}
	if len(read) > 0 {
		notes = append(notes, "reading "+strings.Join(read, ", "))
	}
	if len(skipped) > 0 {
		notes = append(notes, "skipped columns: "+strings.Join(skipped, ", ")+". --column 'TITLE=FIELD' reads a column")
	}
	return notes
}

// label returns the name of a column in messages: the key, or a title that differs from the key.
func (c column) label() string {
	if c.title == "" || squash(c.title) == squash(c.key) || c.title == "ip" {
		return c.key
	}
	return c.title
}
