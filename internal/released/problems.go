package released

import (
	"regexp"
	"sync"
)

type oldProblem struct {
	kind    string
	pattern *regexp.Regexp
	subject string // with the groups of the pattern
}

// problems returns the problems of the installers and the heads up to release 2.0.0, which know no topics. The first match counts. A new or
// reworded problem needs no entry.
var problems = sync.OnceValue(func() []oldProblem {
	return []oldProblem{
		{"template", regexp.MustCompile(`^file (/.*?): the head cannot render`), "$1"},
		{"file", regexp.MustCompile(`^(?:remove )?file (/.*?)(?:: |$)`), "$1"},
		{"account", regexp.MustCompile(`^account (.*?)(?:: |$)`), "$1"},
		{"home", regexp.MustCompile(`^(?:home of|former home) (.*?)(?:: |$)`), "$1"},
		{"keys", regexp.MustCompile(`^keys of (.*?)(?:: |$)`), "$1"},
		{"setup", regexp.MustCompile(`^files and accounts `), ""},
		{"command", regexp.MustCompile(`^(\w+script): (?:.*: )?line \d+: (?:(.*): )?exit \d+$`), "$1: $2"},
		{"more", regexp.MustCompile(`^(\w+script): (\d+) more commands failed`), "$1: $2"},
		{"more", regexp.MustCompile(`^and (\d+) more$`), "$1"},
		{"interface", regexp.MustCompile(`^interface (\S+): the option '([^=']*)`), "$1: $2"},
		{"interface", regexp.MustCompile(`^interface (\S+): line \d+ of the params, '(.*?)', `), "$1: $2"},
		{"masked-network", regexp.MustCompile(`^the image masks units of the network`), ""},
		{"time-servers", regexp.MustCompile(`^the ntp_servers of the network have no effect`), ""},
		{"compressed-root", regexp.MustCompile(`^the root is a tmpfs, and not compressed|^group '.*' has root=compressed, but`), ""},
		{"selinux", regexp.MustCompile(`^the image enforces SELinux`), "kernel"},
		{"selinux", regexp.MustCompile(`^cannot label the system for SELinux|^remove \S*/\.autorelabel`), "labels"},
		{"fips", regexp.MustCompile(`^osimage '.*' cannot use fips=1`), ""},

		{"setup", regexp.MustCompile(`^the installer in osimage .* write files and accounts`), "setup"},
		{"compressed-root", regexp.MustCompile(`^the installer in osimage .* mount a compressed root`), ""},
		{"setup", regexp.MustCompile(`^the installer in osimage .* let accounts and passwords expire`), "account-dates"},
		{"old-installer", regexp.MustCompile(`^the installer in osimage `), ""},

		{"bmc", regexp.MustCompile(`^cannot configure the BMC`), ""},
		{"torrent", regexp.MustCompile(`^the image came over the boot interface`), ""},
		{"microcode", regexp.MustCompile(`^the initrd had the microcode of another CPU`), ""},
		{"disks", regexp.MustCompile(`^(the order has no effect|the kept |no disk has the kept |the RAID 1 for )| is not selected, and has an earlier system`), ""},
		{"boot-loader", regexp.MustCompile(`^(Secure Boot is on, but|the image has no efibootmgr|the disk boots only if|the disk has the initrd of the image)`), ""},
		{"localhost", regexp.MustCompile(`^the node may not resolve localhost`), ""},
	}
})

// Problem returns the kind and the subject of a problem without a topic. The kind is "" for an unknown text.
func Problem(text string) (kind, subject string) {
	for _, old := range problems() {
		if match := old.pattern.FindStringSubmatchIndex(text); match != nil {
			return old.kind, string(old.pattern.ExpandString(nil, old.subject, text, match))
		}
	}
	return "", ""
}
