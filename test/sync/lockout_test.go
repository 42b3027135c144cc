package sync

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// shell runs commands on a head, checks the exit status, and returns the output. Root has another home on each head, without the
// key that the image accepts.
func (c *cluster) shell(h *site.Head, status int, script string) string {
	c.Helper()
	cmd := h.Command(c.Context(), "sh", "-ec", script)
	cmd.Dir = c.path(h.Name + "-home")
	c.must(os.MkdirAll(cmd.Dir+"/.ssh", 0o700))
	cmd.Env = append(os.Environ(), "HOME="+cmd.Dir, "PATH="+c.Bin+":"+os.Getenv("PATH"), "LUNA_SERVER=unix://"+h.Socket())
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != status {
		c.Fatalf("%s# %s: %v, want exit status %d\n%s", h.Name, script, err, status, out)
	}
	return string(out)
}

// addKeysOfHeads follows the manual on each head.
func (c *cluster) addKeysOfHeads() {
	c.apply(map[string]fields{"root": {}}) // luna account add would copy the keys of the machine that runs the test
	for _, h := range c.Heads {
		c.shell(h, 0, labtest.CodeBlocks(c, "../../docs/accounts.md", "The keys of all heads", 1)[0])
	}
}

// TestLossOfAHead: each remaining head syncs and redeploys with its own key.
func TestLossOfAHead(t *testing.T) {
	c := newCluster(t, 3, 1, false)
	lost := c.Heads[0]
	c.must(c.Settle(t.Context()))
	c.addKeysOfHeads()
	c.addRestartPrograms()
	c.must(os.Remove(c.path("tree/root/.ssh/authorized_keys")))
	c.build("etc/second")
	c.head = c.Heads[1]
	c.startMachines()
	// Only the new version admits the key of the head, and it locks out the key of the test.
	c.shell(c.head, 0, "luna node redeploy node001 --kill-jobs")
	c.shell(lost, 0, "luna node sync node001")

	lost.Agent.Kill9()
	for _, h := range c.Heads[1:] {
		c.must(site.Until(t.Context(), time.Minute, h.Name+" accepts changes", func() error {
			_, err := h.LunaIn(t.Context(), `{"luna": 1, "files": {"/etc/`+h.Name+`": {"content": "new"}}}`, "apply", "-f", "-")
			return err
		}))
		c.contains(c.shell(h, 0, "luna node sync node001"), "add file /etc/"+h.Name)
		c.contains(c.shell(h, 0, "luna node redeploy node001 --force --kexec --check true"), "by kexec")
	}
}

// TestNoLockout makes the changes that would lock a head out. One node has PAM.
func TestNoLockout(t *testing.T) {
	c := newCluster(t, 1, 2, false)
	h := c.head
	c.addKeysOfHeads()
	c.sync(0, "*")
	h.Agent.Kill9()
	h.Around = []string{"env", "HOME=" + c.path(h.Name+"-home")}
	c.must(h.Start(t.Context()))
	c.must(c.Settle(t.Context()))
	fingerprint := func(file string) string { return strings.Fields(c.shell(h, 0, "ssh-keygen -lf "+file))[1] }
	first := fingerprint(".ssh/id_ed25519")
	const sync = "luna node sync %compute"
	kept := "root keeps the key " + first

	c.shell(h, 0, `echo "command=\"false\" $(cat .ssh/id_ed25519.pub)" >restricted`)
	for _, tt := range []struct{ change, problem string }{
		{"luna account delete root", kept},
		{"luna account set root ssh_keys=@restricted", kept},
		{"luna account set root shell=/bin/zsh", "root keeps its shell"},
		{"luna account set root home=/home/root", "root keeps the home"},
		{"luna file add /root/.ssh/authorized_keys restricted", kept},
		{"luna file add /root/.ssh/authorized_keys .ssh/id_ed25519.pub --mode 0666", "the login of this sync needs"},
	} {
		c.shell(h, 0, tt.change+"; luna file promote")
		for _, option := range []string{" --dry-run", " --on-head", ""} {
			c.contains(c.shell(h, 1, sync+option), "node[001-002]: incomplete", tt.problem)
		}
		undo := "luna undo; "
		if strings.HasPrefix(tt.change, "luna file") {
			undo = "luna file delete /root/.ssh/authorized_keys; luna file promote; "
		}
		c.shell(h, 0, undo+sync)
	}

	// The first sync brings a new key. The second sync prefers the new key, and removes the old one.
	c.shell(h, 0, "ssh-keygen -t rsa -b 2048 -N '' -f .ssh/id_rsa; luna account set root ssh_keys=@.ssh/id_rsa.pub")
	c.contains(c.shell(h, 1, sync), kept)
	c.contains(c.shell(h, 0, sync), "change keys root: without "+first)
	c.contains(c.shell(h, 1, sync+" -i .ssh/id_ed25519"), "root cannot log in")

	socket := c.path("agent.sock")
	_, err := h.Serve(t.Context(), "ssh-agent", lab.Accepts(socket), "ssh-agent", "-D", "-a", socket)
	c.must(err)
	t.Setenv("SSH_AUTH_SOCK", socket)
	c.shell(h, 0, "ssh-add .ssh/id_ed25519 .ssh/id_rsa; luna account delete root")
	c.contains(c.shell(h, 1, sync), "root keeps the key "+fingerprint(".ssh/id_rsa"))

	c.shell(h, 0, "luna node sync node001 --allow-lockout")
	guarded, _ := c.ansible("localhost", "-m", "clustervision.luna.luna_sync", "-a", "nodes=node002").CombinedOutput()
	c.contains(string(guarded), "root keeps the key")
	c.run(c.ansible("localhost", "-m", "clustervision.luna.luna_sync", "-a", "nodes=node002 allow_lockout=true"))
	c.contains(c.shell(h, 1, sync), "node[001-002]: missed: root cannot log in")
}
