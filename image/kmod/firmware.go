package kmod

import (
	"bytes"
	"errors"
	"io/fs"
	"path"
	"regexp"
	"strings"

	"github.com/cavaliergopher/cpio"
)

// FirmwareDirs returns the directories below /lib/firmware in the order in which the kernel searches them.
func FirmwareDirs(version string) []string {
	return []string{"updates/" + version, "updates", version, "."}
}

// Firmware returns the files that the kernel would load for a path or a pattern, by their paths below /lib/firmware. Most
// modules name firmware for many versions of a card, and an image has only some of these files.
func (k *Kernel) Firmware(pattern string) (map[string][]byte, error) {
	files, found, top := map[string][]byte{}, map[string]bool{}, k.imageDir.lib("firmware")
	// The kernel searches all directories for a plain file before it searches for a compressed file.
	for _, suffix := range []string{"", ".zst", ".xz"} {
		for _, dir := range FirmwareDirs(k.version) {
			for _, name := range k.glob(path.Join(top, dir), path.Clean("/" + pattern)[1:]+suffix) {
				if found[name] || found[strings.TrimSuffix(name, suffix)] {
					continue
				}
				content, err := k.imageDir.ReadFile(path.Join(top, dir, name))
				if errors.Is(err, fs.ErrNotExist) {
					continue
				} else if err != nil {
					return nil, err
				}
				files[path.Join(dir, name)], found[name] = content, true
			}
		}
	}
	return files, nil
}

// glob returns the paths below dir that match a pattern. A path without wildcards is returned even if it does not exist.
func (k *Kernel) glob(dir, pattern string) (paths []string) {
	if !strings.ContainsAny(pattern, "*?[") {
		return []string{pattern}
	}
	first, rest, _ := strings.Cut(pattern, "/")
	for _, name := range k.imageDir.list(dir) {
		if ok, _ := path.Match(first, name); ok { // an invalid pattern matches nothing
			for _, below := range k.glob(path.Join(dir, name), rest) {
				paths = append(paths, path.Join(name, below))
			}
		}
	}
	return paths
}

// cpuVendors are the vendors with early microcode, by the name that the instruction CPUID returns.
var cpuVendors = []string{"GenuineIntel", "AuthenticAMD"}

// microcodeDirs are the directories of cpuVendors in a directory of firmware.
var microcodeDirs = map[string]string{"GenuineIntel": "intel-ucode", "AuthenticAMD": "amd-ucode"}

// notMicrocode matches documentation and signatures. The kernel rejects the microcode of a vendor if the microcode
// contains other data.
var notMicrocode = regexp.MustCompile(`^(\.|README|LICEN[CS]E)|\.(asc|txt)(\.|$)`)

// MicrocodeArchive returns an uncompressed cpio archive with the microcode of all CPUs, or nothing if the image has no
// microcode. The kernel finds the archive only before the first compressed archive of an initrd.
func (k *Kernel) MicrocodeArchive() ([]byte, error) {
	var out bytes.Buffer
	w := cpio.NewWriter(&out)
	// Errors are impossible: the archive is in memory, and the header has the size of the content.
	add := func(name string, mode cpio.FileMode, content []byte) {
		_ = w.WriteHeader(&cpio.Header{Name: name, Mode: mode, Links: 1, Size: int64(len(content))})
		_, _ = w.Write(content)
	}
	// lsinitrd recognizes the archive by this file. With this size, the first microcode starts at a multiple of 16 bytes,
	// as Intel's CPUs require.
	add("early_cpio", cpio.TypeReg|0o644, []byte("luna\n"))
	for _, dir := range []string{"kernel", "kernel/x86", "kernel/x86/microcode"} {
		add(dir, cpio.TypeDir|0o755, nil)
	}
	empty := out.Len()
	for _, vendor := range cpuVendors {
		content, err := k.microcode(microcodeDirs[vendor])
		if err != nil {
			return nil, err
		}
		if len(content) > 0 {
			add("kernel/x86/microcode/"+vendor+".bin", cpio.TypeReg|0o644, content)
		}
	}
	if out.Len() == empty {
		return nil, nil
	}
	_ = w.Close()
	return append(out.Bytes(), make([]byte, -out.Len()&511)...), nil
}

// microcode concatenates the files of a vendor. A file hides the files with the same name in later directories.
func (k *Kernel) microcode(vendorDir string) (all []byte, err error) {
	var dirs []string
	for _, dir := range FirmwareDirs(k.version) {
		dirs = append(dirs, path.Join(k.imageDir.lib("firmware"), dir, vendorDir))
	}
	dirs = append(dirs, "usr/share/microcode_ctl/ucode_with_caveats/intel/"+vendorDir) // RHEL family
	found, added := map[string]bool{}, map[string]bool{}
	for _, dir := range dirs {
		for _, file := range k.imageDir.list(dir) {
			name := strings.TrimSuffix(strings.TrimSuffix(file, ".xz"), ".zst")
			if found[name] || notMicrocode.MatchString(name) {
				continue
			}
			content, err := k.readCompressed(path.Join(dir, file))
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				return nil, err
			}
			found[name] = err == nil
			if !added[string(content)] { // Debian has a copy of an update for each CPU model
				all = append(all, content...)
				added[string(content)] = true
			}
		}
	}
	return all, nil
}
