package hardware

import (
	"strconv"
	"strings"

	"github.com/clustervision/luna/image/microcode"
)

// microcode returns the list of the CPUs in the text of /proc/cpuinfo. The sockets of a machine can have different steppings.
func (m machine) microcode(cpuinfo string) string {
	var names []string
	for cpu := range strings.SplitSeq(strings.TrimSpace(cpuinfo), "\n\n") {
		switch field(cpu, "vendor_id") {
		case "AuthenticAMD":
			names = append(names, microcode.AMD)
		case "GenuineIntel":
			names = append(names, m.intelName(cpu))
		default:
			return ""
		}
	}
	return microcode.Join(names)
}

// intelName returns the name of the CPU in a paragraph of /proc/cpuinfo, or "".
func (m machine) intelName(cpu string) string {
	var id []uint32
	for _, name := range []string{"cpu family", "model", "stepping"} {
		number, err := strconv.ParseUint(field(cpu, name), 10, 32)
		if err != nil {
			return ""
		}
		id = append(id, uint32(number))
	}
	flag := m.text("sys/devices/system/cpu", "cpu"+field(cpu, "processor"), "microcode/processor_flags")
	platform, _ := strconv.ParseUint(flag, 0, 32) // a kernel that loads no microcode has no such file
	return microcode.Intel(id[0], id[1], id[2], uint32(platform))
}
