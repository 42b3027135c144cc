package imagecheck

import (
	"os"
	"path"
	"path/filepath"
)

// maxSearched is the number of directories that Nested reads, because a wrong path can be a large file system.
const maxSearched = 1000

// Nested returns the relative path of the highest directory below dir that has an operating system. The result is "" if there is no
// such directory, or if dir itself has a system.
func Nested(dir string) string {
	queue := []string{""}
	for i := 0; i < min(len(queue), maxSearched); i++ {
		at := filepath.Join(dir, queue[i])
		if imageDir(at).isSystem() {
			return queue[i]
		}
		entries, _ := os.ReadDir(at)
		for _, e := range entries {
			if e.IsDir() {
				queue = append(queue, path.Join(queue[i], e.Name()))
			}
		}
	}
	return ""
}

func (t imageDir) isSystem() bool {
	return t.hasProgram("/bin/sh", "/usr/bin/sh") || t.hasSystemd() || t.read("/etc/os-release", "/etc/passwd") != ""
}
