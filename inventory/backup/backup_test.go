package backup

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"
)

// endless repeats a text. Each read returns at most the text.
type endless string

func (e endless) Read(p []byte) (int, error) { return copy(p, e), nil }

var filler = strings.Repeat("x", 4000)

func TestRoundTrip(t *testing.T) {
	file, err := Make(Header{Head: "h1"}, strings.NewReader(filler))
	if err != nil {
		t.Fatal(err)
	}
	h, r, err := Open(file)
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	if got, err := io.ReadAll(r); err != nil || string(got) != filler || h.Head != "h1" || int(h.Size) != len(file)-bytes.IndexByte(file, '\n')-1 {
		t.Errorf("%+v, %d bytes, %v", h, len(got), err)
	}
}

func TestLimit(t *testing.T) {
	for header, want := range map[string]int64{
		"no backup":                0,
		`{"format":"luna-backup"}`: maxUnstated,
		fmt.Sprintf(`{"format":"luna-backup","size":%d}`, 1<<30): 1 << 30,
	} {
		n, err := io.Copy(io.Discard, Limit(io.MultiReader(strings.NewReader(header+"\n"), endless(filler))))
		if err != nil || n != want+maxHeader {
			t.Errorf("%s: %d bytes, %v", header, n, err)
		}
	}
}

func TestOnlyObjectsAreLimited(t *testing.T) {
	for end, valid := range map[string]bool{"}\n": true, "\n": false} {
		_, err := io.CopyN(io.Discard, &objects{ReadCloser: io.NopCloser(endless(filler + end))}, 2*maxObject)
		if valid != (err == nil) {
			t.Errorf("lines that end with %q: %v", end, err)
		}
	}
}
