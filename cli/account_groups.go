package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"

	"github.com/clustervision/luna/cli/local"
	"github.com/clustervision/luna/inventory"
)

// send adds the groups to the copy, and stores it. Only the heads know whether an osimage has the name of a primary group with
// another ID. The group then gets another name.
func (c *accountCopy) send(ctx context.Context) error {
	users := c.fields
	var first error
	for {
		c.fields = map[string]map[string]any{}
		for name, fields := range users {
			c.fields[name] = maps.Clone(fields)
		}
		renamed := c.copyPrimaryGroups()
		c.copyMembers()
		err := applySection(ctx, c.session, "account", c.fields, inventory.ModeApply)
		if err == nil {
			notices(c.session, renamed)
			return nil
		}
		first = cmp.Or(first, err)
		refusal, ok := errors.AsType[*inventory.Error](err)
		if !ok || users[refusal.Name] != nil || c.fields[refusal.Name] == nil {
			return err
		}
		if c.avoided[refusal.Name] {
			c.session.warn("group=NAME gives users another primary group")
			return first
		}
		c.avoided[refusal.Name] = true
	}
}

// copyPrimaryGroups gives each user the account with the gid, and adds missing accounts. It returns a notice for each new name.
func (c *accountCopy) copyPrimaryGroups() (renamed []string) {
	names := map[int]string{0: "root"}
	for name, a := range c.present {
		if gid, copied := c.fields[name]["gid"]; a.GID != nil && (!copied || gid == nil && c.users[name].GID == *a.GID) {
			names[*a.GID] = name
		}
	}
	for name, fields := range c.fields {
		if gid, ok := fields["gid"].(int); ok {
			names[gid] = name
		}
	}
	for _, u := range c.withGroup {
		group, exists := names[u.GID]
		if !exists {
			group = c.groupName(u)
			names[u.GID] = group
		}
		if !exists && group != c.primary[u.GID].Name {
			renamed = append(renamed, fmt.Sprintf("the primary group %d of '%s' has the name '%s' on the nodes", u.GID, u.Name, group))
		}
		if !exists || group == u.Name {
			c.of(group)["gid"] = u.GID
		}
		if group != u.Name {
			c.of(u.Name)["group"] = group
		}
	}
	return renamed
}

var notInNameRE = regexp.MustCompile(`[^A-Za-z0-9_.@-]+`)

// groupName returns a free name for the primary group of a user. In a directory service, a group can have any name, or none.
func (c *accountCopy) groupName(u local.User) string {
	name := notInNameRE.ReplaceAllString(c.primary[u.GID].Name, "_")
	if name == "" && u.GID == u.UID {
		name = u.Name
	}
	other, isLocal := c.groups[name]
	isTaken := isLocal && other.GID != u.GID || c.present[name].GID != nil || c.fields[name]["gid"] != nil
	if isTaken || c.avoided[name] || inventory.CheckName("account", name) != nil {
		return fmt.Sprint("group", u.GID)
	}
	return name
}

// copyMembers copies the memberships between accounts, if the user or the group was copied.
func (c *accountCopy) copyMembers() {
	copied := maps.Clone(c.fields)
	for name, g := range c.groups {
		old := c.present[name]
		if _, explicit := copied[name]["members"]; explicit || old.GID == nil && copied[name]["gid"] == nil { // the members of a group of the osimage are set by hand
			continue
		}
		members := slices.DeleteFunc(slices.Clone(old.Members), func(user string) bool {
			_, isLocal := c.users[user]
			return isLocal && copied[user] != nil && !slices.Contains(g.Members, user)
		})
		for _, user := range g.Members {
			if _, isAccount := c.present[user]; (copied[user] != nil || isAccount && copied[name] != nil) && !slices.Contains(members, user) {
				members = append(members, user)
			}
		}
		if !slices.Equal(members, old.Members) {
			c.of(name)["members"] = members
		}
	}
}
