package api

import (
	"context"
	"encoding/json"
	"net/netip"
	"slices"
	"time"

	"github.com/clustervision/luna/internal/finding"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/filesync"
	"github.com/clustervision/luna/node/state"
)

// Backend is the head behind the handler. Each part of package agent implements one or more of the interfaces.
type Backend interface {
	StateBackend
	StatusBackend
	LifecycleBackend
	AuthorityBackend
	HeadBackend
	ImageBackend
	PowerBackend
	ConsoleBackend
	ExportBackend
	SwitchBackend
	EventBackend
	DiagnosisBackend
	DoctorBackend
	WebBackend
	BMCFactsBackend
	BriefStatesBackend
	ConnectBackend
	ContentsBackend
	PortBackend
	RedeployBackend
	ReportBackend
	TestBackend
	TreeBackend
	TurnBackend
	UploadBackend
	filesync.Recorder
	MetricsBackend
}

// MetricsBackend provides metrics for monitoring.
type MetricsBackend interface {
	// Metrics returns the metrics of the local head in the text format of Prometheus.
	Metrics(ctx context.Context) ([]byte, error)
}

// SwitchBackend reads the bridge tables of the switches.
type SwitchBackend interface {
	// MACs lists the MAC addresses on the ports of the switches.
	MACs(ctx context.Context) ([]PortMAC, error)
	// Tables returns the tables of the switches that the local head polls, for a remote head.
	Tables(ctx context.Context) (json.RawMessage, error)
}

// PortMAC is a MAC address on a port of a switch.
type PortMAC struct {
	Switch   string        `json:"switch" doc:"name of the switch"`
	Port     int           `json:"port" doc:"number of the port in the bridge table"`
	PortName string        `json:"portname" doc:"name of the port; the number if the switch has no name for the port"`
	MAC      inventory.MAC `json:"mac"`
	ConfPort bool          `json:"confport" doc:"the node with the MAC address is configured for the port"`
	Node     string        `json:"node" doc:"name of the node with the MAC address; empty for other machines"`
	Uplink   string        `json:"uplink,omitempty" doc:"reason why the port leads to another switch: the port of the machine is unknown then"`
	Edge     *bool         `json:"edge,omitempty" doc:"whether the port is an edge port of the spanning tree (portfast); missing if the switch does not report it"`
}

// KnownHosts are the SSH host keys of nodes.
type KnownHosts struct {
	Text    string   `json:"text" doc:"lines of a known_hosts file"`
	Without []string `json:"without" doc:"nodes with the SSH host keys of their osimage: Luna does not have these keys"`
}

// Applied is the answer of the leader to a forwarded command. Result is valid on a head that has applied the Raft
// log up to Index.
type Applied struct {
	Index  uint64           `json:"index"`
	Result inventory.Result `json:"result"`
}

// HeadStatus is the status of a head, as reported by the head.
type HeadStatus struct {
	Name         string                    `json:"name"`
	Member       bool                      `json:"member" doc:"the head belongs to a cluster; false before luna cluster init or luna join"`
	Version      string                    `json:"version" doc:"release of Luna"`
	Leader       string                    `json:"leader" doc:"name of the leader; empty if the head knows no leader"`
	AppliedIndex uint64                    `json:"applied_index" doc:"index of the last Raft log entry in the inventory of the head"`
	CommitIndex  uint64                    `json:"commit_index" doc:"index of the last Raft log entry known to be committed"`
	SyncedIndex  uint64                    `json:"synced_index" doc:"up to this index, the applied Raft log entries survive a power failure"`
	Warnings     []string                  `json:"warnings" doc:"problems of the head, one text for each"`
	Findings     []finding.Warning         `json:"findings,omitempty" doc:"the warnings with their codes"`
	Progress     map[string]state.Progress `json:"progress" doc:"running downloads by the name of the node; only nodes reporting to the head"`
	Format       int                       `json:"format" doc:"newest Raft log format supported by the head"`
	CutOff       float64                   `json:"cut_off" doc:"seconds since the last contact with a leader; 0 while the head has contact"`
	Transfers    int                       `json:"transfers" doc:"number of running downloads from the head"`
	Booting      []string                  `json:"booting" doc:"nodes booting from the head at this moment"`
	Voters       []string                  `json:"voters" doc:"names of the heads with a vote, as known to the head"`
	Time         time.Time                 `json:"time" doc:"clock of the head when the answer was sent"`
	Disks        []Disk                    `json:"disks" doc:"file systems with the data and the images of the head"`
	Machines     []Machine                 `json:"machines,omitempty" doc:"unknown machines that have sent DHCP requests to the head"`
	KeyStep      uint64                    `json:"key_step" doc:"number of the last completed step of a key rotation"`
	Checksum     string                    `json:"checksum,omitempty" doc:"checksum of the state at applied_index"`
	Diverged     bool                      `json:"diverged,omitempty" doc:"the state of the head differs from the state of the other heads; a warning has the remedy"`
}

