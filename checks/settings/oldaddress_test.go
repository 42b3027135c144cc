package settings

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/clustervision/luna/inventory"
)

func TestAddressesIn(t *testing.T) {
	for text, want := range map[string]string{
		"nfs://10.30.0.1:2049 [fd00::1]:514": "[10.30.0.1 fd00::1]",
		"Use 10.0.0.1. Or ...10.0.0.2,::1":   "[10.0.0.1 10.0.0.2 ::1]",
		"6.1.0 1.2.3.4.5 12:30:00 a.b.c ä.":  "[]",
	} {
		if got := fmt.Sprint(addressesIn(text)); got != want {
			t.Errorf("%q has %s, want %s", text, got, want)
		}
	}
}

func TestOldAddressesInFilesAndNodes(t *testing.T) {
	const old = "ping 10.30.0.1"
	tx := largeSite().Begin()
	tx.Put(&inventory.Node{ID: 30_001, Name: "vars", Vars: inventory.Vars{"a": old}})
	tx.Put(&inventory.Node{ID: 30_002, Name: "kernopts", KernOpts: old})
	tx.Put(&inventory.File{ID: 30_003, Name: "/content", Content: old})
	tx.Put(&inventory.File{ID: 30_004, Name: "/link", Link: new(old)})
	tx.Put(&inventory.File{ID: 30_005, Name: "/reload", Reload: new(old)})
	tx.Put(&inventory.File{ID: 30_006, Name: "/comment", Comment: new(old)})
	inv := tx.Commit(2)
	var found []string
	for _, f := range ofOldAddresses(inv, everything(inv)) {
		found = append(found, f.name)
	}
	if got := strings.Join(found, " "); got != "/content /link /reload kernopts vars" {
		t.Errorf("found %s", got)
	}
}

func TestHeadAtReservedAddress(t *testing.T) {
	tx := largeSite().Begin()
	tx.Put(&inventory.Head{ID: 30_001, Name: "h1", Addresses: []netip.Prefix{netip.MustParsePrefix("10.30.0.1/16")}})
	inv := tx.Commit(2)
	got := listed(ofHeadAddresses(inv, everything(inv)))
	if len(got) != 1 || !strings.Contains(got[0], "head 'h1' has the address 10.30.0.1, which belongs to node 'n0' until its machine") {
		t.Errorf("the status has %q", got)
	}
}

// largeSite has 10,000 nodes with a variable, 1,000 files of 2 kB, and a reserved address.
func largeSite() *inventory.Inventory {
	tx := inventory.Empty().Begin()
	for i := range 10_000 {
		tx.Put(&inventory.Node{ID: inventory.ID(1 + i), Name: fmt.Sprint("n", i), Vars: inventory.Vars{"rack": "1"}})
	}
	content := strings.Repeat("# the servers of the site, for each node\n", 50) + "server 192.168.0.1\n"
	for i := range 1000 {
		tx.Put(&inventory.File{ID: inventory.ID(20_000 + i), Name: fmt.Sprint("/etc/f", i), Content: content})
	}
	tx.Put(&inventory.UsedAddress{Addr: netip.MustParseAddr("10.30.0.1"), Holder: 1, Name: "n0", Interface: inventory.BootIF, Reserved: true})
	return tx.Commit(1)
}

func BenchmarkOldAddresses(b *testing.B) {
	before := largeSite()
	moved := map[inventory.ID]inventory.Addresses{1: {V4: netip.MustParseAddr("10.30.0.2")}}
	for name, change := range map[string]func(*inventory.Tx){
		"node-set":     func(tx *inventory.Tx) { tx.Put(&inventory.Node{ID: 1, Name: "n0", MAC: "52:54:00:00:00:01"}) },
		"node-add":     func(tx *inventory.Tx) { tx.Put(&inventory.Node{ID: 30_000, Name: "new"}) },
		"node-address": func(tx *inventory.Tx) { tx.Put(&inventory.Node{ID: 1, Name: "n0", Interfaces: moved}) },
		"group":        func(tx *inventory.Tx) { tx.Put(&inventory.Group{ID: 30_000, Name: "g"}) },
		"file":         func(tx *inventory.Tx) { tx.Put(&inventory.File{ID: 30_000, Name: "/etc/new"}) },
	} {
		tx := before.Begin()
		change(tx)
		after := tx.Commit(2)
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				ofOldAddresses(after, scopeOf(after, before, after))
			}
		})
	}
	b.Run("status", func(b *testing.B) {
		for b.Loop() {
			ofOldAddresses(before, everything(before))
		}
	})
}
