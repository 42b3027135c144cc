package plan

import (
	"github.com/clustervision/luna/internal/text/kernopts"
)

// TokenFile is the path of the boot token in the initrd.
const TokenFile = "/luna.token"

// InstallerMark lists the features of the installer of this release: see boot/planfeature.go. Heads find the text in the
// program luna-install.
const InstallerMark = "luna-install features: base small-initrd identity search mtu gateway6 links routes router root-type ntp torrent setup compressed-root keep-ipmi disks disk-orders disk-record microcode account-dates disk-others other-macs bmc-vlan mac\n"

// FeatureTorrent is the feature of an installer that can use Plan.TorrentIF.
const FeatureTorrent = "torrent"

// FeatureCompressedRoot is the feature of an installer that can mount Plan.CompressedRoot.
const FeatureCompressedRoot = "compressed-root"

// FeatureMAC is the feature of an installer that looks for the card in Plan.MAC. It is a second defence behind the boot token, so
// no node needs it, and nothing warns about an installer without it.
const FeatureMAC = "mac"

// KernelOption returns the value of an option in a kernel command line, or "". The last value counts, as in the kernel.
func KernelOption(line, name string) string { return kernopts.Value(line, name) }
