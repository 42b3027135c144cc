package sync

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
)

// BenchmarkFirstSync gives a new node 500 files of 2 KB and 2,000 users with a key. rsync copies the resulting files through the same
// sshd. Each round has a new node, and a tenth of the content comes first.
func BenchmarkFirstSync(b *testing.B) {
	const rounds = 3
	c := newCluster(b, 1, 2*rounds, true)
	ssh := fmt.Sprintf("ssh -F /dev/null -o UserKnownHostsFile=%s -o KexAlgorithms=curve25519-sha256 -i %s", c.path("known_hosts"), c.path(".ssh/id_ed25519"))
	measure := func(nodes []*node, files, users int) (luna, rsync float64) {
		objects := map[string]fields{}
		for i := range files {
			objects[fmt.Sprintf("/etc/site/%d/%d.conf", i%20, i)] = fields{"content": strings.Repeat(fmt.Sprintf("%31d\n", i), 64)}
		}
		for i := range users {
			objects[fmt.Sprint("user", i)] = fields{"uid": 10000 + i, "ssh_keys": c.userKey()}
		}
		c.apply(objects)
		var lunas, rsyncs []float64
		for _, n := range nodes {
			c.must(os.Remove(n.root + "/root/.bashrc")) // rsync fails with noise
			start := time.Now()
			c.sync(0, n.Name())
			lunas = append(lunas, time.Since(start).Seconds())
			start = time.Now()
			c.run(c.head.Command(b.Context(), "rsync", "-a", "-e", ssh, n.root+"/etc", n.root+"/home", n.address+":/copy"))
			rsyncs = append(rsyncs, time.Since(start).Seconds())
			c.contains(read(fmt.Sprintf("%s/copy/home/user%d/.ssh/authorized_keys", n.root, users-1)), c.userKey())
		}
		b.Logf("%d users: Luna %.2f, rsync %.2f", users, lunas, rsyncs)
		slices.Sort(lunas)
		slices.Sort(rsyncs)
		return lunas[rounds/2], rsyncs[rounds/2]
	}
	tenth, _ := measure(c.nodes[:rounds], 50, 200)
	luna, rsync := measure(c.nodes[rounds:], 500, 2000)
	start := time.Now()
	c.contains(c.sync(0, c.nodes[rounds].Name()), ": unchanged")
	b.ReportMetric(time.Since(start).Seconds(), "unchanged-s")
	b.ReportMetric(tenth, "tenth-s")
	b.ReportMetric(luna, "luna-s")
	b.ReportMetric(rsync, "rsync-s")
	if luna > 5*rsync || luna > 12*tenth {
		b.Errorf("Luna needs %.2f s: the limits are 5 times %.2f s of rsync, and 12 times %.2f s for a tenth", luna, rsync, tenth)
	}
}
