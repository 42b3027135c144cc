package view

import (
	"fmt"
	"slices"
	"strings"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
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

// OSImageSummary returns the table for a terminal, with the versions and without long lists.
func OSImageSummary(o api.OSImage) *Table {
	versions := versionsCell(o.Versions)
	switch {
	case versions == "":
		versions = "none: luna osimage pack " + o.Name
	case slices.ContainsFunc(o.Versions, func(v api.Version) bool { return v.OldInitrd && v.State == api.VersionBoots }):
		versions += "\nnodes boot an initrd of an earlier release, or a copied one: luna osimage pack " + o.Name
	}
	t := showTable(o.Name, withTests(map[string]any{
		"path": o.Path, "kernver": o.KernVer, "kernopts": o.KernOpts, "kernmodules": o.KernModules, "dracutmodules": o.DracutModules,
		"grab_exclude_list": oneLine(&o.GrabExcludeList), "grab_filesystems": oneLine(&o.GrabFilesystems), "versions": versions,
	}, o), o.Comment)
	t.Tight = true
	return t
}

// versionsCell returns a line per version: ID, creation time, size, state, heads, architecture. Further lines name the packing head and the users.
func versionsCell(versions []api.Version) string {
	var lines []string
	for _, v := range versions {
		if v.Result == api.VersionFailed && v.State == api.VersionReady {
			v.State = v.Result
		}
		lines = append(lines, strings.TrimSuffix(fmt.Sprintf("%s  %s  %9s  %-11s  %s  %s", v.ID, LocalTime(v.Created), size(v.Size), v.State, inventory.CompressHostlist(v.Heads), v.Arch), "  "))
		if v.Result == api.VersionProven {
			lines = append(lines, "  proven by a canary")
		}
		if v.LastGood && v.ID != versions[0].ID {
			lines = append(lines, "  the last good version")
		}
		for _, use := range [][2]string{{"failed on", v.FailedOn}, {"packed by", v.PackedBy}, {"pinned by group", v.PinnedGroups}, {"pinned by node", v.PinnedNodes}, {"runs on", v.Running}, {"outdated on", v.Outdated}} {
			if use[1] != "" {
				lines = append(lines, "  "+use[0]+" "+shorten(use[1], maxHostlist))
			}
		}
	}
	return strings.Join(lines, "\n")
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
