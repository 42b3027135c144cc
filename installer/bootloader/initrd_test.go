package bootloader

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/clustervision/luna/installer/nodetest"
)

// TestInitrd has scripts as generators. An initrd is the list of its files, after a line with its origin.
func TestInitrd(t *testing.T) {
	if !nodetest.InNamespaces(t) {
		return
	}
	const (
		file    = "/boot/initramfs-5.14.img"
		usable  = "image\n/nvme.ko\n"
		dracut  = `for file; do :; done; echo "dracut $*" >$file`
		broken  = dracut + "; exit 1"
		tools   = `printf 'tools\n/nvme.ko\n' >$2`
		rebuilt = "dracut --force --no-hostonly --no-hostonly-cmdline --kver 5.14 --install-optional /etc/modprobe.d/*.conf --add-drivers nvme"
	)
	for _, tt := range []struct {
		name, old, dracut, tools string
		keep                     bool
		want                     string // "": an error
		problems                 int
	}{
		{name: "dracut", old: usable, dracut: dracut, want: rebuilt},
		{name: "both generators", old: usable, dracut: dracut, tools: tools, want: "tools"},
		{name: "initramfs-tools omits the driver", dracut: dracut, tools: "echo tools >$2", want: rebuilt},
		{name: "no generator", old: usable, want: usable, problems: 1},
		{name: "failure", old: usable, dracut: broken, want: usable, problems: 1},
		{name: "failure without the driver", old: "image", dracut: broken},
		{name: "kept", old: usable, dracut: dracut, keep: true, want: usable},
		{name: "kept without the driver", old: "image", dracut: dracut, keep: true, want: rebuilt},
	} {
		files := map[string]string{file: tt.old}
		if tt.keep {
			files[keepInitrd] = ""
		}
		for name, text := range map[string]string{"lsinitrd": "cat $1", "dracut": tt.dracut, "mkinitramfs": tt.tools, "update-initramfs": tt.tools} {
			if text != "" {
				files["/usr/sbin/"+name] = "#!/bin/sh\n" + text
			}
		}
		s := system(t, files)
		s.Log = nodetest.Quiet()
		s.Modules = []string{"nvme"}
		s.Arrays = nil
		nodetest.Command(t, "sh", "-ec", `chmod +x "$0"/usr/sbin/*; cp -L --parents /bin/sh /bin/cat $(ldd /bin/sh | grep -o '/[^ ]*') "$0"`, s.Root)
		for range 2 { // the installer can repeat the step
			_, problems, err := s.initrd(t.Context())
			if got := s.read(file); !strings.HasPrefix(got, tt.want) || len(problems) != tt.problems || (err != nil) != (tt.want == "") {
				t.Errorf("%s: the initrd is %q, problems %q, error %v", tt.name, got, problems, err)
			}
		}
		if _, err := os.Stat(s.file("/boot/.luna-install.initrd")); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("%s: the temporary file remains", tt.name)
		}
	}
}
