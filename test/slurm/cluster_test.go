package slurm

import (
	"context"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/internal/transcript"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
)

const (
	password = "correct-horse-7"
	// laptop is the address of a user beyond the router of the campus network.
	laptop = "198.51.100.7"
	// mpiOutput is what the example program prints on two nodes.
	mpiOutput = "process 0 of 2 on node001.cluster\nprocess 1 of 2 on node002.cluster"
)

// cluster is the site of docs/cluster.md: three heads with systemd, three emulated nodes, and a user's machine.
type cluster struct {
	*head    // h1
	lab      *lab.Lab
	page     *transcript.Page
	heads    map[string]*head
	campus   *lab.Host
	archives []string // the results of the next commands of buildah
	token    string
	typed    int // the number of commands
}

// TestCluster follows docs/cluster.md with the installed example.
func TestCluster(t *testing.T) {
	soak.Only(t, "three images and three emulated machines need minutes")
	labtest.RequireRoot(t)
	t.Run("Debian12", func(t *testing.T) { followRecipe(t, debian12, "12") })
	t.Run("Debian13", func(t *testing.T) { followRecipe(t, debian13, "13") })
}

func followRecipe(t *testing.T, suite, release string) {
	c := &cluster{page: transcript.Read(t, recipe), heads: map[string]*head{}}
	images := buildImages(t, c.page, suite, release)
	c.archives = []string{images + "/first.tar", images + "/second.tar"}
	ctx := labtest.Context(t, 90*time.Minute)
	c.start(ctx, t, suite, images)

	c.follow(ctx, "Copy the example")
	c.run(ctx, "sed -i 's/eno2/enp0s16/; s/192.0.2.53/10.30.250.1/' site/cluster.yaml; ln -sf /usr/share/zoneinfo/Asia/Kolkata /etc/localtime")
	c.follow(ctx, "Join the heads", "Build the image", "Describe the cluster", "Configure the heads")
	c.switchOn(ctx)
	c.follow(ctx, "The first job")
	if c.typed > 20 {
		t.Errorf("the first job needs %d commands, want at most 20", c.typed)
	}
	c.follow(ctx, "Jobs without Slurm")
	c.checkNodes(ctx)

	c.follow(ctx, "Add a user", "Add a node")
	c.expect(ctx, "bob", "ssh node002 id -un", "bob")
	c.expect(ctx, "bob", "ssh node001 ssh-keygen -F node003 -f /etc/ssh/ssh_known_hosts | grep -c ssh-ed25519", "1")
	c.expect(ctx, "bob", "sinfo -ho %N", "node[001-003]")
	c.checkTypo(ctx)

	c.heads["h2"].Kill9()
	c.follow(ctx, "Update the image")
	c.expect(ctx, "alice", "srun -N 2 which htop", "/usr/bin/htop\n/usr/bin/htop")
	c.expect(ctx, "alice", "which htop || echo old", "old")
	c.expect(ctx, "bob", "mpicc /usr/local/share/hello.c && srun -N 2 ./a.out && mpirun --host node001,node002 ./a.out", mpiOutput+"\n"+mpiOutput)

	c.run(ctx, "ln -s "+images+"/first.tar next.tar")
	c.follow(ctx, "Try another image on one node")
	c.expect(ctx, "alice", "srun -w node002 bash -c 'which htop || echo other; ulimit -l'; srun -N 2 ./hello", "other\nunlimited\n"+mpiOutput)
}

