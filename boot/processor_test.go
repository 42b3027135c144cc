package boot

import (
	"strings"
	"testing"

	"github.com/clustervision/luna/internal/released"
)

func TestOtherProcessor(t *testing.T) {
	for _, test := range []struct {
		version, machine string
		refused          bool
	}{
		{"amd64", "i386", false},
		{"amd64", "x86_64", false},
		{"amd64", "arm64", true},
		{"arm64", "i386", true},
		{"arm64", "arm64", false},
		{"arm64", "", false}, // the menu of an earlier release
		{"", "arm64", false}, // a version of an earlier release
	} {
		s := newServer(t)
		tx := s.inv.Begin()
		for v := range s.inv.Versions() {
			changed := *v
			changed.Arch = test.version
			tx.Put(&changed)
		}
		s.inv = tx.Commit(s.inv.Index + 1)
		n, _ := s.inv.Node("node001")
		script := read(t, s.ask("GET", "/luna?step=discovery&hwdata=x&arch="+test.machine+"&ticket="+ticketOf(n.MAC), fromNode1, "", ""))
		for _, text := range []string{script, strings.Join(s.reports, "")} {
			if strings.Contains(text, released.Architecture) != test.refused || strings.Contains(script, "vmlinuz") == test.refused {
				t.Errorf("%+v: got\n%s", test, text)
			}
		}
	}
}
