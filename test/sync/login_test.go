package sync

import (
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"testing"

	"github.com/clustervision/luna/test/lab"
)

// loginPrelude begins the commands of a case in an empty home. $N is the root of the node.
const loginPrelude = `rm -rf .ssh/* ./*; ssh-add -qD; : >$N/root/.ssh/authorized_keys; cp ../known_hosts hosts
key() { for k; do ssh-keygen -q -N '' -t ed25519 -f $k; done; }
allow() { cat "$@" >>$N/root/.ssh/authorized_keys; }
certify() { key ca; ssh-keygen -q -s ca -I admin -n root "$@"; echo "cert-authority $(cat ca.pub)" | allow; }
many() { key $(seq $1); ssh-add -q $(seq $1); }
id=.ssh/id_ed25519
host() { key $id h ca; allow $id.pub; ssh-keygen -q -s ca -I h -h "$@" h; cp h h-cert.pub $N; echo "@cert-authority 10.30.* $(cat ca.pub)" >hosts; }
`

// loginCluster has one node, and an ssh-agent that confirms no signature.
func loginCluster(t *testing.T) *cluster {
	c := newCluster(t, 1, 1, false)
	socket := c.path("agent.sock")
	_, err := c.head.Serve(t.Context(), "ssh-agent", lab.Accepts(socket), "env", "SSH_ASKPASS=/bin/false", "ssh-agent", "-D", "-a", socket)
	c.must(err)
	t.Setenv("SSH_AUTH_SOCK", socket)
	t.Setenv("N", c.nodes[0].root)
	return c
}

// anotherSSHD starts a further sshd on the first node.
func (c *cluster) anotherSSHD(port int, options string) {
	n := c.nodes[0]
	_, err := n.Serve(c.Context(), fmt.Sprint("sshd", port), lab.Listens("tcp", port),
		"unshare", "--mount", "sh", "-c", runNode, "sh", n.root, "host", fmt.Sprintf("no -p %d %s", port, options))
	c.must(err)
}

// TestLoginAsOpenSSH tries each case with ssh and with Luna.
func TestLoginAsOpenSSH(t *testing.T) {
	c := loginCluster(t)
	const hostCertificate = "-h /h -o HostCertificate=/h-cert.pub"
	for i, tt := range []struct{ name, setup, identity, sshd, problem string }{
		{name: "certificate file", setup: "key $id; certify $id"},
		{name: "RSA certificate", setup: "ssh-keygen -q -N '' -t rsa -b 2048 -f k; certify k", identity: "k"},
		{name: "certificate in the agent", setup: "key k; certify k; ssh-add k; rm k-cert.pub", identity: "k"},
		{name: "certificate file for the agent", setup: "key $id; ssh-add $id; certify $id; ssh-keygen -p -a 1 -N secret -f $id"},
		{name: "named certificate", setup: "key k; certify k; ssh-add k; rm k k.pub", identity: "k-cert.pub"},
		{name: "damaged certificate", setup: "key $id; allow $id.pub; echo x >$id-cert.pub"},
		{name: "expired certificate", setup: "key $id; certify -V -2d:-1d $id", problem: `"admin" has expired`},
		{name: "public key", setup: "key k; allow k.pub; ssh-add k; rm k", identity: "k.pub"},
		{name: "locked PEM", setup: "ssh-keygen -N '' -t ecdsa -f k; allow k.pub; ssh-add k; ssh-keygen -p -m PEM -N secret -f k", identity: "k"},
		{name: "agent refuses one key", setup: "key a b; allow a.pub b.pub; ssh-add -c a; ssh-add b"},
		{name: "agent refuses all keys", setup: "key a; allow a.pub; ssh-add -c a", problem: "ssh-agent does not sign"},
		{name: "many keys in the agent", setup: "many 20; key $id; allow $id.pub; ssh-add $id"},
		{name: "many files", setup: "key $id $(seq -f .ssh/id_%g 20); allow $id.pub"},
		{name: "too many keys", setup: "many 20", problem: "select a key with -i"},
		{name: "two keys needed", setup: "many 2; allow 1.pub 2.pub", sshd: "-o AuthenticationMethods=publickey,publickey"},
		{name: "no root login", setup: "key $id; allow $id.pub", sshd: "-o PermitRootLogin=no", problem: "PermitRootLogin"},
		{name: "no Ed25519", setup: "key $id; allow $id.pub", sshd: "-o PubkeyAcceptedAlgorithms=rsa-sha2-512", problem: "FIPS"},
		{name: "obsolete known host", setup: `host; echo "10.30.0.1 $(cat h.pub)" >hosts; ssh-keygen -Hf hosts; sed -i '1i old 1024 35 1234' hosts`, sshd: "-h /h"},
		{name: "excluded host", setup: `host; echo "10.*,!10.30.0.? $(cat h.pub)" >hosts`, sshd: "-h /h", problem: "not the known one"},
		{name: "host certificate", setup: "host -n 10.30.0.1", sshd: hostCertificate},
		{name: "certificate of another host", setup: "host -n other", sshd: hostCertificate, problem: "not for this node"},
		{name: "expired host certificate", setup: "host -n 10.30.0.1 -V -2d:-1d", sshd: hostCertificate, problem: "not valid now"},
		{name: "other authority", setup: `host; echo "@cert-authority * $(cat $id.pub)" >hosts`, sshd: hostCertificate, problem: "not the known one"},
		{name: "revoked host", setup: `host; echo "@revoked * $(cat h.pub)" >>hosts`, sshd: hostCertificate, problem: "not the known one"},
		{name: "revoked authority", setup: `host; echo "@revoked * $(cat ca.pub)" >>hosts`, sshd: hostCertificate, problem: "not the known one"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := c.with(t)
			port := 2200 + i
			c.shell(c.head, 0, loginPrelude+tt.setup)
			c.anotherSSHD(port, tt.sshd)
			luna := fmt.Sprint("luna node sync node001 --known-hosts hosts --port ", port)
			identity := ".ssh/id_ed25519" // ssh ignores $HOME
			if tt.identity != "" {
				identity = tt.identity
				luna += " -i " + identity
			}
			status := 0
			if tt.problem != "" {
				status = 1
			}
			c.contains(c.shell(c.head, status, luna), tt.problem)
			c.shell(c.head, status, fmt.Sprintf("ssh -F /dev/null -o BatchMode=yes -o UserKnownHostsFile=hosts -p %d -i %s root@10.30.0.1 true || exit 1", port, identity))
		})
	}
}

