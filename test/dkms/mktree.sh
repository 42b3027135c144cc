#!/bin/sh
# Build a small Debian 13 in the directory $1, with the last but one cloud kernel of the mirror, its headers, and DKMS without a driver.
# The tree has no dracut, which would double the time of the test.
set -eu
tree=$1

# dpkg also leaves these files out of the packages that the test installs.
set --
for path in '/usr/share/doc/*' '/usr/share/man/*' '/usr/share/locale/*' '/usr/lib/udev/hwdb.d/*' '/usr/lib/x86_64-linux-gnu/gconv/*' \
	'/usr/libexec/gcc/*/lto1' '/usr/bin/*lto-dump*' '/usr/lib/*/lib*san.*' '/usr/lib/x86_64-linux-gnu/*.a' '/usr/share/perl/*/unicore/*' \
	'/usr/lib/modules/*/kernel/drivers/infiniband/*' '/usr/lib/modules/*/kernel/net/netfilter/*' '/etc/kernel/*.d/tiny-initramfs' \
	'/usr/src/*-common/arch/[!x]*' '/usr/lib/modules/*/kernel/fs/[bcx]*/*'
do
	set -- "$@" --dpkgopt="path-exclude=$path"
done

# shellcheck disable=SC2016 # mmdebstrap runs the hook with the tree as $1
kernel='set -e
version=$(chroot "$1" apt-cache pkgnames linux-headers- | sed -n "s/^linux-headers-\([0-9].*-cloud-amd64\)$/\1/p" | sort -V | tail -2 | head -1)
chroot "$1" apt-get install -y "linux-image-$version" "linux-headers-$version" dkms'

LC_ALL=C mmdebstrap --variant=apt --include=systemd-sysv,udev,kmod,iproute2,openssh-server,openssl,tiny-initramfs "$@" \
	--dpkgopt=force-unsafe-io --aptopt='Apt::Install-Recommends "false"' --aptopt='Acquire::Languages "none"' \
	--customize-hook="$kernel" trixie "$tree" >&2
echo 'Dir::Cache { pkgcache ""; srcpkgcache ""; }; APT::Keep-Downloaded-Packages "false";' >"$tree"/etc/apt/apt.conf.d/no-caches
systemctl --root "$tree" enable systemd-networkd
