package cli

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/syntax12"
	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/internal/plural"
	"github.com/clustervision/luna/inventory"
)

func groupClone(a *app) *cobra.Command {
	var to, osimage string
	var withFiles bool
	c := named(&cobra.Command{
		Use:   "clone NAME NEW [osimage=OSIMAGE]",
		Short: "Copy the settings of a group to a new group, without the nodes",
		Long: `Copy the settings of a group to a new group, without the nodes. With --files, the same
change also copies the group's files, including secrets and templates. Otherwise the
command names the files that it leaves out.`,
		Example: "  luna group clone compute gpu\n  luna group clone compute trial --files osimage=other",
		RunE: a.do(func(ctx context.Context, s *session) error {
			group, err := groupFields(ctx, s)
			if err != nil {
				return err
			}
			if s.given("osimage") && osimage != group["osimage"] {
				group["osimage"] = osimage
				delete(group, "version") // a pin belongs to the former osimage
			}
			d := map[string]any{"luna": inventory.DocumentVersion, "groups": map[string]any{to: group}}
			if withFiles {
				if d["files"], err = copiesOfFiles(ctx, s, to); err != nil {
					return err
				}
			}
			b, err := json.Marshal(d)
			if err != nil {
				return err
			}
			if err := s.done(s.Apply(ctx, b, inventory.ModeAdd)); err != nil || withFiles {
				return err
			}
			warnLeftOut(ctx, s, to)
			return nil
		}),
	})
	f := c.Flags()
	f.StringVarP(&to, "to", "t", "", "NEW as an option")
	f.BoolVar(&withFiles, "files", false, "also copy the files of the group")
	f.StringVar(&osimage, "osimage", "", "osimage of the new group, instead of the same osimage and pinned version")
	syntax12.Modern(c, "files", "osimage")
	required(c, "to")
	return optionsAsKeys(secondArgument(c, "to"), "osimage")
}

// groupFields returns the fields of the group that the command names, also those that only a newer head knows.
func groupFields(ctx context.Context, s *session) (map[string]any, error) {
	export, err := s.ExportObjectJSON(ctx, "group", s.name)
	if err != nil {
		return nil, err
	}
	var d struct{ Groups map[string]map[string]any }
	err = json.Unmarshal(export, &d)
	return d.Groups[s.name], err
}

// groupFiles lists the files of the group that the command names.
func groupFiles(ctx context.Context, s *session) ([]api.File, error) {
	all, err := s.Files(ctx, "")
	return slices.DeleteFunc(all, func(f api.File) bool { return f.Scope != "%"+s.name }), err
}

// copiesOfFiles returns the files of the named group as files of another group.
func copiesOfFiles(ctx context.Context, s *session, to string) (inventory.Objects[inventory.FileSettings], error) {
	files, err := groupFiles(ctx, s)
	copies := inventory.Objects[inventory.FileSettings]{}
	for _, listed := range files {
		if listed.Draft { // the copy would need no canary
			return nil, refusef("file", listed.Name, "file '%s' has a draft: sync or promote it before you copy the files", listed.Name)
		}
		f, err := s.File(ctx, listed.Name, "", true)
		if err != nil {
			return nil, err
		}
		copies[inventory.FileName("%"+to, f.Path)] = inventory.Whole(f.FileSettings)
	}
	return copies, err
}

func warnLeftOut(ctx context.Context, s *session, to string) {
	files, _ := groupFiles(ctx, s) // the group exists by now, so an error must not fail the command
	paths := lists.Map(files, func(f api.File) string { return f.Path })
	if paths == nil {
		return
	}
	remedy := "add --files"
	if !s.DryRun {
		remedy = "run `luna group delete " + to + "`, and repeat this command with --files"
	}
	s.warn("the copy lacks %s of group '%s': %s. For a complete copy, %s", plural.Count(len(paths), "file", "files"), s.name, plural.List(paths), remedy)
}
