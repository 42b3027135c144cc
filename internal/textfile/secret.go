package textfile

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"strings"
	"unicode"
)

// FirstLine reads a secret from the first line of a file or a terminal, from at most limit bytes. The text has no byte order
// mark and no line end, and is converted from UTF-16 after a mark. Other bytes stay, because a secret can be random. raw has the bytes
// before the first line feed.
func FirstLine(r io.Reader, limit int64) (text, raw string, err error) {
	in := bufio.NewReader(io.LimitReader(r, limit))
	line, err := in.ReadBytes('\n')
	if err != nil && !errors.Is(err, io.EOF) {
		return "", "", err
	}
	raw = strings.TrimSuffix(string(line), "\n")
	if isUTF16 := strings.HasPrefix(raw, "\xff\xfe") || strings.HasPrefix(raw, "\xfe\xff"); isUTF16 {
		rest, err := io.ReadAll(in) // the line feed can be a part of a character
		if err != nil {
			return "", "", err
		}
		line = append(line, rest...)
		line, _, _ = bytes.Cut(Decode(line[:len(line)-len(line)%2]), []byte("\n"))
	}
	return strings.TrimRight(strings.TrimPrefix(string(line), "\ufeff"), "\r\n"), raw, nil
}

// Artifact describes a character that editors, web pages and wrong encodings put into a secret, or returns "". The result does not
// reveal the secret.
func Artifact(secret string) string {
	isInvisible := func(r rune) bool { return r > unicode.MaxASCII && unicode.In(r, unicode.Z, unicode.Cf) }
	switch {
	case strings.ContainsFunc(secret, isInvisible):
		return "an invisible character, such as a no-break space"
	case strings.ContainsAny(secret, "‘’‚“”„–—…"):
		return "a typographic quote, dash or ellipsis"
	case strings.Contains(secret, "\ufffd"):
		return "a character that a wrong encoding has destroyed"
	}
	return ""
}
