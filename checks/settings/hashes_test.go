package settings

import (
	"strings"
	"testing"

	"github.com/clustervision/luna/inventory"
)

func TestMissingHashes(t *testing.T) {
	m := site(t)
	v := inventory.ImageVersion{ID: "1123456789abcdef", MissingHashes: []string{"$7$", "$y$"}}
	store(t, m, inventory.PublishVersion{OSImage: "o", Head: "h1", Version: v})
	const warning = "ann cannot log in with a password on osimage 'o', whose libcrypt has no hashes of the type $y$: set a hash from 'openssl passwd -6'"
	account := func(hash string) string { return `"accounts":{"ann":{"uid":5000,"password":"` + hash + `"}}` }
	for hash, want := range map[string]string{"$y$j9T$salt$hash": warning, "!$y$j9T$salt$hash": "", "$6$salt$hash": ""} {
		if got := review(t, m, document(t, "", account(hash))); got != want {
			t.Errorf("%s: got %q, want %q", hash, got, want)
		}
	}
	store(t, m, document(t, "", account("$y$j9T$salt$hash")))
	o, _ := m.View().OSImage("o")
	if got := strings.Join(OfVersion(m.View(), o.ID, v), "\n"); !strings.Contains(got, warning) {
		t.Errorf("a pack does not warn: %q", got)
	}
}
