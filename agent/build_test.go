package agent_test

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/test/agenttest"
	"github.com/clustervision/luna/test/imagetest"
)

const buildCompute = "osimage pack compute --copy_boot"

// buildSite has two heads with a disk each. The heads share their files, so the path of the osimage has a link that selects the disk.
type buildSite struct {
	*testing.T
	heads     []*agenttest.Head
	dir, tree string
}

func newBuildSite(t *testing.T) buildSite {
	s := buildSite{T: t, heads: agenttest.Mesh(t, 2), dir: t.TempDir()}
	s.tree = filepath.Join(s.dir, "disk", "compute")
	h1 := s.on(0)
	s.install("6.1", "first build")
	h1.luna("osimage add compute -p " + s.tree)
	h1.buildsQuietly("")
	return s
}

// on selects the disk of a head.
func (s buildSite) on(head int) administrator {
	h := s.heads[head]
	noError(s.T, os.MkdirAll(filepath.Join(s.dir, h.Name), 0o755))
	noError(s.T, os.RemoveAll(filepath.Dir(s.tree)))
	noError(s.T, os.Symlink(h.Name, filepath.Dir(s.tree)))
	return administrator{s.T, h}
}

func (s buildSite) write(path, text string) {
	imagetest.Write(s.T, s.tree, map[string]string{path: text})
}

func (s buildSite) install(kernel, build string) {
	s.write("boot/vmlinuz-"+kernel, kernel+build)
	s.write("boot/initramfs-"+kernel+".img", kernel+build)
	s.write("lib/modules/"+kernel+"/modules.dep", "")
	s.write("lib/modules/"+kernel+"/kernel/a.ko", build)
}

func (a administrator) bootVersion() *inventory.ImageVersion {
	inv := a.head.View()
	o, _ := inv.OSImage("compute")
	v, _ := inv.BootVersion(o.ID)
	return v
}

func (a administrator) buildsQuietly(options string) {
	a.Helper()
	if out := a.luna(buildCompute + options); strings.Contains(out, "derive from") {
		a.Errorf("the pack warns of its tree:\n%s", out)
	}
}

func TestHeadWithoutInstaller(t *testing.T) {
	t.Parallel()
	s := newBuildSite(t)
	h1, installer := s.on(0), s.heads[0].Config.Installer
	noError(t, os.WriteFile(installer+".new", []byte("the installer of release 2.2.0"), 0o755))
	noError(t, os.Rename(installer+".new", installer))
	const problem = "is not the luna-install of this release"
	for _, command := range []string{"status --check", buildCompute} {
		if out, status := h1.try(command); status == 0 || !strings.Contains(strings.Join(strings.Fields(out), " "), problem) {
			t.Errorf("luna %s ends with %d:\n%s", command, status, out)
		}
	}
	const lastInstaller = "no other available head has an installer for " + runtime.GOARCH
	for head, want := range map[string]bool{"h1": false, "h2": true} {
		if out, _ := h1.try("cluster safe " + head); strings.Contains(out, lastInstaller) != want {
			t.Errorf("luna cluster safe %s:\n%s", head, out)
		}
	}
	if out, status := h1.try("head drain h2"); status == 0 || !strings.Contains(strings.Join(strings.Fields(out), " "), lastInstaller) {
		t.Errorf("luna head drain h2 ends with %d:\n%s", status, out)
	}
	noError(t, os.WriteFile(installer, []byte(plan.InstallerMark), 0o755))
	if out, _ := h1.try("status"); strings.Contains(out, "installer") {
		t.Errorf("after the repair:\n%s", out)
	}
}

func TestBuildOfOlderTree(t *testing.T) {
	t.Parallel()
	s := newBuildSite(t)
	h2 := s.on(1)
	h2.luna("osimage unpack compute")
	s.write("etc/fix", "fixed")
	h2.buildsQuietly("")
	fix := h2.bootVersion().ID

	h1 := s.on(0)
	h1.refused(buildCompute, fix, "head 'h2'", "luna osimage unpack compute", "--force")
	h1.refused(buildCompute+" --image", fix)
	h1.luna("osimage versions compute -o json", `"packed_by": "h1"`, `"packed_by": "h2"`)
	h1.luna("osimage clone compute --to copy -p "+s.tree+"-copy", "derive from version "+fix)
	h1.luna("osimage unpack compute")
	s.write("etc/more", "more")
	h1.buildsQuietly("")

	s.write("etc/shared", "the heads have the same disk")
	h2.buildsQuietly("")

	s.on(0)
	s.write("etc/last", "last")
	h1.buildsQuietly("")
	s.on(1).refused(buildCompute, "head 'h1'")
	h2.luna(buildCompute+" --force", "derive from")
	if got := h2.bootVersion().ID; got != fix {
		t.Errorf("after a forced pack, nodes boot %s, want %s", got, fix)
	}
}

