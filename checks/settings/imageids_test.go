package settings

import (
	"fmt"
	"testing"

	"github.com/clustervision/luna/inventory"
)

// TestIncompleteIDs: a name can be in the part of /etc/group that the version does not store.
func TestIncompleteIDs(t *testing.T) {
	ids := map[string]int{}
	for i := range 2000 {
		ids[fmt.Sprint("u", i)] = i
	}
	m := site(t)
	store(t, m, inventory.PublishVersion{OSImage: "o", Head: "h1", Version: inventory.ImageVersion{ID: "1123456789abcdef", UIDs: ids, GIDs: ids}})
	if got := review(t, m, document(t, "", `"accounts":{"ann":{"uid":5000,"group":"late"}},"files":{"/a":{"owner":"late"}}`)); got != "" {
		t.Error(got)
	}
}
