package lab

import (
	"context"
	"log/slog"
	"strings"
)

// SecureBootTree returns the root directory of an image like [DebianTree] with Debian 13, its signed shim and GRUB, sshd and
// kexec. The signed GRUB of Debian 12 has no HTTP.
func SecureBootTree(ctx context.Context, log *slog.Logger) (root string, err error) {
	const packages = "shim-signed,grub-efi-amd64-signed,login,passwd,openssh-server,kexec-tools,dbus"
	script := strings.NewReplacer(
		"suite=bookworm", "suite=trixie", "/lib/modules", "/usr/lib/modules", "/lib/udev", "/usr/lib/udev",
		",usr-is-merged", "", "--hook-dir=/usr/share/mmdebstrap/hooks/merged-usr", "",
	).Replace(mkimage)
	return cachedTree(ctx, "secure13", "LUNA_LAB_PACKAGES="+packages+"\n"+script, log)
}
