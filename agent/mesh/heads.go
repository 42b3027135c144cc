package mesh

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"maps"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/clustervision/luna/agent/disk"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/finding"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
)

// ClientOf returns an API client for a remote head.
func (m *Mesh) ClientOf(h *inventory.Head) *api.Client { return m.clients.of(h) }

// ReportStatus registers a function to complete the status of the local head. Call ReportStatus before Run.
func (m *Mesh) ReportStatus(add func(*api.HeadStatus)) { m.status = append(m.status, add) }

// Status returns the status of the local head.
func (m *Mesh) Status() api.HeadStatus {
	s := api.HeadStatus{
		Name: m.Name, Member: true, Time: m.Config.Now().UTC(), Version: m.Config.Version, Format: inventory.FormatVersion,
		AppliedIndex: m.Peer.AppliedIndex(), CommitIndex: m.Peer.CommitIndex(), SyncedIndex: m.Peer.SyncApplied(),
		Leader: m.Leader(), Voters: m.Voters(), KeyStep: m.Keys.Trust().Step, Findings: m.Warnings.findings(), Progress: map[string]state.Progress{},
		Disks: disk.Usage(m.Config.DataDir, filepath.Join(m.Config.DataDir, "artifacts")),
	}
	s.Checksum, s.Diverged = m.divergence.checksumAt(s.AppliedIndex), m.Diverged() != nil
	for _, add := range m.status {
		add(&s)
	}
	s.Booting = slices.Sorted(maps.Keys(s.Progress))
	if contact := m.Peer.LastContact(); contact > contactTimeout {
		s.CutOff = contact.Seconds()
	}
	if err := m.Monitor.Excluded(); err != nil {
		s.Findings = append(s.Findings, finding.New("head-excluded", err.Error(), nil))
	}
	if err := m.Monitor.Delay(); err != nil && m.State() == Returned {
		s.Findings = append(s.Findings, finding.New("head-returned", err.Error(), nil))
	}
	for _, d := range s.Disks {
		if text := disk.Warning(d); text != "" {
			s.Findings = append(s.Findings, finding.HeadDisk.New(text, finding.Subjects{"path": d.Path}))
		}
	}
	s.Warnings = finding.Texts(s.Findings)
	for i, w := range s.Findings {
		s.Findings[i] = finding.From(m.Name, w)
	}
	return s
}

// StatusOf returns the status of any head.
func (m *Mesh) StatusOf(ctx context.Context, h *inventory.Head) (api.HeadStatus, error) {
	if h.Name == m.Name {
		return m.Status(), nil
	}
	ctx, cancel := context.WithTimeout(ctx, StatusTimeout)
	defer cancel()
	return m.ClientOf(h).Self(ctx)
}

// AskHeads calls ask for each live head, including the local head, concurrently. AskHeads returns the answers by the name of the
// head. Heads with an error are missing in the result.
func AskHeads[T any](m *Mesh, ask func(*inventory.Head) (T, error)) map[string]T {
	var (
		mu      sync.Mutex
		wg      sync.WaitGroup
		alive   = m.Alive()
		answers = map[string]T{}
	)
	for h := range m.View().Heads() {
		if !alive[h.Name] {
			continue
		}
		wg.Go(func() {
			answer, err := ask(h)
			if err != nil {
				m.Log.Debug("no answer from a head", "head", h.Name, "err", err)
				return
			}
			mu.Lock()
			defer mu.Unlock()
			answers[h.Name] = answer
		})
	}
	wg.Wait()
	return answers
}

// AskAll returns the status of each responsive head, including the local head, and measures the clocks of the remote heads.
func (m *Mesh) AskAll(ctx context.Context) map[string]api.HeadStatus {
	return AskHeads(m, func(h *inventory.Head) (api.HeadStatus, error) {
		asked := m.Config.Now()
		s, err := m.StatusOf(ctx, h)
		if err == nil && h.Name != m.Name {
			m.Clocks.measure(h.Name, asked, m.Config.Now(), s.Time)
		}
		return s, err
	})
}

