package security

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/json"
	"errors"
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

	"github.com/insomniacslk/dhcp/dhcpv4"

	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

type attack struct {
	name string
	do   func(*testing.T, *cluster)
}

// attacks run in this order, so no attack disturbs the next attack.
var attacks = []attack{
	{"UserReadsSecretsOfTheNode", userReadsOwn},
	{"UserReadsSecretsOfOtherNodes", userReadsOthers},
	{"UserReadsSecretFiles", userReadsSecretFiles},
	{"UserHasTokenOfTheLastBoot", userHasOldToken},
	{"UserTakesNameOfNode", func(t *testing.T, c *cluster) { takeName(t, c, c.victim.Host) }},
	{"UserFakesStatus", func(t *testing.T, c *cluster) { fakeStatus(t, c, c.victim.Host, nodeURL(c)) }},
	{"StrangerOnProvisioningNetwork", strangerOnLAN},
	{"StrangerOnOtherNetwork", strangerOnCampus},
	{"UserOnHead", userOnHead},
	{"FormerAdministrator", formerAdministrator},
	{"AdministratorPacksKeysOfHead", administratorBuilds},
	{"AdministratorSendsHugeNames", administratorSendsNames},
	{"DefaultSecrets", defaultSecrets},
	{"IdleConnections", idleConnections},
	{"RemovedHead", removedHead},
	{"DHCPFlood", floodDHCP},
}

// TestSecurity runs all attacks on one cluster.
func TestSecurity(t *testing.T) {
	labtest.RequireRoot(t)
	need(t, "curl", "setpriv")
	c := newCluster(t)
	for _, a := range attacks {
		t.Run(a.name, func(t *testing.T) { a.do(t, c) })
	}
}

// nodeURL returns the URL that nodes use for the first head.
func nodeURL(c *cluster) string { return "http://" + c.first.Addr.String() + ":7050" }

// userReadsOwn: a user on a node requests the secrets of the node. The request has the address and the MAC address of
// the node.
func userReadsOwn(t *testing.T, c *cluster) {
	c.whileBooting(t, func() { c.steal(t, c.victim.Host, nodeURL(c), "node001", mac(1)) })
}

// userReadsOthers: a user on a node requests the secrets of a second node, over IPv4 and over the link-local IPv6
// address of the head.
func userReadsOthers(t *testing.T, c *cluster) {
	var local string
	must(t, site.Until(t.Context(), 10*time.Second, "the head has a link-local address", func() error {
		out, err := c.first.Command(t.Context(), "ip", "-6", "-o", "address", "show", "dev", "eth0", "scope", "link", "-tentative").Output()
		if found := regexp.MustCompile(`inet6 (fe80:[0-9a-f:]+)/`).FindSubmatch(out); found != nil {
			local = string(found[1])
			return nil
		}
		return errors.Join(err, errors.New("no link-local address"))
	}))
	c.whileBooting(t, func() {
		c.steal(t, c.victim.Host, nodeURL(c), "node003", mac(3))
		c.steal(t, c.victim.Host, "http://["+local+"%25eth0]:7050", "node003", mac(3))
	})
}

