package released

import "github.com/clustervision/luna/internal/lazyregexp"

// problems has the problems of the installers and the heads up to release 2.0.0, which know no topics. The first match counts. A new or
// reworded problem needs no entry.
var problems = []struct {
	kind    string
	pattern *lazyregexp.Regexp
	subject string // with the groups of the pattern
}{
	{"template", lazyregexp.New(`^file (/.*?): the head cannot render`), "$1"},
	{"file", lazyregexp.New(`^(?:remove )?file (/.*?)(?:: |$)`), "$1"},
	{"account", lazyregexp.New(`^account (.*?)(?:: |$)`), "$1"},
	{"home", lazyregexp.New(`^(?:home of|former home) (.*?)(?:: |$)`), "$1"},
	{"keys", lazyregexp.New(`^keys of (.*?)(?:: |$)`), "$1"},
	{"setup", lazyregexp.New(`^files and accounts `), ""},
	{"command", lazyregexp.New(`^(\w+script): (?:.*: )?line \d+: (?:(.*): )?exit \d+$`), "$1: $2"},
	{"more", lazyregexp.New(`^(\w+script): (\d+) more commands failed`), "$1: $2"},
	{"more", lazyregexp.New(`^and (\d+) more$`), "$1"},
	{"interface", lazyregexp.New(`^interface (\S+): the option '([^=']*)`), "$1: $2"},
	{"interface", lazyregexp.New(`^interface (\S+): line \d+ of the params, '(.*?)', `), "$1: $2"},
	{"masked-network", lazyregexp.New(`^the image masks units of the network`), ""},
	{"time-servers", lazyregexp.New(`^the ntp_servers of the network have no effect`), ""},
	{"compressed-root", lazyregexp.New(`^the root is a tmpfs, and not compressed|^group '.*' has root=compressed, but`), ""},
	{"selinux", lazyregexp.New(`^the image enforces SELinux`), "kernel"},
	{"selinux", lazyregexp.New(`^cannot label the system for SELinux|^remove \S*/\.autorelabel`), "labels"},
	{"fips", lazyregexp.New(`^osimage '.*' cannot use fips=1`), ""},

	{"setup", lazyregexp.New(`^the installer in osimage .* write files and accounts`), "setup"},
	{"compressed-root", lazyregexp.New(`^the installer in osimage .* mount a compressed root`), ""},
	{"setup", lazyregexp.New(`^the installer in osimage .* let accounts and passwords expire`), "account-dates"},
	{"old-installer", lazyregexp.New(`^the installer in osimage `), ""},

	{"bmc", lazyregexp.New(`^cannot configure the BMC`), ""},
	{"torrent", lazyregexp.New(`^the image came over the boot interface`), ""},
	{"microcode", lazyregexp.New(`^the initrd had the microcode of another CPU`), ""},
	{"disks", lazyregexp.New(`^(the order has no effect|the kept |no disk has the kept |the RAID 1 for )| is not selected, and has an earlier system`), ""},
	{"boot-loader", lazyregexp.New(`^(Secure Boot is on, but|the image has no efibootmgr|the disk boots only if|the disk has the initrd of the image)`), ""},
	{"localhost", lazyregexp.New(`^the node may not resolve localhost`), ""},
}

// Problem returns the kind and the subject of a problem without a topic. The kind is "" for an unknown text.
func Problem(text string) (kind, subject string) {
	for _, old := range problems {
		if match := old.pattern.FindStringSubmatchIndex(text); match != nil {
			return old.kind, string(old.pattern.ExpandString(nil, old.subject, text, match))
		}
	}
	return "", ""
}
