package nodefiles

import (
	"slices"
	"strings"

	"github.com/clustervision/luna/plan/authkeys"
)

// splitKeys returns the keys of Luna in a file authorized_keys, and the texts around their two comments.
func splitKeys(text string) (before, block, after string) {
	if strings.HasSuffix(text+"\n", endKeys) { // an editor has removed the last line break
		text += "\n"
	}
	end := strings.LastIndex(text, endKeys)
	begin := strings.LastIndex(text[:max(end, 0)], beginKeys)
	if begin < 0 {
		return text, "", ""
	}
	return text[:begin], text[begin+len(beginKeys) : end], text[end+len(endKeys):]
}

// joinKeys is the inverse of splitKeys.
func joinKeys(before, block, after string) string {
	if block == "" {
		return before + after
	}
	if before != "" && !strings.HasSuffix(before, "\n") {
		before += "\n"
	}
	return before + beginKeys + block + endKeys + after
}

// withKeys returns a file authorized_keys with the keys of Luna. A key that the file has already is not repeated.
func withKeys(text string, keys []string) string {
	before, _, after := splitKeys(text)
	has := map[string]bool{}
	for line := range strings.Lines(before + after) {
		has[withoutComment(line)] = true
	}
	block := ""
	for _, key := range keys {
		if !has[withoutComment(key)] {
			has[withoutComment(key)] = true
			block += key + "\n"
		}
	}
	return joinKeys(before, block, after)
}

// withoutComment returns the options and the key of a line. Every key begins with AAAA in base64.
func withoutComment(line string) string {
	fields := strings.Fields(line)
	if i := slices.IndexFunc(fields, func(f string) bool { return strings.HasPrefix(f, "AAAA") }); i >= 0 {
		fields = fields[:i+1]
	}
	return strings.Join(fields, " ")
}

// removedKeys names the keys that a new text lacks, for the detail of a change.
func removedKeys(old, text string) string {
	removed, _ := authkeys.Compare(old, text)
	var names []string
	for _, key := range removed {
		names = append(names, "without "+key.Name())
	}
	return strings.Join(names, ", ")
}
