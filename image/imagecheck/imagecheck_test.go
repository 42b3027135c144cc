package imagecheck

import (
	"bytes"
	"compress/gzip"
	"debug/elf"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// files describes an image directory. The content "-> TARGET" is a link. The other special contents are below.
type files map[string]string

const (
	absent = "(absent)" // also removes the files whose paths start with this path
	fifo   = "(fifo)"
	huge   = "(huge)"
)

// with returns the files with the changes.
func (f files) with(changes files) files {
	all := maps.Clone(f)
	for name, content := range changes {
		if content == absent {
			maps.DeleteFunc(all, func(other, _ string) bool { return strings.HasPrefix(other, name) })
		}
	}
	for name, content := range changes {
		if content != absent {
			all[name] = content
		}
	}
	return all
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// image writes the image directory, and returns an image with the kernel version V.
func (f files) image(t *testing.T) Image {
	t.Helper()
	defer syscall.Umask(syscall.Umask(0o022))
	dir := t.TempDir()
	image := Image{Name: "compute", ImageDir: dir + "/tree", KernelVersion: "V", Kernel: dir + "/tree/boot/vmlinuz-V"}
	for name, content := range f {
		path := filepath.Join(image.ImageDir, name)
		must(t, os.MkdirAll(filepath.Dir(path), 0o755))
		if target, is := strings.CutPrefix(content, "-> "); is {
			must(t, os.Symlink(target, path))
		} else if content == fifo {
			must(t, syscall.Mkfifo(path, 0o755))
		} else {
			must(t, os.WriteFile(path, []byte(content), 0o755))
		}
		if content == huge {
			must(t, os.Truncate(path, 1<<40))
		}
	}
	return image
}

func zeros(n int) string { return strings.Repeat("\x00", n) }

func program(machine elf.Machine) string {
	return elf.ELFMAG + "\x02\x01" + zeros(12) + string([]byte{byte(machine), 0})
}

var (
	bzImage  = "MZ" + zeros(0x200) + "HdrS"
	armImage = "MZ" + zeros(0x36) + "ARM\x64"
)

// layout returns the files that all distributions have, with the kernel's files below lib.
func layout(lib, moduleSuffix, firmwareSuffix string) files {
	f := files{
		"boot/vmlinuz-V":          bzImage,
		"usr/lib/systemd/systemd": program(elf.EM_X86_64),
		"usr/sbin/sshd":           "sshd",
		"etc/os-release":          "-> ../usr/lib/os-release",
		"etc/passwd":              "root:x:0:0:root:/root:/bin/bash\nsync:x:4:65534::/bin:/bin/sync\nsshd:x:74:74::/run/sshd:/sbin/nologin\n",
		"etc/shadow":              "root:$6$salt$hash:20000::::::\nsync:*:20000::::::\nsshd::20000::::::\n",
		"etc/ssh/sshd_config":     "#AuthorizedKeysCommand /bin/keys\nAuthorizedKeysFile\t.ssh/authorized_keys\n",
	}
	for _, driver := range []string{"bnx2", "bnx2x/bnx2x", "hfi1/hfi1", "ice/ice", "qed/qed", "qede/qede", "snd-ice1712"} {
		f[lib+"/modules/V/modules.dep"] += "kernel/drivers/net/" + driver + ".ko" + moduleSuffix + ":\n"
	}
	for _, name := range []string{
		"bnx2/bnx2-mips-09-6.2.1b.fw", "bnx2x/bnx2x-e2-7.13.21.0.fw", "hfi1_dc8051.fw", "intel/ice/ddp/ice-1.3.30.0.pkg", "qed/qed_init_values_zipped-8.59.1.0.bin",
	} {
		f[lib+"/firmware/"+name+firmwareSuffix] = "firmware"
	}
	f[lib+"/firmware/intel/ice/ddp/ice.pkg"+firmwareSuffix] = "-> ice-1.3.30.0.pkg" + firmwareSuffix
	return f
}

const bothModules = "CONFIG_SECURITY_SELINUX=y\nCONFIG_SECURITY_APPARMOR=y\n"

var (
	merged  = files{"lib": "-> usr/lib", "sbin": "-> usr/sbin", "usr/sbin/init": "-> ../lib/systemd/systemd"}
	selinux = files{
		"etc/selinux/config":                    "# SELINUX=disabled\nSELINUX=enforcing\nSELINUXTYPE=targeted\n",
		"etc/selinux/targeted/policy/policy.33": "policy", "usr/sbin/load_policy": "program", "usr/sbin/setfiles": "program",
	}
	rhel9 = layout("usr/lib", ".xz", ".xz").with(merged).with(selinux).with(files{
		"usr/lib/os-release":       "ID=\"rocky\"\nID_LIKE=\"rhel centos fedora\"\nVERSION_ID=\"9.4\"\n",
		"usr/lib/modules/V/config": "CONFIG_SECURITY_SELINUX=y\nCONFIG_LSM=\"lockdown,yama,integrity,selinux,bpf\"\n",
	})
	rhel8 = layout("usr/lib", ".xz", "").with(merged).with(selinux).with(files{
		"usr/lib/os-release":       "ID=\"rhel\"\nID_LIKE=\"fedora\"\nVERSION_ID=\"8.4\"\n",
		"usr/lib/modules/V/config": "CONFIG_SECURITY_SELINUX=y\nCONFIG_DEFAULT_SECURITY=\"selinux\"\n",
	})
	rhel10   = rhel9.with(files{"usr/lib/os-release": "ID=\"almalinux\"\nID_LIKE=\"rhel centos fedora\"\nVERSION_ID=\"10.0\"\n"})
	debian12 = layout("usr/lib", "", "").with(merged).with(files{
		"usr/lib/os-release": "VERSION_ID=\"12\"\nID=debian\n", "usr/sbin/init": "-> /lib/systemd/systemd",
		"boot/config-V": bothModules + "CONFIG_LSM=\"landlock,lockdown,yama,integrity,apparmor,selinux,smack,tomoyo,bpf\"\n",
	})
	debian13 = layout("usr/lib", ".xz", "").with(merged).with(files{"usr/lib/os-release": "VERSION_ID=\"13\"\nID=debian\n", "boot/config-V": debian12["boot/config-V"]})
	ubuntu22 = debian12.with(files{
		"usr/lib/os-release": "VERSION_ID=\"22.04\"\nID=ubuntu\nID_LIKE=debian\n",
		"boot/config-V":      bothModules + "CONFIG_LSM=\"landlock,lockdown,yama,integrity,apparmor\"\n",
	})
	ubuntu24 = layout("usr/lib", ".zst", ".zst").with(merged).with(files{
		"usr/lib/os-release": "VERSION_ID=\"24.04\"\nID=ubuntu\nID_LIKE=debian\n", "boot/config-V": ubuntu22["boot/config-V"],
	})
	suse15 = layout("lib", ".zst", ".xz").with(files{
		"usr/lib/os-release": "ID=\"sles\"\nID_LIKE=\"suse\"\nVERSION_ID=\"15.5\"\n", "sbin/init": "-> ../usr/lib/systemd/systemd",
		"boot/config-V": bothModules + "CONFIG_LSM=\"integrity,apparmor\"\n",
	})
)

// expect verifies that the image has one warning with the wanted text, or no warning if the text is empty.
func expect(t *testing.T, image Image, want string) {
	t.Helper()
	warnings, err := Check(image)
	must(t, err)
	got := strings.ReplaceAll(strings.Join(warnings, "\n"), image.ImageDir, "TREE")
	if len(warnings) != min(len(want), 1) || !strings.Contains(got, want) {
		t.Errorf("got the warnings %q, want %q", got, want)
	}
}

func TestDistributions(t *testing.T) {
	const debianFirmware = "firmware-bnx2 firmware-bnx2x %s firmware-qlogic (component non-free-firmware)"
	for name, d := range map[string]struct {
		files
		init, firmware, policy, selinuxOptions string
	}{
		"RHEL 8":       {rhel8, "systemd", "linux-firmware", "selinux-policy-targeted", ""},
		"RHEL 9":       {rhel9, "systemd", "linux-firmware", "selinux-policy-targeted", ""},
		"RHEL 10":      {rhel10, "systemd", "linux-firmware", "selinux-policy-targeted", ""},
		"Debian 12":    {debian12, "systemd-sysv", strings.Replace(debianFirmware, "%s", "firmware-misc-nonfree", 1), "selinux-policy-default", "security=selinux"},
		"Debian 13":    {debian13, "systemd-sysv", strings.Replace(debianFirmware, "%s", "firmware-intel-misc", 1), "selinux-policy-default", "security=selinux"},
		"Ubuntu 22.04": {ubuntu22, "systemd-sysv", "linux-firmware", "selinux-policy-default", "security=selinux"},
		"Ubuntu 24.04": {ubuntu24, "systemd-sysv", "linux-firmware", "selinux-policy-default", "security=selinux"},
		"SUSE 15":      {suse15, "systemd-sysvinit", "kernel-firmware-all", "selinux-policy-targeted", "security=selinux selinux=1"},
	} {
		t.Run(name, func(t *testing.T) {
			expect(t, d.image(t), "")
			expect(t, d.with(files{"usr/lib/systemd": absent}).image(t), "no program /sbin/init, so nodes cannot start the system: install "+d.init+" in")
			expect(t, d.with(files{"usr/lib/firmware": absent, "lib/firmware": absent}).image(t),
				"for bnx2, bnx2x, hfi1, ice, qed, so network cards with these drivers will not work correctly: install "+d.firmware+" in")
			expect(t, d.with(files{"etc/selinux": absent, "etc/selinux/config": "SELINUX=permissive\n"}).image(t), "install "+d.policy+" policycoreutils in")
			image := d.with(selinux).image(t)
			if d.selinuxOptions != "" {
				image.KernelOptions = "quiet"
				expect(t, image, "without SELinux: luna osimage set compute kernopts='quiet "+d.selinuxOptions+"'")
			}
			image.KernelOptions = d.selinuxOptions
			expect(t, image, "")
		})
	}
}

func TestFindings(t *testing.T) {
	const ice, noLogin = "usr/lib/firmware/intel/ice/ddp/ice.pkg", "nobody can log in to the nodes: chroot TREE passwd"
	noIce, locked, enforcing := debian13.with(files{ice: absent}), debian13.with(files{"etc/shadow": "root:!$6$salt$hash:20000::::::\n"}), debian13.with(selinux)
	withKey := locked.with(files{"root/.ssh/authorized_keys": "# the key\nssh-ed25519 AAAA\n"})
	for name, test := range map[string]struct {
		files
		options, want string
	}{
		"init is a link to a program of the head": {debian13.with(files{"usr/sbin/init": "-> /bin/sh"}), "", "no program /sbin/init"},
		"init is a link out of the tree":          {debian13.with(files{"usr/sbin/init": "-> ../../../luna-install"}), "", "no program /sbin/init"},
		"init is a loop":                          {debian13.with(files{"usr/sbin/init": "-> init"}), "", "no program /sbin/init"},
		"init is a FIFO":                          {debian13.with(files{"usr/sbin/init": fifo}), "", "no program /sbin/init"},
		"init is a script":                        {debian13.with(files{"usr/sbin/init": "#!/bin/sh\n"}), "", ""},
		"init= exists":                            {debian13.with(files{"usr/sbin/init": absent}), "init=/no init=/lib/systemd/systemd", ""},
		"init= is missing":                        {debian13, "quiet init=/bin/myinit", "no program /bin/myinit, so nodes cannot start the system: correct"},

		"no network driver":                {debian13.with(files{"usr/lib/modules/V/modules.dep": ""}), "", "no network drivers"},
		"a built-in network driver":        {debian13.with(files{"usr/lib/modules/V/modules.dep": "", "usr/lib/modules/V/modules.builtin": "kernel/drivers/net/virtio_net.ko\n"}), "", ""},
		"one driver has no firmware":       {noIce, "", "for ice, so network cards with these drivers will not work correctly: install firmware-intel-misc ("},
		"the link to firmware is broken":   {debian13.with(files{ice: "-> missing"}), "", "for ice,"},
		"firmware in updates":              {noIce.with(files{"usr/lib/firmware/updates/intel/ice/ddp/ice.pkg": "x"}), "", ""},
		"firmware in updates of a kernel":  {noIce.with(files{"usr/lib/firmware/updates/V/intel/ice/ddp/ice.pkg.zst": "x"}), "", ""},
		"firmware of the kernel":           {noIce.with(files{"usr/lib/firmware/V/intel/ice/ddp/ice.pkg": "x"}), "", ""},
		"firmware of another kernel":       {noIce.with(files{"usr/lib/firmware/W/intel/ice/ddp/ice.pkg": "x"}), "", "for ice,"},
		"firmware in firmware_class.path":  {noIce.with(files{"opt/intel/ice/ddp/ice.pkg": "x"}), "firmware_class.path=/opt", ""},
		"a kernel without the drivers":     {noIce.with(files{"usr/lib/modules/V/modules.dep": "kernel/sound/snd-ice1712.ko:\nkernel/drivers/net/vice.ko:\n"}), "", ""},
		"a firmware directory is a FIFO":   {debian13.with(files{"usr/lib/firmware/updates": fifo, "usr/lib/firmware/qed": absent, "usr/lib/firmware/V/qed": fifo}), "", "for qed,"},
		"a tree from Docker":               {debian13.with(files{".dockerenv": ""}), "", "rm TREE/.dockerenv"},
		"a tree from Podman":               {debian13.with(files{"run/.containerenv": ""}), "", ""},
		"the password of root is locked":   {locked, "", noLogin},
		"root has an empty password":       {debian13.with(files{"etc/shadow": "root::20000::::::\n"}), "", ""},
		"a password in passwd":             {locked.with(files{"etc/passwd": "root:$6$salt$hash:0:0::/root:/bin/sh\n"}), "", ""},
		"a user has a password":            {locked.with(files{"etc/passwd": "admin:x:1000:1000::/home/admin:/bin/sh\n", "etc/shadow": "admin:$y$hash:1::::::\n"}), "", ""},
		"root has a key":                   {withKey, "", ""},
		"a key without sshd":               {withKey.with(files{"usr/sbin/sshd": absent}), "", "install openssh-server"},
		"only a comment instead of a key":  {locked.with(files{"root/.ssh/authorized_keys": "# no key\n\n"}), "", noLogin},
		"keys in another directory":        {locked.with(files{"etc/ssh/sshd_config.d/site.conf": "AuthorizedKeysFile .ssh/keys /etc/ssh/keys/%u\n"}), "", ""},
		"accounts from a server":           {locked.with(files{"usr/sbin/sssd": "program"}), "", ""},
		"shadow is a FIFO, and keys huge":  {debian13.with(files{"etc/shadow": fifo, "root/.ssh/authorized_keys": huge, "usr/sbin/sshd": absent}), "", "nobody can log in"},
		"shadow is a link to the head's":   {debian13.with(files{"etc/shadow": "-> ../../shadow", "../shadow": debian13["etc/shadow"]}), "", noLogin},
		"SELinux without programs":         {rhel9.with(files{"usr/sbin/setfiles": absent, "usr/sbin/load_policy": absent}), "", "has no load_policy and no setfiles,"},
		"SELinux with another policy":      {rhel9.with(files{"etc/selinux/config": "SELINUX=enforcing\nSELINUXTYPE=mls\n"}), "", "has no /etc/selinux/mls/policy/policy.*,"},
		"SELinux disabled in the tree":     {debian13.with(files{"etc/selinux/config": "SELINUX=disabled\n"}), "", ""},
		"SELinux disabled by an option":    {rhel9.with(files{"usr/sbin/setfiles": absent}), "selinux=0", ""},
		"SELinux follows AppArmor":         {enforcing, "apparmor=0", ""},
		"lsm= selects SELinux":             {enforcing, "lsm=yama,selinux,apparmor", ""},
		"lsm= overrides security=":         {enforcing, "lsm=apparmor,selinux security=selinux", "put selinux first"},
		"a kernel without SELinux":         {enforcing.with(files{"boot/config-V": "CONFIG_LSM=\"selinux\"\n"}), "security=selinux", "install a kernel with SELinux"},
		"a kernel without a configuration": {enforcing.with(files{"boot/config-V": absent}), "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			image := test.image(t)
			image.KernelOptions = test.options
			expect(t, image, test.want)
		})
	}
}

func TestKeysOfAccounts(t *testing.T) {
	image := debian13.with(files{"etc/shadow": "root:*:1::::::\n"}).image(t)
	expect(t, image, "nobody can log in")
	image.HasKeys = true
	expect(t, image, "")
}

func TestModes(t *testing.T) {
	image := rhel9.image(t)
	must(t, os.Chmod(image.ImageDir, 0o700))
	must(t, os.Chmod(image.ImageDir+"/etc", 0o750))
	must(t, os.Chmod(image.ImageDir+"/usr", 0o555))
	expect(t, image, "users cannot enter / and /etc of the image directory, so only the logins and services of root will work: chmod 755 TREE TREE/etc")

	image = rhel9.image(t)
	must(t, os.Chmod(image.ImageDir+"/usr/lib/systemd/systemd", 0o644))
	expect(t, image, "no program /sbin/init")
}

func TestArchitecture(t *testing.T) {
	var zipped bytes.Buffer
	w := gzip.NewWriter(&zipped)
	w.Write([]byte(armImage + zeros(1<<20)))
	must(t, w.Close())
	const kernel, systemd = "boot/vmlinuz-V", "usr/lib/systemd/systemd"
	for name, test := range map[string]struct{ file, content, want string }{
		"arm64 kernel":           {kernel, armImage, "the kernel V in TREE is for arm64, but /sbin/init is for amd64"},
		"arm64 kernel with gzip": {kernel, zipped.String(), "is for arm64"},
		"arm64 kernel with EFI":  {kernel, "MZ\x00\x00zimg" + zeros(0x34) + "\x40\x00\x00\x00PE\x00\x00\x64\xaa", "is for arm64"},
		"POWER kernel":           {kernel, program(elf.EM_PPC64), "is for ppc64le"},
		"unknown kernel":         {kernel, "MZ" + strings.Repeat("\xff", 100), ""},
		"arm64 init":             {systemd, program(elf.EM_AARCH64), "is for amd64, but /sbin/init is for arm64"},
		"init with 32 bits":      {systemd, program(elf.EM_386), ""},
	} {
		t.Run(name, func(t *testing.T) {
			image := debian13.with(files{test.file: test.content}).image(t)
			got := ""
			if _, err := Check(image); err != nil {
				got = strings.ReplaceAll(err.Error(), image.ImageDir, "TREE")
			}
			if (got == "") != (test.want == "") || !strings.Contains(got, test.want) {
				t.Errorf("got the error %q, want %q", got, test.want)
			}
		})
	}
	image := debian13.with(files{kernel: armImage, systemd: program(elf.EM_AARCH64)}).image(t)
	expect(t, image, "")
	if arch, err := Architecture(image); arch != "arm64" || err != nil {
		t.Errorf("the architecture is %q (%v), want arm64", arch, err)
	}
}

func TestManyIDs(t *testing.T) {
	image := debian13.image(t)
	shell(t, image.ImageDir, "seq -f 'g%g:x:7:' 2000 >etc/group")
	expect(t, image, "")
	shell(t, image.ImageDir, "echo late:x:8: >>etc/group")
	expect(t, image, "only the first 2000 entries of /etc/group")
}

func TestSELinuxOnCompressedRoot(t *testing.T) {
	enforcing := debian12.with(selinux)
	for name, tt := range map[string]struct {
		files
		root, option, want string
	}{
		"Debian 12":     {enforcing, "compressed", "", "start no sshd and no login"},
		"Debian 13":     {debian13.with(selinux), "compressed", "", ""},
		"tmpfs":         {enforcing, "tmpfs", "", ""},
		"no SELinux":    {debian12, "compressed", "", ""},
		"permissive":    {enforcing, "compressed", "enforcing=0", ""},
		"with the rule": {enforcing.with(files{"var/lib/selinux/targeted/active/modules/400/overlay-root/cil": "rule"}), "compressed", "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			image := tt.image(t)
			image.KernelOptions = "security=selinux " + tt.option
			image.Groups = []Group{{}, {Root: tt.root}}
			expect(t, image, tt.want)
		})
	}
}
