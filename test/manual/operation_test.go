package manual

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/lab/redfishsim"
)

// saveInHome writes a file into root's home on h1.
func (c *cluster) saveInHome(name, content string) {
	c.Helper()
	c.must(os.WriteFile(c.disk("h1")+"/root/"+name, []byte(content), 0o600))
}

// addUserWithKey creates a user on h1 who can log in there with a key.
func (c *cluster) addUserWithKey(name string) {
	c.Helper()
	c.sh(fmt.Sprintf(`useradd --create-home --uid 2001 --shell /bin/bash %[1]s
runuser -l %[1]s -c 'ssh-keygen -t ed25519 -N "" -f ~/.ssh/id_ed25519 && cp .ssh/id_ed25519.pub .ssh/authorized_keys'`, name))
}

func TestFiles(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.boot(2)
	c.follow("files.md", step{at: "luna node sync node001", status: 1})
	c.follow("reference/files.md")
	c.sh("luna file set / site; luna file set /etc/motd mode=0640; luna file list --node node001")
}

func TestAccounts(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.boot(1)
	c.addUserWithKey("alice")
	c.follow("accounts.md")
	c.shOn("h2", "luna node sync node001")
	c.follow("reference/accounts.md")
	c.sh("luna account update --dry-run; luna account update; luna account delete carol")
}

// TestClusterExample loads the example site. test/slurm follows the whole of "cluster.md".
func TestClusterExample(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	example, err := filepath.Abs("../../examples/cluster")
	if err != nil {
		t.Fatal(err)
	}
	c.sh(`luna node delete 'node*'
cp -r ` + example + ` site
luna apply -f site/cluster.yaml --yes
luna file set / site/files
luna group clone compute trial --files
luna node set node002 group=trial
luna file show /etc/slurm/slurm.conf --node login01 >slurm.conf
grep -Fx 'SlurmctldHost=h1(10.30.255.254)' slurm.conf
test "$(grep -o '^NodeName=[^ ]*' slurm.conf | xargs)" = 'NodeName=node001 NodeName=node002'
luna file show /etc/ssh/ssh_known_hosts --node node001 | sort | diff - <(luna node list --known-hosts | sort)
luna file show /etc/ssh/shosts.equiv --node node001 | grep -Fx 10.30.200.1`)
}

// addDeliveredBMC starts a Redfish service for a row of the delivery sheet in power.md.
func (c *cluster) addDeliveredBMC(row string) {
	cells := strings.Split(row, ",")
	address := netip.MustParsePrefix(cells[1] + "/16")
	board, err := c.Lab.HostWith(c.Context(), cells[0]+"bmc", lab.NIC{Network: "ipmi", Addresses: []netip.Prefix{address}})
	c.must(err)
	listener, err := board.Listen(cells[1] + ":443")
	c.must(err)
	redfishsim.Serve(c, listener, redfishsim.Config{
		User:     cells[2],
		Password: cells[3],
		Ports:    []redfishsim.Port{{ID: "1", MAC: fmt.Sprintf("52:54:00:00:00:%02x", address.Addr().As4()[3])}},
		Events:   []redfishsim.Event{{Severity: "Critical", Message: "Fan 3 has failed."}},
	})
}

func TestPower(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.sh("luna group set compute BMC= bmcsetup=; luna bmcsetup delete base; luna network delete ipmi")
	sheet := labtest.CodeBlocks(t, "../../docs/power.md", "Set up a new rack", 3)[0]
	c.saveInHome("delivery.csv", sheet)
	for _, row := range strings.Split(strings.TrimSpace(sheet), "\n")[1:] {
		c.addDeliveredBMC(row)
	}
	c.follow("power.md")
	c.sh("luna node show %compute --bmc; luna node console node001 --lines 200")
	c.follow("reference/bmcs.md")
}

func TestNetboot(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.boot(1)
	c.follow("netboot.md")
}

func TestAnsible(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.sh("mkdir -p .ansible/collections/ansible_collections/clustervision")
	c.copy("../../ansible", c.disk("h1")+"/root/.ansible/collections/ansible_collections/clustervision/luna")
	c.saveInHome("rack2.yml", labtest.CodeBlocks(t, "../../docs/ansible.md", "Describe groups and nodes", 2)[0])
	c.follow("ansible.md")
}

// TestMonitoring leaves the hardware report to TestHardware in the package test, whose machines really differ.
func TestMonitoring(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.boot(2)
	c.followSections("monitoring.md", []string{"Check the status", "Open the web page", "Connect Prometheus and Grafana"},
		step{at: "luna status", varies: `'h\d' leads|voter(, leads)? +\d+|cluster +h\d`},
		step{at: "luna web", varies: `key=\S+`},
	)
	c.sh("luna node hardware; luna node hardware %compute -o json")
	c.follow("reference/monitoring.md")
	c.follow("reference/api.md")
}

func TestTroubleshooting(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.boot(1)
	// The script sees the disks of the host, so it must only read.
	c.sh(`luna group set compute 'partscript=wipefs --no-act /dev/nvme9n1'; lpower node001 reset`)
	c.until("luna node list node001 -o plain | grep -w failed")
	c.follow("troubleshooting.md",
		step{at: "luna why", status: 1},
		step{at: "luna doctor", before: func() { c.until("luna node list node001 -o plain | grep -w up") }},
		step{at: "luna events", varies: `node001 +h\d`},
	)
}
