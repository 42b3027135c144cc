package initrd

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"

	"github.com/clustervision/luna/image/sandbox"
)

// OwnInitrd returns the path of the initrd that the image's own tools have built for a kernel version.
func OwnInitrd(imageDir, version string) (string, error) {
	for _, name := range []string{
		"boot/initramfs-" + version + ".img", // RHEL family
		"boot/initrd.img-" + version,         // Debian
		"boot/initrd-" + version,             // SUSE
	} {
		if file, ok := sandbox.FileIn(imageDir, name); ok {
			return file, nil
		}
	}
	return "", fmt.Errorf("%[1]s has no initrd for kernel '%[2]s': build /boot/initramfs-%[2]s.img in the image with dracut, or let luna build the initrd",
		filepath.Clean(imageDir), version)
}

// installerUse matches the hook of the dracut module of Luna, or the link to the installer in an initrd without dracut.
var installerUse = regexp.MustCompile(`luna-premount\.sh|usr/bin/luna-install`)

// StartsInstaller reports whether an initrd of the image directory starts luna-install. Nodes that boot another initrd are not installed.
// StartsInstaller runs the lsinitrd of the image directory, which is a part of dracut. Temporary files are in workDir.
func StartsInstaller(ctx context.Context, imageDir, initrd, workDir string) (bool, error) {
	program := sandbox.CommandIn(imageDir, sandbox.BuildPath, "lsinitrd")
	if program == "" {
		return false, nil // only dracut adds the module of Luna to an initrd
	}
	rel, err := filepath.Rel(imageDir, initrd)
	if err != nil {
		return false, err
	}
	work, err := os.MkdirTemp(workDir, workPrefix)
	if err != nil {
		return false, err
	}
	defer os.RemoveAll(work)
	var out bytes.Buffer
	if err := isolated(imageDir, work).Run(ctx, &out, program, "/"+rel); err != nil {
		return false, fmt.Errorf("list the content of the initrd '%s': %w%s", initrd, err, lastWords(out.String()))
	}
	return installerUse.Match(out.Bytes()), nil
}
