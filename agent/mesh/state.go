package mesh

import (
	"time"

	"github.com/clustervision/luna/inventory"
)

// State is the state of a head in the cluster. The state decides about the rights of the head: see
// [State.Rights].
type State int

// The states of a head. docs/DESIGN.md has a diagram.
const (
	// Unjoined: the head belongs to no cluster.
	Unjoined State = iota
	// CatchingUp: the inventory of the head may be old. A head is in this state after a start, after a pause
	// of the process, and after a time without a leader.
	CatchingUp
	// Current: the leader has confirmed the inventory of the head as the newest.
	Current
	// LeaderSilent: a current head without a message from the leader for a moment. The leader may already have
	// assigned a new DHCP holder.
	LeaderSilent
	// CutOff: the head has no contact to a leader, and serves known nodes from the last inventory.
	CutOff
	// Expired: the head was cut off for days. The cluster may have given the addresses of deleted nodes to new
	// nodes.
	Expired
	// KeysReplaced: the head is cut off, and the remote heads have unknown keys. The head was removed, or the
	// head was off during a rotation and receives the keys soon.
	KeysReplaced
	// DiskFailed: the head cannot store new changes.
	DiskFailed
	// Removed: the cluster has removed the head.
	Removed
	// Superseded: the cluster was recovered or restored without the head.
	Superseded
	// Returned: the head is cut off, and has started a short time ago. It may have missed changes while it was down, so
	// installations wait for the other heads.
	Returned
	// Upgrading: the head is current, but the format of the cluster is older than the previous release.
	Upgrading
	// UpgradingCutOff is Upgrading without contact to a leader.
	UpgradingCutOff
)

// Rights are the permissions of a head in a state.
type Rights struct {
	// KnownNodes allows DHCP answers to nodes of the inventory, UnknownMachines to every machine. Both also
	// depend on the holder of the network.
	KnownNodes, UnknownMachines bool
	// Boot allows boot scripts and TFTP. Install also allows the boot scripts that can lead to a write on a disk, and install plans.
	Boot, Install bool
	// Newest marks an inventory confirmed by the leader. The head may then delete unneeded images, and refuse
	// heads unknown to the inventory.
	Newest bool
	// Member allows changes, and reads of the newest state, both through the leader. Without the right, the
	// head answers reads from the last inventory.
	Member bool
	// Text describes the state to people.
	Text string
}

var rights = map[State]Rights{
	Unjoined:     {Text: "belongs to no cluster: waits for `luna cluster init` or `luna join`"},
	CatchingUp:   {Member: true, Text: "waits for the newest state"},
	Current:      {Member: true, Newest: true, Boot: true, Install: true, KnownNodes: true, UnknownMachines: true, Text: "has the newest state"},
	LeaderSilent: {Member: true, Newest: true, Boot: true, Install: true, Text: "has the newest state"},
	Returned:     {Member: true, Boot: true, KnownNodes: true, Text: "without quorum since its start: nothing can be changed, and installations wait"},
	CutOff:       {Member: true, Boot: true, Install: true, KnownNodes: true, Text: "without quorum: there is no leader, and nothing can be changed"},
	Expired:      {Member: true, Text: "without quorum for days: there is no leader, nothing can be changed, and nodes must boot from other heads"},
	KeysReplaced: {Member: true, Text: "serves nobody: the other heads have new keys. If this head was removed, run `luna leave --force`; otherwise it receives the keys within a minute"},
	DiskFailed:   {Member: true, Text: "cannot store the newest state"},
	Removed:      {},
	Superseded:   {},

	Upgrading:       {Member: true, Newest: true, Text: "boots no nodes until all heads are upgraded: see `luna status`"},
	UpgradingCutOff: {Member: true, Text: "without quorum, and boots no nodes until all heads are upgraded: see `luna status`"},
}

// Rights returns the permissions of a head in the state.
func (s State) Rights() Rights { return rights[s] }

// IsCutOff reports whether the head has no contact to a leader.
func (s State) IsCutOff() bool {
	return s == Returned || s == CutOff || s == Expired || s == KeysReplaced || s == UpgradingCutOff
}

// conditions are the inputs of stateOf. Durations count from the event until now.
type conditions struct {
	removed    bool // the inventory lists the local head no more, or a remote head has said so
	superseded bool // a head of a later generation exists
	diskFailed bool
	tooOld     bool // the format of the cluster: see isTooOld

	sinceCheck     time.Duration // the last check that the process runs
	sinceStart     time.Duration // the start, or the end of the last pause of the process
	sinceContact   time.Duration // the last message of a leader
	sinceConfirmed time.Duration // the last confirmation that the state is the newest
	confirmed      bool          // nothing has made the last confirmation invalid

	delay         time.Duration // the rest of installDelay
	holderTimeout time.Duration
	keysReplaced  bool
}

// stateOf computes the state of a member from the conditions.
func stateOf(c conditions) State {
	switch {
	case c.removed:
		return Removed
	case c.superseded:
		return Superseded
	case c.sinceCheck > pauseTimeout:
		return CatchingUp
	case c.sinceContact > contactTimeout && c.sinceStart > contactTimeout:
		switch {
		case c.keysReplaced:
			return KeysReplaced
		case c.tooOld:
			return UpgradingCutOff
		case c.sinceConfirmed >= inventory.RetiredFor:
			return Expired
		case c.delay > 0:
			return Returned
		}
		return CutOff
	case c.confirmed && c.sinceConfirmed <= confirmTimeout && c.sinceContact <= contactTimeout:
		switch {
		case c.tooOld:
			return Upgrading
		case c.sinceContact >= c.holderTimeout:
			return LeaderSilent
		}
		return Current
	case c.diskFailed:
		return DiskFailed
	}
	return CatchingUp
}
