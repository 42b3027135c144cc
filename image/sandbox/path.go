package sandbox

import (
	"os"
	"path/filepath"

	securejoin "github.com/cyphar/filepath-securejoin"
)

// FileIn resolves a path inside the image directory and reports whether the result is a regular file.
func FileIn(imageDir, path string) (file string, ok bool) {
	file, err := securejoin.SecureJoin(imageDir, path)
	if err != nil {
		return "", false
	}
	info, err := os.Lstat(file)
	return file, err == nil && info.Mode().IsRegular()
}

// CommandIn searches a command in the directories of a PATH, and returns its path in the image directory, or "".
func CommandIn(imageDir, dirs, command string) string {
	for _, dir := range filepath.SplitList(dirs) {
		path := filepath.Join(dir, command)
		if _, ok := FileIn(imageDir, path); ok {
			return path
		}
	}
	return ""
}
