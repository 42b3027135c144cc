package bootserver

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/internal/finding"
	"github.com/clustervision/luna/inventory"
)

// TestMissingLoaderWarning: a missing loader causes a warning for each architecture, until the loader is
// installed or the last request is old.
func TestMissingLoaderWarning(t *testing.T) {
	dir := t.TempDir()
	install := func(name string) {
		t.Helper()
		if err := os.WriteFile(filepath.Join(dir, name), []byte("x"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		l := &loaders{log: slog.New(slog.NewTextHandler(&log, nil))}
		if err := l.search([]string{dir}); err == nil || !strings.Contains(err.Error(), "ipxe-bootimgs-x86") {
			t.Errorf("without any loader: %v", err)
		}
		node := &inventory.Node{Name: "node001"}
		for range 100 {
			l.report(boot.Machine{MAC: "52:54:00:00:00:01", Arch: boot.ArchARM64}, boot.Spec{Node: node, NoLoader: true})
			l.report(boot.Machine{MAC: "52:54:00:00:00:02", Arch: boot.ArchBIOS}, boot.Spec{NoLoader: true})
		}
		got := finding.Texts(l.warnings())
		if len(got) != 2 || !strings.HasPrefix(got[0], "52:54:00:00:00:02 cannot boot: this head has no loader for x86 with a BIOS (0): install the package ipxe") ||
			!strings.HasPrefix(got[1], "node001 (52:54:00:00:00:01) cannot boot") || !strings.Contains(got[1], "ipxe-bootimgs-aarch64 (RHEL family)") {
			t.Errorf("warnings: %q", got)
		}
		if lines := strings.Count(log.String(), "\n"); lines != 2 {
			t.Errorf("%d lines in the log:\n%s", lines, &log)
		}

		install("undionly.kpxe")
		if err := l.search([]string{dir}); err != nil {
			t.Error(err)
		}
		if got := finding.Texts(l.warnings()); len(got) != 1 || !strings.Contains(got[0], "arm64") {
			t.Errorf("after one loader was installed: %q", got)
		}
		time.Sleep(unbootableFor + time.Second) // of the test's clock
		if got := finding.Texts(l.warnings()); len(got) != 0 {
			t.Errorf("after nobody asked for long: %q", got)
		}
	})
}

func TestUselessLoaderWarning(t *testing.T) {
	l := &loaders{log: slog.New(slog.DiscardHandler)}
	l.found.Store(&boot.Loaders{"snponly.efi": "s"})
	l.report(boot.Machine{MAC: "52:54:00:00:00:01", Arch: boot.ArchX64}, boot.Spec{Missing: "HTTPS"})
	if got := finding.Texts(l.warnings()); len(got) != 1 || !strings.Contains(got[0], "its iPXE has no HTTPS, and the loader snponly.efi") {
		t.Errorf("warnings: %q", got)
	}
}

func TestSignedIPXEWarning(t *testing.T) {
	tx := inventory.Empty().Begin()
	for id, arch := range map[inventory.ID]string{1: "x64", 2: "aa64"} {
		tx.Put(&inventory.OSImage{ID: id, Name: arch})
		tx.Put(&inventory.ImageVersion{ID: arch, Image: id, Ready: true, Holders: []inventory.ID{9}, SecureBoot: inventory.SignedBoot{Arch: arch}})
		tx.Put(&inventory.Group{ID: 2 + id, Name: arch, OSImage: id, SecureBoot: new(inventory.ChainIPXE)})
	}
	tx.Put(&inventory.Group{ID: 5, Name: "grub", OSImage: 1, SecureBoot: new(inventory.ChainGRUB)})
	inv, dir, l := tx.Commit(1), t.TempDir(), &loaders{}
	program := make([]byte, 0x78) // only the headers of an EFI program for x86-64
	copy(program, "MZ")
	program[0x3c] = 0x60
	copy(program[0x60:], "PE\x00\x00\x64\x86")
	install := func(name string) []string {
		t.Helper()
		if err := os.WriteFile(filepath.Join(dir, name), program, 0o644); err != nil {
			t.Fatal(err)
		}
		if err := l.search([]string{dir}); err != nil {
			t.Fatal(err)
		}
		return finding.Texts(l.signedWarnings(inv))
	}
	if got := install("snponly.efi"); len(got) != 2 {
		t.Errorf("without a shim: %q", got)
	}
	if got := install("shimx64.efi"); len(got) != 1 || !strings.HasPrefix(got[0], "group 'aa64' has secureboot=ipxe, but this head has no signed iPXE") {
		t.Errorf("with the shim for x86: %q", got)
	}
}
