package view

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
)

// FileList returns the rows of luna file list. With drafts, it has a further column, and for all files also the rows of waiting deletions.
func FileList(files []api.File, drafts []api.FileDraft, isAll bool) *Table {
	t := &Table{Header: []string{"Path", "For", "Owner", "Mode", "Bytes", "Kind", "Reload"}}
	states := map[string]string{}
	for _, d := range drafts {
		states[d.Name] = draftState(d)
	}
	add := func(name string, cells ...any) {
		scope, path := inventory.SplitFileName(name)
		row := append([]any{path, cmp.Or(scope, "all nodes")}, cells...)
		if len(drafts) > 0 {
			row = slices.Insert(row, draftColumn, any(orUnset(states[name])))
		}
		t.Add(row...)
	}
	if len(drafts) > 0 {
		t.Header = slices.Insert(t.Header, draftColumn, "Draft")
	}
	for _, f := range files {
		var kinds []string
		if f.Link != nil {
			kinds = append(kinds, "link to "+*f.Link)
		}
		if f.Secret {
			kinds = append(kinds, "secret")
		}
		if f.Template {
			kinds = append(kinds, "template")
		}
		add(f.Name, cmp.Or(Deref(f.Owner), "root"), fmt.Sprintf("%04o", f.Permissions()), f.Size, orUnset(strings.Join(kinds, " ")), orUnset(Deref(f.Reload)))
	}
	for _, d := range drafts {
		if d.After == nil && isAll {
			add(d.Name, Unset, Unset, Unset, Unset, Unset)
		}
	}
	return t
}

// draftColumn is before the reload commands, which can be long.
const draftColumn = 6

func draftState(d api.FileDraft) string {
	text := "changed"
	if d.Before == nil {
		text = "added"
	} else if d.After == nil {
		text = "deleted"
	}
	switch {
	case d.Failure != "":
		return text + ", failed on " + d.Node
	case d.Node != "":
		return text + ", no result on " + d.Node
	}
	return text
}

// AccountHeader is the header of luna account list.
var AccountHeader = []string{"Name", "UID", "GID", "Group", "Members", "Password", "SSH keys"}

// AccountRow returns a row of luna account list.
func AccountRow(a api.Account) []any {
	number := func(id *int) any {
		if id == nil {
			return Unset
		}
		return *id
	}
	return []any{a.Name, number(a.UID), number(a.GID), orUnset(Deref(a.Group)), orUnset(strings.Join(a.Members, ",")), orUnset(a.Password), len(a.Keys())}
}

// AccountTable returns the rows of luna account show.
func AccountTable(a api.Account) *Table {
	fields := map[string]any{"ssh_keys": orUnset(strings.Join(a.Keys(), "\n"))}
	for i, name := range []string{"uid", "gid", "group", "members", "password"} {
		fields[name] = AccountRow(a)[i+1]
	}
	fields["fullname"], fields["home"], fields["shell"] = orUnset(Deref(a.FullName)), orUnset(Deref(a.Home)), orUnset(Deref(a.Shell))
	fields["expires"] = orUnset(Deref(a.Expires))
	fields["aging"] = orUnset(Deref(a.Aging))
	return showTable(a.Name, fields, a.Comment)
}

// VarsText returns the JSON value of a field vars as words NAME=VALUE.
func VarsText(v any) string {
	vars, _ := v.(map[string]any)
	var words []string
	for _, name := range fieldsOf(vars, nil) {
		words = append(words, fmt.Sprint(name, "=", vars[name]))
	}
	return strings.Join(words, " ")
}

func orUnset(text string) string { return cmp.Or(text, Unset) }
