package cli

import (
	"bytes"
	"embed"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"text/template"

	"github.com/spf13/cobra"
)

// This file generates the manual from the command tree: a Markdown page, and a man page for each
// command below luna. The output is reproducible.

func docsCommand() *cobra.Command {
	var man, markdown string
	c := &cobra.Command{
		Use:   "docs [--man DIR] [--markdown FILE]",
		Short: "Write the manual from the help texts of the commands",
		Long: `Write the manual from the help texts of the commands, for packages and the web: as
pages for man(1), as one page in Markdown, or both.`,
		Example: `  luna docs --man docs/man --markdown docs/reference/cli.md`,
		Args:    noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			pages := pagesOf(cmd.Root())
			var errs []error
			if markdown != "" {
				errs = append(errs, os.WriteFile(markdown, render("markdown", pages), 0o644))
			}
			if man != "" {
				errs = append(errs, writeManPages(man, pages))
			}
			return errors.Join(errs...)
		},
	}
	c.Flags().StringVar(&man, "man", "", "directory for the man pages; the pages of removed commands are deleted")
	c.Flags().StringVar(&markdown, "markdown", "", "file for the Markdown page")
	return hidden(c)
}

// The templates of the manual, and of the output of some commands.
//
//go:embed templates
var templateFiles embed.FS

// render returns the text of a template.
func render(name string, data any) []byte {
	t := template.Must(template.New(name).Funcs(template.FuncMap{
		"roff": roff, "markdown": markdownText, "columns": columns, "passages": passages, "usage": usageOf, "options": options,
		"about": about, "olderOptions": olderOptions,
		"examples": exampleLines, "variables": variables, "files": files, "upper": strings.ToUpper,
	}).ParseFS(templateFiles, "templates/"+name))
	var b bytes.Buffer
	if err := t.Execute(&b, data); err != nil {
		panic(err) // the template does not match its data: a bug that the tests find
	}
	return append(bytes.TrimRight(b.Bytes(), "\n"), '\n')
}

// manualPage is a command with its subcommands.
type manualPage struct {
	*cobra.Command
	Actions []*cobra.Command
}

// manPage has the data of a man page.
type manPage struct {
	manualPage
	All []manualPage
}

// Related returns the pages to see also.
func (p manPage) Related() (others []manualPage) {
	for _, o := range p.All {
		if o.Page() != p.Page() && (!o.HasParent() || o.HasSubCommands() && p.HasSubCommands()) {
			others = append(others, o)
		}
	}
	return others
}

// pagesOf returns the pages of luna, its commands and nouns, lpower and lchroot.
func pagesOf(root *cobra.Command) []manualPage {
	pages := []manualPage{{root, nil}}
	for _, c := range root.Commands() {
		if c.IsAvailableCommand() && c.Name() != "help" {
			pages = append(pages, manualPage{c, c.Commands()})
		}
	}
	return append(pages, manualPage{Power(), nil}, manualPage{Chroot(), nil})
}

// Page returns the name of the man page, for example luna-node.
func (p manualPage) Page() string { return strings.ReplaceAll(p.CommandPath(), " ", "-") }

// about returns the description of a command. The text about node selections is printed only for
// luna node show. The pages of the remaining node commands refer to luna node show.
func about(c *cobra.Command) string {
	if selectsNodes(c) && c.HasParent() && c.Name() != "show" {
		return c.Long + "\n`luna node show` explains the selection of nodes with NAME."
	}
	return description(c)
}

// passage is a part of a help text: paragraphs or preformatted lines.
type passage struct {
	Text string
	AsIs bool
}

// passages splits the description of a command. Lines with an indentation of two spaces are preformatted.
func passages(text string) []passage {
	var all []passage
	for line := range strings.Lines(strings.Trim(text, "\n") + "\n") {
		asIs := strings.HasPrefix(line, "  ")
		switch n := len(all); {
		case line == "\n": // ends the passage
			all = append(all, passage{})
		case n > 0 && all[n-1].Text != "" && all[n-1].AsIs == asIs:
			all[n-1].Text += line
		default:
			all = append(all, passage{line, asIs})
		}
	}
	return slices.DeleteFunc(all, func(p passage) bool { return p.Text == "" })
}

// variables returns the environment variables of the commands.
func variables() []fact {
	return []fact{
		{"LUNA_SERVER", "address of the head, if --server is not given"},
		{"LUNA_SOCKET", "socket of the agent, if --server and LUNA_SERVER are not given"},
		{"LUNA_CREDENTIAL", "file with the credential for https, if --credential is not given"},
		{styleVariable, "plain or table: the style of tables and messages, if --output is not given"},
		{"EDITOR", "editor for scripts and comments, with arguments (default vi)"},
		{"NO_COLOR", "if set, differences are printed without colour"},
		{"LUNA_DATA_DIR, ...", "variables of the agent, one for each option of luna agent"},
	}
}

func files() []fact {
	return []fact{
		{"/run/luna/luna.sock", "socket of the agent on this machine, for root"},
		{"~/.luna/*.pem, /etc/luna/admin.pem", "credentials for https; credentials of several clusters are possible"},
		{"/etc/luna/agent.yaml", "configuration of the agent"},
	}
}

// exampleLines returns the examples of a command without indentation.
func exampleLines(c *cobra.Command) string {
	return strings.TrimPrefix(strings.ReplaceAll("\n"+strings.Trim(c.Example, "\n"), "\n  ", "\n"), "\n") + "\n"
}

// usageOf returns the usage line of a command.
func usageOf(c *cobra.Command) string { return strings.TrimSuffix(c.UseLine(), " [flags]") }

// writeManPages writes the man pages into a directory and deletes the pages of removed commands.
func writeManPages(dir string, pages []manualPage) error {
	old, err := filepath.Glob(filepath.Join(dir, "l*.1"))
	if err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	for _, p := range pages {
		file := filepath.Join(dir, p.Page()+".1")
		if err := os.WriteFile(file, render("man", manPage{p, pages}), 0o644); err != nil {
			return err
		}
		old = slices.DeleteFunc(old, func(o string) bool { return o == file })
	}
	for _, file := range old {
		if err := os.Remove(file); err != nil {
			return err
		}
	}
	return nil
}

// markdownText escapes special characters of Markdown outside backquotes.
func markdownText(text string) string {
	parts := strings.Split(strings.TrimRight(text, "\n"), "`")
	for i := 0; i < len(parts); i += 2 {
		parts[i] = strings.NewReplacer("*", `\*`, "<", `\<`).Replace(parts[i])
	}
	return strings.Join(parts, "`")
}

// roff escapes a text for groff: a "-" can be copied, no line starts a macro, and text in
// backquotes is bold.
func roff(text string) string {
	escapes := strings.NewReplacer(`\`, `\(rs`, "-", `\-`, "'", `\(aq`, "^", `\(ha`, "~", `\(ti`, `"`, `\(dq`)
	text = escapes.Replace(strings.TrimRight(text, "\n"))
	parts := strings.Split(text, "`")
	for i := 1; i < len(parts); i += 2 {
		parts[i] = `\fB` + parts[i] + `\fR`
	}
	lines := strings.Split(strings.Join(parts, ""), "\n")
	for i, line := range lines {
		if strings.HasPrefix(line, ".") {
			lines[i] = `\&` + line
		}
	}
	return strings.Join(lines, "\n")
}
