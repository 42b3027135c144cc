package imagecheck

import (
	"fmt"
	"path"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/clustervision/luna/plan/netconf"
)

// Group is what a group of the osimage does with the image directory. The zero value is a diskless group without further settings.
type Group struct {
	Root    string   // see plan.RootTmpfs
	Mounts  []string // of the disk layout
	Scripts string   // the text of all scripts
	Files   []string // the paths of the managed files
}

// leftovers finds the files that would defeat the settings of a node. They usually come from the machine on which the image directory
// was made. The installer itself replaces the host name, the machine-id, the SSH host keys, the storage names and the time servers.
func (c checker) leftovers() []string {
	var warnings []string
	for _, r := range fileRules {
		warnings = append(warnings, r.find(c)...)
	}
	return slices.Concat(warnings, c.resolverLink(), c.cloudInit())
}

// fileRules judge the texts of files, in an image directory and in managed files. The last two fields matter only for managed files.
var fileRules = []struct {
	find           func(checker) []string
	fitsOneMachine bool // the finding can be right for a single node
	mayBeIntended  bool
}{
	{find: checker.foreignDisks, fitsOneMachine: true},
	{find: checker.foreignProfiles, fitsOneMachine: true, mayBeIntended: true},
	{find: checker.foreignCards, fitsOneMachine: true},
	{find: checker.managerSettings, mayBeIntended: true},
	{find: checker.hostsFile, fitsOneMachine: true},
	{find: checker.sshSettings, mayBeIntended: true},
	{find: checker.blockedKeys},
	{find: checker.sharedIdentity, fitsOneMachine: true},
	{find: checker.sharedHostKeys, fitsOneMachine: true, mayBeIntended: true},
}

func (c checker) groups() []Group {
	if len(c.Groups) == 0 {
		return []Group{{}}
	}
	return c.Groups
}

// isManaged reports whether a managed file replaces a file of the image directory in all groups.
func (c checker) isManaged(name string) bool {
	return !slices.ContainsFunc(c.groups(), func(g Group) bool { return !slices.Contains(g.Files, name) })
}

var comment = regexp.MustCompile(`(?m)^[ \t]*[#;].*`)

// settingsIn returns the text of a file without its comments, or "" if nodes do not get this file.
func (c checker) settingsIn(name string) string {
	if c.isManaged(name) {
		return ""
	}
	return comment.ReplaceAllString(c.read(name), "")
}

// files returns the regular files that match a pattern with wildcards in its last element.
func (t imageDir) files(pattern string) []string {
	dir, _ := path.Split(pattern)
	return slices.DeleteFunc(t.withPrefix(dir), func(name string) bool {
		matches, _ := path.Match(pattern, name) // a wrong pattern matches nothing
		return !matches
	})
}

// onHead tells where a person can change a file.
func (c checker) onHead(name string) string {
	if c.managed != nil {
		return "the file with `luna file edit " + c.managed.Name + "`"
	}
	return filepath.Join(c.ImageDir, name)
}

// cloudInit cannot know whether a node offers a data source. Installers and cloud images often configure one in the image directory.
func (c checker) cloudInit() []string {
	const marker = "/etc/cloud/cloud-init.disabled"
	_, disabled := c.imageDir.find(marker)
	hasMarker := disabled != nil || c.isManaged(marker)
	isMasked := c.imageDir.unitIs(netconf.Masked, "cloud-init-local.service")
	isOff := hasMarker || isMasked || c.option("cloud-init") == "disabled"
	if isOff || !c.imageDir.hasCommand("cloud-init") {
		return nil
	}
	return []string{"the image has cloud-init, which replaces the network settings, the host name and the SSH host keys of a node when it finds a data source: touch " + c.onHead(marker)}
}

// blockedKeyLine is how cloud-init disables a key of root. sshd takes the first line with a key, and the keys of Luna come last.
var blockedKeyLine = regexp.MustCompile(`command="[^\n]*Please login as the user`)

func (c checker) blockedKeys() []string {
	const name = "/root/.ssh/authorized_keys"
	if !blockedKeyLine.MatchString(c.settingsIn(name)) {
		return nil
	}
	return []string{fmt.Sprintf("cloud-init has blocked keys in %s, so root cannot log in with them, even if an account of Luna has them: remove the lines with command= from %s", name, c.onHead(name))}
}
