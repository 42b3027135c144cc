package released

import (
	"strings"

	"github.com/clustervision/luna/internal/text/lazyregexp"
)

// warnings has the warnings of the heads up to release 2.1.0, which know no codes. The first match counts. Later heads send codes, so
// a new or reworded warning needs no entry.
var warnings = []struct {
	code    string
	pattern *lazyregexp.Regexp // its groups are the subjects
}{
	{"earlier-machine", lazyregexp.New(`while an earlier machine runs \(.* still has (?P<address>\S+), an address of node '(?P<node>[^']+)'`)},
	{"exchanged-machines", lazyregexp.New(`while the machine of another node has it \(.* an address of node '(?P<node>[^']+)'`)},
	{"unreachable-network", lazyregexp.New(`the nodes of group '(?P<group>[^']+)' boot from network '(?P<network>[^']+)', in which no head has an address`)},
	{"no-dhcp", lazyregexp.New(`boot from network '(?P<network>[^']+)', on which no head answers DHCP`)},
	{"no-dhcp-head", lazyregexp.New(`no head answers DHCP on network '(?P<network>[^']+)'`)},
	{"all-withdrawn", lazyregexp.New(`all versions of osimage '(?P<image>[^']+)' that nodes could boot are withdrawn`)},
	{"image-not-packed", lazyregexp.New(`osimage '(?P<image>[^']+)' has no version that nodes can boot`)},
	{"no-route", lazyregexp.New(`^(?P<head>\S+): no route leads to network '(?P<network>[^']+)' \((?P<prefix>[^)]+)\)`)},
	{"head-has-node-address", lazyregexp.New(`^head '(?P<head>[^']+)' has the address (?P<address>\S+), which belongs to node '(?P<name>[^']+)'`)},
	{"node-address-conflict", lazyregexp.New(`answers? for the address (?P<address>\S+) of node '(?P<name>[^']+)': (?P<macs>.*)`)},
	{"head-address-conflict", lazyregexp.New(`answers? for the address (?P<address>\S+) of head '(?P<head>[^']+)': (?P<macs>.*)`)},
	{"head-has-device-address", lazyregexp.New(`^head '(?P<head>[^']+)' has the address (?P<address>\S+), which belongs to (?P<device>(switch|otherdev) '[^']+')`)},
	{"head-netmask", lazyregexp.New(`^head '(?P<head>[^']+)' has the address (?P<address>\S+), but network '(?P<network>[^']+)' is (?P<prefix>\S+)\. `)},
	{"router-not-managed", lazyregexp.New(`the IPv6 router (?P<router>\S+) advertises without the managed flag`)},
	{"dns-forwarder", lazyregexp.New(`^\S+: the DNS forwarder (?P<server>\S+) does not answer`)},
	{"foreign-dhcp", lazyregexp.New(`a foreign DHCP server answers on network '(?P<network>[^']+)': (?P<server>[0-9.]*[0-9])`)},
	{"no-loader", lazyregexp.New(`cannot boot: this head has no loader for (?P<firmware>.*): (?P<hint>install the package [^:]*|put .*)`)},
	{"no-quorum", lazyregexp.New(`there is no leader, so nothing can be changed: (?P<reason>.*)`)},
	{"head-failed", lazyregexp.New(`^(?P<head>\S+): (has not answered|does not answer|its agent was stopped)`)},
	{"head-cut-off", lazyregexp.New(`^(?P<head>\S+): (has no contact to a leader|is alive, but has not answered)`)},
	{"head-address", lazyregexp.New(`^(?P<head>\S+): address: no active interface has the address (?P<address>\S+)`)},
	{"head-moved", lazyregexp.New(`^(?P<head>\S+): address: this head has moved from (?P<old>\S+) to (?P<address>\S+),`)},
	{"head-clock", lazyregexp.New(`^(?P<head>\S+): (its clock is|the clocks of)`)},
	{"head-disk", lazyregexp.New(`^(?P<head>\S+): .*(the disk of (?P<path>\S+) (is|has)|no space left on device)`)},
	{"image-lost", lazyregexp.New(`no head holds it any more .*luna osimage pack (?P<image>[\w.-]+)`)},
	{"pool-full", lazyregexp.New(`every address of the DHCP range (?P<range>\S+) of network '(?P<network>[^']+)' is leased`)},
	{"wrong-node-pin", lazyregexp.New(`^node '(?P<name>[^']+)' has version=(?P<version>\S+), and osimage '(?P<image>[^']+)' has no such version`)},
	{"wrong-group-pin", lazyregexp.New(`^group '(?P<name>[^']+)' has version=(?P<version>\S+), and osimage '(?P<image>[^']+)' has no such version`)},
}

// Warning returns the code and the subjects of a warning in the status of an older head. For a warning without an entry, it returns
// the code "warning", and the command at the end of the text, if there is one.
func Warning(text string) (code string, subjects map[string]string, command string) {
	for _, w := range warnings {
		if groups := w.pattern.Groups(text); groups != nil {
			return w.code, groups, ""
		}
	}
	if _, arguments, found := strings.Cut(text, ": luna "); found {
		command = "luna " + arguments
	}
	return "warning", nil, command
}