// Machine is an unknown machine: a machine that has sent DHCP requests, and whose MAC address belongs to no node.
type Machine struct {
	MAC      inventory.MAC `json:"mac"`
	Vendor   string        `json:"vendor,omitempty" doc:"manufacturer of the network card; empty without the package ieee-data or hwdata on the head"`
	Network  string        `json:"network" doc:"network of the last request"`
	Address  netip.Addr    `json:"address,omitzero" doc:"leased address"`
	Switch   string        `json:"switch,omitempty" doc:"switch with the machine"`
	Port     string        `json:"port,omitempty" doc:"port of the switch"`
	Firmware string        `json:"firmware,omitempty" doc:"firmware of the machine, from its DHCP requests"`
	First    time.Time     `json:"first" doc:"time of the first request"`
	Last     time.Time     `json:"last" doc:"time of the last request"`
	Similar  []string      `json:"similar,omitempty" doc:"nodes with a similar MAC address, for example on a different port of the same machine"`
}

// Rotation is the progress of the last rotation of the cluster's keys.
type Rotation struct {
	Step  int       `json:"step" doc:"1: heads learn the new keys; 2: heads use the new keys and accept the old ones; 3: heads refuse the old keys, except the boot key; 4: heads refuse all old keys"`
	Done  bool      `json:"done" doc:"every live head refuses the old keys"`
	Ended time.Time `json:"ended,omitzero" doc:"time of the end of the last complete rotation"`
	Heads []string  `json:"heads" doc:"live heads still working on the present step"`
	Nodes []string  `json:"nodes" doc:"booting nodes; step 3 waits for them, for at most 15 minutes"`
	Away  []string  `json:"away" doc:"unreachable heads; they receive the new keys after their return"`
}

// Disk is a file system with data of a head.
type Disk struct {
	Path       string  `json:"path" doc:"directory on the file system"`
	Used       float64 `json:"used" doc:"used space in percent"`
	UsedInodes float64 `json:"used_inodes" doc:"used inodes in percent; 0 if the file system has no fixed number of inodes"`
	Free       uint64  `json:"free" doc:"free space in bytes"`
}

// HeadChange is the request of luna head change.
type HeadChange struct {
	Weight *int `json:"weight,omitempty" doc:"share of the DHCP networks and polled switches, relative to the weights of the remaining heads: 1 to 100; 1 by default"`
}

// DrainRequest is the request of luna head drain.
type DrainRequest struct {
	Wait   time.Duration `json:"wait,omitempty" doc:"maximum time to wait for nodes booting from the head, in nanoseconds; ten minutes if 0"`
	NoWait bool          `json:"no_wait,omitempty" doc:"do not wait for booting nodes"`
}

// LeaveRequest is the request of luna leave.
type LeaveRequest struct {
	Force  bool          `json:"force,omitempty" doc:"remove the head without waiting, even if the cluster loses the quorum or the only copy of an image"`
	Wait   time.Duration `json:"wait,omitempty" doc:"maximum time to wait for nodes booting from the head, in nanoseconds; ten minutes if 0"`
	NoWait bool          `json:"no_wait,omitempty" doc:"do not wait for booting nodes"`
}

// ReplaceRequest is the request of luna head replace.
type ReplaceRequest struct {
	TTL   time.Duration `json:"ttl,omitempty" doc:"lifetime of the join token in nanoseconds; one hour if 0"`
	Force bool          `json:"force,omitempty" doc:"remove the head even if the cluster loses the only copy of an image"`
}

// Safety reports whether a head can be stopped now.
type Safety struct {
	Head    string   `json:"head"`
	Safe    bool     `json:"safe" doc:"the head can be stopped now without harm"`
	Reasons []string `json:"reasons" doc:"reasons why the head must not be stopped now"`
	Notes   []string `json:"notes" doc:"additional information, no reason to wait"`
}

