package agent_test

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/test/kit"
)

// hasKernver verifies the stored kernver of an osimage.
func (a administrator) hasKernver(osimage, want string) {
	a.Helper()
	var o api.OSImage
	noError(a.T, json.Unmarshal([]byte(a.luna("osimage show "+osimage+" -o json")), &o))
	if o.KernVer != want {
		a.Errorf("osimage '%s' has the kernver %q, want %q", osimage, o.KernVer, want)
	}
}

// buildsKernel builds the osimage compute, and verifies the kernel of the new version.
func (a administrator) buildsKernel(want string, texts ...string) {
	a.Helper()
	a.luna(buildCompute, texts...)
	var versions []api.Version
	noError(a.T, json.Unmarshal([]byte(a.luna("osimage versions compute -o json")), &versions))
	if got := versions[0].KernVer; got != want {
		a.Errorf("the build takes the kernel %s, want %s", got, want)
	}
}

// applyCommand returns the command that applies a document.
func (s buildSite) applyCommand(document string) string {
	file := filepath.Join(s.TempDir(), "site.yaml")
	noError(s.T, os.WriteFile(file, []byte(document), 0o600))
	return "apply -f " + file
}

// storeKernver leaves the osimage compute as an earlier release has stored it.
func (s buildSite) storeKernver(kernel string) {
	s.on(0).luna("osimage set compute kernver_confirmed=no")
	s.heads[0].Do(s.T, kit.ChangeOSImage{Name: "compute", KernVer: &kernel})
}

func (s buildSite) archive() string {
	file := filepath.Join(s.dir, "compute.tar")
	noError(s.T, exec.CommandContext(s.Context(), "tar", "-C", s.tree, "-cf", file, ".").Run())
	return file
}

func TestImageFollowsItsNewestKernel(t *testing.T) {
	t.Parallel()
	s := newBuildSite(t)
	h1, archive := s.on(0), s.archive()
	s.write("lib/modules/7.0/modules.dep", "") // remains of a kernel
	s.install("7.1+debug", "first build")
	for i, command := range []string{"osimage list", "osimage unpack compute", "osimage import compute " + archive + " --no-pack --force"} {
		h1.luna(command)
		kernel := fmt.Sprint("6.", i+9)
		s.install(kernel, "first build")
		h1.luna("osimage kernels compute", kernel+" <=")
		h1.buildsKernel(kernel)
		h1.lunaWithout("status", "newer kernel")
	}
	h1.luna("osimage show compute", "| kernver | 6.11 |")
	h1.luna("osimage clone compute copy -p " + s.tree + "-copy")
	h1.luna("osimage list", "-copy | 6.11 |")
	h1.luna("osimage import imported " + archive + " --no-pack --path " + s.tree + "-imported")
	for _, name := range []string{"compute", "copy", "imported"} {
		h1.hasKernver(name, "")
	}
}

func TestChosenKernelStays(t *testing.T) {
	t.Parallel()
	s := newBuildSite(t)
	h1, archive := s.on(0), s.archive()
	s.install("6.2", "first build")
	h1.luna("osimage set compute kernver=6.2")
	h1.buildsKernel("6.2")
	s.install("6.3", "first build")
	h1.buildsKernel("6.2", "warning: the image has the newer kernel 6.3, but nodes will boot 6.2")
	h1.refused("osimage import compute "+archive+" --force", "not '6.2'")
	h1.luna("osimage import compute " + archive + " --no-pack --force")
	h1.hasKernver("compute", "6.2")
}

func TestUnusedKernelIsReported(t *testing.T) {
	t.Parallel()
	s := newBuildSite(t)
	h1 := s.on(0)
	h1.luna("osimage set compute kernver=6.1")
	s.install("6.2", "first build")
	h1.buildsKernel("6.1")
	const unused = "has the newer kernel 6.2 installed, but boots 6.1"
	h1.luna("osimage diff compute", unused)
	h1.luna("osimage diff compute -o json", `"newer_kernel": "6.2"`)
	h1.luna("osimage packages compute linux*", unused)
	h1.luna("osimage packages compute -o json", `"kernver": "6.1", "newer_kernel": "6.2"`)
	h1.luna("status", unused, "'luna osimage set compute kernver='")
	h1.luna("status -o json", unused)
	h1.luna("osimage set compute kernver=ANY")
	h1.hasKernver("compute", "")
	h1.luna("status", unused+". To boot the newer one, build the osimage")
	h1.buildsKernel("6.2")
	h1.lunaWithout("status", "newer kernel")

	s.install("6.1+rt", "first build")
	s.install("6.2+rt", "first build")
	h1.luna("osimage set compute kernver=6.1+rt")
	h1.buildsKernel("6.1+rt")
	h1.luna("status", "'luna osimage set compute kernver=6.2+rt'")
}

