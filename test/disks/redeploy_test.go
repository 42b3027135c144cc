package disks

import (
	"fmt"
	"net/netip"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/test/internal/sitetest"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/bmcsim"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// TestRedeployKeepsData writes to a preserved file system directly before each redeployment. The data survives a shutdown over SSH
// and through the BMC. It does not survive the reset after an ignored power button, which shows that it was only in memory.
func TestRedeployKeepsData(t *testing.T) {
	soak.Only(t, "boots an emulated machine four times")
	labtest.RequireRoot(t)
	tree, err := lab.KexecTree(t.Context(), labtest.Log(t))
	must(t, err)
	c := cluster{sitetest.Mesh(t.Context(), t, labtest.New(t, "clean"), sitetest.Bin(t), 1), t, t.TempDir(), mac}
	head := c.Heads[0]
	sitetest.AddCompute(t, c.Site, labtest.Reduced(t, tree, "virtio_blk"), "console=ttyS0 "+lab.FastKernel+" "+lab.LeanSystem)
	key := filepath.Join(c.dir, "key")
	must(t, exec.CommandContext(t.Context(), "ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key).Run())
	c.luna("account", "add", "root", "uid=", "ssh_keys=@"+key+".pub")
	must(t, head.Command(t.Context(), "ip", "route", "add", "local", "10.31.0.9/32", "dev", "lo").Run())
	bmc := bmcsim.StartOn(t, head, netip.MustParseAddrPort("10.31.0.9:623"), "ladmin", "Secret-1")
	c.luna("network", "add", "bmc", "network=10.31.0.0/16")
	c.luna("bmcsetup", "add", "base", "password=Secret-1")
	c.luna("group", "set", "compute", "bmcsetup=base", "BMC=bmc", "disks=- partitions: [{mount: /data, filesystem: ext4, keep: true}]")
	c.luna("node", "add", node, "-g", "compute")
	c.luna("node", "set", node, "mac="+mac.String(), "setupbmc=no", "BMC=10.31.0.9")
	t.Log(c.luna("osimage", "build", "compute"))
	switchOn := func() machine { return c.switchOnWith(lab.MachineConfig{DiskMiB: 256}) }
	bmc.SetPower(true)
	m := switchOn()
	m.installed()
	m.expect("systemctl start ssh")

	await := func(what string, condition func() bool) {
		must(t, site.Until(t.Context(), 10*time.Minute, what, func() error {
			if !condition() {
				return fmt.Errorf("the BMC has got %q", bmc.Calls())
			}
			return nil
		}))
	}
	awaitOrder := func(order string) { await(order, func() bool { return slices.Contains(bmc.Calls(), order) }) }
	// redeploy reports whether the data has survived. hardware plays the part of the mainboard.
	redeploy := func(name, method string, hardware func(), options ...string) bool {
		m.expect("echo 0 >/proc/sys/vm/dirty_writeback_centisecs; echo data-$((6*7)) >/data/" + name)
		output := make(chan string, 1)
		go func() {
			out, err := c.try(append([]string{"node", "redeploy", node, "--force", "--timeout", "30m", "--shutdown-timeout", "9m"}, options...)...)
			output <- fmt.Sprint(out, "error: ", err)
		}()
		hardware()
		m.installed()
		out := <-output
		t.Log(out)
		if !strings.HasSuffix(out, method+"\nerror: <nil>") {
			t.Fatalf("the node was not redeployed %s, or has a note", method)
		}
		return strings.Contains(m.expect("cat /data/"+name+" || true"), "data-42")
	}

	if !redeploy("ssh", "by a reboot over SSH", func() {}, "-i", key) {
		t.Error("the reboot over SSH has lost the data")
	}
	button := func() {
		awaitOrder("shutdown 1")
		m.expect("(sleep 2; systemctl poweroff) & true") // the image has no logind for the button
		await("the end of the shutdown", func() bool { return !m.Running() })
		bmc.SetPower(false)
		awaitOrder("power 1")
		m = switchOn()
	}
	if !redeploy("button", "through the BMC", button, "--kill-jobs") {
		t.Error("the shutdown through the BMC has lost the data")
	}
	reset := func() {
		awaitOrder("reset 1")
		m.Kill()
		m = switchOn()
	}
	if redeploy("reset", "through the BMC\n  note: reset through the BMC: the system has not shut down within 1s", reset, "--kill-jobs", "--shutdown-timeout", "1s") {
		t.Error("the data has survived a reset, so the test proves nothing")
	}
}