// userReadsSecretFiles: a user reads all files of an installed node, and asks the heads for its plan and its setup. The node has an
// osimage of its own, because only a known installer gets files.
func userReadsSecretFiles(t *testing.T, c *cluster) {
	const file = "/etc/munge/munge.key"
	tree := filepath.Join(c.Lab.Dir(), "recent")
	must(t, exec.CommandContext(t.Context(), "cp", "-a", filepath.Join(c.Lab.Dir(), "tree"), tree).Run())
	c.luna(t, "osimage", "add", "recent", "-p", tree)
	c.luna(t, "osimage", "pack", "recent")
	c.luna(t, "group", "add", "recent", "-o", "recent", "-N", "cluster")
	c.luna(t, "node", "add", "node004", "-g", "recent", "--mac", mac(4).String())
	_, err := c.first.LunaIn(t.Context(), fmt.Sprintf(`{"luna": 1, "files": {%q: {"content": %q, "secret": true}}, "accounts": {"root": {"password": "$6$salt$%s"}}}`,
		file, secrets["a secret file"], secrets["the password of an account"]), "apply", "-f", "-")
	must(t, err)
	c.luna(t, "file", "promote")
	defer c.luna(t, "account", "delete", "root")
	defer c.luna(t, "file", "promote")
	defer c.luna(t, "file", "delete", file)
	n, err := c.Lab.Node(t.Context(), lab.NodeConfig{Name: "node004", MAC: mac(4)})
	must(t, err)
	_, err = c.boot(t, n)
	must(t, err)
	root := filepath.Join(c.Lab.Dir(), fmt.Sprint("node004-root", c.boots))
	if text, err := os.ReadFile(root + file); string(text) != secrets["a secret file"] {
		t.Fatalf("the node does not have the secret file: %v", err)
	}
	found := asNobody(t, n.Host, "find", root, "-type", "f", "-exec", "cat", "{}", "+")
	if !strings.Contains(found, "node004") || !strings.Contains(found, "munge.key: Permission denied") {
		t.Errorf("the user has not read the files of the node: %s", found)
	}
	leaks(t, "the installed node", found)
	leaks(t, "the API", curl(t, n.Host, "https://"+c.first.Addr.String()+":7051/v1/nodes/node004/setup", "--insecure"))
	c.steal(t, n.Host, nodeURL(c), "node004", mac(4))
}

// userHasOldToken: a user has the token of an old boot, although the kernel command line does not show it.
func userHasOldToken(t *testing.T, c *cluster) {
	if last := c.lastBoot; last.Token == "" || strings.Contains(last.CommandLine, "token") {
		t.Fatalf("the token %q must be only in the initrd, and the command line is %q", last.Token, last.CommandLine)
	}
	c.whileBooting(t, func() { c.steal(t, c.victim.Host, nodeURL(c), "node001", mac(1), c.lastBoot.Token) })
}

// takeName: an attacker asks a head to assign the name of a node to a different machine.
func takeName(t *testing.T, c *cluster, from *lab.Host) {
	before := c.inventory(t)
	c.whileBooting(t, func() {
		for _, node := range []string{"node001", "node002", "node003"} {
			for _, hw := range []string{"02:00:00:00:00:66", from.MAC().String()} {
				curl(t, from, nodeURL(c)+"/luna?step=discovery&node="+node+"&hwdata="+hw)
			}
		}
	})
	if after := c.inventory(t); after != before {
		t.Errorf("the inventory was\n%s\nand is\n%s", before, after)
		for i := range 3 { // the next attacks need the nodes
			c.luna(t, "node", "change", fmt.Sprintf("node%03d", i+1), "--mac", "")
		}
		for i := range 3 {
			c.luna(t, "node", "change", fmt.Sprintf("node%03d", i+1), "--mac", mac(i+1).String())
		}
	}
}

// fakeStatus: an attacker reports that an installed node starts or has failed.
func fakeStatus(t *testing.T, c *cluster, from *lab.Host, base string) {
	for _, request := range [][]string{
		{"/luna?step=discovery&hwdata=" + mac(1).String()},
		{"/luna?step=install&node=node001&status=install.download"},
		{"/status?node=node001", "-H", "Content-Type: application/json", "-d", `{"stage":"install.download","failed":true}`},
	} {
		curl(t, from, base+request[0], request[1:]...)
	}
	// The heads process reports in order. After the success of the booting node is visible, the false reports have been
	// processed.
	c.whileBooting(t, func() {})
	if err := c.stage(t.Context(), "node001", "install.success"); err != nil {
		t.Errorf("a false report was accepted: %v", err)
	}
}

