package diagnosis

import (
	"fmt"
	"slices"
	"strings"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/boot/method"
	"github.com/clustervision/luna/internal/released"
	"github.com/clustervision/luna/inventory"
)

const (
	signedFields = "group osimage version kernver secureboot"
	// shimRounds is the number of times that iPXE reads the shim of a version before the signature counts as refused.
	shimRounds = 3
)

// secureBootRules find the link in a chain of signed programs at which a boot stops.
var secureBootRules = []rule{
	{
		name: "signed-loader-missing", fields: signedFields, node: beforeInstaller(lacksSignedLoader),
		heading: "the image has no signed boot loader",
		cause:   "the heads have no signed boot loader for osimage {image}, and Secure Boot refuses the unsigned iPXE: {reason}",
		remedies: remedies{
			try("lchroot {image}", "install the shim and the signed GRUB in the image directory", ofImage, ofSettings),
			try("luna osimage build {image}", "make a version with these files", ofImage),
			try("lpower {nodes} reset", "try again", restarts, needsBMC),
		},
	},
	{
		name: "signed-ipxe-missing", fields: "group secureboot", node: beforeInstaller(lacksSignedIPXE),
		heading: "a head has no signed iPXE",
		cause:   "group {group} has secureboot=ipxe, but head {head} has no signed iPXE with its shim in ipxe-dir, and Secure Boot refuses the unsigned iPXE",
		remedies: remedies{
			try("tar -C /usr/share/ipxe -xf ipxeboot.tar.gz", "unpack a release of iPXE 2.0 or later in a directory of ipxe-dir, on each head"),
			try("luna group set {group} secureboot=grub", "or use the shim and the GRUB of the osimage"),
			try("lpower {nodes} reset", "try again", restarts, needsBMC),
		},
	},
	{
		name: "shim-ca-missing", fields: signedFields, node: beforeInstaller(lacksShimCA),
		heading: "the firmware lacks the CA of the shim",
		cause:   "the firmware does not trust the shim of osimage {image}: the shim is signed only under {issuers}, and the db of the firmware has no such CA",
		remedies: remedies{
			try("luna osimage rollback {image}", "return to the previous version, if the nodes have booted its shim", ofImage),
			try("lchroot {image}", "or install a shim that the firmware trusts, and build the osimage", ofImage, ofSettings),
			try("lpower {nodes} reset", "try again. To keep the shim, first add its CA with an update or in the settings of the firmware", restarts, needsBMC),
		},
	},
	{
		name: "kernel-signature", fields: signedFields, node: beforeInstaller(hasRefusedKernel),
		heading: "Secure Boot refuses the kernel",
		cause:   "Secure Boot refuses the kernel of osimage {image}: {reason}",
		remedies: remedies{
			try("lchroot {image}", "install the signed kernel of the distribution, or sign the kernel with a key that is enrolled on the nodes", ofImage, ofSettings),
			try("luna osimage build {image}", "make a new version; the nodes continue automatically", ofImage),
		},
	},
	{
		name: "grub-initrd", fields: softwareFields, node: says(released.InitrdRefused + `[^:]*: (?P<reason>.*)`),
		heading: "GRUB cannot load the initrd",
		cause:   "GRUB cannot start the kernel of osimage {image}: {reason}",
		remedies: remedies{
			try("luna osimage show {image}", "check the kernmodules and the dracutmodules, which enlarge the initrd", ofImage, ofSettings),
			try("luna osimage build {image}", "make a new version", ofImage),
		},
	},
	{
		name: "grub-without-http", fields: signedFields, node: beforeInstaller(lacksHTTP),
		heading: "the signed GRUB does not support HTTP",
		cause:   "the signed GRUB of osimage {image} has no HTTP module, so it needs a PXE boot, and a head that does not fail during the TFTP transfers",
		remedies: remedies{
			try("lpower {nodes} reset", "try again, with PXE before UEFI HTTP boot in the boot order", restarts, needsBMC),
			try("luna group set {group} secureboot=ipxe", "or use a signed iPXE"),
		},
	},
	{
		name: "shim-not-started", fields: signedFields, node: hasRefusedShim,
		heading: "Secure Boot refuses the shim",
		cause:   "the machine has read the shim, and the shim does not start: the firmware does not trust the signature of the shim. The firmware lacks the UEFI CA of the shim (Microsoft has one of 2011 and one of 2023), the CA for third parties is switched off, or the shim is revoked",
		remedies: remedies{
			try("lchroot {image}", "install a current shim with a CA that the firmware has, and build the osimage", ofImage, ofSettings),
			try("lpower {nodes} reset", "restart the machine, and add or allow the UEFI CA of Microsoft in the firmware settings", restarts, needsBMC),
		},
	},
	{
		name: "signed-loader-not-started", fields: signedFields, node: stopsAt(".efi"),
		heading: "the shim refuses the boot loader",
		cause:   "the shim has read {file}, and no boot script is requested: the shim does not trust the signature of the boot loader, or the machine has revoked the boot loader (SBAT)",
		remedies: remedies{
			try("lchroot {image}", "update the shim and the signed GRUB in the image directory", ofImage, ofSettings),
			try("luna osimage build {image}", "make a new version", ofImage),
			try("lpower {nodes} reset", "try again", restarts, needsBMC),
		},
	},
	{
		name: "grub-script-not-requested", node: stopsAt("/grub.cfg"),
		heading: "GRUB does not reach the heads",
		cause:   "GRUB has started, and no live head has a request for its boot script: the port 7050/tcp of the heads is closed, or GRUB waits for a head that has failed",
		remedies: remedies{
			try("firewall-cmd --permanent --add-service=luna && firewall-cmd --reload", "open the ports for nodes (with --zone=ZONE if the interface is not in the default zone), on each head"),
			try("lpower {nodes} reset", "try again", restarts, needsBMC),
		},
	},
}

