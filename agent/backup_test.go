package agent_test

import (
	"bytes"
	"context"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/agenttest"
	"github.com/clustervision/luna/test/kit"
)

// addNodes adds a network, an osimage, a group, and nodes with MAC addresses.
func addNodes(t *testing.T, h *agenttest.Head, names ...string) {
	t.Helper()
	if _, ok := h.View().OSImage("compute"); !ok {
		h.Do(t, kit.AddOSImage{Name: "compute", Path: "/tree", KernVer: "6.1"})
	}
	h.Do(t, network(9), kit.AddGroup{Name: "compute", OSImage: "compute", Network: "net9"})
	for i, name := range names {
		h.Do(t, kit.AddNodes{Group: "compute", Names: []string{name}, MAC: mac(i)})
	}
}

func mac(i int) inventory.MAC { return inventory.MAC("02:00:00:00:00:0" + string(rune('0'+i))) }

// generation returns the number of recoveries and restores of the cluster.
func generation(h *agenttest.Head) uint64 {
	c, ok := h.View().Cluster()
	if !ok {
		return 0
	}
	return c.Generation
}

// TestRecover: two of three heads are lost, and the third head continues alone with the whole state. Later the
// lost heads start again, without harm to the cluster.
func TestRecover(t *testing.T) {
	t.Parallel()
	heads := agenttest.Mesh(t, 3)
	p := publish(t, heads[0])
	p.heldBy(t, heads[0], heads...)
	addNodes(t, heads[1], "node001", "node002")
	heads[0].Do(t, inventory.ReinstallNodes{Nodes: []string{"node002"}, Wipe: true})
	refused(t, "recover where nothing is lost", heads[0].Client.Recover(t.Context()), "nothing needs to be recovered")
	heads[1].Kill(t)
	heads[2].Kill(t)
	_, err := heads[0].TryDo(network(2))
	refused(t, "a change", err, "2 of 3 heads unreachable")

	warnings, err := heads[0].Client.RecoveryWarnings(t.Context())
	if err != nil || len(warnings) != 1 || warnings[0] != "the pending reinstall request for node002 is cancelled" {
		t.Errorf("the warnings of the recovery: %q, %v", warnings, err)
	}
	noError(t, heads[0].Client.Recover(t.Context()))
	if g := generation(heads[0]); g != 1 {
		t.Errorf("generation %d", g)
	}
	voters(t, heads[:1], "h1")
	heads[0].Do(t, network(3))
	for _, name := range []string{"node001", "node002"} {
		if _, ok := heads[0].View().Node(name); !ok {
			t.Errorf("%s is lost", name)
		}
	}
	if list, err := heads[0].Client.Heads(t.Context()); err != nil || len(list) != 1 || len(list[0].Warnings) > 0 {
		t.Errorf("heads: %+v, %v", list, err)
	}
	p.heldBy(t, heads[0], heads[0])
	if _, err := heads[0].Client.Backup(t.Context()); err != nil {
		t.Errorf("backup after it: %v", err)
	}

	// Both lost heads start again. They are a majority of the former cluster.
	heads[1].Run(t)
	heads[2].Run(t)
	for _, h := range heads[1:] {
		agenttest.Eventually(t, timeout, h.Name+" has learned of the recovery", func() bool {
			s, err := h.Client.Self(t.Context())
			return err == nil && strings.Contains(strings.Join(s.Warnings, "\n"), "recovered or restored on head 'h1' without this head")
		})
		_, err := h.TryDo(network(4))
		refused(t, "a change at a lost head", err, "recovered or restored on head 'h1'")
	}
	for i := range 10 {
		heads[0].Do(t, network(100+i))
		time.Sleep(100 * time.Millisecond) // a second in all
	}
	voters(t, heads[:1], "h1")
	if g := generation(heads[0]); g != 1 {
		t.Errorf("generation %d: the past came back", g)
	}
	heads[0].Stop(t)
	heads[0].Run(t)
	heads[0].Do(t, network(5))
	for i := range 10 {
		if _, ok := heads[0].View().Network(network(100 + i).Name); !ok {
			t.Errorf("change %d is lost", i)
		}
	}

	// New heads join, also under the name of a lost head.
	agenttest.Start(t, "h4").JoinAt(t, heads[0])
	heads[1].Stop(t)
	again := agenttest.Start(t, "h2")
	again.JoinAt(t, heads[0])
	voters(t, []*agenttest.Head{heads[0], again}, "h1", "h2", "h4")
	again.Do(t, network(6))
	if g := generation(again); g != 1 {
		t.Errorf("generation %d", g)
	}
}

