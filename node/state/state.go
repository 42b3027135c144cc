package state

import (
	"cmp"
	"fmt"
	"strings"
	"time"
	"unicode"

	"github.com/clustervision/luna/internal/released"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/history"
	"github.com/clustervision/luna/plan"
)

// States of a node, the most urgent first.
const (
	Failed  = "failed"  // a stage of the boot failed
	Looping = "looping" // the node boots again and again
	Stalled = "stalled" // no report for longer than the timeout of the stage
	Down    = "down"    // the node was up, and does not answer
	Booting = "booting"
	Service = "service" // the node was started in service mode
	Netboot = "netboot" // the node has started a netboot entry
	New     = "new"     // no head has seen the node
	Off     = "off"     // an administrator has switched the node off with Luna
	Booted  = "booted"  // installed, or sent to its own disk, and no answer to pings yet. The node may be off
	Up      = "up"      // the operating system answers pings
)

// All lists the states of a node, the most urgent first.
var All = []string{Failed, Looping, Stalled, Down, Booting, Service, Netboot, New, Off, Booted, Up}

// NodeState is the present state of a node.
type NodeState struct {
	Name     string    `json:"name"`
	State    string    `json:"state" enum:"failed,looping,stalled,down,booting,service,netboot,new,off,booted,up"`
	Since    time.Time `json:"since,omitzero" doc:"start of the state"`
	Boot     time.Time `json:"boot,omitzero" doc:"start of the last boot"`
	Reported time.Time `json:"reported,omitzero" doc:"time of the last reported stage"`
	Stage    string    `json:"stage,omitempty" doc:"last reported stage of the boot"`
	Up       bool      `json:"up,omitempty" doc:"the operating system answers pings; a looping node can be up for some minutes"`
	NoSSH    bool      `json:"no_ssh,omitempty" doc:"up: the node had an SSH server, and has none in its present boot"`
	Reason   string    `json:"reason,omitempty" doc:"reason for the state in one line"`
	Percent  float64   `json:"percent,omitempty" doc:"progress of the download in percent, 0 to 100"`
	Slower   float64   `json:"slower,omitempty" doc:"slow download: the median speed of the nodes divided by the speed of the node"`
	Queued   float64   `json:"queued,omitempty" doc:"seconds in the queue for the kernel or the initrd"`
	Boots    int       `json:"boots,omitempty" doc:"looping: number of boots since the start of the state"`
	Version  string    `json:"version,omitempty" doc:"image version of the last boot; for a local boot, the installed version"`
	Outdated bool      `json:"outdated,omitempty" doc:"the node runs an image version that is not its target version"`
	Target   string    `json:"wanted,omitempty" doc:"outdated: image version for the next installation"`
	Settings string    `json:"settings,omitempty" enum:"current,sync,restart,reinstall,unknown,unchecked" doc:"what brings the settings of the node up to date, as in the field settings of a node"`

	Incomplete  string `json:"incomplete,omitempty" doc:"problems that make the last boot unhealthy, one on each line"`
	Topics      string `json:"topics,omitempty" doc:"the kind, a blank and the subject for each line of incomplete"`
	Netboot     string `json:"netboot,omitempty" doc:"in the state netboot: the name of the entry"`
	NextNetboot string `json:"next_netboot,omitempty" doc:"netboot entry that the next boot starts"`
	Maintenance string `json:"maintenance,omitempty" doc:"reason why the node is out of service; its state is no problem then"`
}

// Review finds the states of nodes at one time. A Review is not safe for concurrent use.
type Review struct {
	inv      *inventory.Inventory
	now      time.Time
	loops    *Loops
	progress map[string]Progress // of running downloads
	target   history.Target
	pings    map[inventory.ID]bool // results of answersPings
	speeds   map[string]float64    // median speed of the downloads of the last hour, by image version
}

// NewReview returns a Review for a state of the inventory. The progress of downloads has the names of nodes as its keys.
func NewReview(inv *inventory.Inventory, now time.Time, progress map[string]Progress) *Review {
	return &Review{
		inv: inv, now: now, progress: progress, loops: NewLoops(inv, now),
		target: history.NewTarget(inv), pings: map[inventory.ID]bool{},
	}
}

// StatusOf returns the status of a node, or an empty status.
func StatusOf(inv *inventory.Inventory, n *inventory.Node) *inventory.Status {
	if s, ok := inv.Status(n.ID); ok {
		return s
	}
	return &inventory.Status{}
}

