package agent_test

import (
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/filesync"
	"github.com/clustervision/luna/test/agenttest"
)

const (
	unsignedProgram = "/usr/lib/ipxe/snponly.efi"
	startsTool      = "n1 starts netboot entry tool"
	bootsOSImage    = "n1 boots compute"
	mayErase        = "starts netboot entry 'tool': the program may erase the disks"
)

// netbootSite is a versionSite with the entry tool.
type netbootSite struct {
	versionSite
	issued time.Time
	ticket string // of the present boot of n1
}

func newNetbootSite(t *testing.T) *netbootSite {
	t.Parallel()
	s := &netbootSite{versionSite: newVersionSite(t), issued: time.Now().Add(-time.Hour)}
	s.luna("netboot add tool efi=" + unsignedProgram)
	return s
}

// answers verifies the answer of a head with the newest state to a machine.
func (s *netbootSite) answers(head int, path, want string) {
	s.Helper()
	h := s.heads[head]
	_, err := h.Cluster(s.Context())
	noError(s.T, err)
	r, err := http.Get("http://" + netip.AddrPortFrom(h.Config.Bind, uint16(h.Config.HTTPPort)).String() + path)
	noError(s.T, err)
	defer r.Body.Close()
	got, err := io.ReadAll(r.Body)
	noError(s.T, err)
	if !strings.Contains(string(got), want) {
		s.Errorf("%s does not have %q: %.2000q", path, want, got)
	}
}

func (s *netbootSite) scriptPath() string {
	return "/luna?step=discovery&hwdata=none&ticket=" + s.ticket
}

// restart begins a new boot of n1, and verifies its script.
func (s *netbootSite) restart(want string) {
	s.Helper()
	c, _ := s.head.View().Cluster()
	n, _ := s.head.View().Node("n1")
	s.issued = s.issued.Add(time.Minute)
	s.ticket = boot.NewTicket(c.Secrets, n.MAC, s.issued)
	s.answers(1, s.scriptPath(), want)
}

// undoLast returns the command that reverts the newest change.
func (s *netbootSite) undoLast() string {
	s.luna("log")
	for e := range s.head.View().Entries() {
		return fmt.Sprint("undo ", e.ID)
	}
	return ""
}

func (s *netbootSite) prints(line, text string) {
	s.Helper()
	agenttest.Eventually(s, time.Minute, line+" prints "+text, func() bool {
		out, _ := s.try(line)
		return strings.Contains(strings.Join(strings.Fields(out), " "), text)
	})
}

func TestNetbootOnce(t *testing.T) {
	s := newNetbootSite(t)
	before := s.luna("export")
	s.luna("node netboot n1 tool", "the next boot of n1 "+mayErase)
	if s.luna("export") != before {
		t.Error("the export has the selection")
	}
	s.prints("why n1", "the next boot starts netboot entry tool")
	s.refused("netboot delete tool", "node/n1")
	s.restart(startsTool)
	s.answers(0, s.scriptPath(), startsTool) // after a lost answer
	s.answers(0, "/boot/"+firstVersion+"/initrd/"+s.ticket, "gets no boot token")
	s.answers(0, s.scriptPath()+"&type=syslinux", "only iPXE")
	s.prints("why n1", "only iPXE")
	s.answers(0, s.scriptPath(), startsTool)
	s.prints("why n1", "the node has started netboot entry tool")
	s.prints("node redeploy n1 --force --dry-run", "the node boots netboot entry tool")
	setups, err := s.head.Client.Setups(t.Context(), "n[1-2]", filesync.NoDrafts)
	noError(t, err)
	if len(setups.Nodes) != 1 || fmt.Sprint(setups.Warnings) != "[skipped, because a netboot entry runs: n1]" {
		t.Errorf("a sync gets %+v", setups)
	}
	s.refused(s.undoLast(), "never selects")
	s.restart(bootsOSImage)

	for _, end := range []string{"node netboot n1 --cancel", "node delete n1", "node set n1 mac=52:54:00:00:01:01", "node set n2 mac=52:54:00:00:00:01"} {
		s.luna("node netboot n1 tool")
		s.luna(end, "next boot of n1 is cancelled")
		s.try(s.undoLast())
		s.prints("node show n1 --script boot", bootsOSImage) // the address waits until all heads know the change
		s.restart(bootsOSImage)
	}

	s.luna("node set n1 localboot=yes")
	s.luna("node netboot n1 tool")
	s.luna("node set n1 comment=suspect")
	s.luna(s.undoLast())
	s.answers(0, s.scriptPath()+"&arch=i386", "it needs UEFI for x86_64")
	s.restart(startsTool)
	s.restart(inventory.MessageLocalBoot)
}

