package api

import (
	"net/netip"
	"slices"
	"time"

	"github.com/clustervision/luna/internal/finding"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
)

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
	Rollouts     map[string]RolloutStatus  `json:"rollouts,omitempty" doc:"last messages of the rollouts that talk to the head"`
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

// Disk is a file system with data of a head.
type Disk struct {
	Path       string  `json:"path" doc:"directory on the file system"`
	Used       float64 `json:"used" doc:"used space in percent"`
	UsedInodes float64 `json:"used_inodes" doc:"used inodes in percent; 0 if the file system has no fixed number of inodes"`
	Free       uint64  `json:"free" doc:"free space in bytes"`
}

// ClusterStatus is the status of the whole cluster, as seen from a head.
type ClusterStatus struct {
	Cluster      string            `json:"cluster" doc:"UUID of the cluster"`
	Asked        string            `json:"asked" doc:"name of the answering head"`
	Leader       string            `json:"leader" doc:"name of the leader; empty if there is no leader"`
	Format       int               `json:"format" doc:"version of the Raft log format in use"`
	Voters       int               `json:"voters" doc:"number of heads with a vote"`
	Alive        int               `json:"alive" doc:"number of voters alive"`
	Quorum       int               `json:"quorum" doc:"number of live voters required for changes"`
	Heads        []Head            `json:"heads"`
	Duties       []DutyStatus      `json:"duties"`
	Images       []ImageStatus     `json:"images"`
	Nodes        NodeCounts        `json:"nodes"`
	Waiting      int               `json:"waiting" doc:"number of released addresses not yet available for reuse, because at least one head does not know of the release yet"`
	Warnings     []string          `json:"warnings" doc:"problems of heads, services, images and networks, one text for each; the problem of a head begins with the name of the head"`
	Findings     []finding.Warning `json:"findings,omitempty" doc:"the warnings with their codes, once for all heads that report the same problem"`
	Advice       []string          `json:"advice" doc:"recommended settings; without an effect on the exit status of luna status --check"`
	Problems     []NodeProblem     `json:"node_problems" doc:"nodes with problems; nodes with the same problem share an entry"`
	Service      []string          `json:"service" doc:"nodes in service mode: they start a shell instead of an installation"`
	PendingWipes []ArmedNodes      `json:"armed,omitempty" doc:"nodes whose next boot erases a finished installation, a preserved file system or foreign data"`

	Settings []SettingsStatus `json:"settings,omitempty" doc:"nodes that are not known to have their present settings"`

	FileDrafts []string `json:"file_drafts,omitempty" doc:"files with a change that booting nodes do not get yet"`

	Rollouts []RolloutStatus `json:"rollouts,omitempty" doc:"running rollouts"`

	Maintenance map[string][]string `json:"maintenance,omitempty" doc:"nodes in maintenance, by the reason. They appear in no other list except armed"`
}

// SettingsStatus has the nodes with the same value in their field settings.
type SettingsStatus struct {
	Settings string   `json:"settings" enum:"restart,reinstall,sync,unknown,unchecked"`
	Nodes    []string `json:"nodes"`
}

// NodeProblem is a problem of one or more nodes.
type NodeProblem struct {
	Kind   string   `json:"kind" enum:"failed,looping,stalled,down,no-ssh,incomplete" doc:"state of the nodes; no-ssh: they are up, but have lost their SSH server in a boot; incomplete: the boot continued after an error"`
	Code   string   `json:"code,omitempty" doc:"for incomplete: the part of the node that has the problem, such as file or bmc"`
	Stage  string   `json:"stage" doc:"last reported stage; empty for looping and down"`
	Reason string   `json:"reason" doc:"description in one line; if the descriptions of the nodes differ only in numbers, the description of the first node"`
	Nodes  []string `json:"nodes" doc:"names of the nodes"`
}

// The kinds of a NodeProblem that are no states of nodes.
const (
	ProblemNoSSH      = "no-ssh"
	ProblemIncomplete = "incomplete" // did not stop the boot
)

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
	Draft    string   `json:"draft,omitempty" doc:"newest version, if no group has it yet"`

	DraftText  string `json:"draft_text,omitempty" doc:"the ID of the draft with its author and its comment"`
	DraftGroup string `json:"draft_group,omitempty" doc:"a group with a node that can try the draft"`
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

// IsProblem reports whether a node needs attention.
func IsProblem(s state.NodeState) bool {
	return s.NoSSH || slices.Contains([]string{state.Failed, state.Looping, state.Stalled, state.Down}, s.State)
}