// buildImages runs the page's two builds outside the lab, where they reach the mirror. The directory has their results.
func buildImages(t *testing.T, page *transcript.Page, suite, release string) string {
	t.Helper()
	file, err := os.ReadFile(example + "/Containerfile")
	if err != nil {
		t.Fatal(err)
	}
	script := `set -e; mkdir -p "$1"/site; cd "$1"; exec >&2
cat >site/Containerfile <<'END'
` + string(file) + `END
printf '[storage]\ndriver = "vfs"\ngraphroot = "%s/images"\nrunroot = "%s/run"\n' "$1" "$1" >storage.conf
export CONTAINERS_STORAGE_CONF=$1/storage.conf BUILDAH_ISOLATION=chroot BUILDAH_LAYERS=true
mmdebstrap --variant=minbase --dpkgopt=force-unsafe-io bookworm base ${LUNA_LAB_MIRROR:+"$LUNA_LAB_MIRROR"}
awk '/^deb /{ printf "Types: deb\nURIs: %s\nSuites: %s\nComponents: main\n\n", $2, $3 }' base/etc/apt/sources.list >base/etc/apt/sources.list.d/debian.sources
rm base/etc/apt/sources.list
base=$(buildah from scratch); buildah add $base base /; buildah commit --rm $base docker.io/library/debian:12
` + page.Find(t, "Build the image", "buildah").Command + `; mv compute.tar first.tar
` + page.Find(t, "Update the image", "sed").Command + `
` + page.Find(t, "Update the image", "buildah").Command + `; mv compute.tar second.tar
rm -r images base`
	script = strings.NewReplacer("bookworm", suite, "debian:12", "debian:"+release).Replace(script)
	dir, err := lab.ScriptTree(t.Context(), "cluster-images", script, labtest.Log(t))
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// start creates the heads, the campus network, and the name server of the site.
func (c *cluster) start(ctx context.Context, t *testing.T, suite, images string) {
	c.lab = labtest.New(t, "site")
	for i, name := range []string{"h1", "h2", "h3"} {
		c.heads[name] = newHeadAt(ctx, t, c.lab, suite, name, byte(254-i), images)
	}
	c.head = c.heads["h1"]
	var err error
	router := []netip.Prefix{netip.MustParsePrefix("192.0.2.1/24"), netip.MustParsePrefix(laptop + "/32")}
	c.campus, err = c.lab.HostWith(ctx, "campus", lab.NIC{Network: "campus", Addresses: router})
	c.must(err)
	gateway, err := c.lab.Host(ctx, "gateway", netip.MustParsePrefix("10.30.250.1/16"))
	c.must(err)
	_, err = gateway.Serve(ctx, "dns", lab.Listens("udp", 53), "dnsmasq", "--no-daemon", "--conf-file=/dev/null", "--no-resolv", "--no-hosts",
		"--local=/#/", "--host-record=www.example.org,192.0.2.80")
	c.must(err)
	c.must(os.WriteFile(filepath.Join(c.lab.Dir(), "askpass"), []byte("#!/bin/sh\necho "+password+"\n"), 0o755))
}

// switchOn boots the nodes, and waits until a user can work.
func (c *cluster) switchOn(ctx context.Context) {
	for _, config := range []lab.MachineConfig{
		{Name: "login01", MAC: net.HardwareAddr{0x52, 0x54, 0, 0, 10, 1}, SecondCard: true, SecondNetwork: "campus"},
		{Name: "node001", MAC: net.HardwareAddr{0x52, 0x54, 0, 0, 0, 1}},
		{Name: "node002", MAC: net.HardwareAddr{0x52, 0x54, 0, 0, 0, 2}},
	} {
		config.MemoryMiB = 2048
		config.Life = 90 * time.Minute
		machine, err := c.lab.Machine(ctx, config)
		c.must(err)
		c.t.Cleanup(machine.Kill)
	}
	c.run(ctx, "luna boot '*' --timeout 20m")
	c.run(ctx, `for node in login01 node001 node002; do ssh -o BatchMode=yes -o ConnectionAttempts=600 $node 'until test -d /home/alice; do sleep 1; done'; done`)
	c.must(os.WriteFile(filepath.Join(c.lab.Dir(), "known_hosts"), []byte(c.run(ctx, "luna node list --known-hosts")+"\n"), 0o644))
}

// checkNodes verifies what the page promises besides the job.
func (c *cluster) checkNodes(ctx context.Context) {
	c.run(ctx, "echo shared >/opt/readme")
	c.expect(ctx, "alice", "ip -o route show default | cut -d' ' -f1-5", "default via 192.0.2.1 dev enp0s16")
	c.expect(ctx, "alice", "srun -N 1 ssh login01 ssh node002 cat /opt/readme", "shared")
	c.expect(ctx, "alice", "ssh node001 getent hosts www.example.org | xargs", "192.0.2.80 www.example.org")
	c.expect(ctx, "alice", "date +%z; ssh node001 date +%z", "+0530\n+0530")
	c.expect(ctx, "alice", "ssh node001 chronyc waitsync 120 >/dev/null && echo synchronized", "synchronized")
	c.expect(ctx, "alice", "ls ~/.ssh/id_* 2>/dev/null; for user in root bob; do ssh -qo BatchMode=yes $user@node001 true || echo refused; done", "refused\nrefused")
	for name, h := range c.heads {
		if out := h.run(ctx, "for node in login01 node001; do ssh -o BatchMode=yes $node systemctl is-system-running --wait; done"); out != "running\nrunning" {
			c.t.Errorf("from %s, the nodes are %q", name, out)
		}
	}
	c.run(ctx, "test -x /home/alice/hello")
	if out, err := c.try(ctx, "luna status --check"); err != nil {
		c.t.Errorf("the site has a problem:\n%s", out)
	}
	if out := c.run(ctx, "site/configure-head; luna apply -f site/cluster.yaml; luna file set / site/files; luna node sync '*' --dry-run"); strings.Contains(out, "changed /") || !strings.Contains(out, "login01,node[001-002]: unchanged") {
		c.t.Errorf("the repeated commands change something:\n%s", out)
	}
}

// checkTypo verifies that a wrong key or value in slurm.conf stays a draft and stops no service, and that a changed sshd_config takes effect.
func (c *cluster) checkTypo(ctx context.Context) {
	const (
		update = "luna file set / site/files; luna node sync node001,login01"
		works  = "site/configure-head; systemctl is-active slurmctld; ssh node001 systemctl is-active slurmd; ssh node001 cat /etc/slurm/slurm.conf | diff - /etc/slurm/slurm.conf"
	)
	c.run(ctx, "cp -r site good; echo Banner /etc/debian_version >>site/files/etc/ssh/sshd_config.d/cluster.conf; "+update)
	c.run(ctx, "until ssh login01 true 2>&1 | grep -q '^[0-9]'; do sleep 1; done; cp -r good/files site; "+update)
	for _, typo := range []string{"$aProctrakType=x", "s,cons_tres,cons_tress,"} {
		c.run(ctx, "cp -r good/files site; sed -i '"+typo+"' site/files/etc/slurm/slurm.conf.tmpl")
		if out, err := c.try(ctx, update); err == nil {
			c.t.Errorf("the sync accepts %s in slurm.conf:\n%s", typo, out)
		}
		c.run(ctx, works)
	}
	c.run(ctx, "cp -r good/files site; "+update+"; "+works+"; ! ssh login01 systemctl is-active slurmd")
}

// asUser runs a command on the login node, for a user who comes from beyond the campus router with a password.
func (c *cluster) asUser(ctx context.Context, user, command string) (string, error) {
	ssh := c.campus.Command(ctx, "ssh", "-F", "none", "-b", laptop, "-o", "UserKnownHostsFile="+filepath.Join(c.lab.Dir(), "known_hosts"),
		"-o", "StrictHostKeyChecking=yes", "-o", "PreferredAuthentications=password", user+"@192.0.2.20", command)
	ssh.Env = append(os.Environ(), "SSH_ASKPASS_REQUIRE=force", "SSH_ASKPASS="+filepath.Join(c.lab.Dir(), "askpass"))
	out, err := ssh.CombinedOutput()
	return strings.TrimSpace(chance.ReplaceAllString(string(out), "")), err
}

// chance matches the lines of srun about a job that had to wait, and Open MPI's remark that its ssh has started first.
var chance = regexp.MustCompile(`(?m)^(srun: (job \d+ (queued and waiting for|has been allocated) resources|Required node not available.*)|.* plm:rsh: Warning: setpgid.*)\n`)

func (c *cluster) expect(ctx context.Context, user, command, want string) {
	c.t.Helper()
	if out, err := c.asUser(ctx, user, command); err != nil || out != want {
		c.t.Errorf("%s runs %s: %v\ngot:\n%s\nwant:\n%s", user, command, err, out, want)
	}
}

// follow types the commands of sections, and compares their output with the page.
func (c *cluster) follow(ctx context.Context, sections ...string) {
	c.t.Helper()
	for _, e := range c.page.Examples() {
		if !slices.Contains(sections, e.Section) {
			continue
		}
		begin := time.Now()
		out, err := c.typeIn(ctx, e)
		c.t.Logf("%s# %s (%v)\n%s", e.Host, e.Command, time.Since(begin).Round(time.Second), out)
		c.must(err)
		e.Check(c.t, out)
		c.typed++
	}
}

func (c *cluster) typeIn(ctx context.Context, e *transcript.Example) (string, error) {
	command := strings.Replace(e.Script(), "TOKEN", c.token, 1)
	switch program, _, _ := strings.Cut(command, " "); {
	case e.Host == "laptop":
		return c.asUser(ctx, "alice", "true")
	case e.Host == "login01":
		return c.asUser(ctx, "alice", command)
	case program == "buildah":
		command = "ln -sf " + c.archives[0] + " compute.tar"
		c.archives = c.archives[1:]
	case program == "adduser":
		command = "{ echo " + password + "; echo " + password + "; yes ''; } | " + command
	}
	out, err := transcript.OnTerminal(c.heads[e.Host].Command(ctx, "bash", "-c", "cd /root; "+command))
	if token := regexp.MustCompile(`(?m)^luna1\.\S+`).FindString(out); token != "" {
		c.token = token
	}
	return out, err
}
