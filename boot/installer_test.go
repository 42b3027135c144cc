package boot

import (
	"bytes"
	"debug/elf"
	"encoding/binary"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/clustervision/luna/image/artifact"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
)

func TestInstallerMarkHasTheFormat(t *testing.T) {
	if got := plan.InstallerFormat([]byte(plan.InstallerMark)); got != inventory.FormatVersion {
		t.Errorf("plan.InstallerMark names format %d, want %d", got, inventory.FormatVersion)
	}
}

// programFor returns the beginning of a program with the mark of this release.
func programFor(machine elf.Machine, headers ...elf.Prog64) []byte {
	header := elf.Header64{Machine: uint16(machine), Version: 1, Phoff: 64, Phentsize: 56, Phnum: uint16(len(headers))}
	copy(header.Ident[:], elf.ELFMAG+"\x02\x01\x01")
	program, _ := binary.Append(nil, binary.LittleEndian, header)
	program, _ = binary.Append(program, binary.LittleEndian, headers)
	return append(program, plan.InstallerMark...)
}

// installerAfter returns the program in the archive that follows the stored part of an initrd, and the magic number of this archive.
func installerAfter(t *testing.T, initrd, stored string) (program []byte, magic string) {
	t.Helper()
	_, rest, found := strings.Cut(initrd, stored)
	archive := strings.TrimLeft(strings.TrimLeft(rest, " "), "\x00")
	if !found || !strings.HasSuffix(initrd, "\x00\x00\x00\x00"+archive) || (len(initrd)-len(archive))%4 != 0 {
		t.Fatalf("no aligned archive follows %q and four zeros: %q", stored, initrd)
	}
	dir := t.TempDir()
	if err := artifact.UnpackInitrd(strings.NewReader(archive), dir); err != nil {
		t.Fatal(err)
	}
	program, err := os.ReadFile(filepath.Join(dir, "usr/bin/luna-install"))
	if err != nil {
		t.Fatal(err)
	}
	return program, archive[:2]
}

func TestEachInitrdEndsWithTheInstaller(t *testing.T) {
	const gzip, zstd, small, complete = "\x1f\x8b", "\x28\xb5", "the installer and a driver", "the initrd"
	amd64, arm64 := programFor(elf.EM_X86_64), programFor(elf.EM_AARCH64)
	for name, test := range map[string]struct {
		change        func(signedServer, *inventory.ImageVersion)
		stored, magic string
		program       []byte
	}{
		"this release": {func(_ signedServer, v *inventory.ImageVersion) { v.Compression = "zstd" }, small, zstd, amd64},
		"no zstd":      {func(_ signedServer, v *inventory.ImageVersion) { v.Compression = "gzip" }, small, gzip, amd64},
		"2.2.0":        {func(_ signedServer, v *inventory.ImageVersion) { v.Features = []string{"mac"} }, small, gzip, amd64},
		"033978d":      {func(signedServer, *inventory.ImageVersion) {}, complete, gzip, amd64},
		"arm64":        {func(_ signedServer, v *inventory.ImageVersion) { v.Arch = "arm64" }, complete, gzip, arm64},
		"arm64 by its kernel": {
			func(s signedServer, v *inventory.ImageVersion) { v.Kernel = s.file("4", string(arm64)) }, complete, gzip, arm64,
		},
		"--copy-boot": {func(s signedServer, v *inventory.ImageVersion) {
			v.TokenInInitrd, v.SmallInitrd, v.Initrd = false, inventory.Artifact{}, s.file("4", "odd")
		}, "odd", gzip, amd64},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSignedServer(t)
			writeFile(t, s.Files.Installers.Path, amd64)
			writeFile(t, s.Files.Installers.Path+"-arm64", arm64)
			s.version(versionA, func(v *inventory.ImageVersion) {
				v.Compression, v.SmallInitrd = "", s.file("e", string(smallInitrd(t)))
				test.change(s, v)
			})
			v, _ := s.inv.Version(versionA)
			forKexec, err := s.Files.Initrd(v, InitrdRequest{Card: "01:1a:f4:10:00"})
			if err != nil {
				t.Fatal(err)
			}
			defer forKexec.Close()
			content, _ := io.ReadAll(forKexec)
			for _, initrd := range []string{s.get("boot/"+versionA+"/initrd/"+ticketOf(macOne)+"?card=01:1a:f4:10:00", fromNode1), string(content)} {
				if program, magic := installerAfter(t, initrd, test.stored); !bytes.Equal(program, test.program) || magic != test.magic {
					t.Errorf("got the program %q after the magic number %q", program, magic)
				}
			}
			n := mustNode(t, s.inv, "node001")
			if k, err := KexecOf(Site{Inventory: s.inv}, n); err != nil || k.SmallInitrd != (test.stored == small) || strings.Contains(k.Args, "token") {
				t.Errorf("kexec: got %+v, %v", k, err)
			}
		})
	}
}

