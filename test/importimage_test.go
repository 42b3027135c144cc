package test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/test/imagetest"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// htpasswd has the user ann with the password sesame.
const htpasswd = "ann:$2y$04$V/8cMEOdWJ/6lYzxoBTTbO5pwpuph2Y1zDFWcN/cXBARDOBdLgalu\n"

// importSite has three heads, and a registry with a login on the first head.
type importSite struct {
	*site.Site
	registry *lab.Registry
	tree     string // of the osimage "compute"
}

// TestImportImage follows an osimage from a registry to a head, and after the loss of this head to another head.
func TestImportImage(t *testing.T) {
	installer := filepath.Join(t.TempDir(), "installer") // compressing the real one would take most of the time
	must(t, os.WriteFile(installer, []byte(plan.InstallerMark), 0o755))
	t.Setenv("LUNA_INSTALLER", installer)
	s := importSite{Site: newMesh(t, "oci", 3)}
	dir, h1 := s.Lab.Dir(), s.Heads[0]
	s.tree = filepath.Join(dir, "os/compute")
	imagetest.Write(t, dir, map[string]string{"htpasswd": htpasswd, "auth.json": `{"auths": {"127.0.0.1:5000": {"auth": "YW5uOnNlc2FtZQ=="}}}`})
	var err error
	s.registry, err = h1.StartRegistry(t.Context(), "127.0.0.1:5000", "auth: {htpasswd: {realm: lab, path: "+dir+"/htpasswd}}")
	must(t, err)
	t.Setenv("REGISTRY_AUTH_FILE", dir+"/auth.json") // the agents run already, and do not have the variable
	for _, step := range []struct {
		name string
		run  func(*testing.T)
	}{{"First", s.first}, {"Failures", s.failures}, {"Again", s.again}, {"LostHead", s.lostHead}} {
		if !t.Run(step.name, step.run) {
			return
		}
	}
	if log := shell(t, dir, "cat h*-agent.log") + luna(t, s.Heads[1], "export", "--secrets"); strings.Contains(log, "sesame") {
		t.Error("the password is in a log or in the export")
	}
}

// push stores an image with the layout of Warewulf's images for Rocky Linux. The script changes the tree before.
func (s importSite) push(t *testing.T, tag, kernel, script string) string {
	t.Helper()
	tree := t.TempDir()
	imagetest.AddProgram(t, tree, "/bin/sh")
	imagetest.Write(t, tree, map[string]string{
		".dockerenv": "", "etc/warewulf/excludes": "/boot/\n/usr/share/GeoIP\n", "etc/tag": tag,
		"usr/lib/modules/" + kernel + "/vmlinuz": "kernel", "usr/lib/modules/" + kernel + "/modules.dep": "",
	})
	shell(t, tree, "mkdir -p proc sys dev run tmp etc/systemd/system; ln -s /dev/null etc/systemd/system/getty.target; chmod 555 .\n"+script)
	source, err := s.registry.Push(t.Context(), "compute:"+tag, tree)
	must(t, err)
	return source
}

func (s importSite) osimage(t *testing.T, h *site.Head) (o api.OSImage) {
	t.Helper()
	must(t, h.JSON(t.Context(), &o, "osimage", "show", "compute"))
	return o
}

// jobFails verifies that a command has failed, with the words in the line after the progress.
func jobFails(t *testing.T, err error, words string) {
	t.Helper()
	if _, message, _ := strings.Cut(fmt.Sprint(err), "ERROR:luna."); !strings.Contains(message, words) {
		t.Errorf("want an error with %q, got %v", words, err)
	}
}

// run runs a program of Luna on a head, and returns stdout and stderr.
func (s importSite) run(ctx context.Context, h *site.Head, program string, args ...string) (string, error) {
	named := []string{"bash", "-c", `exec -a "$0" "$@"`, program, filepath.Join(s.Bin, "luna"), "--server", "unix://" + h.Socket()}
	out, err := h.Command(ctx, append(named, args...)...).CombinedOutput()
	return string(out), err
}

