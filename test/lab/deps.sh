#!/bin/sh
# Install the packages that the lab and the tests need. This is the only list of these packages.
#
# If no package is missing, the script prints nothing and ends in about 10 ms. The Makefile runs the script before tests
# and demos. Without an argument, the script installs the packages of all suites, and `deps.sh --list` prints them.
# --build, --demo, --docs, --lint and --test install only the packages for the target of this name.
# --soak adds the packages that only `make soak` needs, and --bench the competitors of `make bench-swarm`.
# --supported only tells by its exit status whether this system has these packages. Others use test/container.sh.
set -eu

system=$(. /etc/os-release && echo "$ID-${VERSION_ID:-}") || system=unknown
supported() { [ "$system" = debian-12 ] || [ "$system" = debian-13 ]; }

# make, git, ca-certificates    build Luna, and download the Go modules
# gcc, libc6-dev                for the race detector
# flake8, mypy                  check Python files
# procps                        sysctl, for routers of the lab
# qemu-system-x86, ovmf         machines and their UEFI firmware (SeaBIOS is part of QEMU)
# ipxe-qemu                     network ROM of BIOS machines
# ipxe                          loaders that heads serve: undionly.kpxe, ipxe.efi, snponly.efi
# dnsmasq-base                  DHCP and TFTP server for the tests of the lab
# mmdebstrap                    builds Debian trees
# iproute2, util-linux          ip, tc, bridge; nsenter, unshare, flock
# zstd, acl, attr,
# libcap2-bin, cpio             compare an unpacked tree with the original
# fdisk                         sfdisk checks the partition tables of the installer
# aria2                         BitTorrent client for the tests of the swarm
# openipmi                      ipmi_sim, a simulated BMC (test/lab/bmcsim)
# ipmitool                      IPMI client; the installer runs ipmitool too
# python3-sushy, redfishtool    Redfish clients that check the simulator (test/lab/redfishsim)
# dropbear-bin                  SSH server of a simulated BMC
# snmpd                         SNMP server of simulated switches
# bind9, bind9-utils
# isc-dhcp-server               servers that load the exported configuration
# bind9-dnsutils                dig
# rsync, openssh-server         for luna osimage grab
# docker-registry, skopeo,
# umoci, buildah                serve, copy, unpack and build container images, for luna osimage import
# e2fsprogs, xfsprogs           small disks that become full; a file system with shared blocks, for clones
# lz4, xz-utils, bzip2          compression formats of initrds and layers
# squashfs-tools                reads the compressed roots that Luna writes
# busybox                       a tree with a single file, to run commands in
# curl, wget, bsdutils          programs in scripts and in test/conformance; bsdutils has script(1)
# sqlite3, jq,
# nginx-light, pigz             programs that benchmarks compare with luna
# bash-completion, zsh, fish    shells for the tests of completion
# systemd-container             systemd-nspawn, for containers
# openssh-client                SSH connections to containers
# rpm                           lists the packages of a tree; inspects the RPM packages and installs them in a tree
# checkpolicy, semodule-utils   compile the SELinux module
# groff-base                    checks the man pages
# vagrant, vagrant-libvirt,
# shellcheck                    check the Vagrant site and its scripts
# ifupdown, network-manager,
# netplan.io                    check the network configuration of nodes
# ansible-core                  runs the Ansible collection
# chromium                      shows the web page (test/browser)
# prometheus                    scrapes the heads; has promtool, which checks metrics and alert rules
# sbsigntool, openssl           sign UEFI programs with test keys
# nftables                      firewalls of heads
# memtest86+, debian-installer-*-netboot-amd64
#                               netboot entries
# mkdocs, python3-markdown-it   build the site of the manual
docs="mkdocs python3-markdown-it"
build="make git ca-certificates"
demo="$build qemu-system-x86 ipxe-qemu ipxe mmdebstrap iproute2 util-linux"
lint="$build flake8 mypy shellcheck"
test="$demo ovmf zstd acl attr fdisk libcap2-bin cpio aria2 openipmi ipmitool bash-completion zsh fish groff-base bsdutils
bind9 bind9-utils isc-dhcp-server snmpd rsync openssh-client openssh-server docker-registry skopeo umoci
e2fsprogs xfsprogs xz-utils bzip2 squashfs-tools busybox curl ifupdown network-manager netplan.io sbsigntool openssl rpm"
packages="$test $docs flake8 mypy shellcheck gcc libc6-dev procps dnsmasq-base lz4 bind9-dnsutils
memtest86+ debian-installer-${system#debian-}-netboot-amd64 python3-sushy redfishtool dropbear-bin buildah wget sqlite3 jq vagrant vagrant-libvirt
systemd-container checkpolicy semodule-utils libxml2-utils ansible-core chromium prometheus nginx-light pigz nftables"

# qemu-system-arm,
# qemu-efi-aarch64              arm64 machines and their firmware
# qemu-user-static, arch-test   run the programs of arm64 trees; mmdebstrap needs arch-test
# firewalld, dbus-daemon        the firewall of RHEL, in the namespaces of heads
# radvd, isc-dhcp-relay         an IPv6 router with a DHCPv6 relay
soak="qemu-system-arm qemu-efi-aarch64 qemu-user-static arch-test firewalld dbus-daemon radvd isc-dhcp-relay"

case ${1:-} in
--supported) supported && exit 0 || exit 1 ;;
--soak) packages="$packages $soak" ;;
--build) packages=$build ;;
--docs) packages=$docs ;;
--demo) packages=$demo ;;
--lint) packages=$lint ;;
--test) packages=$test ;;
--bench) packages="$packages python3-libtorrent iptables" ;;
esac
[ -z "${LUNA_IN_CONTAINER:-}" ] || packages="$packages tini" # process 1 of test/container.sh
if [ "${1:-}" = --list ]; then
	printf '%s\n' $packages
	exit 0
