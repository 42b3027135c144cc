package agent_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/test/agenttest"
	"github.com/clustervision/luna/test/imagetest"
	"github.com/clustervision/luna/test/kit"
)

// contentsSite has a tree on the first head, whose first version has no package manager.
type contentsSite struct {
	buildSite
	administrator
}

func newContentsSite(t *testing.T) contentsSite {
	imagetest.NeedRoot(t, "dpkg-query")
	s := newBuildSite(t)
	return contentsSite{s, s.on(0)}
}

// setPackages writes the database of dpkg from pairs such as "openssl=3.0.1".
func (s contentsSite) setPackages(packages ...string) {
	if !fileExists(filepath.Join(s.tree, "bin/dpkg-query")) {
		imagetest.AddProgram(s.buildSite.T, s.tree, "dpkg-query")
	}
	status := ""
	for _, p := range packages {
		name, version, _ := strings.Cut(p, "=")
		status += fmt.Sprintf("Package: %s\nVersion: %s\nArchitecture: amd64\nStatus: install ok installed\n\n", name, version)
	}
	s.write("var/lib/dpkg/status", status)
}

func fileExists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// build returns the new version.
func (s contentsSite) build(options string, texts ...string) *inventory.ImageVersion {
	s.luna(buildCompute+options, texts...)
	return s.bootVersion()
}

func listOn(h *agenttest.Head, v *inventory.ImageVersion) string {
	return filepath.Join(h.Config.DataDir, "artifacts", v.PackageList)
}

func awaitList(t *testing.T, h *agenttest.Head, v *inventory.ImageVersion) {
	t.Helper()
	agenttest.Eventually(t, timeout, h.Name+" has the package list", func() bool { return v.PackageList != "" && fileExists(listOn(h, v)) })
}

func TestContentsOnEveryHead(t *testing.T) {
	t.Parallel()
	s := newContentsSite(t)
	bare := s.bootVersion()
	s.refused("osimage diff compute", "no version before "+bare.ID[:8])
	s.luna("osimage packages compute", "no packages of osimage 'compute' are known", "the packages of version "+bare.ID[:8]+" are unknown")
	s.setPackages("openssl=3.0.1", "telnet=1", "zlib=1")
	old := s.build("")
	s.luna("osimage diff compute", "the packages of version "+bare.ID[:8]+" are unknown", "added /var/lib/dpkg/status")

	addNodes(t, s.head, "n1", "n2", "n3", "n4", "n5")
	runs := func(node, version string) {
		status := inventory.Status{Stage: plan.StageSuccess, Version: version, Time: time.Now()}
		s.head.Do(t, inventory.RecordStatus{Statuses: []inventory.NodeStatus{{Name: node, Status: status}}})
	}
	runs("n1", old.ID)
	runs("n2", old.ID)
	runs("n4", "0123456789abcdef")
	s.setPackages("openssl=3.0.2", "htop=3", "zlib=1")
	s.write("etc/\x1b[2J\nname", "")
	fixed := s.build(" --comment withdrawn~telnet")
	runs("n3", fixed.ID)

	witness, late := agenttest.Start(t, "witness", agenttest.Witness), agenttest.Start(t, "late")
	witness.JoinAt(t, s.head)
	late.JoinAt(t, s.head)
	for _, h := range []*agenttest.Head{late, witness, s.heads[0], s.heads[1]} {
		a := administrator{t, h}
		out := a.luna("osimage diff compute "+old.ID[:4], "From: "+old.ID[:8], "To: "+fixed.ID[:8], "withdrawn telnet",
			"htop amd64 - 3 openssl amd64 3.0.1 3.0.2 telnet amd64 1 -", "content /var/lib/dpkg/status")
		if strings.Contains(out, "\x1b") || strings.Contains(out, "\nname") || strings.Contains(out, "zlib") {
			t.Errorf("the diff has control characters or an unchanged package:\n%q", out)
		}
		a.luna("osimage packages compute [!h-n]*", "3.0.2 amd64 "+fixed.ID[:8]+" n3", "3.0.1 amd64 "+old.ID[:8]+" n[1-2]",
			"zlib 1 amd64 "+fixed.ID[:8]+","+old.ID[:8]+" n[1-3]", "01234567 are unknown: it is deleted. Nodes: n4", "booted no version. Nodes: n5")
	}
	awaitList(t, late, old)
	if fileExists(listOn(witness, old)) {
		t.Error("the witness stores a package list")
	}
	s.luna("osimage versions compute", "comment: withdrawn telnet")
	s.luna("osimage show compute -o plain", "withdrawn telnet")
	s.luna("osimage show compute --all -o table", "comment: withdrawn telnet")
	s.luna("osimage packages compute ssl", "no known package of osimage 'compute' matches 'ssl'", "Nodes: n5")
	s.luna("osimage packages compute openssl -o json", `"nodes": "n[1-2]"`)
	s.refused("osimage packages compute [", "not a valid pattern")
	s.refused("osimage diff compute ffff", "has no version 'ffff'")
	s.refused("osimage diff compute a b c", "unrecognized arguments: c")
	s.luna("osimage diff compute "+old.ID+" "+old.ID, "No package differs", "No path differs")

	var diff api.VersionDiff
	noError(t, json.Unmarshal([]byte(s.luna("osimage diff compute "+fixed.ID+" "+old.ID+" -o json")), &diff))
	want := []api.PathChange{{Path: "/etc", Change: "removed"}, {Path: "/etc/\x1b[2J\nname", Change: "removed"}, {Path: "/var/lib/dpkg/status", Change: "changed", Properties: []string{"content"}}}
	if difference := cmp.Diff(want, diff.Paths); difference != "" {
		t.Error(difference)
	}
	credential, err := s.head.IssueCredential(t.Context(), "olga", api.CredentialRequest{Role: "operator"})
	noError(t, err)
	diff, err = byTLS(t, s.head, credential).DiffVersions(t.Context(), "compute", old.ID, "")
	if err != nil || diff.Paths != nil || len(diff.Packages) != 3 || !strings.Contains(fmt.Sprint(diff.Unknown), "role admin") {
		t.Errorf("an operator gets %+v, %v", diff, err)
	}

	s.head.Do(t, kit.AddOSImage{Name: "other", Path: "/other", KernVer: "6.1"})
	s.luna("group set compute osimage=other")
	s.luna("osimage packages compute telnet", "n[1-2]")
	s.luna("osimage packages other", "see `luna osimage packages compute`. Nodes: n[1-2]")
	s.refused("osimage diff other "+old.ID+" "+old.ID, "has no version")
}

