package secureboot

import (
	"bytes"
	"debug/pe"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/test/imagetest"
	"github.com/clustervision/luna/test/lab"
	"github.com/clustervision/luna/test/lab/labtest"
	"github.com/clustervision/luna/test/site"
)

// firstHead returns the head from which the node loads its kernel, when all heads are alive and have the version.
func (c cluster) firstHead() *site.Head {
	c.t.Helper()
	must(c.t, c.Settle(c.t.Context()))
	script := c.says("set luna-head", "node", "show", node, "--script", "boot")
	address := regexp.MustCompile(`set luna-head ([0-9.]+)`).FindStringSubmatch(script)[1]
	return c.Heads[slices.IndexFunc(c.Heads, func(h *site.Head) bool { return h.Addr.String() == address })]
}

// cutPower stops a head without a last packet, while the head sends a file to the node.
func (c cluster) cutPower(h *site.Head, file string) {
	c.t.Helper()
	c.waitForTransfer(h, file)
	must(c.t, h.Cut(c.t.Context()))
	h.Agent.Kill9()
}

// waitForTransfer slows a head down, and waits until the head sends a file to the node.
func (c cluster) waitForTransfer(h *site.Head, file string) {
	c.t.Helper()
	ctx := c.t.Context()
	must(c.t, h.Limit(ctx, 16))
	must(c.t, site.Until(ctx, 15*time.Minute, "the download of "+file, func() error {
		time.Sleep(500 * time.Millisecond) // leaves the processor to the machine
		if !slices.ContainsFunc(c.events(), func(e api.Event) bool { return e.Head == h.Name && strings.Contains(e.File, file) && e.Last.IsZero() }) {
			return errors.New("no transfer runs")
		}
		return nil
	}))
}

// TestFailover boots a node whose first head loses power during the download of the kernel, and in a second boot during the download
// of the initrd.
func TestFailover(t *testing.T) {
	c := newCluster(t, "sbfail", 3)
	c.luna("cluster", "change", "replicas=3")
	c.luna("node", "set", node, "mac="+mac.String(), `kernopts=a="b c" d=$e;{f}`)
	if out := c.luna("osimage", "pack", "compute"); strings.Contains(out, "Secure Boot") {
		t.Errorf("the pack of a signed image warns:\n%s", out)
	}
	first := c.firstHead()
	m := c.switchOn(lab.UEFI)
	c.cutPower(first, "/vmlinuz")
	m.wait(`error: .*vmlinuz`)

	m.login()
	cmdline := m.run("cat /proc/cmdline")
	t.Log(cmdline)
	if !strings.HasSuffix(cmdline, ` "a=b c" d=$e;{f}`) || strings.Contains(strings.Fields(cmdline)[0], first.Addr.String()) {
		t.Errorf("the options are changed, or the kernel came from the failed head: %s", cmdline)
	}
	if regexp.MustCompile(`[-\w]{32}|token`).MatchString(strings.ReplaceAll(cmdline, "default_device_timeout_sec", "")) {
		t.Errorf("the command line has a ticket or a token: %s", cmdline)
	}
	if events := fmt.Sprint(c.events()); !strings.Contains(events, "/initrd/TICKET") || regexp.MustCompile(`/[-\w]{32}`).MatchString(events) {
		t.Errorf("the events lack the initrd, or have a ticket:\n%s", events)
	}

	// luna node redeploy tries kexec_file_load (-s) first. The lockdown of the kernel forbids the older system call.
	m.run("(! kexec -c -l /boot/vmlinuz-*) && kexec -s -l /boot/vmlinuz-* && kexec -s -u")

	must(t, first.Heal(t.Context()))
	must(t, first.Start(t.Context()))
	first = c.firstHead()
	must(t, m.Send("reboot -f\n"))
	c.cutPower(first, "/initrd/")
	m.wait(`Failed to load initrd`)
	c.waitForInstaller()
	var sizes []int64
	for _, e := range c.events() {
		if strings.Contains(e.File, "/initrd/") && e.Sent >= e.Size {
			sizes = append(sizes, e.Size)
		}
	}
	if len(sizes) != 2 || sizes[1] >= sizes[0] {
		t.Errorf("the installer has reported the network card, but the second initrd is not the small one: %v", sizes)
	}
}

