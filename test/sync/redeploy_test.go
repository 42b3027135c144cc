package sync

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/filesync"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/bmcsim"
	"github.com/clustervision/luna/test/site"
)

// The nodes have no kernel of their own. So these programs leave the requests in /tmp, where a machine finds them. test/slurm has a
// real kexec.
var restartPrograms = map[string]string{
	"systemctl": `echo "$1" >/tmp/new && mv /tmp/new /tmp/restart`,
	"kexec": `[ ! -e /tmp/locked ] || { echo 'kexec_file_load failed: Key was rejected by service'; exit 1; }
[ "$1 $2 $3 $4" = '-s -l kernel --initrd=initrd' ] && cp kernel initrd /tmp && printf %s "${5#--command-line=}" >/tmp/args`,
}

// addRestartPrograms changes the image and the running nodes.
func (c *cluster) addRestartPrograms() {
	for _, root := range append(lists.Map(c.nodes, func(n *node) string { return n.root }), c.path("tree")) {
		c.must(os.MkdirAll(root+"/usr/local/sbin", 0o755))
		for name, text := range restartPrograms {
			c.must(os.WriteFile(root+"/usr/local/sbin/"+name, []byte("#!/bin/sh\n"+text+"\n"), 0o755))
		}
	}
}

// machine restarts a node at the request of its system or of its BMC.
type machine struct {
	*node
	c     *cluster
	bmc   *bmcsim.Sim
	boots atomic.Int32 // since the first one
}

func (m *machine) run(ctx context.Context) {
	for calls := 0; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) { // poll interval
		how := strings.TrimSpace(read(m.root + "/tmp/restart"))
		if all := m.bmc.Calls(); len(all) > calls {
			how = all[calls]
			calls++
		}
		if how == "shutdown 1" {
			m.sshd.Kill9()
			m.bmc.SetPower(false)
			continue
		}
		if how == "" {
			continue
		}
		if err := m.restart(ctx, how); err != nil && ctx.Err() == nil {
			m.c.Errorf("%s: %s: %v", m.Name(), how, err)
		}
	}
}

func (m *machine) restart(ctx context.Context, how string) (err error) {
	m.sshd.Kill9()
	old := m.root
	m.root = m.c.path(fmt.Sprint(m.Name(), "-root", m.boots.Add(1)))
	if how == "kexec" {
		err = m.startLoaded(ctx, old+"/tmp/")
	} else {
		err = m.c.install(m.node, m.root)
	}
	if err != nil || read(m.root+"/etc/broken") != "" { // a broken system answers pings, but starts no services
		return err
	}
	if script := read(m.root + "/etc/boot-script"); script != "" {
		err = m.Command(ctx, "sh", "-c", script).Run()
	}
	return errors.Join(err, m.start(ctx, m.c.head, "host", "no"))
}

// startLoaded runs the installer with the command line and the token that kexec has received.
func (m *machine) startLoaded(ctx context.Context, dir string) error {
	initrd := read(dir + "initrd")
	if read(dir+"kernel") != "kernel\n" || len(initrd) < 1<<20 {
		return fmt.Errorf("kexec has the kernel %q and an initrd of %d bytes", read(dir+"kernel"), len(initrd))
	}
	size, err := strconv.ParseInt(initrd[54:62], 16, 16) // of the first file in a cpio archive
	if err = errors.Join(err, os.Mkdir(m.root, 0o755)); err != nil {
		return err
	}
	p, err := m.Install(lab.Booted{CommandLine: read(dir + "args"), Token: initrd[124:][:size]}, filepath.Join(m.c.Bin, "luna-install"), m.root, "--once")
	if err != nil {
		return err
	}
	return p.Wait(ctx)
}

// startMachines gives the nodes their BMCs.
func (c *cluster) startMachines() (all []*machine) {
	c.luna("bmcsetup", "add", "base", "-u", "admin", "-p", "sesame")
	c.luna("group", "set", "compute", "bmcsetup=base", "BMC=cluster")
	c.luna("node", "set", "*", "setupbmc=false")
	for i, n := range c.nodes {
		prefix := c.Address(9, byte(i+1))
		address := prefix.Addr()
		c.luna("node", "set", n.Name(), "BMC="+address.String())
		host, err := c.Lab.Host(c.Context(), n.Name()+"bmc", prefix)
		c.must(err)
		m := &machine{node: n, c: c, bmc: bmcsim.StartOn(c, host, netip.AddrPortFrom(address, 623), "admin", "sesame")}
		m.bmc.SetPower(true)
		done := make(chan struct{})
		go func() { defer close(done); m.run(c.Context()) }()
		c.Cleanup(func() { <-done })
		all = append(all, m)
	}
	return all
}

// build adds a file to the tree, and returns the new version, which is promoted.
func (c *cluster) build(file string) string {
	c.write("tree/"+file, "text")
	c.luna("osimage", "pack", "compute")
	var n api.Node
	c.must(c.head.JSON(c.Context(), &n, "node", "show", "node001"))
	return n.TargetVersion
}

