#!/bin/bash
# Remove what a machine of the lab does not need from the Debian in the directory $1. The other arguments are kernel modules that stay.
# An emulated machine needs about half a second for each MB of its image, and for each program that it starts for the first time.
set -euo pipefail
shopt -s extglob
cd "${1:?usage: reduce.sh DIRECTORY [MODULE...]}"
shift
kernel=$(ls usr/lib/modules)

needed=$(chroot . modprobe --set-version "$kernel" --show-depends --all virtio_pci virtio_net virtio_rng efivarfs "$@" |
	awk '$1 == "insmod" { print $2 }')
find usr/lib/modules -name '*.ko*' | grep -vF "$needed" | xargs rm
find usr/lib/modules -name '*.ko.xz' -exec unxz {} + # an emulated kernel reads xz slowly
chroot . depmod "$kernel"

# remove DIRECTORY PATTERNS
remove() {
	# shellcheck disable=SC2086 # the patterns are expanded in the directory
	[ ! -d "$1" ] || (cd "$1" && rm -rf $2)
}
remove var 'lib/dpkg/info/* cache/debconf'
remove usr/share 'doc locale man info vim zoneinfo perl5 bash-completion zsh keyrings grub/*.pf2'
remove usr/lib 'firmware/* apt openssh/ssh-* grub/x86_64-efi/monolithic grub/x86_64-efi-signed/@(gcd|*-installer)*'
remove usr/lib/x86_64-linux-gnu 'gconv perl-base lib@(apt-|stdc++|gnutls|slang|db-|mvec|nftables|freetype)*'
remove usr/bin 'perl* apt* dpkg-* gpgv sqv vim.tiny nano openssl pzstd localedef ssh ssh-@(add|agent|keyscan) scp sftp'
remove usr/bin 'grub-@(mkrescue|fstest|render-label|syslinux2cfg|mknetdir|mkstandalone)'

# Work at each boot.
remove usr/lib/udev 'hwdb.* rules.d/*-@(alsa|autosuspend|camera|cdrom*|drm|evdev|fido*|input*|joystick|memory|mouse|sensor|sound*|tape|touchpad|v4l).rules'
remove usr/lib/udev/rules.d '*-@(btrfs|dmi-id|e2scrub|infiniband|iocost|*mtd|power-switch|seat*|serial|uaccess).rules'
remove usr/lib/systemd/system-generators '!(systemd-fstab-*|systemd-getty-*)'
remove usr/lib/systemd/system '*.target.wants/@(dev-*.mount|sys-*.mount|*binfmt*|*hwdb*|*catalog*|ldconfig*|getty-static*|*pcr*|*tpm*) modprobe@.service'
remove usr/lib/systemd/system '*.target.wants/@(dbus|dracut-shutdown|kmod-static-nodes).*'
remove usr/lib/systemd/system '*.target.wants/systemd-@(ask-password*|creds|firstboot|hibernate*|hostnamed|initctl|journal-flush|logind|random-seed|sysext|*-dev*|update-done).@(service|path|socket)'
remove etc/systemd/system 'timers.target.wants mdmonitor.service.wants *.target.wants/@(cron|e2scrub*|getty@tty1|grub-common|systemd-pstore).service'
echo 'dracutmodules="bash base udev-rules kernel-modules rootfs-block fs-lib mdraid"' >etc/dracut.conf.d/lab.conf # for the image's own initrd
touch etc/.updated var/.updated # otherwise the first boot rebuilds all caches
