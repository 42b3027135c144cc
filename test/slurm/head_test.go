package slurm

import (
	"context"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/clustervision/luna/internal/transcript"
	"github.com/clustervision/luna/test/internal/sitetest"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
)

const (
	recipe  = "../../docs/cluster.md"
	example = "../../examples/cluster"
)

// exportfs replaces the program of this name, because a container has no NFS server in its kernel. Ganesha shares what /etc/exports
// names, from directories outside the container's overlay.
const exportfs = `#!/bin/sh -e
awk -F '[ (,]' '/^\// { printf "EXPORT { Export_Id = %d; Path = /var/lib/luna%s; Pseudo = %s; Protocols = 4; Squash = root_squash; FSAL { Name = VFS; } " \
	"CLIENT { Clients = %s; Access_Type = %s; } }\n", ++n, $1, $1, $2, toupper($3) }' /etc/exports >/etc/ganesha/exports.conf
kill -HUP "$(cat /run/ganesha/ganesha.pid)"
`

// head is a machine on which the commands of the pages run.
type head struct {
	*lab.Container
	t *testing.T
}

func (h *head) must(err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatal(err)
	}
}

func (h *head) try(ctx context.Context, script string) (string, error) {
	return h.Run(ctx, "bash", "-ec", "cd /root\n"+script)
}

func (h *head) run(ctx context.Context, script string) string {
	h.t.Helper()
	out, err := h.try(ctx, script)
	if err != nil {
		h.t.Fatalf("%v\n%s", err, out)
	}
	return out
}

// follow runs code blocks of a page.
func (h *head) follow(ctx context.Context, blocks ...string) string {
	h.t.Helper()
	return h.run(ctx, strings.Join(blocks, ""))
}

// start runs a server in the container, without the limits of the container's own processes.
func (h *head) start(ctx context.Context, name string, ready lab.Ready, argv ...string) {
	h.t.Helper()
	_, err := h.ServeCommand(ctx, name, ready, h.Command(ctx, argv...))
	h.must(err)
}

// newHead returns the head h1, which is also the Slurm controller and the file server.
func newHead(ctx context.Context, t *testing.T, l *lab.Lab, suite string) *head {
	t.Helper()
	if suite == debianTesting {
		t.Setenv("SYSTEMD_NSPAWN_UNIFIED_HIERARCHY", "1") // its systemd runs only with cgroup v2
	}
	h := newHeadAt(ctx, t, l, suite, "h1", 254)
	version := h.run(ctx, "slurmctld -V | cut -d' ' -f2")
	t.Log("Slurm", version)
	if version < slurmOf[suite] {
		t.Fatalf("want Slurm %s or later: make clean removes old trees", slurmOf[suite])
	}
	return h
}

// headPackages returns the packages that docs/cluster.md installs on a head. The tests build their images elsewhere.
func headPackages(t *testing.T, name string) []string {
	t.Helper()
	examples := transcript.Read(t, recipe).Examples()
	install := examples[slices.IndexFunc(examples, func(e *transcript.Example) bool { return e.Host == name })]
	list := strings.NewReplacer("apt install", "", "nfs-kernel-server", "nfs-ganesha nfs-ganesha-vfs", "buildah", "").Replace(install.Command)
	return append(strings.Fields(list), "ipxe", "openssh-client", "tzdata", "adduser")
}

// newHeadAt boots a head with its packages and a running agent. A container must not set the clock, so chronyd gets the option -x.
func newHeadAt(ctx context.Context, t *testing.T, l *lab.Lab, suite, name string, lastByte byte, shares ...string) *head {
	t.Helper()
	h := &head{t: t}
	bin := sitetest.Bin(t)
	packages := headPackages(t, name)
	root := labtest.CopyTree(t, treeOf(t, suite, "slurm-head", packages))
	for name, text := range map[string]string{
		"etc/default/chrony":                           "DAEMON_OPTS=-x\n",
		"etc/systemd/system/chrony.service.d/lab.conf": "[Unit]\nConditionCapability=\n",
		"etc/systemd/system/nfs-ganesha.service":       "", // masked
		"etc/systemd/system/run-rpc_pipefs.mount":      "",
		"etc/ganesha/exports.conf":                     "",
		"etc/ganesha/ganesha.conf": `NFS_CORE_PARAM { Protocols = 4; Enable_NLM = false; Enable_RQUOTA = false; Allow_Set_Io_Flusher_Fail = true; }
NFSV4 { Graceless = true; Only_Numeric_Owners = true; }
%include /etc/ganesha/exports.conf
`,
	} {
		file := filepath.Join(root, name)
		h.must(os.MkdirAll(filepath.Dir(file), 0o755))
		h.must(os.WriteFile(file, []byte(text), 0o644))
	}
	installed := filepath.Join(l.Dir(), name+".installed")
	if out, err := exec.CommandContext(ctx, "make", "-s", "-C", "../..", "install-client", "install-head", "DESTDIR="+installed).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	host, err := l.Host(ctx, name, netip.PrefixFrom(netip.AddrFrom4([4]byte{10, 30, 255, lastByte}), 16))
	h.must(err)
	h.Container, err = host.Boot(ctx, root, append(shares, bin, l.Dir())...)
	h.must(err)
	h.run(ctx, "cp -r "+installed+"/usr /; for dir in home opt; do mkdir /var/lib/luna/$dir; mount --bind /var/lib/luna/$dir /$dir; done")
	hasSocket := func(*lab.Process) error { return h.Command(ctx, "test", "-S", "/run/luna/luna.sock").Run() }
	h.start(ctx, "agent", hasSocket, "luna", "agent", "--data-dir", "/var/lib/luna/data")
	if slices.Contains(packages, "nfs-ganesha") {
		h.must(h.Write(ctx, "/usr/local/sbin/exportfs", exportfs, 0o755))
		h.run(ctx, "mkdir -p /run/ganesha")
		h.start(ctx, "ganesha", lab.Listens("tcp", 2049), "ganesha.nfsd", "-F", "-L", "STDERR", "-p", "/run/ganesha/ganesha.pid")
	}
	return h
}

const initCluster = "luna cluster init --frontend-address 10.30.255.254\n"

// withoutMPI suits the example to an image without the library PMIx.
const withoutMPI = "sed -i /^MpiDefault/d site/files/etc/slurm/slurm.conf.tmpl\n"

// oneNode reduces the example to node001, without a router.
const oneNode = `sed -i -e '/^  login01:/,/^$/d' -e '/^  node002:/d' -e '/gateway:\|dns_forwarders:/d' site/cluster.yaml
`

// configure does the steps of docs/cluster.md after the import, for one head and one node. The script changes the copy of the example.
func (h *head) configure(ctx context.Context, script string) {
	h.t.Helper()
	h.follow(ctx, labtest.CodeBlocks(h.t, recipe, "Copy the example", 1)[0], oneNode, script)
	steps := labtest.CodeBlocks(h.t, recipe, "Describe the cluster", 2)
	h.follow(ctx, steps[0], strings.Replace(steps[1], "adduser", "useradd --create-home --shell /bin/bash", 1))
	h.run(ctx, "site/configure-head")
}
