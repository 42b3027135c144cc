package boot

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// TestInitrdCache destroys the headers of a file, to see when the cache reads them.
func TestInitrdCache(t *testing.T) {
	path := filepath.Join(t.TempDir(), "small")
	var cache Files
	find := func(content []byte, changed time.Time) error {
		writeFile(t, path, content)
		os.Chtimes(path, changed, changed)
		f, err := os.Open(path)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		_, err = cache.partsOf(f, "01:1a:f4:10:00", "")
		return err
	}
	good := smallInitrd(t)
	if err := find(good, clock); err != nil {
		t.Fatal(err)
	}
	if err := find(nil, clock); err != nil {
		t.Errorf("the second request has read the headers: %v", err)
	}
	if find(nil, clock.Add(time.Second)) == nil {
		t.Error("a replaced file has the parts of the old file")
	}
}

func TestInitrdCacheIsLimited(t *testing.T) {
	f, err := os.Open(os.DevNull)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var cache Files
	for i := range maxInitrds + 1 {
		if _, err := cache.partsOf(f, "", fmt.Sprint("cpu", i)); err != nil || len(cache.parts) > maxInitrds {
			t.Fatalf("the cache has %d initrds: %v", len(cache.parts), err)
		}
	}
}