func TestRebuildsKeepContents(t *testing.T) {
	t.Parallel()
	s := newContentsSite(t)
	if out := s.luna(buildCompute); strings.Contains(out, "packages") {
		t.Errorf("the build of a tree without a package manager prints:\n%s", out)
	}
	s.refused(buildCompute+" --comment a\x1b[2J", "control character")
	s.refused(buildCompute+" --comment "+strings.Repeat("ü", 201), "at most 200")

	s.setPackages("openssl=3.0.1")
	s.write("var/lib/dpkg/status", "damaged")
	if v := s.build("", "this build records no packages"); v.PackageList != "" {
		t.Errorf("a failed query gives the list %s", v.PackageList)
	}
	s.setPackages("openssl=3.0.1")
	first := s.build(" --comment first")
	if v := s.build(""); v.ID != first.ID || v.Comment != "first" || v.PackageList != first.PackageList {
		t.Errorf("a rebuild gives %s with %q and the list %q", v.ID, v.Comment, v.PackageList)
	}
	if v := s.build(" --comment second"); v.ID != first.ID || v.Comment != "second" {
		t.Errorf("a new comment gives %s with %q", v.ID, v.Comment)
	}

	s.setPackages("openssl=3.0.2")
	s.write("boot/initramfs-6.1.img", "another initrd")
	if v := s.build(" --boot"); v.ID == first.ID || v.Comment != "" || v.PackageList != first.PackageList {
		t.Errorf("--boot gives %s with %q and the list %q", v.ID, v.Comment, v.PackageList)
	}
	s.build(" --image")
	s.luna("osimage diff compute", "openssl amd64 3.0.1 3.0.2")

	s.luna("osimage clone compute --to copy -p " + s.tree + "-copy")
	s.luna("osimage build copy --copy_boot")
	s.luna("osimage packages copy", "openssl 3.0.2")
}

