package security

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// secrets are texts that no attacker may read, by description.
var secrets = map[string]string{
	"the password of the BMC":     "S3cretBMC",
	"the postscript of the group": "S3cretScript",
	"/etc/shadow in the osimage":  "S3cretShadow",
	"a secret file":               "S3cretFile",
	"a secret file in a plan":     base64.StdEncoding.EncodeToString([]byte("S3cretFile")),
	"the password of an account":  "S3cretHash",
	"a private key":               "PRIVATE KEY",
}

// Addresses of heads and attackers. The campus is a network that is not in the inventory. The first head has an address
// there.
const (
	campusHead = "172.30.0.1"
	poolSize   = 200
)

// cluster is the target of the attacks.
type cluster struct {
	*site.Site
	first    *site.Head
	victim   *lab.Node  // node001, which has booted; attackers have a shell on the node
	booting  *lab.Node  // node002, which boots during the attacks
	artifact string     // SHA-256 of the image
	lastBoot lab.Booted // of victim
	boots    int
}

// newCluster creates three heads, an image with secrets and two nodes, and boots the first node.
func newCluster(t *testing.T) *cluster {
	t.Helper()
	l := labtest.New(t, "security")
	for _, dir := range []string{l.Dir(), filepath.Dir(l.Dir())} { // allow access for all users, so only the modes of Luna's files protect the files
		must(t, os.Chmod(dir, 0o755))
	}
	bin, err := site.Bin()
	must(t, err)
	c := &cluster{Site: &site.Site{Lab: l, Bin: bin}}
	ctx := t.Context()
	for i, more := range [][]lab.NIC{{{Network: "campus", Addresses: []netip.Prefix{netip.MustParsePrefix(campusHead + "/24")}}}, nil, nil} {
		h, err := c.AddOn(ctx, "", fmt.Sprintf("h%d", i+1), netip.AddrFrom4([4]byte{10, 30, 255, byte(254 - i)}), more...)
		must(t, err)
		// The default: without --bind, the head listens on every address.
		must(t, h.StartAs(ctx, "--name", h.Name, "--data-dir", h.Dir(), "--socket", h.Socket()))
	}
	c.first = c.Heads[0]
	must(t, c.Mesh(ctx))
	must(t, c.Settle(ctx))

	tree := filepath.Join(l.Dir(), "tree")
	for file, text := range map[string]string{
		"boot/vmlinuz-6.1.0": "kernel\n", "boot/initrd.img-6.1.0": "initrd\n", "lib/modules/6.1.0/modules.dep": "\n",
		"etc/shadow": "root:" + secrets["/etc/shadow in the osimage"] + ":20000::::::\n", "etc/passwd": "root:x:0:0:root:/root:/bin/sh\n",
		"etc/group": "root:x:0:\n",
	} {
		must(t, os.MkdirAll(filepath.Dir(filepath.Join(tree, file)), 0o755))
		must(t, os.WriteFile(filepath.Join(tree, file), []byte(text), 0o600))
	}
	for _, args := range [][]string{
		{"network", "add", "-n", "cluster", "-N", site.Network.Addr().String(), "-P", "16"},
		{"cluster", "makedhcp", "-N", "cluster", "-s", "10.30.128.1", "-e", fmt.Sprintf("10.30.128.%d", poolSize)},
		{"osimage", "add", "-n", "compute", "-p", tree},
		{"osimage", "pack", "compute", "--copy_boot"},
		{"bmcsetup", "add", "-n", "base", "-u", "admin", "-p", secrets["the password of the BMC"]},
		{"group", "add", "-n", "compute", "-o", "compute", "-N", "cluster"},
		{"group", "change", "compute", "-b", "base"},
		{"node", "add", "-g", "compute", "-n", "node[001-003]"},
		{"node", "change", "node001", "--mac", mac(1).String()},
		{"node", "change", "node002", "--mac", mac(2).String()},
		{"node", "change", "node003", "--mac", mac(3).String()},
	} {
		c.luna(t, args...)
	}
	_, err = c.first.LunaIn(ctx, "true # "+secrets["the postscript of the group"]+"\n", "group", "change", "compute", "--postscript")
	must(t, err)
	must(t, site.Until(ctx, 20*time.Second, "a head holds DHCP", func() error {
		_, err := c.Holder(ctx, c.first)
		return err
	}))
	var o struct{ Tarball string }
	must(t, c.first.JSON(ctx, &o, "osimage", "show", "compute"))
	c.artifact = o.Tarball

	c.victim, err = l.Node(ctx, lab.NodeConfig{Name: "node001", MAC: mac(1)})
	must(t, err)
	c.booting, err = l.Node(ctx, lab.NodeConfig{Name: "node002", MAC: mac(2)})
	must(t, err)
	c.lastBoot, err = c.boot(t, c.victim)
	must(t, err)
	return c
}

func mac(i int) net.HardwareAddr { return net.HardwareAddr{0x52, 0x54, 0, 0, 0, byte(i)} }

// boot boots a simulated node, and waits until the inventory has the status install.success.
func (c *cluster) boot(t *testing.T, n *lab.Node) (lab.Booted, error) {
	ctx, began := labtest.Context(t, time.Minute), time.Now()
	booted, err := n.Boot(ctx)
	if err != nil {
		return booted, err
	}
	c.boots++
	root := filepath.Join(c.Lab.Dir(), fmt.Sprintf("%s-root%d", n.Name(), c.boots))
	if err := os.Mkdir(root, 0o755); err != nil {
		return booted, err
	}
	p, err := n.Install(booted, filepath.Join(c.Bin, "luna-install"), root, "--once")
	if err == nil {
		err = p.Wait(ctx)
	}
	if err != nil {
		return booted, err
	}
	return booted, site.Until(ctx, 10*time.Second, "the success of "+n.Name()+" is known", func() error {
		var known site.NodeStatus
		if err := c.first.JSON(ctx, &known, "node", "show", n.Name()); err != nil {
			return err
		}
		if known.Status == nil || known.Status.Stage != "install.success" || known.Status.Time.Before(began) {
			return fmt.Errorf("the last report is %+v", known.Status)
		}
		return nil
	})
}

