// Package microcode names the CPUs of a machine, and reduces the microcode of an initrd to the updates for these CPUs.
//
// A list of CPUs is a text such as "intel-06-55-04-80,intel-06-55-07-80" or "amd". An Intel CPU has its family, model, stepping
// and platform flag in hex digits. The flag 00 means all platforms. All CPUs of AMD have one name: their updates are small, and the
// rules that match them differ between kernels. An empty or invalid list means all CPUs.
package microcode

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

const (
	// Option is the kernel option with the CPUs for which the initrd has microcode.
	Option = "luna.microcode"
	// AMD is the name of each CPU of AMD.
	AMD = "amd"

	// maxCPUs limits a list, which must fit into a hardware report and into a TFTP request.
	maxCPUs      = 3
	allPlatforms = "00"
)

var nameRE = regexp.MustCompile(`^(amd|intel(-[0-9a-f]{2}){3}-(0[01248]|[1248]0))$`)

// Intel returns the name of an Intel CPU. platform is 0 if the platform flag is unknown.
func Intel(family, model, stepping, platform uint32) string {
	return fmt.Sprintf("intel-%02x-%02x-%02x-%02x", family, model, stepping, platform)
}

// Join returns the list for the names of all CPUs of a machine. The list is empty if a CPU has no name.
func Join(names []string) string {
	sorted := slices.Sorted(slices.Values(names))
	list := strings.Join(slices.Compact(sorted), ",")
	if MeansAll(list) {
		return ""
	}
	return list
}

// MeansAll reports whether a list is empty or invalid.
func MeansAll(list string) bool {
	names := strings.SplitN(list, ",", maxCPUs)
	return slices.ContainsFunc(names, func(name string) bool { return !nameRE.MatchString(name) })
}

// Covers reports whether the microcode for the list loaded includes the microcode for the list needed.
func Covers(loaded, needed string) bool {
	if MeansAll(loaded) {
		return true
	}
	if MeansAll(needed) {
		return false
	}
	names := strings.Split(loaded, ",")
	for name := range strings.SplitSeq(needed, ",") {
		anyPlatform := name[:len(name)-len(allPlatforms)] + allPlatforms
		if !slices.Contains(names, name) && !slices.Contains(names, anyPlatform) {
			return false
		}
	}
	return true
}
