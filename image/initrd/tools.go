package initrd

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/clustervision/luna/image/sandbox"
)

// tools are the commands that dracut runs or copies into the initrd, with their packages.
var tools = []struct {
	commands []string // one of them suffices
	packages string
}{
	{[]string{"dracut"}, "dracut"},
	{[]string{"bash"}, "bash"},
	{[]string{"cpio", "3cpio"}, "cpio"},
	{[]string{"find"}, "findutils"},
	{[]string{"sed"}, "sed"},
	{[]string{"gzip"}, "gzip"},
	{[]string{"modprobe"}, "kmod"},
	{[]string{"udevadm"}, "udev (Debian) or systemd-udev (RHEL family)"},
	{[]string{"mount"}, "mount (Debian) or util-linux (RHEL family)"},
	{[]string{"switch_root"}, "util-linux-extra (Debian, Ubuntu) or util-linux (RHEL family)"},
}

// noCompressor lets dracut write plain archives.
const noCompressor = "cat"

// HasDracut reports whether an image directory has dracut, which [BuildInitrd] needs.
func HasDracut(imageDir string) bool {
	return sandbox.CommandIn(imageDir, sandbox.BuildPath, "dracut") != ""
}

// findTools returns the path of dracut and its compressor: zstd if the kernel and the image directory support it,
// else none. If a tool is missing, the error names its package.
func findTools(imageDir string, kernel Kernel) (dracut, compress string, err error) {
	var missing []string
	installed := func(command string) bool { return sandbox.CommandIn(imageDir, sandbox.BuildPath, command) != "" }
	for _, t := range tools {
		if !slices.ContainsFunc(t.commands, installed) {
			missing = append(missing, fmt.Sprintf("%s is missing: install %s in the image", t.commands[0], t.packages))
		}
	}
	if len(missing) > 0 {
		return "", "", errors.New(strings.Join(missing, "; "))
	}
	compress = noCompressor
	if installed("zstd") && ReadsZstd(imageDir, kernel) {
		compress = "zstd -q -9 -T2" // the output is the same for any number of threads above one
	}
	return sandbox.CommandIn(imageDir, sandbox.BuildPath, "dracut"), compress, nil
}

// ReadsZstd reports whether a kernel can decompress an initrd with zstd, according to its configuration.
func ReadsZstd(imageDir string, kernel Kernel) bool {
	return HasOption(imageDir, kernel, "CONFIG_RD_ZSTD")
}

// HasOption reports whether the configuration of a kernel is in the image directory, and sets an option to "y".
func HasOption(imageDir string, kernel Kernel, option string) bool {
	for _, config := range []string{"boot/config-" + kernel.Version, "lib/modules/" + kernel.Version + "/config", "usr/lib/modules/" + kernel.Version + "/config"} {
		if file, ok := sandbox.FileIn(imageDir, config); ok {
			text, err := os.ReadFile(file)
			return err == nil && bytes.Contains(text, []byte("\n"+option+"=y\n"))
		}
	}
	return false
}