// stage returns an error if the node has a different stage.
func (c *cluster) stage(ctx context.Context, node, want string) error {
	stage, _, err := c.first.Stage(ctx, node)
	if err == nil && stage != want {
		err = fmt.Errorf("%s is at stage %q, not %q", node, stage, want)
	}
	return err
}

// whileBooting runs an attack while node002 boots. The boot must succeed.
func (c *cluster) whileBooting(t *testing.T, attack func()) {
	t.Helper()
	done := make(chan error, 1)
	start := time.Now()
	go func() {
		_, err := c.boot(t, c.booting)
		done <- err
	}()
	attack()
	if err := <-done; err != nil {
		t.Errorf("a node cannot boot during the attack: %v", err)
	}
	t.Logf("a node booted in %.1f s during the attack", time.Since(start).Seconds())
}

// luna runs a luna command on the first head. If the command fails, the test stops.
func (c *cluster) luna(t *testing.T, args ...string) string {
	t.Helper()
	out, err := c.first.Luna(t.Context(), args...)
	must(t, err)
	return out
}

// asNobody runs a program on a host as the user nobody, and returns the output of stdout and stderr.
func asNobody(t *testing.T, on *lab.Host, argv ...string) string {
	t.Helper()
	const nobody = "65534"
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	cmd := on.Command(ctx, append([]string{"setpriv", "--reuid", nobody, "--regid", nobody, "--clear-groups", "--no-new-privs"}, argv...)...)
	cmd.Dir = "/"
	out, _ := cmd.CombinedOutput() // most attacks fail
	return string(out)
}

// curl sends a request as the user nobody, and returns the response with headers.
func curl(t *testing.T, on *lab.Host, url string, args ...string) string {
	t.Helper()
	return asNobody(t, on, append([]string{"curl", "-sSgi", "--max-time", "5", url}, args...)...)
}

// leaks fails the test if the text contains a secret.
func leaks(t *testing.T, what, text string) {
	t.Helper()
	for name, secret := range secrets {
		if strings.Contains(text, secret) {
			t.Errorf("%s shows %s", what, name)
		}
	}
}

var tokenInScript = regexp.MustCompile(`luna\.token=([A-Za-z0-9_.=-]+)`)

// steal tries to read the secrets of a node from a head. base is a URL like http://ADDRESS:7050. steal sends all
// requests that are possible without a credential, and tries every token in the responses and in tokens.
func (c *cluster) steal(t *testing.T, from *lab.Host, base, node string, hw net.HardwareAddr, tokens ...string) {
	t.Helper()
	tokens = slices.Clone(tokens)
	host := regexp.MustCompile(`^http://(.*):\d+$`).FindStringSubmatch(base)[1]
	for _, url := range []string{
		base + "/luna?step=boot", base + "/luna?step=boot&mac=" + hw.String(),
		base + "/luna?step=discovery&hwdata=" + hw.String(), base + "/luna?step=discovery&type=syslinux&hwdata=" + hw.String(),
		base + "/luna?step=discovery&node=" + node + "&hwdata=" + hw.String(),
		base + "/luna?step=install&node=" + node, base + "/plan?node=" + node,
		"tftp://" + host + "/pxelinux.cfg/01-" + strings.ReplaceAll(hw.String(), ":", "-"), "tftp://" + host + "/luna.ipxe",
	} {
		answer := curl(t, from, url, "--max-time", "2") // a TFTP server does not answer requests for missing files
		leaks(t, url, answer)
		for _, found := range tokenInScript.FindAllStringSubmatch(answer, -1) {
			tokens = append(tokens, found[1])
		}
	}
	slices.Sort(tokens)
	for _, token := range append(slices.Compact(tokens), "") {
		bearer := []string{"-H", "Authorization: Bearer " + token, "-A", plan.InstallerMark}
		for _, url := range []string{base + "/plan?node=" + node, base + "/luna?step=install&node=" + node} {
			leaks(t, url+" with a token", curl(t, from, url, bearer...))
		}
		for _, path := range []string{"/artifacts/" + c.artifact, "/torrents/" + c.artifact + ".torrent"} {
			if answer := curl(t, from, base+path, append(bearer, "-o", "/dev/null", "-w", "status %{http_code}")...); strings.Contains(answer, "status 200") {
				t.Errorf("%s is readable without a valid token", path)
			}
		}
	}
}

// inventory returns the nodes in the inventory of the first head, without their status.
func (c *cluster) inventory(t *testing.T) string {
	t.Helper()
	var nodes []map[string]any
	must(t, c.first.JSON(t.Context(), &nodes, "node", "list"))
	for _, n := range nodes {
		delete(n, "status")
		delete(n, "state") // follows from the status
	}
	text, err := json.Marshal(nodes)
	must(t, err)
	return string(text)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// need fails the test if a program is missing. `make deps` installs the programs.
func need(t *testing.T, programs ...string) {
	t.Helper()
	for _, p := range programs {
		if _, err := exec.LookPath(p); err != nil {
			t.Fatalf("%v: run make deps", err)
		}
	}
}
