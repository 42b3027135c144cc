// Package atomicfile replaces files, so that they have either the old or the new content, also after a power cut.
package atomicfile

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/google/renameio/v2"
)

// Replace gives a file new content and exactly the given mode. A symbolic link is replaced, not followed. Without a call of
// SyncDir, a power cut can bring the old content back.
func Replace(path string, content []byte, mode fs.FileMode) error {
	return ReplaceWith(path, mode, writing(content))
}

// ReplaceWith is Replace for content that a function writes. If the function fails, the file does not change.
func ReplaceWith(path string, mode fs.FileMode, write func(*os.File) error) error {
	// Without WithTempDir, the file would come from /tmp, and keep the group and the SELinux label that it gets there.
	f, err := renameio.NewPendingFile(path, renameio.WithTempDir(filepath.Dir(path)), renameio.WithStaticPermissions(mode))
	if err != nil {
		return err
	}
	defer f.Cleanup() //nolint:errcheck // only acts after another error
	if err := write(f.File); err != nil {
		return err
	}
	return f.CloseAtomicallyReplace()
}

func writing(content []byte) func(*os.File) error {
	return func(f *os.File) error {
		_, err := f.Write(content)
		return err
	}
}

// Save replaces a file that only its owner can read, and makes the change durable.
func Save(path string, content []byte) error { return SaveWith(path, writing(content)) }

// SaveWith is Save for content that a function writes.
func SaveWith(path string, write func(*os.File) error) error {
	if err := ReplaceWith(path, 0o600, write); err != nil {
		return err
	}
	return SyncDir(filepath.Dir(path))
}

// SyncDir makes renames and removals in a directory durable.
func SyncDir(path string) error {
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}
