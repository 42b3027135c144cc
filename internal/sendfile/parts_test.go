package sendfile

import (
	"errors"
	"io"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
	"testing/iotest"
)

const want = "ab23456c089"

var example = Join(Bytes([]byte("ab")), Range(2, 3), Bytes(nil), Range(5, 2), Bytes([]byte("c")), Range(0, 1), Range(4, 0), Range(8, 2))

func openExample(t *testing.T, content string) *File {
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	file, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { file.Close() })
	return example.Open(file)
}

func TestRead(t *testing.T) {
	if err := iotest.TestReader(openExample(t, "0123456789"), []byte(want)); err != nil {
		t.Error(err)
	}
	if len(example) != 5 {
		t.Errorf("Join has left empty or adjacent ranges: %v", example)
	}
}

func TestSendEachRange(t *testing.T) {
	f := openExample(t, "0123456789")
	for start := range len(want) + 1 {
		for limit := range len(want) + 2 {
			f.Seek(int64(start), io.SeekStart)
			got := httptest.NewRecorder()
			n, err := io.Copy(Response{got}, io.LimitReader(f, int64(limit)))
			rest, _ := io.ReadAll(f)
			end := min(start+limit, len(want))
			if err != nil || int(n) != end-start || got.Body.String() != want[start:end] || string(rest) != want[end:] {
				t.Errorf("%d bytes from %d: got %d bytes, %q, the rest %q, %v", limit, start, n, got.Body, rest, err)
			}
		}
	}
}

func TestTruncatedFile(t *testing.T) {
	for _, w := range []io.Writer{io.Discard, Response{httptest.NewRecorder()}} {
		n, err := io.CopyN(w, openExample(t, "0123"), example.Size())
		if n != 4 || !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("%T: got %d bytes, %v", w, n, err)
		}
	}
}
