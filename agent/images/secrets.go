package images

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"slices"

	"github.com/clustervision/luna/internal/image/sandbox"
	"github.com/clustervision/luna/inventory"
)

// secretPaths returns the paths of all secret files. Every node of an osimage can read its files, so a grab must not copy a secret.
func secretPaths(inv *inventory.Inventory) (paths []string) {
	for f := range inv.Files() {
		if _, path := inventory.SplitFileName(f.Name); f.Secret {
			paths = append(paths, path)
		}
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}

// secretContents returns the contents of the secret files, and the earlier ones in the log. An earlier content does not count if it
// is public now.
func secretContents(inv *inventory.Inventory) (contents [][]byte) {
	secret := map[string]bool{}
	for e := range inv.Entries() {
		for _, c := range e.Changes {
			var f inventory.File
			if c.Object == "file" && json.Unmarshal(c.Before, &f) == nil && f.Secret {
				secret[f.Content] = true
			}
		}
	}
	for f := range inv.Files() {
		delete(secret, f.Content)
	}
	for f := range inv.Files() {
		if f.Secret {
			secret[f.Content] = true
		}
	}
	for text := range secret {
		content, _ := inventory.FileSettings{Content: text}.Bytes() // the heads store only valid contents
		contents = append(contents, content)
	}
	return contents
}

// checkNoSecret refuses a tree that has a secret file at its path. A grab may have copied the file before it became secret.
func checkNoSecret(inv *inventory.Inventory, o *inventory.OSImage) error {
	for f := range inv.Files() {
		if !f.Secret {
			continue
		}
		_, path := inventory.SplitFileName(f.Name)
		content, _ := f.Bytes() // the heads store only valid contents
		file, ok := sandbox.FileIn(o.Path, path)
		if !ok || len(content) == 0 {
			continue
		}
		same, err := hasContent(file, content)
		if err != nil {
			return fmt.Errorf("compare with the secret file '%s': %w", f.Name, err)
		}
		if same {
			return inventory.Errorf(inventory.KindRefused, "osimage", o.Name,
				"%s has the content of the secret file '%s', and every node could read it in the image: remove it from the tree, or run luna file set %[2]s secret=false", file, f.Name)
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
