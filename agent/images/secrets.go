package images

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/clustervision/luna/image/sandbox"
	"github.com/clustervision/luna/inventory"
)

// allFiles returns the files, and the promoted states of those with a draft.
func allFiles(inv *inventory.Inventory) []*inventory.File {
	all := slices.Collect(inv.Files())
	for _, d := range inv.FileDrafts() {
		if d.Promoted != nil {
			all = append(all, d.Promoted)
		}
	}
	return all
}

// secretPaths returns the paths of all secret files. Every node of an osimage can read its files, so a grab must not copy a secret.
func secretPaths(inv *inventory.Inventory) (paths []string) {
	for _, f := range allFiles(inv) {
		if _, path := inventory.SplitFileName(f.Name); f.Secret {
			paths = append(paths, path)
		}
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}

// secretFiles returns the secret files, and the earlier ones in the log. An earlier content does not count if it was public later.
func secretFiles(inv *inventory.Inventory) (files []inventory.File) {
	public := map[string]bool{}
	for _, f := range allFiles(inv) {
		if f.Secret {
			files = append(files, *f)
		} else {
			public[f.Content] = true
		}
	}
	for e := range inv.Entries() { // the newest first
		for _, c := range e.Changes {
			var f inventory.File
			switch {
			case c.Object != "file" || json.Unmarshal(c.Before, &f) != nil:
			case !f.Secret:
				public[f.Content] = true
			case !public[f.Content]:
				files = append(files, f)
			}
		}
	}
	return files
}

func secretContents(inv *inventory.Inventory) (contents [][]byte) {
	for _, f := range secretFiles(inv) {
		content, _ := f.Bytes() // the heads store only valid contents
		contents = append(contents, content)
	}
	return contents
}

// minCopy is the size in bytes from which a secret counts at any path of an image directory. Shorter contents can be equal by chance.
const minCopy = 16

// checkNoSecret refuses an image directory with the content of a secret file. A grab may have copied the file before it became secret.
func checkNoSecret(inv *inventory.Inventory, o *inventory.OSImage) error {
	bySize := map[int64][]inventory.File{}
	for _, f := range secretFiles(inv) {
		content, _ := f.Bytes() // the heads store only valid contents
		if size := int64(len(content)); size >= minCopy {
			bySize[size] = append(bySize[size], f)
		}
		_, path := inventory.SplitFileName(f.Name)
		if file, ok := sandbox.FileIn(o.Path, path); ok && len(content) > 0 {
			if err := checkNoCopy(o, file, f); err != nil {
				return err
			}
		}
	}
	if len(bySize) == 0 {
		return nil
	}
	return filepath.WalkDir(o.Path+"/", func(file string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return nil //nolint:nilerr // the build reports what it cannot read
		}
		if info, err := d.Info(); err == nil {
			return checkNoCopy(o, file, bySize[info.Size()]...)
		}
		return nil
	})
}

// checkNoCopy compares a file of an image directory with secret files.
func checkNoCopy(o *inventory.OSImage, file string, secrets ...inventory.File) error {
	for _, f := range secrets {
		content, _ := f.Bytes() // the heads store only valid contents
		same, err := hasContent(file, content)
		if err != nil {
			return fmt.Errorf("compare with the secret file '%s': %w", f.Name, err)
		}
		if same {
			return inventory.Errorf(inventory.KindRefused, "osimage", o.Name,
				"%s has the content of the secret file '%s', now or in the log, and every node could read it in the image: remove it from the image directory, or give a file of Luna this content with secret=false", file, f.Name)
		}
	}
	return nil
}

func hasContent(file string, content []byte) (bool, error) {
	info, err := os.Stat(file)
	if err != nil || info.Size() != int64(len(content)) {
		return false, err
	}
	has, err := os.ReadFile(file)
	return bytes.Equal(has, content), err
}
