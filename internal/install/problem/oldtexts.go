package problem

import (
	"github.com/clustervision/luna/internal/text/lazyregexp"
)

// oldTexts has the texts of the installers and the heads up to release 2.0.0, which know no topics. The first match counts. A new or
// reworded problem needs no entry.
var oldTexts = []struct {
	kind    Kind
	pattern *lazyregexp.Regexp
	subject string // with the groups of the pattern
}{
	{Template, lazyregexp.New(`^file (/.*?): the head cannot render`), "$1"},
	{File, lazyregexp.New(`^(?:remove )?file (/.*?)(?:: |$)`), "$1"},
	{Account, lazyregexp.New(`^account (.*?)(?:: |$)`), "$1"},
	{Home, lazyregexp.New(`^(?:home of|former home) (.*?)(?:: |$)`), "$1"},
	{Keys, lazyregexp.New(`^keys of (.*?)(?:: |$)`), "$1"},
	{Setup, lazyregexp.New(`^files and accounts `), ""},
	{Command, lazyregexp.New(`^(\w+script): (?:.*: )?line \d+: (?:(.*): )?exit \d+$`), "$1: $2"},
	{More, lazyregexp.New(`^(\w+script): (\d+) more commands failed`), "$1: $2"},
	{More, lazyregexp.New(`^and (\d+) more$`), "$1"},
	{Interface, lazyregexp.New(`^interface (\S+): the option '([^=']*)`), "$1: $2"},
	{Interface, lazyregexp.New(`^interface (\S+): line \d+ of the params, '(.*?)', `), "$1: $2"},
	{MaskedNetwork, lazyregexp.New(`^the image masks units of the network`), ""},
	{TimeServers, lazyregexp.New(`^the ntp_servers of the network have no effect`), ""},
	{CompressedRoot, lazyregexp.New(`^the root is a tmpfs, and not compressed|^group '.*' has root=compressed, but`), ""},
	{SELinux, lazyregexp.New(`^the image enforces SELinux`), InKernel},
	{SELinux, lazyregexp.New(`^cannot label the system for SELinux|^remove \S*/\.autorelabel`), InLabels},
	{FIPS, lazyregexp.New(`^osimage '.*' cannot use fips=1`), ""},

	{Setup, lazyregexp.New(`^the installer in osimage .* write files and accounts`), "setup"},
	{CompressedRoot, lazyregexp.New(`^the installer in osimage .* mount a compressed root`), ""},
	{Setup, lazyregexp.New(`^the installer in osimage .* let accounts and passwords expire`), "account-dates"},
	{OldInstaller, lazyregexp.New(`^the installer in osimage `), ""},

	{BMC, lazyregexp.New(`^cannot configure the BMC`), ""},
	{Torrent, lazyregexp.New(`^the image came over the boot interface`), ""},
	{Microcode, lazyregexp.New(`^the initrd had the microcode of another CPU`), ""},
	{Disks, lazyregexp.New(`^(the order has no effect|the kept |no disk has the kept |the RAID 1 for )| is not selected, and has an earlier system`), ""},
	{BootLoader, lazyregexp.New(`^(Secure Boot is on, but|the image has no efibootmgr|the disk boots only if|the disk has the initrd of the image)`), ""},
	{Localhost, lazyregexp.New(`^the node may not resolve localhost`), ""},
}

// FromText returns the problem for a text without a topic. No other function reads the text of a problem.
func FromText(text string) Problem {
	for _, old := range oldTexts {
		if match := old.pattern.FindStringSubmatchIndex(text); match != nil {
			subject := old.pattern.ExpandString(nil, old.subject, text, match)
			return New(old.kind, string(subject), text)
		}
	}
	return New(Unknown, text, text)
}