// ClusterStatus is the status of the whole cluster, as seen from a head.
type ClusterStatus struct {
	Cluster  string            `json:"cluster" doc:"UUID of the cluster"`
	Asked    string            `json:"asked" doc:"name of the answering head"`
	Leader   string            `json:"leader" doc:"name of the leader; empty if there is no leader"`
	Format   int               `json:"format" doc:"version of the Raft log format in use"`
	Voters   int               `json:"voters" doc:"number of heads with a vote"`
	Alive    int               `json:"alive" doc:"number of voters alive"`
	Quorum   int               `json:"quorum" doc:"number of live voters required for changes"`
	Heads    []Head            `json:"heads"`
	Duties   []DutyStatus      `json:"duties"`
	Images   []ImageStatus     `json:"images"`
	Nodes    NodeCounts        `json:"nodes"`
	Waiting  int               `json:"waiting" doc:"number of released addresses not yet available for reuse, because at least one head does not know of the release yet"`
	Warnings []string          `json:"warnings" doc:"problems of heads, services, images and networks, one text for each; the problem of a head begins with the name of the head"`
	Findings []finding.Warning `json:"findings,omitempty" doc:"the warnings with their codes, once for all heads that report the same problem"`
	Advice   []string          `json:"advice" doc:"recommended settings; without an effect on the exit status of luna status --check"`
	Problems []NodeProblem     `json:"node_problems" doc:"nodes with problems; nodes with the same problem share an entry"`
	Service  []string          `json:"service" doc:"nodes in service mode: they start a shell instead of an installation"`
	Armed    []ArmedNodes      `json:"armed,omitempty" doc:"nodes whose next boot erases a finished installation, a preserved file system or foreign data"`

	Settings []SettingsStatus `json:"settings,omitempty" doc:"nodes that are not known to have their present settings"`

	Maintenance map[string][]string `json:"maintenance,omitempty" doc:"nodes in maintenance, by the reason. They appear in no other list except armed"`
}

// SettingsStatus has the nodes with the same value in their field settings.
type SettingsStatus struct {
	Settings string   `json:"settings" enum:"restart,reinstall,sync,unknown,unchecked"`
	Nodes    []string `json:"nodes"`
}

// NodeProblem is a problem of one or more nodes.
type NodeProblem struct {
	Kind   string   `json:"kind" enum:"failed,looping,stalled,down,incomplete" doc:"state of the nodes; incomplete: the boot continued after an error"`
	Code   string   `json:"code,omitempty" doc:"for incomplete: the part of the node that has the problem, such as file or bmc"`
	Stage  string   `json:"stage" doc:"last reported stage; empty for looping and down"`
	Reason string   `json:"reason" doc:"description in one line; if the descriptions of the nodes differ only in numbers, the description of the first node"`
	Nodes  []string `json:"nodes" doc:"names of the nodes"`
}

// ProblemIncomplete is the kind of a NodeProblem that did not stop the boot. The remaining kinds are states of nodes.
const ProblemIncomplete = "incomplete"

// DutyStatus is a duty of exactly one head.
type DutyStatus struct {
	Duty   string `json:"duty" enum:"dhcp"`
	On     string `json:"on" doc:"name of the network"`
	Holder string `json:"holder" doc:"name of the head that runs the service; empty if no head can run it"`
	Epoch  uint64 `json:"epoch" doc:"number of times that the service has moved to another head"`
}

// ImageStatus is an osimage with the version for nodes.
type ImageStatus struct {
	Name     string   `json:"name"`
	Version  string   `json:"version" doc:"version for the next boot of nodes; empty if no version is ready"`
	Heads    []string `json:"heads" doc:"heads with a copy of the version"`
	Missing  []string `json:"missing" doc:"heads without a copy of the version"`
	Replicas int      `json:"replicas" doc:"required number of copies"`
	Outdated []string `json:"outdated,omitempty" doc:"nodes that run a version of the osimage, and whose target version is a different one"`
	Draft    string   `json:"draft,omitempty" doc:"newest version of a staged osimage, if no group has it yet"`
}

