package imagecheck

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
)

var (
	keyLine = regexp.MustCompile(`(?m)^[ \t]*[^#\s]`)
	// otherKeys matches the settings with which sshd accepts keys that are not in home directories.
	otherKeys = regexp.MustCompile(`(?im)^[ \t]*(AuthorizedKeysCommand[ \t]+/|TrustedUserCAKeys[ \t]+/|AuthorizedKeysFile.*[ \t]/|HostbasedAuthentication[ \t]+yes)`)
)

func (c checker) login() string {
	if c.imageDir.hasCommand("sssd", "nslcd", "ypbind", "winbindd") { // the accounts are on a server
		return ""
	}
	passwords := map[string]string{}
	for line := range strings.Lines(c.imageDir.read("/etc/shadow")) {
		if fields := strings.Split(line, ":"); len(fields) > 2 {
			passwords[fields[0]] = fields[1]
		}
	}
	hasKey := c.HasKeys || slices.ContainsFunc(append(c.imageDir.withPrefix("/etc/ssh/sshd_config.d/"), "/etc/ssh/sshd_config"), func(file string) bool {
		return otherKeys.MatchString(c.imageDir.read(file))
	})
	for line := range strings.Lines(c.imageDir.read("/etc/passwd")) {
		fields := strings.Split(strings.TrimSpace(line), ":")
		if len(fields) != 7 || slices.Contains([]string{"nologin", "false"}, path.Base(fields[6])) {
			continue
		}
		password := fields[1]
		home := fields[5]
		if shadow, found := passwords[fields[0]]; found && password == "x" {
			password = shadow
		}
		// An empty password allows a login on the console. The characters ! and * lock a password.
		if password != "x" && !strings.ContainsAny(password, "!*") {
			return ""
		}
		hasKey = hasKey || keyLine.MatchString(c.imageDir.read(home+"/.ssh/authorized_keys", home+"/.ssh/authorized_keys2"))
	}
	switch {
	case !hasKey:
		return fmt.Sprintf("no account has a password in /etc/shadow or an authorized SSH key, so nobody can log in to the nodes: chroot %s passwd, or luna account add root", c.ImageDir)
	case !c.imageDir.hasCommand("sshd", "dropbear"):
		return "no account has a password in /etc/shadow, and the image has no sshd for the SSH keys, so nobody can log in to the nodes: install openssh-server in the image"
	}
	return ""
}
