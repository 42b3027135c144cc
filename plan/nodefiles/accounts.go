package nodefiles

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/plan/problem"
)

// noPassword matches no password. Without PAM, sshd would refuse every login of a user whose field begins with "!".
const noPassword = "*"

// merger is the step of a run for the tables.
type merger struct{ *run }

// mergeAccounts reads the tables, merges the accounts, and writes the tables that differ.
func (r merger) mergeAccounts() {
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
		r.tables[i] = parseTable(name, text, nil, nil)
		r.tables[i].path = p
	}
	if !needed {
		return
	}
	before := r.tables
	changes := r.mergeAccepted(before)
	r.login.keepUser()
	differ := slices.DeleteFunc(slices.Clone(r.tables[:]), func(t *table) bool { return t.String() == t.text })
	if len(differ) > 0 {
		r.record.Lines = r.record.Lines.with(changes)
		for _, u := range r.users { // saves a further write of the record
			r.record.Homes[u.name] = cmp.Or(r.record.Homes[u.name], u.home)
		}
		r.save()
	}
	for _, t := range differ {
		if err := r.put(r.rewriting(t.path, t.text, t.String())); err != nil {
			r.lost = fmt.Errorf("write %s: %w", t.name, err) // the owners of files and homes would not exist
			return
		}
	}
	r.record.Lines = changes
	r.describe(before, "group", tGroup, tGshadow, []string{fID: "gid", fMembers: "members"})
	r.describe(before, "user", tPasswd, tShadow, []string{fID: "uid", fGID: "gid", fFullName: "fullname", fHome: "home", fShell: "shell"})
}

// mergeAccepted merges the accounts that the node can take. A refused account keeps its present lines. Their IDs can conflict with
// further accounts, so the merge starts again after each refusal.
func (r merger) mergeAccepted(before tables) (changes lineRecords) {
	for count := -1; count != len(r.refused); {
		count = len(r.refused)
		var undone lineRecords
		undone, changes = r.record.Lines.split(func(name string) bool { return r.refused[name] != nil })
		for i, t := range before {
			r.tables[i] = parseTable(t.name, t.text, undone, changes)
			r.tables[i].path = t.path
		}
		r.users = nil
		r.merge(before[tPasswd])
	}
	for _, a := range r.setup.Accounts {
		r.mergeMembers(a)
	}
	return changes
}

// refuse reports an account that the node cannot take. A user of Luna with the same uid stays, because the account may have been renamed.
func (r merger) refuse(a plan.Account, present *table, err error) {
	r.refused[a.Name] = err
	kept := a.Name
	if a.UID != nil && r.record.Homes[a.Name] == "" {
		other := present.ids()[strconv.Itoa(*a.UID)]
		if r.record.Lines[present.name+":"+other].Added && !slices.ContainsFunc(r.setup.Accounts, func(a plan.Account) bool { return a.Name == other }) {
			kept = other
			r.refused[other] = err
		}
	}
	if kept != rootUser && r.record.Homes[kept] != "" {
		err = fmt.Errorf("%w. Until then, user %s keeps the earlier password, keys and expiry", err, kept)
	}
	r.problem(problem.Account, a.Name, "account %s: %v", a.Name, err)
}

// merge adds the accounts to the tables, without the members. present is /etc/passwd before the run.
func (r merger) merge(present *table) {
	passwd := r.tables[tPasswd]
	group := r.tables[tGroup]
	each := func(do func(plan.Account) error) {
		for _, a := range r.setup.Accounts {
			if r.refused[a.Name] != nil {
				continue
			}
			if err := do(a); err != nil {
				r.refuse(a, present, err)
			}
		}
	}
	count := len(r.refused)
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
	if len(r.refused) > count {
		return // a refused group comes back first, because users need it
	}
	each(func(a plan.Account) error { return r.mergeUser(a, present) })
	if r.refused[rootUser] != nil { // another name can belong to another person on the node, but root is always the administrator
		i := slices.IndexFunc(r.setup.Accounts, func(a plan.Account) bool { return a.Name == rootUser })
		onlyKeys := plan.Account{Name: rootUser, SSHKeys: r.setup.Accounts[i].SSHKeys}
		if r.tables.check(onlyKeys) == nil {
			_ = r.mergeUser(onlyKeys, present) // the account already has its problem
		}
	}
	for _, t := range []*table{group, r.tables[tGshadow]} { // as userdel does
		for _, fields := range t.byName {
			fields[fMembers] = without(fields[fMembers], func(m string) bool { return passwd.former[m] != nil && !passwd.has(m) })
		}
	}
}