// NodeCounts has the number of nodes in each state: see NodeState.
type NodeCounts struct {
	Total   int `json:"total" doc:"number of all nodes"`
	Up      int `json:"up" doc:"nodes whose operating system answers pings"`
	Booted  int `json:"booted" doc:"nodes that were installed or sent to their own disk, and have not answered a ping yet: Luna does not know whether they run"`
	Booting int `json:"booting" doc:"nodes booting at this moment"`
	Queued  int `json:"queued" doc:"booting nodes in the queue for the kernel: a head sends the kernel and the initrd to 256 nodes at a time"`
	Wait    int `json:"wait" doc:"longest time in the queue in seconds"`
	Failed  int `json:"failed" doc:"nodes with a failed boot"`
	Looping int `json:"looping" doc:"nodes that boot again and again"`
	Stalled int `json:"stalled" doc:"nodes without a report for longer than the timeout of the stage"`
	Down    int `json:"down" doc:"nodes that were up, and no longer answer pings"`
	Off     int `json:"off" doc:"nodes that an administrator has switched off with Luna"`
	Service int `json:"service" doc:"nodes in service mode"`
	Silent  int `json:"silent" doc:"nodes without any report"`
	Netboot int `json:"netboot" doc:"nodes that have started a netboot entry"`

	Maintenance int `json:"maintenance,omitempty" doc:"nodes in maintenance, which count for no state"`
}

// NodeMaintenance takes the place of the state in counts and summaries. The field State of a [NodeState] never has this value.
const NodeMaintenance = "maintenance"

// CountsAs returns the state of a node for counts and summaries.
func CountsAs(s state.NodeState) string {
	if s.Maintenance != "" {
		return NodeMaintenance
	}
	return s.State
}

// CountedStates are the possible results of [CountsAs], the most urgent first.
var CountedStates = append(slices.Clone(state.All), NodeMaintenance)

// Counter returns the counter of a state, or nil for an unknown state.
func (c *NodeCounts) Counter(nodeState string) *int {
	switch nodeState {
	case state.Up:
		return &c.Up
	case state.Booted:
		return &c.Booted
	case state.Booting:
		return &c.Booting
	case state.Failed:
		return &c.Failed
	case state.Looping:
		return &c.Looping
	case state.Stalled:
		return &c.Stalled
	case state.Down:
		return &c.Down
	case state.Off:
		return &c.Off
	case state.Service:
		return &c.Service
	case state.Netboot:
		return &c.Netboot
	case state.New:
		return &c.Silent
	case NodeMaintenance:
		return &c.Maintenance
	}
	return nil
}

// RestoreReply is the result of a restore.
type RestoreReply struct {
	UUID       string    `json:"uuid" doc:"UUID of the cluster"`
	Head       string    `json:"head" doc:"name of the head"`
	Taken      time.Time `json:"taken" doc:"time of the backup, by the clock of the head on which the backup was made"`
	Nodes      int       `json:"nodes" doc:"number of restored nodes"`
	Missing    []string  `json:"missing" doc:"osimages to build again: the backup contains no images, and the head has no complete version"`
	Revoked    []string  `json:"revoked" doc:"names of the credentials in the backup: no head accepts these credentials any more, because they may have been revoked after the backup"`
	Warnings   []string  `json:"warnings,omitempty" doc:"effects of the restore on the disks of nodes"`
	Credential string    `json:"credential" doc:"new credential of the first administrator in PEM: CA, certificate and key"`
}

// InitReply is the result of luna cluster init.
type InitReply struct {
	UUID       string `json:"uuid" doc:"UUID of the cluster"`
	Head       string `json:"head" doc:"name of the head"`
	Credential string `json:"credential" doc:"credential of the first administrator in PEM: CA, certificate and key"`
}

// JoinRequest is the request of luna join.
type JoinRequest struct {
	Address string `json:"address" doc:"API of any member of the cluster, as host or host:port"`
	Token   string `json:"token" doc:"join token of luna head invite"`
}

// InviteRequest is the request of luna head invite.
type InviteRequest struct {
	TTL time.Duration `json:"ttl,omitempty" doc:"lifetime of the join token in nanoseconds; one hour if 0"`
}

// InviteReply is a join token.
type InviteReply struct {
	Token   string    `json:"token"`
	Expires time.Time `json:"expires"`
}

// AdmitRequest is the request of a new head to a member, with a join token.
type AdmitRequest struct {
	InviteID  string         `json:"invite_id"`
	Secret    string         `json:"secret"`
	Name      string         `json:"name"`
	Address   netip.Addr     `json:"address"`
	Addresses []netip.Prefix `json:"addresses"`
	Ports     Ports          `json:"ports"`
	Version   string         `json:"version"`
	Protocol  int            `json:"protocol" doc:"version of the protocol between heads"`
	Time      time.Time      `json:"time" doc:"clock of the new head"`
	CSR       string         `json:"csr" doc:"certificate signing request in PEM"`
	Format    int            `json:"format,omitempty" doc:"newest Raft log format supported by the new head; 1 by default"`
	Witness   bool           `json:"witness,omitempty" doc:"the new head only votes, holds no images and serves no nodes"`
}

