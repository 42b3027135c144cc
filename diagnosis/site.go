package diagnosis

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/checks/erasure"
	"github.com/clustervision/luna/internal/finding"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/history"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/rollout/outdated"
)

// site has the facts in the form that the rules need.
type site struct {
	Facts
	nodes     []*node
	byName    map[string]*node
	selected  map[string]bool // nil: all nodes
	works     map[inventory.ID]bool
	booting   []api.Machine            // unknown machines that boot at present
	bootingIn map[string][]api.Machine // unknown machines that boot at present, by network
	ports     map[string]api.PortMAC   // place of each node in the bridge tables of the switches, by name
	explained map[inventory.MAC]bool   // unknown machines that the finding of a node contains
	changes   *outdated.Log
	undos     map[uint64]undoFacts            // by log entry
	ranWell   map[inventory.ID]map[string]int // results of goodRuns
	warnings  []finding.Warning               // of the cluster
	restarts  erasure.Restarts
	atPort    map[place][]string // nodes with the switch port in the inventory

	findings []*draft
	byCause  map[string]*draft

	answers map[inventory.ID]bool // networks with a node that answers pings
	silent  map[inventory.ID]int  // number of nodes in a network that no longer answer pings
}

// place is a port of a switch.
type place struct {
	of   inventory.ID
	port string
}

// node has the facts about a node.
type node struct {
	*inventory.Node
	site       *site
	state      state.NodeState
	staysLocal bool             // the heads send the node to its disk at its next boot
	status     inventory.Status // zero if the node has never reported
	boots      []inventory.Boot // the newest last
	isLocal    bool             // the present boot is from the disk of the node
	group      *inventory.Group
	network    *inventory.Network // of the boot interface; nil if there is none
	image      *inventory.OSImage // nil if the group has none
	events     []api.Event        // requests and reports of the machine, the newest last
	outage     *outage            // nil unless the node has fallen silent

	systemRequest api.Event // last DHCP request of an operating system; zero if there is none
}

func newSite(f Facts) *site {
	s := &site{
		Facts: f, undos: map[uint64]undoFacts{}, ranWell: map[inventory.ID]map[string]int{}, byName: map[string]*node{}, works: map[inventory.ID]bool{},
		explained: map[inventory.MAC]bool{}, byCause: map[string]*draft{}, atPort: map[place][]string{},
		warnings: f.Cluster.Findings, restarts: erasure.RestartsIn(f.Inventory),
		booting: booting(f), bootingIn: map[string][]api.Machine{}, ports: map[string]api.PortMAC{}, answers: map[inventory.ID]bool{}, silent: map[inventory.ID]int{},
	}
	for _, m := range s.booting {
		s.bootingIn[m.Network] = append(s.bootingIn[m.Network], m)
	}
	for _, p := range f.Ports {
		if p.Node != "" && p.Uplink == "" && !s.ports[p.Node].ConfPort { // a node with several cards names one of its ports
			s.ports[p.Node] = p
		}
	}
	if f.Selected != nil {
		s.selected = map[string]bool{}
		for _, name := range f.Selected {
			s.selected[name] = true
		}
	}
	for _, nodeState := range f.States {
		of, ok := f.Inventory.Node(nodeState.Name)
		if !ok {
			continue // deleted in the meantime
		}
		n := &node{Node: of, site: s, state: nodeState}
		n.group, _ = f.Inventory.GroupByID(of.Group)
		if n.group != nil {
			n.network, _ = f.Inventory.NetworkByID(bootNetwork(f.Inventory, n.group))
			n.image, _ = f.Inventory.OSImageByID(n.group.OSImage)
		}
		n.staysLocal = f.Inventory.BootsLocally(of)
		if status, ok := f.Inventory.Status(of.ID); ok {
			n.status, n.boots, n.isLocal = *status, history.Boots(status), history.InLocalBoot(of, status)
			last := status.Reported().Stage
			s.works[of.Group] = s.works[of.Group] || last != "" && !strings.HasPrefix(last, "boot.")
		}
		if n.network != nil && n.state.State == state.Up {
			s.answers[n.network.ID] = true
		}
		if n.network != nil && n.state.State == state.Down {
			s.silent[n.network.ID]++
		}
		s.nodes, s.byName[of.Name] = append(s.nodes, n), n
		if n.Port != nil {
			at := place{n.Switch, *n.Port}
			s.atPort[at] = append(s.atPort[at], n.Name)
		}
	}
	s.findOutages()
	s.changes = outdated.NewLog(f.Inventory)
	for _, e := range f.Events {
		switch n, ok := s.byName[e.Node]; {
		case ok && e.Type == api.EventDHCP && e.Firmware == "" && !e.Failed:
			n.systemRequest = e
		case ok && isStep(e) && !s.end(e).Before(n.status.SwitchedOn): // a restart has ended the earlier boot
			n.events = append(n.events, e)
		}
	}
	for _, n := range s.nodes { // an event can contain several equal requests
		slices.SortStableFunc(n.events, func(a, b api.Event) int { return s.end(a).Compare(s.end(b)) })
	}
	return s
}

// end returns the end of an event. A running transfer has no end yet.
func (s *site) end(e api.Event) time.Time {
	if e.Type == api.EventFile && e.Last.IsZero() {
		return s.Now
	}
	return cmp.Or(e.Last, e.Time)
}

