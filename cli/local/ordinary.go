package local

import (
	"context"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
)

// Ordinary returns the names of the users of this machine who are people, and of the further groups that they belong to. Users and
// groups of the system are left out. defs is the path of login.defs.
func Ordinary(ctx context.Context, defs string) (names []string, err error) {
	limits := readLimits(defs)
	users, err := query(ctx, "passwd", 7, nil)
	if err != nil {
		return nil, err
	}
	people := map[string]bool{}
	for _, e := range users {
		if u, ok := userOf(e); ok && limits.isPerson(u) {
			people[u.Name] = true
			names = append(names, u.Name)
		}
	}
	groups, err := query(ctx, "group", 4, nil)
	for _, e := range groups {
		g, ok := groupOf(e)
		hasPerson := slices.ContainsFunc(g.Members, func(name string) bool { return people[name] })
		isOfSystem := g.GID < limits["GID_MIN"] || g.GID == nobody
		if ok && hasPerson && !isOfSystem {
			names = append(names, g.Name)
		}
	}
	return names, err
}

// nobody is the ID of the user and of the group with this name. On SUSE, the user has a login shell.
const nobody = 65534

// idLimits are the ranges from which useradd takes IDs, by their names in login.defs(5).
type idLimits map[string]int

// readLimits returns the defaults of useradd for everything that the file does not set.
func readLimits(file string) idLimits {
	limits := idLimits{"UID_MIN": 1000, "UID_MAX": 60000, "GID_MIN": 1000}
	text, _ := os.ReadFile(file)
	for line := range strings.Lines(string(text)) {
		fields := strings.Fields(line)
		if len(fields) < 2 {
			continue
		}
		if value, err := strconv.Atoi(fields[1]); err == nil {
			limits[fields[0]] = value
		}
	}
	return limits
}

// isPerson also accepts IDs outside the range, because many sites give people the IDs of their organization.
func (l idLimits) isPerson(u User) bool {
	logsIn := !slices.Contains([]string{"nologin", "false", "true"}, path.Base(u.Shell))
	switch {
	case u.UID == 0, u.UID == nobody:
		return false
	case u.UID < l["UID_MIN"]:
		return logsIn && strings.Contains(u.Home, "/home/")
	case u.UID > l["UID_MAX"]:
		return logsIn
	}
	return true
}
