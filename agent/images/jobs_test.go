package images

import (
	"slices"
	"testing"
	"time"

	"github.com/clustervision/luna/inventory"
)

func TestGrabLeavesOutSecretFiles(t *testing.T) {
	tx := inventory.Empty().Begin()
	for name, secret := range map[string]bool{"/etc/motd": false, "/etc/key": true, "n1:/etc/key": true, "%g:/etc/keytab": true} {
		tx.Put(&inventory.File{ID: tx.NewID(), Name: name, Secret: secret})
	}
	if got, want := secretPaths(tx.Commit(1)), []string{"/etc/key", "/etc/keytab"}; !slices.Equal(got, want) {
		t.Errorf("a grab leaves out %q, want %q", got, want)
	}
}

func TestGrabKnowsEarlierSecrets(t *testing.T) {
	inv := inventory.Empty()
	for _, settings := range []inventory.FileSettings{{Content: "never secret"}, {Content: "old", Secret: true}, {Content: "released", Secret: true}, {Content: "released"}} {
		tx := inv.Begin()
		tx.Enter(inventory.FormatVersion, time.Unix(1, 0))
		tx.Put(&inventory.File{ID: 1, Name: "/etc/key", FileSettings: settings})
		tx.Log(inventory.Envelope{Command: inventory.Apply{}})
		inv = tx.Commit(inv.Index + 1)
	}
	if got := secretContents(inv); len(got) != 1 || string(got[0]) != "old" {
		t.Errorf("the secret contents are %q, want only the old one", got)
	}
}