// signedBoot returns the chain of a node that boots from the network, and the signed files of its version. chain is "" for
// other nodes, and for a machine with a BIOS.
func signedBoot(n *node) (chain string, _ inventory.SignedBoot) {
	v, err := n.site.Inventory.TargetVersion(n.group, n.Node)
	if err != nil || n.staysLocal || strings.Contains(firmwareRequest(n).Firmware, "BIOS") {
		return "", inventory.SignedBoot{}
	}
	return n.group.Chain(), v.SecureBoot
}

// firmwareRequest returns the last DHCP request of a firmware, or zero.
func firmwareRequest(n *node) api.Event {
	for _, e := range slices.Backward(n.events) {
		if e.Type == api.EventDHCP && e.Firmware != "" {
			return e
		}
	}
	return api.Event{}
}

func lacksSignedLoader(n *node) *match {
	chain, files := signedBoot(n)
	if chain == "" {
		return nil
	}
	reason := method.MissingLoader(chain, n.image.Name, files)
	if reason == "" {
		return nil
	}
	return because(fmt.Sprintf("group %s has secureboot=%s", n.group.Name, chain)).with("reason", reason)
}

func lacksSignedIPXE(n *node) *match {
	chain, _ := signedBoot(n)
	e := firmwareRequest(n)
	if chain != inventory.ChainIPXE || e.Failed || !e.Address.IsValid() || isIPXE(e) || strings.Contains(e.File, boot.SignedPrefix) {
		return nil
	}
	return n.request(e).with("head", e.Head)
}

var (
	grubRefuses = says(released.KernelRefused + `[^:]*: (?P<reason>.*)`)
	shimRefuses = says(`bad shim (lock )?signature|has invalid signature`)
)

