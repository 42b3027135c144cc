package conformance

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/internal/transcript"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// privateDirs is a command that runs the agent with an empty /opt and /root, because docs/from-1.2.md uses these
// directories.
var privateDirs = []string{
	"unshare", "--mount", "--propagation", "private", "sh", "-euc",
	`for dir in /opt /root; do mount -t tmpfs tmpfs $dir; done; exec "$@"`, "sh",
}

// TestFromLuna12 runs all commands in docs/from-1.2.md and docs/reference/luna-1.2.md, with a database and an image of
// Luna 1.2.
func TestFromLuna12(t *testing.T) {
	l := labtest.New(t, "from12")
	s, err := site.New(t.Context(), l, programs, 0)
	if err != nil {
		t.Fatal(err)
	}
	h, err := s.Add(t.Context(), "h1", netip.MustParseAddr(frontend))
	if err != nil {
		t.Fatal(err)
	}
	h.Around = privateDirs
	if err := h.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	d := shellAt(t, l, h).forTest(t)
	root, err := filepath.Abs(filepath.Join("..", ".."))
	d.must(err)
	d.env = append(d.env, "TREE="+filepath.Join(l.Dir(), "tree"), "DUMP="+filepath.Join(root, "cli", "migrate", "luna12", "testdata", "clean", "dump"))
	// The tree is a Debian image. Its kernel gets the version from the database.
	d.ok("cp -a "+labtest.SmallTree(t)+" $TREE", `cd $TREE && k=$(ls lib/modules) && new=3.10.0-862.el7.x86_64 && mv lib/modules/$k lib/modules/$new &&
		mv boot/vmlinuz-$k boot/vmlinuz-$new && chroot . depmod $new`)
	inside := fmt.Sprintf("nsenter --mount=/proc/%d/ns/mnt sh -c ", h.Agent.Pid())
	d.ok(inside + `'mkdir -p /opt/luna/os/compute && mount --bind $TREE /opt/luna/os/compute && cp -r $DUMP /root/dump'`)
	var commands strings.Builder
	for _, page := range []string{"from-1.2.md", "reference/luna-1.2.md"} {
		for _, block := range transcript.Read(t, filepath.Join(root, "docs", page)).Blocks {
			commands.WriteString(block.Code)
		}
	}
	lines := 0
	for code := range strings.Lines(commands.String()) {
		lines++
		start := time.Now()
		file := filepath.Join(d.path("D"), "line")
		d.must(os.WriteFile(file, []byte(code), 0o600))
		if r := d.run("", inside+`". `+file+`"`); r.code != 0 {
			t.Errorf("%s: exit code %d: %s", strings.TrimSpace(code), r.code, r.errs)
		}
		t.Logf("%5.1f s  %s", time.Since(start).Seconds(), strings.TrimSpace(code))
	}
	if lines < 30 {
		t.Errorf("the pages have %d commands", lines)
	}
}
