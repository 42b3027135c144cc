package disklayout

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/clustervision/luna/plan"
)

func TestParse(t *testing.T) {
	const text = `# system
- match: {transport: NVMe, min_size: 400GB, max_size: 1.5T, rotational: no, serial: [007, "S4*"], path: /dev/disk/by-path/pci-*}
  raid: 1
  partitions:
    - {mount: /, size: 50G}
    - {filesystem: swap, size: 10%, raid: none}
    - {mount: /data/, filesystem: xfs, keep: true, options: "noatime,nodev", mode: 0750}
- {count: all, raid: 0, partitions: {mount: /scratch}}
`
	want := []plan.DiskSet{
		{
			Match: plan.DiskMatch{MinSize: 400e9, MaxSize: 3 << 39, Rotational: new(false), Transport: []string{"nvme"}, Serial: []string{"007", "S4*"}, Path: []string{"pci-*"}},
			Count: 2,
			Volumes: []plan.Volume{
				{Mount: "/", FileSystem: "ext4", Size: 50 << 30, RAID: plan.RAID1},
				{FileSystem: plan.Swap, Percent: 10},
				{Mount: "/data", FileSystem: "xfs", RAID: plan.RAID1, Options: "noatime,nodev", Mode: "0750", Preserve: true},
			},
		},
		{Volumes: []plan.Volume{{Mount: "/scratch", FileSystem: "ext4", RAID: plan.RAID0}}},
	}
	for _, saved := range []string{text, "\ufeff" + strings.ReplaceAll(text, "\n", "\r\n"), "---\n" + text} {
		got, err := Parse(saved)
		if diff := cmp.Diff(want, got); err != nil || diff != "" {
			t.Errorf("%v (-want +got):\n%s", err, diff)
		}
	}
}

func TestDefaults(t *testing.T) {
	root := plan.DiskSet{Count: 1, Volumes: []plan.Volume{{Mount: "/", FileSystem: "ext4"}}}
	for text, want := range map[string][]plan.DiskSet{
		"":                          {root},
		"# nothing\n":               {root},
		"raid: 1":                   {{Count: 2, Volumes: []plan.Volume{{Mount: "/", FileSystem: "ext4", RAID: plan.RAID1}}}},
		"partitions: [{mount: /s}]": {{Count: 1, Volumes: []plan.Volume{{Mount: "/s", FileSystem: "ext4"}}}, root},
	} {
		got, err := Parse(text)
		if diff := cmp.Diff(want, WithRoot(got)); err != nil || diff != "" {
			t.Errorf("%q: %v (-want +got):\n%s", text, err, diff)
		}
	}
}

func TestErrors(t *testing.T) {
	for text, want := range map[string]string{
		"/dev/sda":                  "line 1: a set of disks needs keys",
		"- raid: 1\n  cuont: 2":     "line 2: a set of disks has no key 'cuont'",
		"raid: 1\nraid: 0":          "line 2: a set of disks has the key raid twice",
		"disks.yaml":                "disks=@FILE",
		"match: {model: *Samsung*}": "put quotes around",
		"partitions: {mount: /, options: noatime,nodev}":            "a value with commas needs quotes",
		"{match: {max_size: 1G}, partitions: {mount: /, size: 2G}}": "larger than max_size",
		"raid: 5":               "write 0, 1 or none",
		"raid: 1\n---\nraid: 0": "several YAML documents",
		"- raid: 1\n\tcount: 2": "line 2",
		"- {count: all, raid: 1}\n- {count: all, raid: 0, partitions: {mount: /s}}": "line 2: an earlier set also takes all remaining disks",
		"count: 0":                                          "or all",
		"count: 2":                                          "/ is on several disks",
		"{count: 1, raid: 1}":                               "RAID needs several disks",
		"match: {path: /dev/sda}":                           "change between boots",
		"match: {model: '[a'}":                              "pattern",
		"match: {serial: }":                                 "write a text",
		"match: {serial: []}":                               "the list is empty",
		"match: {min_size: 2T, max_size: 1T}":               "min_size is larger",
		"- {}\n- {}":                                        "line 2: line 1 has the mount /",
		"partitions: []":                                    "1 to 32 partitions",
		"partitions:\n- {mount: /, size: 50}":               "line 2: '50' is not valid: write a size with a unit",
		"partitions:\n- mount: /\n- mount: /a":              "line 3: only one partition",
		"partitions: {mount: /, keep: true}":                "cannot be preserved",
		"partitions: {mount: /a/../etc}":                    "belongs to the system",
		"partitions: {mount: /boot/efi}":                    "adds /boot/efi itself",
		"partitions: {mount: /boot}":                        "same set as /",
		"partitions: {mount: '/a b'}":                       "absolute path",
		"partitions: {size: 1G}":                            "needs a mount",
		"partitions: {mount: /a, options: 'a 0 0'}":         "mount options",
		"partitions: {filesystem: swap, keep: true}":        "swap has no",
		"partitions: {mount: /a, filesystem: [ext4]}":       "a single value",
		"partitions: [{mount: /, size: 100%}, {mount: /a}]": "more than 100%",
	} {
		if _, err := Parse(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: the error is %v, want %q", text, err, want)
		}
	}
}