// client returns a client of the first head.
func (c *cluster) client() *api.Client {
	return &api.Client{Base: api.SocketBase, HTTP: &http.Client{Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", c.head.Socket())
		},
	}}}
}

// redeploy checks the exit status of luna node redeploy, and returns stdout.
func (c *cluster) redeploy(status int, args ...string) string {
	c.Helper()
	out, err := c.head.Luna(c.Context(), append([]string{"node", "redeploy"}, args...)...)
	if failed, ok := errors.AsType[*site.Failure](err); ok && failed.Code == status {
		return strings.TrimSpace(out + "\n" + failed.Stderr)
	} else if err != nil || status != 0 {
		c.Fatalf("luna node redeploy %v: %v, want exit status %d\n%s", args, err, status, out)
	}
	return out
}

func TestRedeploy(t *testing.T) {
	c := newCluster(t, 2, 3, false)
	machines := c.startMachines()
	c.addRestartPrograms()
	restarts := func(want ...int32) {
		t.Helper()
		got := lists.Map(machines, func(m *machine) int32 { return m.boots.Load() })
		if !slices.Equal(got, want) {
			t.Errorf("the nodes have restarted %v times, want %v", got, want)
		}
	}

	version := c.build("etc/second")
	c.equal(c.redeploy(0, "*", "--dry-run"), fmt.Sprintf("node001: canary, would get version %[1]s by a reboot over SSH\nnode[002-003]: batch 2, would get version %[1]s by a reboot over SSH", version))
	restarts(0, 0, 0)
	c.equal(c.redeploy(0, "*"), "node[001-003]: redeployed to version "+version+" by a reboot over SSH")
	c.equal(c.redeploy(0, "*"), "node[001-003]: current")
	c.equal(c.redeploy(0, "*", "--check", "test -e /etc/second"), "node[001-003]: current")
	out := c.redeploy(1, "node001", "--check", "exit 3", "--timeout", "1s")
	if c.contains(out, "stopped: the current node node001 has failed"); strings.Contains(out, "roll back") {
		t.Errorf("no version was to change, but the output proposes a rollback:\n%s", out)
	}
	out, _ = c.head.Luna(t.Context(), "--timeout", "1s", "node", "redeploy", "node001", "--check", "exit 3") // the global option counts, too
	c.contains(out, "node001: failed")
	restarts(1, 1, 1)

	good := c.build("etc/third")
	c.write("node003-root1/tmp/locked", "")
	c.write("operator.pem", c.luna("cluster", "credential", "olga", "--role", "operator")+"\n")
	c.contains(c.redeploy(1, "*", "--kexec", "--server", "https://"+c.head.Addr.String(), "--credential", c.path("operator.pem")), "this needs the role admin")
	c.equal(c.redeploy(0, "*", "--kexec", "--check", "test -e /etc/third"), fmt.Sprintf(`node[001-002]: redeployed to version %[1]s by kexec
node003: redeployed to version %[1]s by a reboot over SSH
  note: no kexec: load the kernel: kexec_file_load failed: Key was rejected by service`, good))
	restarts(2, 2, 2)
	c.contains(c.luna("node", "show", "node001", "--script", "boot"), "imgargs kernel "+read(c.path("node001-root1/tmp/args"))+" ||")

	c.build("etc/broken")
	var report struct {
		Nodes    []struct{ Node, State string }
		Stopped  string
		Rollback []string
	}
	c.must(json.NewDecoder(strings.NewReader(c.redeploy(1, "*", "--timeout", "8s", "-o", "json"))).Decode(&report))
	c.equal(fmt.Sprint(report.Nodes, report.Stopped), "[{node001 failed} {node002 pending} {node003 pending}]the canary node001 has failed")
	c.equal(strings.Join(report.Rollback, "\n"), "luna osimage rollback compute --to "+good+"\nluna node redeploy node001")
	c.contains(c.redeploy(1, "node[002-003]", "--force", "--kexec", "--batch", "0"), "stopped: the canary node001 has failed with version")
	c.contains(c.redeploy(1, "node002", "--overrule", "--server", "https://"+c.head.Addr.String(), "--credential", c.path("operator.pem")), "this needs the role admin")
	c.contains(c.redeploy(0, "node002", "--overrule", "--dry-run"), "node002: canary")
	restarts(3, 2, 2)
	c.luna(strings.Fields(report.Rollback[0])[1:]...)
	c.contains(c.luna(strings.Fields(report.Rollback[1])[1:]...), "node001: redeployed to version "+good+" through the BMC")
	c.equal(fmt.Sprint(machines[0].bmc.Calls(), machines[1].bmc.Calls(), machines[2].bmc.Calls()), "[shutdown 1 power 1] [] []")

	c.luna("group", "set", "compute", "bmcsetup=")
	c.equal(c.redeploy(0, "node002", "--force"), "node002: redeployed to version "+good+" by a reboot over SSH")
	last, err := c.client().Node(t.Context(), "node002")
	c.must(err)
	if len(last.Boots) != 4 || slices.ContainsFunc(last.Boots[1:], func(b inventory.Boot) bool { return !b.Ordered }) {
		t.Errorf("want three ordered boots after the first boot: %+v", last.Boots)
	}

	c.write("conf", "{{ .Vars.cpus }}")
	c.luna("file", "add", "@slurm:/etc/slurm.conf", "content=@"+c.path("conf"), "template=true")
	c.luna("node", "set", "*", "tags+=slurm") // only a template that has worked is a reason to refuse
	c.contains(c.redeploy(1, "*", "--force", "--kexec"), "node001: failed: installed, but with a new problem: file /etc/slurm.conf")
	c.contains(c.redeploy(1, "node001"), "stopped: the current node node001 has failed")
	c.contains(c.luna("cluster", "status"), "the redeployment of node001 has failed")
	out, _ = c.head.Luna(t.Context(), "why", "node001") // the exit status is 1
	c.contains(out, "node/node001 (tags)")
	c.luna("group", "set", "compute", "vars.cpus=8")
	c.equal(c.redeploy(0, "*"), "node001: redeployed to version "+good+" by a reboot over SSH\n"+
		"node[002-003]: skipped: the node has its target version, but older files or accounts: luna node sync is enough")
	otherMachine(c, machines[2])
}

