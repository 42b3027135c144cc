package disks

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// Release stops the arrays on the selected disks: those of an earlier attempt, or of a prescript.
func (l *Layout) Release(ctx context.Context) error {
	settle(ctx)
	for _, t := range l.disks {
		for _, pattern := range []string{"holders/md*", "*/holders/md*"} {
			holders, _ := filepath.Glob(filepath.Join("/sys/block", t.Name, pattern)) // the patterns are valid
			for _, holder := range holders {
				if _, err := run(ctx, "mdadm", "--stop", "/dev/"+filepath.Base(holder)); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// freeArray returns the device for a new array.
func freeArray() string {
	number := 127
	for ; number > 0; number-- {
		if _, err := os.Stat(fmt.Sprint("/sys/block/md", number)); err != nil {
			break
		}
	}
	return fmt.Sprint("/dev/md", number)
}

var notInName = regexp.MustCompile(`[^a-zA-Z0-9]+`)

// arrayName returns the name in /dev/md. The end of the hash keeps names apart that look the same.
func (v *volume) arrayName() string {
	name := strings.Trim(notInName.ReplaceAllString(v.key, "-"), "-")
	if v.key == "/" {
		return "root"
	} else if v.key != "/"+name || len(name) > 20 || name == "root" {
		return fmt.Sprintf("%.14s-%.3x", "v"+name, tag(v.key))
	}
	return name
}

// mdUUID returns a UUID as mdadm and dracut write it.
func mdUUID(g guid) string { return fmt.Sprintf("%x:%x:%x:%x", g[:4], g[4:8], g[8:12], g[12:]) }

// startArray creates the array of a volume, or assembles the preserved array.
func (l *Layout) startArray(ctx context.Context, v *volume) error {
	if !v.preserved {
		v.device = freeArray()
		devices := v.devices()
		v.array = mdUUID(newID(l.owner, v.key))
		// With the home host any, an initrd without the configuration of the node assembles the array under its name.
		args := []string{"--create", v.device, "--run", "--force", "--metadata=1.2", "--homehost=any", "--name=" + v.arrayName(), "--uuid=" + v.array, "--level=" + v.RAID}
		if v.RAID == "raid1" && len(devices) > 1 {
			args = append(args, "--bitmap=internal")
		}
		_, err := run(ctx, "mdadm", slices.Concat(args, []string{fmt.Sprint("--raid-devices=", len(devices))}, devices)...)
		return err
	}
	if err := v.assemble(ctx); err != nil {
		return err
	}
	for _, m := range v.members {
		if err := l.rejoin(ctx, v, m); err != nil {
			return err
		}
	}
	return nil
}

// devices returns the partitions that have or get the data of a volume.
func (v *volume) devices() (all []string) {
	for _, m := range v.members {
		if m.exists || !v.preserved {
			all = append(all, m.device())
		}
	}
	return all
}

// assemble starts the array of a preserved volume with its existing members.
func (v *volume) assemble(ctx context.Context) error {
	v.device = freeArray()
	v.array = mdUUID(parseGUID(v.members[0].partition().Content.UUID))
	_, err := run(ctx, "mdadm", append([]string{"--assemble", v.device, "--run"}, v.devices()...)...)
	return err
}

// rejoin adds a new or outdated member to a preserved RAID 1. A member that has run without the present members may have data that
// the array does not have, so the administrator decides.
func (l *Layout) rejoin(ctx context.Context, v *volume, m member) error {
	slaves := filepath.Join("/sys/block", filepath.Base(v.device), "slaves")
	if _, err := os.Stat(filepath.Join(slaves, filepath.Base(m.device()))); err == nil {
		return nil
	}
	if m.exists {
		out, err := run(ctx, "mdadm", "--examine", m.device())
		if err != nil {
			return err
		}
		if ranAlone(out) {
			l.Notes = append(l.Notes, fmt.Sprintf("the kept %[1]s has no redundancy, because its disks have run separately. The copy on %[2]s is unchanged. To overwrite this copy: mdadm /dev/md/%[3]s --add /dev/disk/by-partuuid/%[4]s",
				v.key, m.disk.Disk, v.arrayName(), m.partition().ID))
			return nil
		}
	}
	_, err := run(ctx, "mdadm", v.device, "--add", m.device())
	return err
}

var arrayState = regexp.MustCompile(`(?m)^\s*Array State : (\S+)`)

// ranAlone reports whether a member has recorded the absence of another member, from the output of mdadm --examine.
func ranAlone(examined string) bool {
	m := arrayState.FindStringSubmatch(examined)
	return m == nil || strings.Contains(m[1], ".")
}
