package installer

import (
	"encoding/json"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/image/squashfs"
	"github.com/clustervision/luna/installer/nodetest"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/swarm"
)

// compress adds a compressed root to the plan. The heads then offer only this artifact.
func (s *site) compress(t *testing.T) {
	t.Helper()
	from, err := os.Open(s.artifact)
	if err != nil {
		t.Fatal(err)
	}
	defer from.Close()
	s.artifact += ".squashfs"
	to, err := os.Create(s.artifact)
	if err != nil {
		t.Fatal(err)
	}
	defer to.Close()
	if err := squashfs.Convert(t.Context(), from, to, false); err != nil {
		t.Fatal(err)
	}
	desc, err := swarm.Describe(t.Context(), s.artifact, "test")
	if err != nil {
		t.Fatal(err)
	}
	text, _ := json.Marshal(desc)
	s.plan.CompressedRoot = &plan.Artifact{SHA256: desc.SHA256, Size: desc.Size, Descriptor: text}
}

// mountsOfNode returns the types of the file systems of an installation.
func mountsOfNode(t *testing.T) (types []string) {
	t.Helper()
	mounts, err := mountinfo.GetMounts(nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range mounts {
		if strings.HasPrefix(m.Mountpoint, "/mnt/sysroot") || strings.HasPrefix(m.Mountpoint, "/run/luna/") {
			types = append(types, m.FSType)
		}
	}
	return types
}

// TestCompressedRoot: a failed installation leaves no mount, and a successful one only the overlay, with one copy of the image.
func TestCompressedRoot(t *testing.T) {
	if !nodetest.InNamespaces(t) {
		return
	}
	s, cfg := smallNode(t)
	s.compress(t)
	cfg.Environment = CompleteInitrd
	s.plan.PostScript, s.plan.DefaultPostScript = "rm $SYSROOT/usr/lib/systemd/systemd", false
	if err := install(t, cfg); err == nil || mountsOfNode(t) != nil {
		t.Fatalf("without init: got %v, and the mounts %v", err, mountsOfNode(t))
	}
	s.reports = nil
	s.plan.PostScript = `printf 'tmpfs / tmpfs size=1g 0 0\nnfs:/home /home nfs defaults 0 0\n' >>$SYSROOT/etc/fstab`
	if err := install(t, cfg); err != nil {
		t.Fatal(err)
	}
	checkTree(t, cfg.Root)
	if diff := cmp.Diff(goodStages, s.stages()); diff != "" {
		t.Errorf("stages (-want +got):\n%s", diff)
	}
	if got, err := os.ReadFile(cfg.Root + "/etc/fstab"); string(got) != "nfs:/home /home nfs defaults 0 0\n" {
		t.Errorf("the fstab is %q (%v)", got, err)
	}
	var fs unix.Statfs_t
	err := unix.Statfs(cfg.Root, &fs)
	if used := int64(fs.Blocks-fs.Bfree) * fs.Bsize; err != nil || used > s.plan.CompressedRoot.Size+mib || !slices.Equal(mountsOfNode(t), []string{"overlay"}) {
		t.Errorf("the root takes %d bytes for an artifact of %d (%v), with the mounts %v", used, s.plan.CompressedRoot.Size, err, mountsOfNode(t))
	}
}

func TestCompressedRootNeedsMemory(t *testing.T) {
	if !nodetest.InNamespaces(t) {
		return
	}
	s, cfg := smallNode(t)
	s.plan.CompressedRoot = &plan.Artifact{Size: 1 << 50}
	if err := install(t, cfg); err == nil || !strings.Contains(s.last().Message, "MiB of memory, but only") {
		t.Errorf("got %v, and the report %+v", err, s.last())
	}
}

// TestCompressedRootWithoutModules: a node whose kernel cannot mount a squashfs unpacks the image, and reports a problem.
func TestCompressedRootWithoutModules(t *testing.T) {
	if !nodetest.InNamespaces(t) {
		return
	}
	s, cfg := smallNode(t)
	s.plan.CompressedRoot = &plan.Artifact{}
	t.Setenv("PATH", "") // no modprobe
	if err := unix.Mount("/dev/null", "/proc/devices", "", unix.MS_BIND, ""); err != nil {
		t.Fatal(err)
	}
	if err := install(t, cfg); err != nil {
		t.Fatal(err)
	}
	checkTree(t, cfg.Root)
	if got := strings.Join(s.last().Problems, "\n"); !strings.Contains(got, "the root is a tmpfs") || !strings.Contains(got, "module loop") {
		t.Errorf("the problems are %q", got)
	}
}