// Ports are the TCP ports of a head. Gossip also uses UDP.
type Ports struct {
	API    int `json:"api"`
	Raft   int `json:"raft"`
	Gossip int `json:"gossip"`
	HTTP   int `json:"http"`
}

// AdmitReply contains the certificate, the keys and the addresses for a new member.
type AdmitReply struct {
	Certificate string   `json:"certificate" doc:"certificate of the new head in PEM"`
	CA          string   `json:"ca" doc:"certificate of the CA in PEM"`
	GossipKey   []byte   `json:"gossip_key"`
	Cluster     string   `json:"cluster" doc:"UUID of the cluster"`
	Gossip      []string `json:"gossip" doc:"gossip addresses of members"`
	Index       uint64   `json:"index" doc:"index in the Raft log; the state at this index contains the new head"`
	Generation  uint64   `json:"generation,omitempty" doc:"number of restores and recoveries of the cluster"`
}

// ProtocolVersion is the version of the protocol between heads. Heads with different versions refuse each other
// with a clear error.
const ProtocolVersion = 1

// PackRequest selects the parts of an osimage to pack. The zero value packs all parts. The new version reuses the
// omitted part of the newest version.
type PackRequest struct {
	Tree     bool `json:"tree,omitempty" doc:"build only the root file system"`
	Boot     bool `json:"boot,omitempty" doc:"build only the kernel and the initrd"`
	CopyBoot bool `json:"copy_boot,omitempty" doc:"copy the initrd from the image directory instead of building an initrd"`
	Force    bool `json:"force,omitempty" doc:"also build from an image directory that lacks the changes of another head"`
	Rebuild  bool `json:"rebuild,omitempty" doc:"build the initrds even if nothing that goes into them has changed"`
	Verbose  bool `json:"verbose,omitempty" doc:"send the log of dracut also if the build succeeds"`

	Comment string `json:"comment,omitempty" doc:"note about the version: one line of at most 200 characters"`

	Test *TestOptions `json:"test,omitempty" doc:"options for the route tested-pack"`
}

// CloneRequest is the name and the directory for the copy of an osimage.
type CloneRequest struct {
	To   string `json:"to" doc:"name of the new osimage"`
	Path string `json:"path" doc:"image directory of the new osimage, on the answering head"`
}

// GrabRequest selects the host for a grab.
type GrabRequest struct {
	Host    string `json:"host" doc:"host name or address"`
	DryRun  bool   `json:"dry_run,omitempty" doc:"only list the changes"`
	Verbose bool   `json:"verbose,omitempty" doc:"list every changed file"`
}

// JobDone is the phase of the last event of a successful job.
const JobDone = "done"

// JobEvent is an event of a long job on a head, in a line of JSON.
type JobEvent struct {
	Phase   string               `json:"phase" doc:"step of the job, for example tree or initrd; done in the last event of a successful job"`
	Done    int64                `json:"done,omitempty" doc:"completed bytes"`
	Total   int64                `json:"total,omitempty" doc:"total bytes; 0 if not known yet"`
	Message string               `json:"message,omitempty" doc:"text for the user"`
	Version string               `json:"version,omitempty" doc:"ID of the new version, at the end of a build"`
	Written *Written             `json:"written,omitempty" doc:"change of the inventory, at the end of the job"`
	Error   *inventory.Error     `json:"error,omitempty" doc:"reason of the failure, in the last event"`
	Nodes   []string             `json:"nodes,omitempty" doc:"all nodes of a power command or a sync, in the first event"`
	Power   *PowerResult         `json:"power,omitempty" doc:"result of one node"`
	Sync    *filesync.SyncResult `json:"sync,omitempty" doc:"result of one node in a sync"`
	Test    *TestReport          `json:"test,omitempty" doc:"result of the test of a version"`
}

// Exported contains generated files for other servers, such as BIND.
type Exported struct {
	Files   []ExportedFile `json:"files"`
	Notices []string       `json:"notices" doc:"notices for the administrator, one text for each"`
}

// ExportedFile is a generated file.
type ExportedFile struct {
	Path    string `json:"path" doc:"absolute path on a head, or the name of the file"`
	Content string `json:"content"`
	Changed bool   `json:"changed,omitempty" doc:"before the request, the file on the head was missing or out of date; the serial number of a zone does not count"`
}
