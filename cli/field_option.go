package cli

import (
	"cmp"
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/cli/input"
	"github.com/clustervision/luna/cli/syntax12"
	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/inventory"
)

// declare adds an option for each field, without the fields in except and the fields that are objects.
func (ch *fieldChanges) declare(c *cobra.Command, except ...string) {
	letters := map[string]string{}
	for option := range strings.FieldsSeq(syntax12.Options[ch.object]) {
		name, letter, _ := strings.Cut(option, ":")
		letters[name] = letter
	}
	for _, field := range settableFields(ch.object) {
		if field.Kind() == "object" || slices.Contains(except, field.Name) {
			continue
		}
		letter, old := letters[field.Name]
		f := c.Flags().VarPF(fieldOption{ch, field}, field.Name, letter, field.Doc)
		switch {
		case field.Text == "long" && ch.edits:
			f.NoOptDefVal = withoutText
		case field.Text == "long", field.Kind() == "list":
			old = false
		}
		if !old {
			syntax12.Modern(c, field.Name)
		}
	}
	ch.declareAliases(c, except)
	if ch.edits {
		ch.editor.declare(c)
	}
}

// withoutText is the value of an option such as --comment if the text comes from stdin or from an editor.
const withoutText = "true"

// fieldOption is an option that sets a field.
type fieldOption struct {
	changes *fieldChanges
	field   inventory.Field
}

func (fieldOption) String() string { return "" }

func (o fieldOption) Type() string {
	switch {
	case o.field.Choices != nil:
		return strings.Join(o.field.Choices, "|")
	case o.field.Text == "long":
		return syntax12.TextType
	}
	return cmp.Or(map[string]string{"yes or no": "y|n", "number": "int"}[o.field.Kind()], "string")
}

// Set stores the value. The head checks the value, but a malformed number or boolean is a usage
// error.
func (o fieldOption) Set(text string) error {
	if err := input.CheckUTF8(text, "the value"); err != nil {
		return err
	}
	switch {
	case o.field.Text == "long":
		return o.setText(text)
	case o.field.Kind() == "list":
		o.changes.options = append(o.changes.options, o.field.Name+"="+text)
		return nil
	case o.field.Type == reflect.TypeFor[netip.Addr]():
		text = o.changes.address(text)
	}
	value, err := o.field.Parse(text)
	o.changes.fields[o.field.Name] = value
	return err
}

// setText takes the value of an option for a long text. A single word is hardly a script, but rather the name of its file.
func (o fieldOption) setText(text string) error {
	ch, name := o.changes, o.field.Name
	isWord := len(strings.Fields(text)) == 1 && !strings.HasPrefix(text, "@")
	switch {
	case ch.edits && text == withoutText:
		ch.texts = lists.AppendNew(ch.texts, name)
	case isWord && !slices.Contains([]string{"comment", "content"}, name):
		return fmt.Errorf("write %s=@%s to read a file, or %[1]s=%[2]s to store this word", name, text)
	default:
		ch.options = append(ch.options, name+"="+text)
	}
	return nil
}
