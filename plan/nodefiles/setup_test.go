package nodefiles

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/clustervision/luna/plan"
)

// image is a small system. "a -> b" is a link, "a = text" a file, and "a/" a directory.
var image = []string{
	"etc/passwd = root:x:0:0:root:/root:/bin/bash\nmunge:x:101:102::/nonexistent:/usr/sbin/nologin\n",
	"etc/group = root:x:0:\nwheel:x:10:munge\nmunge:x:102:\n",
	"etc/shadow = root:!locked:19000:0:99999:7:::\nmunge:!:19000::::::\n",
	"etc/gshadow = root:*::\nwheel:*::munge\nmunge:!::\n",
	"etc/motd = of the image\n", "etc/resolv.conf -> /run/resolv.conf", "root/.ssh/authorized_keys = ssh-ed25519 AAAAimage admin\n",
	"lib -> usr/lib", "usr/lib/", "var/lib/", "home/",
}

// node is a tree with the files of an image.
type node struct {
	*testing.T
	Tree
	dir    string
	mounts map[string]string
}

func newNode(t *testing.T, more ...string) *node {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip("the owners of files need root")
	}
	n := &node{T: t, dir: t.TempDir()}
	var err error
	n.Root, err = os.OpenRoot(n.dir)
	n.must(err)
	t.Cleanup(func() { n.Root.Close() })
	n.plant(image...)
	n.plant(more...)
	n.must(os.Chmod(n.dir+"/etc/shadow", 0o640))
	n.must(os.Chown(n.dir+"/etc/shadow", 0, 42))
	n.must(os.Chmod(n.dir+"/etc/gshadow", 0))
	return n
}

func (n *node) Mounts() (map[string]string, error) { return n.mounts, nil }

func (n *node) must(err error) {
	n.Helper()
	if err != nil {
		n.Fatal(err)
	}
}

func (n *node) plant(paths ...string) {
	n.Helper()
	for _, p := range paths {
		name, text, _ := strings.Cut(p, " = ")
		name, target, link := strings.Cut(name, " -> ")
		at := filepath.Join(n.dir, name)
		n.must(os.MkdirAll(filepath.Dir(at), 0o755))
		switch {
		case link:
			n.must(os.RemoveAll(at))
			n.must(os.Symlink(target, at))
		case strings.HasSuffix(name, "/"):
			n.must(os.MkdirAll(at, 0o755))
		default:
			n.must(os.WriteFile(at, []byte(text), 0o644))
		}
	}
}

// state returns "UID:GID MODE CONTENT" for each path, without the record.
func (n *node) state() map[string]string {
	n.Helper()
	all := map[string]string{}
	n.must(filepath.Walk(n.dir, func(p string, info fs.FileInfo, err error) error {
		name := strings.TrimPrefix(p, n.dir)
		if err != nil || name == "" || strings.HasPrefix(name, RecordDir) {
			return err
		}
		content, _ := os.Readlink(p)
		if info.Mode().IsRegular() {
			text, _ := os.ReadFile(p)
			content = string(text)
		}
		st := info.Sys().(*syscall.Stat_t)
		all[name] = fmt.Sprintf("%d:%d %04o %s", st.Uid, st.Gid, st.Mode&0o7777, content)
		return nil
	}))
	return all
}

// has checks some paths of the state. "" is a missing path.
func (n *node) has(want map[string]string) {
	n.Helper()
	state := n.state()
	for p, text := range want {
		if state[p] != text {
			n.Errorf("%s is %q, want %q", p, state[p], text)
		}
	}
}

// apply applies a setup, and checks that each problem contains its text.
func (n *node) apply(setup plan.Setup, problems ...string) Result {
	n.Helper()
	r, err := Apply(n, setup, Options{})
	n.must(err)
	if !cmp.Equal(r.Problems, problems, cmp.FilterValues(func(a, b string) bool { return a != b },
		cmp.Comparer(func(a, b string) bool { return strings.Contains(a, b) || strings.Contains(b, a) }))) {
		n.Errorf("the problems are %q, want %q", r.Problems, problems)
	}
	return r
}

func file(path, content string) plan.File {
	return plan.File{Path: path, Content: []byte(content), Owner: "root", Mode: 0o644}
}

func files(f ...plan.File) plan.Setup { return plan.Setup{Files: f} }

func accounts(a ...plan.Account) plan.Setup { return plan.Setup{Accounts: a} }

func person(name string, id int, keys ...string) plan.Account {
	return plan.Account{Name: name, UID: &id, GID: &id, SSHKeys: keys}
}
