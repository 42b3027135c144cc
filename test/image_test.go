package test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// TestImage verifies the way of an image from one head to the nodes. Every head receives the image,
// and the installed tree is identical to the original. The tests include a killed head and corrupt
// data on the disks.
func TestImage(t *testing.T) {
	s := newMesh(t, "image", 3)
	ctx := labtest.Context(t, 30*time.Minute)
	_, err := s.ServeDHCP(ctx)
	must(t, err)
	tree := specialTree(t, s.Lab)
	h1 := s.Heads[0]
	addGroup(t, h1, tree)
	luna(t, h1, "node", "add", "-g", "compute", "-n", "node[001-007]")
	for i := range 7 {
		luna(t, h1, "node", "change", nodeName(i+1), "--mac", nodeMAC(i+1).String())
	}
	start := time.Now()
	version := luna(t, h1, "osimage", "pack", "compute")
	t.Logf("packed in %.1f s", time.Since(start).Seconds())

	t.Run("VersionReplicates", func(t *testing.T) { versionReplicates(t, s, version, start) })
	t.Run("UnpackedTreeIsEqual", func(t *testing.T) { sameListing(t, tree, install(t, s, 3)) })
	t.Run("CorruptPieces", func(t *testing.T) { corruptPieces(t, s, tree) })
	t.Run("BootableWithoutH1", func(t *testing.T) {
		h1.Agent.Kill9()
		must(t, site.SameTree(tree, install(t, s, 5), writtenByInstaller...))
		must(t, h1.Start(ctx))
		must(t, s.Settle(ctx))
	})
}

func nodeName(i int) string { return fmt.Sprintf("node%03d", i) }

func nodeMAC(i int) net.HardwareAddr { return net.HardwareAddr{0x52, 0x54, 0, 0, 0, byte(i)} }

// specialTree creates a bootable Debian tree with additional files of every type and with every
// kind of metadata.
func specialTree(t *testing.T, l *lab.Lab) string {
	t.Helper()
	tree := filepath.Join(l.Dir(), "debian")
	shell(t, "", `cp -a "$1" "$2" && mkdir "$2/odd"`, labtest.SmallTree(t), tree)
	shell(t, filepath.Join(tree, "odd"), specialFiles)
	return tree
}

// specialFiles creates the files with standard tools, as an administrator would.
const specialFiles = `
umask 022
echo content >plain; echo setuid >setuid; chmod 4755 setuid; echo setgid >setgid; chmod 2711 setgid
mkdir sticky private setgid.d; chmod 1777 sticky; chmod 0700 private; chmod 2775 setgid.d
echo secret >private/nobody; chmod 0 private/nobody
echo owned >owned; chown 1234:5678 owned; mkdir far; chown 4000000000:3000000000 far
echo acl >acl; setfacl -m u:1001:rw,g:2002:r,m::rw acl
mkdir acl.d; setfacl -m u:1001:rwx -d -m u:3003:rx,g::r acl.d
cp /bin/true capable; setcap cap_net_raw,cap_net_bind_service+ep capable
echo attributes >xattr; setfattr -n user.luna -v moon xattr; setfattr -n user.binary -v 0x00ff0a3d xattr
setfattr -n user.dir -v yes far
ln plain sticky/second; ln plain private/third
ln -s /etc/passwd absolute; ln -s nowhere dangling; ln -s ../etc/hosts relative; chown -h 77:88 dangling
mknod null c 1 3; mknod disk b 259 1000000; chmod 640 disk; mkfifo fifo
truncate -s 64M sparse; printf middle | dd of=sparse bs=1 seek=33000000 conv=notrunc 2>/dev/null; printf end >>sparse
truncate -s 1M hole; ln sparse private/sparse
: >empty; : >'größe-日本語'; : >"$(printf 'latin1-\351t\351')"; : >"$(printf 'two\nlines')"
: >-rf; : >' blank '; : >'back\slash'; : >"$(printf '%0255d' 0)"
deep=$(printf '%0200d/%0200d/%0200d' 1 2 3); mkdir -p "$deep"; echo deep >"$deep/file"
touch -h -d '1970-01-01 00:00:00 UTC' empty; touch -h -d '2099-12-31 23:59:59.987654321 UTC' plain
touch -h -d '1955-11-05 06:00:00.5 UTC' hole; touch -h -d '2001-09-09 01:46:40.000000001 UTC' dangling
touch -h -d '2010-10-10 10:10:10.101010101 UTC' fifo null far
`

