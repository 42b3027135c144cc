// Command dummyinstall replaces luna-install in the tests of the initrd. The first run simulates a crash. The second run
// creates a root file system with dummyinstall as /sbin/init. As init, dummyinstall switches the machine off.
package main

import (
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

func main() {
	if os.Getpid() == 1 {
		fmt.Println("DUMMY: switch_root worked")
		time.Sleep(time.Second) // for the serial line
		_ = syscall.Reboot(syscall.LINUX_REBOOT_CMD_POWER_OFF)
	}
	if err := install(os.Getenv("NEWROOT")); err != nil {
		fmt.Println("DUMMY:", err)
		os.Exit(1)
	}
}

func install(root string) error {
	if _, err := os.Stat("/run/crashed"); err != nil {
		fmt.Println("DUMMY: crash")
		return os.WriteFile("/run/crashed", nil, 0o644) // without a mounted root file system
	}
	interfaces, err := net.Interfaces()
	if err != nil {
		return err
	}
	for _, i := range interfaces {
		driver, _ := os.Readlink("/sys/class/net/" + i.Name + "/device/driver")
		fmt.Printf("DUMMY: interface %s %s %s\n", i.Name, i.HardwareAddr, filepath.Base(driver))
	}
	napi, _ := os.ReadFile("/sys/module/virtio_net/parameters/napi_tx")
	fmt.Println("DUMMY: napi_tx", strings.TrimSpace(string(napi)))
	for _, module := range []string{"virtio_net", "virtio_scsi", "virtio_rng", "bonding", "squashfs"} {
		_, err := os.Stat("/sys/module/" + module + "/initstate")
		fmt.Println("DUMMY: loaded", module, err == nil)
	}
	disks, _ := filepath.Glob("/sys/class/block/*")
	fmt.Println("DUMMY: disks", strings.Join(disks, " "))
	if err := syscall.Mount("tmpfs", root, "tmpfs", 0, "mode=0755"); err != nil {
		return err
	}
	for _, dir := range []string{"proc", "sys", "dev", "run", "sbin", "etc"} {
		if err := os.Mkdir(filepath.Join(root, dir), 0o755); err != nil {
			return err
		}
	}
	// systemd accepts only root file systems with this file.
	if err := os.WriteFile(filepath.Join(root, "etc/os-release"), []byte("ID=dummy\n"), 0o644); err != nil {
		return err
	}
	self, err := os.Open("/proc/self/exe")
	if err != nil {
		return err
	}
	init, err := os.OpenFile(filepath.Join(root, "sbin/init"), os.O_CREATE|os.O_WRONLY, 0o755)
	if err != nil {
		return err
	}
	if _, err := io.Copy(init, self); err != nil {
		return err
	}
	return init.Close()
}