// TestRecoverBesideLostHeads: the lost heads start again while the recovered head is off, and elect a leader.
func TestRecoverBesideLostHeads(t *testing.T) {
	t.Parallel()
	heads := agenttest.Mesh(t, 3)
	heads[1].Kill(t)
	heads[2].Kill(t)
	noError(t, heads[0].Client.Recover(t.Context()))
	heads[0].Do(t, network(1))
	heads[0].Kill(t)
	for _, h := range []*agenttest.Head{heads[1], heads[2]} {
		h.Run(t)
	}
	agenttest.Eventually(t, timeout, "the two decide by themselves, without the one that they do not see", func() bool {
		s, err := heads[1].Client.Self(t.Context())
		return err == nil && s.Leader != ""
	})
	heads[0].Run(t)
	heads[0].Do(t, network(2))
	agenttest.Eventually(t, timeout, "the lost heads have learned of the recovery", func() bool {
		s, err := heads[1].Client.Self(t.Context())
		return err == nil && strings.Contains(strings.Join(s.Warnings, "\n"), "without this head")
	})
	heads[0].Do(t, network(3))
	for _, n := range []string{"net1", "net2", "net3"} {
		if _, ok := heads[0].View().Network(n); !ok {
			t.Errorf("%s is lost", n)
		}
	}
	voters(t, heads[:1], "h1")
}

func TestBackupAndRestore(t *testing.T) {
	t.Parallel()
	heads := agenttest.Mesh(t, 3)
	p := publish(t, heads[0])
	p.heldBy(t, heads[0], heads...)
	addNodes(t, heads[1], "node001", "node002", "node003")
	credential, err := heads[0].Client.IssueCredential(t.Context(), "me", api.CredentialRequest{})
	noError(t, err)
	for _, h := range heads { // any of them
		if b, err := h.Client.Backup(t.Context()); err != nil || !bytes.HasPrefix(b, []byte(`{"format":"luna-backup"`)) {
			t.Errorf("backup from %s: %d bytes, %v", h.Name, len(b), err)
		}
	}
	_, others := leaderOf(t, heads)
	backup, err := others[0].Client.Backup(t.Context())
	noError(t, err)
	heads[0].Do(t, network(1)) // which the backup does not know
	before := heads[0].View()
	_, err = heads[1].Client.Restore(t.Context(), backup)
	refused(t, "restore on a member", err, "already a member")
	heads[1].Kill(t)
	heads[2].Kill(t)
	agenttest.Eventually(t, timeout, "h1 misses them", func() bool {
		return entryOf(t, heads[0], "h2").State == "failed" && entryOf(t, heads[0], "h3").State == "failed"
	})
	_, err = heads[0].Client.Backup(t.Context())
	refused(t, "backup without a majority", err, "a complete backup is not possible now", "2 of 3 heads unreachable")
	heads[0].Kill(t)

	fresh := agenttest.Start(t, "new1")
	for what, bad := range map[string][]byte{
		"no backup":   []byte("hello"),
		"one line":    []byte("{}\n"),
		"cut off":     backup[:len(backup)-10],
		"a bit wrong": append(append([]byte{}, backup[:len(backup)-1]...), backup[len(backup)-1]^1),
	} {
		_, err := fresh.Client.Restore(t.Context(), bad)
		refused(t, what, err, "backup")
		unjoined(t, fresh)
	}
	reply, err := fresh.Client.Restore(t.Context(), backup)
	noError(t, err)
	if reply.Nodes != 3 || len(reply.Missing) != 1 || reply.Missing[0] != "compute" || reply.Credential == "" {
		t.Errorf("reply: %+v", reply)
	}
	sameNodes(t, before, fresh.View())
	voters(t, []*agenttest.Head{fresh}, "new1")
	if list, err := fresh.Client.Heads(t.Context()); err != nil || len(list) != 1 || list[0].Name != "new1" {
		t.Errorf("heads: %+v, %v", list, err)
	}
	if _, ok := fresh.View().Network("net1"); ok {
		t.Error("it knows what came after the backup")
	}
	if v, ok := fresh.View().Version(p.ID); !ok || v.Ready || len(v.Holders) > 0 {
		t.Errorf("the image is not here, and known as %+v", v)
	}
	if _, err := admits(t, fresh, credential); err == nil || !strings.Contains(err.Error(), "was revoked") {
		t.Errorf("a credential of the backup, which may have been revoked since: %v", err)
	}
	if !slices.Equal(reply.Revoked, []string{"admin", "me"}) {
		t.Errorf("credentials to issue again: %v", reply.Revoked)
	}
	if ok, err := admits(t, fresh, reply.Credential); !ok {
		t.Errorf("the new credential: %v", err)
	}
	_, err = fresh.Client.Restore(t.Context(), backup)
	refused(t, "restore twice", err, "already a member")
	fresh.Do(t, network(2))
	second := agenttest.Start(t, "h2") // under a name of before
	second.JoinAt(t, fresh)
	voters(t, []*agenttest.Head{fresh, second}, "h2", "new1")
	fresh.Stop(t)
	fresh.Run(t)
	fresh.Do(t, network(3))
	sameNodes(t, before, second.View())
	if g := generation(second); g != 1 {
		t.Errorf("generation %d", g)
	}
}

