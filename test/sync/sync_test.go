package sync

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/node/filesync"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/site"
)

// TestSync runs all cases on one cluster. Each case needs the nodes in sync, and leaves them so.
func TestSync(t *testing.T) {
	c := newCluster(t, 2, 3, false)
	for _, tt := range []struct {
		name string
		run  func(*cluster)
	}{
		{"Files", files},
		{"NewUser", newUser},
		{"UserFindsNoSecret", userFindsNoSecret},
		{"LinksOfUsers", linksOfUsers},
		{"FailedReload", failedReload},
		{"Progress", progress},
		{"Expiry", expiry},
		{"AtOnce", atOnce},
		{"BrokenConnection", brokenConnection},
		{"FullDisk", fullDisk},
		{"Keys", keys},
		{"HostKeys", hostKeys},
		{"Ansible", withAnsible},
		{"EqualsBoot", equalsBoot},
		{"SharedHome", sharedHome},
		{"MissedWithoutQuorum", missedWithoutQuorum},
	} {
		if !t.Run(tt.name, func(t *testing.T) { tt.run(c.with(t)) }) {
			return
		}
	}
}

const odd = `/opt/-a 'b' "$(x)" \ *;é/-f`

func files(c *cluster) {
	binary := string(bytes.Repeat([]byte{0, 0xff, '\n', '\\'}, 1<<18))
	c.apply(map[string]fields{
		"/etc/issue":     {"content": "of Luna\n", "reload": "echo \"it's $(cat /etc/link)\" >>/tmp/reloads"},
		"/etc/link":      {"link": "issue", "reload": "echo \"it's $(cat /etc/link)\" >>/tmp/reloads"},
		"/x":             {"content": "", "mode": "4755", "owner": "munge"},
		"node003:" + odd: {"content": "base64:" + base64.StdEncoding.EncodeToString([]byte(binary))},
	})
	const common = "  change file /etc/issue: content\n    @@ -1,1 +1,1 @@\n    -of the image\n    +of Luna\n  add file /etc/link\n%s  add file /x\n" +
		"  run reload echo \"it's $(cat /etc/link)\" >>/tmp/reloads"
	c.equal(c.sync(0, "*", "--dry-run"), "node[001-002]: would change\n"+fmt.Sprintf(common, "")+"\nnode003: would change\n"+fmt.Sprintf(common, "  add file "+odd+"\n"))
	c.equal(read(c.nodes[0].root+"/etc/issue"), "of the image\n")
	c.contains(c.sync(0, "*"), "node[001-002]: changed\n")
	c.equal(c.sync(0, "*"), "node[001-003]: unchanged")
	for _, n := range c.nodes {
		c.equal(read(n.root+"/tmp/reloads"), "it's of Luna\n")
	}
	if read(c.nodes[2].root+odd) != binary {
		c.Error("the binary file is damaged")
	}
	c.undo()
	c.contains(c.sync(0, "*"), "restore file /etc/issue", "remove file /etc/link")
	c.equal(read(c.nodes[1].root+"/etc/issue"), "of the image\n")
	c.apply(map[string]fields{"/opt/a/b": {"content": "b", "mode": "2750", "owner": "munge:root"}, "/etc/link": {"link": "/nowhere", "owner": "munge"}})
	c.sync(0, "*")
}

func (c *cluster) userKey() string { return read(c.path("user.pub")) }

func newUser(c *cluster) {
	c.apply(map[string]fields{
		"alice": {"uid": 1000, "gid": 1000, "ssh_keys": c.userKey()},
		"bob":   {"uid": 1001, "gid": 1001, "ssh_keys": c.userKey()},
	})
	c.sync(0, "*")
	passwd := c.nodes[2].root + "/etc/passwd"
	c.must(os.WriteFile(passwd, []byte(read(passwd)+"local:x:1002:0::/:/bin/sh\n"), 0o644))
	c.apply(map[string]fields{"munge": {"members": []string{"bob"}}, "eve": {"uid": 1002, "gid": 1002}, "bob": {"ssh_keys": nil}})
	c.contains(c.sync(1, "*"), "problem: account eve: the uid 1002 belongs to 'local'", "remove keys bob", "incomplete: node003")
	if out, err := c.ssh("bob", c.nodes[0], "true").CombinedOutput(); err == nil {
		c.Errorf("bob logs in with a deleted key: %s", out)
	}
	c.undo()
	c.sync(0, "*")
	for _, n := range c.nodes[:2] { // with and without PAM
		c.equal(c.run(c.ssh("alice", n, "id; touch file && pwd && rm file")), "uid=1000(alice) gid=1000(alice) groups=1000(alice)\n/home/alice\n")
	}
}

