package inventory

import (
	"iter"
	"slices"
	"time"
)

// This file has the records of luna node redeploy. The state machine only stores them. Package rollout/canary has the rules.

// System identifies what a node gets from a boot.
type System struct {
	Version  string `json:"version,omitempty" doc:"image version"`
	Settings string `json:"settings,omitempty" doc:"digest of the boot script, the plan and the files, without the own values of the node"`
}

// Proof has the results of the canaries of an image version.
type Proof struct {
	Version  string  `json:"version"`
	Revision uint64  `json:"revision"`
	Trials   []Trial `json:"trials,omitempty"` // the newest last
}

// Trial has the results of the canaries of a System.
type Trial struct {
	Settings string `json:"settings"`
	// Canaries are the nodes that may have the system, and have not returned healthy with it.
	Canaries []Canary `json:"canaries,omitempty"`

	BackAndHealthy bool     `json:"returned,omitempty"` // a node has returned healthy
	SSH            bool     `json:"ssh,omitempty"`      // such a node had an SSH server
	Checks         []string `json:"checks,omitempty"`   // tests that such nodes have passed: names, or digests of commands
	Problems       []string `json:"problems,omitempty"` // old problems that all such nodes still had

	// Groups has digests of what all nodes of a group would get, from the times at which a node of the group returned with a change.
	// LogEntry is the newest entry of the log at the last of these times.
	Groups   []string `json:"groups,omitempty" since:"10"`
	LogEntry uint64   `json:"log_entry,omitempty" since:"10"`

	Kexec       bool   `json:"kexec,omitempty"`         // a node has returned from a kexec
	NoKexec     string `json:"no_kexec,omitempty"`      // why the kexec of a canary has failed
	NoKexecFrom string `json:"no_kexec_from,omitempty"` // if set, NoKexec applies only to nodes that run this version
}

// Canary is a node in a Trial.
type Canary struct {
	Node    ID        `json:"node"`
	Name    string    `json:"name"`           // for messages about a deleted node
	Rollout string    `json:"rollout"`        // that has selected the node
	Since   time.Time `json:"since,omitzero"` // last turn with the system
	// Minor reports that the healthy return of another node counts more. The node only tries kexec, was in a batch without a canary,
	// or has failed with a proven system.
	Minor   bool    `json:"minor,omitempty"`
	Failure Failure `json:"failure,omitzero"`
}

// Failure describes a node that has not returned healthy.
type Failure struct {
	System   System    `json:"system,omitzero"` // empty if the node may have booted other settings
	Reason   string    `json:"reason"`
	Check    string    `json:"check,omitempty"` // test that has failed, as in Trial.Checks
	At       time.Time `json:"at"`
	Since    time.Time `json:"since,omitzero"`    // first failure after the node was healthy
	Reported time.Time `json:"reported,omitzero"` // Status.Time at the failure
	NoBoot   bool      `json:"no_boot,omitempty"` // no head has seen a boot after the restart

	Suspect string `json:"suspect,omitempty" since:"10"` // see Before12
	Group   ID     `json:"group,omitempty" since:"10"`   // of the node
	Own     string `json:"own,omitempty" since:"10"`     // Digests.Own of the failed boot
	Changes string `json:"changes,omitempty" since:"10"` // only before format 12
	// Change is what was new to the node. The version is named if the settings were new as well.
	Change string `json:"change,omitempty" since:"12"`
}

// The values of Failure.Change and Attempt.Change. The value is empty if nothing changes.
const (
	ChangesVersion  = "version"
	ChangesSettings = "settings"
	ChangesValues   = "values" // only the own values of the node
	ChangesLists    = "lists"  // only what the files say about other nodes
	ChangesFiles    = "files"  // only drafts of files
	ChangesUnknown  = "unknown"
)

