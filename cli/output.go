package cli

import (
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/cli/internal/syntax12"
	"github.com/clustervision/luna/cli/internal/view"
)

// output has the output options of the commands list and show.
type output struct {
	format  string
	raw     bool
	comment bool // print only the comment
}

// list declares the option --output, with the usual formats and further ones.
func (o *output) list(c *cobra.Command, further ...string) {
	o.format = view.FormatTable
	c.Flags().VarP(choice{&o.format, slices.Concat(view.Formats, further)}, "output", "o", "output format")
	syntax12.Modern(c, "output")
}

// show declares the options --output and --raw.
func (o *output) show(c *cobra.Command) {
	o.list(c)
	c.Flags().BoolVarP(&o.raw, "raw", "R", false, "same as -o json")
	c.MarkFlagsMutuallyExclusive("output", "raw")
}

// showObject declares the options --output, --raw and --comment.
func (o *output) showObject(c *cobra.Command) {
	o.show(c)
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
	return asTable().Write(w)
}

// text writes the given words, or v if the format is JSON or YAML.
func (o *output) text(w io.Writer, v any, words string) error {
	if !o.isTable() {
		return o.print(w, v, nil)
	}
	_, err := io.WriteString(w, words)
	return err
}

// isTable reports whether the output format is a table.
func (o *output) isTable() bool { return !o.raw && o.format == view.FormatTable }
