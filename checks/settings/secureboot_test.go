package settings

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/clustervision/luna/inventory"
)

// TestSecureBootWarnings checks what luna group set prints.
func TestSecureBootWarnings(t *testing.T) {
	file := inventory.Artifact{SHA256: "a"}
	bad := inventory.SignedBoot{Problem: "the tree has no signed shim", UnsignedKernel: true, UnsignedModules: "nvidia"}
	for name, test := range map[string]struct {
		chain, options string
		files          inventory.SignedBoot
		want           []string
	}{
		"no Secure Boot":     {"", `a='b'`, bad, nil},
		"complete":           {"grub", `a="b c"`, inventory.SignedBoot{Shim: file, GRUB: file}, nil},
		"iPXE needs no GRUB": {"ipxe", `a='b'`, inventory.SignedBoot{Shim: file, Problem: "no GRUB"}, nil},
		"no GRUB":            {"grub", "", inventory.SignedBoot{Shim: file, Problem: "no GRUB"}, []string{"no GRUB, and run 'luna osimage build compute'"}},
		"nothing is signed":  {"ipxe", "", bad, []string{"no signed shim", "the kernel has no signature", "no signature: nvidia"}},
		"old version":        {"grub", "", inventory.SignedBoot{}, []string{"an earlier release"}},
		"Debian 12":          {"grub", `a='b'`, inventory.SignedBoot{Shim: file, GRUB: file, NoHTTP: true}, []string{"by TFTP", "backslash"}},
	} {
		g := &inventory.Group{ID: 2, Name: "compute", OSImage: 1}
		if g.KernOpts = test.options; test.chain != "" {
			g.SecureBoot = &test.chain
		}
		tx := inventory.Empty().Begin()
		tx.Put(&inventory.OSImage{ID: 1, Name: "compute"})
		tx.Put(&inventory.ImageVersion{ID: "0123456789abcdef", Image: 1, Ready: true, SecureBoot: test.files})
		tx.Put(g)
		_, got := new(Cache).Status(tx.Commit(1))
		if len(got) != len(test.want) {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
			continue
		}
		for i, want := range test.want {
			if !strings.Contains(got[i], want) {
				t.Errorf("%s: got %q, want %q", name, got[i], want)
			}
		}
	}
}

func TestGRUBBehindAnIPv6Router(t *testing.T) {
	g := &inventory.Group{ID: 2, Name: "rack4", Interfaces: []inventory.Interface{{Name: inventory.BootIF, Network6: 1}}}
	g.SecureBoot = new("grub")
	for head, want := range map[string]int{"fd00:30::1": 1, "fd00:40::1": 0} {
		tx := inventory.Empty().Begin()
		tx.Put(&inventory.Network{ID: 1, Name: "rack4", Prefix: netip.MustParsePrefix("fd00:40::/64"), DHCP: new(true)})
		tx.Put(&inventory.Head{ID: 3, Name: "h1", Address: netip.MustParseAddr(head)})
		if got := ofGRUB(tx.Commit(1), g); len(got) != want {
			t.Errorf("with a head at %s: got %v, want %d warnings", head, got, want)
		}
	}
}
