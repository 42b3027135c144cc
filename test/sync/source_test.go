package sync

import (
	"crypto/rsa"
	"fmt"
	"math/big"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/pkg/xattr"
	"golang.org/x/crypto/ssh"
)

// TestSources copies accounts and files from a head with its own /etc/passwd, and examines the node.
func TestSources(t *testing.T) {
	c := newCluster(t, 1, 1, false)
	c.must(os.CopyFS(c.path("source"), os.DirFS("testdata")))
	c.atSource(`printf '%s\n' root:x:0:0::/root:/bin/sh munge:x:7:7::/:/bin/false >>passwd; printf '%s\n' root:x:0: munge:x:7: >>group
		sed -i s/:100:/:300:/ passwd group # the image has the gid 100
		mkdir -m 755 home ssh; for user in idle guest; do install -D ../user.pub home/$user/.ssh/authorized_keys; done`)
	t.Run("Accounts", func(t *testing.T) { copiedAccounts(c.with(t)) })
	t.Run("Keys", func(t *testing.T) { copiedKeys(c.with(t)) })
	t.Run("Files", func(t *testing.T) { copiedFiles(c.with(t)) })
}

// atSource runs a script in the directory source, whose accounts are those of the machine. The result has stdout and stderr.
func (c *cluster) atSource(script string) string {
	c.Helper()
	const enter = `umask 022; exec 3<"$1"; luna() { /proc/self/fd/3 "$@"; }
		if [ -d home ]; then for name in passwd group shadow ssh; do mount --bind $name /etc/$name; done; mount --bind home /home; fi
		`
	cmd := exec.CommandContext(c.Context(), "unshare", "--mount", "sh", "-ec", enter+script, "sh", filepath.Join(c.Bin, "luna"))
	cmd.Dir = c.path("source")
	cmd.Env = append(os.Environ(), "LUNA_SERVER=unix://"+c.head.Socket())
	return c.run(cmd)
}

func copiedAccounts(c *cluster) {
	n := c.nodes[0]
	c.contains(c.atSource("luna account add idle,guest"), "user 'idle' cannot log in")
	c.contains(c.atSource("luna account add aduser,ldap1,ldap2"), "has the name 'domain_users'", "the expiry of aduser,ldap[1-2] are not copied")
	// The image has a group sshd, and the head has a second group users.
	c.atSource(`printf '%s\n' a:x:3001:6001::/a:/bin/sh b:x:3002:6002::/b:/bin/sh c:x:3003:3003::/c:/bin/sh d:x:3004:6004::/d:/bin/sh >>passwd
		printf '%s\n' sshd:x:6001: users:x:6002: 'other users:x:6004:' >>group; luna account add a,b,c`)
	if out := c.atSource("luna account update --dry-run"); !strings.Contains(out, "no difference") || strings.Contains(out, "stays on the nodes") {
		c.Errorf("a second copy: %s", out)
	}
	c.atSource("luna account add d group=users")
	c.sync(0, "*")
	c.contains(read(n.root+"/etc/passwd"), "aduser:x:1553201121:1553200513:", "ldap1:x:2007:5000:", "ldap2:x:2008:5000:", ":3001:6001:", ":3002:6002:", ":3003:3003:", ":3004:300:")
	c.contains(read(n.root+"/etc/shadow"), "guest:$6$example$notarealhash::::::30000:", "idle:*:19000:0:90:7:30:19120:")
	c.run(c.ssh("guest", n, "true"))
	if c.ssh("idle", n, "true").Run() == nil {
		c.Error("a user with a lapsed password logs in")
	}
	c.atSource("sed s/:90:/:99999:/ shadow >renewed; cat renewed >shadow; luna account update idle")
	c.sync(0, "*")
	c.run(c.ssh("idle", n, "true"))
}

