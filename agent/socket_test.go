package agent

import (
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
)

// TestModeOfSockets: each socket is private, and the other files of the process keep their modes.
func TestModeOfSockets(t *testing.T) {
	dir := t.TempDir()
	var agents sync.WaitGroup
	for i := range 200 {
		agents.Go(func() {
			socket := filepath.Join(dir, fmt.Sprint(i))
			l, err := listenSocket(socket)
			if err != nil {
				t.Error(err)
				return
			}
			defer l.Close()
			if err := os.WriteFile(socket+".sh", nil, 0o700); err != nil {
				t.Error(err)
			}
			for file, want := range map[string]os.FileMode{socket: 0o600, socket + ".sh": 0o700} {
				if info, err := os.Stat(file); err != nil || info.Mode().Perm() != want {
					t.Errorf("%s does not have the mode %o: %v", file, want, err)
				}
			}
		})
	}
	agents.Wait()
}
