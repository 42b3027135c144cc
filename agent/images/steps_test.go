package images

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/clustervision/luna/agent/identity"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/image/initrd"
	"github.com/clustervision/luna/image/sandbox"
	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/imagetest"
)

func TestMain(m *testing.M) {
	sandbox.ChrootChild()
	os.Exit(m.Run())
}

// bootResult is what a build of the boot files gives.
type bootResult struct {
	Version  inventory.ImageVersion
	Warnings []string
}

// buildBootFiles builds with a copy of p, and also returns the messages.
func buildBootFiles(t *testing.T, p builder) (r bootResult, messages string, err error) {
	p.progress = func(e api.JobEvent) {
		if e.Message != "" {
			messages += e.Message + "\n"
		}
	}
	err = p.buildBoot(t.Context(), &r.Version)
	r.Warnings = p.warnings
	return r, messages, err
}

// buildAndCompare builds, and compares initrds that the build has kept with those of a forced rebuild.
func buildAndCompare(t *testing.T, p builder) (r bootResult, messages string) {
	t.Helper()
	r, messages, err := buildBootFiles(t, p)
	imagetest.Must(t, err)
	if !strings.Contains(messages, "up to date") {
		return r, messages
	}
	unwanted := "up to date" // both initrds
	if p.rebuild = strings.Contains(messages, "the complete initrd is up to date"); !p.rebuild {
		unwanted = "the small initrd is up to date" // dracut has just run
		imagetest.Must(t, os.Remove(p.store.Path(r.Version.SmallInitrd.SHA256)))
	}
	forced, said, err := buildBootFiles(t, p)
	imagetest.Must(t, err)
	if strings.Contains(said, unwanted) {
		t.Fatalf("a forced rebuild says:\n%s", said)
	}
	if diff := cmp.Diff(forced, r); diff != "" {
		t.Fatalf("%sbut a forced rebuild differs:\n%s", messages, diff)
	}
	return r, messages
}

func TestReasonsForABuild(t *testing.T) {
	p := builderWithoutDracut(t, "", imagetest.KernelModule(t))
	var last bootResult
	write := func(name string) func() {
		return func() { imagetest.Write(t, p.osimage.Path, map[string]string{name: "\nCONFIG_RD_ZSTD=y\n"}) }
	}
	damage := func(pattern string) {
		files, _ := filepath.Glob(pattern)
		for _, file := range files {
			imagetest.Must(t, imagetest.AppendTo(file))
		}
	}
	stored := func() string { return p.store.Path(last.Version.Initrd.SHA256) }
	const building, kept = "building the complete initrd", "the complete initrd is up to date\nthe small initrd is up to date"
	for i, c := range []struct {
		change func()
		want   string
	}{
		{func() {}, building + "\nbuilding the small initrd"},
		{write("etc/motd"), "/etc is new"},
		{write("etc/issue"), kept},
		{func() { p.osimage.KernOpts = "quiet" }, kept},
		{func() { damage(p.mesh.Config.Installer) }, kept},
		{func() { p.mesh.Keys.File = identity.Open(t.TempDir(), &identity.Identity{CA: "new"}) }, "the CA of the cluster has changed"},
		{func() { p.osimage.KernModules = "nfs" }, "a setting of the osimage has changed\nthe small initrd is up to date"},
		{func() { p.osimage.KernModules = "-nfs" }, "building the small initrd, because a setting of the osimage has changed"},
		{write("boot/config-1"), "the kernel has changed"},
		{func() { damage(stored()) }, building + ", because the stored file is damaged"},
		{func() { os.Remove(stored()) }, building + "\nthe small initrd is up to date"},
		{func() { damage(filepath.Dir(stored()) + ".index/notes/*") }, building + "\nbuilding the small initrd"},
		{func() { // as in an import
			draft := filepath.Join(t.TempDir(), "draft")
			imagetest.Run(t, "cp", "-a", p.osimage.Path, draft)
			p.osimage.Path = draft
		}, kept},
		{func() {
			running := program
			t.Cleanup(func() { program = running })
			program = func() (string, error) { return "an upgrade", nil }
		}, building + "\nbuilding the small initrd"},
	} {
		c.change()
		var messages string
		last, messages = buildAndCompare(t, *p)
		if !strings.Contains(messages, c.want+"\n") {
			t.Errorf("change %d: got\n%swant %q", i, messages, c.want)
		}
	}
}