// strangerOnLAN: a machine with a static address in the provisioning network, unknown to Luna.
func strangerOnLAN(t *testing.T, c *cluster) {
	host, err := c.Lab.Host(t.Context(), "stranger", netip.MustParsePrefix("10.30.200.1/16"))
	must(t, err)
	c.whileBooting(t, func() { c.steal(t, host, nodeURL(c), "node003", mac(3)) })
	takeName(t, c, host)
	fakeStatus(t, c, host, nodeURL(c))
}

// strangerOnCampus: a machine in a network that is not in the inventory. A head has an address in this network.
func strangerOnCampus(t *testing.T, c *cluster) {
	host, err := c.Lab.HostWith(t.Context(), "campus", lab.NIC{Network: "campus", Addresses: []netip.Prefix{netip.MustParsePrefix("172.30.0.5/24")}})
	must(t, err)
	base := "http://" + campusHead + ":7050"
	c.whileBooting(t, func() { c.steal(t, host, base, "node003", mac(3)) })
	fakeStatus(t, c, host, base)
}

// userOnHead: a user without root permissions on a head.
func userOnHead(t *testing.T, c *cluster) {
	host := c.first.Host
	c.whileBooting(t, func() {
		for _, base := range []string{"http://127.0.0.1:7050", nodeURL(c)} {
			c.steal(t, host, base, "node001", mac(1))
		}
		leaks(t, "the data directory", asNobody(t, host, "sh", "-c", `cat "$1"/* "$1"/*/*`, "sh", c.first.Dir()))
		answer := asNobody(t, host, "curl", "-sSi", "--max-time", "5", "--unix-socket", c.first.Socket(), "http://luna/v1/nodes")
		if !strings.Contains(answer, "denied") && !strings.Contains(answer, "Couldn't connect") && !strings.Contains(answer, "Could not connect") {
			t.Errorf("the socket accepts a user without permissions: %s", answer)
		}
	})
	fakeStatus(t, c, host, "http://127.0.0.1:7050")
}

// formerAdministrator: every head refuses a revoked credential.
func formerAdministrator(t *testing.T, c *cluster) {
	home := t.TempDir()
	must(t, os.Mkdir(filepath.Join(home, ".luna"), 0o700))
	must(t, os.WriteFile(filepath.Join(home, ".luna", "bob.pem"), []byte(c.luna(t, "cluster", "credential", "bob")), 0o600))
	for _, h := range c.Heads {
		if _, err := h.LunaFrom(t.Context(), c.victim.Host, home, "node", "list"); err != nil {
			t.Fatalf("the credential is not accepted by %s before it is revoked: %v", h.Name, err)
		}
	}
	c.luna(t, "cluster", "credential", "bob", "--revoke")
	c.whileBooting(t, func() {
		for _, h := range c.Heads {
			must(t, site.Until(t.Context(), 5*time.Second, h.Name+" refuses the credential", func() error {
				if _, err := h.LunaFrom(t.Context(), c.victim.Host, home, "node", "list"); err == nil {
					return errors.New("the head accepts the credential")
				}
				return nil
			}))
		}
	})
}

