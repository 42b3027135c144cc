package sync

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
)

// BenchmarkSync changes one file on 50 nodes, with `luna node sync` and with the module copy of Ansible. Ansible has 50 forks,
// pipelining, and its default of persistent connections, and gathers no facts. Luna's time includes storing the file.
func BenchmarkSync(b *testing.B) {
	const nodes, rounds = 50, 3
	c := newCluster(b, 1, nodes, true)
	var hosts []string
	for _, n := range c.nodes {
		hosts = append(hosts, n.address)
		c.must(os.Remove(n.root + "/root/.bashrc")) // the transfer of Ansible fails with noise
	}
	options := fmt.Sprintf("-F /dev/null -o UserKnownHostsFile=%s -o KexAlgorithms=curve25519-sha256", c.path("known_hosts")) // the method of Luna
	measure := func(path string, change func(content string)) time.Duration {
		var times []time.Duration
		for round := range rounds + 1 {
			content, start := fmt.Sprint("round", round), time.Now()
			change(content)
			times = append(times, time.Since(start))
			for _, n := range c.nodes {
				c.equal(read(n.root+path), content)
			}
		}
		return slices.Sorted(slices.Values(times[1:]))[rounds/2] // the first round creates the file
	}
	for b.Loop() {
		luna := measure("/etc/by-luna", func(content string) {
			c.draft(map[string]fields{"/etc/by-luna": {"content": content}})
			c.sync(0, "*")
		})
		ansible := measure("/etc/by-ansible", func(content string) {
			c.run(c.ansible("all", "-i", strings.Join(hosts, ","), "-u", "root", "-f", fmt.Sprint(nodes), "-T", "120", "--private-key", c.path(".ssh/id_ed25519"),
				"--ssh-common-args", options, "-e", "ansible_ssh_transfer_method=piped", "-m", "copy", "-a", "dest=/etc/by-ansible content="+content))
		})
		b.ReportMetric(luna.Seconds(), "luna-s")
		b.ReportMetric(ansible.Seconds(), "ansible-s")
		if 5*luna > ansible {
			b.Errorf("Luna needs %v, more than a fifth of %v", luna, ansible)
		}
	}
}