func TestBuildNeedsTheModulesOfDKMS(t *testing.T) {
	t.Parallel()
	s := newBuildSite(t)
	h1 := s.on(0)
	s.write("var/lib/dkms/zfs/2.3/source/dkms.conf", "AUTOINSTALL=yes\n")
	s.write("lib/modules/6.1/extra/zfs.ko.xz", "module")
	h1.buildsKernel("6.1")
	s.install("6.2", "first build")
	h1.refused(buildCompute+" --force", "DKMS has installed no module of zfs/2.3 for the kernel 6.2", "dkms install zfs/2.3 -k 6.2")
	s.write("lib/modules/6.2/extra/zfs.ko.xz", "module")
	h1.buildsKernel("6.2")
}

func TestKernverOfAnEarlierRelease(t *testing.T) {
	t.Parallel()
	s := newBuildSite(t)
	h1 := s.on(0)
	s.storeKernver("6.1")
	early := s.applyCommand(h1.luna("export"))
	h1.luna(early)
	h1.buildsKernel("6.1", "follows its newest kernel from now on")
	h1.luna(early, "the kernver 6.1 of osimage 'compute' is ignored")
	h1.hasKernver("compute", "")
	h1.lunaWithout(buildCompute, "from now on")

	s.storeKernver("6.1")
	s.install("6.2", "first build")
	const question = "has the kernver 6.1 from an earlier release, but its newest kernel is 6.2"
	h1.refused(buildCompute, question, "'luna osimage set compute kernver='", "'luna osimage set compute kernver=6.1'")
	h1.luna("osimage set compute kernver=6.1")
	h1.luna("undo")
	h1.refused(buildCompute, question)
	h1.luna("osimage clone compute copy -p " + s.tree + "-copy")
	h1.refused("osimage build copy", question)
	h1.luna("osimage set compute kernver=6.1")
	h1.buildsKernel("6.1")

	s.storeKernver("6.2")
	s.write("var/lib/dkms/zfs/2.3/source/dkms.conf", "AUTOINSTALL=yes\n")
	h1.refused(buildCompute, "DKMS")
	h1.hasKernver("compute", "6.2")
}

func TestKernverInDocuments(t *testing.T) {
	t.Parallel()
	s := newBuildSite(t)
	h1 := s.on(0)
	s.install("6.1.0", "the kernel of the samples")
	exports, err := filepath.Glob("../test/upgrade/testdata/*/export.yaml")
	noError(t, err)
	for _, file := range append(exports, "../inventory/e94f7f4/testdata/export.yaml") {
		text, err := os.ReadFile(file)
		noError(t, err)
		var export struct{ OSImages map[string]map[string]any }
		noError(t, yaml.Unmarshal(text, &export))
		compute := export.OSImages["compute"]
		if _, isOfNewRelease := compute["kernver_confirmed"]; isOfNewRelease {
			continue
		}
		compute["path"] = s.tree
		text, err = yaml.Marshal(map[string]any{"luna": 1, "cluster": map[string]any{}, "osimages": map[string]any{"compute": compute}})
		noError(t, err)
		apply := s.applyCommand(string(text))
		for _, kernver := range []string{"", "6.1"} {
			h1.luna("osimage set compute kernver=" + kernver)
			h1.luna(apply, "the kernver 6.1.0 of osimage 'compute' is ignored")
			h1.hasKernver("compute", kernver)
		}
	}

	h1.luna("osimage set compute kernver=6.1.0")
	export := h1.luna("export")
	h1.luna("osimage set compute kernver=")
	following := h1.luna("export")
	const ofAnsible = `kernver: 6.1.0, kernopts: "", kernmodules: "", dracutmodules: luna, grab_exclude_list: "", grab_filesystems: /, comment: all`
	for name, document := range map[string]string{
		"new export":    export,
		"edited export": strings.Replace(following, `kernver: ""`, "kernver: 6.1.0", 1),
		"own file":      "{luna: 1, osimages: {compute: {path: " + s.tree + ", kernver: 6.1.0}}}",
		"all options":   "{luna: 1, osimages: {compute: {path: " + s.tree + ", " + ofAnsible + "}}}",
	} {
		t.Log(name)
		for _, before := range []string{"osimage delete compute", "osimage set compute kernver="} {
			h1.luna(before)
			h1.luna(s.applyCommand(document))
			h1.luna(buildCompute + " --force")
			h1.hasKernver("compute", "6.1.0")
		}
	}
}