// administratorBuilds: an administrator of osimages cannot pack the keys of a head into an image.
func administratorBuilds(t *testing.T, c *cluster) {
	for _, dir := range []string{"boot", "lib/modules/6.1.0"} { // files that an osimage must have
		must(t, os.MkdirAll(filepath.Join(c.first.Dir(), dir), 0o755))
	}
	for _, file := range []string{"boot/vmlinuz-6.1.0", "boot/initrd.img-6.1.0", "lib/modules/6.1.0/modules.dep"} {
		must(t, os.WriteFile(filepath.Join(c.first.Dir(), file), []byte("\n"), 0o644))
	}
	link := filepath.Join(c.Lab.Dir(), "link")
	must(t, os.Symlink(c.first.Dir(), link))
	administrator := func(args ...string) error {
		_, err := c.first.LunaFrom(t.Context(), c.victim.Host, c.Lab.Dir(), args...)
		return err
	}
	must(t, administrator("osimage", "list")) // verify the credential
	for i, path := range []string{"/", c.first.Dir(), link, c.first.Dir() + "/../h1", "/proc/self/root" + c.first.Dir()} {
		name := fmt.Sprintf("keys%d", i)
		if err := administrator("osimage", "add", "-n", name, "-p", path); err == nil {
			t.Errorf("%s was accepted as an osimage", path)
		}
		if path != "/" {
			if err := administrator("osimage", "clone", "compute", "--to", name, "--path", path+"/new"); err == nil {
				t.Errorf("an osimage was cloned into %s", path)
			}
		}
		if err := administrator("osimage", "change", "compute", "--path", path); err == nil {
			t.Errorf("the path of an osimage was changed to %s", path)
		}
	}
	// The path is replaced after the osimage was added.
	late := filepath.Join(c.Lab.Dir(), "late")
	must(t, os.Rename(filepath.Join(c.Lab.Dir(), "tree"), late))
	must(t, os.Symlink(c.first.Dir(), filepath.Join(c.Lab.Dir(), "tree")))
	if err := administrator("osimage", "pack", "compute", "--copy_boot"); err == nil {
		t.Error("the data directory of a head was packed")
	}
	must(t, os.Remove(filepath.Join(c.Lab.Dir(), "tree")))
	must(t, os.Rename(late, filepath.Join(c.Lab.Dir(), "tree")))
	c.whileBooting(t, func() { must(t, administrator("osimage", "pack", "compute", "--copy_boot")) })
}

// administratorSendsNames: a request of 60 kB must not use gigabytes of memory.
func administratorSendsNames(t *testing.T, c *cluster) {
	c.whileBooting(t, func() {
		if _, err := c.first.LunaFrom(t.Context(), c.victim.Host, c.Lab.Dir(), "node", "add", "--dry-run", "-g", "compute", strings.Repeat("a", 60000)+"[1-99999]"); err == nil {
			t.Error("the names are accepted")
		}
	})
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", c.first.Agent.Pid()))
	must(t, err)
	var most int
	_, _ = fmt.Sscanf(string(regexp.MustCompile(`VmHWM:\s+\d+`).Find(status)), "VmHWM: %d", &most)
	if most == 0 || most > 1<<20 {
		t.Errorf("the agent used up to %d KiB", most)
	}
}

// defaultSecrets: no secret has a well-known default.
func defaultSecrets(t *testing.T, c *cluster) {
	for _, args := range [][]string{{"bmcsetup", "add", "-n", "default"}, {"switch", "add", "-n", "default", "-N", "cluster", "-i", "10.30.250.1"}} {
		_, err := c.first.Luna(t.Context(), args...)
		var refused *site.Failure
		if errors.As(err, &refused) && refused.Code == 2 {
			continue // the command requires a secret
		}
		must(t, err)
		var object map[string]any
		if err := c.first.JSON(t.Context(), &object, args[0], "show", "default", "--secrets"); err != nil {
			must(t, c.first.JSON(t.Context(), &object, args[0], "show", "default")) // the object has no masked fields
		}
		for key, value := range object {
			if key != "user" && slices.Contains([]any{"ladmin", "admin", "public", "private"}, value) {
				t.Errorf("luna %s: the %s is %s", strings.Join(args, " "), key, value)
			}
		}
	}
}

