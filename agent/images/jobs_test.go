package images

import (
	"slices"
	"testing"

	"github.com/clustervision/luna/inventory"
)

func TestGrabLeavesOutSecretFiles(t *testing.T) {
	tx := inventory.Empty().Begin()
	for name, secret := range map[string]bool{"/etc/motd": false, "/etc/key": true, "n1:/etc/key": true, "%g:/etc/keytab": true} {
		tx.Put(&inventory.File{ID: tx.NewID(), Name: name, FileSettings: inventory.FileSettings{Secret: secret}})
	}
	if got, want := secretPaths(tx.Commit(1)), []string{"/etc/key", "/etc/keytab"}; !slices.Equal(got, want) {
		t.Errorf("a grab leaves out %q, want %q", got, want)
	}
}
