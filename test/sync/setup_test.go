package sync

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/test/internal/sitetest"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// makeImage creates the tree $1, and the keys of root and of a user in $2. /usr/bin has only coreutils and two shells.
const makeImage = `set -e
mkdir -p "$1" "$2/.ssh" && cd "$1"
mkdir -p boot dev etc/pam.d etc/ssh home host opt proc root/.ssh run tmp usr/bin usr/lib/modules/6.1.0 usr/lib64 usr/sbin usr/share var/lib
chmod 1777 tmp
for dir in bin sbin lib lib64; do ln -s usr/$dir $dir; done
for p in $(dpkg -L coreutils | sed -n 's,^\(/usr\)\?/bin/,,p') bash dash; do ln -sf /host/$p usr/bin/$p; done
ln -s dash usr/bin/sh
echo kernel | tee boot/vmlinuz-6.1.0 >usr/lib/modules/6.1.0/modules.dep
printf '%s\n' root:x:0:0::/root:/bin/bash sshd:x:100:100::/run/sshd:/usr/sbin/nologin munge:x:101:101::/:/usr/sbin/nologin >etc/passwd
printf '%s\n' root:x:0: sshd:x:100: munge:x:101: >etc/group
printf '%s\n' 'root:*:::::::' 'sshd:!:::::::' 'munge:!:::::::' >etc/shadow
printf '%s\n' 'root:*::' 'sshd:!::' 'munge:!::' >etc/gshadow
chmod 600 etc/shadow etc/gshadow
printf '%s\n' 'auth required pam_unix.so' 'account required pam_unix.so' 'session required pam_permit.so' >etc/pam.d/sshd
printf '%s\n' 'echo Welcome; echo noise >&2' 'printf "no line break"' >root/.bashrc
echo 'of the image' >etc/issue
echo UID_MIN 4000000000 >etc/login.defs # the nodes see the processes of this machine, which are no jobs
for key in "$2/.ssh/id_ed25519" "$2/user" etc/ssh/ssh_host_ed25519_key; do ssh-keygen -q -N '' -t ed25519 -f "$key"; done
cp "$2/.ssh/id_ed25519.pub" root/.ssh/authorized_keys
`

// runNode starts sshd in the installed system $1. $2 is the place for the programs of this machine, $3 the value of UsePAM.
// The server reads the sshd_config of the system, if there is one.
const runNode = `set -e
mount --bind "$1" "$1" && cd "$1"
for dir in usr/lib usr/lib64 usr/sbin usr/share; do [ ! -d /$dir ] || mount -o bind,ro /$dir $dir; done
mount -o bind,ro /usr/bin "$2"
mount -t proc proc proc
mount -t tmpfs -o mode=755 tmpfs run && mkdir run/sshd run/sysfs
mount -t sysfs -o ro sysfs run/sysfs && mkdir -p sys && ln -sfn ../run/sysfs/class sys/class
mount -t tmpfs -o mode=755 tmpfs dev
mknod -m 666 dev/null c 1 3 && mknod -m 666 dev/urandom c 1 9 && mkdir -m 1777 dev/shm
config=/etc/ssh/sshd_config
[ -e .$config ] || config=/dev/null
exec chroot . /usr/sbin/sshd -D -e -f $config -o UsePAM=$3 -o PasswordAuthentication=no
`

// cluster has heads and running nodes. The directory of the lab is the home of root on the heads.
type cluster struct {
	testing.TB
	*site.Site
	head  *site.Head
	nodes []*node
}

type node struct {
	*lab.Node
	root, address string
	sshd          *lab.Process
}

// newCluster installs nodes and starts their sshd. The nodes with odd numbers use PAM and have bash as /bin/sh. With python, the
// nodes have all programs of this machine.
func newCluster(tb testing.TB, heads, nodes int, python bool) *cluster {
	tb.Helper()
	l := labtest.New(tb, "sync")
	tb.Setenv("HOME", l.Dir())
	return installNodes(tb, sitetest.Mesh(tb.Context(), tb, l, sitetest.Bin(tb), heads), nodes, python)
}