func copiedKeys(c *cluster) {
	rsaKeys := func(count int) string {
		var text strings.Builder
		for i := range count {
			modulus := big.NewInt(int64(2*i + 1))
			key, err := ssh.NewPublicKey(&rsa.PublicKey{N: modulus.SetBit(modulus, 4095, 1), E: 65537})
			c.must(err)
			text.Write(ssh.MarshalAuthorizedKey(key))
		}
		return text.String()
	}
	c.write("source/60", rsaKeys(60))
	c.write("source/100", rsaKeys(100))
	c.write("source/home/guest/.ssh/authorized_keys2", `from="10.1.0.1" `+c.userKey()+`from="10.2.0.1",no-pty `+c.userKey())
	for _, step := range []struct {
		script, message string
		keys            int
	}{
		{"cp 60 $keys; echo damaged >>$keys", "the first is line 61", 62},
		{"cp 100 $keys", "keeps its present keys: the 102 keys have", 62},
		{"cp 60 $keys; chmod o+w $keys", "sshd does not trust", 2},
		{"chmod o-w $keys; echo 'Include *.conf' >ssh/sshd_config; printf 'AuthorizedKeysFile %%h/.ssh/authorized_keys\nDenyUsers x\nPubkeyAuthentication no' >ssh/a.conf", "has DenyUsers, PubkeyAuthentication", 60},
	} {
		c.contains(c.atSource("keys=home/guest/.ssh/authorized_keys; "+step.script+"; luna account update guest"), step.message)
		c.sync(0, "*")
		c.equal(fmt.Sprint(strings.Count(read(c.nodes[0].root+"/home/guest/.ssh/authorized_keys"), " AAAA")), fmt.Sprint(step.keys))
	}
}

func copiedFiles(c *cluster) {
	c.atSource(`chmod 700 overlay/etc/private; chown -R munge overlay/var/lib/site; mkdir overlay/opt; cd overlay/opt; mkdir empty
		install -d -m 750 -g munge group; install -d -m 700 -o munge user; touch group/a user/a acl setgid zero; chmod 2755 setgid; chmod 0 zero
		cd ../..; mkdir copy; touch copy/a copy/setuid; chown -R guest: copy; chmod 4755 copy/setuid`)
	const userMayRead = "\x02\x00\x00\x00" + "\x01\x00\x06\x00\xff\xff\xff\xff" + "\x02\x00\x04\x00\x07\x00\x00\x00" + "\x04\x00\x00\x00\xff\xff\xff\xff" +
		"\x10\x00\x04\x00\xff\xff\xff\xff" + "\x20\x00\x00\x00\xff\xff\xff\xff" // u::rw,u:7:r,g::-,m::r,o::-
	c.must(xattr.Set(c.path("source/overlay/opt/acl"), "system.posix_acl_access", []byte(userMayRead)))
	c.contains(c.atSource("! luna file add / overlay"), "templates of Warewulf", "overlay/etc/issue.ww")
	c.contains(c.atSource("! luna file add /etc/issue overlay/etc/issue.ww"), "templates of Warewulf")
	c.contains(c.atSource("rm overlay/etc/issue.ww; luna file add / overlay"), "/etc/private/db.conf is a secret file", "var/lib/site (7:0 0755)", "ACL of overlay/opt/acl", "opt/empty/")
	c.contains(c.atSource("luna file add /opt/copy copy"), "belongs to uid 2004", "mode 0755 instead of 4755")
	c.contains(c.atSource("chmod 700 copy; luna file set /opt/copy copy"), "'/opt/copy/a' keeps the mode 0644")
	c.contains(c.atSource("luna file add /opt/elsewhere overlay/etc/private/db.conf"), "does not protect the files")
	c.contains(c.atSource("echo 10.30.0.1 node001 | luna file add /etc/hosts -"), "127.0.0.1 localhost")
	c.contains(c.atSource("luna file add /opt/stdin - <../user"), "not all users can read the file on stdin")
	c.contains(c.atSource("install -D group top/rootfs/a; luna file add / top"), "top/rootfs")
	c.atSource("luna file add /opt/private/db.conf overlay/etc/private/db.conf")
	c.sync(0, "*")
	for name, want := range map[string]string{
		"/etc/private/db.conf": "0:0 600", "/var/lib/site/state": "101:0 644", "/opt/group/a": "0:101 640", "/opt/user/a": "101:0 600", "/opt/acl": "0:0 600",
		"/opt/setgid": "0:0 2755", "/opt/zero": "0:0 0", "/opt/copy/a": "0:0 644", "/opt/copy/setuid": "0:0 755", "/opt/private/db.conf": "0:0 600",
	} {
		c.equal(name+c.run(exec.CommandContext(c.Context(), "stat", "--printf", " %u:%g %a", c.nodes[0].root+name)), name+" "+want)
	}
}
