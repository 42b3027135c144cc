package bootloader

import (
	"context"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
)

// kernelFile returns the name of the kernel in /boot. The kernel package of a tree that was made without a boot loader may have left
// the file in the directory of the modules.
func (s System) kernelFile() (string, error) {
	for _, prefix := range []string{"vmlinuz-", "Image-", "vmlinux-"} {
		if info, err := os.Lstat(s.file("/boot") + "/" + prefix + s.Kernel); err == nil && info.Mode().IsRegular() {
			return prefix + s.Kernel, nil
		}
	}
	for _, source := range []string{"/boot/vmlinuz-" + s.Kernel, "/boot/Image-" + s.Kernel, "/lib/modules/" + s.Kernel + "/vmlinuz", "/lib/modules/" + s.Kernel + "/Image"} {
		if s.has(source) {
			name := "vmlinuz-" + s.Kernel
			from := s.file(source)
			_ = os.Remove(s.file("/boot") + "/" + name) // a link of SUSE, which GRUB cannot follow to another file system
			return name, copyFile(from, s.file("/boot/"+name))
		}
	}
	return "", fmt.Errorf("the image has no file of kernel %s in /boot", s.Kernel)
}

func copyFile(from, to string) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.Create(to)
	if err != nil {
		return err
	}
	if _, err := io.Copy(out, in); err != nil {
		out.Close()
		return err
	}
	return out.Close()
}

// initrd returns the name of an initrd in /boot that can mount the root. The initrd of an image is often missing, or has only the
// drivers of the machine on which the tree was made. Then dracut builds a new one. Each image with declared disks has dracut.
func (s System) initrd(ctx context.Context) (string, error) {
	name := "initramfs-" + s.Kernel + ".img"
	switch {
	case s.has("/etc/debian_version"):
		name = "initrd.img-" + s.Kernel
	case strings.Contains(s.read("/etc/os-release"), "suse"):
		name = "initrd-" + s.Kernel
	}
	lister := "lsinitrd"
	if s.hasCommand("lsinitramfs") {
		lister = "lsinitramfs"
	}
	builtin := s.read("/lib/modules/" + s.Kernel + "/modules.builtin")
	missing := []string{"the whole file"}
	if s.has("/boot/" + name) {
		list, _ := s.run(ctx, lister, "/boot/"+name) // an unreadable initrd lacks everything
		missing = lacks(list, builtin, s.Modules, s.Arrays != nil)
	}
	if missing == nil {
		return name, nil
	}
	s.Log.Info("building the initrd of the disk", "file", name, "missing", strings.Join(missing, " "))
	args := []string{"--force", "--no-hostonly", "--kver", s.Kernel}
	if drivers := lacks("", builtin, s.Modules, false); drivers != nil {
		args = append(args, "--add-drivers", strings.Join(drivers, " "))
	}
	if s.Arrays != nil {
		args = append(args, "--add", "mdraid")
	}
	_, err := s.run(ctx, "dracut", append(args, "/boot/"+name)...)
	return name, err
}

var moduleFile = regexp.MustCompile(`(?m)/([\w-]+)\.ko(\.\w+)?$`)

// lacks returns the kernel modules that are neither in the list of the files of an initrd nor built in, and mdadm if it is missing.
func lacks(files, builtin string, modules []string, hasRAID bool) (missing []string) {
	var has []string
	for _, m := range moduleFile.FindAllStringSubmatch(files+"\n"+builtin, -1) {
		has = append(has, strings.ReplaceAll(m[1], "-", "_"))
	}
	for _, module := range modules {
		if !slices.Contains(has, module) {
			missing = append(missing, module)
		}
	}
	// The program alone assembles nothing: the rules of udev call it.
	if hasRAID && !(strings.Contains(files, "bin/mdadm\n") && strings.Contains(files, "md-raid")) {
		missing = append(missing, "mdadm")
	}
	return missing
}