// Attempt is the last turn of a node in a rollout.
type Attempt struct {
	Node     ID     `json:"node"`
	Revision uint64 `json:"revision"`
	System   System `json:"system,omitzero"` // empty for a boot from the disk

	Open     bool      `json:"open,omitempty"`    // the turn has no result
	Rollout  string    `json:"rollout,omitempty"` // that waits for the result
	Seen     time.Time `json:"seen,omitzero"`     // last request of this rollout about the node
	Reported time.Time `json:"reported,omitzero"` // Status.Time before the turn
	From     string    `json:"from,omitempty"`    // image version before the turn
	Restart  bool      `json:"restart,omitempty"` // the turn begins with a restart, and not with a wait
	Kexec    bool      `json:"kexec,omitempty"`   // the restart may use kexec
	// Upgrades reports that the turn brings a newer version, or a draft.
	Upgrades bool `json:"upgrades,omitempty" since:"12"`
	// Holds reports that the node boots the version of the turn. It ends with the turn or with its rollout.
	Holds bool `json:"holds,omitempty" since:"11"`
	// Files are the drafts of files that the node gets while Holds is set.
	Files []ID `json:"files,omitempty" since:"12"`
	// Unwell reports that the node was broken or in maintenance before the turn, and that no change had damaged it.
	Unwell bool `json:"unwell,omitempty" since:"11"`

	Began   time.Time `json:"began,omitzero" since:"10"`     // start of the turn
	Change  string    `json:"change,omitempty" since:"10"`   // what the turn changes besides the version
	WasWell bool      `json:"was_well,omitempty" since:"10"` // the node was running and healthy before the turn

	// SSH, Login and Problems describe the node before its first turn, or after its last good turn.
	SSH      bool     `json:"ssh,omitempty"`
	Login    bool     `json:"login,omitempty" since:"10"`
	Problems []string `json:"problems,omitempty"`
	// Interfaces are the configured interfaces that the node had before its first turn since a good result.
	Interfaces []string `json:"interfaces,omitempty" since:"11"`
	// FailedUnits are the systemd units that had failed at that time. It is nil if they are unknown.
	FailedUnits []string `json:"failed_units,omitzero" since:"12"`
	// Keys is the digest of the SSH keys with which a rollout has last logged in. Only --overrule deletes it.
	Keys string `json:"keys,omitempty" since:"10"`

	// Healthy is the time of the last good result.
	Healthy time.Time `json:"healthy,omitzero"`
	// Failure stays until the node is healthy again.
	Failure Failure `json:"failure,omitzero"`
}

// IsUnsettled reports whether the last turn of a node has no good result.
func (a Attempt) IsUnsettled() bool { return a.Open || a.Failure.Reason != "" }

// HasReturn reports whether a node has returned healthy with the version.
func (p Proof) HasReturn() bool {
	return slices.ContainsFunc(p.Trials, func(t Trial) bool { return t.BackAndHealthy })
}

// Proof returns the results for an image version. Before the first canary, the Proof has no trials.
func (inv *Inventory) Proof(version string) Proof {
	if p, ok := get[Proof](inv, tProof, "id", nameKey(version)); ok {
		return *p
	}
	return Proof{Version: version}
}

// Proofs returns the stored results. Some may belong to deleted versions.
func (inv *Inventory) Proofs() iter.Seq[*Proof] { return each[Proof](inv, tProof, "id") }

// Attempt returns the last turn of a node. Before the first turn, the revision is 0.
func (inv *Inventory) Attempt(node ID) Attempt {
	if a, ok := get[Attempt](inv, tAttempt, "id", idKey(node)); ok {
		return *a
	}
	return Attempt{Node: node}
}

// ForgetAttempt deletes the last turn of a deleted node.
func (tx *Tx) ForgetAttempt(node ID) {
	if a, ok := get[Attempt](&tx.Inventory, tAttempt, "id", idKey(node)); ok {
		tx.drop(tAttempt, a)
	}
}

// RecordRollout replaces records, and raises their revisions. Each record has the revision that it replaces. If one revision
// differs, the command fails with KindInUse. A Proof without trials is deleted if its version is deleted.
type RecordRollout struct {
	Proofs   []Proof   `json:"proofs,omitempty"`
	Attempts []Attempt `json:"attempts,omitempty"`
	// Promotions has the drafts whose canaries have returned, and Rollbacks the promoted versions with which too many nodes have failed.
	Promotions []GroupVersion `json:"promotions,omitempty" since:"11"`
	Rollbacks  []GroupVersion `json:"rollbacks,omitempty" since:"12"`
	// Files has the trials of the canaries that get drafts of files, also in a sync.
	Files *PromoteFiles `json:"files,omitempty" since:"12"`
}

func (c RecordRollout) Validate() error { return nil }
