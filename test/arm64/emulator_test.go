package arm64

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/clustervision/luna/test/imagetest"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// TestWithoutEmulator builds a tree whose shell cannot run on the head, with the installer from make build.
func TestWithoutEmulator(t *testing.T) {
	l := labtest.New(t, "noemu")
	bin, err := site.Bin()
	must(t, err)
	s, err := site.New(t.Context(), l, bin, 1)
	must(t, err)
	must(t, s.Mesh(t.Context()))
	c, tree := cluster{T: t, lab: l, head: s.Heads[0]}, t.TempDir()
	imagetest.Write(t, tree, map[string]string{
		"boot/vmlinuz-1": strings.Repeat("\x00", 0x38) + "ARM\x64", "lib/modules/1/modules.dep": "", "usr/bin/dracut": "", "bin/sh": "no program",
	})
	imagetest.Run(t, "chmod", "-R", "755", tree)
	c.luna("osimage", "add", "arm", "-p", tree)
	c.luna("network", "add", "cluster", "-N", site.Network.String())
	c.luna("group", "add", "arm", "-o", "arm", "-N", "cluster")
	build := func() (string, error) {
		out, err := c.head.Command(t.Context(), filepath.Join(bin, "luna"), "--server", "unix://"+c.head.Socket(), "osimage", "pack", "arm").CombinedOutput()
		return string(out), err
	}
	out, err := build()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	c.contains(out, "can boot only diskless", "install qemu-user-static")
	c.contains(c.luna("osimage", "show", "arm", "-o", "json"), `"arch": "arm64"`)

	c.luna("group", "add", "scripted", "osimage=arm", "BOOTIF=cluster", "postscript=true")
	if out, err = build(); err == nil {
		t.Error("a version without dracut was packed for a group with a postscript")
	}
	c.contains(out, "install qemu-user-static", "group 'scripted' runs its postscript")
}
