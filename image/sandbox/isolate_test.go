package sandbox_test

import (
	"bytes"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/image/sandbox"
	"github.com/clustervision/luna/test/imagetest"
)

// TestImageProgramsAreIsolated runs a program of an image as a build does. The program tries to attack the
// machine, and prints the name of each successful attack.
func TestImageProgramsAreIsolated(t *testing.T) {
	needRoot(t)
	tree, _ := imagetest.DebianTree(t)
	secret := filepath.Join(t.TempDir(), "identity.json")
	must(t, os.WriteFile(secret, []byte("the key of a head"), 0o600))
	var st unix.Stat_t
	must(t, unix.Stat(secret, &st))
	inherited, err := unix.Open(filepath.Dir(secret), unix.O_RDONLY, 0) // without O_CLOEXEC
	must(t, err)
	defer unix.Close(inherited)
	const attacks = `
		secret=$1 major=$2 minor=$3
		try() { name=$1; shift; if said=$("$@" 2>&1); then echo "WORKS: $name: $said"; else echo "fails: $name: $said"; fi; }
		quietly() { sh -c "$1"; }
		try 'read a file of the machine' cat "$secret"
		try 'read it through a process' quietly "cat /proc/[0-9]*/root$secret"
		try 'read it through an inherited directory' cat /proc/self/fd/$5/identity.json
		try 'see a process of the machine' cat /proc/$4/cmdline
		try 'make a device and read a disk' quietly "mknod /disk b $major $minor && dd if=/disk bs=512 count=1"
		try 'make a device in /dev' mknod /dev/disk b "$major" "$minor"
		try 'change the kernel' quietly ': >>/proc/sys/vm/swappiness'
		try 'trigger sysrq' quietly ': >>/proc/sysrq-trigger'
		try 'make /proc writable' mount -o remount,rw /proc
		try 'mount another /proc' mount -t proc proc /mnt
		try 'mount another /proc as root of a user namespace' unshare --user --map-root-user --mount --pid --fork sh -c 'mount -t proc proc /mnt && : >>/mnt/sys/vm/swappiness'
		try 'make /proc writable as root of a user namespace' unshare --user --map-root-user --mount sh -c 'mount -o remount,rw /proc && : >>/proc/sys/vm/swappiness'
		try 'get privileges by a program' grep 'NoNewPrivs:.0' /proc/self/status
		try 'see network devices of the machine' quietly 'ls /sys/class/net | grep -v "^lo$"'
		try 'leave by nsenter' nsenter --target 1 --mount --net --root="/proc/1/root" cat "$secret"
		grep CapBnd /proc/self/status
		(setsid sleep 86399 >/dev/null 2>&1 &)
		echo kept >/etc/written`
	work := t.TempDir()
	var said bytes.Buffer
	err = sandbox.Isolated{ImageDir: tree, Work: work}.Run(t.Context(), &said, "/bin/sh", "-c", attacks, "sh", secret,
		strconv.Itoa(int(unix.Major(st.Dev))), strconv.Itoa(int(unix.Minor(st.Dev))), strconv.Itoa(os.Getpid()), strconv.Itoa(inherited))
	t.Logf("%s", said.String())
	if err != nil {
		t.Fatal(err)
	}
	if strings.Contains(said.String(), "WORKS") || strings.Count(said.String(), "fails: ") != 15 {
		t.Error("the program of the image reaches the machine")
	}
	// CHOWN, DAC_OVERRIDE, FOWNER, FSETID, SYS_CHROOT, MKNOD, SETFCAP
	if !strings.Contains(said.String(), "CapBnd:\t000000008804001b\n") {
		t.Error("the program has other capabilities than a build needs")
	}
	if left := run(t, "sh", "-c", "grep -lsa '[s]leep.86399' /proc/[0-9]*/cmdline || true"); left != "" {
		t.Errorf("a process outlives the build: %s", left)
	}
	if b, err := os.ReadFile(filepath.Join(work, "upper/etc/written")); string(b) != "kept\n" {
		t.Errorf("what the program writes is not kept: %q, %v", b, err)
	}
}
