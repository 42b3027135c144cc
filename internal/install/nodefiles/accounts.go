package nodefiles

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/clustervision/luna/internal/install/plan"
)

// noPassword matches no password. Without PAM, sshd would refuse every login of a user whose field begins with "!".
const noPassword = "*"

// mergeAccounts reads the tables, merges the accounts, and writes the tables that differ.
func (r *run) mergeAccounts() {
	changes := lineRecords{}
	needed := len(r.setup.Accounts) > 0 || len(r.record.Lines) > 0
	for i, name := range tablePaths {
		p, err := r.resolve(name, true)
		text := ""
		if err == nil && (needed || len(r.setup.Files) > 0 && (i == tPasswd || i == tGroup)) {
			text, err = r.read(p, maxRead)
		}
		if err != nil && needed {
			r.lost = fmt.Errorf("read %s: %w", name, err)
			return
		}
		r.tables[i] = parseTable(name, text, r.record.Lines, changes)
		r.tables[i].path = p
	}
	if !needed {
		return
	}
	r.merge()
	r.login.keepUser()
	var keyFiles []string
	for _, u := range r.users {
		keyFiles = append(keyFiles, u.home+keyFile)
	}
	r.prefetch(keyFiles, false)
	differ := slices.DeleteFunc(slices.Clone(r.tables[:]), func(t *table) bool { return t.String() == t.text })
	if len(differ) > 0 {
		r.record.Lines = r.record.Lines.with(changes)
		for _, u := range r.users { // saves a further write of the record
			r.record.Homes[u.name] = cmp.Or(r.record.Homes[u.name], u.home)
		}
		r.save()
	}
	for _, t := range differ {
		if err := r.rewrite(t.path, t.text, t.String()); err != nil {
			r.lost = fmt.Errorf("write %s: %w", t.name, err) // the owners of files and homes would not exist
			return
		}
	}
	r.record.Lines = changes
	r.describe("group", tGroup, tGshadow, []string{fID: "gid", fMembers: "members"})
	r.describe("user", tPasswd, tShadow, []string{fID: "uid", fGID: "gid", fFullName: "fullname", fHome: "home", fShell: "shell"})
}

// merge adds the accounts to the tables.
func (r *run) merge() {
	passwd := r.tables[tPasswd]
	group := r.tables[tGroup]
	refused := map[string]bool{}
	each := func(do func(plan.Account) error) {
		for _, a := range r.setup.Accounts {
			if refused[a.Name] {
				continue
			}
			if err := do(a); err != nil {
				refused[a.Name] = true
				r.problem("account %s: %v", a.Name, err)
			}
		}
	}
	uids := passwd.ids()
	gids := group.ids()
	each(func(a plan.Account) error {
		if err := cmp.Or(r.tables.check(a), conflict(passwd, uids, "uid", a.Name, a.UID), conflict(group, gids, "gid", a.Name, a.GID)); err != nil {
			return err
		}
		if a.UID != nil {
			uids[strconv.Itoa(*a.UID)] = a.Name
		}
		if a.GID != nil {
			gids[strconv.Itoa(*a.GID)] = a.Name
			r.tables.addGroup(a.Name, *a.GID)
		}
		return nil
	})
	each(r.mergeUser)
	if refused[rootUser] { // another name can belong to another person on the node, but root is always the administrator
		i := slices.IndexFunc(r.setup.Accounts, func(a plan.Account) bool { return a.Name == rootUser })
		onlyKeys := plan.Account{Name: rootUser, SSHKeys: r.setup.Accounts[i].SSHKeys}
		if r.tables.check(onlyKeys) == nil {
			_ = r.mergeUser(onlyKeys) // the account already has its problem
		}
	}
	for _, t := range []*table{group, r.tables[tGshadow]} { // as userdel does
		for _, fields := range t.byName {
			fields[fMembers] = without(fields[fMembers], func(m string) bool { return passwd.former[m] != nil && !passwd.has(m) })
		}
	}
	each(func(a plan.Account) error {
		r.mergeMembers(a, refused)
		return nil
	})
}

// check returns an error if the tables cannot take an account, apart from its IDs.
func (t tables) check(a plan.Account) error {
	user := a.UID != nil || t[tPasswd].has(a.Name)
	group := a.GID != nil || t[tGroup].has(a.Name)
	fields := a.Name + a.FullName + a.Home + a.Shell + a.Password + strings.Join(a.Members, "")
	switch {
	case strings.ContainsAny(fields, ":\n") || strings.Contains(strings.Join(a.SSHKeys, ""), "\n"):
		return errors.New("a field has a colon or a line break")
	case t[tPasswd].text == "" || t[tGroup].text == "":
		return errors.New("the node has no /etc/passwd or no /etc/group")
	case a.Password != "" && t[tShadow].text == "":
		return errors.New("the node has no /etc/shadow for the password: run pwconv in the osimage")
	case !user && (a.Group+a.FullName+a.Home+a.Shell+a.Password != "" || len(a.SSHKeys) > 0 || !group):
		return errors.New("the osimage has no such user: set the uid of the account")
	case !group && len(a.Members) > 0:
		return errors.New("the osimage has no such group: set the gid of the account")
	}
	return nil
}

