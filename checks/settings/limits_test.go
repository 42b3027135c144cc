package settings

import (
	"fmt"
	"strings"
	"testing"
)

func TestSizeOfAllFiles(t *testing.T) {
	m := site(t)
	for i := range 16 {
		store(t, m, document(t, "", fmt.Sprintf(`"files":{"/m%d":{"content":"%s"}}`, i, strings.Repeat("x", 1<<20))))
	}
	store(t, m, document(t, "", `"files":{"@gpu:/a":{"content":"x"}}`))
	for change, refused := range map[string]bool{
		`"files":{"/a":{"content":"x"}}`:  true,
		`"files":{"/z":{"content":"x"}}`:  true,
		`"nodes":{"n1":{"tags":["gpu"]}}`: false,
	} {
		got := review(t, m, document(t, "", change))
		if !strings.Contains(got, "more than 16 MiB") || strings.HasPrefix(got, "refused") != refused {
			t.Errorf("%s: got %q", change, got)
		}
	}
}
