package input

import (
	"bytes"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/clustervision/luna/inventory"
)

// Limits of files. A document within the capacity of a cluster is within these limits.
const (
	MaxFile     = 256 << 20 // bytes of a document with its indentation
	MaxDocument = 64 << 20  // bytes of a table, and of the texts in a document
	maxValues   = 6_000_000
	maxDepth    = 50
	// maxAtOnce limits the values of a table, and of the YAML that the library reads in one step.
	maxAtOnce = 2_000_000
	// partSize is the usual size of this YAML in bytes.
	partSize = 256 << 10
)

// ReadUpTo returns an input of at most limit bytes.
func ReadUpTo(in io.Reader, name string, limit int64) ([]byte, error) {
	var blocks [][]byte // a growing buffer would need much more memory for an endless input
	for total := int64(0); ; {
		block, err := io.ReadAll(io.LimitReader(in, 1<<20))
		blocks, total = append(blocks, block), total+int64(len(block))
		switch {
		case err != nil:
			return nil, BadFile("cannot read %s: %v", name, err)
		case total > limit:
			return nil, BadFile("%s is longer than %d MB", name, limit>>20)
		case len(block) < 1<<20:
			return slices.Concat(blocks...), nil
		}
	}
}

// separators returns the number of characters that separate values in CSV. A value
// needs only two bytes in a file, but some hundred bytes of memory.
func separators(b []byte) int {
	n := 0
	for _, c := range []string{"\n", "\r", ",", ";", "\t"} {
		n += bytes.Count(b, []byte(c))
	}
	return n
}

// BadFile returns the error for an invalid file. The text begins with the position.
func BadFile(format string, args ...any) error {
	return inventory.Errorf(inventory.KindInvalid, "", "", format, args...)
}

// TrimEnd removes the newlines at the end of a text. After a carriage return one newline stays:
// otherwise the carriage return would be a part of the last command of a script.
func TrimEnd(text string) string {
	text = strings.TrimRight(text, "\n")
	if strings.HasSuffix(text, "\r") {
		text += "\n"
	}
	return text
}

// ReadLimited returns a text of at most inventory.MaxScript bytes. The name of the source is for errors.
func ReadLimited(r io.Reader, source string) (string, error) {
	b, err := io.ReadAll(io.LimitReader(r, inventory.MaxScript+1))
	switch {
	case err != nil:
		return "", BadFile("read %s: %v", source, err)
	case len(b) > inventory.MaxScript:
		return "", BadFile("%s is longer than %d bytes", source, inventory.MaxScript)
	case !utf8.Valid(b):
		return "", BadFile("%s is no text in UTF-8", source)
	}
	return TrimEnd(string(b)), nil
}