// conflict returns an error if a table has the name with another ID, or the ID with another name.
func conflict(t *table, names map[string]string, field, name string, id *int) error {
	if id == nil {
		return nil
	}
	want := strconv.Itoa(*id)
	switch has := t.get(name, fID); {
	case t.has(name) && has != want:
		return fmt.Errorf("the %[1]s is %[2]s, but %[3]s of the node has %[4]s: use the same %[1]s in the account and in the osimage", field, want, t.name, has)
	case !t.has(name) && names[want] != "":
		return fmt.Errorf("the %[1]s %[2]s belongs to '%[3]s' in %[4]s of the node: change the %[1]s in the account or in the osimage", field, want, names[want], t.name)
	}
	return nil
}

func (t tables) addGroup(name string, gid int) {
	if !t[tGroup].has(name) {
		t[tGroup].add(name, "x::")
		t[tGroup].byName[name][fID] = strconv.Itoa(gid)
		t[tGshadow].add(name, "!::")
	}
}

func (r *run) mergeUser(a plan.Account) error {
	passwd := r.tables[tPasswd]
	shadow := r.tables[tShadow]
	isNew := !passwd.has(a.Name)
	if isNew && a.UID == nil {
		return nil // only a group
	}
	if isNew {
		a.Group = cmp.Or(a.Group, a.Name)
	}
	gid, ok := r.tables[tGroup].id(a.Group)
	if !ok && a.Group != "" {
		return fmt.Errorf("the node has no group '%s': set the gid of the account, or another group", a.Group)
	}
	if isNew {
		passwd.add(a.Name, noPassword+"::::/home/"+a.Name+":/bin/bash")
		passwd.byName[a.Name][fID] = strconv.Itoa(*a.UID)
	}
	if a.Group != "" {
		passwd.set(a.Name, fGID, fmt.Sprint(gid))
	}
	passwd.set(a.Name, fFullName, a.FullName)
	passwd.set(a.Name, fHome, a.Home)
	passwd.set(a.Name, fShell, a.Shell)
	locked := len(a.SSHKeys) > 0 && strings.HasPrefix(shadow.get(a.Name, fPassword), "!")
	if strings.Trim(a.Password, "!*") == "" && (a.Password != "" || locked || isNew && shadow.has(a.Name)) {
		a.Password = noPassword
	}
	if shadow.text != "" && (isNew || a.Password != "") {
		shadow.add(a.Name, noPassword+":::::::") // without a date, the password does not expire
		shadow.set(a.Name, fPassword, a.Password)
		passwd.set(a.Name, fPassword, "x")
	}
	u := user{name: a.Name, home: passwd.get(a.Name, fHome), shell: passwd.get(a.Name, fShell), keys: a.SSHKeys, isNew: isNew && passwd.former[a.Name] == nil}
	var err error
	if u.uid, u.gid, err = r.tables.owner(a.Name, ""); err == nil {
		r.users = append(r.users, u)
	}
	return err
}

func (r *run) mergeMembers(a plan.Account, refused map[string]bool) {
	for _, m := range a.Members {
		if refused[m] {
			continue
		}
		if !r.tables[tPasswd].has(m) && !r.hasDirectory() {
			r.Notes = append(r.Notes, fmt.Sprintf("group %s: the node has no user '%s'", a.Name, m))
			continue
		}
		r.tables[tGroup].join(a.Name, m)
		r.tables[tGshadow].join(a.Name, m)
	}
}

var directoryRE = regexp.MustCompile(`(?m)^\s*passwd:[^#\n]*\b(sss|ldap|nis|winbind)\b`)

// hasDirectory reports whether the node also gets users from a directory service.
func (r *run) hasDirectory() bool {
	const nsswitch = "/etc/nsswitch.conf"
	if r.nsswitch == nil {
		text := ""
		if i := slices.IndexFunc(r.setup.Files, func(f plan.File) bool { return f.Path == nsswitch && f.Link == "" }); i >= 0 {
			text = string(r.setup.Files[i].Content)
		} else if p, err := r.resolve(nsswitch, true); err == nil {
			text, _ = r.read(p, maxDiff) // without the file, the node has only local users
		}
		r.nsswitch = &text
	}
	return directoryRE.MatchString(*r.nsswitch) || slices.ContainsFunc(r.tables[tPasswd].lines, isNIS)
}

// describe reports the changes of a table and of its table with the passwords. fields names the fields whose values may be shown.
func (r *run) describe(kind string, public, secret int, fields []string) {
	now := r.tables[public]
	hidden := r.tables[secret]
	was := parseTable("", now.text, nil, nil)
	wasHidden := parseTable("", hidden.text, nil, nil)
	for _, name := range slices.Compact(slices.Sorted(slices.Values(append(sortedKeys(was.byName), sortedKeys(now.byName)...)))) {
		c := Change{Action: Update, Type: kind, Name: name}
		var details []string
		for i, field := range fields {
			if old, value := was.get(name, i), now.get(name, i); field != "" && old != value {
				details = append(details, fmt.Sprintf("%s %s -> %s", field, cmp.Or(old, `""`), cmp.Or(value, `""`)))
			}
		}
		if wasHidden.get(name, fPassword) != hidden.get(name, fPassword) {
			details = append(details, "password")
		}
		switch {
		case !was.has(name):
			c.Action = Add
		case !now.has(name):
			c.Action = Remove
		case slices.Equal(was.byName[name], now.byName[name]) && slices.Equal(wasHidden.byName[name], hidden.byName[name]):
			continue
		default:
			c.Detail = strings.Join(details, ", ")
		}
		r.changed(c)
	}
}