func TestSignaturesAreCheckedAfterAChange(t *testing.T) {
	p := builderWithoutDracut(t, "", imagetest.KernelModule(t))
	r, _ := buildAndCompare(t, *p)
	checks := 0
	p.progress = func(api.JobEvent) { checks++ }
	expect := func(want string, wantChecks int) {
		t.Helper()
		if got, err := p.unsignedModules(t.Context(), &r.Version, true); got != want || err != nil || checks != wantChecks {
			t.Errorf("got %q after %d checks, want %q after %d: %v", got, checks, want, wantChecks, err)
		}
	}
	expect("r8152", 1)
	expect("r8152", 1)
	imagetest.Write(t, p.osimage.Path, map[string]string{"lib/modules/1/kernel/drivers/net/usb/r8152.ko": "~Module signature appended~\n"})
	expect("", 2)
}

// debianBuilder returns a builder for a Debian image directory with dracut, a vendor's driver with firmware, and microcode.
func debianBuilder(t *testing.T) *builder {
	t.Helper()
	imagetest.NeedRoot(t)
	debian, version := imagetest.SmallDebianTree(t)
	p := builderWithoutDracut(t, "", "")
	p.mesh.Config.DataDir = t.TempDir()
	p.osimage.Path = debian
	p.osimage.KernModules = "nosuchdriver" // causes a warning
	driver := imagetest.KernelModule(t, "alias=pci:v0000ACDEd00000001sv*sd*bc*sc*i*", "register_netdev", "firmware=acme.bin", "firmware=acme/*.bin")
	imagetest.Write(t, p.osimage.Path, map[string]string{
		"usr/lib/modules/" + version + "/extra/acme.ko": driver, "usr/lib/firmware/acme.bin": "firmware", "usr/lib/firmware/intel-ucode/06-55-04": "microcode",
	})
	imagetest.Run(t, "chroot", p.osimage.Path, "depmod", version)
	kernels, err := initrd.Kernels(p.osimage.Path)
	imagetest.Must(t, err)
	p.kernel = kernels[0]
	return p
}

// changeTools are for treeChanges. $N is a new number, and $K the kernel. hide changes a file, but not its size or its time.
const changeTools = `N=$1 K=$2 M=/lib/modules/$2 F=/lib/firmware L=$(echo /usr/lib/*-linux-gnu)
put() { mkdir -p "${1%/*}"; echo "${2:-# $N}" >>"$1"; }
hide() { touch -r "$1" /time; printf %04d $N | dd of="$1" conv=notrunc status=none; touch -r /time "$1"; }
toggle() { if [ -e "$1" ]; then mv "$1" "/${1##*/}.off"; else mv "/${1##*/}.off" "$1"; fi; }
`

// unrelated is the kind of treeChanges after which a build must keep both initrds.
const unrelated = "unrelated files"

