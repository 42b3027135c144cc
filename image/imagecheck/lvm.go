package imagecheck

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

var (
	// lvmFilter captures the name of a filter and its list of patterns.
	lvmFilter = regexp.MustCompile(`(?:^|[\s{])((?:global_)?filter)\s*=\s*\[((?:"[^"]*"|[\s,]|#.*)*)`)
	// lvmPattern captures the action and the expression of a pattern. LVM accepts any character as the delimiter.
	lvmPattern = regexp.MustCompile(`"([ar])[^"]([^"]*)[^"]"`)
	// diskID matches a UUID, a WWID or a serial number, but not the prefix that the disks of a vendor or a model share.
	diskID = regexp.MustCompile(`(?:pv-uuid-|uuid/)[0-9A-Za-z]{4,}-|[0-9a-fA-F]{15}|/(?:ata|nvme|scsi|usb)-.*_[0-9A-Z-]*[0-9][0-9A-Z]{5,}(?:\$|-part|\.\*$|$)`)
)

// isForOneMachine reports whether a filter rejects all disks but those with certain IDs. The first pattern that matches a device decides,
// and LVM accepts a device that matches none.
func isForOneMachine(patterns string) bool {
	for _, pattern := range lvmPattern.FindAllStringSubmatch(patterns, -1) {
		action, expression := pattern[1], pattern[2]
		matchesAll := slices.Contains([]string{".", ".*", ".+", "/dev/.*"}, strings.Trim(expression, "^$"))
		if action == "r" && matchesAll {
			return true
		}
		if action == "a" && !diskID.MatchString(expression) {
			return false
		}
	}
	return false
}

// lvmDevices finds the lists to which LVM restricts itself: the devices file, by default since RHEL 9, and filters.
func (c checker) lvmDevices() (warnings []string) {
	const (
		devices = "/etc/lvm/devices/system.devices"
		effect  = " restricts LVM to the disks of another machine, so nodes do not find the volumes that the scripts create: "
	)
	usesLVM := slices.ContainsFunc(c.groups(), func(g Group) bool { return strings.Contains(g.Scripts, "vgcreate") })
	if strings.Contains(c.settingsIn(devices), "PVID=") && usesLVM {
		warnings = append(warnings, devices+effect+c.removal("rm "+c.onHead(devices)))
	}
	for _, name := range []string{"/etc/lvm/lvm.conf", "/etc/lvm/lvmlocal.conf"} {
		for _, filter := range lvmFilter.FindAllStringSubmatch(c.settingsIn(name), -1) {
			if usesLVM && isForOneMachine(filter[2]) {
				warnings = append(warnings, fmt.Sprintf("%s%sremove the setting %s from %s", name, effect, filter[1], c.onHead(name)))
			}
		}
	}
	return warnings
}
