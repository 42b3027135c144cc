// Package transcript reads the examples of the manual, and compares their output with that of the real commands.
//
// An example is a command in a fenced block of the language console. It begins with a prompt such as "h1# ", or "login01$ " for a user,
// and the following lines are its output. With LUNA_UPDATE_MANUAL=1, a test writes the real output into the page instead of failing.
package transcript

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

var (
	prompt       = regexp.MustCompile(`^([a-z][a-z0-9]*)[#$] (.*)`)
	hereDocument = regexp.MustCompile(`<<'?(\w+)`)
)

// A Page is a Markdown file of the manual.
type Page struct {
	Blocks []Block

	path  string
	lines []string
	ids   map[string]string // the real IDs by the IDs that the page shows
}

// A Block is a fenced block of code.
type Block struct {
	Section  string // the last heading of level 2
	Language string
	Code     string // without prompts and output
	Examples []*Example
}

// An Example is a command with the output that the page shows.
type Example struct {
	Section string
	Host    string // the name in the prompt
	Command string
	Output  []string

	page     *Page
	indent   string
	from, to int // the lines of the output in the file
}

// Read parses a page.
func Read(tb testing.TB, path string) *Page {
	tb.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		tb.Fatal(err)
	}
	p := &Page{path: path, lines: strings.Split(string(text), "\n"), ids: map[string]string{}}
	section, opening := "", -1
	for i, line := range p.lines {
		isFence := strings.HasPrefix(strings.TrimSpace(line), "```")
		switch {
		case isFence && opening < 0:
			opening = i
		case isFence:
			p.Blocks = append(p.Blocks, p.block(tb, section, opening, i))
			opening = -1
		case opening < 0 && strings.HasPrefix(line, "## "):
			section = strings.TrimPrefix(line, "## ")
		}
	}
	return p
}

// block parses the lines between two fences.
func (p *Page) block(tb testing.TB, section string, opening, closing int) Block {
	tb.Helper()
	indent, language, _ := strings.Cut(p.lines[opening], "```")
	b := Block{Section: section, Language: language}
	var e *Example
	for i := opening + 1; i < closing; i++ {
		line := strings.TrimPrefix(p.lines[i], indent)
		typed := prompt.FindStringSubmatch(line)
		switch {
		case language != "console":
			b.Code += line + "\n"
		case e != nil && continues(e.Command):
			e.Command += "\n" + line
			e.from, e.to = i+1, i+1
		case typed != nil:
			e = &Example{Section: section, Host: typed[1], Command: typed[2], page: p, indent: indent, from: i + 1, to: i + 1}
			b.Examples = append(b.Examples, e)
		case e == nil:
			tb.Fatalf("%s:%d: a console block must begin with a prompt, such as h1#", p.path, i+1)
		default:
			e.Output = append(e.Output, line)
			e.to++
		}
	}
	for _, e := range b.Examples {
		b.Code += e.Command + "\n"
	}
	return b
}

// continues reports whether a shell would ask for another line of the command.
func continues(command string) bool {
	if m := hereDocument.FindStringSubmatch(command); m != nil {
		return !strings.HasSuffix(command, "\n"+m[1])
	}
	return strings.HasSuffix(command, `\`)
}

// Examples returns all examples of the page.
func (p *Page) Examples() (all []*Example) {
	for _, b := range p.Blocks {
		all = append(all, b.Examples...)
	}
	return all
}

// Find returns the first example of a section whose command begins with a text.
func (p *Page) Find(tb testing.TB, section, command string) *Example {
	tb.Helper()
	for _, e := range p.Examples() {
		if e.Section == section && strings.HasPrefix(e.Command, command) {
			return e
		}
	}
	tb.Fatalf("the section %q of %s has no example %q", section, p.path, command)
	return nil
}

// save writes the page with the present output of its examples.
func (p *Page) save() error {
	var lines []string
	next := 0
	for _, e := range p.Examples() {
		lines = append(lines, p.lines[next:e.from]...)
		for _, line := range e.Output {
			lines = append(lines, strings.TrimRight(e.indent+line, " "))
		}
		next = e.to
	}
	lines = append(lines, p.lines[next:]...)
	return os.WriteFile(p.path, []byte(strings.Join(lines, "\n")), 0o644)
}
