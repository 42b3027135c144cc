package nodefiles

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/clustervision/luna/plan/authkeys"
	"github.com/clustervision/luna/plan/problem"
)

const (
	rootUser = "root"
	// override ends each message about a change that was left out for the login.
	override = "--allow-lockout makes the change anyway"
)

var errLockout = errors.New("the login of this sync needs root's keys in a regular file of root that others cannot write, at their present place: correct the file. " + override)

// login has what admits the SSH key of a sync as root. No write takes these things away, so the key also works after an interrupted
// run. The zero value protects nothing.
type login struct {
	run   *run
	home  string
	file  string            // authorized_keys, resolved; "": the key is not in this file
	info  Info              // of file
	links map[string]string // the targets of the symbolic links that lead to file
	lines []authkeys.Line   // of file, which can have admitted the key
	kept  bool              // file has the lines only because of the login
}

// conditionRE matches the options after which sshd may continue with the next line of a key.
var conditionRE = regexp.MustCompile(`(?i)from=|expiry-time=|cert-authority`)

// findLogin examines a node before the first write.
func findLogin(r *run) login {
	if r.LoginKey == "" {
		return login{}
	}
	_, passwd := follow(r.disk, tablePaths[tPasswd])
	l := login{run: r, home: parseTable("", passwd, nil, nil).get(rootUser, fHome)}
	cached := r.targets
	r.targets = map[string]string{} // collects the links of the next path
	file, text := follow(r.disk, l.home+keyFile)
	for _, line := range authkeys.Find(text, r.LoginKey) {
		if !slices.ContainsFunc(l.lines, line.SameOptions) {
			l.lines = append(l.lines, line)
		}
		if !conditionRE.MatchString(line.Options) {
			break
		}
	}
	if len(l.lines) > 0 {
		l.file = file
		l.info = r.stat(file)
		l.links = maps.Clone(r.targets)
	}
	maps.Copy(r.targets, cached)
	return l
}

// follow returns the resolved path and the text of a file. Luna does not write to a path that it cannot resolve, so such a file
// needs no protection.
func follow(d *disk, name string) (resolved, text string) {
	resolved, err := d.resolve(name, true)
	if err != nil || d.stat(resolved).Kind != Regular {
		return "", ""
	}
	text, err = d.read(resolved, maxRead)
	if err != nil {
		d.lost = fmt.Errorf("read %s: %w", name, err)
	}
	return resolved, text
}

// admits reports whether a text admits the key for certain. Luna does not evaluate options: they must stay, or disappear completely.
func (l *login) admits(text string) bool {
	lines := authkeys.Find(text, l.run.LoginKey)
	isAuthority := strings.Contains(strings.ToLower(l.lines[0].Options), "cert-authority")
	if len(lines) > 0 && lines[0].Options == "" && !isAuthority {
		return true
	}
	return slices.EqualFunc(lines[:min(len(lines), len(l.lines))], l.lines, authkeys.Line.SameOptions)
}

// withKey returns a text with the lines of the login among the keys of Luna, where a later run can remove them.
func (l *login) withKey(text string) string {
	before, block, after := splitKeys(text)
	if len(authkeys.Find(before, l.run.LoginKey)) > 0 { // sshd takes the first line that matches
		after = before + after
		before = ""
	}
	kept := ""
	for _, line := range l.lines {
		kept += line.Text + "\n"
	}
	return joinKeys(before, kept+authkeys.Without(block, kept), after)
}

// content returns the final content for a resolved path: the wanted text, with the key of the login if necessary.
func (l *login) content(p, text string) string {
	if p != l.file {
		return text
	}
	l.kept = !l.admits(text)
	if l.kept {
		return l.withKey(text)
	}
	return text
}

// check returns an error if sshd would not find or not trust the file with the key after a write.
func (l *login) check(p Put) error {
	target, leadsToFile := l.links[p.Path]
	if leadsToFile && (p.Kind != Link || string(p.Content) != target) {
		return errLockout
	}
	trusted := p.UID == 0 && p.Mode&0o022 == 0 || p.UID == l.info.UID && p.Mode == l.info.Mode
	if p.Path == l.file && (p.Kind != Regular || !trusted) {
		return errLockout
	}
	return nil
}

// guard implements disk.guard. It adds the key to each version of the file, also to one that exists only between two steps.
func (l *login) guard(p Put) (Put, error) {
	if p.Path != l.file {
		return p, l.check(p)
	}
	r := l.run
	next := p
	if p.CopyOf != "" {
		text, err := r.read(p.CopyOf, maxRead)
		if err != nil {
			return p, cmp.Or(r.lost, errLockout)
		}
		next = Put{Path: p.Path, Info: r.stat(p.CopyOf), Content: []byte(text)}
	} else if p.Kind == Missing {
		next.Info = Info{Kind: Regular, Mode: 0o600}
	}
	err := l.check(next)
	if err != nil || l.admits(string(next.Content)) {
		return p, err
	}
	r.record.Homes[rootUser] = l.home // a later step or run looks for the key there
	r.save()
	next.Content = []byte(l.withKey(string(next.Content)))
	return next, nil
}

// keepUser takes back the changes of the merged tables with which sshd would refuse root.
func (l *login) keepUser() {
	r := l.run
	if r == nil {
		return
	}
	passwd := r.tables[tPasswd]
	home := passwd.get(rootUser, fHome)
	if l.file != "" && path.Clean(home) != path.Clean(l.home) {
		passwd.set(rootUser, fHome, l.home)
		r.problem(problem.Home, rootUser, "root keeps the home %s instead of %s, because the key of this sync is there: correct the account root. %s", l.home, home, override)
		for i := range r.users {
			if r.users[i].name == rootUser {
				r.users[i].home = l.home
			}
		}
	}
	shell := passwd.get(rootUser, fShell)
	oldShell := parseTable("", passwd.text, nil, nil).get(rootUser, fShell)
	if shell != oldShell && !isShell(r.disk, shell) {
		passwd.set(rootUser, fShell, cmp.Or(oldShell, defaultShell))
		r.problem(problem.Account, rootUser, "root keeps its shell, because %s is missing or permits no login: correct the account root. %s", shell, override)
	}
	shadow := r.tables[tShadow]
	isLocked := func(t *table) bool { return strings.HasPrefix(t.get(rootUser, fPassword), "!") }
	if isLocked(shadow) && !isLocked(parseTable("", shadow.text, nil, nil)) {
		shadow.set(rootUser, fPassword, noPassword)
		r.Notes = append(r.Notes, "root has no password instead of a locked one, because sshd without PAM refuses the keys of a locked user")
	}
}

// defaultShell is the shell of a user with an empty field.
const defaultShell = "/bin/sh"

// isShell reports whether a program can be a login shell. A program on a file system that Luna does not examine counts as one.
func isShell(d *disk, shell string) bool {
	u := user{shell: cmp.Or(shell, defaultShell)}
	if !u.mayLogIn() {
		return false
	}
	p, err := d.resolve(u.shell, true)
	if err != nil {
		return errors.Is(err, errNotLocal)
	}
	return d.stat(p).Kind == Regular && d.stat(p).Mode&0o111 != 0
}

// report names the key that the run has kept.
func (l *login) report() {
	if l.kept {
		l.run.problem(problem.Keys, rootUser, "root keeps the key %s and its options until the next boot, because this sync has logged in with it: "+
			"add it with `luna account set root ssh_keys+=@FILE`, or sync with another key. %s", l.lines[0].Name(), override)
	}
}
