package manual

import (
	"log"
	"os"
	"os/exec"
	"sync"
	"testing"

	"github.com/clustervision/luna/test/lab/labtest"
)

// exampleInventory describes the cluster that docs/concepts.md introduces. A simulated machine cannot configure its BMC.
const exampleInventory = `
ssh-keygen -q -t ed25519 -N '' -f .ssh/id_ed25519
luna account add root
luna network add cluster network=10.30.0.0/16 dhcp_range=10.30.128.1-10.30.140.255
luna network add ipmi network=10.31.0.0/16
luna bmcsetup add base user=` + bmcUser + ` password=` + bmcPassword + `
luna osimage add compute path=/opt/luna/os/compute
luna osimage build compute
luna group add compute osimage=compute BOOTIF=cluster BMC=ipmi bmcsetup=base
for i in 1 2 3 4; do luna node add node00$i group=compute mac=52:54:00:00:00:0$i setupbmc=no; done
luna node list --known-hosts >.ssh/known_hosts
`

// original has the disks of the example cluster. Each test gets a copy, so that dracut runs only once.
var original struct {
	once     sync.Once
	dir      string
	complete bool
}

func TestMain(m *testing.M) {
	var err error
	if original.dir, err = os.MkdirTemp("", "luna-manual"); err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(original.dir)
	m.Run()
}

// newCluster starts the example cluster: three heads, a built image, and four nodes that have never booted.
func newCluster(t *testing.T) *cluster {
	c := newHeads(t, 0)
	original.once.Do(func() { buildOriginal(t) })
	if !original.complete {
		t.Fatal("another test has failed to build the example cluster")
	}
	c.copy(original.dir, c.disk(""))
	for range 3 {
		c.start(c.addHead())
	}
	c.must(c.Settle(c.Context()))
	c.until("luna status --check")
	resolver := labtest.CodeBlocks(t, "../../docs/networks.md", "DNS", 3)[1]
	c.sh("rm -f /etc/resolv.conf; echo '" + resolver + "' >/etc/resolv.conf")
	return c
}

func buildOriginal(t *testing.T) {
	c := newHeads(t, 3)
	c.sh("luna cluster init --frontend-address 10.30.255.254")
	for _, h := range c.Heads[1:] {
		c.shOn(h.Name, "luna join 10.30.255.254 --token "+c.sh("luna head invite 2>/dev/null"))
	}
	c.must(c.Settle(c.Context()))
	c.addDirectory("compute")
	c.sh("mkdir -m 700 .ssh" + exampleInventory)
	c.until(`luna osimage versions compute -o json | jq -e '[.[0] | .. | strings] | contains(["h1", "h2", "h3"])'`)
	for _, h := range c.Heads {
		h.Agent.Kill9()
	}
	for _, h := range c.Heads {
		c.copy(c.disk(h.Name), original.dir+"/"+h.Name)
	}
	original.complete = true
}

// addDirectory puts a small Debian 12 into /opt/luna/os on h1.
func (c *cluster) addDirectory(name string) {
	c.copy(labtest.SmallKexecTree(c), c.disk("h1")+"/opt/luna/os/"+name)
}

func (c *cluster) copy(from, to string) {
	c.Helper()
	if out, err := exec.CommandContext(c.Context(), "cp", "-aT", from, to).CombinedOutput(); err != nil {
		c.Fatalf("cp: %v\n%s", err, out)
	}
}
