package cli

import (
	"context"
	"errors"
	"os"
	"reflect"
	"strings"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/cli/input"
	"github.com/clustervision/luna/cli/terminal"
	"github.com/clustervision/luna/cli/view"
	"github.com/clustervision/luna/inventory"
)

// editObjectCommand returns the command that edits an object as a document.
func editObjectCommand(a *app, object string) *cobra.Command {
	return named(&cobra.Command{
		Use:     "edit NAME",
		Short:   "Edit the " + object + " as YAML in $EDITOR",
		Long:    "Edit the " + object + " as YAML in $EDITOR. Afterwards the command\nshows the changes and asks for confirmation.",
		Example: "  luna " + object + " edit " + map[bool]string{true: "node017", false: "old"}[object == "node"],
		RunE: a.do(ofOneObject(object, func(ctx context.Context, s *session) error {
			d, err := s.ExportObject(ctx, object, s.name)
			if err != nil {
				return err
			}
			var text strings.Builder
			if err := view.WriteYAML(&text, d); err != nil {
				return err
			}
			edited, err := (&editor{}).edit(ctx, s, text.String(), s.name+".yaml")
			if err != nil {
				return err
			}
			err = applyEdited(ctx, s, object, d, edited)
			if err != nil {
				keepEdited(s, s.name+"-*.yaml", edited)
			}
			return err
		})),
	})
}

// applyEdited applies the edited document of an object. before is the document at the start of the edit.
func applyEdited(ctx context.Context, s *session, object string, before inventory.Document, edited string) error {
	doc, err := input.ParseDocument(s.name+".yaml", []byte(edited))
	if err != nil {
		return err
	}
	for name := range doc.Lines {
		if name != inventory.SectionOf(object)+"/"+s.name {
			return refusef(object, s.name, "the file must contain only %s '%s': luna %s rename changes the name", object, s.name, object)
		}
	}
	now, err := s.ExportObject(ctx, object, s.name)
	if err != nil {
		return err
	}
	if !reflect.DeepEqual(before, now) {
		return refusef(object, s.name, "%s '%s' was changed during the edit, and nothing was changed now: edit the %s again", object, s.name, object)
	}
	p := applying{mode: inventory.ModeReplace, yes: !terminal.Is(s.cmd.InOrStdin())}
	return p.applyDocument(ctx, s, doc)
}

// keepEdited stores the edited text after an error, and prints the path.
func keepEdited(s *session, pattern, edited string) {
	f, err := os.CreateTemp("", "luna-"+pattern)
	if err != nil {
		return
	}
	_, err = f.WriteString(edited)
	if errors.Join(err, f.Close()) == nil {
		notices(s, []string{"the edited text is in " + f.Name()})
	}
}
