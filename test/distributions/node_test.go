package distributions

import (
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/test/imagetest"
	"github.com/clustervision/luna/test/internal/sitetest"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// patience is the time for one step of an emulated machine.
const patience = time.Hour

// A boot is a case for luna osimage test, and has a group of its own. Each test ends with a sync.
type boot struct {
	name     string
	settings string // of the group
	firmware string
	check    string
}

var boots = []boot{
	{"tmpfs", "root=tmpfs", "bios", onlyOurTimeServer},
	{"compressed root", "root=compressed", "uefi", "findmnt --types overlay /"},
	// This option makes the kernel itself unpack the complete initrd.
	{"complete initrd", "kernopts=net.ifnames=0", "bios", "ip link show eth0"},
	{"disk", "root=disk", "uefi", "test -d /sys/firmware/efi"},
}

const (
	timeServer = "10.30.250.123"
	// chrony also lists the pools whose names it cannot resolve.
	onlyOurTimeServer = `chronyc -c sources -a; test "$(chronyc -c sources -a | cut -d , -f 3)" = ` + timeServer
)

func (b boot) group() string { return strings.ReplaceAll(b.name, " ", "-") }

// A cluster has one head, which runs on this machine, and the image "compute" of a system.
type cluster struct {
	system system
	site   *site.Site
	tree   string
	kvm    bool
	log    io.Writer // for commands and their output
}

func newCluster(t *testing.T, s system, tree string, kvm bool) cluster {
	t.Helper()
	dir := filepath.Join(*logs, s.id)
	must(t, os.RemoveAll(dir))
	must(t, os.Mkdir(dir, 0o755))
	log, err := os.Create(filepath.Join(dir, "commands.log"))
	must(t, err)
	l := labtest.New(t, "distros")
	t.Cleanup(func() {
		must(t, log.Close())
		const keep = `find "$1" -maxdepth 3 \( -name '*.console' -o -name '*.log' -o -path '*/tests/*' \) -type f -exec install -m 644 -t "$2" {} +`
		imagetest.Run(t, "sh", "-c", keep, "sh", l.Dir(), dir)
	})
	c := cluster{s, sitetest.Mesh(t.Context(), t, l, sitetest.Bin(t), 1), tree, kvm, log}
	_, err = c.site.ServeDHCP(t.Context())
	must(t, err)
	return c
}

// run runs a script with luna in its path, and returns the output. The script has the network of this machine.
func (c cluster) run(t *testing.T, script string) string {
	t.Helper()
	return c.execute(t, exec.CommandContext(t.Context(), "bash", "-ec", script), script)
}

// runOnHead is like run, in the network of the nodes.
func (c cluster) runOnHead(t *testing.T, script string) string {
	t.Helper()
	return c.execute(t, c.site.Heads[0].Command(t.Context(), "bash", "-ec", script), script)
}

func (c cluster) execute(t *testing.T, cmd *exec.Cmd, script string) string {
	t.Helper()
	fmt.Fprintf(c.log, "%s# %s\n", time.Now().Format(time.TimeOnly), script)
	var out strings.Builder
	cmd.Stdout = io.MultiWriter(&out, c.log)
	cmd.Stderr = cmd.Stdout
	cmd.Env = append(os.Environ(), "PATH="+c.site.Bin+":"+os.Getenv("PATH"), "LUNA_SOCKET="+c.site.Heads[0].Socket(), "HOME="+c.site.Lab.Dir(), "TREE="+c.tree)
	if err := cmd.Run(); err != nil {
		text := out.String()
		t.Fatalf("%s: %v\n%s", script, err, text[max(0, len(text)-8000):])
	}
	return out.String()
}

// inImage runs commands in the shell of an image.
func (c cluster) inImage(t *testing.T, image, commands string) {
	t.Helper()
	c.run(t, "luna osimage shell "+image+" bash -ec "+quote(c.system.script(commands)))
}

// kernOpts returns the kernel options of all images. With KVM, the kernel runs as on a real node.
func (c cluster) kernOpts() string {
	if c.kvm {
		return "console=ttyS0"
	}
	return sitetest.KernOpts
}

// build completes the image, adds the groups of all boots, and builds a version. It returns the version of the kernel.
func (c cluster) build(t *testing.T) (kernel string) {
	t.Helper()
	c.run(t, `luna network set cluster ntp_servers=`+timeServer+`
		luna osimage add compute path=$TREE kernopts=`+quote(c.kernOpts())+`
		mkdir -m 700 ~/.ssh
		ssh-keygen -q -t ed25519 -N '' -f ~/.ssh/id_ed25519
		luna account add root uid= ssh_keys=@$HOME/.ssh/id_ed25519.pub`)
	c.inImage(t, "compute", c.system.install+"\n"+c.system.extra)
	for _, b := range boots {
		c.run(t, "luna group add "+b.group()+" osimage=compute BOOTIF=cluster "+b.settings)
	}
	for line := range strings.Lines(c.run(t, "luna osimage build compute")) {
		if strings.Contains(line, "warning") {
			t.Log(line)
		}
	}
	var image api.OSImage
	must(t, c.site.Heads[0].JSON(t.Context(), &image, "osimage", "show", "compute"))
	return image.Versions[0].KernVer
}

func (c cluster) testImage(t *testing.T, b boot) {
	out := c.run(t, fmt.Sprintf("luna osimage test compute --group %s --firmware %s --timeout %s --check %s", b.group(), b.firmware, patience, quote(b.check)))
	if !regexp.MustCompile(`(?m)^\s*ok\s+sync`).MatchString(out) {
		t.Errorf("the test has not checked a sync:\n%s", out)
	}
}

// A node is a virtual machine in the network of the head.
type node struct {
	name, address, mac string
}

// add returns the command that adds the node to a group.
func (n node) add(group string) string {
	return fmt.Sprintf("luna node add %s group=%s mac=%s BOOTIF=%s", n.name, group, n.mac, n.address)
}

// switchOn starts the machine of a node, and waits until root can log in.
func (c cluster) switchOn(t *testing.T, n node, config lab.MachineConfig) *lab.Machine {
	t.Helper()
	mac, err := net.ParseMAC(n.mac)
	must(t, err)
	config.Name, config.MAC, config.KVM, config.Life = n.name, mac, c.kvm, 4*patience
	machine := sitetest.SwitchOn(t, c.site.Lab, config)
	const failure = `Kernel panic|stage=failed|emergency mode`
	if line := sitetest.Wait(t, machine, patience, lab.LoginPrompt(n.name)+"|"+failure); regexp.MustCompile(failure).MatchString(line) {
		t.Fatalf("%s does not boot: %s", n.name, line)
	}
	c.runOnHead(t, "timeout 600 sh -c "+quote("until "+n.ssh("true")+"; do sleep 2; done"))
	return machine
}

// ssh returns the command that runs a script on the node.
func (n node) ssh(script string) string {
	const options = "-F none -i ~/.ssh/id_ed25519 -o BatchMode=yes -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -o LogLevel=ERROR"
	return "ssh " + options + " root@" + n.address + " " + quote("bash -ec "+quote(script))
}

// kexec boots a stateless node, and then restarts it without its firmware.
func (c cluster) kexec(t *testing.T) {
	n := node{"node001", "10.30.0.1", "52:54:00:00:00:01"}
	c.run(t, n.add("tmpfs"))
	c.switchOn(t, n, lab.MachineConfig{MemoryMiB: 6144})
	out := c.runOnHead(t, fmt.Sprintf(`luna node set %[1]s kernopts=site.boot=second
		luna node redeploy %[1]s --force --kexec --timeout %[2]s -i ~/.ssh/id_ed25519 --check 'grep site.boot=second /proc/cmdline'`, n.name, patience))
	if !strings.Contains(out, " by kexec") {
		t.Errorf("the node has used its firmware:\n%s", out)
	}
}
