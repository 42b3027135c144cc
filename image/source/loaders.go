package source

import (
	"context"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
)

// espDir is the mount point of the EFI system partition. In the RHEL family, it has the only copies of the shim and the signed GRUB.
const espDir = "/boot/efi"

// loaderPath matches only paths that are also literal patterns of rsync.
var loaderPath = regexp.MustCompile(`^` + espDir + `/EFI/\w[\w.-]*/[\w.-]+\.efi$`)

// packagedLoaders returns the programs in the EFI system partition that belong to rpm packages of the host.
func (spec *GrabSpec) packagedLoaders(ctx context.Context) ([]string, error) {
	if !slices.Contains(spec.Filesystems, "/") && !slices.Contains(spec.Filesystems, "/boot") {
		return nil, nil
	}
	rows, err := spec.ask(ctx, 1, []string{"loaders", espDir})
	return slices.DeleteFunc(slices.Concat(rows...), func(file string) bool { return !loaderPath.MatchString(file) }), err
}

// grabLoaders copies files of the EFI system partition. Each osimage stores a copy of the default exclude list, which has a line for
// the whole partition. All other exclusions apply.
func grabLoaders(ctx context.Context, spec GrabSpec, files []string) error {
	if len(files) == 0 {
		return nil
	}
	rules := slices.DeleteFunc(strings.Split(spec.Exclude, "\n"), func(line string) bool {
		return line == espDir+"/*" || strings.HasPrefix(line, "+ ")
	})
	rules = append(rules, "+ /boot/", "+ "+espDir+"/", "+ "+espDir+"/EFI/")
	for _, file := range files {
		rules = append(rules, "+ "+path.Dir(file)+"/", "+ "+file)
	}
	rules = append(rules, "- *")
	spec.Exclude = strings.Join(rules, "\n")
	spec.Filesystems = nil
	// The copy starts at the root and crosses mount points, because rsync fails for a source below an excluded directory.
	args := spec.arguments("/")
	args = slices.Insert(args, slices.Index(args, "--"), "--no-one-file-system")
	if err := spec.rsync(ctx, "boot loaders", args); err != nil {
		return fmt.Errorf("grab the boot loaders of host '%s' into %s: %w", spec.Host, spec.ImageDir, err)
	}
	return nil
}
