package fsm

import (
	"fmt"
	"slices"
	"strings"

	"github.com/clustervision/luna/inventory"
)

// documentSetup applies the files and the accounts of a document.
type documentSetup struct{ *document }

// files adds and changes files. The groups and the nodes of the document must be final.
func (d documentSetup) files() error {
	for _, name := range d.doc.Names("file") {
		old, ok := d.tx.File(name)
		p, err := inventory.DropMasked(d.doc.Files[name], ok, name)
		if err != nil {
			return err
		}
		f := inventory.File{Name: name}
		if ok {
			f = *old
		} else if f.ID, err = add(d.document, "file", name, p); err != nil {
			return err
		}
		p.Into(&f.FileSettings)
		if object, of := scopeOf(name); of != "" && d.tx.Named(object, of) == nil {
			return inventory.Errorf(inventory.KindNotFound, "file", name, "file '%s' is for %s '%s', which does not exist", name, object, of)
		}
		switch {
		case f.Link != nil && (f.Content != "" || f.Template || f.Secret):
			return inventory.Errorf(inventory.KindInvalid, "file", name, "file '%s' cannot be a link and have a content, a template or a secret: unset one of the fields", name)
		case f.Secret && f.Permissions()&0o006 != 0:
			return inventory.Errorf(inventory.KindInvalid, "file", name, "file '%s' is secret, but its mode %s gives access to all users: use a mode such as 0600", name, *f.Mode)
		}
		d.tx.Put(&f)
	}
	return nil
}

// scopeOf returns the group or the node in the name of a file. The name is "" for a file of all nodes or of a tag.
func scopeOf(file string) (object, name string) {
	scope, _ := inventory.SplitFileName(file)
	if group, ok := strings.CutPrefix(scope, "%"); ok && group != "" {
		return "group", group
	}
	if strings.HasPrefix(scope, "@") {
		return "", ""
	}
	return "node", scope
}

// filesOf returns the files of a group or a node, and the text before its name in the names of the files.
func filesOf(inv *inventory.Inventory, o any) (files []*inventory.File, sigil string) {
	switch o := o.(type) {
	case *inventory.Group:
		return slices.Collect(inv.FilesIn("%" + o.Name)), "%"
	case *inventory.Node:
		return slices.Collect(inv.FilesIn(o.Name)), ""
	}
	return nil, ""
}

// renameFiles moves the files of a group or a node to its new name.
func renameFiles(tx *inventory.Tx, o any, name string) {
	files, sigil := filesOf(&tx.Inventory, o)
	for _, f := range files {
		_, path := inventory.SplitFileName(f.Name)
		tx.Put(inventory.Renamed(f, inventory.FileName(sigil+name, path)))
	}
}

// checkFiles returns an error if the group or the node of a file does not exist.
func checkFiles(inv *inventory.Inventory) error {
	for f := range inv.Files() {
		if object, of := scopeOf(f.Name); of != "" && inv.Named(object, of) == nil {
			return gone("file", f.Name, object)
		}
	}
	return nil
}

func (d documentSetup) accounts() error {
	for _, name := range d.doc.Names("account") {
		old, ok := d.tx.Account(name)
		p, err := inventory.DropMasked(d.doc.Accounts[name], ok, name)
		if err != nil {
			return err
		}
		a := inventory.Account{Name: name}
		if ok {
			a = *old
		} else if a.ID, err = add(d.document, "account", name, p); err != nil {
			return err
		}
		p.Into(&a.AccountSettings)
		if !ok && a.Group == nil && !p.Has("gid") { // a new user gets an own group, as with useradd
			a.GID = a.UID
		}
		d.tx.Put(&a)
	}
	if len(d.doc.Accounts) == 0 {
		return nil
	}
	if err := checkAccounts(&d.tx.Inventory); err != nil {
		return inventory.Errorf(inventory.KindRefused, "account", "", "%v", err)
	}
	return nil
}

// checkAccounts returns an error if two users or two groups have the same ID. Only root can have the ID 0.
func checkAccounts(inv *inventory.Inventory) error {
	users, groups := map[int]string{0: "root"}, map[int]string{0: "root"}
	claim := func(owners map[int]string, field string, id *int, name string) error {
		switch {
		case id == nil:
			return nil
		case name == "root" && *id != 0:
			return fmt.Errorf("the %s of account 'root' must be 0", field)
		case owners[*id] != "" && owners[*id] != name:
			return fmt.Errorf("accounts '%s' and '%s' would have the same %s %d", owners[*id], name, field, *id)
		}
		owners[*id] = name
		return nil
	}
	for a := range inv.Accounts() {
		if err := claim(users, "uid", a.UID, a.Name); err != nil {
			return err
		}
		if err := claim(groups, "gid", a.GID, a.Name); err != nil {
			return err
		}
	}
	return nil
}