func TestImportRecordsPackages(t *testing.T) {
	t.Parallel()
	imagetest.NeedRoot(t, "dpkg-query")
	dir := t.TempDir()
	h := agenttest.Start(t, "h1")
	agenttest.Init(t, h)
	s := contentsSite{buildSite{T: t, tree: dir + "/tree"}, administrator{t, h}}
	s.write("boot/vmlinuz-6.1", "kernel")
	s.write("lib/modules/6.1/modules.dep", "kernel/drivers/net/usb/r8152.ko:\n")
	s.write("lib/modules/6.1/kernel/drivers/net/usb/r8152.ko", imagetest.KernelModule(t))
	s.setPackages("openssl=3.0.1")
	imagetest.Run(t, "tar", "-C", s.tree, "-cf", dir+"/tree.tar", ".")
	s.luna("osimage import compute " + dir + "/tree.tar --path " + dir + "/imported")
	s.luna("osimage packages compute", "openssl 3.0.1")
}

func TestVersionGainsAndLosesItsList(t *testing.T) {
	t.Parallel()
	s := newContentsSite(t)
	h1, h2 := s.heads[0], s.heads[1]
	s.setPackages("openssl=3.0.1")
	v := s.build("")
	awaitList(t, h2, v)

	// The same version, as an older release has published it.
	bare := *v
	bare.PackageList = ""
	s.luna("osimage rollback compute")
	h1.Do(t, inventory.DeleteVersion{Version: v.ID}, inventory.PublishVersion{OSImage: "compute", Version: bare, Head: "h1"})
	agenttest.Eventually(t, time.Minute, "both heads have the version again", func() bool {
		again, exists := h1.Mesh().View().Version(v.ID)
		return exists && again.Ready
	})
	s.luna("osimage promote compute " + v.ID)
	noError(t, os.Remove(listOn(h2, v)))
	s.luna("osimage packages compute", v.ID[:8]+" are unknown: its build has recorded none")
	if again := s.build(""); again.ID != v.ID || again.PackageList != v.PackageList {
		t.Fatalf("the rebuild gives %s with the list %q", again.ID, again.PackageList)
	}
	awaitList(t, h2, v)

	noError(t, os.WriteFile(listOn(h1, v), []byte("openssl\t9\tamd64\n"), 0o600))
	s.luna("osimage packages compute", "openssl 3.0.1")
	noError(t, os.Remove(listOn(h2, v)))
	noError(t, os.Remove(listOn(h1, v)))
	s.luna("osimage packages compute", v.ID[:8]+" are unknown at present: no live head has the file")
	if now := s.bootVersion(); now.ID != v.ID || len(now.Holders) != 2 {
		t.Errorf("without the list, nodes boot %s from the heads %v", now.ID, now.Holders)
	}
	s.build("")
	awaitList(t, h2, v)
}

func TestContentsAfterRestore(t *testing.T) {
	t.Parallel()
	s := newContentsSite(t)
	s.setPackages("openssl=3.0.1")
	v := s.build(" --comment saved")
	addNodes(t, s.head, "n1")
	status := inventory.Status{Stage: plan.StageSuccess, Version: v.ID, Time: time.Now()}
	s.head.Do(t, inventory.RecordStatus{Statuses: []inventory.NodeStatus{{Name: "n1", Status: status}}})
	backup, err := s.head.Backup(t.Context())
	noError(t, err)
	for _, h := range s.heads {
		h.Stop(t)
	}

	empty := administrator{t, agenttest.Start(t, "empty")}
	_, err = empty.head.Restore(t.Context(), backup)
	noError(t, err)
	empty.luna("osimage versions compute", "comment: saved")
	empty.luna("osimage packages compute", "no live head has the file. Nodes: n1")
	empty.refused("osimage diff compute", "cannot read the root file system", "no live head has the file")
	empty.head.Stop(t)

	full := administrator{t, agenttest.Start(t, "full")}
	store := filepath.Join(full.head.Config.DataDir, "artifacts")
	noError(t, os.CopyFS(store, os.DirFS(filepath.Join(s.head.Config.DataDir, "artifacts"))))
	noError(t, os.WriteFile(filepath.Join(store, strings.Repeat("f", 64)), nil, 0o600))
	files, _ := filepath.Glob(store + "/*")
	for _, file := range files {
		noError(t, os.Chtimes(file, time.Time{}, time.Now().Add(-time.Hour)))
	}
	_, err = full.head.Restore(t.Context(), backup)
	noError(t, err)
	agenttest.Eventually(t, timeout, "the head has cleaned up", func() bool { return !fileExists(filepath.Join(store, strings.Repeat("f", 64))) })
	full.luna("osimage packages compute", "openssl 3.0.1 amd64 "+v.ID[:8]+" (at the time of the restored backup: n1)")
}
