package api

import "testing"

// TestPattern compares the messages of nodes with the same problem.
func TestPattern(t *testing.T) {
	for name, tt := range map[string]struct {
		a, b  string
		equal bool
	}{
		"number":         {"needs 271 MiB of memory", "needs 5 MiB of memory", true},
		"node":           {"node001: no answer", "node017: no answer", true},
		"serial number":  {"/dev/disk/by-id/nvme-eui.37ac7bac9b3a8807 does not exist", "/dev/disk/by-id/nvme-eui.0c0ffee0deadbeef does not exist", true},
		"MAC address":    {"no link on 52:54:00:aa:ff:01", "no link on 52:54:00:12:34:56", true},
		"UUID":           {"unknown UUID 7b1d3c9e-aaaa-4c1b-9d3e-0123456789ab", "unknown UUID 00000000-1111-2222-3333-444444444444", true},
		"different disk": {"/dev/sda is busy", "/dev/sdb is busy", false},
		"different word": {"the partscript failed", "the postscript failed", false},
	} {
		t.Run(name, func(t *testing.T) {
			if a, b := Pattern(tt.a), Pattern(tt.b); (a == b) != tt.equal {
				t.Errorf("%q and %q", a, b)
			}
		})
	}
}
