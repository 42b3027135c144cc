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
// sshd. Further syncs of the node follow. Each round has a new node, and a tenth of the content comes first.
func BenchmarkFirstSync(b *testing.B) {
	const rounds = 3
	c := newCluster(b, 1, 2*rounds, true)
	tenth := measureSyncs(c, c.nodes[:rounds], 50, 200)["luna"]
	seconds := measureSyncs(c, c.nodes[rounds:], 500, 2000)
	b.ReportMetric(tenth, "tenth-s")
	for name, median := range seconds {
		b.ReportMetric(median, name+"-s")
	}
	for name, limit := range map[string]float64{"luna": 5, "unchanged": 1, "dry-run": 1, "one-change": 1} {
		if seconds[name] > limit*seconds["rsync"] {
			b.Errorf("%s needs %.2f s: the limit is %v times %.2f s of rsync", name, seconds[name], limit, seconds["rsync"])
		}
	}
	if seconds["luna"] > 12*tenth {
		b.Errorf("the first sync needs %.2f s: the limit is 12 times %.2f s for a tenth", seconds["luna"], tenth)
	}
}

// measureSyncs returns the median of the seconds for each command.
func measureSyncs(c *cluster, nodes []*node, files, users int) map[string]float64 {
	objects := map[string]fields{}
	for i := range files {
		objects[fmt.Sprintf("/etc/site/%d/%d.conf", i%20, i)] = fields{"content": strings.Repeat(fmt.Sprintf("%31d\n", i), 64)}
	}
	for i := range users {
		objects[fmt.Sprint("user", i)] = fields{"uid": 10000 + i, "ssh_keys": c.userKey()}
	}
	c.draft(objects)
	times := map[string][]float64{}
	measure := func(name string, command func()) {
		start := time.Now()
		command()
		times[name] = append(times[name], time.Since(start).Seconds())
	}
	ssh := fmt.Sprintf("ssh -F /dev/null -o UserKnownHostsFile=%s -o KexAlgorithms=curve25519-sha256 -i %s", c.path("known_hosts"), c.path(".ssh/id_ed25519"))
	for _, n := range nodes {
		c.must(os.Remove(n.root + "/root/.bashrc")) // rsync fails with noise
		measure("luna", func() { c.sync(0, n.Name()) })
		measure("rsync", func() {
			c.run(c.head.Command(c.Context(), "rsync", "-a", "-e", ssh, n.root+"/etc", n.root+"/home", n.address+":/copy"))
		})
		c.contains(read(fmt.Sprintf("%s/copy/home/user%d/.ssh/authorized_keys", n.root, users-1)), c.userKey())
		measure("unchanged", func() { c.contains(c.sync(0, n.Name()), ": unchanged") })
		const changed = "/etc/site/1/1.conf"
		c.must(os.WriteFile(n.root+changed, []byte(read(n.root+"/etc/site/2/2.conf")), 0o644))
		measure("dry-run", func() { c.contains(c.sync(0, n.Name(), "--dry-run"), "change file "+changed) })
		measure("one-change", func() { c.contains(c.sync(0, n.Name()), "change file "+changed) })
	}
	medians := map[string]float64{}
	for name, all := range times {
		c.Logf("%d users, %s: %.2f", users, name, all)
		medians[name] = slices.Sorted(slices.Values(all))[len(all)/2]
	}
	return medians
}
