package nodefiles

import (
	"os"
	"strings"
	"testing"
)

func TestKeyFileThatEveryoneCanWrite(t *testing.T) {
	n := newNode(t)
	setup := accounts(person("carol", 3000, "ssh-ed25519 AAAAcarol"))
	warns := func() bool {
		return strings.Contains(strings.Join(n.apply(setup).Notes, "\n"), "carol cannot log in by key")
	}
	if warns() {
		t.Error("a new file gets a warning")
	}
	for mode, want := range map[os.FileMode]bool{0o600: false, 0o644: false, 0o666: true} {
		n.must(os.Chmod(n.dir+"/home/carol"+keyFile, mode))
		if got := warns(); got != want {
			t.Errorf("mode %o: warning %v, want %v", mode, got, want)
		}
	}
}
