package plan

import (
	"reflect"
	"slices"
)

// Disks are the disk layout of a node.
type Disks struct {
	Sets []DiskSet `json:"sets"`
	// Owner names the cluster and the node. The installer marks the disks with a hash of Owner.
	Owner string `json:"owner"`
	// Tools lists what the image has of the constants Tool... Nil: unknown.
	Tools []string `json:"tools,omitempty"`
	// Request is the number of the pending request, or 0. A later request has a higher number.
	Request uint64 `json:"order,omitempty"`
	// Wipe permits the erasure of data that Luna did not write for this node. ErasePreserved erases the preserved file systems.
	Wipe           bool `json:"wipe,omitempty"`
	ErasePreserved bool `json:"erase_kept,omitempty"`
	// Used is set after an earlier installation with a disk layout. Preserved file systems may exist then.
	Used bool `json:"used,omitempty"`
	// Installed means that the disks have a finished installation, which the installer must not replace.
	Installed bool `json:"installed,omitempty"`
	// Run is the run of the installer whose report the heads have stored last: see Report.Run.
	Run string `json:"run,omitempty"`

	// Erase has the mount points of single preserved file systems that the request erases.
	Erase []string `json:"erase,omitempty"`
	// Adopt gives the node the partitions of another node or cluster. With KeepSystem, the request replaces no finished installation.
	Adopt      bool `json:"adopt,omitempty"`
	KeepSystem bool `json:"keep_system,omitempty"`
	// Moved means that the last installation ran on a machine with another MAC address.
	Moved bool `json:"moved,omitempty"`
	// Guarded means that the disks may have a finished installation, and that no request replaces the installation.
	Guarded bool `json:"guarded,omitempty"`
	// Doubtful means that an earlier run may have carried out the request, because its result has not arrived.
	Doubtful bool `json:"doubtful,omitempty"`

	// EraseOthers erases the preserved file systems of other nodes and clusters, and none of this node.
	EraseOthers bool `json:"erase_others,omitempty"`
}

// DiskSet is a number of disks with the same partitions.
type DiskSet struct {
	Match   DiskMatch `json:"match"`
	Count   int       `json:"count"` // 0: all disks that match
	Volumes []Volume  `json:"volumes"`
}

// DiskMatch selects disks. A disk must have all properties. The lists have patterns of path.Match, of which one must match.
type DiskMatch struct {
	MinSize    int64    `json:"min_size,omitempty"` // bytes
	MaxSize    int64    `json:"max_size,omitempty"` // bytes; 0: no limit
	Rotational *bool    `json:"rotational,omitempty"`
	Transport  []string `json:"transport,omitempty"` // nil: LocalTransports
	Model      []string `json:"model,omitempty"`
	Serial     []string `json:"serial,omitempty"`
	WWN        []string `json:"wwn,omitempty"`
	Path       []string `json:"path,omitempty"` // names in /dev/disk/by-path
}

// LocalTransports connect the disks inside of a machine. A disk with one of OtherTransports is selected only on request.
var (
	LocalTransports = []string{"nvme", "sata", "sas", "scsi", "virtio", "mmc"}
	OtherTransports = []string{"usb", "fc", "iscsi", "srp", "nvme-of", "pmem"}
)

// Volume is a file system or swap, with a partition on each disk of its set.
type Volume struct {
	Mount      string `json:"mount,omitempty"` // "": swap
	FileSystem string `json:"filesystem"`      // ext4, xfs or Swap
	// Size is in bytes, and Percent is a part of the disk. Without both, the partition takes the remaining space.
	Size     int64  `json:"size,omitempty"`
	Percent  int    `json:"percent,omitempty"`
	RAID     string `json:"raid,omitempty"`    // "", RAID0 or RAID1
	Options  string `json:"options,omitempty"` // of the mount
	Mode     string `json:"mode,omitempty"`    // octal permissions of the top directory of a new file system
	Preserve bool   `json:"keep,omitempty"`
}

// Values of the fields of Volume.
const (
	Swap  = "swap"
	RAID0 = "raid0"
	RAID1 = "raid1"
)

// HasRoot reports whether the set has the root file system.
func (s DiskSet) HasRoot() bool {
	return slices.ContainsFunc(s.Volumes, func(v Volume) bool { return v.Mount == "/" })
}

// TakesRest reports whether the set has no count and no match. Such a set takes all remaining local disks.
func (s DiskSet) TakesRest() bool { return s.Count == 0 && reflect.ValueOf(s.Match).IsZero() }

// The parts of an image that disk layouts can need, in addition to the programs mkfs.TYPE, mkswap, mdadm and blkid.
const (
	ToolGRUBBIOS = "GRUB for BIOS"
	ToolGRUBUEFI = "GRUB for UEFI"
	ToolShim     = "shim"
	ToolFAT      = "mkfs.vfat"
)

// DiskPrograms returns the programs that create the volumes.
func DiskPrograms(sets []DiskSet) []string {
	all := []string{"blkid"}
	for _, s := range sets {
		for _, v := range s.Volumes {
			if v.RAID != "" {
				all = append(all, "mdadm")
			}
			if v.FileSystem == Swap {
				all = append(all, "mkswap")
			} else {
				all = append(all, "mkfs."+v.FileSystem)
			}
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// DiskPackages names the packages with each tool, for messages.
var DiskPackages = map[string]string{
	"blkid": "util-linux", "mkswap": "util-linux", "mkfs.ext4": "e2fsprogs", "mkfs.xfs": "xfsprogs", "mdadm": "mdadm", ToolFAT: "dosfstools",
	ToolGRUBBIOS: "grub2-common and grub-pc-bin on Debian, grub2-pc on RHEL, grub2-i386-pc on SUSE",
	ToolGRUBUEFI: "grub2-common and grub-efi-ARCH-bin on Debian, grub2-efi-ARCH on RHEL with dnf install or dnf reinstall, grub2-ARCH-efi on SUSE",
	ToolShim:     "shim-signed and grub-efi-ARCH-signed on Debian, shim-ARCH on RHEL with dnf install or dnf reinstall, shim on SUSE",
}

// DisksReport is a part of the report of a success with a disk layout.
type DisksReport struct {
	Request uint64 `json:"order,omitempty"` // the last request that was carried out
	Root    bool   `json:"root,omitempty"`  // the disks have the root file system and a boot loader
}