// treeChanges are commands for a chroot, by their kind. They work in any order.
var treeChanges = map[string][]string{
	"modules": {
		"put $M/extra/acme.ko",
		"cp $M/extra/acme.ko $M/extra/acme$N.ko; depmod $K",
		"mkdir -p $M/updates; cp $M/extra/acme.ko $M/updates/ena.ko; depmod $K",
		`put /etc/modprobe.d/$N.conf "options acme n=$N"`,
		`put /usr/local/lib/modprobe.d/site.conf "softdep acme pre: cuse"`,
	},
	"firmware":  {"hide $F/acme.bin", "put $F/acme/$N.bin", "put $F/updates/$K/acme.bin", "put /opt/$N; ln -sf /opt/$N $F/acme.bin", "put $F/unused$N.bin"},
	"microcode": {"hide $F/intel-ucode/06-55-04", "put $F/intel-ucode/06-$N", "put $F/amd-ucode/microcode_amd.bin", "put $F/updates/intel-ucode/06-55-04"},
	"dracut": {
		`put /etc/dracut.conf.d/site.conf 'install_items+=" /etc/issue "'`,
		`put /usr/lib/dracut/dracut.conf.d/site.conf 'add_drivers+=" cuse "'`,
		"put /usr/lib/dracut/modules.d/*base/dracut-lib.sh",
		`sed -i "s,^install() {,& inst_multiple -o '/usr/bin/site-*';," /usr/lib/dracut/modules.d/*base/module-setup.sh`,
		"cp /bin/true /usr/bin/site-$N",
		"toggle /usr/bin/zstd",
	},
	"udev": {
		`put /etc/udev/rules.d/7$N.rules 'SUBSYSTEM=="net", KERNEL=="eth9", NAME="site"'`,
		"put /usr/lib/udev/rules.d/50-udev-default.rules",
		"ln -sf /dev/null /etc/udev/rules.d/80-net-setup-link.rules",
		"put /etc/systemd/network/$N.link",
	},
	"libraries": {
		"put $L/libblkid.so.1",
		"mkdir /opt/lib$N; cp $L/libblkid.so.1 /opt/lib$N; put /etc/ld.so.conf.d/0.conf /opt/lib$N; ldconfig",
		"cp $L/libmount.so.1 /usr/local/lib; ldconfig",
		"cp $L/libnss_files.so.2 $L/libnss_files-$N.so",
		"cp /bin/true /usr/sbin/fsck.new$N",
		"cp /bin/true /usr/bin/ipmitool",
		"toggle /usr/sbin/wipefs",
	},
	unrelated: {
		"put /etc/motd; put /etc/new$N; put /opt/app/$N; put /root/.profile; mkdir /top$N",
		`cp /bin/true /usr/bin/top$N; cp /bin/true /usr/sbin/top$N; n=$(printf %03d $N)
		sed "s/libanl.so.1/lib$n.so.1/" $L/libanl.so.1 >$L/lib$n.so.1; ldconfig; ldconfig -p | grep lib$n`,
	},
}

// TestKeptInitrdsEqualARebuild makes one random change of each kind, in a random order. The soak makes all changes.
func TestKeptInitrdsEqualARebuild(t *testing.T) {
	seed := soak.Size(1, rand.Uint64())
	t.Logf("seed %d", seed)
	random := rand.New(rand.NewPCG(seed, 0))
	var scripts []string
	for _, kind := range slices.Sorted(maps.Keys(treeChanges)) {
		all := treeChanges[kind]
		for _, i := range random.Perm(len(all))[:soak.Size(1, len(all))] {
			scripts = append(scripts, all[i])
		}
	}
	p := debianBuilder(t)
	_, messages := buildAndCompare(t, *p)
	if messages != "building the complete initrd\nbuilding the small initrd\n" {
		t.Errorf("the first pack says:\n%s", messages)
	}
	for _, i := range random.Perm(len(scripts)) {
		t.Log(scripts[i])
		imagetest.Run(t, "chroot", p.osimage.Path, "sh", "-ec", changeTools+scripts[i], "sh", fmt.Sprint(i), p.kernel.Version)
		r, messages := buildAndCompare(t, *p)
		t.Log(messages)
		if slices.Contains(treeChanges[unrelated], scripts[i]) && strings.Contains(messages, "building") {
			t.Error("the pack has built an initrd without need")
		}
		if !strings.Contains(fmt.Sprint(r.Warnings), "nosuchdriver") {
			t.Errorf("the warnings are %q", r.Warnings)
		}
	}
}

func TestLogOfAFailedDracut(t *testing.T) {
	p := debianBuilder(t)
	imagetest.Write(t, p.osimage.Path, map[string]string{"usr/bin/dracut": "#!/bin/sh\necho first line; echo 'dracut[F]: last line'; exit 1\n"})
	for _, p.verbose = range []bool{false, true} {
		_, messages, err := buildBootFiles(t, *p)
		if err == nil || !strings.Contains(err.Error(), "last line") || strings.Count(messages, "first line\n") != 1 {
			t.Errorf("verbose=%v: got %v after\n%s", p.verbose, err, messages)
		}
	}
}