// LastAnswers returns the status of each responsive head without a request to remote heads. The status of a remote head is up
// to clockInterval old.
func (m *Mesh) LastAnswers() map[string]api.HeadStatus {
	answers := map[string]api.HeadStatus{}
	if last := m.answers.Load(); last != nil {
		maps.Copy(answers, *last)
	}
	answers[m.Name] = m.Status()
	return answers
}

// Connected reports whether a head has answered and has contact to a leader. Gossip also reaches heads with a
// closed API port, or with a clock too wrong for certificates.
func Connected(head string, answers map[string]api.HeadStatus) bool {
	s, answered := answers[head]
	return answered && s.CutOff == 0
}

// HeadsBehind returns the live heads that have not completed the current step of a key rotation, and the unreachable heads.
func (m *Mesh) HeadsBehind(ctx context.Context, keys *inventory.Trust) (behind, unreachable []string) {
	alive, answers := m.Alive(), m.AskAll(ctx)
	behind, unreachable = []string{}, []string{}
	for h := range m.View().Heads() {
		switch s, ok := answers[h.Name]; {
		case !alive[h.Name]:
			unreachable = append(unreachable, h.Name)
		case !ok || s.KeyStep < keys.Step || h.NextKey != "":
			behind = append(behind, h.Name)
		}
	}
	return behind, unreachable
}

// askExcluded asks the remote heads whether the cluster has removed the local head, and whether the keys were
// replaced. No head sends the news to a removed head.
func (m *Mesh) askExcluded(ctx context.Context) (removed, keysReplaced bool) {
	for h := range m.View().Heads() {
		removed = removed || h.Name != m.Name && m.IsAlive(h.Name) && m.removedBy(ctx, h)
	}
	return removed, m.KeysReplaced(ctx)
}

// removedBy reports whether a remote head says that the local head was removed: the remote head refuses the
// request, or has contact to a leader and does not list the local head.
func (m *Mesh) removedBy(ctx context.Context, h *inventory.Head) bool {
	ctx, cancel := context.WithTimeout(ctx, headsTimeout)
	defer cancel()
	client, fresh := *m.ClientOf(h), true
	client.Stale = func(string) { fresh = false } // an old state may not list the local head yet
	heads, err := client.Heads(ctx)
	if errors.Is(err, inventory.ErrDenied) {
		return true
	}
	led := slices.ContainsFunc(heads, func(h api.Head) bool { return h.Leader })
	listed := slices.ContainsFunc(heads, func(h api.Head) bool { return h.Name == m.Name })
	return err == nil && led && fresh && !listed
}

// KeysReplaced reports whether a remote head has a certificate of an authority that the local head does not
// know. The keys of the cluster were then replaced without the local head.
func (m *Mesh) KeysReplaced(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, headsTimeout)
	defer cancel()
	for h := range m.View().Heads() {
		if h.Name == m.Name {
			continue
		}
		d := tls.Dialer{NetDialer: &net.Dialer{Timeout: time.Second}, Config: m.Keys.Trust().Heads.Clone()}
		d.Config.ServerName = h.Name
		c, err := d.DialContext(ctx, "tcp", netip.AddrPortFrom(h.Address, uint16(h.APIPort)).String())
		if err == nil {
			c.Close()
		}
		if unknown := (x509.UnknownAuthorityError{}); errors.As(err, &unknown) {
			return true
		}
	}
	return false
}

// IsMachine returns [inventory.Inventory.IsMachine] for the present inventory. Each of these addresses has its own limits.
func IsMachine(view func() *inventory.Inventory) func(netip.Addr) bool {
	return func(a netip.Addr) bool { return view().IsMachine(a) }
}

// IsHead returns a function that reports whether an address belongs to a head or to the local machine. The limits of
// connections do not apply to such addresses.
func IsHead(view func() *inventory.Inventory) func(netip.Addr) bool {
	return func(a netip.Addr) bool {
		_, head := view().HeadAt(a)
		return head || a.IsLoopback()
	}
}