// otherMachine changes the MAC address of node003, whose machine continues to run with the address and the host keys of the node.
func otherMachine(c *cluster, m *machine) {
	const refusal = "another machine runs at the address of the node"
	c.luna("group", "set", "compute", "bmcsetup=base")
	boots := m.boots.Load()
	for _, mac := range []string{"52:54:00:00:00:22", ""} {
		c.luna("node", "set", "node003", "mac="+mac)
		c.await("all heads know the change", func() bool {
			all, err := c.client().Deployments(c.Context(), "node003", false, nil)
			return err == nil && !strings.Contains(all[0].Refusal, "until lately")
		})
		c.contains(c.redeploy(1, "node003", "--force", "--kexec"), refusal)
		c.contains(c.sync(1, "node003"), refusal)
		_, err := c.client().Kexec(c.Context(), "node003") // as a released client
		c.contains(fmt.Sprint(err), "has not booted with its present MAC address")
	}
	if isFile(m.root+"/tmp/kernel") || isFile(m.root+"/etc/slurm.conf") || m.boots.Load() > boots {
		c.Errorf("the earlier machine has got a kernel, a file or a restart: %v", m.bmc.Calls())
	}
	c.luna("node", "set", "node003", "mac=52:54:00:00:00:03")
	c.sync(0, "node003")
	c.equal(read(m.root+"/etc/slurm.conf"), "8")
}

// TestBusyNode gives node001 a job. The nodes share their processes, so only node001 takes the owner for an ordinary user.
func TestBusyNode(t *testing.T) {
	c := newCluster(t, 1, 2, false)
	const uid = 3999999999
	c.write("node001-root/etc/login.defs", fmt.Sprintln("UID_MIN", uid))
	c.write("node001-root/etc/passwd", read(c.path("node001-root/etc/passwd"))+fmt.Sprintf("alice:x:%d:100::/:/bin/sh\n", uid))
	setups, err := c.client().Setups(t.Context(), "node001", filesync.NoDrafts)
	c.must(err)
	machines := c.startMachines()
	c.addRestartPrograms()
	version := c.build("etc/second")

	job := exec.CommandContext(t.Context(), "sleep", "1h")
	job.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uid}}
	c.must(job.Start())
	const busy = "node001: busy: the node runs processes of alice"
	c.contains(c.redeploy(1, "*", "--dry-run"), busy, "node002: canary")
	c.contains(c.redeploy(1, "*"), busy, "node002: redeployed to version "+version, "--kill-jobs")
	c.contains(c.redeploy(1, "node001", "--force", "--kexec"), busy)
	s := c.openSession(t.Context(), setups.Nodes[0]) // as if the job had begun during the transfer
	c.equal(fmt.Sprint(s.Kexec("quiet", []byte("kernel"), nil, nil, true)), "the node runs processes of alice")
	s.Close()
	c.contains(c.redeploy(1, "node002", "--force", "-i", c.path("user")), "node002: busy: cannot look for jobs: the node refuses your SSH keys")
	c.contains(c.shell(c.head, 1, "luna node redeploy node001"), "node001: busy: cannot look for jobs: ") // without any key
	if boots := machines[0].boots.Load(); boots > 0 || machines[1].boots.Load() != 1 {
		t.Fatalf("the nodes have restarted %d and %d times", boots, machines[1].boots.Load())
	}
	c.equal(c.redeploy(0, "node001", "--kill-jobs"), "node001: redeployed to version "+version+" by a reboot over SSH")
	c.must(job.Process.Kill())
	_ = job.Wait() // reports the signal
}
