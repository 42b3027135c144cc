#!/bin/sh
# Build a small Debian 12 tree in DIR: the image that the machines of the lab boot.
#
#	mkimage.sh DIR        DIR must not exist
#
# apt installs the tree from a Debian mirror. The tree contains dpkg and apt, and boots with systemd to a login prompt.
# An emulated machine unpacks only 3-4 MB per second of CPU time, and starts only a few programs per second. So the
# script excludes files and masks units that the lab does not need.
#
# The tree has no network configuration, host name or machine-id, because the installer writes these files. Root has no
# password.
#
# The script uses http_proxy or the proxy setting of apt. LUNA_LAB_MIRROR is the URL of a different mirror.
set -eu

suite=bookworm
tree=${1:?usage: mkimage.sh DIR}
if [ -e "$tree" ]; then
	echo "mkimage: $tree exists already" >&2
	exit 1
fi

# `luna osimage pack` needs dracut, zstd and kmod. usr-is-merged replaces usrmerge, which depends on 55 MB of Perl. The
# cloud kernel is the Debian kernel for virtual machines: the size is a third of the standard kernel, and LZ4
# decompresses fast.
packages=${LUNA_LAB_PACKAGES:+$LUNA_LAB_PACKAGES,}systemd,systemd-sysv,udev,kmod,iproute2,dracut,zstd,linux-image-cloud-amd64,e2fsprogs,fdisk,usr-is-merged

# Files that dpkg does not unpack: documentation, translations, character sets, the sources of the hardware database,
# and the kernel modules that virtual machines, the installer and installations to disk do not need.
set --
for path in \
	/usr/share/doc /usr/share/man /usr/share/info /usr/share/locale /usr/share/lintian /usr/share/bug \
	/usr/share/bash-completion /usr/share/zsh /lib/udev/hwdb.d /usr/lib/x86_64-linux-gnu/gconv \
	'/lib/modules/*/kernel'
do
	set -- "$@" --dpkgopt="path-exclude=$path/*"
done
for modules in \
	arch/x86/crypto block crypto lib drivers/ata drivers/block/loop.ko drivers/block/virtio_blk.ko \
	drivers/cdrom drivers/char/hw_random drivers/net/bonding drivers/net/ethernet \
	drivers/net/net_failover.ko drivers/net/virtio_net.ko drivers/scsi/scsi_mod.ko drivers/scsi/scsi_common.ko drivers/scsi/sd_mod.ko drivers/scsi/sr_mod.ko \
	drivers/scsi/virtio_scsi.ko drivers/virtio fs/fat fs/fuse fs/isofs fs/nls fs/overlayfs fs/squashfs \
	fs/xfs fs/ext4 fs/jbd2 fs/mbcache.ko fs/efivarfs net/8021q net/bridge net/tls net/core net/llc net/802 net/packet
do
	set -- "$@" --dpkgopt="path-include=/lib/modules/*/kernel/$modules*"
done

if [ -z "${http_proxy:-}" ] && command -v apt-config >/dev/null; then
	eval "$(apt-config shell proxy Acquire::http::Proxy)"
	[ -z "${proxy:-}" ] || export http_proxy="$proxy"
fi

# INITRD=No: do not build an initrd when the kernel is installed, which takes 30 s. `luna osimage pack` builds the
# initrd.
export INITRD=No LC_ALL=C
mmdebstrap --variant=apt --include="$packages" \
	--hook-dir=/usr/share/mmdebstrap/hooks/merged-usr \
	--aptopt='Apt::Install-Recommends "false"' --dpkgopt=force-unsafe-io "$@" \
	"$suite" "$tree" ${LUNA_LAB_MIRROR:+"$LUNA_LAB_MIRROR"} >&2

