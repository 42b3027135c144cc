package sync

import (
	"encoding/base64"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"testing"
	"time"
)

// relay forwards port 2222 of a node to its sshd, for one connection. forward copies the bytes of the client. The caller calls wait.
func (c *cluster) relay(n *node, forward func(server io.Writer, client io.Reader)) (wait func()) {
	listener, err := n.Listen(":2222")
	c.must(err)
	done := make(chan struct{})
	go func() {
		defer close(done)
		client, err := listener.Accept()
		if err != nil {
			return
		}
		defer client.Close()
		server, err := n.Dial(c.Context(), "tcp", n.address+":22")
		if err != nil {
			return
		}
		defer server.Close()
		go io.Copy(client, server)
		forward(server, client)
	}()
	return func() {
		listener.Close()
		<-done
	}
}

// anyChange changes or deletes some files and accounts.
func anyChange(c *cluster, random *rand.Rand) {
	one := func(all ...any) any { return all[random.IntN(len(all))] }
	objects := map[string]fields{}
	binary := "base64:" + base64.StdEncoding.EncodeToString([]byte("-n %s\\n'\x00\xff1\n"))
	for _, name := range []string{"/etc/issue", "/opt/a/b/c", "/opt/a/d", "/opt/a-", "/home/u0/.ssh/config", "/root/x"} {
		objects[name] = fields{"content": one("", "text\n", binary, strings.Repeat("large\n", 12000)), "link": nil, "mode": one("0644", "6750"), "owner": one("root", "munge")}
		if random.IntN(5) == 0 {
			objects[name] = fields{"content": "", "link": "-nowhere"}
		}
	}
	objects["/etc/fstab"] = fields{"content": one("", "nas:/u1 /home/u1 nfs defaults 0 0\n")}
	for i := range 3 {
		objects[fmt.Sprint("u", i)] = fields{
			"uid": one(1000+i, 2000+i), "gid": 1000 + i, "group": one(nil, "munge"), "ssh_keys": one(nil, c.userKey(), c.userKey()),
			"shell": one(nil, nil, "/usr/sbin/nologin"), "expires": one(nil, "2090-01-01"),
		}
	}
	c.apply(objects)
	for _, object := range [][]string{{"file", "/etc/issue"}, {"file", "/opt/"}, {"file", "/home/"}, {"file", "/etc/fstab"}, {"account", "u0"}, {"account", "u1,u2"}} {
		if random.IntN(3) == 0 {
			c.luna(object[0], "delete", object[1])
		}
	}
	c.luna("file", "promote")
}

// TestSequences: after random changes and syncs whose connections break, one more sync gives the result of a new installation.
func TestSequences(t *testing.T) {
	c := newCluster(t, 1, 2, false)
	random := rand.New(rand.NewPCG(1, 1))
	broken := 0
	for range 4 {
		for range 3 {
			anyChange(c, random)
			for _, n := range c.nodes {
				limit := 12_000 + random.Int64N(12_000) // the login and the functions come first
				wait := c.relay(n, func(server io.Writer, client io.Reader) { _, _ = io.CopyN(server, client, limit) })
				if _, err := c.head.Luna(t.Context(), "node", "sync", n.Name(), "--port", "2222"); err != nil {
					broken++
				}
				wait()
			}
		}
		c.sync(0, "*")
		c.equal(c.sync(0, "*"), "node[001-002]: unchanged")
		equalsBoot(c)
	}
	if broken == 0 {
		t.Error("no connection has broken")
	}
}

// progress: the timeout is for one step, on this machine and on the node.
func progress(c *cluster) {
	objects := map[string]fields{}
	for i := range 8 {
		objects[fmt.Sprint("node001:/etc/slow", i)] = fields{"content": "", "reload": fmt.Sprint("sleep 1 #", i)}
	}
	c.apply(objects)
	c.contains(c.sync(0, "node001", "--timeout", "4s"), "run reload sleep 1 #7")
	for _, o := range objects {
		o["reload"] = nil
	}
	c.apply(objects)
	c.sync(0, "*")
}

// expiry: sshd enforces the dates, with and without PAM.
func expiry(c *cluster) {
	today := time.Now().UTC()
	for _, tt := range []struct {
		dates fields
		nodes []*node
		works bool
	}{
		{fields{"expires": today.AddDate(0, 0, -2).Format(time.DateOnly)}, c.nodes[:2], false},
		{fields{"expires": nil, "aging": "19000:0:90:7:30"}, c.nodes[:1], false},
		{fields{"expires": "2052-02-20", "aging": nil}, c.nodes[:2], true},
	} {
		c.apply(map[string]fields{"alice": tt.dates})
		c.contains(c.sync(0, "*"), "change user alice: expiry")
		for _, n := range tt.nodes {
			if out, err := c.ssh("alice", n, "true").CombinedOutput(); (err == nil) != tt.works {
				c.Errorf("%s with %v: %v: %s", n.Name(), tt.dates, err, out)
			}
		}
	}
	c.contains(read(c.nodes[0].root+"/etc/shadow"), "\nalice:*::::::30000:\n")
}