// TestRestoreWithArtifacts: a restored head uses the artifacts on the disk. The answer names the osimages
// without artifacts.
func TestRestoreWithArtifacts(t *testing.T) {
	t.Parallel()
	old := agenttest.Start(t, "old")
	agenttest.Init(t, old)
	p := publish(t, old)
	old.Do(t, kit.AddOSImage{Name: "login", Path: "/other", KernVer: "6.1"})
	backup, err := old.Client.Backup(t.Context())
	noError(t, err)
	old.Stop(t)
	fresh := agenttest.Start(t, "new")
	noError(t, os.CopyFS(filepath.Join(fresh.Config.DataDir, "artifacts"), os.DirFS(filepath.Join(old.Config.DataDir, "artifacts"))))
	p.age(t, fresh)
	reply, err := fresh.Client.Restore(t.Context(), backup)
	noError(t, err)
	if len(reply.Missing) != 1 || reply.Missing[0] != "login" {
		t.Errorf("missing are %q, want login alone", reply.Missing)
	}
	agenttest.Eventually(t, timeout, "nodes can boot it", func() bool { v, ok := fresh.View().Version(p.ID); return ok && v.Ready })
}

// TestRestoreAfterACrash: a crash at any moment of a restore does no harm. The next start completes the
// restore.
func TestRestoreAfterACrash(t *testing.T) {
	t.Parallel()
	h := agenttest.Start(t, "old")
	agenttest.Init(t, h)
	addNodes(t, h, "node001")
	backup, err := h.Client.Backup(t.Context())
	noError(t, err)
	before := h.View()
	h.Stop(t)
	for _, after := range []time.Duration{0, 20, 50, 100, 150, 200, 300} {
		after *= time.Millisecond
		fresh := agenttest.Start(t, "new")
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error, 1)
		go func() {
			_, err := fresh.Client.Restore(ctx, backup)
			done <- err
		}()
		entered := func() bool {
			s, err := fresh.Client.Self(t.Context())
			return err == nil && s.Member
		}
		agenttest.Eventually(t, timeout, "it is about to restore", entered)
		time.Sleep(after) // wherever it is then
		fresh.Kill(t)
		cancel()
		<-done
		fresh.Run(t)
		agenttest.Eventually(t, timeout, "it is restored after a kill in "+after.String(), func() bool { return generation(fresh) == 1 })
		sameNodes(t, before, fresh.View())
		voters(t, []*agenttest.Head{fresh}, "new")
		fresh.Do(t, network(2))
		fresh.Stop(t)
		fresh.Run(t)
		if _, ok := fresh.View().Network("net2"); !ok {
			agenttest.Eventually(t, timeout, "a change is kept", func() bool { _, ok := fresh.View().Network("net2"); return ok })
		}
		fresh.Stop(t)
	}
}

// TestRestoreIsNotRepeated: after a complete restore, a crash loses only the record of the end. The next start
// must keep the changes since the restore, with and without the file of the backup.
func TestRestoreIsNotRepeated(t *testing.T) {
	t.Parallel()
	old := agenttest.Start(t, "old")
	agenttest.Init(t, old)
	backup, err := old.Client.Backup(t.Context())
	noError(t, err)
	old.Stop(t)
	_, built, _ := bytes.Cut(backup, []byte("\n"))
	z, err := zstd.NewReader(bytes.NewReader(built))
	noError(t, err)
	snapshot, err := io.ReadAll(z)
	noError(t, err)
	for _, there := range []bool{true, false} {
		fresh := agenttest.Start(t, "new")
		_, err = fresh.Client.Restore(t.Context(), backup)
		noError(t, err)
		fresh.Do(t, network(1))
		fresh.Stop(t)
		changeIdentity(t, fresh, func(id map[string]any) { id["adopt"] = map[string]any{"backup": "restore.snap"} })
		if there {
			noError(t, os.WriteFile(filepath.Join(fresh.Config.DataDir, "restore.snap"), snapshot, 0o600))
		}
		fresh.Run(t)
		agenttest.Eventually(t, timeout, "it is written down that it was restored", func() bool {
			b, err := os.ReadFile(filepath.Join(fresh.Config.DataDir, "identity.json"))
			return err == nil && !bytes.Contains(b, []byte("adopt"))
		})
		if _, ok := fresh.View().Network("net1"); !ok || generation(fresh) != 1 {
			t.Errorf("generation %d; the change since is there: %t", generation(fresh), ok)
		}
		if s, err := fresh.Client.Self(t.Context()); err != nil || len(s.Warnings) > 0 {
			t.Errorf("it warns of %q (%v)", s.Warnings, err)
		}
		fresh.Stop(t)
	}
}

// sameNodes compares the nodes of two states.
func sameNodes(t *testing.T, before, after *inventory.Inventory) {
	t.Helper()
	n := 0
	for want := range before.Nodes() {
		n++
		got, ok := after.Node(want.Name)
		if !ok || got.ID != want.ID || got.MAC != want.MAC || len(got.Interfaces) != len(want.Interfaces) {
			t.Errorf("%s was %+v and is %+v", want.Name, want, got)
		}
	}
	for range after.Nodes() {
		n--
	}
	if n != 0 {
		t.Errorf("%d nodes more than after", n)
	}
}
