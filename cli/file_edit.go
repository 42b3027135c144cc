package cli

import (
	"bytes"
	"context"
	"os"
	"path"
	"reflect"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/input"
	"github.com/clustervision/luna/cli/local"
	"github.com/clustervision/luna/cli/terminal"
	"github.com/clustervision/luna/inventory"
)

func fileEdit(a *app) *cobra.Command {
	var scope fileScope
	c := &cobra.Command{
		Use:         "edit PATH",
		Annotations: arguments("file"),
		Short:       "Edit the content of a file in $EDITOR",
		Long: `Edit the content of a file in $EDITOR. Without a terminal, the new content can come from
stdin. luna file set changes the owner, the mode and the other fields.
` + aboutScopes,
		Example: "  luna file edit /etc/motd\n  luna file edit /etc/hosts --group gpu",
		Args:    oneArgument("PATH"),
		RunE: a.do(func(ctx context.Context, s *session) error {
			of, target, err := scope.split(ctx, s)
			if err != nil {
				return err
			}
			f, err := s.File(ctx, inventory.FileName(of, target), "", true)
			if err != nil {
				return explainFile(ctx, s, err)
			}
			return editFile(ctx, s, f)
		}),
	}
	scope.declare(c, "the file for this node")
	return c
}

func editFile(ctx context.Context, s *session, f api.File) error {
	if f.Link != nil {
		return refusef("file", f.Name, "file '%s' is a symbolic link: `luna file set %[1]s link=TARGET` changes it", f.Name)
	}
	before, err := f.Bytes()
	if err != nil {
		return err
	}
	edited, err := editedContent(ctx, s, before, path.Base(f.Path))
	switch {
	case err != nil:
		return err
	case bytes.Equal(before, edited):
		s.note("no difference")
		return nil
	case len(edited) == 0:
		return refusef("file", f.Name, "the new content is empty, so nothing was changed: `luna file set %s content=` empties the file", f.Name)
	}
	if err = storeContent(ctx, s, f, edited); err != nil {
		keepEdited(s, "*-"+path.Base(f.Path), string(edited))
	}
	return err
}

// editedContent returns the bytes on stdin, or else those that the editor has saved.
func editedContent(ctx context.Context, s *session, before []byte, name string) ([]byte, error) {
	if stdin := s.cmd.InOrStdin(); !terminal.Is(stdin) {
		content, err := input.ReadUpTo(stdin, "stdin", input.MaxFile)
		if err != nil || len(content) > 0 || os.Getenv("EDITOR") == "" {
			return content, err
		}
	}
	return editBytes(ctx, s, before, name)
}

// storeContent replaces the content of a file, unless somebody has changed the file since it was read.
func storeContent(ctx context.Context, s *session, f api.File, edited []byte) error {
	now, err := s.File(ctx, f.Name, "", true)
	if err != nil {
		return err
	}
	if !reflect.DeepEqual(f, now) {
		return refusef("file", f.Name, "file '%s' was changed during the edit, and nothing was changed now: edit the file again", f.Name)
	}
	source := local.File{Path: f.Path, Source: "the new content", Content: edited}
	content, warning, err := source.Field(f.Template)
	if err != nil {
		return err
	}
	if warning != "" {
		s.warn("%s", warning)
	}
	return applySection(ctx, s, "file", map[string]map[string]any{f.Name: {"content": content}}, inventory.ModeChange)
}