// TestFailoverAfterHTTPBoot kills the agent of the first head. After UEFI HTTP boot, the GRUB of Debian uses the network stack of
// the firmware, which has no timeout for the body of a file. So only a closed connection ends a transfer.
func TestFailoverAfterHTTPBoot(t *testing.T) {
	c := newCluster(t, "sbhttp", 3)
	c.luna("cluster", "change", "replicas=3")
	c.luna("node", "set", node, "mac="+mac.String())
	c.luna("osimage", "pack", "compute")
	first := c.firstHead()
	c.switchOn(lab.UEFIHTTP)
	c.waitForTransfer(first, "/vmlinuz")
	first.Agent.Kill9()
	c.waitForInstaller()
}

// TestUnsignedKernel follows an unknown machine with UEFI HTTP boot. A user chooses its name. The kernel has no signature at first.
func TestUnsignedKernel(t *testing.T) {
	c := newCluster(t, "sbsign", 1)
	signed, err := os.ReadFile(c.kernel())
	must(t, err)
	must(t, os.WriteFile(c.kernel(), withoutSignature(t, signed), 0o644))
	if out := c.luna("osimage", "pack", "compute"); !strings.Contains(out, "the kernel has no signature") {
		t.Errorf("the pack does not warn:\n%s", out)
	}
	m := c.switchOn(lab.UEFIHTTP)
	m.wait(`no node has the MAC address ` + mac.String())
	c.says(mac.String(), "why")
	m.wait(`Press Esc`)
	must(t, m.Send("\x1b"))
	m.wait(`Exit to the firmware`)
	must(t, m.Send("\x0e\r")) // Ctrl-N selects the next entry
	m.wait(`Luna: node001 cannot boot yet`)
	m.wait(`no signature`)
	t.Log(c.says("the kernel has no signature", "why", node))

	must(t, os.WriteFile(c.kernel(), signed, 0o644))
	c.luna("osimage", "pack", "compute", "--boot")
	m.login()
}

// withoutSignature removes the certificate table of a PE file.
func withoutSignature(t *testing.T, program []byte) []byte {
	t.Helper()
	f, err := pe.NewFile(bytes.NewReader(program))
	must(t, err)
	table := f.OptionalHeader.(*pe.OptionalHeader64).DataDirectory[pe.IMAGE_DIRECTORY_ENTRY_SECURITY]
	entry, err := binary.Append(nil, binary.LittleEndian, table)
	must(t, err)
	return bytes.Replace(program[:table.VirtualAddress], entry, make([]byte, len(entry)), 1)
}

// TestTFTP boots locally, and then with the signed GRUB of Debian 12, which has no HTTP.
func TestTFTP(t *testing.T) {
	c := newCluster(t, "sbtftp", 1)
	const grub = "/usr/lib/grub/x86_64-efi-signed/grubnetx64.efi.signed"
	old, err := lab.ScriptTree(t.Context(), "grub12", `mkdir "$1" && cd "$1" && apt-get -qq download grub-efi-amd64-signed/bookworm && dpkg -x ./*.deb .`, labtest.Log(t))
	must(t, err)
	imagetest.Run(t, "cp", old+grub, c.tree+grub)
	c.luna("node", "set", node, "mac="+mac.String())
	if out := c.luna("osimage", "pack", "compute"); !strings.Contains(out, "has no HTTP module") {
		t.Errorf("the pack does not warn:\n%s", out)
	}
	c.luna("node", "set", node, "localboot=yes")
	m := c.switchOn(lab.UEFI)
	m.wait(`(?s)BdsDxe: failed to load .*PXEv4.*Start HTTP Boot`) // the firmware tries its next entry
	c.says("boots from its own disk", "node", "show", node, "-o", "json")
	m.Kill()

	c.luna("node", "set", node, "localboot=no")
	c.switchOn(lab.UEFI)
	c.waitForInstaller()
	if events := c.events(); !slices.ContainsFunc(events, func(e api.Event) bool { return strings.HasPrefix(e.File, "boot/") }) {
		t.Errorf("the kernel did not come by TFTP: %v", events)
	}
}
