package initrd

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	securejoin "github.com/cyphar/filepath-securejoin"

	"github.com/clustervision/luna/image/sandbox"
)

// ErrNoKernel is wrapped by the error of [Kernels] for an image directory without a bootable kernel.
var ErrNoKernel = errors.New("no kernels installed")

// Kernel is a kernel with its modules in an image directory.
type Kernel struct {
	Version string // as in uname -r: "6.1.0-50-amd64", "5.14.0-427.13.1.el9_4.x86_64"
	Image   string // path of the bootable file on this machine
	Modules string // path of the modules on this machine
}

// Kernels returns the kernels of an image directory. The first kernel is the newest regular one, which nodes boot by
// default; see compareKernels.
//
// A kernel needs a directory of modules, lib/modules/VERSION or usr/lib/modules/VERSION, and an image:
// boot/vmlinuz-VERSION (Debian, and the RHEL family after kernel-install) or vmlinuz in the directory of
// modules (RHEL family). SUSE names the image Image on arm64, and vmlinux on POWER. Symbolic links are resolved
// inside the image directory, as in a chroot.
func Kernels(imageDir string) ([]Kernel, error) {
	if info, err := os.Stat(imageDir); err != nil {
		return nil, fmt.Errorf("look for kernels: %w", err)
	} else if !info.IsDir() {
		return nil, fmt.Errorf("look for kernels: '%s' is not a directory", imageDir)
	}
	var kernels []Kernel
	for _, parent := range []string{"lib/modules", "usr/lib/modules"} {
		dir, err := securejoin.SecureJoin(imageDir, parent)
		if err != nil {
			return nil, fmt.Errorf("look for kernels in '%s': %w", imageDir, err)
		}
		versions, err := os.ReadDir(dir)
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return nil, fmt.Errorf("look for kernels: %w", err)
		}
		for _, v := range versions {
			if k, ok := kernelIn(imageDir, parent, v.Name()); ok {
				kernels = append(kernels, k)
			}
		}
	}
	if len(kernels) == 0 {
		return nil, fmt.Errorf("%w in '%s': install linux-image-amd64 (Debian) or kernel (RHEL family) in the image", ErrNoKernel, imageDir)
	}
	slices.SortStableFunc(kernels, compareKernels)
	// If /lib is a link to /usr/lib, each kernel was found twice.
	return slices.CompactFunc(kernels, func(a, b Kernel) bool { return a.Version == b.Version }), nil
}

func kernelIn(imageDir, parent, version string) (Kernel, bool) {
	modules, err := securejoin.SecureJoin(imageDir, filepath.Join(parent, version))
	if err != nil {
		return Kernel{}, false
	}
	if info, err := os.Lstat(modules); err != nil || !info.IsDir() {
		return Kernel{}, false
	}
	for _, image := range []string{"vmlinuz", "Image", "vmlinux"} {
		for _, path := range []string{"boot/" + image + "-" + version, filepath.Join(parent, version, image)} {
			if file, ok := sandbox.FileIn(imageDir, path); ok {
				return Kernel{Version: version, Image: file, Modules: modules}, true
			}
		}
	}
	return Kernel{}, false
}

// compareKernels orders the kernels of an image directory. The first kernel is the best one for any machine.
//
// Beside the regular kernel, distributions offer special builds: for clouds, real time, debugging, other page sizes, or
// one vendor. A special build often has the newest version, but not the drivers of real machines. The names of special
// builds are too many for a list. The names of regular kernels are few, so every other word in a version marks a special
// build:
//
//	6.1.0-58-amd64          regular      6.1.0-58-cloud-amd64                special: cloud
//	5.15.0-105-generic      regular      5.15.0-1060-aws                     special: aws
//	5.14.0-427.el9.x86_64   regular      5.14.0-427.el9.x86_64+rt-debug      special: rt, debug
//
// The kernel with the fewest unknown words is first. So an image directory with only special builds has a kernel too. The name of an
// unknown distribution does not matter, because all its versions contain the name. Next the version decides, and then the
// number of modules.
func compareKernels(a, b Kernel) int {
	runsA, runsB := versionRuns(a.Version), versionRuns(b.Version)
	return cmp.Or(
		cmp.Compare(specialWords(runsA), specialWords(runsB)),
		-compareRuns(runsA, runsB),
		-cmp.Compare(a.modules(), b.modules()),
		-cmp.Compare(a.Version, b.Version),
	)
}

