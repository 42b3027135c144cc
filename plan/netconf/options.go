package netconf

import (
	"cmp"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/clustervision/luna/plan"
)

// Option is an option of a bond or a bridge, with the name and the value of the kernel.
type Option struct{ Key, Value string }

// Options are the options of a bond or a bridge. Each key occurs once.
type Options []Option

// String returns the options as words KEY=VALUE.
func (all Options) String() string {
	words := make([]string, len(all))
	for i, o := range all {
		words[i] = o.Key + "=" + o.Value
	}
	return strings.Join(words, " ")
}

// Get returns the value of a key, or "".
func (all Options) Get(key string) string {
	for _, o := range all {
		if o.Key == key {
			return o.Value
		}
	}
	return ""
}

func (all Options) without(key string) Options {
	return slices.DeleteFunc(all, func(o Option) bool { return o.Key == key })
}

// DefaultMode is the mode of a bond without the option mode. It works with every switch.
const DefaultMode = "active-backup"

// ParseOptions returns the options that work, and a message for each of the others. The values need no quotes in any
// file. A named value replaces its number, and the last value of a key counts.
func ParseOptions(text string) (usable Options, faults []string) {
	usable, dropped := SplitOptions(text)
	for _, d := range dropped {
		faults = append(faults, d.Fault)
	}
	return usable, faults
}

// DroppedOption is an option that does not work.
type DroppedOption struct{ Key, Fault string }

// SplitOptions is like ParseOptions, but also returns the key for each message.
func SplitOptions(text string) (usable Options, dropped []DroppedOption) {
	for word := range strings.FieldsSeq(text) {
		key, value, _ := strings.Cut(word, "=")
		if n, err := strconv.Atoi(value); err == nil && n >= 0 && n < len(plan.LinkValues[key]) {
			value = plan.LinkValues[key][n]
		}
		if why := checkValue(key, value); why != "" {
			dropped = append(dropped, DroppedOption{key, fmt.Sprintf("the option '%s' is invalid: %s", word, why)})
			continue
		}
		usable = append(usable.without(key), Option{key, value})
	}
	for _, key := range []string{"primary", "lacp_rate", "ad_select", "arp_interval", "arp_ip_target", "updelay", "downdelay"} {
		if value, need := usable.Get(key), usable.need(key); value != "" && need != "" {
			dropped = append(dropped, DroppedOption{key, fmt.Sprintf("the option '%s=%s' needs %s", key, value, need)})
			usable = usable.without(key)
		}
	}
	return usable, dropped
}

var (
	numberRE = regexp.MustCompile(`^(0|[1-9][0-9]{0,8})$`) // ip(8) reads 010 as 8
	nameRE   = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]*$`)
)

// maxARPTargets is BOND_MAX_ARP_TARGETS of the kernel.
const maxARPTargets = 16

// checkValue returns what is wrong with a value, or "".
func checkValue(key, value string) string {
	unless := func(valid bool, why string) string {
		if valid {
			return ""
		}
		return why
	}
	if strings.Contains(value, "=") {
		return "separate options with blanks, as in 'mode=802.3ad miimon=100'"
	}
	switch key {
	case "miimon", "updelay", "downdelay", "arp_interval":
		return unless(numberRE.MatchString(value), "write the milliseconds as a number without a unit, such as "+key+"=100")
	case "min_links":
		return unless(numberRE.MatchString(value), "write a number, such as min_links=1")
	case "arp_ip_target":
		targets := strings.Split(value, ",")
		return unless(len(targets) <= maxARPTargets && !slices.ContainsFunc(targets, func(s string) bool {
			a, _ := netip.ParseAddr(s) // zero after an error
			return !a.Is4() || !a.IsGlobalUnicast()
		}), fmt.Sprintf("write at most %d IPv4 addresses of machines, separated by commas", maxARPTargets))
	case "primary":
		return unless(nameRE.MatchString(value), "write the name of a member")
	case "stp":
		return unless(slices.Contains([]string{"yes", "no", "on", "off", "1", "0"}, value), "write stp=yes or stp=no")
	}
	if values := plan.LinkValues[key]; values != nil {
		return unless(slices.Contains(values, value), "choose from "+strings.Join(values, ", "))
	}
	return "the name is unknown"
}

// need returns the condition for an option that the other options do not meet, or "". The kernel or NetworkManager would
// not create the bond.
func (all Options) need(key string) string {
	isOn := func(key string) bool { return cmp.Or(all.Get(key), "0") != "0" }
	mode := cmp.Or(all.Get("mode"), DefaultMode)
	adaptive := mode == "balance-tlb" || mode == "balance-alb"
	hasMII := isOn("miimon") || all.Get("miimon")+all.Get("arp_interval") == "" // the default is miimon=100
	switch {
	case key == "primary" && mode != DefaultMode && !adaptive:
		return "the mode active-backup, balance-tlb or balance-alb"
	case (key == "lacp_rate" || key == "ad_select") && mode != "802.3ad":
		return "mode=802.3ad"
	case key == "arp_interval" && (mode == "802.3ad" || adaptive):
		return "a mode other than " + mode + ": use miimon"
	case key == "arp_interval" && isOn(key) && isOn("miimon"):
		return "a bond without miimon: use only one of the two monitors"
	case key == "arp_interval" && isOn(key) && all.Get("arp_ip_target") == "":
		return "the option arp_ip_target"
	case key == "arp_ip_target" && !isOn("arp_interval"):
		return "the option arp_interval"
	case (key == "updelay" || key == "downdelay") && !hasMII:
		return "the monitor miimon"
	}
	return ""
}

// DefaultMTU returns the MTU that the kernel gives to an interface of the type.
func DefaultMTU(interfaceType string) int {
	if interfaceType == plan.TypeInfiniBand {
		return 2044
	}
	return 1500
}
