package cli

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/local"
	"github.com/clustervision/luna/cli/view"
	"github.com/clustervision/luna/inventory"
)

// read returns the fields of the files in the source, by name.
func (w *fileChange) read(ctx context.Context, s *session, scope, target string) (map[string]map[string]any, inventory.Mode, error) {
	source, err := w.readSource(ctx, s, target)
	if err != nil {
		return nil, "", err
	}
	present, err := s.Files(ctx, "")
	if err != nil {
		return nil, "", err
	}
	known := map[string]api.File{}
	for _, f := range present {
		known[f.Name] = f
	}
	files := map[string]map[string]any{}
	for _, f := range source.Files {
		name := inventory.FileName(scope, f.Path)
		old, exists := known[name]
		files[name], err = w.fieldsOf(s, f, old.Template && !source.IsDir, exists && old.Link == nil)
		if err != nil {
			return nil, "", err
		}
		if exists && old.Link == nil {
			w.compareAccess(s, f, old)
		}
		if _, decided := w.ch.fields["secret"]; f.IsPrivate() && !decided && !old.Secret && files[name]["secret"] != true {
			s.warn("not all users can read %s, but file '%s' is not secret: logs, exports and readers show its content. `luna file set` with --secret hides the content", f.Source, name)
		}
	}
	if source.IsDir {
		return files, inventory.ModeApply, nil
	}
	return files, inventory.ModeChange, nil
}

// readSource reads the source, and names what the nodes do not get.
func (w *fileChange) readSource(ctx context.Context, s *session, target string) (local.Source, error) {
	source, err := local.ReadFiles(w.source, target, s.cmd.InOrStdin())
	if err = cmp.Or(err, source.CheckWarewulf(w.ch.fields["template"] == true)); err != nil {
		return source, err
	}
	warnings, err := local.SetAccess(ctx, source.Files, w.source, target)
	for _, text := range warnings {
		s.warn("%s", text)
	}
	for _, f := range source.Files {
		if f.Path == "/etc/hosts" && f.Link == "" && !bytes.Contains(f.Content, []byte("localhost")) {
			s.warn("nodes may not resolve localhost with this /etc/hosts: add the line `127.0.0.1 localhost` to %s", f.Source)
		}
	}
	if w.source == "-" && w.adds && w.ch.fields["secret"] == nil && local.IsPrivateFile(s.cmd.InOrStdin()) {
		s.warn("not all users can read the file on stdin, but %s is not secret: `luna file set` with --secret closes the file", target)
	}
	if target == "/" && slices.ContainsFunc(source.Files, func(f local.File) bool { return strings.HasPrefix(f.Path, "/rootfs/") }) {
		s.warn("nodes get a directory /rootfs: for an overlay of Warewulf, delete the files below /rootfs/, and add %s", filepath.Join(w.source, "rootfs"))
	}
	if source.LeftOut != nil {
		s.warn("empty directories and the files of editors are left out: %s", strings.Join(source.LeftOut, ", "))
	}
	if i := slices.IndexFunc(source.Files, func(f local.File) bool { return f.Author != 0 }); i >= 0 && w.ch.fields["owner"] == nil {
		s.warn("%s belongs to uid %d, and new files of this person belong to root on the nodes: --owner sets another owner", w.source, source.Files[i].Author)
	}
	return source, err
}

// compareAccess names the owner and the mode of a source, if an existing file keeps another owner or a wider mode.
func (w *fileChange) compareAccess(s *session, f local.File, old api.File) {
	if _, given := w.ch.fields["mode"]; !given && f.IsRegular && old.Permissions()&^f.Mode&0o6066 != 0 {
		s.warn("file '%s' keeps the mode %04o, which permits more than %s: --mode %04o takes the mode of the source", old.Name, old.Permissions(), f.Source, f.Mode)
	}
	owner := cmp.Or(view.Deref(old.Owner), "root")
	if _, given := w.ch.fields["owner"]; !given && f.Owner != "" && f.Owner != owner && f.Owner != owner+":"+owner {
		s.warn("file '%s' keeps the owner %s: --owner %s takes the owner of %s", old.Name, owner, f.Owner, f.Source)
	}
}

// fieldsOf returns the fields for a source. The options of the command have priority.
func (w *fileChange) fieldsOf(s *session, f local.File, wasTemplate, exists bool) (map[string]any, error) {
	fields := map[string]any{"link": f.Link, "template": f.Template || wasTemplate}
	if !exists && f.Owner != "" {
		fields["owner"] = f.Owner
	}
	if !exists && f.IsRegular && w.ch.fields["mode"] == nil {
		if _, given := w.ch.fields["owner"]; given && f.Mode&0o6000 != 0 {
			s.warn("%s loses its setuid and setgid bits with --owner: --mode %04o keeps them", f.Source, f.Mode)
			f.Mode &^= 0o6000
		}
		if w.ch.fields["secret"] == true {
			f.Mode &^= 0o077
		}
		fields["mode"] = fmt.Sprintf("%04o", f.Mode)
	}
	maps.Copy(fields, w.ch.fields)
	if f.Link != "" {
		fields["content"], fields["template"], fields["secret"] = "", false, false
		return fields, nil
	}
	if _, decided := fields["secret"]; !decided && !exists && f.IsPrivate() {
		mode := inventory.FileSettings{Mode: new(fmt.Sprint(fields["mode"]))}
		if fields["secret"] = mode.Permissions()&0o006 == 0; fields["secret"] == true {
			notices(s, []string{fmt.Sprintf("%s is a secret file with mode %s, because not all users can read %s", f.Path, fields["mode"], f.Source)})
		}
	}
	content, warning, err := f.Field(fields["template"] == true)
	if fields["content"] = content; warning != "" {
		s.warn("%s", warning)
	}
	return fields, err
}
