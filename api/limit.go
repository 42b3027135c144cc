package api

import (
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/clustervision/luna/inventory"
)

// Limits for the JSON in requests and answers. A small text can need much memory, because each JSON value takes up to
// some hundred bytes. Therefore the number of values is also limited.
const (
	maxRequest = 64 << 20  // bytes
	maxAnswer  = 256 << 20 // bytes
	// maxValues is enough for the inventory of 80,000 nodes.
	maxValues = 2_000_000
	// maxAnswerValues is enough for a dry run with changes of all 80,000 nodes.
	maxAnswerValues = 8_000_000
	// MaxBackup was the maximum size of a compressed backup, in bytes.
	//
	// Deprecated: backups have no maximum size.
	MaxBackup = 64<<20 - 1
)

// limited reads JSON, and returns an error after a number of bytes or values.
type limited struct {
	io.Reader
	bytes, values int64 // remaining
	excess        error // returned after the limit

	text, escaped bool // the next byte is inside a string, follows a backslash
}

func (l *limited) Read(p []byte) (int, error) {
	n, err := l.Reader.Read(p)
	for _, b := range p[:n] {
		switch {
		case l.escaped:
			l.escaped = false
		case b == '"':
			l.text = !l.text
		case l.text:
			l.escaped = b == '\\'
		case b == ',' || b == '{' || b == '[':
			l.values--
		}
	}
	l.bytes -= int64(n)
	if l.bytes < 0 || l.values < 0 {
		return 0, l.excess
	}
	return n, err
}

// limitRequest limits the JSON in the body of a request. role is the role of the caller.
func limitRequest(r *http.Request, role Role) {
	if r.URL.Path == restore || role == RoleHead && strings.HasPrefix(r.URL.Path, commands) { // backups are no JSON, and the sending head has already checked a command
		return
	}
	excess := inventory.Errorf(inventory.KindInvalid, "", "", "the request is too large: at most %d MB and %d values are possible", maxRequest>>20, maxValues)
	r.Body = struct {
		io.Reader
		io.Closer
	}{&limited{Reader: r.Body, bytes: maxRequest, values: maxValues, excess: excess}, r.Body}
}

// limitAnswer limits the JSON in the answer of a head.
func limitAnswer(r io.Reader) io.Reader {
	return &limited{Reader: r, bytes: maxAnswer, values: maxAnswerValues, excess: fmt.Errorf("it is larger than %d MB or has more than %d values", maxAnswer>>20, maxAnswerValues)}
}
