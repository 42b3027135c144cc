package local

import (
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"unicode"
	"unicode/utf8"

	"golang.org/x/crypto/ssh"

	"github.com/clustervision/luna/internal/bounded"
	"github.com/clustervision/luna/internal/textfile"
)

// The limits of the keys of a user, in bytes.
const (
	maxKeyFile = 1 << 20
	maxKeys    = 64 << 10 // of the field ssh_keys
)

// Keys are the public keys of a user.
type Keys struct {
	Lines   []string
	Own     []string // the files id_*.pub whose keys cannot log in on this machine
	LeftOut []string // each with the reason
}

// Keys returns the keys that may log in as the user on this machine, and the user's own public keys. After an error, the keys
// are unknown.
func (u User) Keys(sshd SSHD) (k Keys, _ error) {
	tokens := strings.NewReplacer("%%", "%", "%h", u.Home, "%u", u.Name, "%U", strconv.Itoa(u.UID), "~/", u.Home+"/")
	authorized := ""
	for _, pattern := range sshd.keyFiles {
		if pattern == "none" {
			continue
		}
		name := below(u.Home, tokens.Replace(pattern))
		text, err := readKeyFile(name)
		if err != nil {
			return Keys{}, err
		}
		authorized += text
		k.add(name, text, u.openPart(name, sshd), "")
	}
	dir := filepath.Join(u.Home, ".ssh")
	entries, _ := os.ReadDir(dir) // a user needs no keys
	for _, e := range entries {
		if own, _ := filepath.Match("id_*.pub", e.Name()); !own || strings.HasSuffix(e.Name(), "-cert.pub") {
			continue
		}
		name := filepath.Join(dir, e.Name())
		text, err := readKeyFile(name)
		if err != nil {
			return Keys{}, err
		}
		// An own key does not repeat a line of authorized_keys, because the line can have restrictions.
		if k.add(name, text, u.openPart(name, sshd), authorized) {
			k.Own = append(k.Own, name)
		}
		authorized += text
	}
	if size := len(strings.Join(k.Lines, "\n")); size > maxKeys {
		return Keys{}, fmt.Errorf("the %d keys have %d bytes, and an account takes at most %d", len(k.Lines), size, maxKeys)
	}
	return k, nil
}

// add adds the keys of a file that do not occur in the text known, and reports whether there are any. open is from openPart.
func (k *Keys) add(name, text, open, known string) (added bool) {
	if text != "" && open != "" {
		k.LeftOut = append(k.LeftOut, fmt.Sprintf("%s, which sshd does not trust, because other users can change %s", name, open))
		return false
	}
	var invalid []int
	for i, line := range strings.Split(text, "\n") {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		key, _, options, _, err := ssh.ParseAuthorizedKey([]byte(line))
		line = strings.ToValidUTF8(line, "?") // only a comment may change
		switch {
		case err != nil || strings.ContainsFunc(line, breaksLine):
			invalid = append(invalid, i+1)
		case !utf8.ValidString(strings.Join(options, ",")):
			k.LeftOut = append(k.LeftOut, fmt.Sprintf("line %d of %s, because its options are not UTF-8", i+1, name))
		case !slices.Contains(k.Lines, line) && !strings.Contains(known, base64.StdEncoding.EncodeToString(key.Marshal())):
			k.Lines = append(k.Lines, line)
			added = true
		}
	}
	if len(invalid) > 0 {
		k.LeftOut = append(k.LeftOut, fmt.Sprintf("the lines of %s that are not public keys: %d in all, the first is line %d", name, len(invalid), invalid[0]))
	}
	return added
}

func breaksLine(r rune) bool { return r != '\t' && unicode.In(r, unicode.Cc, unicode.Zl, unicode.Zp) }

// openPart returns the part of a path up to the home that other users can change, or "". As on Debian, the own group of a user may write.
func (u User) openPart(name string, sshd SSHD) string {
	name, err := filepath.EvalSymlinks(name)
	if err != nil || sshd.strictModes == "no" {
		return ""
	}
	home, _ := filepath.EvalSymlinks(u.Home) // without a home, the check ends at /
	for ; name != "/"; name = filepath.Dir(name) {
		var st syscall.Stat_t
		if syscall.Stat(name, &st) != nil || !slices.Contains([]int{0, u.UID, os.Geteuid()}, int(st.Uid)) {
			return name
		}
		if st.Mode&0o002 != 0 || st.Mode&0o020 != 0 && st.Gid != st.Uid {
			return name
		}
		if name == home {
			break
		}
	}
	return ""
}

// readKeyFile returns the text of a regular file, or "". The user controls the file, which can be a pipe.
func readKeyFile(name string) (string, error) {
	f, err := os.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		return "", nil
	} else if err != nil {
		return "", err
	}
	defer f.Close()
	if info, err := f.Stat(); err != nil || !info.Mode().IsRegular() {
		return "", err
	}
	b, err := bounded.ReadAll(f, maxKeyFile)
	if err != nil {
		return "", fmt.Errorf("%s: %w", name, err)
	}
	return strings.ReplaceAll(string(textfile.Decode(b)), "\r\n", "\n"), nil
}
