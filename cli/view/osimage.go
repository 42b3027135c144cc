package view

import (
	"fmt"
	"strings"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory/hostlist"
)

// OSImageTable returns the rows of Luna 1.2 and, if all is set, the versions.
func OSImageTable(o api.OSImage, all bool) *Table {
	fields := map[string]any{
		"path": o.Path, "kernver": o.KernVer, "kernopts": o.KernOpts, "kernmodules": o.KernModules,
		"dracutmodules": o.DracutModules, "grab_exclude_list": o.GrabExcludeList, "grab_filesystems": o.GrabFilesystems,
		"kernfile": o.KernFile, "initrdfile": o.InitrdFile,
	}
	if o.Tarball != nil {
		fields["tarball"], fields["torrent"] = o.Tarball, o.Torrent
	}
	if all {
		fields["versions"] = orNil(versionsCell(o.Versions))
		fields["keep_identity"] = o.KeepIdentity
	}
	return showTable(o.Name, withModern("osimage", withTests(fields, o), o), o.Comment)
}

// versionsCell returns a line per version: ID, creation time, size, state, heads, architecture. Further lines name the users.
func versionsCell(versions []api.Version) string {
	var lines []string
	for _, v := range versions {
		lines = append(lines, strings.TrimSuffix(fmt.Sprintf("%s  %s  %9s  %-11s  %s  %s", v.ID, LocalTime(v.Created), size(v.Size), v.State, hostlist.Compress(v.Heads), v.Arch), "  "))
		for _, note := range versionNotes(v) {
			lines = append(lines, "  "+note)
		}
		if v.Running != "" {
			lines = append(lines, "  runs on "+shorten(v.Running, maxHostlist))
		}
	}
	return strings.Join(lines, "\n")
}

// versionNotes returns the groups, the pins and the comment of a version.
func versionNotes(v api.Version) (notes []string) {
	for _, use := range [][2]string{{"promoted for group", v.PromotedGroups}, {"failed on", v.FailedOn}, {"pinned by group", v.PinnedGroups}, {"pinned by node", v.PinnedNodes}, {"outdated on", v.Outdated}} {
		if use[1] != "" {
			notes = append(notes, use[0]+" "+shorten(use[1], maxHostlist))
		}
	}
	if !v.Ready {
		notes = append(notes, "not on enough heads yet")
	}
	if v.Comment != "" {
		notes = append(notes, "comment: "+v.Comment)
	}
	return notes
}

// ImageSync reports whether a head holds the current version of an osimage.
type ImageSync struct {
	Name    string `json:"name"`
	State   string `json:"state"`
	Version string `json:"version"`
	Held    bool   `json:"held"`
}

// ImageSyncTable returns which heads have a version.
func ImageSyncTable(heads []ImageSync) *Table {
	t := &Table{Header: []string{"Name", "State", "Version", "Held"}}
	for _, h := range heads {
		t.Add(h.Name, h.State, h.Version, h.Held)
	}
	return t
}