// TestNetbootOnceWithAQuickRestart: the tickets of one second are equal.
func TestNetbootOnceWithAQuickRestart(t *testing.T) {
	s := newNetbootSite(t)
	s.luna("node netboot n1 tool")
	for _, want := range []string{startsTool, bootsOSImage} {
		if got := s.fetch(s.head, "n1", "ipxe"); !strings.Contains(got, want) {
			t.Errorf("the script does not have %q:\n%s", want, got)
		}
	}
}

func TestEachPathToAPermanentEntryWarns(t *testing.T) {
	s := newNetbootSite(t)
	s.luna("group add other -o compute -N cluster netboot=tool", mayErase)
	s.luna("group clone other --to third", mayErase)
	for _, line := range []string{
		"node set n1 group=other", "node add n4 -g other", "node set n4 mac=52:54:00:00:00:04", "node set n2 netboot=tool",
		"group set compute netboot=tool", "netboot set tool kernopts=--erase", "node set n2 localboot=yes", "node set n2 localboot=no",
	} {
		s.luna(line+" --dry-run", mayErase)
		s.luna(line, mayErase)
	}
	s.restart(startsTool)
	s.restart(startsTool)
	s.luna("cluster status", "whatever netboot entry 'tool' erases")
	export := filepath.Join(t.TempDir(), "export")
	noError(t, os.WriteFile(export, []byte(s.luna("export --secrets")), 0o600))
	s.luna("group set other netboot=")
	s.luna(s.undoLast(), mayErase)
	s.luna("group set other netboot=")
	s.restart(bootsOSImage)
	s.luna("apply -f "+export, mayErase)
}

func TestPartscriptWaitsAfterAnEntry(t *testing.T) {
	const waits = "luna node reinstall n1 --wipe"
	s := newNetbootSite(t)
	s.luna("group set compute partscript=mount~/dev/sda1~/sysroot")
	s.luna("netboot set tool after=osimage")
	if out := s.luna("node netboot n1 tool", "n1 starts netboot entry 'tool'"); strings.Contains(out, "may erase") {
		t.Errorf("the warning ignores after=osimage: %s", out)
	}
	s.restart(startsTool)
	s.restart(bootsOSImage)

	s.luna("netboot set tool after=disk")
	s.luna("node set n1 netboot=tool", "sets localboot=yes")
	s.restart(startsTool)
	s.restart(inventory.MessageLocalBoot)
	s.luna("node set n1 localboot=no netboot=", waits)
	s.restart(waits)
	if plan := s.fetch(s.head, "n1", "plan"); !strings.Contains(plan, waits) {
		t.Errorf("the node gets a plan: %s", plan)
	}
	s.prints("why n1", waits)
	s.refused("node reinstall n1", "add --wipe")
	s.luna("node reinstall n1 --wipe", "also the data of a netboot entry")
	s.restart(bootsOSImage)

	s.luna("netboot set tool after=")
	s.luna("node netboot n1 tool", "The pending reinstall request ends")
	s.restart(startsTool)
	s.restart(waits)
	s.luna("node delete n1", "is not protected")
}

func TestOperatorSelectsNoEntry(t *testing.T) {
	s := newNetbootSite(t)
	s.luna("node set n2 netboot=tool localboot=yes")
	credential, err := s.head.Client.IssueCredential(t.Context(), "olga", api.CredentialRequest{Role: "operator"})
	noError(t, err)
	olga := byTLS(t, s.head, credential)
	_, once := olga.NetbootOnce(t.Context(), "n1", "tool")
	_, permanent := olga.Change(t.Context(), "node", "n1", map[string]any{"netboot": "tool"}, api.Edit{})
	_, uncovered := olga.Change(t.Context(), "node", "n2", map[string]any{"localboot": false}, api.Edit{})
	for i, err := range []error{once, permanent, uncovered, olga.Upload(t.Context(), "hash", 1, strings.NewReader("a"))} {
		if err == nil || !strings.Contains(err.Error(), "needs the role admin") {
			t.Errorf("request %d: %v", i, err)
		}
	}
}

