package artifact_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/image/artifact"
	"github.com/clustervision/luna/test/imagetest"
)

func TestFindOmissions(t *testing.T) {
	tree := imagetest.EveryKind(t)
	at := func(name string) string { return filepath.Join(tree, name) }
	find := func(path string) artifact.Omissions {
		found, err := artifact.FindOmissions(t.Context(), path)
		must(t, err)
		return found
	}
	mount := func(source, point, kind string, flags uintptr) {
		must(t, unix.Mount(source, point, kind, flags, ""))
		t.Cleanup(func() { must(t, unix.Unmount(point, unix.MNT_DETACH)) })
	}
	for _, dir := range []string{"proc", "run/user", "my opt", "bound", "scratch"} {
		must(t, os.MkdirAll(at(dir), 0o755))
	}
	for _, file := range []string{"hosts", "labelled", "frozen"} {
		must(t, os.WriteFile(at(file), nil, 0o644))
	}
	imagetest.AddSocket(t, at("run/socket"))
	must(t, unix.Lsetxattr(at("labelled"), "trusted.overlay.origin", []byte("x"), 0))
	mount("tmpfs", at("proc"), "tmpfs", 0)
	mount("tmpfs", at("run/user"), "tmpfs", 0)
	usual := find(tree)
	if len(usual.Mounts)+len(usual.Sockets)+len(usual.Flags) > 0 {
		t.Errorf("the usual mounts give %+v", usual)
	}

	mount("tmpfs", at("my opt"), "tmpfs", 0)
	mount(at("a"), at("bound"), "", unix.MS_BIND)
	mount(at("a/file"), at("hosts"), "", unix.MS_BIND)
	imagetest.AddSocket(t, at("scratch/socket"))
	must(t, unix.Lsetxattr(at("labelled"), "trusted.site", []byte("x"), 0))
	run(t, "chattr", "+i", at("frozen"))
	t.Cleanup(func() { run(t, "chattr", "-i", at("frozen")) })
	link := filepath.Join(t.TempDir(), "link")
	must(t, os.Symlink(tree, link))
	want := artifact.Omissions{
		Mounts: []string{"/bound", "/hosts", "/my opt"}, Sockets: []string{"/scratch/socket"},
		Attributes: []string{"trusted.site of /labelled"}, Flags: []string{"/frozen"},
	}
	if diff := cmp.Diff(want, find(link)); diff != "" {
		t.Errorf("omissions (-want +got):\n%s", diff)
	}
}
