package mesh

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/consensus"
	"github.com/clustervision/luna/inventory"
)

// Members reports the available heads, as the local head sees them.
//
// A head is alive if gossip reaches the head. A live head is fit if the head can write the Raft log: only the
// vote of a fit head helps a majority. A head serves if nodes are sent to the head. A fit head is able to take
// over a duty if the head serves.
type Members struct {
	name    string
	version string
	peer    *consensus.Peer
	view    func() *inventory.Inventory
}

// Alive returns the names of the live heads. The local head is included.
func (m *Members) Alive() map[string]bool {
	alive := map[string]bool{m.name: true}
	for _, p := range m.peer.Members() {
		if p.State == consensus.Alive {
			alive[p.Name] = true
		}
	}
	return alive
}

// IsAlive reports whether a head is alive.
func (m *Members) IsAlive(head string) bool { return m.Alive()[head] }

// Fit returns the names of the live heads and can write their Raft log.
func (m *Members) Fit() map[string]bool {
	fit := m.Alive()
	for _, p := range m.peer.Members() {
		if p.Unfit {
			delete(fit, p.Name)
		}
	}
	if m.peer.DiskError() != nil {
		delete(fit, m.name)
	}
	return fit
}

// Serves reports whether nodes are sent to a head.
func (m *Members) Serves(head string) bool {
	h, ok := m.view().Head(head)
	return ok && !h.Drained && !h.Witness && m.IsAlive(head)
}

// Able reports whether a head can take over a duty.
func (m *Members) Able(head string) bool { return m.Serves(head) && m.Fit()[head] }

// Leader returns the name of the leader, or "" if no leader is known.
func (m *Members) Leader() string {
	leader, _ := m.peer.Leader()
	return leader
}

// Voters returns the names of the voters, as far as the local head knows.
func (m *Members) Voters() []string {
	names := []string{}
	servers, err := m.peer.Servers()
	if err != nil {
		return names
	}
	for _, s := range servers {
		if s.Voter {
			names = append(names, s.Name)
		}
	}
	return names
}

// AbleVoter reports whether a voter, except the given head, can lead and take over duties.
func (m *Members) AbleVoter(except string) bool {
	return slices.ContainsFunc(m.Voters(), func(voter string) bool { return voter != except && m.Able(voter) && !m.barred(voter) })
}

// barred reports whether a head does not lead, because its state is wrong.
func (m *Members) barred(head string) bool {
	return slices.ContainsFunc(m.peer.Members(), func(p consensus.Member) bool { return p.Name == head && p.Barred })
}

// Votes are the voters, sorted by whether their vote helps a majority now.
type Votes struct {
	All   []string
	Fit   []string
	Unfit []string // alive, but cannot write to disk
	Away  []string
}

// Votes returns the voters.
func (m *Members) Votes() (v Votes) {
	fit, alive := m.Fit(), m.Alive()
	v.All = m.Voters()
	for _, name := range v.All {
		switch {
		case fit[name]:
			v.Fit = append(v.Fit, name)
		case alive[name]:
			v.Unfit = append(v.Unfit, name)
		default:
			v.Away = append(v.Away, name)
		}
	}
	return v
}

// NoMajority reports whether the fit voters are no majority.
func (v Votes) NoMajority() bool { return len(v.All) > 0 && len(v.Fit) <= len(v.All)/2 }

// NoLeaderPossible reports whether the local head has no contact to a leader, and too few voters are fit for
// an election. Then it is useless to wait for a leader.
func (m *Members) NoLeaderPossible() bool {
	return m.peer.LastContact() >= contactTimeout && m.Votes().NoMajority()
}

// WhyNoChange explains why the cluster accepts no change, as far as the local head knows.
func (m *Members) WhyNoChange() string {
	disk := m.peer.DiskError()
	if disk == nil {
		return m.MissingVoters()
	}
	why := fmt.Sprintf("%v (free some space, or repair the disk of '%s')", disk, m.name)
	if len(m.Voters()) > 1 {
		why += "; " + m.MissingVoters()
	}
	return why
}

// MissingVoters describes the missing voters, and since when.
func (m *Members) MissingVoters() string {
	members := map[string]consensus.Member{}
	for _, p := range m.peer.Members() {
		members[p.Name] = p
	}
	v := m.Votes()
	var missing, away []string
	for _, name := range v.Away {
		if p, seen := members[name]; seen {
			away = append(away, fmt.Sprintf("%s since %s", name, timeOfDay(p.Since)))
		} else {
			away = append(away, name+" not seen since this head started")
		}
	}
	if len(away) > 0 {
		missing = append(missing, fmt.Sprintf("%d of %d heads unreachable: %s", len(away), len(v.All), strings.Join(away, ", ")))
	}
	for _, name := range v.Unfit {
		missing = append(missing, fmt.Sprintf("head '%s' cannot write its disk", name))
	}
	text := strings.Join(missing, "; ")
	switch {
	case text == "":
		return fmt.Sprintf("the %d heads have not elected a leader yet: try again in a few seconds", len(v.All))
	case !v.NoMajority():
		return text + "; the others are electing a leader: try again in a few seconds"
	case !isTooOld(m.view().Format()):
		text += "; known nodes can still boot"
	}
	if 2*(len(v.All)-len(away)) > len(v.All) {
		return text + "; free some space there, or repair the disk"
	}
	return text + "; if heads have new addresses, run `luna head connect ADDRESS...`; if these heads are lost for good, see `luna cluster recover --help`"
}

// timeOfDay formats a time without the date if the date is today.
func timeOfDay(t time.Time) string {
	if now := time.Now(); t.YearDay() != now.YearDay() || t.Year() != now.Year() {
		return t.Format(time.DateTime)
	}
	return t.Format(time.TimeOnly)
}

// MaxVoters is the largest number of heads with a vote. Each change waits for a majority of them.
const MaxVoters = 5
