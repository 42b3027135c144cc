package agent_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/agenttest"
	"github.com/clustervision/luna/test/kit"
)

// cleanedUp waits until the head has removed unneeded artifacts.
func cleanedUp(t *testing.T, h *agenttest.Head) {
	t.Helper()
	litter := file(h, strings.Repeat("0", 64))
	noError(t, os.WriteFile(litter, []byte("litter"), 0o600))
	noError(t, os.Chtimes(litter, old, old))
	agenttest.Eventually(t, 30*time.Second, h.Name+" removes what it does not need", func() bool {
		h.Do(t, kit.ChangeCluster{Comment: new(string)}) // the head looks after each change
		_, err := os.Stat(litter)
		return err != nil
	})
}

// lastEntry returns the ID of the newest change.
func lastEntry(h *agenttest.Head) uint64 {
	for e := range h.View().Entries() {
		return e.ID
	}
	return 0
}

// TestUndoRestoresABootableOSImage: the heads keep the artifacts of a deleted
// osimage for seven days.
func TestUndoRestoresABootableOSImage(t *testing.T) {
	t.Parallel()
	heads := agenttest.Mesh(t, 3)
	p := publish(t, heads[0])
	p.heldBy(t, heads[0], heads...)
	for _, h := range heads {
		p.age(t, h)
	}
	heads[2].Kill(t)
	heads[0].Do(t, kit.Delete("osimage", "compute"))
	deleted := lastEntry(heads[0])
	for _, h := range heads[:2] {
		cleanedUp(t, h)
		if p.lacking(h) {
			t.Errorf("%s removed the artifacts at once", h.Name)
		}
	}
	// The third head has lost the artifacts while the head was off, and can fetch the artifacts again.
	for sum := range p.content {
		noError(t, os.Remove(file(heads[2], sum)))
	}
	heads[1].Do(t, inventory.UndoChange{Entry: deleted})
	if o, ok := heads[1].View().OSImage("compute"); !ok {
		t.Fatal("the osimage is not back")
	} else if v, ok := heads[1].View().BootVersion(o.ID); !ok || v.ID != p.ID {
		t.Errorf("nodes boot %v, want version %s", v, p.ID)
	}
	heads[2].Run(t)
	p.heldBy(t, heads[0], heads...)
	for sum := range p.content {
		if got := serves(t, heads[1], sum); len(got) != len(p.content[sum]) {
			t.Errorf("%s serves %d bytes of %s", heads[1].Name, len(got), sum)
		}
	}

	heads[0].Do(t, kit.Delete("osimage", "compute"))
	deleted = lastEntry(heads[0])
	for _, h := range heads {
		p.age(t, h)
	}
	// The inventory forgets the versions after seven days, or if no head holds them any more.
	for _, h := range heads {
		heads[0].Do(t, inventory.RecordHolder{Version: p.ID, Head: h.Name})
	}
	for _, h := range heads {
		agenttest.Eventually(t, 30*time.Second, h.Name+" removes the artifacts that the inventory has forgotten", func() bool {
			gone := true
			for sum := range p.content {
				_, err := os.Stat(file(h, sum))
				gone = gone && err != nil
			}
			return gone
		})
	}
	w, err := heads[0].Client.Undo(t.Context(), deleted)
	noError(t, err)
	if said := strings.Join(w.Warnings, "\n"); !strings.Contains(said, "run `luna osimage build compute`") {
		t.Errorf("the undo says %q", said)
	}
}

// TestFreeSpaceBeforeUndo: a head with a nearly full disk gives up the artifacts of
// deleted osimages, and fetches them again after an undo.
func TestFreeSpaceBeforeUndo(t *testing.T) {
	t.Parallel()
	heads := []*agenttest.Head{agenttest.Start(t, "h1"), agenttest.Start(t, "h2", onSmallDisk(t))}
	agenttest.Init(t, heads[0])
	heads[1].JoinAt(t, heads[0])
	p := publishRoot(t, heads[0], largeRoot)
	p.heldBy(t, heads[0], heads...)
	heads[0].Do(t, kit.Delete("osimage", "compute"))
	deleted := lastEntry(heads[0])

	var disk unix.Statfs_t
	noError(t, unix.Statfs(heads[1].Config.DataDir, &disk))
	ballast := filepath.Join(heads[1].Config.DataDir, "ballast")
	noError(t, os.WriteFile(ballast, make([]byte, int64(disk.Bavail)*disk.Bsize-500<<10), 0o600))
	agenttest.Eventually(t, 30*time.Second, "h2 gives up the artifacts", func() bool {
		heads[0].Do(t, kit.ChangeCluster{Comment: new(string)})
		for v := range heads[0].View().DeletedVersions() {
			return len(v.Holders) == 1 && p.lacking(heads[1])
		}
		return false
	})
	if p.lacking(heads[0]) {
		t.Error("h1, which has space, gave them up too")
	}
	noError(t, os.Remove(ballast))
	heads[0].Do(t, inventory.UndoChange{Entry: deleted})
	p.heldBy(t, heads[0], heads...)
}
