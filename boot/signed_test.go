package boot

import (
	"bytes"
	"context"
	"debug/pe"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/clustervision/luna/internal/golden"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
)

// signedServer is a server whose group "compute" has secureboot=grub.
type signedServer struct {
	*server
	t   *testing.T
	dir string
}

func newSignedServer(t *testing.T) signedServer {
	t.Helper()
	s := signedServer{newServer(t), t, t.TempDir()}
	files := s.Files.Path
	s.Files.Path = func(sha string) (string, bool) {
		if _, err := os.Stat(filepath.Join(s.dir, sha)); err == nil {
			return filepath.Join(s.dir, sha), true
		}
		return files(sha)
	}
	s.version(versionA, func(v *inventory.ImageVersion) {
		v.SecureBoot = inventory.SignedBoot{Arch: "x64", Shim: s.file("1", "the shim"), GRUB: s.file("2", "the GRUB"), MokManager: s.file("3", "the MokManager")}
	})
	s.group("compute", func(g *inventory.Group) { g.SecureBoot = new(inventory.ChainGRUB) })
	return s
}

func (s signedServer) file(digit, content string) inventory.Artifact {
	writeFile(s.t, filepath.Join(s.dir, hash(digit)), []byte(content))
	return inventory.Artifact{SHA256: hash(digit), Size: int64(len(content))}
}

func (s signedServer) put(object any) {
	tx := s.inv.Begin()
	tx.Put(object)
	s.inv = tx.Commit(s.inv.Index + 1)
}

func (s signedServer) version(id string, change func(*inventory.ImageVersion)) {
	old, _ := s.inv.Version(id)
	v := *old
	change(&v)
	s.put(&v)
}

func (s signedServer) group(name string, change func(*inventory.Group)) {
	old, _ := s.inv.Group(name)
	g := *old
	change(&g)
	s.put(&g)
}

// get returns a file by HTTP, and checks that TFTP gives the same result. The result is "" for a missing file.
func (s signedServer) get(name, from string) string {
	s.t.Helper()
	byTFTP := s.tftp(name, from)
	s.reports = nil
	r := s.ask(http.MethodGet, "/"+name, from, "", "")
	body := read(s.t, r)
	if r.StatusCode != http.StatusOK {
		if !strings.HasPrefix(body, "# ") || strings.Count(body, "\n") != 1 {
			s.t.Errorf("%s: GRUB would run the error, or a shim would wait for a body: %q", name, body)
		}
		body = ""
	}
	if body != byTFTP {
		s.t.Errorf("%s: HTTP gives %q, and TFTP gives %q", name, body, byTFTP)
	}
	return body
}

func (s signedServer) tftp(name, from string) string {
	s.t.Helper()
	f, err := s.OpenTFTP(name, netip.MustParseAddr(from))
	if errors.Is(err, fs.ErrNotExist) {
		return ""
	} else if err != nil {
		s.t.Fatal(err)
	}
	defer f.Close()
	size, _ := f.Seek(0, io.SeekEnd)
	_, _ = f.Seek(0, io.SeekStart)
	content, err := io.ReadAll(f)
	if err != nil || int64(len(content)) != size {
		s.t.Fatalf("%s: read %d of %d bytes: %v", name, len(content), size, err)
	}
	return string(content)
}

func dirOf(mac inventory.MAC) string { return "sb/" + ticketOf(mac) + "/x64/" }

func (s signedServer) bootScript(mac inventory.MAC, query string) string {
	s.t.Helper()
	return s.get(dirOf(mac)+"boot.cfg?loader="+versionA+query, map[bool]string{true: fromPool, false: fromNode1}[mac == macNew])
}