func TestUnusableInstaller(t *testing.T) {
	for want, program := range map[string][]byte{
		"no such file":                  nil,
		"is dynamically linked":         programFor(elf.EM_AARCH64, elf.Prog64{Type: uint32(elf.PT_INTERP)}),
		"is incomplete":                 programFor(elf.EM_AARCH64, elf.Prog64{Type: uint32(elf.PT_LOAD), Filesz: 4096}),
		"is incomplete.":                programFor(elf.EM_AARCH64, elf.Prog64{})[:100],
		"is a program for amd64":        programFor(elf.EM_X86_64),
		"luna-install of this release.": bytes.TrimSuffix(programFor(elf.EM_AARCH64), []byte(plan.InstallerMark)),
	} {
		s := newSignedServer(t)
		s.version(versionA, func(v *inventory.ImageVersion) { v.Arch = "arm64" })
		path := s.Files.Installers.Path
		writeFile(t, path, programFor(elf.EM_X86_64))
		if program != nil {
			writeFile(t, path+"-arm64", program)
		}
		if err := s.Files.Installers.Check("arm64"); err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "GOARCH=arm64") {
			t.Errorf("got %v, want %q", err, want)
		}
		initrd := "/boot/" + versionA + "/initrd/" + ticketOf(macOne)
		if got := read(t, s.ask("GET", initrd, fromNode1, "", "")); !strings.Contains(got, "no usable installer for that version: ask another head") {
			t.Errorf("%s: the node gets %q", want, got)
		}
		writeFile(t, path+"-arm64", programFor(elf.EM_AARCH64))
		installerAfter(t, read(t, s.ask("GET", initrd, fromNode1, "", "")), "the initrd")
	}
}

// A package replaces the file while the agent runs.
func TestReplacedInstaller(t *testing.T) {
	s := newServer(t)
	path := s.Files.Installers.Path
	for _, build := range []string{"first", "other"} {
		writeFile(t, path+".new", []byte(build+plan.InstallerMark))
		if err := os.Rename(path+".new", path); err != nil {
			t.Fatal(err)
		}
		program, _ := installerAfter(t, read(t, s.ask("GET", "/boot/"+versionA+"/initrd/"+ticketOf(macOne), fromNode1, "", "")), "the initrd")
		if !bytes.HasPrefix(program, []byte(build)) {
			t.Errorf("got %q, want the build %q", program, build)
		}
	}
}

func TestInstallerLeavesNoFileAndNeedsNoDisk(t *testing.T) {
	dir := t.TempDir()
	for _, dir := range []string{dir, filepath.Join(dir, "cannot be written")} {
		s := newServer(t)
		s.Files.Installers.Dir = dir
		installerAfter(t, read(t, s.ask("GET", "/boot/"+versionA+"/initrd/"+ticketOf(macOne), fromNode1, "", "")), "the initrd")
	}
	if files, err := os.ReadDir(dir); err != nil || len(files) > 0 {
		t.Errorf("the directory has %v, %v", files, err)
	}
}

func TestWhichInstallerGetsAPlan(t *testing.T) {
	const unmarked, next = "Go-http-client/1.1", "luna-install (format 99)"
	previous, older := []string{"base", "mac"}, []string{"base"}
	for name, test := range map[string]struct {
		format    int
		userAgent string
		features  []string
		code      int
		reported  bool
	}{
		"this release":                  {inventory.FormatVersion, plan.InstallerMark, nil, http.StatusOK, false},
		"the next release":              {inventory.FormatVersion, next, nil, http.StatusOK, false},
		"this release during upgrade":   {inventory.PreviousFormat, plan.InstallerMark, older, http.StatusOK, false},
		"2.2.0 during the upgrade":      {inventory.PreviousFormat, unmarked, previous, http.StatusOK, false},
		"2.1.0 during the upgrade":      {inventory.PreviousFormat, unmarked, older, http.StatusUnauthorized, false},
		"033978d during the upgrade":    {inventory.PreviousFormat, unmarked, nil, http.StatusUnauthorized, false},
		"2.2.0 after the upgrade":       {inventory.FormatVersion, unmarked, previous, http.StatusUnauthorized, true},
		"waiting, with a newer version": {inventory.FormatVersion, unmarked, nil, http.StatusUnauthorized, true},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSignedServer(t)
			s.version(versionA, func(v *inventory.ImageVersion) { v.Features = test.features })
			tx := s.inv.Begin()
			tx.Enter(test.format, clock)
			s.inv = tx.Commit(s.inv.Index + 1)
			ask := func(method, path, body string) *httptest.ResponseRecorder {
				r := httptest.NewRequest(method, path+"?node=node001", strings.NewReader(body))
				r.RemoteAddr = fromNode1 + ":700"
				r.Header = http.Header{"Authorization": {"Bearer " + nodeToken}, "User-Agent": {test.userAgent}}
				w := httptest.NewRecorder()
				s.ServeHTTP(w, r)
				return w
			}
			answer := ask("GET", "/plan", "")
			if answer.Code != test.code || strings.Contains(answer.Body.String(), "reset the node") == (test.code == http.StatusOK) {
				t.Errorf("got %d %s", answer.Code, answer.Body)
			}
			if slices.Contains(s.reports, "node001 install.request 0 failed: "+errOldInstaller.Error()) != test.reported {
				t.Errorf("the reports are %q", s.reports)
			}
			if code := ask("POST", "/status", `{"stage": "install.success"}`).Code; code != http.StatusNoContent {
				t.Errorf("the end of a begun installation is answered with %d", code)
			}
		})
	}
}
