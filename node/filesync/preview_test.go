package filesync

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/plan/nodefiles"
)

// enterNode starts the shell $2 in the directory $1, with the programs of this machine.
const enterNode = `set -e
cd "$1" && mkdir -p dev etc home proc run usr var/lib
for dir in bin lib lib64; do ln -s usr/$dir $dir; done
echo root:x:0:0::/root:/bin/sh >etc/passwd && echo root:x:0: >etc/group && touch dev/null
mount -o bind,ro /usr usr && mount --bind /dev/null dev/null && mount -t proc proc proc && mount -t tmpfs tmpfs run
exec chroot . $2`

// localNode is a shell with a separate root directory.
type localNode struct {
	*testing.T
	*shell
	root string
}

func withEachShell(t *testing.T, test func(localNode)) {
	if os.Geteuid() != 0 {
		t.Skip("the owners of files need root")
	}
	for _, program := range []string{"dash", "bash --posix"} {
		t.Run(program, func(t *testing.T) {
			n := localNode{T: t, root: t.TempDir()}
			cmd := exec.CommandContext(t.Context(), "unshare", "--mount", "sh", "-c", enterNode, "sh", n.root, program)
			cmd.Stderr = os.Stderr
			in, err := cmd.StdinPipe()
			n.must(err)
			out, err := cmd.StdoutPipe()
			n.must(err)
			n.must(cmd.Start())
			t.Cleanup(func() { cmd.Wait() })
			n.shell, _, err = startShell(in, out)
			n.must(err)
			n.copyTimeout = time.Minute
			test(n)
			left, err := n.List("/run")
			n.must(err)
			n.equal(left, []string{})
		})
	}
}

func (n localNode) must(err error) {
	n.Helper()
	if err != nil {
		n.Fatal(err)
	}
}

func (n localNode) equal(got, want any) {
	n.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		n.Errorf("(-want +got):\n%s", diff)
	}
}

// edit changes a file, and keeps its time.
func (n localNode) edit(p, from, to string) {
	info, err := os.Stat(n.root + p)
	n.must(err)
	text, err := os.ReadFile(n.root + p)
	n.must(err)
	n.must(os.WriteFile(n.root+p, []byte(strings.Replace(string(text), from, to, 1)), 0))
	n.must(os.Chtimes(n.root+p, info.ModTime(), info.ModTime()))
}

func (n localNode) apply(setup plan.Setup, dryRun bool) (changed []string, requests int) {
	n.Helper()
	counted := *n.shell
	counted.loginKey = "ssh-ed25519 AAAAroot"
	counted.in = writerFunc(func(p []byte) (int, error) {
		requests += strings.Count(string(p), "; reply $?\n")
		return n.in.Write(p)
	})
	result, err := nodefiles.Apply(&counted, setup, optionsOf(&counted, NodeSetup{}, SyncRequest{DryRun: dryRun}))
	n.must(err)
	n.equal(result.Problems, []string(nil))
	for _, c := range result.Changes {
		changed = append(changed, c.Name)
	}
	return changed, requests
}

type writerFunc func([]byte) (int, error)

func (w writerFunc) Write(p []byte) (int, error) { return w(p) }

// siteOf returns a number of users, of files and of links. Each file has a separate directory.
func siteOf(count int, version string) (setup plan.Setup) {
	for i := range count {
		id := 1000 + i
		setup.Accounts = append(setup.Accounts, plan.Account{Name: fmt.Sprint("user", i), UID: &id, GID: &id, SSHKeys: []string{fmt.Sprint("ssh-ed25519 AAAA", version, i)}})
		setup.Files = append(setup.Files,
			plan.File{Path: fmt.Sprintf("/etc/site/%d/file", i), Content: fmt.Append(nil, version, i), Mode: 0o644},
			plan.File{Path: fmt.Sprintf("/etc/site/%d/link", i), Link: fmt.Sprint("target", i)})
	}
	return setup
}

