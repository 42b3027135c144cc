package boot

import (
	"strings"

	"github.com/clustervision/luna/image/microcode"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
)

// microcodeOf returns the CPUs whose microcode a node loads with a version. "" means all CPUs.
func microcodeOf(inv *inventory.Inventory, n *inventory.Node, version string) string {
	v, ok := inv.Version(version)
	if !ok || !v.TokenInInitrd {
		return ""
	}
	if n.Service { // the shell starts before the installer compares the CPUs
		return ""
	}
	known, ok := state.Hardware(inv, n)
	if !ok || microcode.MeansAll(known.Microcode) {
		return ""
	}
	return known.Microcode
}

// selectMicrocode names the CPUs in the URL of the initrd and in the kernel command line. The node loads all microcode if the
// option does not fit.
func (s *script) selectMicrocode(cpus string) {
	const next = " luna.heads="
	option := " " + microcode.Option + "="
	if cpus == "" {
		return
	}
	args := strings.Replace(s.Args, next, option+cpus+next, 1)
	if grubLength(args) <= maxCmdline-grubCmdline {
		s.Args = args
		s.Microcode = cpus
	}
}

// InitrdQuery returns the query in the URL of the initrd. card is the value for the small initrd.
func (s script) InitrdQuery(card string) string {
	var values []string
	if s.SmallInitrd && card != "" {
		values = append(values, "card="+card)
	}
	if s.Microcode != "" {
		values = append(values, "cpu="+s.Microcode)
	}
	if values == nil {
		return ""
	}
	return "?" + strings.Join(values, "&")
}
