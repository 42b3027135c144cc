package local

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strconv"
	"strings"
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
	return query(ctx, database, fields, slices.Compact(slices.Sorted(slices.Values(keys))))
}

// query is like getent, but returns all entries if there are no keys.
func query(ctx context.Context, database string, fields int, keys []string) (entries [][]string, err error) {
	out, err := exec.CommandContext(ctx, "getent", append([]string{database, "--"}, keys...)...).Output()
	const notFound = 2
	if exit, ok := errors.AsType[*exec.ExitError](err); err != nil && (!ok || exit.ExitCode() != notFound) {
		return nil, fmt.Errorf("cannot read the accounts of this machine with `getent %s`: %w", database, err)
	}
	for line := range strings.Lines(string(out)) {
		if entry := strings.Split(strings.TrimSuffix(line, "\n"), ":"); len(entry) >= fields {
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
		if u, ok := userOf(e); ok {
			users[u.Name] = u
		}
	}
	return users, err
}

func userOf(entry []string) (u User, ok bool) {
	uid, errUID := strconv.Atoi(entry[2])
	gid, errGID := strconv.Atoi(entry[3])
	return User{entry[0], entry[4], entry[5], entry[6], uid, gid}, errUID == nil && errGID == nil
}

func groupOf(entry []string) (g Group, ok bool) {
	gid, err := strconv.Atoi(entry[2])
	members := strings.FieldsFunc(entry[3], func(r rune) bool { return r == ',' })
	return Group{entry[0], gid, members}, err == nil
}

// Groups returns the groups with the given names, by name.
func Groups(ctx context.Context, names []string) (map[string]Group, error) {
	return groupsBy(ctx, names, func(g Group) string { return g.Name })
}

// PrimaryGroups returns the primary groups of users, by number. A directory service can repeat the name of a local group.
func PrimaryGroups(ctx context.Context, users map[string]User) (map[int]Group, error) {
	var gids []string
	for _, u := range users {
		gids = append(gids, strconv.Itoa(u.GID))
	}
	return groupsBy(ctx, gids, func(g Group) int { return g.GID })
}

func groupsBy[K comparable](ctx context.Context, keys []string, key func(Group) K) (map[K]Group, error) {
	entries, err := getent(ctx, "group", 4, keys)
	groups := map[K]Group{}
	for _, e := range entries {
		if g, ok := groupOf(e); ok {
			groups[key(g)] = g
		}
	}
	return groups, err
}