// writtenByInstaller lists the files written by the installer for each node.
var writtenByInstaller = []string{"etc/hostname", "etc/machine-id", "etc/resolv.conf", "etc/systemd/network/10-luna-BOOTIF.network"}

// shell runs a script in a directory and returns the output. The script must succeed.
func shell(t *testing.T, dir, script string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "sh", append([]string{"-euc", script, "sh"}, args...)...)
	cmd.Dir = dir
	out, err := cmd.Output()
	if failed, ok := errors.AsType[*exec.ExitError](err); ok {
		t.Fatalf("%v: %s", err, failed.Stderr)
	}
	must(t, err)
	return string(out)
}

// versionReplicates verifies that every head has the version, with identical files.
func versionReplicates(t *testing.T, s *site.Site, version string, start time.Time) {
	for _, h := range s.Heads {
		var o struct {
			Versions []struct {
				ID    string   `json:"id"`
				State string   `json:"state"`
				Ready bool     `json:"ready"`
				Size  int64    `json:"size"`
				Heads []string `json:"heads"`
			} `json:"versions"`
		}
		must(t, site.Until(t.Context(), time.Minute, "every head has version "+version, func() error {
			if err := h.JSON(t.Context(), &o, "osimage", "show", "compute"); err != nil {
				return err
			}
			if len(o.Versions) != 1 || o.Versions[0].ID != version || o.Versions[0].State != "promoted" || !o.Versions[0].Ready ||
				!slices.Equal(o.Versions[0].Heads, []string{"h1", "h2", "h3"}) {
				return fmt.Errorf("%s has %+v", h.Name, o.Versions)
			}
			return nil
		}))
		t.Logf("%s: %d MiB on every head %.1f s after the start of packing", h.Name, o.Versions[0].Size>>20, time.Since(start).Seconds())
	}
	want := checksums(t, s.Heads[0])
	if strings.Count(want, "\n") != 4 {
		t.Errorf("want the artifacts kernel, initrd, small initrd and root on h1, got\n%s", want)
	}
	for _, h := range s.Heads[1:] {
		if got := checksums(t, h); got != want {
			t.Errorf("%s has the artifacts\n%sbut h1 has\n%s", h.Name, got, want)
		}
	}
}

// checksums returns the names and hashes of the artifacts on a head.
func checksums(t *testing.T, h *site.Head) string {
	t.Helper()
	return shell(t, filepath.Join(h.Dir(), "artifacts"), "sha256sum *")
}

// install installs a simulated node and returns the directory of the installed tree.
func install(t *testing.T, s *site.Site, i int) string {
	t.Helper()
	ctx := labtest.Context(t, 5*time.Minute)
	start := time.Now()
	n, err := s.Lab.Node(ctx, lab.NodeConfig{Name: nodeName(i), MAC: nodeMAC(i)})
	must(t, err)
	root, err := installOn(ctx, s, n)
	must(t, err)
	t.Logf("%s is installed after %.1f s", nodeName(i), time.Since(start).Seconds())
	asked := s.Other(nil)
	must(t, site.Until(ctx, 10*time.Second, "the node is reported as installed", func() error {
		stage, _, err := asked.Stage(ctx, nodeName(i))
		if err == nil && stage != "install.success" {
			err = fmt.Errorf("the last stage is %s", stage)
		}
		return err
	}))
	return root
}

func installOn(ctx context.Context, s *site.Site, n *lab.Node) (root string, err error) {
	booted, err := n.Boot(ctx)
	if err != nil {
		return "", err
	}
	root = filepath.Join(s.Lab.Dir(), n.Name()+"-root")
	if err := os.Mkdir(root, 0o755); err != nil {
		return "", err
	}
	p, err := n.Install(booted, filepath.Join(s.Bin, "luna-install"), root, "--once")
	if err != nil {
		return "", err
	}
	return root, p.Wait(ctx)
}

