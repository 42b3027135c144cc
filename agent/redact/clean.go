package redact

import (
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/clustervision/luna/inventory"
)

// window is the number of bytes from which a fragment of a secret is removed. Consoles break lines, and heads shorten messages.
const window = 8

// assigned matches the value in NAME=VALUE and NAME: VALUE.
var assigned = regexp.MustCompile(`[=:]\s*["']?([^\s"';:=]+)`)

// shapes match the secrets that no head stores. The first group is the secret, if the group has a character of each class.
var shapes = []struct {
	*regexp.Regexp
	classes []func(rune) bool
}{
	{regexp.MustCompile(`(?s)BEGIN [A-Z ]*PRIVATE KEY-----(.*?)(?:-----END|$)`), nil},
	{regexp.MustCompile(`(\$(?:[1567y]|2[abxy]|gy)\$[\w./$=]+)`), nil}, // hashes of crypt(5)
	{regexp.MustCompile(`luna1\.([\w.-]+)`), nil},                      // join tokens
	{regexp.MustCompile(`://(\S+)@`), nil},
	{regexp.MustCompile(`://[^\s?]+\?([^\s"]+)`), nil},
	{regexp.MustCompile(`(?i)(?:pass|passwd|password|secret|token|ticket|key)=("[^"\n]*"|'[^'\n]*'|\S+)`), nil},
	{regexp.MustCompile(`msg=audit .*? result="[\w-]+: (.*)`), nil}, // a refusal can repeat a value that was never stored
	{regexp.MustCompile(`(?:Bearer|Authorization: \w+) (\S+)`), nil},
	{regexp.MustCompile(`(?m)(?:^|[\]:] |\\n|")\++ [^\s=]+[ =](.+)`), nil},                            // arguments in the output of set -x
	{regexp.MustCompile(`([\w-]{32,})`), []func(rune) bool{unicode.IsUpper, unicode.IsLower}},         // boot tokens, tickets, keys of links
	{regexp.MustCompile(`([A-Za-z0-9+/]{40,})`), []func(rune) bool{unicode.IsUpper, unicode.IsLower}}, // lines of keys
	// Derived passwords of BMCs, also of deleted nodes and of replaced keys.
	{regexp.MustCompile(`([2-9A-HJ-NP-Za-km-z@]{16,})`), []func(rune) bool{unicode.IsUpper, unicode.IsLower, unicode.IsDigit}},
}

// cleaner indexes the report instead of the secrets, because secret files can be much larger than a report.
type cleaner struct {
	windows map[string]bool     // all windows of the report; true for a part of a secret
	short   map[string]bool     // secrets that are shorter than a window
	words   map[string]bool     // like short, but from prose
	phrases map[string][]string // lines of prose, by their first window
}

// Clean removes the secrets of an inventory from the texts of trees, in place.
func Clean(inv *inventory.Inventory, trees map[string]any) {
	c := cleaner{map[string]bool{}, map[string]bool{}, map[string]bool{}, map[string][]string{}}
	rewrite(trees, "", func(_, text string) string {
		for i := 0; i+window <= len(text); i++ {
			c.windows[text[i:i+window]] = false
		}
		return text
	})
	for s := range secretsOf(inv) {
		if len(s.text) >= minProse {
			c.learn(base64.RawStdEncoding.EncodeToString([]byte(s.text)))
			c.learn(hex.EncodeToString([]byte(s.text)))
		}
		for part := range s.parts() {
			if s.kind == prose {
				c.learnProse(inv, part)
			} else {
				c.learn(part)
			}
		}
	}
	rewrite(trees, "", func(field, text string) string {
		if slices.Contains(ownFields, field) || isTimeOrAddress(text) {
			return text
		}
		return c.clean(text, strings.HasSuffix(field, "/log.txt"))
	})
}

// ownFields have names of objects and words of Luna, which stay although a script contains the same word.
var ownFields = strings.Fields("group head heads kernver mac name network node nodes objects osimage role rule stage state type verb version")