func (s importSite) first(t *testing.T) {
	h1, source := s.Heads[0], s.push(t, "1", "5.14.0-1", "")
	out, err := s.run(t.Context(), h1, "luna", "osimage", "import", "compute", source)
	if err != nil {
		t.Fatal(err, out)
	}
	for _, words := range []string{"import compute: unpack ", "no SSH server", "no program /sbin/init", "unmask getty.target", "nodes also get /usr/share/GeoIP:", "building the root file system from " + s.tree + "\n"} {
		if !strings.Contains(out, words) {
			t.Errorf("the output lacks %q:\n%s", words, out)
		}
	}
	digest, err := h1.Command(t.Context(), "skopeo", "inspect", "--tls-verify=false", "--format={{.Digest}}", source).Output()
	must(t, err)
	o := s.osimage(t, s.Heads[2])
	if o.Path != s.tree || o.KernVer != "" || *o.Source != source || *o.Digest+"\n" != string(digest) ||
		len(o.Versions) != 1 || o.Versions[0].KernVer != "5.14.0-1" || o.Versions[0].State != api.VersionPromoted || !o.Versions[0].Ready ||
		!strings.HasSuffix(out, "\n"+o.Versions[0].ID+"\n") {
		t.Errorf("want the digest %s and one version, got %+v", digest, o)
	}
	if _, err := os.Stat(s.tree + "/.dockerenv"); err == nil {
		t.Error("the tree has /.dockerenv")
	}
	t.Setenv("REGISTRY_AUTH_FILE", "/dev/null")
	_, err = h1.Luna(t.Context(), "osimage", "import", "compute", source)
	jobFails(t, err, "needs a login")
	again, err := h1.LunaIn(t.Context(), "sesame\r\n", "osimage", "import", "compute", source, "--username", "ann")
	if err != nil || again != o.Versions[0].ID {
		t.Errorf("the same image gives the version %s, %v", again, err)
	}
}

// failures verifies that a failed import changes neither the tree, nor the inventory, nor the artifacts.
func (s importSite) failures(t *testing.T) {
	h1, dir := s.Heads[0], s.Lab.Dir()
	good := s.push(t, "good", "5.14.0-2", "")
	imagetest.Write(t, dir, map[string]string{"foreign/thesis": "text"})
	state := func() string {
		return fmt.Sprint(imagetest.Look(t, s.tree), imagetest.Look(t, dir+"/foreign"), luna(t, h1, "log"), checksums(t, h1), shell(t, dir+"/os", "ls -A | grep -v lock"))
	}
	before := state()
	fails := func(words string, args ...string) {
		t.Helper()
		_, err := h1.Luna(t.Context(), append([]string{"osimage", "import"}, args...)...)
		jobFails(t, err, words)
	}
	badKernel := s.push(t, "bad", "5.14.0-2", `printf '\037\213' >usr/lib/modules/5.14.0-2/vmlinuz`)
	fails("build osimage 'compute'", "compute", badKernel)
	fails("build osimage 'new'", "new", badKernel)
	fails("the image has no kernel with modules", "compute", s.push(t, "none", "5.14.0-2", "rm -r usr/lib/modules"))
	shell(t, dir, "mkdir -p ww/el9; cp -a "+s.tree+" ww/el9/rootfs; tar -C ww -cf nested.tar el9; printf 070701 | gzip >rootimg.cpio.gz")
	fails("below the directory 'el9/rootfs'", "compute", dir+"/nested.tar")
	fails("a cpio archive, compressed with gzip", "compute", dir+"/rootimg.cpio.gz")
	_, above := h1.Luna(t.Context(), "osimage", "add", "new", "-p", dir+"/ww/el9")
	jobFails(t, above, "below the directory 'rootfs'")
	fails("has no such image", "compute", good+"x")
	fails("is not the directory of osimage 'new'", "new", good, "--path", dir+"/foreign")
	fails("the directory of osimage 'compute'", "new", good, "--path", dir+"/os", "--force")
	fails("of this head, which must not be in an image", "new", good, "--path", h1.Dir()+"/tree")
	must(t, unix.Mount(dir+"/foreign", s.tree+"/tmp", "", unix.MS_BIND, ""))
	_, err := h1.Luna(t.Context(), "osimage", "import", "compute", good, "--force")
	must(t, unix.Unmount(s.tree+"/tmp", unix.MNT_DETACH))
	jobFails(t, err, "a file system is mounted at")

	s.registry.Pause()
	cmd := h1.Command(t.Context(), filepath.Join(s.Bin, "luna"), "--server", "unix://"+h1.Socket(), "osimage", "import", "compute", good)
	must(t, cmd.Start())
	draft := func() error { _, err := os.Stat(dir + "/os/.compute.new/tree"); return err }
	must(t, site.Until(t.Context(), time.Minute, "the import runs", draft))
	fails("has been using the image directory since", "compute", good)
	must(t, cmd.Process.Signal(os.Interrupt))
	if cmd.Wait() == nil {
		t.Error("a cancelled import succeeds")
	}
	must(t, site.Until(t.Context(), time.Minute, "the draft is removed", func() error {
		if _, err := os.Stat(dir + "/os/.compute.new"); err == nil {
			return os.ErrExist
		}
		return nil
	}))
	s.registry.Continue()
	if after := state(); after != before {
		t.Errorf("the state has changed from\n%s\nto\n%s", before, after)
	}
}

