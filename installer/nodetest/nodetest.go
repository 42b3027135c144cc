// Package nodetest has namespaces, interfaces and trees for the tests of the installer.
package nodetest

import (
	"context"
	"debug/elf"
	"encoding/binary"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// InNamespaces runs the calling test again in new network, mount and UTS namespaces, and reports whether the current run is
// in these namespaces.
//
//	if !InNamespaces(t) {
//		return
//	}
func InNamespaces(t *testing.T) bool {
	t.Helper()
	const env = "LUNA_INSTALLER_TEST"
	if os.Getenv(env) == t.Name() {
		if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
			t.Fatalf("make the mounts private: %v", err)
		}
		// These directories allow mounts and are empty.
		for _, dir := range []string{"/run", "/mnt"} {
			if err := unix.Mount("tmpfs", dir, "tmpfs", 0, ""); err != nil {
				t.Fatalf("mount on %s: %v", dir, err)
			}
		}
		lo, err := netlink.LinkByName("lo")
		if err == nil {
			err = netlink.LinkSetUp(lo)
		}
		if err != nil {
			t.Fatalf("bring lo up: %v", err)
		}
		return true
	}
	if os.Geteuid() != 0 {
		t.Skip("namespaces and mounts need root")
	}
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, os.Args[0], "-test.run=^"+t.Name()+"$", "-test.v")
	cmd.Env = append(os.Environ(), env+"="+t.Name())
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWNS | syscall.CLONE_NEWUTS}
	out, err := cmd.CombinedOutput()
	t.Logf("in its own namespaces:\n%s", out)
	if err != nil {
		t.Errorf("the test failed in its own namespaces: %v", err)
	}
	return false
}

// Needs fails the test if a program is missing.
func Needs(t *testing.T, programs ...string) {
	t.Helper()
	for _, p := range programs {
		if _, err := exec.LookPath(p); err != nil {
			t.Fatalf("%s is missing: run make deps", p)
		}
	}
}

// Command runs a program and returns its output.
func Command(t *testing.T, name string, args ...string) string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), name, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %v: %v\n%s", name, args, err, out)
	}
	return string(out)
}

// Plant makes files in a directory: "a -> b" is a link, "a = text" a file with the text, "a/" a directory.
func Plant(t *testing.T, dir string, paths []string) {
	t.Helper()
	for _, p := range paths {
		name, to, link := strings.Cut(p, " -> ")
		name, text, _ := strings.Cut(name, " = ")
		at := filepath.Join(dir, name)
		err := os.MkdirAll(filepath.Dir(at), 0o755)
		switch {
		case err != nil:
		case link:
			err = os.Symlink(to, at)
		case strings.HasSuffix(name, "/"):
			err = os.Mkdir(at, 0o755)
		default:
			err = os.WriteFile(at, []byte(text), 0o644)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

// BootMAC is the address of the interface boot0 of Cable.
var BootMAC = net.HardwareAddr{0x52, 0x54, 0, 0, 0, 0x0a}

// HeadPort is an address for a head on the interface head0 of Cable.
const HeadPort = "10.141.255.254:7050"

// Cable creates two connected interfaces: head0 with an address, and the boot interface of a node without a
// configuration.
func Cable(t *testing.T) (node netlink.Link) {
	t.Helper()
	veth := &netlink.Veth{
		Name: "head0", HardwareAddr: net.HardwareAddr{0x52, 0x54, 0, 0, 0, 0xff},
		PeerName: "boot0", PeerHardwareAddr: BootMAC,
	}
	if err := netlink.LinkAdd(veth); err != nil {
		t.Fatalf("make a cable: %v", err)
	}
	head, err := netlink.LinkByName("head0")
	if err != nil {
		t.Fatal(err)
	}
	addr, err := netlink.ParseAddr("10.141.255.254/16")
	if err != nil {
		t.Fatal(err)
	}
	if err := netlink.AddrAdd(head, addr); err != nil {
		t.Fatal(err)
	}
	if err := netlink.LinkSetUp(head); err != nil {
		t.Fatal(err)
	}
	if node, err = netlink.LinkByName("boot0"); err != nil {
		t.Fatal(err)
	}
	return node
}

// Addresses returns the addresses of an interface, without link-local addresses.
func Addresses(t *testing.T, name string) []string {
	t.Helper()
	link, err := netlink.LinkByName(name)
	if err != nil {
		t.Fatal(err)
	}
	list, err := netlink.AddrList(link, netlink.FAMILY_ALL)
	if err != nil {
		t.Fatal(err)
	}
	var found []string
	for _, a := range list {
		if !a.IP.IsLinkLocalUnicast() {
			found = append(found, a.IPNet.String())
		}
	}
	return found
}

// Quiet returns a logger without output.
func Quiet() *slog.Logger { return slog.New(slog.DiscardHandler) }

// Log returns a writer for the log of the test.
func Log(t *testing.T) io.Writer { return logWriter{t} }

type logWriter struct{ t *testing.T }

func (w logWriter) Write(p []byte) (int, error) {
	w.t.Log(strings.TrimRight(string(p), "\n"))
	return len(p), nil
}

// StaticProgram writes the header of a program without libraries.
func StaticProgram(t *testing.T, file string) {
	t.Helper()
	header := elf.Header64{Type: uint16(elf.ET_EXEC), Version: uint32(elf.EV_CURRENT)}
	copy(header.Ident[:], elf.ELFMAG+string([]byte{byte(elf.ELFCLASS64), byte(elf.ELFDATA2LSB), byte(elf.EV_CURRENT)}))
	content, err := binary.Append(nil, binary.LittleEndian, header)
	if err == nil {
		err = errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, content, 0o755))
	}
	if err != nil {
		t.Fatal(err)
	}
}