func hasRefusedKernel(n *node) *match {
	if m := grubRefuses(n); m != nil && n.status.Failed {
		return m
	}
	chain, files := signedBoot(n)
	if chain != "" && files.UnsignedKernel && !n.status.Failed && !firmwareRequest(n).Time.IsZero() {
		return because(fmt.Sprintf("group %s has secureboot=%s", n.group.Name, chain)).with("reason", "the kernel has no signature")
	}
	const reason = "the shim does not trust the signature of the kernel"
	if m := repeatsShim(n); m != nil {
		return withIssuers(m, files).with("reason", reason+", or the firmware lacks the UEFI CA of the shim")
	}
	if m := shimRefuses(n); m != nil && !n.status.Failed && n.status.Stage == inventory.StageRequest {
		return m.with("reason", reason)
	}
	return nil
}

// repeatsShim finds an iPXE that cannot start the kernel with the shim of the osimage.
func repeatsShim(n *node) *match {
	reads := 0 // iPXE needs the shim only under Secure Boot, and loads all files again if the kernel does not start
	for _, e := range slices.Backward(n.events) {
		if e.Type != api.EventFile {
			break
		}
		if strings.HasSuffix(e.File, "/shim.efi") && !e.Failed {
			if reads += max(1, e.Count); reads >= shimRounds {
				return n.request(e)
			}
		}
	}
	return nil
}

// withIssuers adds the CAs of a shim to the evidence, if they are known.
func withIssuers(m *match, files inventory.SignedBoot) *match {
	if len(files.ShimIssuers) > 0 {
		m.evidence = append(m.evidence, "the shim is signed under "+method.CAList(files.ShimIssuers))
	}
	return m
}

var stopsAtShim = stopsAt("/shim")

func hasRefusedShim(n *node) *match {
	m := stopsAtShim(n)
	if m == nil {
		return nil
	}
	if chain, files := signedBoot(n); chain == inventory.ChainGRUB {
		return withIssuers(m, files)
	}
	return m
}

// lacksShimCA needs a boot that stops at the shim of the osimage, because the firmware may have got the CA after its last report.
func lacksShimCA(n *node) *match {
	chain, files := signedBoot(n)
	hardware := method.DistrustsShim(n.site.Inventory, n.Node, files)
	if chain == "" || hardware == nil {
		return nil
	}
	stops := stopsAtShim
	if chain == inventory.ChainIPXE { // the first shim belongs to iPXE
		stops = repeatsShim
	}
	m := stops(n)
	if m == nil {
		return nil
	}
	m.evidence = append(m.evidence, "at the last installation, the firmware trusted "+method.CAList(hardware.UEFICAs))
	return m.with("issuers", method.CAList(files.ShimIssuers))
}

func lacksHTTP(n *node) *match {
	chain, files := signedBoot(n)
	last, ok := n.waits(requestTimeout)
	if !ok || chain != inventory.ChainGRUB || !files.NoHTTP || n.status.Failed || last.Type != api.EventFile {
		return nil
	}
	if strings.HasPrefix(firmwareRequest(n).Firmware, "HTTP") && strings.Contains(last.File, "/grub") || last.Failed && strings.HasPrefix(last.File, "boot/") {
		return n.request(last)
	}
	return nil
}

// stopsAt returns a function that finds a machine whose last file is a complete file for Secure Boot with the text in its name. The
// firmware may try its further network entries in the meantime, which repeat the same requests.
func stopsAt(text string) func(*node) *match {
	return func(n *node) *match {
		var last api.Event
		for _, e := range slices.Backward(n.events) {
			if e.Type == api.EventReport && e.Stage != inventory.StageAddress || isIPXE(e) || n.site.end(e).Before(n.state.Boot) {
				break
			}
			if e.Type == api.EventFile && last.Time.IsZero() {
				last = e
			}
		}
		_, name, isSigned := strings.Cut(last.File, boot.SignedPrefix)
		if !isSigned || !strings.Contains(name, text) || last.Failed || last.Sent < last.Size || n.site.Now.Sub(firstRead(n, last)) < requestTimeout {
			return nil
		}
		return n.request(last)
	}
}
