package initrd

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/clustervision/luna/internal/image/sandbox"
)

// OwnInitrd returns the path of the initrd that the image's own tools have built for a kernel version.
func OwnInitrd(tree, version string) (string, error) {
	for _, name := range []string{
		"boot/initramfs-" + version + ".img", // RHEL family
		"boot/initrd.img-" + version,         // Debian
		"boot/initrd-" + version,             // SUSE
	} {
		if file, ok := sandbox.FileIn(tree, name); ok {
			return file, nil
		}
	}
	return "", fmt.Errorf("%[1]s has no initrd for kernel '%[2]s': build /boot/initramfs-%[2]s.img in the image with dracut, or let luna build the initrd",
		filepath.Clean(tree), version)
}

// HasInstaller reports whether an initrd of the tree contains luna-install. Nodes that boot an initrd without
// luna-install are not installed. HasInstaller runs the lsinitrd of the tree, which is a part of dracut. Temporary
// files are in workDir.
func HasInstaller(ctx context.Context, tree, initrd, workDir string) (bool, error) {
	program, err := ReadInstaller(ctx, tree, initrd, workDir)
	return len(program) > 0, err
}

// ReadInstaller is like [HasInstaller], but returns the content of luna-install, or nil.
func ReadInstaller(ctx context.Context, tree, initrd, workDir string) ([]byte, error) {
	const installer = "usr/bin/luna-install"
	list, err := lsinitrd(ctx, tree, initrd, workDir)
	if err != nil || !bytes.Contains(list, []byte(" "+installer+"\n")) {
		return nil, err
	}
	return lsinitrd(ctx, tree, initrd, workDir, installer)
}

// lsinitrd returns the content of files in an initrd. Without files, lsinitrd returns the list of all files.
func lsinitrd(ctx context.Context, tree, initrd, workDir string, files ...string) ([]byte, error) {
	program := sandbox.CommandIn(tree, sandbox.BuildPath, "lsinitrd")
	if program == "" {
		return nil, nil // only dracut adds luna-install to an initrd
	}
	rel, err := filepath.Rel(tree, initrd)
	if err != nil {
		return nil, err
	}
	work, err := os.MkdirTemp(workDir, workPrefix)
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(work)
	var out bytes.Buffer
	if err := isolated(tree, work).Run(ctx, &out, append([]string{program, "/" + rel}, files...)...); err != nil {
		return nil, fmt.Errorf("list the content of the initrd '%s': %w%s", initrd, err, lastWords(out.String()))
	}
	return out.Bytes(), nil
}
