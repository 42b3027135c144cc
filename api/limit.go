package api

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"math"

	"github.com/clustervision/luna/internal/bounded"
	"github.com/clustervision/luna/internal/jsonsize"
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

// amount is a limit for the size of JSON.
type amount struct {
	indented, bytes, values, depth int
	objects                        int // values at the second level: the objects of a document
}

var (
	requestLimit  = amount{maxIndented, MaxRequest, maxValues, maxDepth, math.MaxInt}
	documentLimit = amount{maxIndented, MaxRequest, maxDocumentValues, maxDepth, maxDocumentObjects}
	answerLimit   = amount{maxAnswer, maxAnswer, maxAnswerValues, maxDepth, math.MaxInt}
)

// check returns an error if JSON exceeds the limit. It leaves syntax errors to the parser.
func (most amount) check(subject string, b []byte) error {
	switch has := jsonsize.Of(b); {
	case has.Depth > most.depth:
		return exceeds(subject, "too deep: at most %d levels", most.depth)
	case has.Values > most.values, len(b) >= most.bytes && len(compact(b)) >= most.bytes:
		return exceeds(subject, "too large: at most %d MB and %d values", most.bytes>>20, most.values)
	case has.SecondLevel > most.objects:
		return exceeds(subject, "too large: at most %d objects", most.objects)
	}
	return nil
}

// read returns the JSON in r, or an error beyond the limit.
func (most amount) read(subject string, r io.Reader) ([]byte, error) {
	b, err := bounded.ReadAll(r, int64(most.indented))
	switch {
	case errors.Is(err, bounded.ErrTooLong):
		return nil, exceeds(subject, "too large: at most %d MB with blanks", most.indented>>20)
	case err != nil:
		return nil, err
	}
	return b, most.check(subject, b)
}

func exceeds(subject, format string, limits ...any) error {
	return inventory.Errorf(inventory.KindInvalid, "", "", "%s is %s are possible", subject, fmt.Sprintf(format, limits...))
}

// compact returns a copy of JSON without the blanks between its values. Invalid JSON keeps them.
func compact(b []byte) []byte {
	b, _ = jsontext.AppendFormat(nil, b, jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true), jsontext.PreserveRawStrings(true))
	return bytes.TrimLeft(b, " \t\r\n")
}

// CheckDocument returns an error if the heads would refuse the size of a document in JSON. name is the subject of the error.
func CheckDocument(name string, document []byte) error { return documentLimit.check(name, document) }

// ReadRequest returns the JSON in the body of a request to a path, without blanks, or an error beyond a limit.
func ReadRequest(path string, body io.Reader) ([]byte, error) {
	limit := requestLimit
	if path == "/v1/document" {
		limit = documentLimit
	}
	b, err := limit.read("the request", body)
	if err != nil {
		return nil, err
	}
	return compact(b), nil
}

// readAnswer returns the JSON in the answer of a head, or an error beyond a limit.
func readAnswer(body io.Reader) ([]byte, error) { return answerLimit.read("the answer", body) }
