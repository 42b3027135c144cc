package disks

import (
	"fmt"
	"slices"
	"strings"

	"github.com/clustervision/luna/plan"
)

// Each namespace of an NVMe drive is a disk for the kernel, but all of them fail together.

func hasMirror(set plan.DiskSet) bool {
	return slices.ContainsFunc(set.Volumes, func(v plan.Volume) bool { return v.RAID == plan.RAID1 })
}

// sharesDrive reports whether two disks are namespaces of one drive. With other transports, a common serial number can be that of
// a controller or an enclosure.
func (d Disk) sharesDrive(o Disk) bool {
	return d.Transport == "nvme" && o.Transport == "nvme" && d.Serial != "" && d.Serial == o.Serial && d.Model == o.Model
}

// newDrivesFirst moves the candidates to the end that share a drive with a chosen disk or with an earlier candidate.
func newDrivesFirst(chosen, candidates []Disk) []Disk {
	var first, last []Disk
	for _, d := range candidates {
		if slices.ContainsFunc(chosen, d.sharesDrive) || slices.ContainsFunc(first, d.sharesDrive) {
			last = append(last, d)
		} else {
			first = append(first, d)
		}
	}
	return append(first, last...)
}

// checkMirror refuses a new RAID 1 on one drive. An existing array only gets a note, because the node must reach its data. So does
// a set that names its disks: a hypervisor can show independent disks as namespaces.
func (l *Layout) checkMirror(set plan.DiskSet, disks []Disk, r *Refusal) {
	hasOtherDrive := slices.ContainsFunc(disks, func(d Disk) bool { return !d.sharesDrive(disks[0]) })
	if !hasMirror(set) || len(disks) < 2 || hasOtherDrive {
		return
	}
	names := strings.Join(namesOf(disks), " and ")
	fault := fmt.Sprintf("the RAID 1 for %s has no redundancy, because %s are namespaces of one NVMe drive", describe(set), names)
	if slices.ContainsFunc(disks, hasArray) || set.Match.WWN != nil || set.Match.Path != nil {
		l.Notes = append(l.Notes, fault)
		return
	}
	r.add(&r.missing, "%s: add a drive, or select the namespaces by their wwn or path", fault)
	r.final = true
}

// hasArray reports whether Luna has created an array on the disk. The array of another owner counts, because the node can adopt it.
func hasArray(d Disk) bool {
	return slices.ContainsFunc(slices.Concat(d.Partitions, d.others), func(p Partition) bool { return p.Type == typeRAID })
}
