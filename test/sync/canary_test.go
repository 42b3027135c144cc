package sync

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/test/site"
)

// TestCanary runs all cases on one cluster, in this order. Each case needs healthy and current nodes, and leaves them so. The
// nodes have no systemctl, so their BMCs shut them down.
func TestCanary(t *testing.T) {
	c := newCluster(t, 1, 2, false)
	machines := c.startMachines()
	for _, tt := range []struct {
		name string
		run  func(*cluster, []*machine)
	}{
		{"FailedPostscript", failedPostscript}, // first, because the installer of a copied initrd counts as too old for files
		{"ClosedTerminal", closedTerminal},
		{"FailedVersion", failedVersion},
		{"ReplacedKey", replacedKey},
		{"KernelOption", kernelOption},
		{"ChangedFile", changedFile},
		{"NewAddress", newAddress},
	} {
		if !t.Run(tt.name, func(t *testing.T) { tt.run(c.with(t), machines) }) {
			return
		}
	}
}

// lockoutTimeout is the time for a boot that ends in a lockout. Only the timeout ends such a boot, but the installation must end
// before it.
const lockoutTimeout = "6s"

const lockout = "installed, but root can no longer log in"

// stopsAtCanary expects a redeployment that restarts only node001, and fails for this cause. It returns the output.
func (c *cluster) stopsAtCanary(machines []*machine, cause string, options ...string) string {
	c.Helper()
	before := len(machines[1].bmc.Calls())
	out := c.redeploy(1, append([]string{"%compute"}, options...)...)
	c.contains(out, "node001: failed: ", cause, "node002: pending", "stopped: the canary node001 has failed")
	if calls := machines[1].bmc.Calls()[before:]; len(calls) > 0 {
		c.Errorf("the BMC of node002 has got %q after a failed canary", calls)
	}
	return out
}

// outdated returns the names of the outdated nodes, each with the state of its settings.
func (c *cluster) outdated() string {
	c.Helper()
	var nodes []api.Node
	c.must(c.head.JSON(c.Context(), &nodes, "node", "list", "--outdated"))
	var all []string
	for _, n := range nodes {
		all = append(all, fmt.Sprint(n.Name, "=", n.Settings))
	}
	return strings.Join(all, " ")
}

func failedPostscript(c *cluster, machines []*machine) {
	// The image has no dracut, so scripts need an initrd of the tree.
	c.write("tree/boot/initramfs-6.1.0.img", "an initrd\n")
	c.luna("osimage", "pack", "compute", "--copy_boot")
	c.redeploy(0, "%compute")

	c.luna("group", "set", "compute", "postscript=true\nnonsense --now\ntrue\n")
	c.stopsAtCanary(machines, "postscript: line 2: nonsense: exit 127", "--settings")
	c.luna("undo")
	c.contains(c.redeploy(0, "%compute"), "node001: redeployed", "node002: current")
}

func closedTerminal(c *cluster, machines []*machine) {
	soak.Only(c.TB, "the leader watches a failing canary for half a minute")
	c.luna("group", "set", "compute", "postscript=other-nonsense\ntrue\n")
	before := len(machines[0].bmc.Calls())
	command, err := c.head.StartLuna(c.Context(), "node", "redeploy", "%compute", "--settings")
	c.must(err)
	c.must(site.Until(c.Context(), time.Minute, "the canary restarts", func() error {
		if len(machines[0].bmc.Calls()) == before {
			return errors.New("its BMC has got no order")
		}
		return nil
	}))
	c.must(command.Stop(syscall.SIGHUP, time.Minute))
	c.contains(fmt.Sprint(command.Wait(c.Context())), "exit status 130")
	c.must(site.Until(c.Context(), 3*time.Minute, "the heads record the failure", func() error {
		if out := c.luna("cluster", "status"); !strings.Contains(out, "have failed on node001") {
			return errors.New(out)
		}
		return nil
	}))
	c.luna("undo")
	c.contains(c.redeploy(0, "%compute"), "node001: redeployed", "node002: current")
}