// userFindsNoSecret: during and after a sync, a user reads the command lines and environments of the node, and its files.
func userFindsNoSecret(c *cluster) {
	const secret, hash = "S3cretMungeKey", "$6$salt$S3cretHash"
	n := c.nodes[0]
	c.apply(map[string]fields{
		"/etc/munge/munge.key": {"content": secret, "secret": true, "owner": "munge", "reload": "cat /etc/munge/munge.key; [ -e /tmp/second ]"},
		"bob":                  {"password": hash},
	})
	const search = `look() { cat /proc/[0-9]*/cmdline /proc/[0-9]*/environ /etc/* /etc/.*/* /etc/munge/* /etc/munge/.*/* /var/lib/*/* /run/*/* /tmp/*; }
		echo ready; while look; [ ! -e /tmp/second ]; do :; done 2>/dev/null; look 2>/dev/null; true`
	user := c.ssh("alice", n, search)
	pipe, err := user.StdoutPipe()
	c.must(err)
	c.must(user.Start())
	_, err = io.ReadFull(pipe, make([]byte, len("ready")))
	c.must(err)
	var seen []byte
	var reading errgroup.Group
	reading.Go(func() (err error) {
		seen, err = io.ReadAll(pipe)
		return err
	})
	shown := c.sync(0, "node001", "--dry-run") + c.sync(1, "*") + c.sync(1, "node001", "--on-head", "-o", "json")
	for _, n := range c.nodes {
		c.must(os.WriteFile(n.root+"/tmp/second", nil, 0o644))
	}
	c.must(reading.Wait())
	c.must(user.Wait())
	c.sync(0, "*")
	c.equal(read(n.root+"/etc/munge/munge.key"), secret)
	c.contains(read(n.root+"/etc/shadow"), hash)
	if !bytes.Contains(seen, []byte("alice:x:1000")) || !bytes.Contains(seen, []byte("/bin/sh\x00")) {
		c.Error("the user has not seen the files and the processes")
	}
	for where, text := range map[string]string{"the node": string(seen), "the output": shown, "the log of the head": read(c.head.Agent.Log())} {
		if strings.Contains(text, "S3cret") {
			c.Errorf("%s shows a secret", where)
		}
	}
}

// linksOfUsers: a user switches ~/.ssh between a directory and a link to the directory of root, also while syncs write there.
func linksOfUsers(c *cluster) {
	n := c.nodes[0]
	home, before := n.root+"/home/alice/", read(n.root+"/root/.ssh/authorized_keys")
	own, err := os.OpenRoot(home + ".ssh")
	c.must(err)
	defer own.Close()
	c.must(os.Symlink("../../root/.ssh", home+"other"))
	c.must(os.Lchown(home+"other", 1000, 1000))
	swap := func() {
		c.must(unix.Renameat2(unix.AT_FDCWD, home+".ssh", unix.AT_FDCWD, home+"other", unix.RENAME_EXCHANGE))
	}
	swap()
	c.contains(c.sync(1, "node001"), "/home/alice/.ssh is a symbolic link that a user can change")
	swap()
	var done atomic.Bool
	go func() {
		defer done.Store(true)
		for range 8 {
			_ = own.Remove("authorized_keys")
			_, _ = c.head.Luna(c.Context(), "node", "sync", "node001") // may refuse the link
		}
	}()
	for ; !done.Load(); time.Sleep(3 * time.Millisecond) {
		swap()
		time.Sleep(time.Millisecond)
		swap()
	}
	c.equal(read(n.root+"/root/.ssh/authorized_keys"), before)
	c.must(os.Remove(home + "other"))
	c.sync(0, "*")
}

func failedReload(c *cluster) {
	c.apply(map[string]fields{"node002:/etc/service": {"content": "1", "reload": "cat /tmp/works"}})
	for range 2 {
		c.contains(c.sync(1, "*"), "node[001,003]: unchanged", "problem: reload `cat /tmp/works`: exit status 1: cat: /tmp/works: No such file", "incomplete: node002")
	}
	c.apply(map[string]fields{"node002:/etc/service": {"reload": "sleep 60"}})
	c.contains(c.sync(1, "node002", "--timeout", "2s"), "node002: missed: reload `sleep 60`: not done within 2s")
	c.apply(map[string]fields{"node002:/etc/service": {"reload": "sleep 5 & cat"}}) // neither holds the shell
	c.equal(c.sync(0, "node002"), "node002: changed\n  run reload sleep 5 & cat")
	c.equal(c.sync(0, "node002"), "node002: unchanged")
}