// Update returns the newest update of a kernel among the versions, or "". A kernel of another flavour is no update.
func Update(kernel string, versions []string) string {
	newest := kernel
	for _, v := range versions {
		if SameFlavour(v, kernel) && compareRuns(versionRuns(v), versionRuns(newest)) > 0 {
			newest = v
		}
	}
	if newest == kernel {
		return ""
	}
	return newest
}

var (
	// notFlavour matches the words that come and go with updates: 6.12.9+deb13-amd64 follows 6.1.0-9-amd64.
	notFlavour  = regexp.MustCompile(`\b(deb|bpo|rc)[0-9u]*\b`)
	flavourWord = regexp.MustCompile(`[0-9]+k\b|[a-zA-Z]+`)
)

// SameFlavour compares the words of two kernel versions, such as cloud, rt, debug, generic or 64k.
func SameFlavour(a, b string) bool {
	words := func(version string) []string {
		return flavourWord.FindAllString(notFlavour.ReplaceAllString(version, ""), -1)
	}
	return slices.Equal(words(a), words(b))
}

// regularWords are the words, without digits, in the versions of regular kernels.
var regularWords = []string{
	"x", "amd", "arm", "aarch", "ppc", "powerpc", "le", "riscv", // architectures: x86_64, ppc64le
	"el", "fc", "amzn", "deb", "bpo", "arch", // distributions: el9_4, fc41, amzn2023, deb13
	"generic", "default", // the regular kernels of Ubuntu and SUSE
	"rc", // a release candidate
}

func specialWords(runs []string) int {
	n := 0
	for _, r := range runs {
		if !isNumber(r) && !slices.Contains(regularWords, r) {
			n++
		}
	}
	return n
}

// modules returns the number of the kernel's modules, or 0 if modules.dep cannot be read.
func (k Kernel) modules() int {
	dep, _ := os.ReadFile(filepath.Join(k.Modules, "modules.dep"))
	return bytes.Count(dep, []byte("\n"))
}

// compareRuns compares versions by their numbers. A word only ends a series of numbers: 427.13.1.el9 is newer
// than 427.el9. A release candidate is older than its release.
func compareRuns(a, b []string) int {
	const candidate, end, word, number = 0, 1, 2, 3
	at := func(runs []string, i int) (kind int, digits string) {
		switch {
		case i >= len(runs):
			return end, ""
		case runs[i] == "rc":
			return candidate, ""
		case isNumber(runs[i]):
			return number, strings.TrimLeft(runs[i], "0")
		}
		return word, ""
	}
	for i := range max(len(a), len(b)) {
		kindA, digitsA := at(a, i)
		kindB, digitsB := at(b, i)
		if c := cmp.Or(cmp.Compare(kindA, kindB), cmp.Compare(len(digitsA), len(digitsB)), cmp.Compare(digitsA, digitsB)); c != 0 {
			return c
		}
	}
	return 0
}

func isNumber(run string) bool { return run[0] >= '0' && run[0] <= '9' }

// versionRuns splits a version into runs of digits and runs of letters.
func versionRuns(v string) []string { return versionRun.FindAllString(v, -1) }

var versionRun = regexp.MustCompile(`[0-9]+|[a-zA-Z]+`)

// WriteImage writes the bootable file to w. The kernels for arm64 are often compressed with gzip. WriteImage decompresses
// such a file, because only new versions of iPXE can.
func (k Kernel) WriteImage(w io.Writer) error {
	content, err := os.ReadFile(k.Image)
	if err != nil {
		return err
	}
	r := io.Reader(bytes.NewReader(content))
	if bytes.HasPrefix(content, []byte("\x1f\x8b")) {
		if r, err = gzip.NewReader(r); err != nil {
			return err
		}
	}
	const limit = 1 << 30 // the author of an image is not trusted
	n, err := io.Copy(w, io.LimitReader(r, limit))
	if n == limit {
		return fmt.Errorf("the kernel %s has 1 GiB or more", k.Image)
	}
	return err
}
