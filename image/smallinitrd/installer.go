package smallinitrd

import (
	"errors"
	"os"
	"path"

	"github.com/cavaliergopher/cpio"
)

// installerPath is the place of luna-install in the small and in the complete initrd. The initrds of all releases start this path.
const installerPath = "/usr/bin/luna-install"

// InstallerArchive returns a compressed archive with the program luna-install, for the end of an initrd.
func InstallerArchive(program string, withZstd bool) ([]byte, error) {
	content, err := os.ReadFile(program)
	if err != nil {
		return nil, err
	}
	a := newArchive()
	a.add(installerPath[1:], cpio.TypeReg|0o755, content)
	return (&compressor{withZstd: withZstd}).compress(a)
}

// CopyInstaller copies the running program into the unpacked complete initrd in a directory.
func CopyInstaller(dir string) error {
	content, err := os.ReadFile("/proc/self/exe")
	if err != nil {
		return err
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	name := installerPath[1:]
	return errors.Join(root.MkdirAll(path.Dir(name), 0o755), root.WriteFile(name, content, 0o755))
}