fi

if ! supported; then
	echo "deps: the packages are those of Debian 12 and 13, and this is $system: install make and Podman, and let make use a container" >&2
	exit 1
fi

# dpkg-query prints an unknown package on stderr, so the package is missing in the output.
installed=$(dpkg-query -W -f '${Package} ${db:Status-Status}\n' $packages 2>/dev/null || true)
missing=
for package in $packages; do
	case "
$installed
" in
	*"
$package installed
"*) ;;
	*) missing="$missing $package" ;;
	esac
done
[ -n "$missing" ] || exit 0

if [ "$(id -u)" != 0 ]; then
	echo "deps: not installed:$missing; run as root: apt-get install --no-install-recommends$missing" >&2
	exit 1
fi

# Mask the services of new packages, because they would use the ports 22, 53 and 67, or configure network cards or a firewall.
units=
for package in $missing; do
	case $package in
	bind9) units="$units named" ;;
	openssh-server) units="$units ssh" ;;
	ifupdown) units="$units networking" ;;
	network-manager) units="$units NetworkManager" ;;
	nginx-light) units="$units nginx" ;;
	isc-dhcp-* | docker-registry | snmpd | prometheus | nftables | firewalld | radvd) units="$units $package" ;;
	esac
done

echo "deps: these packages will be installed:$missing" >&2
[ -z "$units" ] || echo "deps: these services will be masked, so that they never start (systemctl unmask undoes it):$units" >&2
if [ -t 2 ] && [ -z "${LUNA_IN_CONTAINER:-}" ]; then
	echo "deps: starting in 10 seconds. To leave this machine as it is, press Ctrl-C and run make with CONTAINER=podman" >&2
	sleep 10
fi
for unit in $units; do
	mkdir -p /etc/systemd/system
	ln -sfn /dev/null "/etc/systemd/system/$unit.service"
done

# Wait for the lock if a different apt process runs.
apt="apt-get -qq -o DPkg::Lock::Timeout=300 -o Acquire::Retries=3"
log=$(mktemp)
trap 'rm -f "$log"' EXIT
export DEBIAN_FRONTEND=noninteractive
# The package lists can be missing or old. A failed update is not an error, because the mirror of an unrelated package
# may be unavailable.
$apt update >"$log" 2>&1 || echo "deps: apt-get update failed, trying with the old lists: $(tail -n 1 "$log")" >&2
if ! $apt install -y --no-install-recommends $missing >"$log" 2>&1; then
	tail -n 20 "$log" >&2
	echo "deps: apt-get could not install:$missing" >&2
	exit 1
fi
