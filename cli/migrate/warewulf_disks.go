package migrate

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/plan/disklayout"
)

// disk is a disk of a node as a set of the field disks.
type disk struct {
	device, match string
	partitions    []partition
	values        []value // that the set expresses
	obstacle      string  // why the import does not set the layout
}

type partition struct {
	number int
	text   string
}

// firstDisks has a match for the names that the only disk of its kind has. The installer stops if several disks match.
var firstDisks = map[string]string{"/dev/sda": "transport: [sata, sas, scsi]", "/dev/vda": "transport: virtio", "/dev/nvme0n1": "transport: nvme"}

// disks converts the disks that Warewulf erases completely at each boot. Luna cannot adopt a file system, so a layout for a
// different disk would work only after the loss of its data. The list has such a layout as a proposal.
func (w *warewulf) disks(n *node, f nodeFields) {
	devices := slices.Concat(f.keys("disks"), f.keys("filesystems"))
	for _, device := range f.keys("disks") {
		d := readDisk(f, device, matchOf(device, devices))
		texts := lists.Map(d.partitions, func(p partition) string { return p.text })
		set := fmt.Sprintf("{match: {%s}, partitions: [%s]}", d.match, strings.Join(texts, ", "))
		layout := strings.TrimSpace(n.storage.layout + "\n- " + set) // as the heads store it
		at := slices.IndexFunc(d.values, func(v value) bool { return v.line > 0 })
		if at < 0 {
			continue
		}
		whole := value{key: "disks." + device, line: d.values[at].line}
		const untouched = "the import sets no layout for the disk. Without a layout, Luna does not touch or mount the disk, so files below its mount points go into memory. "
		switch _, err := disklayout.Parse(layout); {
		case err != nil:
			reason := cmp.Or(errors.Unwrap(err), err) // without the line, because the user has not written this layout
			w.drop(n.name, whole, untouched+"The field disks of the group cannot have this layout: "+reason.Error())
		case d.obstacle != "":
			w.drop(n.name, whole, untouched+d.obstacle+". To format it, add this set to the field disks of the group: "+set)
		default:
			n.storage.layout = layout
			useAll(d.values...)
			w.alert(n.name, whole, "the field disks of the group selects the disk by {"+d.match+"}. The first boot stops at the old partitions. "+
				"Check with luna why that only this disk matches, and then run luna node reinstall NODE --wipe")
		}
		for _, v := range d.values {
			v.ifUnused("the import sets no layout for the disk")
		}
	}
}

// matchOf returns a match for the disk, or "" if the match could select a second device.
func matchOf(device string, devices []string) string {
	if name, ok := strings.CutPrefix(device, "/dev/disk/by-path/"); ok {
		return "path: " + strconv.Quote(name)
	}
	for _, other := range devices {
		if !strings.HasPrefix(other, device) && firstDisks[other] == "" && !strings.HasPrefix(other, "/dev/disk/by-partlabel/") {
			return ""
		}
	}
	return firstDisks[device]
}

func readDisk(f nodeFields, device, match string) *disk {
	d := &disk{device: device, match: match}
	if d.match == "" {
		d.match = "path: PATH"
		d.obstacle = "Luna selects a disk by its properties, and not by this name"
	}
	if !d.take(f, "disks", device, "wipe_table").isYes(false) {
		d.obstacle = "Warewulf keeps the other partitions of the disk"
	}
	for _, label := range f.keys("disks", device, "partitions") {
		d.addPartition(f, label)
	}
	slices.SortStableFunc(d.partitions, func(a, b partition) int { return cmp.Compare(a.number, b.number) })
	return d
}

// take returns a value without its record, because the values of a disk are used together or not at all.
func (d *disk) take(f nodeFields, keys ...string) value {
	v := f.take(keys...)
	d.values = append(d.values, v)
	return value{text: v.text}
}

// partitionSuffix matches what the name of a partition adds to the name of its disk.
var partitionSuffix = regexp.MustCompile(`^(?:p|-part)?([0-9]+)$`)

// addPartition adds a partition with its file system.
func (d *disk) addPartition(f nodeFields, label string) {
	ofPartition := func(key string) value { return d.take(f, "disks", d.device, "partitions", label, key) }
	number := f.take("disks", d.device, "partitions", label, "number").ifUnused("Luna keeps the order of partitions, but chooses their numbers and labels")
	if !ofPartition("should_exist").isYes(false) {
		d.obstacle = "Warewulf may not create the partition " + label
	}
	names := f.keys("filesystems")
	at := slices.IndexFunc(names, func(name string) bool {
		m := partitionSuffix.FindStringSubmatch(strings.TrimPrefix(name, d.device))
		return name == "/dev/disk/by-partlabel/"+label || m != nil && m[1] == number.text
	})
	if at < 0 {
		d.obstacle = "Warewulf keeps the data in the partition " + label
		return
	}
	ofFileSystem := func(key string) value { return d.take(f, "filesystems", names[at], key) }
	format := ofFileSystem("format").text
	keys := []string{"filesystem: " + strconv.Quote(format)}
	if size := ofPartition("size_mib").text; size != "" && size != "0" {
		keys = append(keys, "size: "+strconv.Quote(size+"M"))
	}
	if options := ofFileSystem("mount_options").text; options != "" {
		keys = append(keys, "options: "+strconv.Quote(strings.Join(strings.Fields(options), ",")))
	}
	if format == "swap" {
		for _, key := range []string{"path", "wipe_filesystem"} {
			f.take("filesystems", names[at], key).ifUnused("the value has no effect on swap")
		}
	} else {
		keys = append(keys, d.mountKeys(ofFileSystem("path").text, ofFileSystem("wipe_filesystem").isYes(false))...)
	}
	order, _ := strconv.Atoi(number.text) // without numbers, the labels give the order
	d.partitions = append(d.partitions, partition{order, "{" + strings.Join(keys, ", ") + "}"})
}

// mountKeys returns the keys of a partition with a mount point.
func (d *disk) mountKeys(mount string, isWiped bool) []string {
	mount = path.Clean(mount)
	keys := []string{"mount: " + strconv.Quote(mount)}
	switch {
	case mount == "/":
		d.obstacle = "The node becomes diskless, unless the group gets root=disk"
	case !isWiped:
		d.obstacle = "Warewulf keeps the data in " + mount + ", which a line in /etc/fstab can mount"
		keys = append(keys, "keep: true")
	}
	return keys
}