// forms returns a text with the escapes of JSON, Go, URLs and shells.
func forms(text string) []string {
	inJSON, _ := json.Marshal(text) // a string has a JSON form
	all := []string{text, string(inJSON[1 : len(inJSON)-1]), url.QueryEscape(text), strings.ReplaceAll(text, `'`, `'\''`)}
	for _, form := range all { // the log of a head quotes the text again
		quoted := strconv.Quote(form)
		all = append(all, quoted[1:len(quoted)-1])
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// learn learns all forms of a secret, with their fragments.
func (c cleaner) learn(secret string) {
	for _, form := range forms(secret) {
		if len(form) < window {
			c.short[form] = true
		}
		for i := 0; i+window <= len(form); i++ {
			if _, occurs := c.windows[form[i:i+window]]; occurs {
				c.windows[form[i:i+window]] = true
			}
		}
	}
}

// learnProse learns a line as a whole, and its long words. Fragments across words would match most English texts.
// Addresses and names of objects are no secrets, because the report lists them anyway.
func (c cleaner) learnProse(inv *inventory.Inventory, line string) {
	isPublic := func(word string) bool {
		return isTimeOrAddress(word) || slices.ContainsFunc(namedObjects, func(object string) bool { return inv.Named(object, word) != nil })
	}
	if isPublic(line) {
		return
	}
	for _, form := range forms(line) {
		if len(form) < window {
			c.words[form] = true
		} else if _, occurs := c.windows[form[:window]]; occurs {
			c.phrases[form[:window]] = append(c.phrases[form[:window]], form)
		}
	}
	for word := range strings.FieldsSeq(strings.ReplaceAll(line, "=", " ")) {
		if len(word) >= window && !isPublic(word) {
			c.learn(word)
		}
	}
}

// attribute matches a key and its value in a log.
var attribute = regexp.MustCompile(`([\w.]+=)(?:"(?:\\.|[^"\\\n])*"?|\S*)`)

// showOwnWords unmarks the parts of a log that come from source code: keys and messages.
func showOwnWords(log string, hidden []bool) {
	for _, at := range attribute.FindAllStringSubmatchIndex(log, -1) {
		switch log[at[2]:at[3]] {
		case "time=", "level=", "msg=":
			clear(hidden[at[0]:at[1]])
		default:
			clear(hidden[at[2]:at[3]])
		}
	}
}

// clean marks all secrets before the first replacement, because secrets can overlap.
func (c cleaner) clean(text string, isLog bool) string {
	hidden := make([]bool, len(text))
	hide := func(from, to int) {
		for i := from; i < to; i++ {
			hidden[i] = true
		}
	}
	for from := range len(text) {
		for to := from + 1; to <= min(from+window, len(text)); to++ {
			if c.isSecret(text, from, to) {
				hide(from, to)
			}
		}
		for _, phrase := range c.phrases[text[from:min(from+window, len(text))]] {
			if strings.HasPrefix(text[from:], phrase) {
				hide(from, from+len(phrase))
			}
		}
	}
	if isLog {
		showOwnWords(text, hidden)
	}
	for _, shape := range shapes {
		for _, at := range shape.FindAllStringSubmatchIndex(text, -1) {
			lacks := func(class func(rune) bool) bool { return !strings.ContainsFunc(text[at[2]:at[3]], class) }
			if !slices.ContainsFunc(shape.classes, lacks) {
				hide(at[2], at[3])
			}
		}
	}
	var out strings.Builder
	for i := range len(text) {
		if !hidden[i] {
			out.WriteByte(text[i])
		} else if i == 0 || !hidden[i-1] {
			out.WriteString(inventory.Masked)
		}
	}
	return strings.ToValidUTF8(out.String(), "")
}

// isSecret examines a range of at most one window. A very short password counts only outside of words.
func (c cleaner) isSecret(text string, from, to int) bool {
	if to-from == window {
		return c.windows[text[from:to]]
	}
	isLetter := func(i int) bool { return i >= 0 && i < len(text) && unicode.IsLetter(rune(text[i])) }
	if c.words[text[from:to]] && !isLetter(to) && (to == len(text) || !unicode.IsDigit(rune(text[to]))) {
		return true // the value "node" does not hide node001
	}
	return c.short[text[from:to]] && (to-from >= minProse || !isLetter(from-1) && !isLetter(to))
}