// idleConnections: five machines open more connections than a head allows for nodes, and keep the connections open.
func idleConnections(t *testing.T, c *cluster) {
	var addresses []netip.Prefix
	for i := range 5 {
		addresses = append(addresses, netip.PrefixFrom(netip.AddrFrom4([4]byte{10, 30, 201, byte(1 + i)}), 16))
	}
	host, err := c.Lab.Host(t.Context(), "idle", addresses...)
	must(t, err)
	var open []net.Conn
	defer func() {
		for _, conn := range open {
			conn.Close()
		}
	}()
	ctx := labtest.Context(t, time.Minute)
	must(t, host.Do(func() error {
		for i := range 17000 {
			from := &net.TCPAddr{IP: addresses[i%len(addresses)].Addr().AsSlice()}
			conn, err := (&net.Dialer{LocalAddr: from, Timeout: 5 * time.Second}).DialContext(ctx, "tcp", c.first.Addr.String()+":7050")
			if err != nil {
				return fmt.Errorf("connection %d: %w", i, err)
			}
			open = append(open, conn)
			if _, err := fmt.Fprint(conn, "GET / HTTP/1.1\r\nHost: head\r\n\r\n"); err != nil {
				return fmt.Errorf("connection %d: %w", i, err)
			}
		}
		return nil
	}))
	for range 20 {
		if answer := curl(t, c.victim.Host, nodeURL(c)+"/luna?step=boot"); !strings.Contains(answer, "200 OK") {
			t.Fatalf("a node is not served: %s", answer)
		}
	}
	c.whileBooting(t, func() {})
}

// removedHead: the keys on the disk of a removed head give no access.
func removedHead(t *testing.T, c *cluster) {
	removed := c.Heads[2]
	text, err := os.ReadFile(filepath.Join(removed.Dir(), "identity.json"))
	must(t, err)
	var id struct{ Key, Certificate, CA string }
	must(t, json.Unmarshal(text, &id))
	pem := filepath.Join(t.TempDir(), "stolen.pem")
	must(t, os.WriteFile(pem, []byte(id.Certificate+id.Key), 0o600))
	thief, err := c.Lab.Host(t.Context(), "thief", netip.MustParsePrefix("10.30.200.9/16"))
	must(t, err)
	ask := func(h *site.Head, method, path string) string {
		argv := []string{"curl", "-sSik", "--max-time", "5", "--cert", pem, "-X", method, "https://" + h.Addr.String() + ":7051" + path}
		if method == "POST" {
			argv = append(argv, "-H", "Content-Type: application/json", "-d", "{}")
		}
		out, _ := thief.Command(t.Context(), argv...).CombinedOutput() // curl may fail; the output is checked
		return string(out)
	}
	if answer := ask(c.first, "GET", "/v1/heads"); !strings.Contains(answer, " 200") {
		t.Fatalf("the certificate is not accepted before the head is removed: %s", answer)
	}
	pair, err := tls.LoadX509KeyPair(pem, pem)
	must(t, err)
	if err := raftAccepts(t, thief, c.first, pair); err != nil {
		t.Fatalf("the Raft port does not accept the certificate before the head is removed: %v", err)
	}
	removed.Agent.Kill9()
	must(t, site.Until(t.Context(), time.Minute, "the head is removed", func() error {
		_, err := c.first.Luna(t.Context(), "head", "remove", removed.Name, "--force")
		return err
	}))
	c.whileBooting(t, func() {
		for _, h := range c.Heads[:2] {
			if raftAccepts(t, thief, h, pair) == nil {
				t.Errorf("the Raft port of %s accepts a removed head", h.Name)
			}
			for _, request := range [][2]string{{"GET", "/v1/heads"}, {"GET", "/v1/nodes"}, {"GET", "/v1/backup"}, {"POST", "/v1/credentials/admin"}, {"POST", "/v1/commands"}, {"POST", "/v1/log/1/undo"}} {
				answer := ask(h, request[0], request[1])
				leaks(t, strings.Join(request[:], " "), answer)
				if strings.Contains(answer, " 200") || strings.Contains(answer, " 201") || strings.Contains(answer, " 204") {
					t.Errorf("%s accepts %s from a removed head", h.Name, strings.Join(request[:], " "))
				}
			}
		}
		// The attacker starts an agent with the data of the removed head. The agent must not disturb the cluster.
		must(t, removed.Start(t.Context()))
	})
	before := c.inventory(t)
	c.luna(t, "group", "change", "compute", "--torrent_if", "")
	if after := c.inventory(t); after != before {
		t.Errorf("the inventory was\n%s\nand is\n%s", before, after)
	}
	if _, err := removed.Luna(t.Context(), "node", "add", "-g", "compute", "-n", "intruder"); err == nil {
		t.Error("a removed head changes the inventory")
	}
	removed.Agent.Kill9()

	// The keys of the cluster are replaced while a node boots. The next boot uses the new keys.
	c.whileBooting(t, func() { c.luna(t, "cluster", "rotate") })
	c.whileBooting(t, func() {
		for _, h := range c.Heads[:2] {
			if raftAccepts(t, thief, h, pair) == nil {
				t.Errorf("after a rotation of the keys, the Raft port of %s accepts a key of the stolen disk", h.Name)
			}
			if answer := ask(h, "GET", "/v1/heads"); strings.Contains(answer, " 200") || strings.Contains(answer, " 403") {
				t.Errorf("after a rotation of the keys, %s accepts a certificate of the stolen disk: %s", h.Name, answer)
			}
		}
	})
}