func atOnce(c *cluster) {
	c.apply(map[string]fields{"/etc/issue": {"content": "at once\n", "reload": "echo x >>/tmp/once"}, "carol": {"uid": 1003, "gid": 1003}})
	var all errgroup.Group
	for range 4 {
		all.Go(func() error {
			_, err := c.head.Luna(c.Context(), "node", "sync", "node[001-002]")
			return err
		})
	}
	c.must(all.Wait())
	for _, n := range c.nodes[:2] {
		c.equal(read(n.root+"/tmp/once"), "x\n")
		c.equal(fmt.Sprint(strings.Count(read(n.root+"/etc/passwd"), "\ncarol:")), "1")
	}
	c.undo()
	c.sync(0, "*")
	c.equal(read(c.nodes[0].root+"/etc/issue"), "of the image\n")
}

// brokenConnection: a relay on the node ends the connection in the middle of a file.
func brokenConnection(c *cluster) {
	content := strings.Repeat("touch /tmp/ran\n", 60_000)
	c.apply(map[string]fields{"/etc/issue": {"content": content}})
	for _, n := range c.nodes[:2] {
		wait := c.relay(n, func(server io.Writer, client io.Reader) { _, _ = io.CopyN(server, client, int64(len(content)/2)) })
		c.contains(c.sync(1, n.Name(), "--port", "2222"), "missed: the connection is lost")
		wait()
		c.must(site.Until(c.Context(), 20*time.Second, "the temporary file is removed", func() error {
			if left, _ := filepath.Glob(n.root + "/etc/.luna*"); left != nil {
				return fmt.Errorf("%v is left", left)
			}
			return nil
		}))
		c.equal(read(n.root+"/etc/issue"), "of the image\n")
	}
	c.sync(0, "*")
	if read(c.nodes[0].root+"/etc/issue") != content {
		c.Error("the next sync has not written the file")
	}
	c.undo()
	c.sync(0, "*")
}

// fullDisk: the shell must not run the rest of a file that it cannot write.
func fullDisk(c *cluster) {
	c.apply(map[string]fields{"/small/a": {"content": strings.Repeat("touch /tmp/ran\n", 60_000)}, "/small/b": {"content": "b"}})
	for _, n := range c.nodes[:2] {
		c.must(os.Mkdir(n.root+"/small", 0o755))
		c.mount(n, "-t", "tmpfs", "-o", "size=64k", "tmpfs", n.root+"/small")
	}
	c.contains(c.sync(1, "node[001-002]"), "node[001-002]: incomplete\n  add file /small/b\n", "problem: file /small/a: ", "No space left on device")
	c.undo()
	c.sync(0, "*")
	for _, n := range c.nodes[:2] {
		if _, err := os.Stat(n.root + "/tmp/ran"); err == nil {
			c.Errorf("%s has run the content of a file", n.Name())
		}
	}
}

func keys(c *cluster) {
	c.contains(c.sync(1, "*", "-i", c.path("user")), "node[001-003]: missed: root cannot log in with your SSH keys")
	c.contains(c.sync(255, "*", "-i", c.path("user.pub")), "the file is not a private key")
	c.must(os.Rename(c.path(".ssh/id_ed25519"), c.path("admin")))
	c.contains(c.sync(1, "*"), "no SSH key for the login on the nodes")
	c.sync(0, "node001", "-i", c.path("admin"))
	agent, err := c.head.Serve(c.Context(), "ssh-agent", lab.Accepts(c.path("agent.sock")), "ssh-agent", "-D", "-a", c.path("agent.sock"))
	c.must(err)
	defer agent.Kill9()
	c.Setenv("SSH_AUTH_SOCK", c.path("agent.sock"))
	c.run(exec.CommandContext(c.Context(), "ssh-add", c.path("admin")))
	c.sync(0, "*")
	c.must(os.Rename(c.path("admin"), c.path(".ssh/id_ed25519")))
	for _, wrong := range [][]string{{"*", "--port", "70000"}, {"*", "-w", "0"}, {}} {
		c.sync(2, wrong...)
	}
	c.sync(255, "node009")
}