func TestBuildsOnOneHeadNeedNoForce(t *testing.T) {
	t.Parallel()
	s := newBuildSite(t)
	h1 := s.on(0)
	first := h1.bootVersion().ID
	s.write("etc/a", "broken")
	h1.buildsQuietly("")
	h1.luna("osimage rollback compute")
	s.write("etc/a", "repaired")
	h1.buildsQuietly("")
	h1.luna("osimage delete compute")
	h1.luna("undo")
	s.write("etc/a", "after an undo")
	h1.buildsQuietly("")
	h1.luna("osimage unpack compute --version " + first)
	h1.luna(buildCompute, "derive from")
	s.write("etc/a", "again")
	h1.buildsQuietly("")
}

func TestBuildKeepsKernelAndModulesTogether(t *testing.T) {
	t.Parallel()
	s := newBuildSite(t)
	h1 := s.on(0)
	s.install("6.2", "first build")
	h1.luna("osimage set compute kernver=6.2")
	h1.refused(buildCompute+" --boot", "modules of kernel 6.2")
	h1.refused(buildCompute+" --image", "build the boot files too")
	h1.buildsQuietly("")
	h1.luna("osimage set compute kernver=6.1")
	h1.buildsQuietly(" --boot") // the version has the modules of both kernels
	s.write("boot/vmlinuz-6.1", "with a signature")
	h1.buildsQuietly(" --boot")
	s.write("lib/modules/6.1/extra/b.ko", "a further driver")
	h1.buildsQuietly(" --image")
	s.install("6.1", "a build with the same name")
	h1.refused(buildCompute+" --boot --force", "modules of kernel 6.1")
	h1.refused(buildCompute+" --image --force", "build the boot files too")
}

func TestBuildAfterWrongClock(t *testing.T) {
	t.Parallel()
	s := newBuildSite(t)
	h1 := s.on(0)
	ahead := *h1.bootVersion()
	ahead.Created = ahead.Created.Add(2 * time.Hour)
	h1.head.Do(t, inventory.PublishVersion{OSImage: "compute", Version: ahead, Head: "h1"})
	s.write("etc/a", "new")
	h1.buildsQuietly("")
	o, err := agenttest.Client(h1.head.Config.Socket).OSImage(t.Context(), "compute")
	noError(t, err)
	if *o.Torrent == ahead.ID || o.Versions[0].ID == ahead.ID {
		t.Errorf("the earlier version is the newest one: %+v", o.Versions)
	}
}

func TestBuildRefusesSecretFile(t *testing.T) {
	t.Parallel()
	s := newBuildSite(t)
	h1 := s.on(0)
	s.write("opt/v1/key", "the key")
	noError(t, os.Symlink("/opt/v1", s.tree+"/opt/now"))
	h1.luna("file add /opt/now/key " + s.tree + "/opt/v1/key --secret")
	h1.refused(buildCompute+" --force", "/opt/v1/key has the content of the secret file")
	h1.luna("file set /opt/now/key secret=false")
	h1.buildsQuietly("")
	h1.luna("file set /opt/now/key secret=true")
	s.write("opt/v1/key", "example")
	h1.buildsQuietly("")
	s.write("etc/key.bak", "a copy of a deleted key")
	h1.luna("file add /etc/key " + s.tree + "/etc/key.bak --secret")
	h1.luna("file delete /etc/key")
	h1.refused(buildCompute, "/etc/key.bak has the content of the secret file")
}

func TestChrootWarnsOfOlderTree(t *testing.T) {
	t.Parallel()
	s := newBuildSite(t)
	h2 := s.on(1)
	h2.luna("osimage unpack compute")
	s.write("etc/fix", "fixed")
	h2.buildsQuietly("")
	if out := h2.luna("lchroot --dry-run compute"); strings.Contains(out, "derive from") {
		t.Errorf("lchroot warns of the newest tree:\n%s", out)
	}
	s.on(0).luna("lchroot --dry-run compute", "head 'h2'", "luna osimage unpack compute")
}

// TestBuildNamesOmissionsAndLeftovers also builds an unchanged tree, whose files the head does not read again.
func TestBuildNamesOmissionsAndLeftovers(t *testing.T) {
	imagetest.NeedRoot(t)
	s := newBuildSite(t)
	h1 := s.on(0)
	s.write("opt/hidden", "")
	s.write("etc/fstab", "UUID=AB12-CD34 /boot/efi vfat umask=0077 0 2\n")
	noError(t, unix.Mount("tmpfs", s.tree+"/opt", "tmpfs", 0, ""))
	t.Cleanup(func() { noError(t, unix.Unmount(s.tree+"/opt", unix.MNT_DETACH)) })
	const mounted, foreign = "warning: a file system is mounted at /opt in the image directory", "warning: /etc/fstab needs disks that Luna does not create"
	h1.luna(buildCompute, mounted, foreign)
	h1.luna(buildCompute, mounted, foreign)
	h1.luna("osimage clone compute --to copy --path "+s.tree+"2", mounted+", so the copy lacks its content")

	h1.luna("network add cluster -N 10.30.0.0/16")
	h1.luna("group add installed -o compute -N cluster")
	h1.luna("group set installed root=disk")
	if out := h1.luna(buildCompute, mounted); strings.Contains(out, foreign) {
		t.Errorf("the pack warns of an entry that the installer replaces:\n%s", out)
	}
}
