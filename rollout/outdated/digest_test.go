package outdated

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"pgregory.net/rapid"

	"github.com/clustervision/luna/fsm"
	_ "github.com/clustervision/luna/internal/seeded"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/kit"
)

type cluster struct {
	*fsm.Machine
	index uint64
}

func (c *cluster) do(t testing.TB, command inventory.Command) {
	t.Helper()
	data, err := inventory.Envelope{At: time.Unix(1, 0), Command: command}.Encode()
	if err == nil {
		c.index++
		err = c.Apply(&raft.Log{Index: c.index, Data: data}).(inventory.Result).Into(nil)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func newCluster(t testing.TB, nodes int) *cluster {
	c := &cluster{Machine: fsm.New()}
	head := netip.MustParsePrefix("10.30.255.254/16")
	c.do(t, inventory.InitCluster{
		Cluster: inventory.Cluster{
			UUID: "0123456789abcdef", ClusterSettings: kit.Settings("10.30.255.254"),
			Secrets: inventory.Secrets{CACert: "c", CAKey: "k", GossipKey: make([]byte, 32), BootKey: make([]byte, 32)},
		},
		Head: inventory.Head{Name: "h1", Address: head.Addr(), Addresses: []netip.Prefix{head}},
	})
	d := kit.Document(`{"networks": {"cluster": {"network": "10.30.0.0/16", "nameservers": ["10.30.0.53"]}}, "bmcsetups": {"base": {}},
		"osimages": {"compute": {"path": "/images/compute", "kernver": "6.1", "kernopts": "quiet"}},
		"groups": {"cpu": {"osimage": "compute", "bmcsetup": "base", "postscript": "date", "disks": "- partitions: [{mount: /scratch}]",
			"interfaces": {"BOOTIF": {"4": "cluster"}}}},
		"accounts": {"bob": {"uid": 2000}}, "nodes": {},
		"files": {"/etc/motd": {"content": "hello"}, "/etc/hosts": {"template": true, "content": "# {{.Node}}\n{{range .Nodes}}{{.IP}} {{.}}\n{{end}}"}}}`)
	for i := range nodes {
		kit.Set(d.Nodes, fmt.Sprint("n", i+1), "group", "cpu", "mac", fmt.Sprintf("52:54:00:00:%02x:%02x", i>>8, i&255))
	}
	c.do(t, inventory.Apply{Document: d})
	return c
}

// running returns the digests that decide whether n1 is out of date.
func (c *cluster) running() string {
	n, _ := c.View().Node("n1")
	s := Of(c.View())
	return fmt.Sprint(s.System(n).Options, " ", s.System(n).Plan, " ", s.Files(n))
}

// The heads compare stored digests with new ones. If this test fails, an upgrade makes all nodes look out of date: leave the new part
// of the plan out of the digest while it has no value.
func TestDigestsOfFormat10(t *testing.T) {
	if got, want := newCluster(t, 2).running(), "3eb82a316b105d5d 10348d863c709def f5e2cabd1b55577d"; got != want {
		t.Errorf("digests %s, want %s", got, want)
	}
}

func TestRunningSystemIgnoresTheWayOfTheImage(t *testing.T) {
	c := newCluster(t, 2)
	before := c.running()
	for _, command := range []inventory.Command{
		inventory.Apply{Document: kit.Document(`{"cluster": {"frontend_https": true}, "bmcsetups": {"base": {"user": "other"}}}`)},
		inventory.Rename{Object: "group", Name: "cpu", NewName: "all"},
		inventory.Rename{Object: "osimage", Name: "compute", NewName: "rocky"},
		inventory.ReinstallNodes{Nodes: []string{"n1"}, Wipe: true},
	} {
		c.do(t, command)
		if c.running() != before {
			t.Fatalf("%+v makes the node out of date", command)
		}
	}
}

func TestCacheFollowsTheNode(t *testing.T) {
	c := newCluster(t, 2)
	before := c.running()
	c.do(t, inventory.Apply{Document: kit.Document(`{"nodes": {"n1": {"kernopts": "nosmt"}}}`)})
	if c.running() == before {
		t.Error("the digests have not changed")
	}
}

// TestCacheEqualsNewDigests verifies that no sequence of changes and dry runs leaves an old digest.
func TestCacheEqualsNewDigests(test *testing.T) {
	ofNodes := []string{`{"comment":"x"}`, `{"comment":"y"}`, `{"vars":{"x":"1"}}`, `{"vars":{"x":"2"}}`, `{"tags":["a"]}`, `{"tags":[]}`, `{"group":"cpu"}`}
	templates := []string{`{{.Vars.x}}`, `{{range .Nodes}}{{.}}{{index .Vars "x"}}{{end}}`, `{{nodes "@a"}}`, `{{knownhosts .Nodes}}`}
	rapid.Check(test, func(t *rapid.T) {
		c := newCluster(test, 3)
		setTemplate := fmt.Sprintf(`{"files":{"/etc/hosts":{"content":%q}}}`, rapid.SampledFrom(templates).Draw(t, "template"))
		c.do(test, inventory.Apply{Document: kit.Document(setTemplate)})
		for range 8 {
			name := rapid.SampledFrom([]string{"n1", "n2", "n4"}).Draw(t, "node")
			fields := rapid.SampledFrom(ofNodes).Draw(t, "fields")
			change := inventory.Apply{Document: kit.Document(fmt.Sprintf(`{"nodes":{%q:%s}}`, name, fields))}
			if rapid.IntRange(0, 5).Draw(t, "deletes") == 0 {
				change = inventory.Apply{Mode: inventory.ModeDelete, Document: kit.Document(fmt.Sprintf(`{"nodes":{%q:{}}}`, name))}
			}
			result, _, inv := c.Preview(inventory.Envelope{Command: change})
			if result.Error != nil || inv == nil { // the node is missing, or nothing changes
				continue
			}
			if rapid.IntRange(0, 3).Draw(t, "dry run") > 0 {
				c.do(test, change)
				inv = c.View()
			}
			for n := range inv.Nodes() {
				if got, want := Of(inv).Files(n), newSettings(inv).Files(n); got != want {
					t.Fatalf("the files of %s have the digest %s, want %s", n.Name, got, want)
				}
			}
		}
	})
}

func TestCommentKeepsTheDigestsOfOtherNodes(t *testing.T) {
	c := newCluster(t, 2)
	c.running()
	c.do(t, inventory.Apply{Document: kit.Document(`{"nodes": {"n2": {"comment": "x"}}}`)})
	n, _ := c.View().Node("n1")
	if _, isKnown := Of(c.View()).knownFiles(n); !isKnown {
		t.Error("the files of n1 are rendered again")
	}
}

func TestRelease(t *testing.T) {
	c := newCluster(t, 5000)
	Of(c.View())
	c.do(t, inventory.Apply{Document: kit.Document(`{"nodes": {"n2": {"comment": "x"}}}`)})
	if Release(c.View()); last.Settings == nil {
		t.Error("a change of one node frees the digests")
	}
	all := kit.Document(`{"nodes": {}}`)
	for n := range c.View().Nodes() {
		kit.Set(all.Nodes, n.Name, "comment", "y")
	}
	c.do(t, inventory.Apply{Document: all})
	if Release(c.View()); last.Settings != nil || last.seen != nil {
		t.Error("the earlier inventory stays in memory after a change of all nodes")
	}
}

// BenchmarkDigests measures the first status after a change, with a hosts file.
func BenchmarkDigests(b *testing.B) {
	inv := newCluster(b, 10_000).View()
	for b.Loop() {
		s := newSettings(inv)
		for n := range inv.Nodes() {
			s.System(n)
			s.Files(n)
		}
	}
}
