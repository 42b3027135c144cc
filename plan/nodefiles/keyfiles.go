package nodefiles

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/clustervision/luna/internal/released"
	"github.com/clustervision/luna/plan/authkeys"
	"github.com/clustervision/luna/plan/problem"
)

const (
	keyFile    = "/.ssh/authorized_keys"
	maxKeyFile = 1 << 20 // bytes

	// The keys of Luna are between two comments, so the file itself shows which keys a later run must remove.
	beginKeys = released.KeysBegin
	endKeys   = released.KeysEnd
)

// mergeKeys writes the keys of the users. A file of the setup at the place of the keys already has them.
func (r homes) mergeKeys() {
	done := map[string]bool{}
	texts := r.preview(Previewer.Contents, sortedKeys(r.keys))
	for _, u := range r.users {
		if r.placed[u.keyFile] && !u.canUse(r.stat(u.keyFile)) {
			r.Notes = append(r.Notes, fmt.Sprintf("user %s cannot log in by key, because sshd ignores %s: set owner=%[1]s and mode=0600 for this file", u.name, u.keyFile))
		}
		if u.keyFile == "" || r.placed[u.keyFile] || done[u.keyFile] {
			continue
		}
		done[u.keyFile] = true
		u.keys = r.keys[u.keyFile]
		p, change, err := r.wantedKeys(u, texts)
		keepsAccess := p == nil || p.Info == r.stat(u.keyFile)
		if len(u.keys) > 0 && keepsAccess && !u.canUse(r.stat(u.keyFile)) {
			r.Notes = append(r.Notes, fmt.Sprintf("user %s cannot log in by key, because sshd ignores %s: give the file to %[1]s with the mode 0600", u.name, u.keyFile))
		}
		report := func(err error) {
			if err != nil {
				r.problem(problem.Keys, u.name, "keys of %s: %v", u.name, err)
				return
			}
			r.record.Keys[u.keyFile] = enclosedSums(string(p.Content))
			r.changed(change)
		}
		switch {
		case err != nil:
			report(err)
		case p == nil:
		case p.Kind == Missing:
			report(r.remove(p.Path))
		default:
			r.record.Keys[u.keyFile] = r.record.Keys[u.keyFile].with(enclosedSums(string(p.Content)))
			r.later(*p, "", report)
		}
	}
}

// canUse reports whether sshd accepts the owner and the mode of a key file. sshd reads the file with the rights of the user.
func (u *user) canUse(info Info) bool {
	readable := info.UID == u.uid || info.UID == 0 && (info.Mode&0o004 != 0 || info.Mode&0o040 != 0 && info.GID != 0)
	return info.Kind != Regular || readable && info.Mode&0o002 == 0
}

// dropKeys removes the keys of Luna from the file of a former user.
func (r homes) dropKeys(name, file string, texts preview) error {
	p, change, err := r.wantedKeys(user{name: name, keyFile: file}, texts)
	if p == nil {
		return err
	}
	if err = r.write(*p); err == nil {
		r.record.Keys[file] = enclosedSums(string(p.Content))
		r.changed(change)
	}
	return err
}

// wantedKeys returns the write for the key file of a user, or nil if the file is correct. It records the keys of a correct file.
func (r homes) wantedKeys(u user, texts preview) (*Put, Change, error) {
	info := r.stat(u.keyFile)
	if len(u.keys) == 0 && (info.Kind != Regular || info.Size > maxKeyFile) {
		if info.Kind == Regular && len(r.record.Keys[u.keyFile]) > 0 {
			return nil, Change{}, fmt.Errorf("the earlier keys stay, because %s is larger than %d MiB", u.keyFile, maxKeyFile>>20)
		}
		delete(r.record.Keys, u.keyFile)
		return nil, Change{}, nil
	}
	_, isPreviewed := texts[u.keyFile]
	old, err := r.readWith(texts, u.keyFile, maxKeyFile)
	if err != nil {
		return nil, Change{}, err
	}
	tidy := r.record.Keys[u.keyFile].withoutMoved(old)
	before, block, after := splitKeys(tidy)
	if r.Installed && block == "" && strings.Contains(tidy, released.OfKeys) { // an older installer records no keys
		return nil, Change{}, fmt.Errorf("the comments of Luna in %s enclose no keys, so deleted keys may still work: remove the comments and these keys", u.keyFile)
	}
	if before+after != "" {
		_, shadowed := authkeys.Compare(strings.Join(u.keys, "\n"), before+after)
		for _, key := range slices.DeleteFunc(shadowed, func(l authkeys.Line) bool { return l.Options == "" }) {
			r.Notes = append(r.Notes, fmt.Sprintf("user %s: the options of the key %s may have no effect: remove its other line from %s, also in the osimage", u.name, key.Name(), u.keyFile))
		}
	}
	text := r.login.content(u.keyFile, withKeys(tidy, u.keys))
	p := r.rewriting(u.keyFile, old, text)
	switch {
	case info.Kind == Missing:
		p.Info = Info{Kind: Regular, UID: u.uid, GID: u.gid, Mode: 0o600}
		p.Was = nil
	case len(u.keys) > 0 && info.Mode == 0o600 && r.record.Dirs[path.Dir(u.keyFile)] && withKeys(tidy, nil) == "":
		p.UID = u.uid
		p.GID = u.gid
	}
	if text == old && p.Info == info {
		r.record.Keys[u.keyFile] = enclosedSums(text)
		return nil, Change{}, nil
	}
	if text == "" {
		if isPreviewed && !r.DryRun { // a removal has no Put.Was, and the user may have added a key since the preview
			return r.wantedKeys(u, nil)
		}
		p = Put{Path: u.keyFile}
	}
	change := Change{Action: Update, Type: "keys", Name: u.name}
	if old != "" {
		change.Detail = removedKeys(old, text)
	}
	if len(u.keys) == 0 && !strings.Contains(text, beginKeys) {
		change.Action = Remove
	} else if !strings.Contains(old, beginKeys) {
		change.Action = Add
	}
	return &p, change, nil
}
