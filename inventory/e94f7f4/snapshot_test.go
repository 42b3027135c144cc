package e94f7f4_test

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/agent"
	"github.com/clustervision/luna/agent/config"
	"github.com/clustervision/luna/image/artifact"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/backup"
	"github.com/clustervision/luna/inventory/e94f7f4"
	"github.com/clustervision/luna/test/agenttest"
)

// restored returns a head with the sample backup and the built image.
func restored(t *testing.T) *agenttest.Head {
	t.Helper()
	h := agenttest.Start(t, "h1", func(c *config.Config) { untar(t, "data.tar.gz", c.DataDir, "./artifacts") })
	reply, err := h.Restore(t.Context(), sample(t, "luna.backup"))
	must(t, err)
	if slices.Contains(reply.Missing, "compute") {
		t.Errorf("the packed image is missing: %v", reply.Missing)
	}
	agenttest.Eventually(t, time.Minute, "nodes can boot the packed image", func() bool {
		o, _ := h.View().OSImage("compute")
		_, boots := h.View().BootVersion(o.ID)
		return boots
	})
	return h
}

func TestRestoreKeepsEveryValue(t *testing.T) {
	t.Parallel()
	h := restored(t)
	h.Stop(t)
	h.Run(t)
	agenttest.Eventually(t, time.Minute, "the head holds the network", func() bool {
		n, err := h.Network(t.Context(), "cluster")
		return err == nil && n.DHCPHolder == "h1"
	})
	hasExport(t, h)
	for path, old := range parse[map[string]any](t, sample(t, "answers.json")) {
		arrived(t, path, old, parse[any](t, ask(t, h, "GET", path+"?secrets=true", "", 200)))
	}
	for path, want := range map[string]string{
		"cluster": `"dns":false`, "networks/cluster": `"gateway":"10.30.255.254"`, "networks/ipmi": `"gateway":null`,
		"osimages/compute": `"keep_identity":true`, "nodes/n01/script/boot": "/initrd/",
	} {
		if got := ask(t, h, "GET", "/v1/"+path, "", 200); !bytes.Contains(got, []byte(want)) {
			t.Errorf("%s lacks %s: %s", path, want, got)
		}
	}
	for _, export := range [][]byte{sample(t, "export.json"), ask(t, h, "GET", "/v1/document", "", 200)} {
		if w, err := h.Apply(t.Context(), export, inventory.ModePrune); err != nil || w.Entry != 0 {
			t.Errorf("an export changes the restored cluster: %+v, %v", w, err)
		}
	}
}

func TestBuiltImageUnpacks(t *testing.T) {
	t.Parallel()
	h := restored(t)
	o, _ := h.View().OSImage("compute")
	v, _ := h.View().BootVersion(o.ID)
	packed, err := os.ReadFile(filepath.Join(h.Config.DataDir, "artifacts", v.Root.SHA256))
	must(t, err)
	tree, options := t.TempDir(), artifact.UnpackOptions{Unprivileged: true}
	summary, err := artifact.Unpack(t.Context(), bytes.NewReader(packed), tree, options)
	must(t, err)
	if _, err := os.Stat(filepath.Join(tree, "boot", "vmlinuz-"+v.KernVer)); err != nil || summary.SHA256 != v.Root.SHA256 {
		t.Errorf("unpacked %+v: %v", summary, err)
	}
	if _, err := artifact.Unpack(t.Context(), bytes.NewReader(packed[:len(packed)-1]), t.TempDir(), options); err == nil {
		t.Error("a truncated trailer is accepted")
	}
}

func TestEveryOldChangeCanBeUndone(t *testing.T) {
	t.Parallel()
	h := restored(t)
	for _, e := range slices.Collect(h.View().Entries()) {
		if inventory.Undoable(e.Changes) {
			ask(t, h, "POST", fmt.Sprintf("/v1/log/%d/undo", e.ID), "", 200)
		}
	}
	d, err := h.Export(t.Context(), true)
	must(t, err)
	if len(d.Networks)+len(d.OSImages) > 0 || d.Cluster.Value.TrackerMaxPeers != 200 {
		t.Errorf("the cluster differs from a new cluster: %+v", d)
	}
}

