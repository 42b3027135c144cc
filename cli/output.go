package cli

import (
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/cli/syntax12"
	"github.com/clustervision/luna/cli/view"
)

// output has the output options of the commands list and show.
type output struct {
	cmd     *cobra.Command
	format  string // "" without --output
	raw     bool
	comment bool // print only the comment
	all     bool // print long texts completely
	// alwaysPlain is set for a command without a released table: it prints borders only with -o table.
	alwaysPlain bool
}

// list declares the option --output, with the usual formats and further ones.
func (o *output) list(c *cobra.Command, further ...string) {
	o.cmd = c
	c.Flags().VarP(choice{&o.format, slices.Concat(view.Formats, further)}, "output", "o", "output format")
	syntax12.Modern(c, "output")
}

// show declares the options --output and --raw.
func (o *output) show(c *cobra.Command) {
	o.list(c)
	c.Flags().BoolVarP(&o.raw, "raw", "R", false, "same as -o json")
	c.MarkFlagsMutuallyExclusive("output", "raw")
}

// showAll declares the options --output, --raw and --all.
func (o *output) showAll(c *cobra.Command) {
	o.show(c)
	c.Flags().BoolVarP(&o.all, "all", "a", false, "print long texts completely, and in a bordered table all settings")
	syntax12.Modern(c, "all")
}

// showObject declares the options --output, --raw, --all and --comment.
func (o *output) showObject(c *cobra.Command) {
	o.showAll(c)
	c.Flags().BoolVarP(&o.comment, "comment", "C", false, "print the comment")
	c.MarkFlagsMutuallyExclusive("output", "raw", "comment")
}

// print writes v as JSON, as YAML, as names, or as the table of asTable.
func (o *output) print(w io.Writer, v any, asTable func() *view.Table) error {
	switch {
	case o.raw || o.format == view.FormatJSON:
		return view.WriteJSON(w, v)
	case o.format == view.FormatYAML:
		return view.WriteYAML(w, v)
	case o.format == view.FormatNames:
		return view.WriteNames(w, v)
	}
	if o.isPlain() {
		return asTable().WritePlain(w)
	}
	return asTable().Write(w)
}

// isPlain reports whether the output is a table without borders.
func (o *output) isPlain() bool {
	if o.alwaysPlain && o.format == "" {
		return true
	}
	return o.isTable() && isPlain(o.cmd, o.cmd.OutOrStdout())
}

func (o *output) isBordered() bool { return o.isTable() && !o.isPlain() }

// settings returns the table of luna OBJECT show in the style of the output.
func (o *output) settings(plain, bordered *view.Table) *view.Table {
	if !o.isPlain() {
		return bordered
	}
	if !o.all {
		plain.Abridge()
	}
	return plain
}

// text writes the given words, or v if the format is JSON or YAML.
func (o *output) text(w io.Writer, v any, words string) error {
	if !o.isTable() {
		return o.print(w, v, nil)
	}
	_, err := io.WriteString(w, words)
	return err
}

// isTable reports whether the output format is a table of either style.
func (o *output) isTable() bool { return !o.raw && (o.format == "" || isStyle(o.format)) }
