package imagecheck

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
)

// maxIncludeDepth ends a loop of Include lines.
const maxIncludeDepth = 4

// sshdLine is a line of sshd_config(5).
type sshdLine struct {
	file, keyword string
	values        []string
	inMatch       bool
}

// sshdLines returns the lines of a file and of its included files, in the order in which sshd reads them.
func (c checker) sshdLines(name string, depth int, inMatch bool) (lines []sshdLine) {
	for text := range strings.Lines(c.settingsIn(name)) {
		words := strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune(" \t\r\n=\"", r) })
		switch {
		case len(words) < 2:
		case strings.EqualFold(words[0], "Match"):
			inMatch = !strings.EqualFold(words[1], "all")
		case strings.EqualFold(words[0], "Include") && depth < maxIncludeDepth:
			for _, file := range c.includedFiles(words[1:]) {
				lines = append(lines, c.sshdLines(file, depth+1, inMatch)...)
			}
		default:
			lines = append(lines, sshdLine{name, words[0], words[1:], inMatch})
		}
	}
	return lines
}

func (c checker) includedFiles(patterns []string) (names []string) {
	for _, pattern := range patterns {
		if !path.IsAbs(pattern) {
			pattern = "/etc/ssh/" + pattern
		}
		names = append(names, c.imageDir.files(pattern)...)
	}
	return names
}

// sshdRule is a setting with which sshd defeats Luna.
type sshdRule struct {
	keyword string
	adds    bool // all lines count, and not only the first
	defeats func(values []string) bool
	effect  string
}

func some(pattern string) func([]string) bool {
	matches := regexp.MustCompile("^(" + pattern + ")$").MatchString
	return func(values []string) bool { return slices.ContainsFunc(values, matches) }
}

func not(f func([]string) bool) func([]string) bool {
	return func(values []string) bool { return !f(values) }
}

// namesRoot reports whether a list of patterns has root, also with a host.
func namesRoot(patterns []string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		user, _, _ := strings.Cut(pattern, "@")
		matches, _ := path.Match(user, "root") // a wrong pattern matches nothing
		return matches
	})
}

const (
	refusesRoot = "luna node sync and luna node redeploy cannot log in as root"
	refusesKeys = "sshd refuses the keys of the accounts"
)

var sshdRules = []sshdRule{
	{"PermitRootLogin", false, some(`(?i:no|forced-commands-only)`), refusesRoot},
	{"AllowUsers", true, not(namesRoot), refusesRoot},
	{"DenyUsers", true, some(`root|\*`), refusesRoot},
	{"DenyGroups", true, some(`root|\*`), refusesRoot},
	{"Port", true, not(some(`22`)), "luna node sync and luna node redeploy need the option --port"},
	{"ListenAddress", true, not(some(`(0\.0\.0\.0|::|\[::\])(:22)?`)), "sshd does not answer at the addresses of the nodes"},
	{"PubkeyAuthentication", false, some(`(?i:no)`), refusesKeys},
	{"AuthenticationMethods", false, not(some(`any|publickey`)), refusesKeys},
	{"HostKey", true, not(some(`/etc/ssh/ssh_host_(ed25519|ecdsa)_key`)), "sshd does not use the host keys that Luna gives to each node"},
}

// keyFileRule matters only if accounts have keys, because a site can keep all keys in another place.
var keyFileRule = sshdRule{"AuthorizedKeysFile", false, not(some(`(%h/|~/|/root/)?\.ssh/authorized_keys`)), refusesKeys}

// sshSettings does not judge a keyword that a Match block sets, because the block may admit the heads.
func (c checker) sshSettings() (warnings []string) {
	mains := c.files("/etc/ssh/sshd_config", "/usr/etc/ssh/sshd_config") // the second is that of SUSE
	if c.managed != nil {
		mains = append(mains, c.files("/etc/ssh/sshd_config.d/*.conf")...)
	}
	if mains == nil {
		return nil
	}
	all := c.sshdLines(mains[0], 0, false)
	rules := slices.Concat(sshdRules, []sshdRule{c.groupRule()})
	if c.HasKeys {
		rules = append(rules, keyFileRule)
	}
	for _, rule := range rules {
		lines := slices.DeleteFunc(slices.Clone(all), func(l sshdLine) bool { return !strings.EqualFold(l.keyword, rule.keyword) })
		if len(lines) == 0 || slices.ContainsFunc(lines, func(l sshdLine) bool { return l.inMatch }) {
			continue
		}
		if !rule.adds {
			lines = lines[:1]
		}
		var values []string
		for _, l := range lines {
			values = append(values, l.values...)
		}
		if file := lines[0].file; rule.defeats(values) {
			warnings = append(warnings, fmt.Sprintf("%s has %s %s, so %s: correct the setting in %s", file, rule.keyword, c.quote(strings.Join(values, " ")), rule.effect, c.onHead(file)))
		}
	}
	return warnings
}

// groupRule needs the groups of root in the image directory.
func (c checker) groupRule() sshdRule {
	groups := `root|.*[*?].*`
	for line := range strings.Lines(c.imageDir.read("/etc/group")) {
		fields := strings.Split(strings.TrimSpace(line), ":")
		if len(fields) == 4 && slices.Contains(strings.Split(fields[3], ","), "root") {
			groups += "|" + regexp.QuoteMeta(strings.ToValidUTF8(fields[0], ""))
		}
	}
	return sshdRule{"AllowGroups", true, not(some(groups)), refusesRoot}
}
