package diagnosis

import (
	"strings"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/internal/released"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
)

const (
	withGRUB = `{"groups": {"compute": {"secureboot": "grub"}}}`
	withIPXE = `{"groups": {"compute": {"secureboot": "ipxe"}}}`
)

// signed returns a version with a shim and a GRUB, after the change.
func signed(change func(*inventory.SignedBoot)) *inventory.ImageVersion {
	file := inventory.Artifact{SHA256: strings.Repeat("a", 64), Size: 1, Descriptor: []byte("{}")}
	v := &inventory.ImageVersion{
		ID: "0123456789abcdef", Created: now.Add(-46 * time.Hour), KernVer: "6.1", Root: file, Kernel: file, Initrd: file,
		SecureBoot: inventory.SignedBoot{Arch: "x64", Shim: file, GRUB: file},
	}
	if change != nil {
		change(&v.SecureBoot)
	}
	return v
}

func secureBootScenes() []scene {
	ask := func(firmware, file string) api.Event {
		return api.Event{Type: api.EventDHCP, Network: "cluster", Address: address, Firmware: firmware + ", x86-64 with UEFI (7)", File: file, Accepted: true}
	}
	read := func(file string) api.Event { return api.Event{Type: api.EventFile, File: file, Sent: 9, Size: 9} }
	const dir = "sb/TICKET/x64/"
	pxe, shim, grub, imageShim := ask("PXE", dir+"shimx64.efi"), read(dir+"shimx64.efi"), read(dir+"grubx64.efi"), read("/boot/0123456789abcdef/shim.efi")
	unsignedIPXE := []api.Event{ask("PXE", "snponly.efi"), read("snponly.efi")}
	const of = " of osimage 'compute', version 0123456789abcdef: "
	refused := func(message string) []inventory.Status {
		return []inventory.Status{{Stage: inventory.StageRequest, Failed: true, Message: message}}
	}
	started := stages(inventory.StageRequest)
	const ca2011, ca2023 = "Microsoft Corporation UEFI CA 2011", "Microsoft UEFI CA 2023"
	newShim := signed(func(s *inventory.SignedBoot) {
		s.ShimIssuers = []string{ca2023}
		s.ShimChains = s.ShimIssuers
	})
	trusts := func(cas ...string) *inventory.HardwareRecord {
		return &inventory.HardwareRecord{MAC: "52:54:00:00:00:01", UEFICAs: cas}
	}
	return []scene{
		{rule: "shim-ca-missing", document: withGRUB, version: newShim, hardware: trusts(ca2011), reports: dhcpOnly, events: []api.Event{pxe, shim}},
		{rule: "shim-ca-missing", document: withIPXE, version: newShim, hardware: trusts(ca2011), reports: started, events: []api.Event{pxe, imageShim, imageShim, imageShim}},
		{rule: "shim-not-started", document: withIPXE, version: newShim, hardware: trusts(ca2011), reports: dhcpOnly, events: []api.Event{pxe, shim}},
		{rule: "shim-not-started", document: withGRUB, version: newShim, hardware: trusts(ca2011, ca2023), reports: dhcpOnly, events: []api.Event{pxe, shim}},
		{rule: "shim-not-started", document: withGRUB, version: newShim, hardware: trusts(), reports: dhcpOnly, events: []api.Event{pxe, shim}},
		{rule: "signed-loader-not-started", document: withGRUB, version: newShim, hardware: trusts(ca2011), reports: dhcpOnly, events: []api.Event{pxe, shim, grub}},
		{rule: "signed-loader-missing", document: withGRUB, reports: dhcpOnly, events: unsignedIPXE},
		{rule: "signed-loader-missing", document: withGRUB, reports: dhcpOnly, events: unsignedIPXE, version: signed(func(s *inventory.SignedBoot) {
			s.GRUB, s.Problem = inventory.Artifact{}, "the tree has no signed GRUB: install grub2-efi-x64 in the image"
		})},
		{rule: "signed-ipxe-missing", document: withIPXE, version: signed(nil), reports: dhcpOnly, events: unsignedIPXE},
		{rule: "kernel-signature", document: withGRUB, version: signed(nil), reports: refused(released.KernelRefused + of + "the kernel has no signature"), state: state.Failed},
		{rule: "kernel-signature", document: withIPXE, version: signed(func(s *inventory.SignedBoot) { s.UnsignedKernel = true }), reports: started, events: []api.Event{pxe}},
		{rule: "kernel-signature", document: withIPXE, version: signed(nil), reports: started, events: []api.Event{pxe, imageShim, imageShim, imageShim}},
		{rule: "kernel-signature", reports: started, facts: console("error: bad shim signature.")},
		{rule: "grub-initrd", document: withGRUB, version: signed(nil), reports: refused(released.InitrdRefused + of + "the firmware has too little memory"), state: state.Failed},
		{rule: "grub-without-http", document: withGRUB, version: signed(func(s *inventory.SignedBoot) { s.NoHTTP = true }), reports: dhcpOnly, events: []api.Event{ask("HTTP boot", dir+"shimx64.efi"), shim, grub}},
		{rule: "shim-not-started", document: withGRUB, version: signed(nil), reports: dhcpOnly, events: []api.Event{pxe, shim, ask("HTTP boot", dir+"shimx64.efi")}},
		{rule: "signed-loader-not-started", document: withGRUB, version: signed(nil), reports: dhcpOnly, events: []api.Event{pxe, shim, grub}},
		{rule: "grub-script-not-requested", document: withGRUB, version: signed(nil), reports: dhcpOnly, events: []api.Event{pxe, shim, grub, read(dir + "grub.cfg")}},
		{rule: "loader-not-started", document: withGRUB, reports: dhcpOnly, events: []api.Event{offer, loader}}, // a BIOS needs no shim
	}
}