func TestLoginWithFaults(t *testing.T) {
	c := loginCluster(t)
	const sync = "luna node sync node001"
	c.shell(c.head, 0, loginPrelude+"many 6; key $id; allow $id.pub; "+sync) // needs a second connection

	silent, err := net.Listen("unix", c.path("silent.sock"))
	c.must(errors.Join(err, os.WriteFile(c.path("dead.sock"), nil, 0o600)))
	defer silent.Close()
	c.shell(c.head, 0, "SSH_AUTH_SOCK=../silent.sock "+sync)
	c.shell(c.head, 0, "SSH_AUTH_SOCK=../dead.sock "+sync)
	c.contains(c.shell(c.head, 255, "SSH_AUTH_SOCK=../dead.sock "+sync+" -i 1.pub"), "ssh-agent does not answer")
	c.contains(c.shell(c.head, 255, "echo '@revoked * ssh-ed25519 AAAA' >hosts; "+sync+" --known-hosts hosts"), "hosts:1: the revoked key is unreadable")

	// A client without a login takes the only place. sshd then closes connections as it does for a penalty.
	c.anotherSSHD(2200, "-o MaxStartups=1")
	waiting, err := c.head.Dial(t.Context(), "tcp", c.nodes[0].address+":2200")
	c.must(err)
	defer waiting.Close()
	_, err = waiting.Read(make([]byte, 1))
	c.must(err)
	c.contains(c.shell(c.head, 1, sync+" --port 2200"), "PerSourcePenalties", "wait")
}

// TestLoginKeepsAuthority: the authority of the login stays until the certificate of a new authority works.
func TestLoginKeepsAuthority(t *testing.T) {
	c := loginCluster(t)
	const sync = "luna node sync node001"
	const newAuthority = `ssh-keygen -N '' -t ed25519 -f $k; ssh-keygen -N '' -t ed25519 -f .ssh/id_$k; ssh-keygen -s $k -I admin -n root .ssh/id_$k
		luna account set root "ssh_keys=cert-authority $(cat $k.pub)"; `
	c.apply(map[string]fields{"root": {}})
	c.shell(c.head, 0, "k=a; "+newAuthority)
	c.sync(0, "*")
	old := strings.Fields(c.shell(c.head, 0, "ssh-keygen -lf a.pub"))[1]
	c.contains(c.shell(c.head, 1, "k=b; "+newAuthority+sync), "root keeps the key "+old)
	c.contains(c.shell(c.head, 0, sync), "without "+old)
}

func TestLoginWithRestrictedKey(t *testing.T) {
	c := loginCluster(t)
	const sync = "luna node sync node001"
	c.shell(c.head, 0, loginPrelude+`key k; allow k.pub; echo "node001 $(cat k.pub)" >hosts; ssh-add -H hosts -h node001 k`)
	c.contains(c.shell(c.head, 1, sync), "ssh-add -h", "without -h")
	c.shell(c.head, 0, sync+" -i k")
	c.shell(c.head, 0, "ssh-add k; "+sync)
}