// TestSnapshot compares the stored objects, including the data that the API does not show.
func TestSnapshot(t *testing.T) {
	_, r, err := backup.Open(sample(t, "luna.backup"))
	must(t, err)
	defer r.Close()
	old, err := io.ReadAll(r)
	must(t, err)
	convert := func(b []byte) []byte {
		var out bytes.Buffer
		must(t, e94f7f4.CopySnapshot(&out, bytes.NewReader(b)))
		return out.Bytes()
	}
	inv, err := inventory.Read(bytes.NewReader(convert(old)))
	must(t, err)
	var now bytes.Buffer
	_, err = inv.WriteTo(&now)
	must(t, err)
	if inv.Format() != 1 || !bytes.Equal(convert(now.Bytes()), now.Bytes()) {
		t.Errorf("the result has format %d, or is converted again", inv.Format())
	}
	early := strings.NewReplacer(`"v":2,`, `"v":1,`, `"format":2,`, ``).Replace(string(old))
	if early == string(old) || !bytes.Equal(convert([]byte(early)), convert(old)) {
		t.Error("a snapshot of e94f7f4 with version 1 has a different result")
	}
	tables := func(snapshot []byte) map[string][]any {
		all := map[string][]any{}
		for line := range bytes.Lines(snapshot) {
			rec := parse[struct {
				T string
				O map[string]any
			}](t, line)
			delete(rec.O, "format")
			if all[rec.T] = append(all[rec.T], rec.O); rec.T == "cluster" {
				all["secret"] = []any{rec.O["secrets"]}
			}
		}
		return all
	}
	before, after := tables(old), tables(now.Bytes())
	for _, table := range []string{"sequence", "secret", "version", "status", "head", "invite", "lease", "address", "receipt"} {
		if len(before[table]) == 0 {
			t.Errorf("the sample has no %s", table)
		}
		arrived(t, table, before[table], after[table])
	}
}

// listing describes all files of a directory.
func listing(t *testing.T, dir string) (all []string) {
	t.Helper()
	must(t, filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		must(t, err)
		var content []byte
		if !info.IsDir() {
			content, err = os.ReadFile(path)
		}
		all = append(all, fmt.Sprintf("%s %s %s %x\n", path, info.Mode(), info.ModTime(), sha256.Sum256(content)))
		return err
	}))
	return all
}

func TestDataDirectoryIsUntouched(t *testing.T) {
	for _, name := range []string{"data.tar.gz", "data-with-snapshot.tar.gz"} {
		c := config.Defaults()
		c.Name, c.DataDir, c.Socket, c.Logger = "h1", t.TempDir(), filepath.Join(t.TempDir(), "s"), agenttest.Logger(t)
		c.Bind = netip.MustParseAddr("127.0.0.1")
		untar(t, name, c.DataDir)
		must(t, os.WriteFile(filepath.Join(c.DataDir, "identity.json.1"), nil, 0o600)) // a start deletes such files
		before := listing(t, c.DataDir)
		_, err := agent.New(c)
		if !errors.Is(err, agent.ErrMismatch) {
			t.Fatalf("%s: %v", name, err)
		}
		for _, want := range []string{"e94f7f4", "intact", "luna cluster backup", "mv " + c.DataDir, "luna cluster restore"} {
			if !strings.Contains(err.Error(), want) {
				t.Errorf("%s: the message lacks %q: %v", name, want, err)
			}
		}
		if after := listing(t, c.DataDir); !slices.Equal(before, after) {
			t.Errorf("%s has changed from\n%s to\n%s", name, before, after)
		}
	}
}