func TestNetbootWithSecureBoot(t *testing.T) {
	s := newNetbootSite(t)
	for chain, reason := range map[string]string{"grub": "entries need iPXE", "ipxe": "has no signature"} {
		s.luna("node netboot n1 tool")
		s.refused("group set compute secureboot="+chain, reason)
		s.luna("node netboot n1 --cancel")
		s.luna("group set compute secureboot=" + chain)
		for _, line := range []string{"node netboot n1 tool", "node set n1 netboot=tool", "group set compute netboot=tool"} {
			s.refused(line, reason)
		}
		s.luna("group set compute secureboot=")
	}
}

func TestNetbootFiles(t *testing.T) {
	s := newNetbootSite(t)
	dir := t.TempDir()
	file := filepath.Join(dir, "answers")
	noError(t, os.WriteFile(filepath.Join(dir, ".env"), nil, 0o600))
	for _, content := range []string{"", "first", "second"} {
		noError(t, os.WriteFile(file, []byte(content), 0o600))
		s.luna("netboot set tool files+=" + dir)
	}
	s.answers(1, "/netboot/tool/answers", "second")
	s.answers(1, "/netboot/tool/.env", "no such file")
	s.luna(s.undoLast())
	s.luna("netboot delete tool")
	s.luna(s.undoLast())
	s.answers(1, "/netboot/tool/answers", "first")

	stored := filepath.Join(s.head.Config.DataDir, "artifacts", fmt.Sprintf("%x", sha256.Sum256([]byte("first"))))
	noError(t, os.Truncate(stored, 1))
	s.luna("netboot set tool comment=wakes")
	agenttest.Eventually(t, time.Minute, "the head repairs its copy", func() bool {
		content, _ := os.ReadFile(stored)
		return string(content) == "first"
	})

	image := inventory.NetbootFile{Name: "image", SHA256: s.first.Root.SHA256}
	s.luna("netboot set tool files="+image.String(), "no head has image")
	s.answers(0, "/netboot/tool/image", "nobody has uploaded")
	s.refused("node netboot n1 tool", "no head has image")

	for arguments, reason := range map[string]string{
		"comment=empty": "nothing to start", "efi=" + file: "not an EFI program", "kernel=" + file: "not a Linux kernel", "efi=" + dir: "not a regular file",
		"efi=/missing": "no such file", "script=echo": "#!ipxe", "script=#!ipxe initrd=" + file: "without a kernel",
		"kernopts=a~||~shell": "would interpret", "kernopts=a=${filename}": "would interpret", "files=a~b": "cannot name a file",
	} {
		s.refused("netboot add bad "+arguments, reason)
	}
}

// TestChangesOfOrdersMaskSecrets: the log adds orders and selections to the fields of a node.
func TestChangesOfOrdersMaskSecrets(t *testing.T) {
	s := newNetbootSite(t)
	s.luna("node set n1 bmc_user=admin bmc_password=label123")
	s.luna("group set compute root=disk")
	for _, line := range []string{"node reinstall n1", "node netboot n1 tool"} {
		s.luna(line)
		if out := s.luna("log --diff -o json", "bmc_password"); strings.Contains(out, "label123") {
			t.Errorf("%s shows the password: %s", line, out)
		}
	}
}

func TestStatusListsWaitingNetbootEntries(t *testing.T) {
	s := newNetbootSite(t)
	s.luna("netboot set tool after=osimage")
	_, before := s.try("status --check")
	s.luna("node netboot n[1-2] tool")
	out, after := s.try("status --check")
	if !strings.Contains(out, "netboot entry 'tool' waits for the next boot of n[1-2].") || after != before {
		t.Errorf("exit status %d, and %d before:\n%s", after, before, out)
	}
	s.restart(startsTool)
	s.prints("status", "waits for the next boot of n2.")
	s.luna("node netboot n2 --cancel")
	if out := s.luna("status"); strings.Contains(out, "waits for the next boot") {
		t.Errorf("no selection is left:\n%s", out)
	}
}

