package dhcp

import (
	"errors"
	"net"
	"testing"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"
	"github.com/insomniacslk/dhcp/dhcpv4/nclient4"
	"github.com/insomniacslk/dhcp/iana"

	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/inventory"
)

// signedFixture returns a cluster in which the group of macKnown has secureboot=grub.
func signedFixture() *inventory.Inventory {
	tx := exportFixture("").Begin()
	old, _ := tx.Group("compute")
	g, file := *old, inventory.Artifact{SHA256: "a"}
	g.OSImage, g.SecureBoot = 20, new(inventory.ChainGRUB)
	tx.Put(&g)
	tx.Put(&inventory.OSImage{ID: 20, Name: "compute"})
	tx.Put(&inventory.ImageVersion{ID: "0123456789abcdef", Image: 20, Ready: true, SecureBoot: inventory.SignedBoot{Arch: "x64", Shim: file, GRUB: file}})
	return tx.Commit(2)
}

// TestShim checks the field "file" of the BOOTP header, because a shim takes its directory only from there.
func TestShim(t *testing.T) {
	shim := func(mac inventory.MAC) string {
		return "sb/" + boot.NewTicket(secrets, mac, time.Time{}) + "/x64/shimx64.efi"
	}
	uefi := pxe(iana.EFI_X86_64)
	for name, test := range map[string]struct {
		mac  string
		mods []with
		want string
	}{
		"PXE":                {macKnown, []with{uefi}, shim(macKnown)},
		"HTTP boot":          {macKnown, []with{httpBoot}, "http://10.30.0.252:7050/" + shim(macKnown)},
		"unknown machine":    {macLeased, []with{uefi}, shim(macLeased)},
		"BIOS":               {macKnown, []with{pxe(iana.INTEL_X86PC)}, "undionly.kpxe"},
		"another processor":  {macKnown, []with{pxe(iana.EFI_ARM64)}, ""},
		"another group":      {"52:54:00:00:00:02", []with{uefi}, "snponly.efi"},
		"a user of the node": {macKnown, []with{uefi, has("10.30.0.1")}, "snponly.efi"},
		"a system":           {macKnown, nil, ""},
	} {
		r, err := classify(testPacket(test.mac, append(test.mods, ask(dhcpv4.MessageTypeDiscover))...), false)
		if err != nil {
			t.Fatal(err)
		}
		if got := newState(signedFixture(), Everyone).respond(r, lease{}).reply.BootFileName; got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

// TestExportWithShim asks the real dhcpd.
func TestExportWithShim(t *testing.T) {
	program := dhcpd(t)
	segment(t)
	files, err := ExportDHCPD(signedFixture(), false, nil)
	if err != nil {
		t.Fatal(err)
	}
	startDHCPD(t, program, files[PrimaryFile])
	shim := "sb/" + boot.NewTicket(secrets, macKnown, time.Time{}) + "/x64/shimx64.efi"
	for _, test := range []struct {
		mac      string
		firmware with
		want     string
	}{
		{macKnown, pxe(iana.EFI_X86_64), shim},
		{macKnown, httpBoot, "http://10.30.0.252:7050/" + shim},
		{macKnown, pxe(iana.INTEL_X86PC), "luna_undionly.kpxe"},
		{"52:54:00:00:00:02", pxe(iana.EFI_X86_64), "luna_ipxe.efi"},
	} {
		hw, _ := net.ParseMAC(test.mac)
		client, err := nclient4.New("machine", nclient4.WithHWAddr(hw), nclient4.WithTimeout(10*time.Second))
		if err != nil {
			t.Fatal(err)
		}
		offer, err := client.DiscoverOffer(t.Context(), test.firmware)
		if err := errors.Join(err, client.Close()); err != nil {
			t.Fatal(err)
		}
		if offer.BootFileName != test.want {
			t.Errorf("%s: got %q, want %q", test.mac, offer.BootFileName, test.want)
		}
	}
}
