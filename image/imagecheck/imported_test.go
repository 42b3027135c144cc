package imagecheck

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
)

var complete = debian13.with(files{
	"bin": "-> usr/bin", "usr/bin/sh": "sh", "usr/bin/udevadm": "udevadm", "usr/lib/systemd/systemd-networkd": "networkd", "etc/systemd/system/site.service": "unit",
})

func shell(t *testing.T, dir, script string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "sh", "-ec", "umask 022;"+script)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
}

// checkFault verifies that an import names the fault that a script causes once, with and without a build.
func checkFault(t *testing.T, script, want string) {
	t.Helper()
	image := complete.image(t)
	shell(t, image.ImageDir, script)
	for _, noBuild := range []bool{true, false} {
		warnings, err := Imported(image.ImageDir, true, noBuild)
		must(t, err)
		if !noBuild {
			more, err := Check(image)
			must(t, err)
			warnings = append(warnings, more...)
		}
		got := strings.ReplaceAll(strings.Join(warnings, "\n"), image.ImageDir, "TREE")
		if len(warnings) != min(len(want), 1) || !strings.Contains(got, want) {
			t.Errorf("%s (no pack: %t): got %q, want %q", script, noBuild, got, want)
		}
	}
}

func TestFaultsOfTrees(t *testing.T) {
	const mask = "ln -s /dev/null etc/systemd/system/"
	for script, want := range map[string]string{
		"mkdir -m 1777 tmp run; touch run/nologin": "",
		"mkdir tmp":               "chmod 1777 TREE/tmp",
		"mkdir -p -m 777 var/tmp": "chmod 1777 TREE/var/tmp",
		"chmod 700 .":             "chmod 755 TREE",
		"chmod 777 . etc":         "chmod go-w TREE TREE/etc",
		"touch bin/su bin/sudo":   "setuid bit is missing on /bin/su, /usr/bin/sudo,",
		"touch bin/su bin/sudo; chmod u+s bin/sudo": "",
		"touch bin/busybox; ln -s busybox bin/su":   "",
		"touch etc/nologin":                         "rm TREE/etc/nologin",
		"rm bin/udevadm":                            "no udev",
		"rm lib/systemd/systemd-networkd":           "no network manager",
		mask + "systemd-networkd.service":           "unmask systemd-networkd.service",
		mask + "systemd-user-sessions.service":      "unmask systemd-user-sessions.service",
	} {
		checkFault(t, script, want)
	}
}

func TestOwners(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("needs root: changes owners")
	}
	checkFault(t, "chown -R 1000:1000 .", "is uid 1000 and not root, as after a build without root")
	checkFault(t, "chown -R 100000 *", "is uid 100000 and not root, as after a build without root")
	checkFault(t, "chown 1000 . etc", "chown root:root TREE TREE/etc")
	checkFault(t, "mkdir -p home/alice; chown 1000 home/alice", "")
}

func TestNested(t *testing.T) {
	for _, above := range []string{"el9", "el9/rootfs", "var/lib/warewulf/chroots/el9/rootfs", "usr/local/images/el9"} {
		nested := files{"README": "text", "a/loop": "-> ..", above + ".conf": "text"}
		for name, content := range complete {
			nested[above+"/"+name] = content
		}
		warnings, err := Imported(nested.image(t).ImageDir, false, true)
		if want := "below the directory '" + above + "'"; !strings.Contains(fmt.Sprint(err), want) || !strings.Contains(fmt.Sprint(warnings), want) {
			t.Errorf("got %v and the warnings %q, want %s", err, warnings, want)
		}
	}
	if got := Nested(complete.with(files{"srv/chroot/bin/sh": "sh"}).image(t).ImageDir); got != "" {
		t.Errorf("a system with a chroot is below %s", got)
	}
}

func TestOtherFormat(t *testing.T) {
	disk := zeros(510) + "\x55\xaa"
	for want, content := range map[string]string{
		"cpio -i": "070701", "unsquashfs": "hsqs", "SIF": "#!/usr/bin/env run-singularity\n\x00SIF_MAGIC", "qcow2": "QFI\xfb", "unzip": "PK\x03\x04",
		"raw disk": disk, "ISO": disk + zeros(32769-512) + "CD001", "ext4": zeros(1080) + "\x53\xef", "<nil>": "070701" + zeros(251) + "ustar",
	} {
		dir := files{"image": content}.image(t).ImageDir
		for _, program := range []string{"cat", "gzip", "xz", "zstd"} {
			shell(t, dir, program+" <image >source")
			text := fmt.Sprint(OtherFormat(dir + "/source"))
			if !strings.Contains(text, want) {
				t.Errorf("%s: got %s, want %s", program, text, want)
			}
			if strings.Count(text, "DIR.plain") == 1 {
				t.Errorf("%s: the command does not read the file that it writes: %s", program, text)
			}
		}
	}
	dir := files{"fifo": fifo, "empty": "", "damaged": "\x1f\x8b"}.image(t).ImageDir
	for _, file := range []string{"", dir, dir + "/fifo", dir + "/empty", dir + "/damaged"} {
		must(t, OtherFormat(file))
	}
}
