package local

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// SSHD has the settings of the local sshd for logins by key.
type SSHD struct {
	keyFiles    []string
	strictModes string
	// Rules are the keywords of further settings that admit or refuse logins. An account cannot carry them.
	Rules []string
}

var (
	settingRE = regexp.MustCompile(`^\s*(\w+)[\s=]+(.*)`)
	valueRE   = regexp.MustCompile(`"[^"]*"|#.*|\S+`)
	ruleRE    = regexp.MustCompile(`(?i)^((Allow|Deny)(Users|Groups)|RevokedKeys|AuthorizedKeys(File|Command)|ForceCommand|ChrootDirectory|AuthenticationMethods|TrustedUserCAKeys) ` +
		`|^PubkeyAuthentication no$|^PermitRootLogin (no|forced-commands-only)$`)
)

// ReadSSHD reads sshd_config in a directory. `sshd -T` would need the host keys and the directory of a running service.
func ReadSSHD(dir string) SSHD {
	var s SSHD
	main := filepath.Join(dir, "sshd_config")
	if _, err := os.Stat(main); err != nil {
		main = "/usr" + main // SUSE
	}
	s.read(dir, main, 0, false)
	if s.keyFiles == nil {
		s.keyFiles = []string{".ssh/authorized_keys", ".ssh/authorized_keys2"}
	}
	return s
}

// read takes the first value of each setting, as sshd does.
func (s *SSHD) read(dir, file string, depth int, inMatch bool) {
	const maxDepth = 16
	text, _ := os.ReadFile(file) // without the file, sshd has its defaults
	for line := range strings.Lines(string(text)) {
		keyword, values := setting(line)
		switch name := strings.ToLower(keyword); {
		case values == nil:
		case name == "match":
			inMatch = !strings.EqualFold(values[0], "all")
		case name == "include" && depth < maxDepth:
			for _, pattern := range values {
				files, _ := filepath.Glob(below(dir, pattern))
				for _, included := range files {
					s.read(dir, included, depth+1, inMatch)
				}
			}
		case name == "strictmodes" && s.strictModes == "":
			s.strictModes = strings.ToLower(values[0])
		case name == "authorizedkeysfile" && !inMatch:
			if s.keyFiles == nil {
				s.keyFiles = values
			}
		case ruleRE.MatchString(name+" "+values[0]) && values[0] != "none" && !slices.Contains(s.Rules, keyword):
			s.Rules = append(s.Rules, keyword)
		}
	}
}

func setting(line string) (keyword string, values []string) {
	parts := settingRE.FindStringSubmatch(line)
	if parts == nil {
		return "", nil
	}
	for _, value := range valueRE.FindAllString(parts[2], -1) {
		if value[0] != '#' {
			values = append(values, strings.Trim(value, `"`))
		}
	}
	return parts[1], values
}

// below makes a path absolute.
func below(dir, name string) string {
	if filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(dir, name)
}