// raftAccepts connects to the Raft port of a head, and returns nil if the head keeps the connection. With TLS 1.3, a
// server refuses a certificate only after the client has finished the handshake.
func raftAccepts(t *testing.T, from *lab.Host, h *site.Head, certificate tls.Certificate) error {
	t.Helper()
	raw, err := from.Dial(t.Context(), "tcp", h.Addr.String()+":8300")
	if err != nil {
		return err
	}
	defer raw.Close()
	conn := tls.Client(raw, &tls.Config{InsecureSkipVerify: true, Certificates: []tls.Certificate{certificate}})
	if err := conn.SetDeadline(time.Now().Add(time.Second)); err != nil {
		return err
	}
	_, err = conn.Read(make([]byte, 1))
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return nil
	}
	return err
}

// floodDHCP: one machine sends requests with 100,000 MAC addresses.
func floodDHCP(t *testing.T, c *cluster) {
	holder, err := c.Holder(t.Context(), c.first)
	must(t, err)
	host, err := c.Lab.Host(t.Context(), "flood", netip.MustParsePrefix("10.30.200.20/16"))
	must(t, err)
	before := c.applied(t)
	c.whileBooting(t, func() {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		var conn net.Conn
		must(t, host.Do(func() (err error) { // heads ignore requests from ports other than 68
			dialer := net.Dialer{LocalAddr: &net.UDPAddr{Port: 68}}
			conn, err = dialer.DialContext(ctx, "udp", holder.Addr.String()+":67")
			return err
		}))
		defer conn.Close()
		tick := time.NewTicker(5 * time.Millisecond) // limits the rate, so the head can process each packet
		defer tick.Stop()
		for i := range 100_000 {
			hw := make(net.HardwareAddr, 6)
			_, _ = rand.Read(hw) // never fails
			hw[0] = 2
			discover, err := dhcpv4.NewDiscovery(hw)
			must(t, err)
			_, _ = conn.Write(discover.ToBytes()) // the send buffer can be full, or an earlier packet was refused
			if i%100 == 99 {
				<-tick.C
			}
		}
	})
	// In addition to leases, the log has entries for the clock of the cluster and for the status of the booting node.
	if entries := c.applied(t) - before; entries < poolSize/2 || entries > poolSize+50 {
		t.Errorf("the flood made %d entries in the log, for a pool of %d addresses", entries, poolSize)
	}
	if status := c.luna(t, "cluster", "status"); !strings.Contains(status, "every address of the DHCP range") {
		t.Errorf("the status does not report the full DHCP range:\n%s", status)
	}
}

// applied returns the index of the last log entry that the first head has applied.
func (c *cluster) applied(t *testing.T) uint64 {
	t.Helper()
	var heads []site.HeadStatus
	must(t, c.first.JSON(t.Context(), &heads, "head", "list"))
	for _, h := range heads {
		if h.Name == c.first.Name {
			return h.Applied
		}
	}
	t.Fatal("the first head is missing in the list")
	return 0
}