// check returns an error if the tables cannot take an account, apart from its IDs.
func (t tables) check(a plan.Account) error {
	user := a.UID != nil || t[tPasswd].has(a.Name)
	group := a.GID != nil || t[tGroup].has(a.Name)
	fields := a.Name + a.FullName + a.Home + a.Shell + a.Password + strings.Join(a.Members, "")
	switch {
	case strings.ContainsAny(fields, ":\n") || strings.Contains(a.Dates+strings.Join(a.SSHKeys, ""), "\n"):
		return errors.New("a field has a colon or a line break")
	case t[tPasswd].text == "" || t[tGroup].text == "":
		return errors.New("the node has no /etc/passwd or no /etc/group")
	case a.Password+a.Dates != "" && t[tShadow].text == "":
		return errors.New("the node has no /etc/shadow for the password and the expiry: run pwconv in the osimage")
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

func (r merger) mergeUser(a plan.Account, present *table) error {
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
	if shadow.text != "" && (isNew || a.Password+a.Dates != "") {
		shadow.add(a.Name, noPassword+":::::::") // without a date, the password does not expire
		shadow.set(a.Name, fPassword, a.Password)
		passwd.set(a.Name, fPassword, "x")
		for i, value := range strings.Split(a.Dates, ":") {
			shadow.set(a.Name, fDates+i, value)
		}
	}
	return r.addUser(a, present)
}

// addUser adds a merged user to the run. A user with keys does not move to a uid or a home with which the keys would not work.
func (r merger) addUser(a plan.Account, present *table) (err error) {
	passwd := r.tables[tPasswd]
	differs := func(field int) bool { return present.get(a.Name, field) != passwd.get(a.Name, field) }
	u := user{name: a.Name, home: passwd.get(a.Name, fHome), shell: passwd.get(a.Name, fShell), keys: a.SSHKeys}
	u.isNew = !present.has(a.Name)
	u.newShell = differs(fShell)
	if u.uid, u.gid, err = r.tables.owner(a.Name, ""); err != nil {
		return err
	}
	if !u.isNew && r.record.Homes[a.Name] != "" && (differs(fID) || differs(fHome)) {
		moved := u
		moved.err = homes(r).locate(&moved)
		if moved.hasFailed() {
			return moved.err
		}
	}
	r.users = append(r.users, u)
	return nil
}

// mergeMembers adds the members of a group. A refused user or group gets no new membership.
func (r merger) mergeMembers(a plan.Account) {
	var members []string
	for _, m := range a.Members {
		if cmp.Or(r.refused[a.Name], r.refused[m]) != nil && !slices.Contains(r.record.Lines[tablePaths[tGroup]+":"+a.Name].Members, m) {
			continue
		}
		if !r.tables[tPasswd].has(m) && !r.hasDirectory() {
			r.Notes = append(r.Notes, fmt.Sprintf("group %s: the node has no user '%s'", a.Name, m))
			continue
		}
		members = append(members, m)
	}
	r.tables[tGroup].join(a.Name, members)
	r.tables[tGshadow].join(a.Name, members)
}

var directoryRE = regexp.MustCompile(`(?m)^\s*passwd:[^#\n]*\b(sss|ldap|nis|winbind)\b`)

// hasDirectory reports whether the node also gets users from a directory service.
func hasDirectory(r *run) bool {
	return directoryRE.MatchString(future{r}.text("/etc/nsswitch.conf")) || slices.ContainsFunc(r.tables[tPasswd].lines, isNIS)
}