// installNodes is the part of newCluster after the start of the heads.
func installNodes(tb testing.TB, s *site.Site, nodes int, python bool) *cluster {
	tb.Helper()
	l, ctx := s.Lab, tb.Context()
	tb.Setenv("SSH_AUTH_SOCK", "")
	c := &cluster{TB: tb, Site: s, head: s.Heads[0]}
	firmware := lab.BIOS
	if s.IPv6 {
		firmware = lab.UEFI
	}
	_, err := c.ServeDHCP(ctx)
	c.must(err)
	c.run(exec.CommandContext(ctx, "sh", "-c", makeImage, "sh", c.path("tree"), l.Dir()))
	c.luna("osimage", "add", "compute", "-p", c.path("tree"))
	c.luna("osimage", "pack", "compute")
	c.luna("group", "add", "compute", "-o", "compute", "-N", "cluster")
	for i := 1; i <= nodes; i++ {
		name, mac := fmt.Sprintf("node%03d", i), net.HardwareAddr{0x52, 0x54, 0, 0, 0, byte(i)}
		c.luna("node", "add", name, "-g", "compute", "--mac", mac.String())
		n := &node{root: c.path(name + "-root"), address: s.Address(0, byte(i)).Addr().String()}
		n.Node, err = l.Node(ctx, lab.NodeConfig{Name: name, MAC: mac, Firmware: firmware, IPv6: s.IPv6})
		c.must(err)
		c.nodes = append(c.nodes, n)
	}
	var all errgroup.Group
	all.SetLimit(8)
	for i, n := range c.nodes {
		all.Go(func() error {
			if err := c.install(n, n.root); err != nil {
				return err
			}
			programs, pam := "host", "no"
			if python {
				programs = "usr/bin"
			}
			if i%2 == 0 {
				pam = "yes"
				if err := errors.Join(os.Remove(n.root+"/usr/bin/sh"), os.Symlink("bash", n.root+"/usr/bin/sh")); err != nil {
					return err
				}
			}
			return n.start(ctx, c.head, programs, pam)
		})
	}
	c.must(all.Wait())
	c.write("known_hosts", c.luna("node", "list", "--known-hosts")+"\n")
	return c
}

// install boots a node, and installs it to a new directory.
func (c *cluster) install(n *node, root string) error {
	ctx := labtest.Context(c, 2*time.Minute)
	booted, err := n.Boot(ctx)
	if err = errors.Join(err, os.Mkdir(root, 0o755)); err != nil {
		return err
	}
	p, err := n.Install(booted, filepath.Join(c.Bin, "luna-install"), root, "--once", "--scripts")
	if err != nil {
		return err
	}
	return p.Wait(ctx)
}

func (n *node) start(ctx context.Context, from *site.Head, programs, pam string) (err error) {
	reachable := func(*lab.Process) error {
		conn, err := from.Dial(ctx, "tcp", net.JoinHostPort(n.address, "22"))
		if err == nil {
			err = conn.Close()
		}
		return err
	}
	n.sshd, err = n.Serve(ctx, "sshd", reachable, "unshare", "--mount", "sh", "-c", runNode, "sh", n.root, programs, pam)
	return err
}

// with returns the cluster for a subtest.
func (c *cluster) with(tb testing.TB) *cluster { return &cluster{tb, c.Site, c.head, c.nodes} }

func (c *cluster) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func (c *cluster) path(name string) string { return filepath.Join(c.Lab.Dir(), name) }

func (c *cluster) write(name, text string) {
	c.Helper()
	c.must(os.WriteFile(c.path(name), []byte(text), 0o600))
}

// read returns the content of a file, or "".
func read(path string) string {
	text, _ := os.ReadFile(path)
	return string(text)
}

func (c *cluster) run(cmd *exec.Cmd) string {
	c.Helper()
	out, err := cmd.CombinedOutput()
	if err != nil {
		c.Fatalf("%v: %v\n%s", cmd.Args, err, out)
	}
	return string(out)
}