func TestRequestsDoNotGrow(t *testing.T) {
	withEachShell(t, func(n localNode) {
		requests := func(count int) map[string]int {
			setup := siteOf(count, "old")
			n.apply(setup, false)
			for _, a := range setup.Accounts {
				n.edit("/home/"+a.Name+"/.ssh/authorized_keys", "", "ssh-ed25519 AAAAown\n")
			}
			var changed []string
			all := map[string]int{}
			changed, all["unchanged"] = n.apply(setup, false)
			n.equal(len(changed), 0)
			changed, all["dry run"] = n.apply(siteOf(count, "new"), true)
			n.equal(len(changed), 2*count)
			changed, all["dry run of a removal"] = n.apply(plan.Setup{Files: setup.Files}, true)
			n.equal(len(changed), 3*count)
			n.edit("/etc/site/1/file", "old", "odd")
			n.edit("/home/user2/.ssh/authorized_keys", "old", "odd")
			changed, all["drift"] = n.apply(setup, false)
			n.equal(changed, []string{"/etc/site/1/file", "user2"})
			return all
		}
		few := requests(5)
		n.Log(few)
		n.equal(requests(30), few)
	})
}

func TestPreviewOfOddFiles(t *testing.T) {
	withEachShell(t, func(n localNode) {
		contents := map[string]string{"/-a": "", "/b\nc": "\x00\x00\n", `/d\ 'e' "$(f)" *`: "no line break", "/é\xff\r": strings.Repeat("x", 1024)}
		for i := range 2 * minFilesPerJob {
			contents[fmt.Sprint("/file", i)] = fmt.Sprint(i)
		}
		sizes := map[string]int64{}
		sums := map[string]string{}
		for p, text := range contents {
			n.must(os.WriteFile(n.root+p, []byte(text), 0))
			sizes[p] = int64(len(text))
			sums[p] = fmt.Sprintf("%x", sha256.Sum256([]byte(text)))
		}
		// These paths were regular files a moment ago.
		n.must(os.Symlink("/etc/group", n.root+"/link"))
		n.must(os.Mkdir(n.root+"/directory", 0o700))
		n.must(os.WriteFile(n.root+"/huge", make([]byte, 4096), 0))
		n.must(os.Truncate(n.root+"/huge", 1<<30))
		for _, p := range []string{"/link", "/directory", "/huge", "/missing"} {
			sizes[p] = int64(len("root:x:0:\n"))
		}
		got, err := n.Contents(sizes)
		n.must(err)
		n.equal(got, contents)
		got, err = n.Sums(sizes)
		n.must(err)
		n.equal(got, sums)
		got, err = n.Targets([]string{"/missing", "/link"})
		n.must(err)
		n.equal(got, map[string]string{})

		n.must(syscall.Mkfifo(n.root+"/fifo", 0o600))
		n.copyTimeout = 50 * time.Millisecond
		got, err = n.Contents(map[string]int64{"/fifo": 0})
		n.must(err)
		n.equal(len(got), 0)
	})
}

func TestSyncWithoutRoomForPreviews(t *testing.T) {
	withEachShell(t, func(n localNode) {
		setup := siteOf(5, "old")
		n.apply(setup, false)
		_, err := n.call("mount -n -t tmpfs -o size=8k tmpfs /run")
		n.must(err)
		n.edit("/etc/site/4/file", "old", "odd")
		changed, _ := n.apply(setup, false)
		n.equal(changed, []string{"/etc/site/4/file"})
	})
}

// lateUser adds a key after each preview of the file.
type lateUser struct {
	localNode
	file string
}

func (u lateUser) Contents(sizes map[string]int64) (map[string]string, error) {
	defer u.edit(u.file, "", "ssh-ed25519 AAAAown\n")
	return u.shell.Contents(sizes)
}

func TestKeyAfterThePreviewStays(t *testing.T) {
	withEachShell(t, func(n localNode) {
		n.apply(siteOf(3, "old"), false)
		user := lateUser{n, "/home/user1/.ssh/authorized_keys"}
		_, err := nodefiles.Apply(user, plan.Setup{}, nodefiles.Options{})
		n.must(err)
		text, err := os.ReadFile(n.root + user.file)
		n.must(err)
		n.equal(string(text), "ssh-ed25519 AAAAown\n")
	})
}
