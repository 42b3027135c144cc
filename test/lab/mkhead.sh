#!/bin/sh
# Build a Debian 13 tree for containers in DIR: a new server without Luna.
#
#	mkhead.sh DIR        DIR must not exist
#
# The tree contains systemd, dbus, sshd, python3 and python3-apt for Ansible, and the packages that the packages of Luna
# depend on, because a lab has no access to Debian mirrors. Root can log in with the key DIR/root/.ssh/id_ed25519, also
# from container to container. The key is created for this tree.
#
# The script uses http_proxy or the proxy setting of apt. LUNA_LAB_MIRROR is the URL of a different mirror.
set -eu

suite=trixie
tree=${1:?usage: mkhead.sh DIR}
if [ -e "$tree" ]; then
	echo "mkhead: $tree exists already" >&2
	exit 1
fi

# The first line is the server. The second line has the dependencies in packaging/luna.yaml, and packages that real
# servers have: a name server, a firewall and tools for tests.
packages=systemd,systemd-sysv,udev,dbus,openssh-server,python3,python3-apt,iproute2,iputils-ping,procps,sudo
packages=$packages,ca-certificates,curl,ipxe,rsync,zstd,xz-utils,lz4,lzop,man-db,bash-completion,bind9,firewalld,rpm,attr,clustershell
# The suggested packages for luna osimage test.
packages=$packages,qemu-system-x86,ovmf

set --
for path in /usr/share/doc /usr/share/man /usr/share/info /usr/share/locale /usr/share/lintian \
	/usr/share/bug /usr/lib/udev/hwdb.d /usr/lib/x86_64-linux-gnu/gconv
do
	set -- "$@" --dpkgopt="path-exclude=$path/*"
done

if [ -z "${http_proxy:-}" ] && command -v apt-config >/dev/null; then
	eval "$(apt-config shell proxy Acquire::http::Proxy)"
	[ -z "${proxy:-}" ] || export http_proxy="$proxy"
fi

export LC_ALL=C
mmdebstrap --variant=apt --include="$packages" \
	--aptopt='Apt::Install-Recommends "false"' --dpkgopt=force-unsafe-io "$@" \
	"$suite" "$tree" ${LUNA_LAB_MIRROR:+"$LUNA_LAB_MIRROR"} >&2

echo "mkhead: configuring" >&2
# The excluded paths apply only to the build. Tests install packages completely.
rm -f "$tree"/etc/dpkg/dpkg.cfg.d/99mmdebstrap "$tree"/etc/apt/apt.conf.d/99mmdebstrap
rm -rf "$tree"/tmp/* "$tree"/var/log/* "$tree"/var/cache/apt/*.bin
rm -f "$tree"/etc/hostname "$tree"/etc/resolv.conf
: >"$tree"/etc/fstab
# An empty file. Without the file, systemd would apply the presets of all units at the first boot.
: >"$tree"/etc/machine-id

# A lab has no access to the mirror, and apt would wait for a timeout.
rm -f "$tree"/etc/apt/sources.list "$tree"/etc/apt/sources.list.d/*

install -d -m 700 "$tree"/root/.ssh
ssh-keygen -q -t ed25519 -N '' -C 'the lab of Luna' -f "$tree"/root/.ssh/id_ed25519
install -m 600 "$tree"/root/.ssh/id_ed25519.pub "$tree"/root/.ssh/authorized_keys
# A lookup of the client's name in DNS would delay SSH connections until a timeout.
printf 'UseDNS no\n' >"$tree"/etc/ssh/sshd_config.d/lab.conf

# Containers of a test run only for minutes and do not need these units. Tests start bind9 and firewalld when necessary.
units="$tree"/etc/systemd/system
for unit in \
	apt-daily.timer apt-daily-upgrade.timer dpkg-db-backup.timer e2scrub_all.timer man-db.timer \
	fstrim.timer systemd-tmpfiles-clean.timer getty@tty1.service console-getty.service getty-static.service \
	systemd-pstore.service systemd-random-seed.service systemd-udevd.service systemd-udev-trigger.service \
	systemd-timesyncd.service systemd-networkd-wait-online.service
do
	ln -sf /dev/null "$units/$unit"
done
rm -f "$units"/multi-user.target.wants/named.service "$units"/bind9.service \
	"$units"/multi-user.target.wants/firewalld.service "$units"/dbus-org.fedoraproject.FirewallD1.service

# The time must be later than the time of /usr. Otherwise the first boot rebuilds all caches (ConditionNeedsUpdate).
touch "$tree"/etc/.updated "$tree"/var/.updated