func TestSignedFiles(t *testing.T) {
	s, dir := newSignedServer(t), dirOf(macOne)
	for name, want := range map[string]string{
		dir + "shimx64.efi":                   "the shim",
		dir + "/grubx64.efi":                  "the GRUB", // a shim after UEFI HTTP boot
		dir + "grub.efi":                      "the GRUB", // the shim of SUSE
		dir + "\xc3\x82Onboard.efi":           "the GRUB", // binary data of a boot entry
		dir + "mmx64.efi":                     "the MokManager",
		dir + "MokManager.efi":                "the MokManager",
		dir + "revocations_sbat.efi":          "",
		dir + "shim_certificate_0.efi":        "",
		dir + "files.cfg?version=" + versionA: "set luna_files=1\n",
		dir + "files.cfg?version=none":        "",
		dirOf(macNew) + "shimx64.efi":         "the shim",
		dirOf(macSix) + "shimx64.efi":         "", // another group
		"sb/" + testTicket + "/x64/grub.cfg":  "",
		"sb/" + ticketOf(macOne) + "/x/a":     "",
		"grub/x86_64-efi/command.lst":         "",
		"sb/":                                 "",
	} {
		if got := s.get(name, fromNode1); got != want {
			t.Errorf("%q: got %q, want %q", name, got, want)
		}
	}
	if got := s.get(dirOf(macTwo)+"shimx64.efi", fromNode2); got != "" || !slices.Equal(s.reports, []string{"node002 boot.request 0"}) {
		t.Errorf("a node with localboot gets %q, with the reports %q", got, s.reports)
	}
	if !IsOptional("/"+dir+"revocations_sku.efi") || IsOptional(dir+"grubx64.efi") || IsOptional("missing.efi") {
		t.Error("IsOptional is wrong")
	}
	for _, name := range []string{"/" + dir + "/grubx64.efi", "boot/" + versionA + "/initrd/" + ticketOf(macOne), "first/" + ticketOf(macOne)} {
		if got := TicketIn(name); got != ticketOf(macOne) {
			t.Errorf("the events would show the ticket in %s: got %q", name, got)
		}
	}
	if err := os.Remove(filepath.Join(s.dir, hash("2"))); err != nil {
		t.Fatal(err)
	}
	s.put(&inventory.ImageVersion{ID: "0000000000000000", Image: 20, SecureBoot: inventory.SignedBoot{Arch: "x64", Shim: s.file("4", "an older shim"), GRUB: s.file("5", "an older GRUB")}})
	if got := s.get(dir+"shimx64.efi", fromNode1); got != "an older shim" {
		t.Errorf("a head that is still fetching the version sends %q", got)
	}
}

func TestGRUBScripts(t *testing.T) {
	s := newSignedServer(t)
	s.group("compute", func(g *inventory.Group) { g.KernOpts = `a="b c" $d;e it's` })
	s.group("raw", func(g *inventory.Group) { g.SecureBoot = new(inventory.ChainGRUB) })
	var all bytes.Buffer
	add := func(title, script string, mac inventory.MAC) {
		fmt.Fprintf(&all, "==== %s %q\n%s", title, s.reports, strings.ReplaceAll(script, ticketOf(mac), "TICKET"))
	}
	const notBuilt = "52:54:00:00:00:04"
	add("Debian", s.get("grub/grub.cfg", fromNode1), macOne)
	add("first", s.get(dirOf(macOne)+"grub.cfg-01-52-54-00-00-00-01", fromNode1), macOne)
	add("boot", s.bootScript(macOne, "&failed=kernel-"+versionB), macOne)
	add("refused kernel", s.bootScript(macOne, "&failed=kernel-"+versionA), macOne)
	add("refused initrd", s.bootScript(macOne, "&failed=initrd-"+versionA), macOne)
	add("local", s.bootScript(macTwo, ""), macTwo)
	add("not built", s.get(dirOf(notBuilt)+"grubx64.efi", fromNode1)+"\n"+s.bootScript(notBuilt, ""), notBuilt)
	add("unknown", s.bootScript(macNew, ""), macNew)
	add("name of another machine", s.bootScript(macNew, "&node=node001"), macNew)
	add("hostile name", s.bootScript(macNew, "&node=%27%0Areboot"), macNew)
	add("menu", s.get(dirOf(macNew)+"menu.cfg", fromPool), macNew)
	add("wrong ticket", s.get("sb/"+testTicket+"/x64/boot.cfg", fromNode1), macOne)
	s.version(versionA, func(v *inventory.ImageVersion) { v.SecureBoot.UnsignedKernel = true })
	add("unsigned kernel", s.bootScript(macOne, "&failed=kernel-"+versionA), macOne)
	s.put(&inventory.ImageVersion{ID: "0000000000000000", Image: 21, SecureBoot: inventory.SignedBoot{Shim: s.file("4", "another shim")}})
	add("shim of another osimage", s.get(dirOf(macOne)+"boot.cfg?loader=0000000000000000&failed=kernel-"+versionA, fromNode1), macOne)
	s.group("compute", func(g *inventory.Group) { g.KernOpts = strings.Repeat("x", 1700) })
	add("long options", s.bootScript(macOne, ""), macOne)
	golden.Check(t, "testdata/grub.txt", all.Bytes())
}

