package boot

import (
	"bytes"
	"cmp"
	"debug/elf"
	"fmt"
	"io/fs"
	"os"
	"runtime"
	"slices"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/image/imagecheck"
	"github.com/clustervision/luna/image/smallinitrd"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
)

// Installers has the programs luna-install of a head, which the head appends to each initrd.
type Installers struct {
	// Path is the installer for the architecture of the head. Those for others are beside it, with a suffix such as -arm64.
	Path string
	// Dir holds the compressed installers, in files without names.
	Dir string

	mu     sync.Mutex
	byArch map[string]*installer
}

// installer is a checked program.
type installer struct {
	path string
	info fs.FileInfo

	mu       sync.Mutex
	archives map[string]*os.File // by compression
}

// Check returns an error if the head has no usable installer for an architecture. "" means the architecture of the head.
func (all *Installers) Check(arch string) error {
	_, err := all.find(arch)
	return err
}

func (all *Installers) find(arch string) (*installer, error) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if known := all.byArch[arch]; known != nil && known.isCurrent() {
		return known, nil
	}
	path := all.Path
	if own := imagecheck.ArchitectureOf(path); arch != "" && own != "" && own != arch {
		path += "-" + arch
	}
	info, err := os.Stat(path)
	if err == nil {
		err = checkInstaller(path, arch)
	}
	if err != nil {
		return nil, fmt.Errorf("no usable installer: %w. Install the package luna, which has installers for amd64 and arm64, "+
			"or build one from the source of this release: CGO_ENABLED=0 GOARCH=%s go build -o %s ./cmd/luna-install", err, cmp.Or(arch, runtime.GOARCH), path)
	}
	if all.byArch == nil {
		all.byArch = map[string]*installer{}
	}
	all.byArch[arch] = &installer{path: path, info: info, archives: map[string]*os.File{}}
	return all.byArch[arch], nil
}

func (i *installer) isCurrent() bool {
	info, err := os.Stat(i.path)
	return err == nil && os.SameFile(i.info, info) && i.info.ModTime().Equal(info.ModTime())
}

// checkInstaller returns an error if a program would not start in an initrd, or would get no plan.
func checkInstaller(path, arch string) error {
	program, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	if has := imagecheck.ArchitectureOf(path); arch != "" && has != "" && has != arch {
		return fmt.Errorf("%s is a program for %s", path, has)
	}
	if bytes.HasPrefix(program, []byte(elf.ELFMAG)) {
		f, err := elf.NewFile(bytes.NewReader(program))
		if err != nil || slices.ContainsFunc(f.Progs, func(p *elf.Prog) bool { return p.Off+p.Filesz > uint64(len(program)) }) {
			return fmt.Errorf("%s is incomplete", path)
		}
		if slices.ContainsFunc(f.Progs, func(p *elf.Prog) bool { return p.Type == elf.PT_INTERP }) {
			return fmt.Errorf("%s is dynamically linked, and an initrd has no libraries for it", path)
		}
	}
	if plan.InstallerFormat(program) < inventory.FormatVersion {
		return fmt.Errorf("%s is not the luna-install of this release", path)
	}
	return nil
}

// open returns the program as an archive for an initrd. The first call compresses it, which takes a second or two.
func (i *installer) open(compression, dir string) (*os.File, error) {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.archives[compression] == nil {
		archive, err := i.compress(compression, dir)
		if err != nil {
			return nil, fmt.Errorf("compress the installer: %w", err)
		}
		i.archives[compression] = archive
	}
	// sendfile moves the position of the file, so each download needs its own.
	return os.Open(fmt.Sprint("/proc/self/fd/", i.archives[compression].Fd()))
}

// compress prefers a file in dir, because sendfile is faster with the large pages of a file system. A full disk must stop no boot.
func (i *installer) compress(compression, dir string) (*os.File, error) {
	content, err := smallinitrd.InstallerArchive(i.path, compression == inventory.CompressionZstd)
	if err != nil {
		return nil, err
	}
	if archive, err := unnamedFile(dir, content); err == nil {
		return archive, nil
	}
	return unnamedFile("/dev/shm", content)
}

func unnamedFile(dir string, content []byte) (*os.File, error) {
	f, err := os.OpenFile(dir, os.O_RDWR|unix.O_TMPFILE, 0o600)
	if err != nil {
		return nil, err
	}
	if _, err := f.Write(content); err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}
