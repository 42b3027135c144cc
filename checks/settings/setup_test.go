package settings

import (
	"strings"
	"testing"

	"github.com/clustervision/luna/inventory"
)

func TestFilesAndAccounts(t *testing.T) {
	m := site(t)
	store(t, m, inventory.PublishVersion{OSImage: "o", Head: "h1", Version: inventory.ImageVersion{
		ID: "1123456789abcdef", UIDs: map[string]int{"root": 0, "munge": 101}, GIDs: map[string]int{"root": 0, "munge": 102, "users": 100},
	}})
	store(t, m, document(t, "", `"groups":{"g":{"vars":{"rack":"1"}},"h":{"osimage":"o"}},"files":{"/rack":{"content":"{{.Vars.rack}}","template":true}}`))
	const exported = `"link":null,"owner":null,"mode":null,"template":true,"secret":false,"reload":null,"comment":null`
	for sections, want := range map[string]string{
		`"accounts":{"munge":{"uid":101,"gid":102},"root":{},"ann":{"uid":1000,"group":"users"}}`: "",
		`"accounts":{"munge":{"uid":998,"gid":102}}`:                                              "refused: account 'munge' has the uid 998, but the uid 101 in osimage 'o'",
		`"accounts":{"ann":{"uid":101}}`:                                                          "refused: account 'ann' has the uid 101, which belongs to 'munge' in osimage 'o'",
		`"accounts":{"staff":{"gid":100}}`:                                                        "refused: account 'staff' has the gid 100, which belongs to 'users'",
		`"accounts":{"ann":{"uid":1000,"group":"staff"}}`:                                         "refused: account 'ann' has the primary group 'staff', which is neither",
		`"accounts":{"ann":{"uid":1000,"group":"staff"},"staff":{"gid":50}}`:                      "",
		`"accounts":{"nosuch":{"members":["root"]}}`:                                              "account 'nosuch' has no effect in osimage 'o'",
		`"files":{"/k":{"owner":"munge:102"}}`:                                                    "",
		`"files":{"/k":{"owner":"munge:nosuch"}}`:                                                 "nodes will not get file '/k', because no osimage and no account has a gid for its owner 'nosuch'",
		`"nodes":{"n3":{"group":"h"}}`:                                                            `refused: nothing was changed, because afterwards /rack:1: the template fails for node 'n3'`,
		`"groups":{"g":{"vars":{}}}`:                                                              `refused: nothing was changed, because afterwards /rack:1: the template fails for node 'n1'`,
		`"files":{"/rack":{"content":"\n{{.Vars.row}}"}}`:                                         `refused: /rack:2: the template fails for node 'n1'`,
		`"files":{"%h:/new":{"content":"{{.Vars.later}}","template":true}}`:                       "",
		// An export can have a template that an earlier change has broken, but no syntax error.
		`"files":{"/new":{"content":"{{.Vars.row}}",` + exported + `}}`: "/new:1: the template fails",
		`"files":{"/new":{"content":"{{.Vars.row",` + exported + `}}`:   "refused: /new:1: the template is invalid",
	} {
		if got := review(t, m, document(t, "", sections)); !strings.HasPrefix(got, want) || want == "" && got != "" {
			t.Errorf("%s\ngives %q\n want %q", sections, got, want)
		}
	}
	store(t, m, document(t, "", `"accounts":{"bob":{"uid":1001,"group":"hpc"},"hpc":{"gid":500}}`))
	if got := review(t, m, document(t, inventory.ModeDelete, `"accounts":{"hpc":{}}`)); !strings.HasPrefix(got, "refused: account 'bob' has the primary group") {
		t.Errorf("the deletion of a primary group: %q", got)
	}
	if got := review(t, m, inventory.Rename{Object: "account", Name: "bob", NewName: "munge"}); !strings.HasPrefix(got, "refused: account 'munge' has the uid") {
		t.Errorf("the rename to a user of the osimage: %q", got)
	}
	store(t, m, document(t, "", `"accounts":{"ann":{"uid":101}},"nodes":{"n3":{"group":"h"}}`))
	if all := strings.Join(stored(m.View()), "\n"); !strings.Contains(all, "account 'ann' has the uid 101") || !strings.Contains(all, "node 'n3'") {
		t.Errorf("the status has these faults:\n%s", all)
	}
}
