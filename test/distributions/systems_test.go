package distributions

// A system is a row of the support matrix. Its commands are for bash.
type system struct {
	id, name string
	family
	base   string   // creates a server of this distribution in the directory $1; the recipe runs there
	recipe string   // heading in docs/first-image.md
	edits  []string // pairs of old and new text, as the manual asks the reader to change the recipe
	extra  string   // runs in the image, after the installation of the family's packages
	head   *head    // nil if the system is tested only on nodes
}

// A family has the commands of a package manager.
type family struct {
	// unattended defines functions that answer the questions of the package manager.
	unattended string
	// download fails if the repositories cannot be reached, and installs the program that the recipe needs.
	download string
	// install adds the packages for disks, zstd, kexec and chrony to an image.
	install string
}

// A head describes the installation of Luna's packages on a server that runs the image of its system.
type head struct {
	format  string // of the packages
	block   int    // the code block of "Install the packages" in docs/install.md
	prepare string // runs in the image, and downloads the dependencies of the packages in /root, because the lab has no mirror
	before  string // runs on the server before the installation
	after   string // runs on the server after it has booted a node
}

var (
	apt = family{
		unattended: `export DEBIAN_FRONTEND=noninteractive
			apt() { apt-get --yes "$@"; }
			mmdebstrap() { command mmdebstrap --aptopt="$APT_SETTINGS" "$@"; }`,
		download: `apt update --error-on=any; apt install --no-install-recommends mmdebstrap ca-certificates mount`,
		install: `apt update; apt install --no-install-recommends \
			grub2-common grub-pc-bin grub-efi-amd64-bin efibootmgr dosfstools zstd kexec-tools chrony`,
	}
	// Without distro-info-data, mmdebstrap looks for Ubuntu on Debian's mirror.
	ubuntu = family{
		unattended: apt.unattended, download: apt.download + " distro-info-data ubuntu-keyring gpg", install: apt.install,
	}
	dnf = family{
		unattended: `dnf() { command dnf --assumeyes "$@"; }`,
		download:   `dnf makecache`,
		install:    `dnf install grub2-pc grub2-efi-x64 efibootmgr dosfstools e2fsprogs zstd kexec-tools chrony`,
	}
	zypper = family{
		unattended: `zypper() { command zypper --non-interactive --gpg-auto-import-keys "$@"; }`,
		download:   `zypper refresh; zypper install systemd util-linux`,
		install: `zypper install --no-recommends \
			grub2-i386-pc grub2-x86_64-efi efibootmgr dosfstools e2fsprogs zstd kexec-tools chrony chrony-pool-openSUSE`,
	}
)

// Debian needs no container registry, so that its rows also run where only a mirror can be reached.
const debian13 = `mmdebstrap --aptopt="$APT_SETTINGS" --variant=apt trixie "$1"`

// pull returns the commands that unpack a container image.
func pull(image string) string {
	return `trap 'rm -rf "$1.oci"' EXIT
		skopeo copy docker://` + image + ` "oci:$1.oci:base"
		umoci raw unpack --image "$1.oci:base" "$1"`
}

// likeUbuntu gives Debian the parts that are new in Ubuntu 26.04: Rust's coreutils, and a chrony with NTS pools in a
// directory of sources. NetworkManager stands for the RHEL family.
const likeUbuntu = `apt install --no-install-recommends rust-coreutils network-manager
	apt purge ifupdown
	for program in /usr/lib/cargo/bin/coreutils/*; do
		gnu=$(type -P "${program##*/}") && dpkg -L coreutils | grep -qxF "$gnu" || continue
		dpkg-divert --quiet --no-rename --divert "$gnu.gnu" "$gnu"
		ln -sf "$program" "$gnu"
	done
	ls --version | grep uutils
	echo 'pool 1.ntp.ubuntu.com iburst maxsources 1 nts prefer' >/etc/chrony/sources.d/ubuntu-ntp-pools.sources`

// enforcing is a head of the RHEL family with SELinux and firewalld.
var enforcing = head{
	format: "rpm", block: 1,
	// The next transaction of dnf would delete the downloads.
	prepare: `dnf install selinux-policy-targeted policycoreutils libselinux-utils audit firewalld procps-ng
		dnf install --downloadonly /root/luna*.rpm`,
	before: `dnf() { command dnf --assumeyes --cacheonly "$@"; }
		systemctl start firewalld auditd`,
	after: `test "$(getenforce)" = Enforcing
		ps -Z -C luna | grep :luna_t:
		ausearch --input-logs --message avc | tee denials
		if grep 'luna.* permissive=0' denials; then exit 1; fi`,
}

var systems = []system{
	{
		id: "debian-13", name: "Debian 13", family: apt, base: debian13, recipe: "Debian 13",
		head: &head{format: "deb", block: 0, prepare: `apt install --download-only /root/luna*.deb`},
	},
	{
		id: "debian-testing", name: "Debian testing", family: apt, base: debian13, recipe: "Debian 13",
		edits: []string{"trixie", "--include=util-linux-extra testing"}, extra: likeUbuntu,
	},
	{id: "rocky-9", name: "Rocky Linux 9", family: dnf, base: pull("docker.io/rockylinux/rockylinux:9"), recipe: "RHEL family 8 to 10", head: &enforcing},
	{
		id: "rocky-10", name: "Rocky Linux 10", family: dnf, base: pull("docker.io/rockylinux/rockylinux:10"), recipe: "RHEL family 8 to 10",
		edits: []string{"--releasever=9", "--releasever=10", "microcode_ctl", "microcode_ctl amd-ucode-firmware"},
	},
	{id: "ubuntu-24.04", name: "Ubuntu 24.04", family: ubuntu, base: pull("docker.io/library/ubuntu:24.04"), recipe: "Ubuntu 22.04 and 24.04"},
	{id: "ubuntu-26.04", name: "Ubuntu 26.04", family: ubuntu, base: pull("docker.io/library/ubuntu:26.04"), recipe: "Ubuntu 26.04"},
	{id: "leap-16", name: "openSUSE Leap 16.0", family: zypper, base: pull("registry.opensuse.org/opensuse/leap:16.0"), recipe: "openSUSE Leap 16"},
}