echo "mkimage: configuring" >&2
# The excluded paths apply only to the build. Later installations are complete.
rm -f "$tree"/etc/dpkg/dpkg.cfg.d/99mmdebstrap "$tree"/etc/apt/apt.conf.d/99mmdebstrap
rm -rf "$tree"/boot/initrd.img-* "$tree"/initrd.img* "$tree"/vmlinuz* \
	"$tree"/tmp/* "$tree"/var/log/* "$tree"/var/cache/apt/*.bin "$tree"/var/cache/debconf/*-old "$tree"/var/lib/dpkg/*-old
rm -f "$tree"/etc/hostname "$tree"/etc/resolv.conf
: >"$tree"/etc/fstab
# An empty file. Without the file, systemd would apply the presets of all units at the first boot.
: >"$tree"/etc/machine-id

chroot "$tree" passwd --quiet --delete root

units="$tree"/etc/systemd/system
mkdir -p "$units"/multi-user.target.wants "$units"/getty.target.wants "$units"/serial-getty@ttyS0.service.d
ln -s /lib/systemd/system/systemd-networkd.service "$units"/multi-user.target.wants/
ln -s /lib/systemd/system/serial-getty@.service "$units"/getty.target.wants/serial-getty@ttyS0.service
# Type=idle would delay the login prompt until all jobs are finished.
printf '[Service]\nType=simple\n' >"$units"/serial-getty@ttyS0.service.d/lab.conf
# systemd-networkd abandons a bond if the rest of its own start takes more than 25 s, and systemd 252 has no setting for this limit.
# An emulated machine on a busy host can need that long while udev and other services use its only CPU.
mkdir "$units"/systemd-networkd.service.d "$units"/dev-ttyS0.device.d
printf '[Service]\nCPUWeight=10000\n' >"$units"/systemd-networkd.service.d/lab.conf
# udev then finds the console later, and after 90 s the machine would have no login prompt.
printf '[Unit]\nJobRunningTimeoutSec=infinity\n' >"$units"/dev-ttyS0.device.d/lab.conf

# Units that a machine of the lab does not need.
for unit in \
	apt-daily.timer apt-daily-upgrade.timer dpkg-db-backup.timer e2scrub_all.timer e2scrub_reap.service \
	fstrim.timer systemd-tmpfiles-clean.timer getty@tty1.service systemd-logind.service \
	systemd-networkd-wait-online.service systemd-random-seed.service systemd-pstore.service \
	systemd-update-utmp.service systemd-update-utmp-runlevel.service systemd-journal-flush.service \
	modprobe@configfs.service modprobe@dm_mod.service modprobe@drm.service modprobe@efi_pstore.service \
	modprobe@fuse.service modprobe@loop.service kmod-static-nodes.service \
	sys-kernel-config.mount sys-kernel-debug.mount sys-kernel-tracing.mount sys-fs-fuse-connections.mount \
	dev-hugepages.mount dev-mqueue.mount proc-sys-fs-binfmt_misc.automount \
	systemd-binfmt.service systemd-ask-password-console.path systemd-ask-password-wall.path \
	systemd-network-generator.service systemd-fsck-root.service \
	systemd-user-sessions.service systemd-modules-load.service getty-static.service dracut-shutdown.service
do
	ln -sf /dev/null "$units/$unit"
done

# systemd-user-sessions.service is masked, so nologin must not be created at the boot.
mkdir -p "$tree"/etc/tmpfiles.d
: >"$tree"/etc/tmpfiles.d/systemd-nologin.conf

# The line OS-READY reports to the tests that the system runs, with host name and addresses.
cat >"$tree"/usr/local/sbin/os-ready <<'SCRIPT'
#!/bin/sh
# Wait until the network has an address, and print the address on the console. After two minutes, print the warnings
# of the network manager instead of an address, and the test fails.
for _ in $(seq 240); do
	addr=$(ip -4 -brief address show scope global | awk '{for (i = 3; i <= NF; i++) print $i}' | paste -sd,)
	[ -z "$addr" ] || break
	sleep 0.5
done
[ -n "$addr" ] || addr="none: $(journalctl --boot --unit systemd-networkd --priority warning --output cat | paste -sd';')"
echo "OS-READY hostname=$(hostname) addr=$addr" >/dev/console
SCRIPT
chmod 755 "$tree"/usr/local/sbin/os-ready
cat >"$units"/os-ready.service <<'UNIT'
[Unit]
Description=Tell the console that the system is ready
After=multi-user.target systemd-networkd.service

[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/usr/local/sbin/os-ready

[Install]
WantedBy=multi-user.target
UNIT
ln -s /etc/systemd/system/os-ready.service "$units"/multi-user.target.wants/

# The time must be later than the time of /usr. Otherwise the first boot rebuilds all caches (ConditionNeedsUpdate).
touch "$tree"/etc/.updated "$tree"/var/.updated
