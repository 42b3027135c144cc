package bootfiles

import (
	"strings"
	"testing"

	"pgregory.net/rapid"

	_ "github.com/clustervision/luna/internal/seeded"
)

const (
	rootLine    = "UUID=1 / ext4 defaults 0 1"
	scratchLine = "UUID=2 /scratch xfs defaults 0 0"
	nfsLine     = "nas:/home /home nfs defaults 0 0\n"
)

// TestSyncEqualsInstaller: after any earlier texts, Complete gives the file that the installer makes of the last text.
func TestSyncEqualsInstaller(t *testing.T) {
	mounted := []string{rootLine + "\n", scratchLine + "\n"}
	scratch := func(text string) string { return WithDeclared(Fstab, text, []string{scratchLine}) }
	for name, c := range map[string]struct {
		file    Installed
		install func(string) string
	}{
		"tmpfs":      {Installed{Name: Fstab, RootType: "tmpfs"}, func(text string) string { return WithMemoryRoot(scratch(text), "tmpfs") }},
		"compressed": {Installed{Name: Fstab, RootType: "overlay"}, func(text string) string { return WithMemoryRoot(scratch(text), "overlay") }},
		"partscript": {Installed{Name: Fstab, RootType: "ext4"}, func(text string) string { return WithMounted(text, mounted) }},
		"disk": {Installed{Name: Fstab, RootType: "ext4"}, func(text string) string {
			return WithMounted(WithDeclared(Fstab, text, []string{rootLine, scratchLine}), mounted)
		}},
		"arrays": {Installed{Name: "/etc/mdadm.conf"}, func(text string) string {
			return WithDeclared("/etc/mdadm.conf", text, []string{"ARRAY /dev/md/a metadata=1.2 UUID=1"})
		}},
		"GRUB":    {Installed{Name: GrubDefaults}, func(text string) string { return WithGrub(text, "GRUB_CMDLINE_LINUX=rd.md.uuid=1\n") }},
		"cmdline": {Installed{Name: KernelCmdline, Grub: WithGrub("", GrubBLS)}, func(string) string { return "root=UUID=1 ro\n" }},
	} {
		lines := rapid.SampledFrom([]string{
			nfsLine, tmpfsRoot, "LABEL=r / xfs defaults 0 0\n", "UUID=9 /data xfs defaults 0 0\n", "nas:/s /scratch/ nfs ro 0 0\r\n", "/dev/sda3 none swap sw 0 0\n",
			"# comment", "ARRAY /dev/md0 UUID=2\n", scratch(""), // the last one is a copy from another node
		})
		t.Run(name, rapid.MakeCheck(func(t *rapid.T) {
			anyText := func() string { return Unmarked(strings.Join(rapid.SliceOfN(lines, 0, 4).Draw(t, "lines"), "\n")) }
			file := c.file
			file.Text = c.install(anyText())
			for range 3 {
				text := anyText()
				file.Text = file.Complete(text)
				if want := c.install(text); file.Text != want || !file.IsNeeded() {
					t.Fatalf("got:\n%s\nwant:\n%s", file.Text, want)
				}
			}
		}))
	}
}

// TestReleasedInstaller: the installer of release 0b8a2b7 does not mark the end of its lines.
func TestReleasedInstaller(t *testing.T) {
	const own = "# The declared disks, written by luna-install.\n" + rootLine + "\n" + scratchLine + "\n"
	for _, file := range []Installed{
		{Name: Fstab, Text: own + "proc /proc proc defaults 0 0\n"},
		{Name: Fstab, Text: own + "UUID=9 /data xfs defaults 0 0\n", Earlier: own},
	} {
		if got := file.Complete(nfsLine); got != own+nfsLine {
			t.Errorf("%+v gives:\n%s", file, got)
		}
	}
}
