package metrics

import (
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
)

// descriptions lists the metrics of collector.
var descriptions []*prometheus.Desc

func describe(name, help string, labels ...string) *prometheus.Desc {
	d := prometheus.NewDesc("luna_"+name, help, labels, nil)
	descriptions = append(descriptions, d)
	return d
}

var (
	clusterNodes       = describe("cluster_nodes", "Number of nodes in each state. Nodes in maintenance count only for the state maintenance.", "state")
	clusterNodeProblem = describe("cluster_node_problem", "1 for each node that failed, loops, stalled, is down or has lost its SSH server (no-ssh), with the last reported stage. At most 100 nodes.", "node", "state", "stage")
	clusterCopies      = describe("cluster_osimage_copies", "Number of live heads with the newest version of the osimage.", "osimage")
	clusterVersions    = describe("cluster_osimage_versions", "Number of versions of the osimage. 0: the osimage is not built.", "osimage")
	clusterRequired    = describe("cluster_osimage_required_copies", "Number of heads that must have a version before nodes boot it.", "osimage")
	clusterCredential  = describe("cluster_credential_expiry_timestamp_seconds", "Expiry of the newest credential of each name, as Unix time.", "name")

	info        = describe("info", "Always 1, with the name and the release of the head.", "head", "version")
	peerUp      = describe("peer_up", "1 if gossip of this head reaches the other head, else 0.", "head")
	warnings    = describe("warnings", "Number of warnings of this head: see luna head show.")
	diverged    = describe("state_diverged", "1 if the inventory of this head differs from that of the other heads, else 0.")
	certificate = describe("certificate_expiry_timestamp_seconds", "Expiry of the certificate of this head, as Unix time. The head renews the certificate four months earlier.")
	diskFree    = describe("disk_free_bytes", "Free space of each file system with data or images.", "path")
	diskUsed    = describe("disk_used_ratio", "Used share of the space or of the inodes, whichever is larger, from 0 to 1.", "path")

	raftLeader    = describe("raft_leader", "1 if this head is the leader, else 0.")
	raftTerm      = describe("raft_term", "Raft term. Each election increases the term.")
	raftApplied   = describe("raft_applied_index", "Index of the last Raft log entry in the inventory of this head.")
	raftCommitted = describe("raft_commit_index", "Index of the last committed Raft log entry that this head knows.")
	raftContact   = describe("raft_last_contact_seconds", "Time since the last message of the leader; 0 on the leader.")
	raftVoters    = describe("raft_voters", "Number of heads with a vote.")
	raftMargin    = describe("raft_quorum_margin", "Number of voters that can fail before the cluster refuses changes. Negative: this head does not reach a quorum.")

	boots     = describe("boots_total", "Number of boots that finished or failed at this head. A node that repeats a failed installation counts again.", "result")
	sent      = describe("sent_bytes_total", "Bytes of files sent to nodes and heads.", "protocol")
	transfers = describe("transfers", "Number of running downloads of files over HTTP.")
	queued    = describe("queued_nodes", "Number of nodes in the queue for the kernel and the initrd.")
	requests  = describe("dhcp_requests_total", "Number of valid DHCP requests, also from machines that this head does not answer.")
	replies   = describe("dhcp_replies_total", "Number of sent DHCP replies.")
	unknown   = describe("unknown_machines", "Number of machines that are not nodes, and sent a DHCP request to this head in the last 24 hours.")
	foreign   = describe("foreign_dhcp_servers", "Number of foreign DHCP servers whose offers machines accepted in the last hour.")
)

// maxProblems limits the number of metrics about single nodes.
const maxProblems = 100

// collector creates the metrics from the present state at each scrape.
type collector struct{ *Registry }

// Describe implements [prometheus.Collector].
func (collector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range descriptions {
		ch <- d
	}
}

// output receives the metrics of a scrape.
type output chan<- prometheus.Metric

func (o output) gauge(d *prometheus.Desc, value float64, labels ...string) {
	o.add(d, prometheus.GaugeValue, value, labels)
}

func (o output) counter(d *prometheus.Desc, value int64, labels ...string) {
	o.add(d, prometheus.CounterValue, float64(value), labels)
}

func (o output) add(d *prometheus.Desc, kind prometheus.ValueType, value float64, labels []string) {
	m, err := prometheus.NewConstMetric(d, kind, value, labels...)
	if err != nil { // the label is not valid UTF-8
		m = prometheus.NewInvalidMetric(d, err)
	}
	o <- m
}