func TestGRUBOfUnknownMachine(t *testing.T) {
	s := newSignedServer(t)
	var renewed, located []inventory.MAC
	s.RenewLease = func(_ context.Context, l *inventory.Lease) { renewed = append(renewed, l.MAC) }
	s.AssignByPort = func(_ context.Context, mac inventory.MAC) bool { located = append(located, mac); return false }
	s.bootScript(macNew, "")
	if !slices.Contains(renewed, macNew) || !slices.Contains(located, macNew) {
		t.Errorf("renewed the leases of %s, and searched the ports of %s", renewed, located)
	}
	if got := s.get(dirOf(macNew)+"boot.cfg?node=node003&loader="+versionA, stranger); !strings.Contains(got, "is not the address") {
		t.Errorf("a request from another address gets:\n%s", got)
	}
	if got := s.bootScript(macNew, "&node=node003"); !strings.Contains(got, "node003 boots compute") {
		t.Errorf("the machine has not become the node:\n%s", got)
	}
}

func TestGRUBWithoutHTTP(t *testing.T) {
	s := newSignedServer(t)
	s.version(versionA, func(v *inventory.ImageVersion) {
		v.SecureBoot.NoHTTP, v.SecureBoot.LinuxEFI, v.SmallInitrd = true, true, s.file("e", string(smallInitrd(t)))
	})
	if got := s.bootScript(macOne, ""); strings.Contains(got, "http,") || !strings.Contains(got, "(tftp,10.30.0.251)") || !strings.Contains(got, "if linuxefi ") {
		t.Errorf("the script is:\n%s", got)
	}
	s.put(&inventory.HardwareRecord{Node: 51, Cards: []plan.HardwarePart{
		{Name: "Ethernet 1af4:1000"}, {Name: "NVMe 144d:a808"}, {Name: "Ethernet 14e4:1644 with 4 lanes"},
	}})
	if got := s.bootScript(macOne, ""); !strings.Contains(got, `?card=01:14:e4:16:44,01:1a:f4:10:00"`) {
		t.Errorf("the script does not request the drivers of the reported cards:\n%s", got)
	}
	initrd := "boot/" + versionA + "/initrd/"
	for name, want := range map[string]string{
		"boot/" + versionA + "/vmlinuz":                                   "the kernel",
		initrd + ticketOf(macOne):                                         "the initrd",
		initrd + ticketOf(macOne) + "?card=01:1a:f4:10:00,01:14:e4:16:44": "the installer and a driveranother driver",
		initrd + ticketOf(macOne) + "?card=01:1a:f4:10:00,01:ff:ff:00:01": "the initrd",
	} {
		if got := s.get(name, fromNode1); !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
	if got := s.tftp(initrd+testTicket, fromNode1); got != "" {
		t.Errorf("a wrong ticket gets %q", got)
	}
}

func TestSignedIPXE(t *testing.T) {
	s := newSignedServer(t)
	s.group("compute", func(g *inventory.Group) { g.SecureBoot = new(inventory.ChainIPXE) })
	machine := Machine{MAC: macOne, Firmware: PXE, Arch: ArchX64}
	if GetsShim(s.inv, s.Loaders(), machine) {
		t.Error("a head without a signed iPXE offers a shim")
	}
	dir := t.TempDir()
	for _, name := range []string{"snponly.efi", "ipxeboot/x86_64-sb/shimx64.efi", "ipxeboot/x86_64-sb/snponly.efi", "ipxeboot/x86_64-sb/ipxe.efi"} {
		path := filepath.Join(dir, name)
		writePE(t, path, pe.IMAGE_FILE_MACHINE_AMD64)
		header, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		writeFile(t, path, append(header, name...))
	}
	s.Loaders = func() Loaders { return FindLoaders(dir) }
	if !GetsShim(s.inv, s.Loaders(), machine) {
		t.Error("the node gets no shim")
	}
	for name, want := range map[string]string{"shimx64.efi": "-sb/shimx64.efi", "ipxe.efi": "-sb/snponly.efi", "snponly.efi": "-sb/snponly.efi"} {
		for _, mac := range []inventory.MAC{macOne, macNew} {
			if got := s.get(dirOf(mac)+name, fromNode1); !strings.HasSuffix(got, want) {
				t.Errorf("%s: got %q, want %s", name, got, want)
			}
		}
	}
	n, _ := s.inv.NodeByMAC(macOne)
	shim := "/boot/" + versionA + "/shim.efi"
	if script := (Site{Inventory: s.inv}).BootScript(n, testTicket); !strings.Contains(script, "shim --timeout 8000 http://${luna-head}"+shim+" ||\nimgargs") {
		t.Errorf("the script does not load the shim:\n%s", script)
	}
	if got := read(t, s.ask(http.MethodGet, shim, fromNode1, "", "")); got != "the shim" {
		t.Errorf("iPXE gets %q", got)
	}
}
