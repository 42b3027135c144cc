package console

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/inventory"
)

func TestHistory(t *testing.T) {
	var h history
	var all []string
	for i := range 3000 {
		line := fmt.Sprintf("[%5d.000000] usb 1-%d: new device found\r\n", i, i%7)
		all = append(all, line)
		h.write([]byte(line), time.Now())
		for _, lines := range []int{1, 500} {
			if want := strings.Join(all[max(0, len(all)-lines):], ""); i%100 == 0 && string(h.text(lines)) != want {
				t.Fatalf("after %d lines, the last %d lines have %d bytes, want %d", i+1, lines, len(h.text(lines)), len(want))
			}
		}
	}
	size := cap(h.tail)
	for _, b := range h.blocks {
		size += cap(b.compressed)
	}
	if size > 3*blockSize {
		t.Errorf("%d lines need %d bytes", maxLines, size)
	}
	h.write([]byte("login: "), time.Now())
	if got := string(h.text(1)); got != all[2999]+"login: " {
		t.Errorf("the last line and the prompt are %q", got)
	}
	for range 1000 { // without line breaks
		h.write(make([]byte, 1024), time.Now())
	}
	if len(h.blocks) > maxBlocks {
		t.Errorf("%d blocks", len(h.blocks))
	}
}

func TestLastLines(t *testing.T) {
	for text, want := range map[string][]string{
		"":                      nil,
		"one\r\ntwo\r\n\r\n":    {"one", "two"},
		"login: ":               {"login:"},
		"10 %\r20 %\r100 %\r\n": {"100 %"},
		"\x1b[1;31mpanic\x1b[0m \x1b]0;title\x07here\x1b(B": {"panic here"},
		"a\x00b\xff\n": {"ab\uFFFD"},
		"1\n2\n3\n4\n": {"2", "3", "4"},
	} {
		if got := lastLines([]byte(text), 3); !slices.Equal(got, want) {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	}
}

// TestHolder: the heads share the consoles, and only the consoles of a failed head move.
func TestHolder(t *testing.T) {
	const nodes = 3000
	held := map[string]int{}
	for n := range inventory.ID(nodes) {
		before := holder(n, []string{"h1", "h2", "h3"})
		held[before]++
		if after := holder(n, []string{"h3", "h1"}); before != "h2" && after != before {
			t.Fatalf("node %d moves from %s to %s", n, before, after)
		}
	}
	for head, n := range held {
		if n < nodes/4 || n > nodes/2 {
			t.Errorf("%s holds %d of %d consoles", head, n, nodes)
		}
	}
	if got := holder(1, nil); got != "" {
		t.Errorf("holder without heads: %q", got)
	}
}