// number returns 1 for true and 0 for false.
func number(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

// Collect implements [prometheus.Collector].
func (c collector) Collect(ch chan<- prometheus.Metric) {
	o, inv := output(ch), c.mesh.View()
	c.collectHead(o, inv)
	c.collectRaft(o)
	if c.mesh.State().Rights().Newest {
		c.collectNodes(o)
		c.collectImages(o, inv)
		for name, expiry := range expiries(inv) {
			o.gauge(clusterCredential, float64(expiry.Unix()), name)
		}
	}
}

func (c collector) collectHead(o output, inv *inventory.Inventory) {
	s, alive := c.mesh.Status(), c.mesh.Alive()
	o.gauge(info, 1, c.mesh.Name, c.mesh.Config.Version)
	for h := range inv.Heads() {
		if h.Name != c.mesh.Name {
			o.gauge(peerUp, number(alive[h.Name]), h.Name)
		}
	}
	o.gauge(warnings, float64(len(s.Warnings)))
	o.gauge(diverged, number(s.Diverged))
	o.gauge(certificate, float64(c.mesh.Keys.Trust().Leaf.NotAfter.Unix()))
	for _, d := range s.Disks {
		o.gauge(diskFree, float64(d.Free), d.Path)
		o.gauge(diskUsed, max(d.Used, d.UsedInodes)/100, d.Path)
	}

	o.counter(boots, c.finished.Load(), "finished")
	o.counter(boots, c.failed.Load(), "failed")
	o.counter(sent, c.events.HTTPBytes.Load(), "http")
	o.counter(sent, c.events.TFTPBytes.Load(), "tftp")
	o.counter(sent, c.swarmBytes(), "swarm")
	o.gauge(transfers, float64(s.Transfers))
	waiting := 0
	for _, p := range s.Progress {
		if p.Queued > 0 {
			waiting++
		}
	}
	o.gauge(queued, float64(waiting))
	o.counter(requests, c.requests.Load())
	o.counter(replies, c.replies.Load())
	machines := slices.DeleteFunc(s.Machines, func(m api.Machine) bool {
		_, isNode := inv.NodeByMAC(m.MAC)
		return isNode
	})
	o.gauge(unknown, float64(len(machines)))
	o.gauge(foreign, float64(c.ForeignServers.Load()))
}

func (c collector) collectRaft(o output) {
	peer, votes := c.mesh.Peer, c.mesh.Votes()
	o.gauge(raftLeader, number(peer.IsLeader()))
	o.gauge(raftTerm, float64(peer.Term()))
	o.gauge(raftApplied, float64(peer.AppliedIndex()))
	o.gauge(raftCommitted, float64(peer.CommitIndex()))
	o.gauge(raftContact, peer.LastContact().Seconds())
	o.gauge(raftVoters, float64(len(votes.All)))
	o.gauge(raftMargin, float64(len(votes.Fit)-(len(votes.All)/2+1)))
}

func (c collector) collectNodes(o output) {
	counts, problems := c.status.LastNodes()
	for _, state := range api.CountedStates {
		o.gauge(clusterNodes, float64(*counts.Counter(state)), state)
	}
	n := 0
	for _, p := range problems {
		if p.Kind == api.ProblemIncomplete {
			continue
		}
		for _, node := range p.Nodes[:min(len(p.Nodes), maxProblems-n)] {
			o.gauge(clusterNodeProblem, 1, node, p.Kind, p.Stage)
			n++
		}
	}
}

func (c collector) collectImages(o output, inv *inventory.Inventory) {
	alive := c.mesh.Alive()
	for image := range inv.OSImages() {
		newest, _ := inventory.NewestVersion(inv, image)
		versions := len(inv.SortedVersions(image.ID))
		copies := 0
		for h := range inv.Heads() {
			if newest != nil && alive[h.Name] && slices.Contains(newest.Holders, h.ID) {
				copies++
			}
		}
		o.gauge(clusterCopies, float64(copies), image.Name)
		o.gauge(clusterVersions, float64(versions), image.Name)
		o.gauge(clusterRequired, float64(inv.Replicas()), image.Name)
	}
}

// expiries returns the latest expiry of the credentials of each name.
func expiries(inv *inventory.Inventory) map[string]time.Time {
	latest := map[string]time.Time{}
	for c := range inv.Credentials() {
		if !c.Outdated && c.Expires.After(latest[c.Name]) {
			latest[c.Name] = c.Expires
		}
	}
	return latest
}