// isStep reports whether an event is a request or a report of the machine during a boot. The report of StageAddress repeats
// the DHCP request.
func isStep(e api.Event) bool {
	switch e.Type {
	case api.EventDHCP, api.EventForeign:
		return true
	case api.EventFile:
		return e.File != "autoexec.ipxe" // iPXE requests this optional file
	case api.EventReport:
		return e.Stage != inventory.StageAddress
	}
	return false
}

// kind returns a text that is equal for repeated events.
func kind(e api.Event) string {
	return e.Type + fmt.Sprint(isIPXE(e)) + e.File + e.Stage
}

func isIPXE(e api.Event) bool { return strings.HasPrefix(e.Firmware, "iPXE") }

// step returns the last step of the present boot, and the time since the first repetition of this step. If a machine restarts soon,
// the head counts equal requests of two boots as one event. So the repetitions begin after the last report of the installer.
func (n *node) step() (last api.Event, waits time.Duration) {
	if len(n.events) == 0 {
		return api.Event{}, 0
	}
	i := len(n.events) - 1
	last = n.events[i]
	first := last
	for ; i >= 0 && kind(n.events[i]) == kind(last); i-- {
		first = n.events[i]
	}
	begin := first.Time
	for _, e := range n.events[:i+1] {
		if e.Type == api.EventReport && e.Time.After(begin) {
			begin = e.Time
		}
	}
	return last, n.site.Now.Sub(begin)
}

// isSeen reports whether a head has seen the machine since the start of the present problem. The events are only from the last
// hours, so an older problem needs the last report.
func (n *node) isSeen() bool {
	last, _ := n.step()
	begin := n.state.Since.Add(-time.Minute)
	if n.hasMissedStart() {
		begin = n.status.SwitchedOn
	}
	hasRequested := !last.Time.IsZero() && !last.Time.Before(begin)
	hasReported := n.status.Stage != "" && !n.status.Time.Before(begin)
	return hasRequested || hasReported
}

// hasMissedStart reports whether the node is down because no boot has followed the command to start.
func (n *node) hasMissedStart() bool {
	return n.state.State == state.Down && n.state.Stage == state.StagePowerOn
}

// hasFallenSilent reports whether the node is down because its running system no longer answers.
func (n *node) hasFallenSilent() bool { return n.state.State == state.Down && !n.hasMissedStart() }

// owesBoot reports whether the heads wait for the begin of a boot: the first boot, or the boot after a command to start.
func (n *node) owesBoot() bool { return n.state.State == state.New || n.hasMissedStart() }

// hasBMC reports whether Luna can switch the machine on and off.
func (n *node) hasBMC() bool {
	inv := n.site.Inventory
	g, ok := inv.GroupByID(inv.BMCOwner(n.Node).Group)
	return ok && g.BMCSetup != 0 && inv.BMCAddresses(n.Node) != (inventory.Addresses{})
}

// power returns "on" or "off", or "" if the BMC has not answered.
func (n *node) power() string { return n.site.Power[n.Name].Power }

// lines returns the last lines of a text that are not empty.
func lines(text string, n int) []string {
	all := slices.DeleteFunc(strings.Split(text, "\n"), func(l string) bool { return strings.TrimSpace(l) == "" })
	return slices.Clone(all[max(0, len(all)-n):])
}

// ago returns the time since t in words.
func (s *site) ago(t time.Time) string {
	return spoken(s.Now.Sub(t)) + " ago"
}

// spoken returns a duration with its largest unit, such as "12 min".
func spoken(d time.Duration) string {
	switch d = max(d, 0); {
	case d < 2*time.Minute:
		return fmt.Sprintf("%.0f s", d.Seconds())
	case d < 2*time.Hour:
		return fmt.Sprintf("%.0f min", d.Minutes())
	case d < 48*time.Hour:
		return fmt.Sprintf("%.0f hours", d.Hours())
	}
	return fmt.Sprintf("%.0f days", d.Hours()/24)
}

// describe returns an event as evidence.
func (s *site) describe(e api.Event) string {
	text := ""
	switch e.Type {
	case api.EventDHCP:
		text = "DHCP request of " + cmp.Or(e.Firmware, "the machine")
		if e.Address.IsValid() {
			text += ", answer " + e.Address.String()
		}
		if e.File != "" {
			text += " with the file " + fileName(e.File)
		}
	case api.EventForeign:
		text = fmt.Sprintf("the machine accepted the DHCP server %s", e.Server)
	case api.EventFile:
		text = "read the file " + fileName(e.File)
		if e.Size > 0 {
			text += fmt.Sprintf(" (%.0f %%)", 100*float64(e.Sent)/float64(e.Size))
		}
	case api.EventReport:
		text = "report " + e.Stage
	}
	if e.Message != "" {
		text += ": " + strings.Join(lines(e.Message, 1), "")
	}
	if e.Head != "" {
		text += ", head " + e.Head
	}
	return text + ", " + s.ago(e.Time)
}

// fileName returns a path without the boot ticket, which is a secret.
func fileName(path string) string {
	path, _, _ = strings.Cut(path, "?")
	if strings.Contains(path, "first/") {
		return "first/TICKET"
	}
	return path
}
