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

// versionsCell returns a line per version: ID, creation time, size, state, heads, architecture. Further lines name the building head and the users.
func versionsCell(versions []api.Version) string {
	var lines []string
	for i, v := range versions {
		lines = append(lines, strings.TrimSuffix(fmt.Sprintf("%s  %s  %9s  %-11s  %s  %s", v.ID, LocalTime(v.Created), size(v.Size), versionState(v), hostlist.Compress(v.Heads), v.Arch), "  "))
		for _, note := range versionNotes(v, i == 0) {
			lines = append(lines, "  "+note)
		}
		if v.Comment != "" {
			lines = append(lines, "  comment: "+v.Comment)
		}
	}
	return strings.Join(lines, "\n")
}

func versionState(v api.Version) string {
	if v.Result == api.VersionFailed && v.State == api.VersionReady {
		return v.Result
	}
	if v.Draft {
		return "draft"
	}
	if v.PromotedGroups != "" { // the field state describes only a new group
		return api.VersionBoots
	}
	return v.State
}

// versionNotes returns the results and the users of a version.
func versionNotes(v api.Version, isNewest bool) (notes []string) {
	if v.Result == api.VersionProven {
		notes = append(notes, "proven by a canary")
	}
	if v.Promoted && v.PromotedGroups == "" {
		notes = append(notes, "was promoted")
	}
	if v.LastGood && !isNewest {
		notes = append(notes, "the last good version")
	}
	for _, use := range [][2]string{{"promoted for group", v.PromotedGroups}, {"failed on", v.FailedOn}, {"packed by", v.BuiltBy}, {"pinned by group", v.PinnedGroups}, {"pinned by node", v.PinnedNodes}, {"runs on", v.Running}, {"outdated on", v.Outdated}} {
		if use[1] != "" {
			notes = append(notes, use[0]+" "+shorten(use[1], maxHostlist))
		}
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
