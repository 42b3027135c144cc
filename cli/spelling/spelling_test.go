package spelling

import (
	"strings"
	"testing"
)

func TestNearest(t *testing.T) {
	words := strings.Fields("log node network osimage mac name comment undo")
	for typed, want := range map[string]string{
		"nod": "node", "netwrk": "network", "osimgae": "osimage", "Mac": "mac", "und": "undo",
		"rack": "", "x": "", "": "", "frobnicate": "", "nam": "name",
	} {
		if got := strings.Join(Nearest(typed, words), " "); got != want {
			t.Errorf("%q: %q, want %q", typed, got, want)
		}
	}
}
