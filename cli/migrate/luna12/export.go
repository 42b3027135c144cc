package luna12

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"go.mongodb.org/mongo-driver/v2/bson"

	"github.com/clustervision/luna/internal/textfile"
)

// export reads the documents of a collection in MongoDB's extended JSON, version 1 or 2, as a JSON array or as a
// sequence.
func (b *builder) export(r io.Reader, collection string) error {
	// Read the whole text first, because the decoder needs quadratic time for long white space in a stream.
	text, err := io.ReadAll(r)
	if err != nil {
		return err
	}
	if text, err = textfile.Read("the export", text); err != nil {
		return err
	}
	text = bytes.TrimLeft(text, " \t\r\n")
	dec := json.NewDecoder(bytes.NewReader(text))
	if bytes.HasPrefix(text, []byte("[")) {
		if err := b.exportedList(dec, text, collection); err != nil {
			return err
		}
	}
	for n := 1; ; n++ {
		var doc json.RawMessage
		err := dec.Decode(&doc)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("document %d: not JSON: %w", n, err)
		}
		if err := b.exported(doc, collection); err != nil {
			return fmt.Errorf("document %d: %w", n, err)
		}
	}
}

// exportedList adds the documents of a JSON array one by one, because a whole array of small values needs much memory.
// dec reads from text.
func (b *builder) exportedList(dec *json.Decoder, text []byte, collection string) error {
	_, err := dec.Token()
	for n := 1; err == nil && dec.More(); n++ {
		var doc json.RawMessage
		if err = dec.Decode(&doc); err != nil {
			break
		}
		if err := b.exported(doc, collection); err != nil {
			return fmt.Errorf("document %d: %w", n, err)
		}
	}
	if err == nil {
		_, err = dec.Token()
	}
	if err == nil {
		return nil
	}
	// The error for a text that ends between two documents depends on the release of Go.
	if rest := bytes.Trim(text[dec.InputOffset():], ", \t\r\n"); len(rest) == 0 {
		err = io.ErrUnexpectedEOF
	}
	return fmt.Errorf("not JSON: %w", err)
}

// exported adds a document.
func (b *builder) exported(text json.RawMessage, collection string) error {
	if len(text) > maxDocument {
		return fmt.Errorf("it is longer than %d MB", maxDocument>>20)
	}
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(text, &fields); err != nil {
		return fmt.Errorf("not a JSON object: %w", err)
	}
	// Old exports contain the time of the status as a plain number, which the library rejects. The status is not
	// needed.
	delete(fields, "status")
	text, err := json.Marshal(fields)
	if err != nil {
		return err
	}
	var d bson.D
	if err := bson.UnmarshalExtJSON(text, false, &d); err != nil {
		return fmt.Errorf("not extended JSON: %w", err)
	}
	doc, err := bson.Marshal(d)
	if err != nil {
		return err
	}
	return b.add(collection, doc)
}
