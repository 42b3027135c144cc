// Package qemu describes a virtual node for the QEMU of the distribution, and reads its serial console. The lab and
// luna osimage test use the same machine.
package qemu

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
)

// The architectures of machines.
const (
	AMD64 = "amd64"
	ARM64 = "arm64"
)

// LevelV3 is an emulated CPU of the level x86-64-v3. With its AVX2, the checksums of an image take less time than with the basic model.
const LevelV3 = "qemu64,+ssse3,+sse4.1,+sse4.2,+popcnt,+avx,+avx2,+bmi1,+bmi2,+f16c,+fma,+abm,+movbe,+xsave,+xsaveopt"

// The buses of disks.
const (
	Virtio = "virtio"
	SCSI   = "scsi"
	NVMe   = "nvme"
)

// Machine boots from its network card, and then from its disks. The serial console is stdin and stdout of QEMU.
type Machine struct {
	Name string
	Arch string
	// UEFI selects the PXE client of OVMF. Otherwise the machine has SeaBIOS, with iPXE in the ROM of the card.
	UEFI bool
	// SecureBoot gives UEFI the keys of Microsoft.
	SecureBoot bool
	// OnlyIPv6 makes UEFI boot over IPv6 instead of IPv4.
	OnlyIPv6 bool
	// HTTPOverIPv6 lets UEFI try an HTTP boot over IPv6 after the attempts over IPv4.
	HTTPOverIPv6 bool
	// Variables is the file with the variables of UEFI. Command creates a missing file.
	Variables string

	KVM       bool
	CPU       string // value of the option -cpu; by default a basic model
	Cores     int    // with KVM; an emulated machine has one core
	MemoryMiB int
	Tap, MAC  string // of the network card
	Disks     []Disk
}

// Disk is a raw file.
type Disk struct {
	Bus, Serial, File string
}

// SerialPort returns the name of the console in Linux.
func (m Machine) SerialPort() string {
	if m.Arch == ARM64 {
		return "ttyAMA0"
	}
	return "ttyS0"
}

// Command returns the program and its arguments.
func (m Machine) Command() ([]string, error) {
	args, err := m.board()
	if err != nil {
		return nil, err
	}
	args = append(args, "-name", m.Name,
		"-netdev", "tap,id=n0,script=no,downscript=no,ifname="+m.Tap,
		"-device", "virtio-net-pci,netdev=n0,bootindex=1,mac="+m.MAC,
		"-object", "rng-random,id=r0,filename=/dev/urandom", "-device", "virtio-rng-pci,rng=r0",
		"-chardev", "stdio,id=s0,signal=off", "-serial", "chardev:s0")
	args = append(args, m.disks()...)
	firmware, err := m.firmware()
	return append(args, firmware...), err
}

// board returns the command line of a machine without devices.
func (m Machine) board() ([]string, error) {
	program, err := m.program()
	if err != nil {
		return nil, err
	}
	board, cpu := "q35,graphics=off", "qemu64" // graphics=off sends the output of firmware and loader to the serial line
	if m.Arch == ARM64 {
		board, cpu = "virt", "cortex-a57" // the QEMU of RHEL has no cortex-a72
	}
	accelerator := "tcg,thread=multi,tb-size=256" // by default, the translated code can be larger than the memory of a guest
	// In QEMU 7.2, a second emulated core can run old code while Linux patches that code. The kernel then stops with "Oops: int3".
	// Without an empty place for a second core, it omits the memory barriers of the guest, and a disk can stop answering.
	cores := "1,maxcpus=2"
	if m.KVM {
		cores = strconv.Itoa(max(1, m.Cores))
		accelerator, cpu = "kvm", "host"
		board = strings.Replace(board, "virt", "virt,gic-version=host", 1)
	}
	return []string{
		program, "-machine", board, "-cpu", cmp.Or(m.CPU, cpu), "-accel", accelerator,
		"-smp", cores, "-m", strconv.Itoa(m.MemoryMiB),
		"-display", "none", "-vga", "none", "-nodefaults", "-monitor", "none",
	}, nil
}

func (m Machine) disks() (args []string) {
	count := map[string]int{}
	for i, d := range m.Disks {
		device := "virtio-blk-pci"
		switch d.Bus {
		case NVMe:
			device = fmt.Sprintf("nvme,addr=%#x", 0x12+count[NVMe])
		case SCSI:
			if count[SCSI] == 0 { // kernels for clouds have no SATA driver
				args = append(args, "-device", "virtio-scsi-pci,id=scsi0")
			}
			device = "scsi-hd,bus=scsi0.0"
		}
		count[d.Bus]++
		if d.Serial != "" {
			device += ",serial=" + d.Serial
		}
		// With detect-zeroes, the file stays sparse during the first copy of a RAID.
		args = append(args, "-device", fmt.Sprintf("%s,drive=medium%d,bootindex=%d", device, i, 2+i),
			"-drive", fmt.Sprintf("if=none,id=medium%d,format=raw,cache=unsafe,discard=unmap,detect-zeroes=unmap,file=%s", i, optionValue(d.File)))
	}
	return args
}

// optionValue returns a path as the value in a list of options.
func optionValue(path string) string { return strings.ReplaceAll(path, ",", ",,") }