// A redeployment skips a node with a permanent entry, so the remedy must be another one.
func TestOldAddressOfPermanentEntry(t *testing.T) {
	s := newNetbootSite(t)
	s.luna("netboot set tool after=osimage")
	s.luna("node set n1 netboot=tool")
	s.restart(startsTool)
	agenttest.Eventually(t, timeout, "the heads know that n1 has its address", func() bool {
		_, isUsed := s.head.View().Used(netip.MustParseAddr("10.1.0.1"))
		return isUsed
	})
	s.luna("node set n1 BOOTIF=10.1.0.77", "10.1.0.1 stays reserved", "`lpower n1 cycle`")
}

func TestOptionsOfInstallers(t *testing.T) {
	s := newNetbootSite(t)
	const files = "kernel=" + unsignedProgram + " initrd=/etc/os-release"
	s.luna("netboot add setup " + files + " kernopts=initrd=initrd.gz~BOOTIF=01-${netX/mac:hexhyp}~initrd=/a/b~quiet")
	s.luna("node netboot n1 setup")
	s.restart("imgargs program initrd=initrd0 BOOTIF=01-${netX/mac:hexhyp} quiet || goto failed")
	s.refused("netboot set setup kernopts=BOOTIF=01-${net0/mac}", "${netX/mac:hexhyp}")
	s.luna("netboot set setup initrd=", "has no initrd, and initrd= in its kernopts loads none")
}

func TestSourcesOfAnEntry(t *testing.T) {
	s := newNetbootSite(t)
	dvd := t.TempDir()
	for name, mode := range map[string]os.FileMode{".treeinfo": 0o644, ".git/config": 0o644, "images/install.img": 0o644, "ks.cfg": 0o600, "keys/id": 0o644} {
		name = filepath.Join(dvd, name)
		noError(t, os.MkdirAll(filepath.Dir(name), 0o755))
		noError(t, os.WriteFile(name, []byte(name), mode))
	}
	noError(t, os.Chmod(dvd+"/keys", 0o700))
	for _, option := range []string{" --dry-run", ""} {
		s.luna("netboot set tool files="+dvd+option,
			"left out: "+dvd+"/.git, "+dvd+"/.treeinfo.", "not all users can read "+dvd+"/keys, "+dvd+"/ks.cfg, but")
	}
	s.luna("netboot set tool files="+dvd+","+dvd+"/.treeinfo", "left out: "+dvd+"/.git. If")
	s.luna("netboot show tool", ".treeinfo")
	other := filepath.Join(t.TempDir(), "ks.cfg")
	noError(t, os.WriteFile(other, []byte("other"), 0o644))
	s.luna("netboot set tool files+=" + other + "," + other)
	if files := s.luna("netboot get tool files"); strings.Count(files, "ks.cfg") != 1 {
		t.Errorf("a file that was given twice is not stored once: %s", files)
	}
	s.refused("netboot set tool files+="+other+","+dvd+"/ks.cfg", "two different files with the name ks.cfg")
	for options, missing := range map[string]string{
		"inst.repo=${luna-files}~a=${luna-files}/~b=${luna-files}/images/~c=${luna-files}/ks.cfg?x=1": "",
		"ds=nocloud;s=${luna-files}/images/;h=a~b=${luna-files}/${luna-node}.cfg":                     "",
		"a=${luna-files}/ks~ds=nocloud;s=${luna-files}/seed/":                                         "ks, seed/",
		"a=${luna-files}/install.img~b=${luna-files}/${luna-node}.yaml":                               "install.img, ${luna-node}.yaml",
	} {
		out := s.luna("netboot set tool --dry-run kernopts=" + options)
		if strings.Contains(out, "lacks "+missing) != (missing != "") {
			t.Errorf("%s must lack %q: %s", options, missing, out)
		}
	}
	s.luna("netboot set tool kernopts=inst.ks=${luna-files}/ks.cfg")
	s.luna("netboot set tool files-=ks.cfg", "lacks ks.cfg")
	script := filepath.Join(dvd, "menu.ipxe")
	noError(t, os.WriteFile(script, []byte("#!ipxe\n# ${luna-files}/old\nchain ${luna-files}/new\n"), 0o644))
	s.luna("netboot add menu script=@"+script, "lacks new, so the download in its script fails")
}