func failedVersion(c *cluster, machines []*machine) {
	// From now on, only the account gives root its key. replacedKey needs this, and saves a build.
	c.apply(map[string]fields{"root": {}})
	c.luna("account", "set", "root", "ssh_keys=@"+c.path(".ssh/id_ed25519.pub"))
	c.must(os.Remove(c.path("tree/root/.ssh/authorized_keys")))
	good := c.build("etc/good")
	c.redeploy(0, "%compute")

	c.write("tree/etc/ssh/sshd_config", "PermitRootLogin no\n")
	c.write("tree/etc/bad", "text")
	bad := c.luna("osimage", "build", "compute")
	c.equal(c.redeploy(0, "node[001-002]"), "node[001-002]: current") // a hostlist chooses no draft
	c.contains(c.stopsAtCanary(machines, lockout, "--timeout", lockoutTimeout), "To roll back:\n  luna node redeploy node001")

	root := c.path(fmt.Sprint("node002-root", machines[1].boots.Load()+1))
	c.luna("lpower", "node002", "reset")
	c.must(site.Until(c.Context(), time.Minute, "node002 runs its new system", func() error {
		if _, err := os.Stat(root); err != nil {
			return err
		}
		conn, err := c.head.Dial(c.Context(), "tcp", machines[1].address+":22")
		if err != nil {
			return err
		}
		return conn.Close()
	}))
	if read(root+"/etc/good") == "" || read(root+"/etc/bad") != "" {
		c.Errorf("node002 has not installed the promoted version %s", good)
	}
	c.contains(c.luna("cluster", "status"), fmt.Sprintf("version %s of osimage 'compute' has failed on node001, so it is not promoted", bad))

	c.luna("osimage", "rollback", "compute")
	c.equal(c.redeploy(0, "%compute"), "node001: redeployed to version "+good+" through the BMC\n"+
		"  note: not checked for jobs, because the failed canary allows no login\nnode002: current")
}

func replacedKey(c *cluster, machines []*machine) {
	c.luna("account", "set", "root", "ssh_keys=@"+c.path("user.pub"))
	c.stopsAtCanary(machines, lockout, "--force", "--timeout", lockoutTimeout)
	c.contains(c.sync(1, "node001"), "the settings of group 'compute' have failed on node001")
	c.luna("undo")
	c.contains(c.redeploy(0, "%compute"), "node001: redeployed", "node002: current")
}

func kernelOption(c *cluster, _ []*machine) {
	c.equal(c.outdated(), "")
	c.luna("group", "set", "compute", "kernopts+=nosmt")
	c.equal(c.outdated(), "node001=restart node002=restart")
	c.contains(c.luna("cluster", "status"), "node[001-002]: older settings, which need a restart")
	c.contains(c.redeploy(0, "%compute"), "node[001-002]: skipped")
	c.contains(c.redeploy(0, "%compute", "--settings"), "node[001-002]: redeployed")
	for _, n := range c.nodes {
		c.contains(read(c.path(n.Name()+"/cmdline")), " nosmt")
	}
	c.equal(c.outdated(), "")
	c.equal(c.redeploy(0, "%compute", "--settings"), "node[001-002]: current")
}

func changedFile(c *cluster, _ []*machine) {
	c.draft(map[string]fields{"/etc/issue": {"content": "of Luna\n"}})
	c.equal(c.outdated(), "")
	c.luna("file", "promote")
	c.equal(c.outdated(), "node001=sync node002=sync")
	c.contains(c.redeploy(0, "%compute", "--settings"), "node[001-002]: skipped", "luna node sync is enough")
	c.sync(0, "node001")
	c.equal(c.outdated(), "node002=sync")
	c.sync(0, "%compute")
	c.equal(c.outdated(), "")
	c.equal(c.redeploy(0, "%compute"), "node[001-002]: current")
}

func newAddress(c *cluster, machines []*machine) {
	c.luna("node", "set", "node001", "BOOTIF=10.30.9.40")
	c.contains(c.luna("address", "list"), "10.30.0.1", "node 'node001'")
	c.sync(0, "node001") // at the old address
	machines[0].address = "10.30.9.40"
	c.contains(c.redeploy(0, "node001", "--settings", "--check", "true"), "node001: redeployed")
	c.equal(c.luna("address", "list", "-o", "json"), "[]")
}
