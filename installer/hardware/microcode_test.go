package hardware

import (
	"fmt"
	"testing"
)

func TestMicrocode(t *testing.T) {
	cpus := func(vendor string, steppings ...any) (text string) {
		for i, s := range steppings {
			text += fmt.Sprintf("processor\t: %d\nvendor_id\t: %s\ncpu family\t: 6\nmodel\t\t: 85\nmodel name\t: X\nstepping\t: %v\n\n", i, vendor, s)
		}
		return text
	}
	for cpuinfo, want := range map[string]string{
		cpus("GenuineIntel", 7, 4, 4):      "intel-06-55-04-00,intel-06-55-07-80",
		cpus("GenuineIntel", 7, "unknown"): "",
		cpus("GenuineIntel", 1, 2, 3, 4):   "",
		cpus("AuthenticAMD", 1, 2):         "amd",
		cpus("HygonGenuine", 1):            "",
		"":                                 "",
	} {
		root := write(t, map[string]string{"proc/cpuinfo": cpuinfo, "sys/devices/system/cpu/cpu0/microcode/processor_flags": "0x80\n"})
		if got := Read(root).Microcode; got != want {
			t.Errorf("got %q, want %q for\n%s", got, want, cpuinfo)
		}
	}
}