// listing prints the complete content and metadata of a tree with standard tools, except for the
// files written by the installer.
const listing = `
export LC_ALL=C
all() {
	find . \( -path ./etc/hostname -o -path ./etc/machine-id -o -path ./etc/resolv.conf -o -path ./etc/systemd/network/10-luna-BOOTIF.network \
		-o -path ./usr/lib/NetworkManager/conf.d/00-luna.conf -o -path ./etc/hosts -o -path './etc/systemd/*luna-wait-online.*' \) -prune \
		-o -not -path . -not -path ./etc -not -path ./etc/systemd -not -path ./etc/systemd/network -not -path ./etc/systemd/system \
		-not -path ./etc/systemd/system/network-online.target.wants "$@" -print0 | sort -z
}
all | xargs -0 stat --printf '%N\t%F, mode %a, owner %u:%g, modified %.9Y, device %t:%T, %h links\n'
all -not -type l | xargs -0 getfacl -n -p
all | xargs -0 getfattr -h -d -m - -e hex
all -type f | xargs -0 getcap
all -type f | xargs -0 sha256sum
all -not -type d -links +1 | xargs -0 stat --printf '%i\t%n\n' |
	awk -F'\t' '{ if (!($1 in first)) first[$1] = $2; print $2 " is the same file as " first[$1] }'
`

// sameListing compares the listings of two trees. sameListing also compares the disk usage of a
// sparse file because the listing does not show holes.
func sameListing(t *testing.T, want, got string) {
	t.Helper()
	files := make([]string, 2)
	for i, tree := range []string{want, got} {
		files[i] = filepath.Join(t.TempDir(), "listing")
		text := shell(t, tree, listing)
		for _, must := range []string{"cap_net_bind_service", "user:1001:rw", "user.luna=0x", "mode 4755", "is the same file as ./odd/", "device 103:f4240"} {
			if !strings.Contains(text, must) {
				t.Errorf("the listing of %s does not contain %q, so the test is not valid", tree, must)
			}
		}
		must(t, os.WriteFile(files[i], []byte(text), 0o600))
		if blocks := strings.Fields(shell(t, tree, "du -k odd/sparse"))[0]; len(blocks) > 3 {
			t.Errorf("%s: odd/sparse is no longer sparse and takes %s KiB", tree, blocks)
		}
	}
	if difference := shell(t, "", `diff -U1 "$1" "$2" | head -50 || true`, files...); difference != "" {
		t.Errorf("the installed tree differs:\n%s", difference)
	}
}

// corruptPieces corrupts every piece of the image on two of three heads. A node must still install
// the correct tree.
func corruptPieces(t *testing.T, s *site.Site, tree string) {
	// The largest artifact is the root file system. iPXE cannot verify the kernel and the initrd,
	// so these artifacts stay intact.
	sum := strings.TrimSpace(shell(t, filepath.Join(s.Heads[0].Dir(), "artifacts"), "ls -S | head -1"))
	n, err := s.Lab.Node(t.Context(), lab.NodeConfig{Name: nodeName(7), MAC: nodeMAC(7)})
	must(t, err)
	booted, err := n.Boot(t.Context())
	must(t, err)
	for _, h := range s.Heads[1:] {
		path := filepath.Join(h.Dir(), "artifacts", sum)
		good, err := os.ReadFile(path)
		must(t, err)
		bad := slices.Clone(good)
		for i := 0; i < len(bad); i += 64 << 10 {
			bad[i] ^= 0xff
		}
		overwrite(t, path, bad)
		defer overwrite(t, path, good)
		served, err := n.Command(t.Context(), "curl", "-sf", "--local-port", "600-700", "-H", "Authorization: Bearer "+booted.Token,
			fmt.Sprintf("http://%s:7050/artifacts/%s", h.Addr, sum)).Output()
		if err != nil || !bytes.Equal(served, bad) {
			t.Errorf("%s does not serve the corrupt data, so the test is not valid: %v", h.Name, err)
		}
	}
	must(t, site.SameTree(tree, install(t, s, 4), writtenByInstaller...))
}

// overwrite changes a file in place, like a bad disk. Processes with the open file see the change.
func overwrite(t *testing.T, path string, content []byte) {
	t.Helper()
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	must(t, err)
	_, err = f.WriteAt(content, 0)
	must(t, errors.Join(err, f.Close()))
}
