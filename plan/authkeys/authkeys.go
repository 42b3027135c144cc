// Package authkeys compares and edits texts in the format of authorized_keys. The state machine uses With and Without, so other
// results of these functions need a new format.
package authkeys

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// Line is a line with a public key.
type Line struct {
	Text    string // the whole line, without blanks around it
	Options string
	Key     string // the type, a blank, and the key in base64
	Comment string
}

// lineRE matches the options, the type, the key and the comment. Every key begins with AAAA in base64.
var lineRE = regexp.MustCompile(`^(?:((?:[^\s"]|"(?:\\"|[^"])*")+)\s+)??([^\s"]+)\s+(AAAA\S+)\s*(.*)$`)

// parse returns a Line without a Key for a comment or an invalid line.
func parse(text string) Line {
	text = strings.TrimSpace(text)
	parts := lineRE.FindStringSubmatch(text)
	if parts == nil || text[0] == '#' {
		return Line{Text: text}
	}
	return Line{Text: text, Options: parts[1], Key: parts[2] + " " + parts[3], Comment: parts[4]}
}

// Parse returns the lines of a text that have a key.
func Parse(text string) (lines []Line) {
	for raw := range strings.Lines(text) {
		line := parse(raw)
		if line.Key != "" {
			lines = append(lines, line)
		}
	}
	return lines
}

// Find returns the lines of a text that have the given key.
func Find(text, key string) []Line {
	return slices.DeleteFunc(Parse(text), func(l Line) bool { return l.Key != key })
}

// Name returns the fingerprint of the key as ssh-keygen -l prints it, and the comment.
func (l Line) Name() string {
	_, encoded, _ := strings.Cut(l.Key, " ")
	key, _ := base64.StdEncoding.DecodeString(encoded) // a damaged key gets the name of its valid part
	sum := sha256.Sum256(key)
	name := "SHA256:" + base64.RawStdEncoding.EncodeToString(sum[:])
	if l.Comment == "" {
		return name
	}
	return fmt.Sprintf("%s %.80q", name, l.Comment)
}

// byKey returns the lines of a text by their keys.
func byKey(text string) map[string][]Line {
	lines := map[string][]Line{}
	for _, l := range Parse(text) {
		lines[l.Key] = append(lines[l.Key], l)
	}
	return lines
}

// Compare returns the old lines of the removed keys, and the old lines of the keys with changed options.
func Compare(before, after string) (removed, changed []Line) {
	remaining := byKey(after)
	for _, l := range Parse(before) {
		switch {
		case remaining[l.Key] == nil:
			removed = append(removed, l)
		case !slices.ContainsFunc(remaining[l.Key], l.SameOptions):
			changed = append(changed, l)
		}
	}
	return removed, changed
}

// SameOptions reports whether two lines have the same options.
func (l Line) SameOptions(other Line) bool { return l.Options == other.Options }

// With returns a text with further keys. The new lines of a key replace its old lines, unless they have the same options.
func With(text, keys string) string {
	old := byKey(text)
	wanted := byKey(keys)
	added := ""
	for _, l := range Parse(keys) {
		if !slices.EqualFunc(old[l.Key], wanted[l.Key], Line.SameOptions) {
			added += l.Text + "\n"
		}
	}
	if added == "" {
		return text
	}
	rest := strings.TrimSpace(Without(text, added))
	return strings.TrimSpace(rest + "\n" + added)
}

// Without returns a text without some keys, whatever their options and comments are.
func Without(text, keys string) string {
	unwanted := byKey(keys)
	var rest strings.Builder
	for raw := range strings.Lines(text) {
		if unwanted[parse(raw).Key] == nil {
			rest.WriteString(raw)
		}
	}
	return rest.String()
}
