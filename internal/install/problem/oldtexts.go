package problem

import "regexp"

// oldTexts has the texts of the installers and the heads up to release 2.0.0, which know no topics. The first match counts. A new or
// reworded problem needs no entry.
var oldTexts = []struct {
	kind    Kind
	pattern *regexp.Regexp
	subject string // with the groups of the pattern
}{
	{Template, regexp.MustCompile(`^file (/.*?): the head cannot render`), "$1"},
	{File, regexp.MustCompile(`^(?:remove )?file (/.*?)(?:: |$)`), "$1"},
	{Account, regexp.MustCompile(`^account (.*?)(?:: |$)`), "$1"},
	{Home, regexp.MustCompile(`^(?:home of|former home) (.*?)(?:: |$)`), "$1"},
	{Keys, regexp.MustCompile(`^keys of (.*?)(?:: |$)`), "$1"},
	{Setup, regexp.MustCompile(`^files and accounts `), ""},
	{Command, regexp.MustCompile(`^(\w+script): (?:.*: )?line \d+: (?:(.*): )?exit \d+$`), "$1: $2"},
	{More, regexp.MustCompile(`^(\w+script): (\d+) more commands failed`), "$1: $2"},
	{More, regexp.MustCompile(`^and (\d+) more$`), "$1"},
	{Interface, regexp.MustCompile(`^interface (\S+): the option '([^=']*)`), "$1: $2"},
	{Interface, regexp.MustCompile(`^interface (\S+): line \d+ of the params, '(.*?)', `), "$1: $2"},
	{MaskedNetwork, regexp.MustCompile(`^the image masks units of the network`), ""},
	{TimeServers, regexp.MustCompile(`^the ntp_servers of the network have no effect`), ""},
	{CompressedRoot, regexp.MustCompile(`^the root is a tmpfs, and not compressed|^group '.*' has root=compressed, but`), ""},
	{SELinux, regexp.MustCompile(`^the image enforces SELinux`), InKernel},
	{SELinux, regexp.MustCompile(`^cannot label the system for SELinux|^remove \S*/\.autorelabel`), InLabels},
	{FIPS, regexp.MustCompile(`^osimage '.*' cannot use fips=1`), ""},

	{Setup, regexp.MustCompile(`^the installer in osimage .* write files and accounts`), "setup"},
	{CompressedRoot, regexp.MustCompile(`^the installer in osimage .* mount a compressed root`), ""},
	{Setup, regexp.MustCompile(`^the installer in osimage .* let accounts and passwords expire`), "account-dates"},
	{OldInstaller, regexp.MustCompile(`^the installer in osimage `), ""},

	{BMC, regexp.MustCompile(`^cannot configure the BMC`), ""},
	{Torrent, regexp.MustCompile(`^the image came over the boot interface`), ""},
	{Microcode, regexp.MustCompile(`^the initrd had the microcode of another CPU`), ""},
	{Disks, regexp.MustCompile(`^(the order has no effect|the kept |no disk has the kept |the RAID 1 for )| is not selected, and has an earlier system`), ""},
	{BootLoader, regexp.MustCompile(`^(Secure Boot is on, but|the image has no efibootmgr|the disk boots only if|the disk has the initrd of the image)`), ""},
	{Localhost, regexp.MustCompile(`^the node may not resolve localhost`), ""},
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