// hostKeys: a node has the host key of the image.
func hostKeys(c *cluster) {
	const key = "/etc/ssh/ssh_host_ed25519_key"
	n := c.nodes[2]
	derived, public := read(n.root+key), read(n.root+key+".pub")
	present := func(private, public string) { // sshd reads its keys for each connection
		c.must(os.WriteFile(n.root+key, []byte(private), 0o600))
		c.must(os.WriteFile(n.root+key+".pub", []byte(public), 0o644))
	}
	present(read(c.path("tree")+key), read(c.path("tree")+key+".pub"))
	c.apply(map[string]fields{"node003:/etc/secret": {"content": "secret", "secret": true}})
	c.contains(c.sync(1, "node003"), "node003: missed: the host key is not the known one")
	c.luna("osimage", "set", "compute", "keep_identity=yes")
	c.contains(c.sync(1, "*"), "node[001-003]: missed: the host key is unknown")
	known := "node* " + read(c.path("tree")+key+".pub")
	c.write(".ssh/known_hosts", known+"@revoked "+known)
	c.contains(c.sync(1, "node003"), "the host key is unknown")
	c.equal(read(n.root+"/etc/secret"), "")
	c.write(".ssh/known_hosts", known)
	c.contains(c.sync(1, "*"), "node[001-002]: missed: the host key is not the known one", "node003: changed")
	c.luna("osimage", "set", "compute", "keep_identity=no")
	c.must(os.Rename(c.path(".ssh/known_hosts"), c.path("more_hosts")))
	c.sync(0, "*", "--known-hosts", c.path("more_hosts"))
	present(derived, public)
}

func withAnsible(c *cluster) {
	c.apply(map[string]fields{"/etc/motd": {"content": "by Ansible\n"}})
	module := []string{"localhost", "-m", "clustervision.luna.luna_sync", "-a", "nodes=%compute"}
	c.contains(c.run(c.ansible(append(module, "--check", "--diff")...)), "CHANGED", "node001,node002,node003: add file /etc/motd", "+by Ansible")
	c.equal(read(c.nodes[0].root+"/etc/motd"), "")
	c.contains(c.run(c.ansible(module...)), "CHANGED", "3 changed")
	c.equal(read(c.nodes[0].root+"/etc/motd"), "by Ansible\n")
}

// equalsBoot: after all these changes, a node equals a node that has just booted. Only the record depends on the history.
func equalsBoot(c *cluster) {
	const list = `cd "$1" && find etc home opt root var -printf '%p %y %m %U:%G %l\n' | sort &&
		find etc home opt root var -type f ! -name record.json | sort | xargs sha256sum`
	for _, n := range c.nodes[:2] {
		c.must(os.RemoveAll(n.root + "-again"))
		c.must(c.install(n, n.root+"-again"))
		state := func(root string) string { return c.run(exec.CommandContext(c.Context(), "sh", "-c", list, "sh", root)) }
		if diff := cmp.Diff(state(n.root+"-again"), state(n.root)); diff != "" {
			c.Errorf("%s (-booted +synced):\n%s", n.Name(), diff)
		}
	}
}

// sharedHome: a file system that is not local stands in for NFS.
func sharedHome(c *cluster) {
	n := c.nodes[0]
	c.mount(n, "-t", "mqueue", "none", n.root+"/home")
	c.apply(map[string]fields{"dave": {"uid": 1004, "gid": 1004, "ssh_keys": c.userKey()}})
	c.contains(c.sync(0, "*"), "note: user dave: the keys must be in the shared home", "node[002-003]: changed")
}

func missedWithoutQuorum(c *cluster) {
	c.apply(map[string]fields{"/etc/motd": {"content": "without a quorum\n"}})
	c.Heads[1].Agent.Kill9()
	c.must(c.nodes[1].sshd.Stop(syscall.SIGTERM, 10*time.Second))
	c.must(c.nodes[2].Cut(c.Context()))
	c.must(site.Until(c.Context(), time.Minute, "the head refuses changes", func() error {
		if _, err := c.head.Luna(c.Context(), "group", "set", "compute", "comment=x", "--timeout", "3s"); err == nil {
			return fmt.Errorf("the change was accepted")
		}
		return nil
	}))
	out := c.sync(1, "*", "--timeout", "2s")
	c.contains(out, "node001: changed", "node002: missed: port 22: connection refused", "node003: missed: port 22: no ", "missed: node[002-003]")
	var results []filesync.SyncResult
	c.must(json.NewDecoder(strings.NewReader(c.sync(1, "node[001-002]", "--on-head", "-o", "json"))).Decode(&results))
	c.equal(fmt.Sprint(results), "[{node001 unchanged [] [] []  []} {node002 missed [] [] [] port 22: connection refused []}]")
}