// again verifies when an import may replace the tree.
func (s importSite) again(t *testing.T) {
	h1, second := s.Heads[0], s.push(t, "2", "5.14.0-2", specialDirectory)
	s.lchroot(t, h1, "true")
	luna(t, h1, "osimage", "import", "compute", second, "--no-pack")
	if o := s.osimage(t, h1); o.KernVer != "" || len(o.Versions) != 1 || shell(t, s.tree, "ls usr/lib/modules") != "5.14.0-2\n" {
		t.Errorf("the import has not replaced the tree, or has packed it: %+v", o)
	}
	s.lchroot(t, h1, "true") // not a change
	luna(t, h1, "osimage", "import", "compute", second, "--no-pack")
	for _, then := range [][]string{{"osimage", "pack", "compute"}, {"osimage", "import", "compute", second, "--force"}} {
		s.lchroot(t, h1, "echo "+then[1]+" >/etc/local")
		_, err := h1.Luna(t.Context(), "osimage", "import", "compute", second)
		jobFails(t, err, "has changes that no version of osimage 'compute' contains")
		luna(t, h1, then...)
		luna(t, h1, "osimage", "import", "compute", second)
		shell(t, s.tree, "test ! -e etc/local")
	}
}

// specialDirectory creates files of every type in a tree.
const specialDirectory = "mkdir odd; cd odd\n" + specialFiles

func (s importSite) lchroot(t *testing.T, h *site.Head, script string) {
	t.Helper()
	if out, err := s.run(t.Context(), h, "lchroot", "compute", "/bin/sh", "-c", script); err != nil {
		t.Fatal(err, out)
	}
}

// lostHead verifies that another head recreates, changes and builds the tree.
func (s importSite) lostHead(t *testing.T) {
	h1, h2, h3 := s.Heads[0], s.Heads[1], s.Heads[2]
	shell(t, s.tree, "rm -r odd\n"+specialDirectory)
	version := luna(t, h1, "osimage", "pack", "compute")
	luna(t, h1, "osimage", "sync", "compute")
	h1.Agent.Kill9()
	lost := filepath.Join(s.Lab.Dir(), "lost") // the heads of the lab share their files
	must(t, os.Rename(filepath.Dir(s.tree), lost))

	_, err := h2.Luna(t.Context(), "osimage", "pack", "compute")
	jobFails(t, err, "luna osimage unpack compute")
	if out, err := s.run(t.Context(), h2, "lchroot", "compute", "true"); err == nil || !strings.Contains(out, "luna osimage unpack compute") {
		t.Errorf("lchroot without a tree: %v, %s", err, out)
	}
	_, err = h2.Luna(t.Context(), "osimage", "unpack", "compute", "--version", "0123456789abcdef")
	jobFails(t, err, version)
	if got := luna(t, h2, "osimage", "unpack", "compute"); got != version {
		t.Errorf("unpacked version %s, want %s", got, version)
	}
	imagetest.SameTree(t, lost+"/compute", s.tree)
	if got := luna(t, h2, "osimage", "pack", "compute"); got != version {
		t.Errorf("the recreated tree gives the version %s, want %s", got, version)
	}
	s.lchroot(t, h2, "echo changed >/etc/tag")
	_, err = h2.Luna(t.Context(), "osimage", "unpack", "compute")
	jobFails(t, err, "has changes that no version")
	changed := luna(t, h2, "osimage", "pack", "compute")
	if v := s.osimage(t, h3).Versions[0]; v.ID != changed || changed == version || v.State != api.VersionPromoted || !v.Ready {
		t.Errorf("after the change, the newest version is %+v, want %s", v, changed)
	}
	luna(t, h3, "osimage", "unpack", "compute", "--version", version[:8])
	imagetest.SameTree(t, lost+"/compute", s.tree)
}

// TestContainerfile builds the Containerfile for Debian, and boots the imported image. The base image is a minimal Debian 12.
func TestContainerfile(t *testing.T) {
	soak.Only(t, "building and booting a complete distribution needs minutes")
	labtest.RequireRoot(t)
	examples, err := filepath.Abs("../docs/containerfiles")
	must(t, err)
	dir := t.TempDir()
	shell(t, dir, `mmdebstrap --variant=minbase bookworm base ${LUNA_LAB_MIRROR:+"$LUNA_LAB_MIRROR"}
		mirror=$(awk '{ print $2; exit }' base/etc/apt/sources.list); rm base/etc/apt/sources.list
		printf 'Types: deb\nURIs: %s\nSuites: bookworm\nComponents: main\n' "$mirror" >base/etc/apt/sources.list.d/debian.sources
		buildah="buildah --root $PWD/images --runroot $PWD/run --storage-driver vfs"
		base=$($buildah from scratch); $buildah add $base base /; $buildah commit --rm $base localhost/base
		$buildah build --isolation chroot --pull-never --build-arg BASE=localhost/base -t oci-archive:$PWD/node.tar -f "$1/Containerfile.debian" "$1"
		rm -r images base`, examples)
	out := bootImported(t, dir+"/node.tar")
	if out = strings.ReplaceAll(out, "warning: no account has a password", ""); strings.Contains(out, "warning:") {
		t.Errorf("the image causes a warning:\n%s", out)
	}
}

