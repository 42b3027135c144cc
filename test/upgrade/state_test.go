package upgrade

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"
	"golang.org/x/sync/errgroup"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/site"
)

// snapshotIn returns the snapshot in a backup.
func snapshotIn(backup []byte) (string, error) {
	_, packed, _ := bytes.Cut(backup, []byte("\n"))
	z, err := zstd.NewReader(nil)
	if err != nil {
		return "", err
	}
	defer z.Close()
	snapshot, err := z.DecodeAll(packed, nil)
	return string(snapshot), err
}

// snapshotOf returns the snapshot of the present state of a head.
func snapshotOf(ctx context.Context, h *site.Head) (string, error) {
	backup, err := socket(h).Backup(ctx)
	if err != nil {
		return "", err
	}
	return snapshotIn(backup)
}

// sameOnAllHeads returns the text that each running head has, or an error if the texts differ. It asks the heads at the same
// time, because the heads also make changes by themselves, and a change between two answers would cause another attempt.
func (m *mesh) sameOnAllHeads(ctx context.Context, read func(context.Context, *site.Head) (string, error)) (string, error) {
	heads := m.running()
	texts := make([]string, len(heads))
	var readers errgroup.Group
	for i, h := range heads {
		readers.Go(func() (err error) {
			texts[i], err = read(ctx, h)
			return err
		})
	}
	if err := readers.Wait(); err != nil {
		return "", err
	}
	for i, h := range heads {
		if err := difference(texts[0], texts[i]); err != nil {
			return "", fmt.Errorf("%s: %w", h.Name, err)
		}
	}
	return texts[0], nil
}

// checksumOf returns the checksum of the state of a head. It covers the same bytes as a snapshot.
func checksumOf(ctx context.Context, h *site.Head) (string, error) {
	s, err := socket(h).Self(ctx)
	if err == nil && s.Checksum == "" {
		err = errors.New(h.Name + " has no checksum")
	}
	return fmt.Sprint(s.AppliedIndex, " ", s.Checksum), err
}

// waitForSameState waits until all running heads have the same state. A snapshot shows a difference better, but takes a second with a full log.
func (m *mesh) waitForSameState(ctx context.Context, t *testing.T) {
	t.Helper()
	if m.hasFullLog {
		m.waitForSame(ctx, t, checksumOf)
	} else {
		m.waitForSame(ctx, t, snapshotOf)
	}
}

func (m *mesh) waitForSame(ctx context.Context, t *testing.T, state func(context.Context, *site.Head) (string, error)) {
	t.Helper()
	must(t, site.Until(ctx, time.Minute, "every head has the same state", func() error {
		_, err := m.sameOnAllHeads(ctx, state)
		return err
	}))
}

// waitForNewFormat waits until the heads have the format of this source.
func waitForNewFormat(ctx context.Context, t *testing.T, heads ...*site.Head) {
	t.Helper()
	for _, h := range heads {
		must(t, site.Until(ctx, time.Minute, h.Name+" has the format of this source", func() error {
			return wantFormat(ctx, h, inventory.FormatVersion)
		}))
	}
}

func (m *mesh) running() (heads []*site.Head) {
	for _, h := range m.Heads {
		if h.Agent.Running() {
			heads = append(heads, h)
		}
	}
	return heads
}

// largeChange adds a megabyte to the change log.
func (m *mesh) largeChange(ctx context.Context, t *testing.T, h *site.Head) {
	t.Helper()
	for _, comment := range []string{strings.Repeat("x", 50_000+m.random.IntN(5000)), ""} {
		_, err := socket(h).Change(ctx, "node", "node[001-010]", map[string]any{"comment": comment}, api.Edit{})
		must(t, err)
	}
}

// fillLog makes changes until the heads forget the oldest changes. Between the large changes are changes that can be
// undone as long as the heads remember them.
func (m *mesh) fillLog(ctx context.Context, t *testing.T) {
	t.Helper()
	h := m.Heads[0]
	for i := range 33 {
		w, err := socket(h).Add(ctx, "bmcsetup", fmt.Sprint("unused", i), map[string]any{}, api.Edit{})
		must(t, err)
		m.undoable = append(m.undoable, w.Entry)
		m.largeChange(ctx, t, h)
	}
	_, err := h.Luna(ctx, "undo", fmt.Sprint(m.undoable[0]))
	refused(t, err, "too old")
	m.hasFullLog = true
}

// randomChanges makes seeded random changes through all running heads. Then the oldest change that the heads remember is
// undone.
func (m *mesh) randomChanges(ctx context.Context, t *testing.T) {
	t.Helper()
	heads, r := m.running(), m.random
	if m.hasFullLog { // the heads must forget the same changes
		m.largeChange(ctx, t, heads[r.IntN(len(heads))])
	}
	entries := []uint64{1 << 40}
	for range 40 {
		c, node := socket(heads[r.IntN(len(heads))]), fmt.Sprint("random", r.IntN(6))
		var w api.Written
		var err error
		switch n := r.IntN(9); r.IntN(8) {
		case 0, 1:
			w, err = c.Add(ctx, "node", node, map[string]any{"group": "spare"}, api.Edit{})
		case 2:
			w, err = c.Delete(ctx, "node", node)
		case 3, 4:
			w, err = c.Change(ctx, "node", node, map[string]any{"port": strings.Repeat("1/", n), "mac": fmt.Sprintf("02:00:00:00:01:%02x", n)}, api.Edit{})
		case 5:
			w, err = c.Change(ctx, "group", "spare", map[string]any{"interfaces": map[string]any{"eth1": map[string]any{"4": []string{"", "cluster"}[n%2], "mtu": 1400 + n}}}, api.Edit{})
		default:
			w, err = c.Undo(ctx, entries[max(0, len(entries)-1-n%3)])
		}
		if errors.Is(err, inventory.ErrUnavailable) || errors.Is(err, inventory.ErrUnknown) {
			t.Fatal(err)
		}
		if w.Entry != 0 {
			entries = append(entries, w.Entry)
		}
	}
	if len(entries) < 6 {
		t.Errorf("only %d random changes were accepted", len(entries)-1)
	}
	for len(m.undoable) > 0 {
		_, err := socket(heads[r.IntN(len(heads))]).Undo(ctx, m.undoable[0])
		if m.undoable = m.undoable[1:]; err == nil {
			break
		}
	}
}

// checkExports verifies that each head applies the export of its neighbour, and that nothing changes.
func (m *mesh) checkExports(ctx context.Context, t *testing.T) {
	t.Helper()
	before := m.waitForSameInventory(ctx, t)
	for i, h := range m.Heads {
		_, err := m.Heads[(i+1)%len(m.Heads)].LunaIn(ctx, luna(ctx, t, h, "export", "--secrets")+"\n", "apply", "-f", "-")
		must(t, err)
	}
	must(t, difference(before, m.waitForSameInventory(ctx, t)))
}
