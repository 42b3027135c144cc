package local

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/crypto/ssh"

	"github.com/clustervision/luna/internal/text/textfile"
)

// User is a user of this machine.
type User struct {
	Name, FullName, Home, Shell string
	UID, GID                    int
}

// Group is a group of this machine.
type Group struct {
	Name    string
	GID     int
	Members []string
}

// getent returns the entries of a database, split into fields. The program getent also knows LDAP and other sources of
// the C library. Keys without an entry are left out.
func getent(ctx context.Context, database string, fields int, keys []string) (entries [][]string, err error) {
	if len(keys) == 0 {
		return nil, nil
	}
	out, err := exec.CommandContext(ctx, "getent", append([]string{database, "--"}, keys...)...).Output()
	const notFound = 2
	if exit, ok := errors.AsType[*exec.ExitError](err); err != nil && (!ok || exit.ExitCode() != notFound) {
		return nil, fmt.Errorf("cannot read the accounts of this machine with `getent %s`: %w", database, err)
	}
	for line := range strings.Lines(string(out)) {
		if entry := strings.Split(strings.ToValidUTF8(strings.TrimSuffix(line, "\n"), "?"), ":"); len(entry) >= fields {
			entries = append(entries, entry)
		}
	}
	return entries, nil
}

// Users returns the users with the given names, by name.
func Users(ctx context.Context, names []string) (map[string]User, error) {
	entries, err := getent(ctx, "passwd", 7, names)
	users := map[string]User{}
	for _, e := range entries {
		uid, errUID := strconv.Atoi(e[2])
		gid, errGID := strconv.Atoi(e[3])
		if errUID == nil && errGID == nil {
			users[e[0]] = User{e[0], e[4], e[5], e[6], uid, gid}
		}
	}
	return users, err
}

// Groups returns the groups with the given names or numbers, by name and by number.
func Groups(ctx context.Context, keys []string) (map[string]Group, error) {
	entries, err := getent(ctx, "group", 4, keys)
	groups := map[string]Group{}
	for _, e := range entries {
		if gid, err := strconv.Atoi(e[2]); err == nil {
			groups[e[0]] = Group{e[0], gid, strings.FieldsFunc(e[3], func(r rune) bool { return r == ',' })}
			groups[e[2]] = groups[e[0]]
		}
	}
	return groups, err
}

// Login is the entry of a user in the shadow database.
type Login struct {
	Hash    string // "": the password is locked or empty
	Expired bool   // the user may not log in at all
}

// Logins returns the logins of users, by name. Only root gets a result.
func Logins(ctx context.Context, names []string) (map[string]Login, error) {
	const day = 24 * 60 * 60
	entries, err := getent(ctx, "shadow", 8, names)
	logins := map[string]Login{}
	for _, e := range entries {
		var l Login
		if strings.HasPrefix(e[1], "$") {
			l.Hash = e[1]
		}
		end, unset := strconv.ParseInt(e[7], 10, 64)
		l.Expired = unset == nil && end >= 0 && end <= time.Now().Unix()/day
		logins[e[0]] = l
	}
	return logins, err
}

// maxKeyFile is the number of bytes that are read from a file with keys.
const maxKeyFile = 32 << 10

// Keys returns the public keys that may log in as the user on this machine, and the user's own public keys.
func (u User) Keys() (keys []string) {
	dir := filepath.Join(u.Home, ".ssh")
	names := []string{"authorized_keys"}
	entries, _ := os.ReadDir(dir) // a user needs no keys
	for _, e := range entries {
		if own, _ := filepath.Match("id_*.pub", e.Name()); own && !strings.HasSuffix(e.Name(), "-cert.pub") {
			names = append(names, e.Name())
		}
	}
	var seen []string
	for _, name := range names {
		for line := range strings.Lines(readKeyFile(filepath.Join(dir, name))) {
			// An own key does not repeat a line of authorized_keys, because the line can have restrictions.
			if key, _, _, _, err := ssh.ParseAuthorizedKey([]byte(line)); err == nil && !slices.Contains(seen, string(key.Marshal())) {
				keys, seen = append(keys, strings.TrimSpace(line)), append(seen, string(key.Marshal()))
			}
		}
	}
	return keys
}

// readKeyFile returns the start of a regular file, or "". The user controls the file, which can be a pipe.
func readKeyFile(name string) string {
	f, err := os.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return ""
	}
	defer f.Close()
	if info, err := f.Stat(); err != nil || !info.Mode().IsRegular() {
		return ""
	}
	b, _ := io.ReadAll(io.LimitReader(f, maxKeyFile))
	return strings.ToValidUTF8(textfile.Plain(string(b)), "?")
}
