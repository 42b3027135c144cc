package cli

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/input"
	"github.com/clustervision/luna/internal/released"
	"github.com/clustervision/luna/inventory"
)

// A command waits for the copies on other heads for copyTime, and for the time of a transfer with copyRate bytes per second.
const (
	copyTime = 30 * time.Second
	copyRate = 10 << 20
)

// withUploads extends a change of netboot entries: it uploads the local files in the fields, and replaces their paths by hashes.
func withUploads(s *session, send sendFunc) sendFunc {
	return func(ctx context.Context, object, name string, fields map[string]any, edit api.Edit) (api.Written, error) {
		var sources input.BootSources
		local, err := resolveFiles(ctx, s, &sources, fields)
		if err != nil {
			return api.Written{}, err
		}
		if len(local) == 0 {
			return send(ctx, object, name, fields, edit)
		}
		try := s.dry().Change
		if s.cmd.Name() == "add" {
			try = s.dry().Add
		}
		w, err := try(ctx, object, name, fields, edit)
		if err != nil {
			return w, err
		}
		for _, warning := range sources.Warnings(local) {
			s.warn("%s", warning)
		}
		if s.DryRun {
			return withoutMissingFiles(w), nil
		}
		limit := copyTime
		for _, f := range local {
			if err := upload(ctx, s, f); err != nil {
				return api.Written{}, fmt.Errorf("upload %s: %w", f.Path, err)
			}
			limit += time.Duration(f.Size/copyRate) * time.Second
		}
		w, err = send(ctx, object, name, fields, edit)
		if err == nil {
			awaitCopies(ctx, s, limit)
		}
		return w, err
	}
}

// withoutMissingFiles removes the warnings that a dry run gets only because it uploads nothing.
func withoutMissingFiles(w api.Written) api.Written {
	isMissing := func(line string) bool { return strings.Contains(line, released.NoNetbootFile) }
	w.Notice = strings.Join(slices.DeleteFunc(strings.Split(w.Notice, "\n"), isMissing), "\n")
	return w
}

// resolveFiles gives each changed field with files its whole new value, and returns the files to upload.
func resolveFiles(ctx context.Context, s *session, sources *input.BootSources, fields map[string]any) (local []input.BootFile, _ error) {
	for _, field := range slices.Sorted(maps.Keys(inventory.NetbootSettings{}.FileFields())) {
		whole, isSet := fields[field].(string)
		added, _ := fields[field+"+"].(string)
		removed, _ := fields[field+"-"].(string)
		if !isSet && added+removed == "" {
			continue
		}
		if !isSet && s.cmd.Name() != "add" {
			entries, err := namedNetboots(ctx, s)
			if err != nil {
				return nil, err
			}
			if len(entries) > 1 {
				return nil, usagef("%[1]s+= and %[1]s-= change one entry at a time", field)
			}
			whole = entries[0].FileFields()[field]
		}
		files, err := changedFiles(sources, whole, added, removed, field == "files")
		if err != nil {
			return nil, input.BadFile("%s: %v", field, err)
		}
		var words []string
		for _, f := range files {
			words = append(words, f.String())
			if f.Path != "" {
				local = append(local, f)
			}
		}
		fields[field] = strings.Join(words, ",")
		delete(fields, field+"+")
		delete(fields, field+"-")
	}
	return local, nil
}

// changedFiles returns a list of files after a change. An added file replaces a file with the same name.
func changedFiles(sources *input.BootSources, whole, added, removed string, takesDirectories bool) ([]input.BootFile, error) {
	files, err := sources.Files(whole, takesDirectories)
	if err != nil {
		return nil, err
	}
	find := func(name string) int {
		return slices.IndexFunc(files, func(f input.BootFile) bool { return f.Name == name })
	}
	for _, f := range inventory.NetbootFiles(removed) {
		at := find(f.Name)
		if at < 0 {
			return nil, fmt.Errorf("the entry has no file %s here: luna netboot show lists the names", f.Name)
		}
		files = slices.Delete(files, at, at+1)
	}
	more, err := sources.Files(added, takesDirectories)
	isAdded := map[string]bool{} // the head refuses two new files with one name
	for _, f := range more {
		isFirst := !isAdded[f.Name]
		isAdded[f.Name] = true
		if at := find(f.Name); at >= 0 && isFirst {
			files[at] = f
		} else {
			files = append(files, f)
		}
	}
	return files, err
}

func upload(ctx context.Context, s *session, f input.BootFile) error {
	content, err := os.Open(f.Path)
	if err != nil {
		return err
	}
	defer content.Close()
	return s.within(0).Upload(ctx, f.SHA256, f.Size, content)
}

// awaitCopies waits until enough heads have the files. The change is made, so a failure is only a warning.
func awaitCopies(ctx context.Context, s *session, limit time.Duration) {
	isInTransfer := func(e api.Netboot) bool { return !e.Ready && len(e.Missing) == 0 }
	waitsFor := s.waitNotes()
	done, _ := await(ctx, limit, 100*time.Millisecond, func(ctx context.Context) (bool, error) {
		waitsFor("the other heads to fetch the files")
		entries, err := namedNetboots(ctx, s)
		return !slices.ContainsFunc(entries, isInTransfer), err
	})
	if !done {
		s.warn("too few heads have the files so far, and they continue to copy them: see luna netboot list and luna status")
	}
}
