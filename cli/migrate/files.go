package migrate

import (
	"cmp"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan/bootfiles"
)

// This file converts mounts and time zones to files. A group gets what its nodes share, and a node gets a file only if it differs.

const localtime = "/etc/localtime"

var (
	zoneName       = regexp.MustCompile(`^[\w+-]+(/[\w+-]+)*$`)
	passwordOption = regexp.MustCompile(`(?i)\b(pass\w*|secret)=`)
)

// addFiles adds the files for the nodes of a group.
func (c *converter) addFiles(group string, members []*member) {
	scopes := []string{"%" + group, ""}
	if !c.usedGroups[group] {
		c.addMounts(scopes, sharedMounts(members))
		if !slices.ContainsFunc(members, func(m *member) bool { return m.timeZone.text == "" }) {
			c.setTimeZone(scopes, split(members, func(m *member) string { return m.timeZone.text })[0][0])
		}
	}
	for _, m := range members {
		own := slices.Concat([]string{m.name}, c.tagScopes(m), scopes)
		c.addMounts(own, m.mounts)
		c.setTimeZone(own, m)
		for line := range strings.Lines(c.fileIn(own, bootfiles.Fstab).Content) {
			point := mountPoint(line)
			isInFile := slices.ContainsFunc(m.mounts, func(v value) bool { return mountPoint(v.text) == point })
			if c.program == Warewulf && path.IsAbs(point) && !isInFile {
				c.leaveOver(m.name, m.line, "the mount "+point)
			}
		}
	}
}

// tagScopes returns the scopes of the tags that a node has after the import, in the order of their priority.
func (c *converter) tagScopes(m *member) []string {
	scopes := map[string]bool{}
	for _, tag := range c.Existing.Nodes[m.name].Value.Tags {
		scopes["@"+tag] = true
	}
	for _, tag := range m.tags {
		scopes["@"+tag.text] = true
	}
	return slices.Sorted(maps.Keys(scopes))
}

// sharedMounts returns the lines that all nodes have.
func sharedMounts(members []*member) []value {
	return slices.DeleteFunc(slices.Clone(members[0].mounts), func(v value) bool {
		return slices.ContainsFunc(members, func(m *member) bool { return !hasText(m.mounts, v.text) })
	})
}

// fileIn returns the file of the first scope that has the path after the import.
func (c *converter) fileIn(scopes []string, path string) inventory.FileSettings {
	for _, scope := range scopes {
		for _, files := range []inventory.Objects[inventory.FileSettings]{c.doc.Files, c.Existing.Files} {
			if p, exists := files[inventory.FileName(scope, path)]; exists {
				return p.Value
			}
		}
	}
	return inventory.FileSettings{}
}

// mountPoint returns what identifies a line of an fstab: its mount point, or else all its words.
func mountPoint(line string) string {
	if points := bootfiles.Points(line); points != nil {
		return points[0]
	}
	return strings.Join(strings.Fields(line), " ")
}

// addMounts gives the first scope the mounts in addition to those that it has. A later line replaces one with its mount point.
func (c *converter) addMounts(scopes []string, mounts []value) {
	file := c.fileIn(scopes, bootfiles.Fstab)
	content, _ := file.Bytes() // a stored content is valid
	before := slices.Collect(strings.Lines(string(content)))
	if last := len(before) - 1; last >= 0 {
		before[last] = strings.TrimSuffix(before[last], "\n") + "\n"
	}
	lines := slices.Clone(before)
	for _, v := range mounts {
		point := mountPoint(v.use())
		if at := slices.IndexFunc(lines, func(line string) bool { return mountPoint(line) == point }); at >= 0 {
			lines[at] = v.text
		} else {
			lines = append(lines, v.text)
		}
	}
	if slices.Equal(lines, before) {
		return
	}
	text := strings.Join(lines, "")
	file.Content = inventory.FileContent([]byte(text))
	file.Reload = cmp.Or(file.Reload, new("systemctl daemon-reload && systemctl start remote-fs.target"))
	file.Secret = file.Secret || passwordOption.MatchString(text)
	c.doc.Files[inventory.FileName(scopes[0], bootfiles.Fstab)] = inventory.Given(file)
}

// setTimeZone gives the first scope the time zone of a node.
func (c *converter) setTimeZone(scopes []string, m *member) {
	if !zoneName.MatchString(m.timeZone.text) {
		c.drop(m.name, m.timeZone, "this is not a time zone such as Europe/Berlin, so the node gets that of its image")
		return
	}
	link := "/usr/share/zoneinfo/" + m.timeZone.use()
	if has := c.fileIn(scopes, localtime).Link; has == nil || *has != link {
		c.doc.Files[inventory.FileName(scopes[0], localtime)] = inventory.Given(inventory.FileSettings{Link: &link}, "content")
	}
}