func (c *cluster) luna(args ...string) string {
	c.Helper()
	out, err := c.head.Luna(c.Context(), args...)
	c.must(err)
	return out
}

type fields = map[string]any

// apply is draft with a promotion.
func (c *cluster) apply(objects map[string]fields) {
	c.Helper()
	c.draft(objects)
	c.luna("file", "promote")
}

// undo reverts the last apply.
func (c *cluster) undo() {
	c.Helper()
	var entries []api.Entry
	c.must(c.head.JSON(c.Context(), &entries, "log"))
	var last uint64
	for _, e := range entries {
		if e.Verb != "promote-files" {
			last = max(last, e.ID)
		}
	}
	c.luna("undo", fmt.Sprint(last))
	c.luna("file", "promote")
}

// draft stores files (names with a slash) and accounts.
func (c *cluster) draft(objects map[string]fields) {
	c.Helper()
	files, accounts := fields{}, fields{}
	for name, o := range objects {
		if strings.Contains(name, "/") {
			files[name] = o
		} else {
			accounts[name] = o
		}
	}
	document, err := json.Marshal(fields{"luna": 1, "files": files, "accounts": accounts})
	c.must(err)
	_, err = c.head.LunaIn(c.Context(), string(document), "apply", "-f", "-")
	c.must(err)
}

// sync runs luna node sync, checks the exit status, and returns stdout and stderr.
func (c *cluster) sync(status int, args ...string) string {
	c.Helper()
	out, err := c.head.Luna(c.Context(), append([]string{"node", "sync"}, args...)...)
	got := 0
	if failed, ok := errors.AsType[*site.Failure](err); ok {
		got, out, err = failed.Code, out+"\n"+strings.TrimSpace(failed.Stderr), nil
	}
	if c.must(err); got != status {
		c.Fatalf("luna node sync %v: exit status %d, want %d\n%s", args, got, status, out)
	}
	return out
}

func (c *cluster) equal(got, want string) {
	c.Helper()
	if got != want {
		c.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}

func (c *cluster) contains(got string, want ...string) {
	c.Helper()
	for _, w := range want {
		if !strings.Contains(got, w) {
			c.Errorf("%q is missing in:\n%s", w, got)
		}
	}
}

// ssh returns a command for the client of OpenSSH, with the key of the user.
func (c *cluster) ssh(user string, n *node, command string) *exec.Cmd {
	return c.head.Command(c.Context(), "ssh", "-F", "/dev/null", "-o", "BatchMode=yes", "-o", "UserKnownHostsFile="+c.path("known_hosts"),
		"-o", "IdentitiesOnly=yes", "-o", "KexAlgorithms=curve25519-sha256", "-i", c.path("user"), user+"@"+n.address, command)
}

// mount runs mount(8) in the mount namespace of a node.
func (c *cluster) mount(n *node, args ...string) {
	c.Helper()
	c.run(exec.CommandContext(c.Context(), "nsenter", append([]string{"--mount", "--target", fmt.Sprint(n.sshd.Pid()), "mount"}, args...)...))
}

// ansible returns a command for the program ansible on the head.
func (c *cluster) ansible(args ...string) *exec.Cmd {
	c.Helper()
	source, err := filepath.Abs("../../ansible")
	c.must(errors.Join(err, os.MkdirAll(c.path("ansible_collections/clustervision"), 0o755)))
	_ = os.Symlink(source, c.path("ansible_collections/clustervision/luna")) // exists after the first call
	cmd := c.head.Command(c.Context(), append([]string{"ansible"}, args...)...)
	cmd.Env = append(os.Environ(), "LC_ALL=C.UTF-8", "PYTHONDONTWRITEBYTECODE=1", "ANSIBLE_COLLECTIONS_PATH="+c.Lab.Dir(), "LUNA_SERVER=unix://"+c.head.Socket(),
		"ANSIBLE_PIPELINING=1", "ANSIBLE_PYTHON_INTERPRETER=/usr/bin/python3", "ANSIBLE_LOCALHOST_WARNING=0")
	return cmd
}
