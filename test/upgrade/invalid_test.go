package upgrade

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clustervision/luna/internal/soak"
	"github.com/clustervision/luna/test/internal/release"
	"github.com/clustervision/luna/test/site"
)

// invalidNow has commands that only release 033978d accepts without a message, with a part of the message of today.
var invalidNow = [][2]string{
	{"group set compute eno2= bond0.members=eno2 bond0.options=miimon=100ms", "'miimon=100ms' is invalid"},
	{"group set compute ib0=ib ib0.mtu=65520", "datagram mode"},
	{"group set compute BOOTIF.routes=10.50.0.0/16=192.0.2.1", "10.50.0.0/16=192.0.2.1 is in no network"},
	{"network add six -N fd00::/64 mtu=1000", "at least 1280"},
	{"node set n1 mac=02:00:00:00:00:01 bmc_mac=02:00:00:00:00:01", "the same MAC address 02:00:00:00:00:01"},
	{"node add gw -g compute", "'gw.cluster.' is an alias"},
}

// TestValuesThatAreInvalidNow makes a data directory, a backup and an export with release 033978d. Each of them must
// load, list its faults, and accept other changes.
func TestValuesThatAreInvalidNow(t *testing.T) {
	soak.Only(t, "builds release 033978d")
	old := release.Programs(t, "033978d")
	t.Parallel()
	ctx, h := sampleHead(t)
	tree := smallTree(t, t.TempDir())
	files := t.TempDir()
	initialize := func() {
		luna(ctx, t, h, "cluster", "init", "--frontend_address", h.Addr.String(), "--path", t.TempDir())
	}
	h.Bin = old
	must(t, h.Start(ctx))
	initialize()
	for _, command := range []string{
		"network add cluster -N 10.30.0.0/16", "network add ib -N 10.31.0.0/16", "osimage add compute -p " + tree,
		"group add compute -o compute -N cluster", "node add n1 -g compute",
	} {
		luna(ctx, t, h, strings.Fields(command)...)
	}
	luna(ctx, t, h, "network", "set", "cluster", "include=gw CNAME n1")
	for _, c := range invalidNow {
		luna(ctx, t, h, strings.Fields(c[0])...)
	}
	export, backup := filepath.Join(files, "export.yaml"), filepath.Join(files, "backup")
	must(t, os.WriteFile(export, []byte(luna(ctx, t, h, "export", "--secrets")+"\n"), 0o600))
	saved, err := socket(h).Backup(ctx)
	must(t, err)
	must(t, os.WriteFile(backup, saved, 0o600))

	h.Bin = ""
	for _, source := range []struct {
		name string
		load func()
	}{
		{"data directory", nil},
		{"backup", func() { luna(ctx, t, h, "cluster", "restore", backup) }},
		{"export", func() { initialize(); luna(ctx, t, h, "apply", "-f", export) }},
	} {
		h.Agent.Kill9()
		if source.load != nil {
			must(t, os.RemoveAll(h.Dir()))
		}
		must(t, h.Start(ctx))
		if source.load != nil {
			source.load()
		}
		checkInvalidValues(ctx, t, h, source.name, export)
	}
}

func checkInvalidValues(ctx context.Context, t *testing.T, h *site.Head, source, export string) {
	t.Helper()
	waitForNewFormat(ctx, t, h)
	for _, command := range []string{
		"apply -f " + export, "group set compute comment=x bond0.options+=updelay=200", "network set six comment=x", "network set cluster comment=x",
		"node set n1 tags=x", "node rename n1 n2", "node rename n2 n1",
	} {
		luna(ctx, t, h, strings.Fields(command)...)
	}
	var status struct{ Warnings []string }
	must(t, h.JSON(ctx, &status, "cluster", "status"))
	for _, c := range invalidNow {
		if !strings.Contains(strings.Join(status.Warnings, "\n"), c[1]) {
			t.Errorf("%s: the status lacks %q: %q", source, c[1], status.Warnings)
		}
	}
}
