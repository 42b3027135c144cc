package view

import (
	"fmt"
	"net/netip"
	"strconv"
	"strings"

	"github.com/rogpeppe/go-internal/diff"

	"github.com/clustervision/luna/cli/terminal"
	"github.com/clustervision/luna/internal/plural"
	"github.com/clustervision/luna/inventory/hostlist"
)

// changePrinter formats blocks as text.
type changePrinter struct {
	out    strings.Builder
	colour bool
}

// ANSI colours, as in the output of git diff.
const (
	red   = "31"
	green = "32"
	bold  = "1"
)

func (p *changePrinter) line(colour, format string, args ...any) {
	line := fmt.Sprintf(format, args...)
	if p.colour && colour != "" {
		line = "\x1b[" + colour + "m" + line + "\x1b[0m"
	}
	p.out.WriteString(line + "\n")
}

func (p *changePrinter) block(b block) {
	what := b.object + " " + hostlist.Compress(namesOf(b.changes))
	if b.object == "cluster" {
		what = b.object
	}
	switch b.action {
	case actionCreated:
		p.line(green, "+ %s", what)
	case actionDeleted:
		p.line(red, "- %s", what)
	default:
		p.line(bold, "%s", what)
	}
	for i, d := range b.changes[0].deltas {
		switch {
		case !b.common[i]:
			p.each(b, i)
		case d.longText:
			p.longText(b.action, d)
		default:
			p.line("", "    %s: %s", d.path, d.arrow(b.action))
		}
	}
}

// arrow returns the values before and after on one line.
func (d delta) arrow(action action) string {
	was, is := terminal.Printable(d.was), terminal.Printable(d.is)
	switch {
	case action == actionCreated:
		return is
	case d.isList:
		return strings.TrimSpace(signed("-", was) + " " + signed("+", is))
	}
	return was + " -> " + is
}

func signed(sign, list string) string {
	if list == "" {
		return ""
	}
	return sign + strings.ReplaceAll(list, ",", " "+sign)
}

// linesShown is the maximum number of lines for a field with different values in a block.
const linesShown = 10

// each prints a field with different values in the objects of a block. Consecutive values are
// printed as a range. The number of lines is limited by linesShown.
func (p *changePrinter) each(b block, field int) {
	path := b.changes[0].deltas[field].path
	ranges := valueRanges(b.changes, field)
	if len(ranges) == 1 && !ranges[0].first.longText {
		p.line("", "    %s: %s", path, ranges[0].arrow(b.action))
		return
	}
	p.line("", "    %s:", path)
	left := len(b.changes)
	for i, r := range ranges {
		if i == linesShown && len(ranges) > linesShown+1 {
			p.line("", "        ... %d more", left)
			return
		}
		left -= len(r.names)
		p.line("", "        %s: %s", hostlist.Compress(r.names), r.arrow(b.action))
	}
}

// valueRange has consecutive objects with consecutive or equal values. Values are numbers or
// addresses.
type valueRange struct {
	names       []string
	first, last delta
}

func valueRanges(all []objectChange, field int) []valueRange {
	var ranges []valueRange
	for _, c := range all {
		d := c.deltas[field]
		if n := len(ranges); n > 0 && ranges[n-1].continuesWith(d) {
			ranges[n-1].names, ranges[n-1].last = append(ranges[n-1].names, c.name), d
			continue
		}
		ranges = append(ranges, valueRange{[]string{c.name}, d, d})
	}
	return ranges
}

// continuesWith reports whether d is the next value of the range. The first two objects determine
// whether a value increases or stays equal. The values before and after the change are
// independent.
func (r valueRange) continuesWith(d delta) bool {
	next := func(first, last, value string) bool {
		stays := last == value
		if len(r.names) > 1 {
			stays = stays && first == last
		}
		if stays {
			return true
		}
		if len(r.names) > 1 && first == last {
			return false
		}
		if n, err := strconv.Atoi(last); err == nil {
			return strconv.Itoa(n+1) == value
		}
		before, err := netip.ParseAddr(last)
		return err == nil && before.Next().String() == value
	}
	if d.isList {
		return r.first == r.last && d == r.last
	}
	return !d.longText && next(r.first.was, r.last.was, d.was) && next(r.first.is, r.last.is, d.is)
}

func (r valueRange) arrow(action action) string {
	if r.first.longText {
		return fmt.Sprintf("(%s)", countLines(r.first.is))
	}
	d := r.first
	if r.first.was != r.last.was {
		d.was += "-" + r.last.was
	}
	if r.first.is != r.last.is {
		d.is += "-" + r.last.is
	}
	return d.arrow(action)
}

func countLines(text string) string {
	return plural.Count(strings.Count(strings.TrimRight(text, "\n"), "\n")+1, "line", "lines")
}

// longText prints the difference of a text with several lines, with some lines of context.
func (p *changePrinter) longText(action action, d delta) {
	if action == actionCreated {
		p.line("", "    %s: (%s)", d.path, countLines(d.is))
		return
	}
	p.line("", "    %s:", d.path)
	for i, line := range strings.Split(textDiff(d.was, d.is), "\n") {
		colour := ""
		switch {
		case i < 3 || line == "":
			continue // the header with the file names
		case line[0] == '+':
			colour = green
		case line[0] == '-':
			colour = red
		}
		p.line(colour, "        %s", terminal.Printable(line))
	}
}

// textDiff returns a unified diff. A missing newline at the end is reported only if the texts are
// equal otherwise.
func textDiff(was, is string) string {
	whole := func(s string) []byte {
		if s == Unset || s == "''" {
			return nil
		}
		return []byte(strings.TrimRight(s, "\n") + "\n")
	}
	if d := diff.Diff("before", whole(was), "after", whole(is)); d != nil {
		return string(d)
	}
	return string(diff.Diff("before", []byte(was), "after", []byte(is)))
}
