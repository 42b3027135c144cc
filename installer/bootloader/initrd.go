package bootloader

import (
	"context"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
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

// keepInitrd is the file with which a site asks for the initrd of its image.
const keepInitrd = "/boot/luna-keep-initrd"

// initrd builds an initrd in /boot, and returns its name. The initrd of the image can wait for the devices of the machine on which the
// tree was made, and lacks the settings from files and from the postscript. It stays only on request, or if the build fails.
func (s System) initrd(ctx context.Context) (name string, problems []string, _ error) {
	name = s.initrdName()
	file := "/boot/" + name
	isUsable := sync.OnceValue(func() bool { return s.has(file) && s.missingIn(ctx, file) == nil }) // unpacks the initrd
	if s.has(keepInitrd) && isUsable() {
		return name, nil, nil
	}
	s.Log.Info("building the initrd of the disk", "file", name)
	const temp = "/boot/.luna-install.initrd"
	err := s.buildInitrd(ctx, temp)
	if err != nil && s.has(file) && !isUsable() { // /boot may have space for only one initrd
		_ = os.Remove(s.file(file))
		err = s.buildInitrd(ctx, temp)
	}
	if err == nil {
		return name, nil, os.Rename(s.file(temp), s.file(file))
	}
	_ = os.Remove(s.file(temp)) // the build may have written nothing
	if !isUsable() || ctx.Err() != nil {
		return "", nil, err
	}
	problem := "the disk has the initrd of the image, which may not fit this machine, because the build of a new one failed: " + err.Error()
	return name, []string{problem}, nil
}

func (s System) initrdName() string {
	switch {
	case s.has("/etc/debian_version"):
		return "initrd.img-" + s.Kernel
	case strings.Contains(s.read("/etc/os-release"), "suse"):
		return "initrd-" + s.Kernel
	}
	return "initramfs-" + s.Kernel + ".img"
}

// buildInitrd prefers initramfs-tools. A tree with both generators has its settings there, and has dracut only for the network boot.
func (s System) buildInitrd(ctx context.Context, file string) error {
	if s.hasCommand("mkinitramfs") && s.hasCommand("update-initramfs") {
		err := s.runInitramfsTools(ctx, file)
		if err == nil || !s.hasCommand("dracut") {
			return err
		}
		s.Log.Warn("using dracut, because initramfs-tools has failed", "err", err)
	}
	args := []string{"--force", "--no-hostonly", "--no-hostonly-cmdline", "--kver", s.Kernel}
	args = append(args, "--install-optional", "/etc/modprobe.d/*.conf") // dracut takes these files only with --hostonly
	if drivers := lacks("", s.builtinModules(), s.Modules, false); drivers != nil {
		args = append(args, "--add-drivers", strings.Join(drivers, " "))
	}
	if s.Arrays != nil {
		args = append(args, "--add", "mdraid")
	}
	_, err := s.run(ctx, "dracut", append(args, file)...)
	return err
}

// runInitramfsTools checks the result, because mkinitramfs has no option that adds drivers.
func (s System) runInitramfsTools(ctx context.Context, file string) error {
	if _, err := s.run(ctx, "mkinitramfs", "-o", file, s.Kernel); err != nil {
		return err
	}
	if missing := s.missingIn(ctx, file); missing != nil {
		return fmt.Errorf("the initrd from mkinitramfs lacks %s", strings.Join(missing, ", "))
	}
	return nil
}

// missingIn returns what an initrd lacks to mount the root.
func (s System) missingIn(ctx context.Context, file string) []string {
	lister := "lsinitrd"
	if s.hasCommand("lsinitramfs") {
		lister = "lsinitramfs"
	}
	list, _ := s.run(ctx, lister, file) // an unreadable initrd lacks everything
	return lacks(list, s.builtinModules(), s.Modules, s.Arrays != nil)
}

func (s System) builtinModules() string {
	return s.read("/lib/modules/" + s.Kernel + "/modules.builtin")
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