// bootImported imports an image, and boots a machine until it has a login prompt and an SSH server. It returns the output of
// the import.
func bootImported(t *testing.T, source string) string {
	t.Helper()
	s, ctx := importSite{Site: newMesh(t, "ociboot", 1)}, labtest.Context(t, cellTimeout)
	d := distribution{site: s.Site, head: s.Heads[0]}
	_, err := s.ServeDHCP(ctx)
	must(t, err)
	out, err := s.run(ctx, d.head, "luna", "osimage", "import", "compute", source)
	if err != nil {
		t.Fatal(err, out)
	}
	luna(t, d.head, "osimage", "change", "compute", "--kernopts", recipeKernOpts)
	machine, err := s.Lab.Machine(ctx, d.addNode(t, 1, lab.BIOS, "", ""))
	must(t, err)
	defer machine.Kill()
	_, err = machine.WaitFor(ctx, regexp.MustCompile(lab.LoginPrompt(nodeName(1))))
	must(t, err)
	must(t, site.Until(ctx, 5*time.Minute, "sshd answers", func() error {
		if keys, _ := d.head.Command(ctx, "ssh-keyscan", "-T", "60", "-t", "ed25519", nodeAddress(1)).Output(); len(keys) == 0 {
			return os.ErrNotExist
		}
		return nil
	}))
	return out
}

// BenchmarkImportImage imports an image of 5 GB from docker-registry without a build, and lets skopeo and umoci do the same.
// The image has copies of a Debian tree, in five layers.
func BenchmarkImportImage(b *testing.B) {
	const size, layers, maxMemory = 5e9, 5, 300e6
	ctx, l := b.Context(), labtest.New(b, "ocibench")
	bin, err := site.Bin()
	imagetest.Must(b, err)
	s, err := site.New(ctx, l, bin, 1)
	imagetest.Must(b, err)
	imagetest.Must(b, s.Mesh(ctx))
	h, dir, debian := s.Heads[0], l.Dir(), labtest.Tree(b)
	registry, err := h.StartRegistry(ctx, "127.0.0.1:5000")
	imagetest.Must(b, err)
	var each float64
	_, err = fmt.Sscan(imagetest.Run(b, "du", "-sb", debian), &each)
	imagetest.Must(b, err)
	var trees []string
	for layer := range layers {
		trees = append(trees, fmt.Sprint(dir, "/layers/", layer))
		imagetest.Must(b, os.MkdirAll(trees[layer], 0o755))
		for n := range int(size/layers/each) + 1 {
			imagetest.Run(b, "cp", "-a", debian, fmt.Sprint(trees[layer], "/", layer, "-", n))
		}
	}
	source, err := registry.Push(ctx, "large", trees...)
	imagetest.Must(b, err)
	b.Log("bytes and files:", strings.Fields(imagetest.Run(b, "sh", "-c", `du -sb "$0" | cut -f1; find "$0" | wc -l; rm -r "$0"`, dir+"/layers")))
	timed := func(argv ...string) time.Duration {
		unix.Sync()
		start := time.Now()
		if out, err := h.Command(ctx, argv...).CombinedOutput(); err != nil {
			b.Fatal(err, string(out))
		}
		defer imagetest.Run(b, "rm", "-rf", dir+"/os/large", dir+"/layout", dir+"/rootfs")
		return time.Since(start)
	}
	var ours, theirs time.Duration
	for b.Loop() {
		ours += timed(bin+"/luna", "--server", "unix://"+h.Socket(), "osimage", "import", "large", source, "--no-pack")
		theirs += timed("sh", "-ec", `skopeo --insecure-policy copy -q --src-tls-verify=false "$0" "oci:$1/layout:x"; umoci raw unpack --image "$1/layout:x" "$1/rootfs"`, source, dir)
	}
	status, err := os.ReadFile(fmt.Sprint("/proc/", h.Agent.Pid(), "/status"))
	imagetest.Must(b, err)
	kib, err := strconv.ParseFloat(string(regexp.MustCompile(`VmHWM:\s*(\d+)`).FindSubmatch(status)[1]), 64)
	imagetest.Must(b, err)
	b.ReportMetric(ours.Seconds()/float64(b.N), "luna-s")
	b.ReportMetric(theirs.Seconds()/float64(b.N), "skopeo+umoci-s")
	b.ReportMetric(kib*1024/1e6, "agent-MB")
	if ours > theirs || kib*1024 > maxMemory {
		b.Errorf("Luna needs %v and %.0f MB, skopeo with umoci %v", ours, kib*1024/1e6, theirs)
	}
}
