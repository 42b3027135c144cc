package input

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/clustervision/luna/internal/bounded"
	"github.com/clustervision/luna/internal/textfile"
	"github.com/clustervision/luna/inventory"
)

// Limits of files. A document within the capacity of a cluster is within these limits.
const (
	MaxFile     = 256 << 20 // bytes of a document with its indentation
	MaxDocument = 64 << 20  // bytes of a table, and of the texts in a document
	maxValues   = 6_000_000
	maxDepth    = 50
	// maxAtOnce limits the values of a table, and of one object in a document.
	maxAtOnce = 2_000_000
)

// ReadUpTo returns an input of at most limit bytes.
func ReadUpTo(in io.Reader, name string, limit int64) ([]byte, error) {
	b, err := bounded.ReadAll(in, limit)
	switch {
	case errors.Is(err, bounded.ErrTooLong):
		return nil, BadFile("%s is longer than %d MB", name, limit>>20)
	case err != nil:
		return nil, BadFile("cannot read %s: %v", name, err)
	}
	return b, nil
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

// lineError is an error of [BadFile] about one line.
type lineError struct {
	error
	line int
}

func (e lineError) Unwrap() error { return e.error }

func badLine(name string, line int, format string, args ...any) error {
	return lineError{BadFile("%s:%d: %s", name, line, fmt.Sprintf(format, args...)), line}
}

// Text returns the content of a file in UTF-8, with the line ends of Unix. See [textfile.Read].
func Text(name string, file []byte) ([]byte, error) {
	text, err := textfile.Read(name, file)
	if err != nil {
		return nil, BadFile("%v", err)
	}
	return textfile.UnixLines(text), nil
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

// ReadLimited returns a text of at most inventory.MaxScript bytes, such as a script. The name of the source is for errors.
func ReadLimited(r io.Reader, source string) (string, error) {
	const widest = 2*inventory.MaxScript + 2 // in UTF-16
	b, err := io.ReadAll(io.LimitReader(r, widest+1))
	if err != nil {
		return "", BadFile("read %s: %v", source, err)
	}
	text, err := textfile.Read(source, b)
	if len(b) > widest || len(text) > inventory.MaxScript {
		return "", BadFile("%s is longer than %d bytes", source, inventory.MaxScript)
	}
	if err != nil {
		return "", BadFile("%v", err)
	}
	return TrimEnd(string(text)), nil
}

// ReadFile returns the content of a file and its name for messages. "-" is stdin.
func ReadFile(file string, stdin io.Reader, limit int64) (content []byte, name string, err error) {
	in, name := stdin, "stdin"
	if file != "-" {
		f, err := os.Open(file)
		if err != nil {
			return nil, file, BadFile("%v", err)
		}
		defer f.Close()
		in, name = f, file
	}
	b, err := ReadUpTo(in, name, limit)
	if err == nil && len(bytes.TrimSpace(b)) == 0 {
		err = BadFile("%s is empty", name)
	}
	return b, name, err
}

// ReadText is [ReadLimited] for a file. "-" is stdin.
func ReadText(file string, stdin io.Reader) (string, error) {
	if file == "-" {
		return ReadLimited(stdin, "stdin")
	}
	f, err := os.Open(file)
	if err != nil {
		return "", err
	}
	defer f.Close()
	return ReadLimited(f, file)
}
