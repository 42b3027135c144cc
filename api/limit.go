package api

import (
	"bytes"
	"fmt"
	"io"
	"math"

	"github.com/clustervision/luna/inventory"
)

// Limits for the JSON in requests and answers. A small text can need much memory, because each JSON value takes up to
// some hundred bytes. Therefore the number of values is also limited.
const (
	MaxRequest  = 64 << 20  // bytes, without blanks between the values
	maxIndented = 256 << 20 // bytes of a request with its blanks
	maxValues   = 2_000_000
	maxDepth    = 50
	// The limits of a document are above the capacity of a cluster: see inventory.CheckGrowth.
	maxDocumentValues  = 6_000_000
	maxDocumentObjects = 300_000
	// The limits of an answer are enough for the list of all nodes, and for a dry run that changes all objects.
	maxAnswer       = 512 << 20 // bytes
	maxAnswerValues = 24_000_000
)

// amount is the size of JSON, or a limit for the size.
type amount struct {
	indented, bytes, values, depth int
	objects                        int // values at the second level: the objects of a document
}

var (
	requestLimit  = amount{maxIndented, MaxRequest, maxValues, maxDepth, math.MaxInt}
	documentLimit = amount{maxIndented, MaxRequest, maxDocumentValues, maxDepth, maxDocumentObjects}
	answerLimit   = amount{maxAnswer, maxAnswer, maxAnswerValues, maxDepth, math.MaxInt}
)

// limited reads JSON without the blanks between values, and returns an error beyond a limit.
type limited struct {
	io.Reader
	subject    string // for the error
	limit, has amount

	depth         int
	text, escaped bool // the next byte is inside a string, follows a backslash
	word          bool // the last byte belongs to a number or a word
}

func (l *limited) Read(p []byte) (kept int, err error) {
	for kept == 0 && err == nil && len(p) > 0 {
		var n int
		n, err = l.Reader.Read(p)
		for _, b := range p[:n] {
			if l.scan(b) {
				p[kept] = b
				kept++
			}
		}
		l.has.indented, l.has.bytes = l.has.indented+n, l.has.bytes+kept
		if excess := l.excess(); excess != "" {
			return 0, inventory.Errorf(inventory.KindInvalid, "", "", "%s is %s are possible", l.subject, excess)
		}
	}
	return kept, err
}

// scan counts a byte, and reports whether the JSON needs the byte. The first blank after a word stays, so that 1 2 does not
// become 12.
func (l *limited) scan(b byte) bool {
	afterWord := l.word
	l.word = false
	switch {
	case l.escaped:
		l.escaped = false
	case b == '"':
		l.text = !l.text
	case l.text:
		l.escaped = b == '\\'
	case b == ' ' || b == '\n' || b == '\t' || b == '\r':
		return afterWord
	case b == '{' || b == '[':
		l.depth++
		l.has.depth = max(l.has.depth, l.depth)
		fallthrough
	case b == ',':
		if l.has.values++; l.depth == 2 {
			l.has.objects++
		}
	case b == '}' || b == ']':
		l.depth--
	default:
		l.word = b != ':'
	}
	return true
}

// excess describes the exceeded limit, or returns "".
func (l *limited) excess() string {
	switch has, most := l.has, l.limit; {
	case has.depth > most.depth:
		return fmt.Sprintf("too deep: at most %d levels", most.depth)
	case has.bytes >= most.bytes || has.values > most.values:
		return fmt.Sprintf("too large: at most %d MB and %d values", most.bytes>>20, most.values)
	case has.indented > most.indented:
		return fmt.Sprintf("too large: at most %d MB with blanks", most.indented>>20)
	case has.objects > most.objects:
		return fmt.Sprintf("too large: at most %d objects", most.objects)
	}
	return ""
}

// CompactDocument returns the JSON of a document without indentation, or an error if the heads would refuse its size. name
// is the subject of the error. CompactDocument does not check the syntax.
func CompactDocument(name string, document []byte) ([]byte, error) {
	return io.ReadAll(&limited{Reader: bytes.NewReader(document), subject: name, limit: documentLimit})
}

// LimitRequest limits the JSON in the body of a request to a path.
func LimitRequest(path string, body io.Reader) io.Reader {
	limit := requestLimit
	if path == "/v1/document" {
		limit = documentLimit
	}
	return &limited{Reader: body, subject: "the request", limit: limit}
}

// limitAnswer limits the JSON in the answer of a head.
func limitAnswer(r io.Reader) io.Reader {
	return &limited{Reader: r, subject: "the answer", limit: answerLimit}
}