// endedWithEarlierMachine reports whether a silent node has never booted with its machine, and its answers to pings have ended with the
// machine before. Answers that went on after the new MAC address may be from a machine that has only changed its card.
func (r *Review) endedWithEarlierMachine(n *inventory.Node, s *inventory.Status) bool {
	const noticed = 5 * time.Minute // the heads notice the silence within this time
	return s.Stage == "" && HadOtherMachine(r.inv, n) && PrecedesMachine(r.inv, n, s.UpSince.Add(-noticed))
}

// State returns the state of a node.
func (r *Review) State(n *inventory.Node) NodeState {
	s := StatusOf(r.inv, n)
	progress := r.progress[n.Name]
	target := r.target.Of(n)
	version := Version(n, s)
	state := NodeState{
		Name: n.Name, Stage: s.Stage, Reported: s.Time, Up: s.Up, Queued: progress.Queued, Maintenance: n.Maintenance,
		Version: version, Outdated: version != "" && target != "" && version != target,
	}
	state.Incomplete, state.Topics = incomplete(s)
	if entry, ok := r.inv.NextNetboot(n); ok {
		state.NextNetboot = entry.Name
	}
	if state.Outdated {
		state.Target = target
	}
	if s.Stage == plan.StageDownload {
		state.Percent = progress.Percent
	}
	if boots := history.Boots(s); len(boots) > 0 {
		state.Boot = boots[len(boots)-1].Start
	}
	set := func(name string, since time.Time, reason string) {
		state.State = name
		state.Since = since
		state.Reason = OneLine(reason)
	}
	boots := r.loops.Of(n, s)
	isLocal := history.InLocalBoot(n, s)
	stalled := r.stalled(n, s)
	if isLocal {
		stalled = r.stalledLocally(n, s)
	}
	switch {
	case s.Off:
		set(Off, s.UpSince, "")
	case r.now.Sub(s.SwitchedOn) < SelfTestTime:
		set(Booting, s.SwitchedOn, "")
		state.Stage = ""
		state.Up = false
	case s.Failed:
		set(Failed, s.Time, cmp.Or(inventory.LastLine(s.Message), "no reason was given"))
	case history.Netboot(s) != "":
		set(Netboot, s.Time, s.Message)
		state.Netboot = history.Netboot(s)
	case len(boots) > 0:
		set(Looping, boots[0].Start, fmt.Sprintf("%d boots, the previous boot ended at %s", len(boots), LastStage(boots[len(boots)-2])))
		state.Boots = len(boots)
	case s.Up && hasLostSSH(r.inv, s):
		set(Up, s.UpSince, "the SSH server has not answered since the boot")
		state.NoSSH = true
	case s.Up:
		set(Up, s.UpSince, "")
	case !s.UpSince.IsZero() && HasMissedStart(s, r.now):
		set(Down, s.UpSince, "no boot after the command to start")
		state.Stage = StagePowerOn
	case !s.UpSince.IsZero() && !r.endedWithEarlierMachine(n, s):
		set(Down, s.UpSince, "no answer to pings")
	case s.Stage == "" && n.MAC == "":
		set(New, time.Time{}, "the node has no MAC address")
	case s.Stage == "":
		set(New, time.Time{}, "")
	case InService(s):
		set(Service, s.Time, s.Message)
	case isLocal && stalled != "":
		set(Stalled, cmp.Or(state.Boot, s.Time), stalled)
	case isLocal:
		set(Booted, s.Time, inventory.MessageLocalBoot)
	case stalled != "":
		set(Stalled, stageStart(s), stalled)
	case s.Stage == plan.StageSuccess:
		set(Booted, s.Time, cmp.Or(s.Message, "installed, no answer to pings yet"))
	default:
		set(Booting, cmp.Or(state.Boot, s.Time), "")
		state.Slower = r.slower(n, s)
		if state.Slower > 0 {
			state.Reason = fmt.Sprintf("the download is %.0f times slower than the median of the nodes", state.Slower)
		}
	}
	return state
}

// InService reports whether the present boot of a node has started a shell instead of an installation.
func InService(s *inventory.Status) bool {
	return s.Stage == inventory.StageRequest && s.Message == released.Service
}

// maxReason is the longest reason, in characters.
const maxReason = 200

// OneLine makes a short line of a text from a node, without control characters for terminals.
func OneLine(s string) string {
	s = strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return ' '
		}
		return r
	}, strings.ToValidUTF8(s, " "))
	line := []rune(strings.Join(strings.Fields(s), " "))
	if len(line) > maxReason {
		line = append(line[:maxReason-1], '…')
	}
	return string(line)
}
