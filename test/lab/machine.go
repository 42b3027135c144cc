package lab

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/clustervision/luna/image/qemu"
)

// Firmware is the firmware of a machine or of a simulated node.
type Firmware int

const (
	// BIOS is SeaBIOS with the network ROM of QEMU. The ROM is iPXE, sends the user class iPXE in the first DHCP
	// packet, and needs no loader.
	BIOS Firmware = iota
	// UEFI is OVMF with its PXE client (architecture 7), like most real nodes. The client gets the loader by TFTP.
	UEFI
	// UEFIHTTP is OVMF with only UEFI HTTP Boot (architecture 16). The firmware gets the loader by HTTP.
	UEFIHTTP
	// ARM64 is an arm64 machine with UEFI and its PXE client (architecture 11). The console is ttyAMA0.
	ARM64
)

// String returns the usual name of the firmware.
func (f Firmware) String() string {
	switch f {
	case BIOS:
		return "BIOS"
	case UEFI:
		return "UEFI"
	case UEFIHTTP:
		return "UEFI HTTP"
	case ARM64:
		return "arm64"
	}
	return "firmware " + strconv.Itoa(int(f))
}

// FastKernel has kernel options that save work in an emulator: no protection against speculation, which QEMU does not have, fixed addresses,
// with which QEMU can reuse its translations, no self-tests, no hardening, and no tracing.
const FastKernel = "mitigations=off norandmaps cryptomgr.notests initcall_blacklist=crypto_kdf108_init,tracer_init_tracefs " +
	"init_on_alloc=0 hardened_usercopy=off randomize_kstack_offset=off"

// LeanSystem has options that save a tenth more, for tests that need no security module, no audit, no accounting of resources, few
// workers of udev, and only the important messages on the console.
const LeanSystem = "lsm=lockdown audit=0 cgroup_disable=memory,io,cpu udev.children_max=2 loglevel=6 systemd.show_status=error"

// MachineConfig describes a machine. Only Name is required.
type MachineConfig struct {
	Name     string
	Network  string           // default "lan"
	MAC      net.HardwareAddr // derived from the name if nil
	Firmware Firmware
	// SecureBoot gives a UEFI machine the keys of Microsoft, and switches Secure Boot on.
	SecureBoot bool
	// OnlyIPv6 makes UEFI boot over IPv6 instead of IPv4.
	OnlyIPv6 bool
	// HTTPOverIPv6 lets UEFI try an HTTP boot over IPv6 after the attempts over IPv4.
	HTTPOverIPv6 bool
	// SecondCard adds a second network card in the same network. Debian names the card enp0s16.
	SecondCard bool
	// SecondNetwork connects the second card to another network.
	SecondNetwork string
	// SecondMAC gives the second card an address and a boot ROM. The firmware tries this card before the first one.
	SecondMAC net.HardwareAddr
	// Unplugged is the number of a card without a cable: 1 or 2. It needs Monitor.
	Unplugged int
	// Monitor allows [Machine.SetCarrier] and [Machine.PressPowerButton].
	Monitor bool
	// NVMe has the serial numbers of NVMe disks with 4 GiB. A new disk is empty, and keeps its content for a later machine with the same name.
	NVMe []string
	// Devices are more devices of QEMU, as values of the option -device.
	Devices []string
	// Drives are the media of Devices, as values of the option -drive.
	Drives []string
	// BMC is a Unix socket that leads to a BMC with the IPMI protocol of QEMU. The machine gets a KCS interface.
	BMC string
	// CPU replaces the default CPU, as a value of the option -cpu.
	CPU string
	// KVM runs the machine on two cores of the processor, in place of the emulation.
	KVM bool
	// MemoryMiB is the size of the memory. The default 1024 is enough for an image of about 300 MB in tmpfs.
	MemoryMiB int
	// DiskMiB is the size of the disk; 0 is no disk. The firmware boots from the disk only after the network. A new
	// machine with the same name keeps the disk.
	DiskMiB int
	// SCSI changes the name of the disk from /dev/vda to /dev/sda.
	SCSI bool
	// Life is the time after which the machine is killed. The default is 30 min.
	Life time.Duration
	// Kernel, Initrd and CommandLine boot a kernel directly, without a boot loader.
	Kernel, Initrd, CommandLine string
}

// Machine is a QEMU machine.
type Machine struct {
	lab     *Lab
	name    string
	link    *link
	process *Process
	console *qemu.Console
	stdin   io.WriteCloser
}

// Machine connects a machine to its network and switches the machine on. The console is written to the file
// NAME.console in the directory of the lab, with the seconds since power-on in each line. The output of QEMU is written
// to NAME.log.
//
// A machine that is off can be switched on again by a call with the same name. The machine keeps the disk and the
// firmware variables.
func (l *Lab) Machine(ctx context.Context, config MachineConfig) (*Machine, error) {
	l.making.Lock()
	defer l.making.Unlock()
	if err := l.checkMachine(config.Name); err != nil {
		return nil, err
	}
	m := &Machine{lab: l, name: config.Name}
	var err error
	m.link, err = l.tap(ctx, config)
	if err == nil {
		err = m.switchOn(config)
	}
	if err == nil && config.Unplugged > 0 {
		err = m.unplug(ctx, config.Unplugged)
	}
	if err != nil {
		return nil, fmt.Errorf("lab: machine %s: %w", m.name, err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.machines[m.name] = m
	return m, nil
}

// checkMachine returns an error if no machine can be switched on with the name.
func (l *Lab) checkMachine(machineName string) error {
	if !name.MatchString(machineName) {
		return fmt.Errorf("lab: machine %q: want 1 to 11 lower-case letters, digits and dashes", machineName)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	before := l.machines[machineName]
	switch {
	case l.hosts[machineName] != nil:
		return fmt.Errorf("lab: %s exists already, as a host", machineName)
	case before != nil && before.Running():
		return fmt.Errorf("lab: machine %s is on", machineName)
	}
	return nil
}

// tap creates the network interface of the machine. The interface stays when the machine is off.
func (l *Lab) tap(ctx context.Context, config MachineConfig) (*link, error) {
	if k := l.taps[config.Name]; k != nil {
		return k, nil
	}
	k := &link{lab: l, port: config.Name + ".0", mac: config.MAC}
	if k.mac == nil {
		k.mac = generateMAC(config.Name)
	}
	networks := []string{config.Network}
	if config.SecondCard {
		networks = append(networks, cmp.Or(config.SecondNetwork, config.Network))
	}
	for i, network := range networks {
		bridge, err := l.network(ctx, network)
		if err != nil {
			return nil, err
		}
		port := fmt.Sprint(config.Name, ".", i)
		if err := ip(ctx, l.bridges(), "tuntap add dev "+port+" mode tap", "link set "+port+" master "+bridge+" up"); err != nil {
			return nil, err
		}
	}
	l.taps[config.Name] = k
	return k, nil
}

// arguments returns the command line of QEMU.
func (m *Machine) arguments(config MachineConfig) ([]string, error) {
	if config.Firmware < BIOS || config.Firmware > ARM64 {
		return nil, fmt.Errorf("no such firmware: %s", config.Firmware)
	}
	disks, err := m.disks(config)
	if err != nil {
		return nil, err
	}
	machine := qemu.Machine{
		Name: m.name, Arch: qemu.AMD64, UEFI: config.Firmware != BIOS, SecureBoot: config.SecureBoot, Variables: m.file("vars"),
		KVM: config.KVM, Cores: 2, CPU: config.CPU, MemoryMiB: cmp.Or(config.MemoryMiB, 1024), Tap: m.link.port, MAC: m.link.mac.String(), Disks: disks, OnlyIPv6: config.OnlyIPv6, HTTPOverIPv6: config.HTTPOverIPv6,
	}
	if config.Firmware == ARM64 {
		machine.Arch = qemu.ARM64
	} else if machine.CPU == "" && !config.KVM {
		machine.CPU = qemu.LevelV3
	}
	args, err := machine.Command()
	if err != nil {
		return nil, err
	}
	args = append(args, "-pidfile", m.file("pid"))
	if config.SecondCard {
		port := m.name + ".1"
		options := "romfile=,mac=" + generateMAC(port).String()
		if config.SecondMAC != nil {
			options = "bootindex=0,mac=" + config.SecondMAC.String()
		}
		args = append(args, "-netdev", "tap,id=n1,script=no,downscript=no,ifname="+port, "-device", "virtio-net-pci,netdev=n1,addr=0x10,"+options)
	}
	if config.Unplugged > 0 {
		args = append(args, "-S") // see unplug
	}
	if config.Monitor {
		args = append(args, "-qmp", "unix:"+m.file("qmp")+",server=on,wait=off")
	}
	if config.BMC != "" {
		args = append(args, "-chardev", "socket,id=ipmi0,reconnect=1,path="+config.BMC, // QEMU 7.2 crashes if it connects at once
			"-device", "ipmi-bmc-extern,id=bmc0,chardev=ipmi0", "-device", "isa-ipmi-kcs,bmc=bmc0")
	}
	for _, drive := range config.Drives {
		args = append(args, "-drive", drive)
	}
	for _, device := range config.Devices {
		args = append(args, "-device", device)
	}
	if config.Kernel != "" {
		args = append(args, "-kernel", config.Kernel, "-append", config.CommandLine)
		if config.Initrd != "" {
			args = append(args, "-initrd", config.Initrd)
		}
	}
	if config.Firmware == UEFIHTTP {
		args = append(args, "-fw_cfg", "name=opt/org.tianocore/IPv4PXESupport,string=n")
	}
	if config.Firmware == UEFIHTTP && config.OnlyIPv6 { // without the delay, OVMF starts before it has a link-local address
		args = append(args, "-fw_cfg", "name=opt/org.tianocore/IPv6PXESupport,string=n", "-boot", "menu=on,splash-time=6000")
	}
	return args, nil
}

// disks creates the missing disks, and returns all disks in the boot order.
func (m *Machine) disks(config MachineConfig) (disks []qemu.Disk, err error) {
	if config.DiskMiB > 0 {
		bus := qemu.Virtio
		if config.SCSI {
			bus = qemu.SCSI
		}
		disks = append(disks, qemu.Disk{Bus: bus, File: m.file("disk")})
		err = m.disk("disk", int64(config.DiskMiB)<<20)
	}
	for _, serial := range config.NVMe {
		disks = append(disks, qemu.Disk{Bus: qemu.NVMe, Serial: serial, File: m.file(serial)})
		err = errors.Join(err, m.disk(serial, 4<<30))
	}
	return disks, err
}

// switchOn starts QEMU.
func (m *Machine) switchOn(config MachineConfig) error {
	args, err := m.arguments(config)
	if err != nil {
		return err
	}
	consoleLog, err := os.Create(m.file("console"))
	if err != nil {
		return err
	}
	errorLog, err := os.Create(m.file("log"))
	if err != nil {
		return errors.Join(err, consoleLog.Close())
	}
	defer errorLog.Close()
	life := config.Life
	if life == 0 {
		life = 30 * time.Minute
	}
	// The machine runs longer than the call, so the context of the call is not used.
	ctx, cancel := context.WithTimeout(context.Background(), life)
	// The timers of a guest also run while it waits for a core, so a guest that waits less also needs less CPU time.
	cmd := inNamespace(ctx, m.lab.bridges(), append([]string{"nice", "-n", "-5"}, args...))
	m.console = qemu.NewConsole(consoleLog)
	cmd.Stdout, cmd.Stderr = m.console, errorLog
	if m.stdin, err = cmd.StdinPipe(); err == nil {
		m.process, err = m.lab.start(m.name, m.lab.bridges(), m.file("log"), cmd)
	}
	if err != nil {
		cancel()
		return errors.Join(err, consoleLog.Close())
	}
	go func() {
		if config.Firmware != BIOS {
			m.resetShell()
		}
		<-m.process.Done()
		cancel()
		m.console.End()
		consoleLog.Close()
	}()
	return nil
}

// resetShell restarts the machine when OVMF opens its shell, because all boot devices have failed. The firmware of real
// nodes restarts without help.
func (m *Machine) resetShell() {
	ticker := time.NewTicker(time.Second)
	defer ticker.Stop()
	for seen := 0; ; {
		select {
		case <-m.process.Done():
			return
		case <-ticker.C:
		}
		if count := strings.Count(m.Console(), "\nShell> "); count > seen {
			seen = count
			_ = m.Send("reset\r") // fails only if the machine is off
		}
	}
}

// disk creates a sparse file for a disk if the file does not exist.
func (m *Machine) disk(name string, size int64) error {
	f, err := os.OpenFile(m.file(name), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return err
	}
	return errors.Join(f.Truncate(size), f.Close())
}

// file returns the path of a file of the machine.
func (m *Machine) file(kind string) string { return filepath.Join(m.lab.dir, m.name+"."+kind) }

// Name returns the name of the machine.
func (m *Machine) Name() string { return m.name }

// MAC returns the address of the network card.
func (m *Machine) MAC() net.HardwareAddr { return m.link.mac }

// Console returns the serial output since power-on as plain text.
func (m *Machine) Console() string { return m.console.String() }

// WaitFor waits until the pattern matches the console output, and returns the line with the match. Each call starts
// after the previous match. If the machine is switched off or the context ends, the error contains the last lines.
func (m *Machine) WaitFor(ctx context.Context, pattern *regexp.Regexp) (line string, err error) {
	if line, err = m.console.WaitFor(ctx, pattern); err != nil {
		return "", fmt.Errorf("lab: machine %s: %w%s", m.name, err, m.qemuErrors())
	}
	return line, nil
}

// qemuErrors returns the output of QEMU, which explains why a machine does not start.
func (m *Machine) qemuErrors() string {
	if text, err := os.ReadFile(m.file("log")); err == nil && len(text) > 0 {
		return "\nqemu: " + strings.TrimSpace(string(text))
	}
	return ""
}

// Send writes text to the serial line. A newline is the return key.
func (m *Machine) Send(text string) error {
	if _, err := io.WriteString(m.stdin, text); err != nil {
		return fmt.Errorf("lab: type on machine %s: %w", m.name, err)
	}
	return nil
}

var (
	loginPrompt = regexp.MustCompile(`login: `)
	shellPrompt = regexp.MustCompile(`\w@[\w.-]+:\S*[#$] `)
)

// LoginPrompt returns the pattern of the login prompt of a host. agetty writes the name, the blank and "login: " separately,
// so the lines of systemd or the kernel can come between them.
func LoginPrompt(host string) string {
	const otherLines = `(?s:.*?\n)??`
	return regexp.QuoteMeta(host) + otherLines + ` ` + otherLines + `login: `
}

// Login waits for the login prompt and logs in as a user without a password.
func (m *Machine) Login(ctx context.Context, user string) error {
	if _, err := m.WaitFor(ctx, loginPrompt); err != nil {
		return err
	}
	if err := m.Send(user + "\n"); err != nil {
		return err
	}
	_, err := m.WaitFor(ctx, shellPrompt)
	return err
}

// Run runs a shell command after [Machine.Login] and returns the output. An exit code other than 0 is an error. The
// output can contain kernel messages.
func (m *Machine) Run(ctx context.Context, command string) (output string, err error) {
	// The marks are split by quotes, so the pattern does not match the echo of the input.
	line := fmt.Sprintf("echo lab-'begin'; %s; echo lab-'end'=$?.\n", command)
	if err := m.Send(line); err != nil {
		return "", err
	}
	found, err := m.WaitFor(ctx, regexp.MustCompile(`(?s)lab-begin\n.*lab-end=\d+\.`))
	if err != nil {
		return "", err
	}
	_, found, _ = strings.Cut(found, "lab-begin\n")
	at := strings.LastIndex(found, "lab-end=")
	code := strings.TrimSuffix(found[at+len("lab-end="):], ".")
	if output = found[:at]; code != "0" {
		return output, fmt.Errorf("lab: machine %s: %s: exit code %s: %s", m.name, command, code, strings.TrimSpace(output))
	}
	return output, nil
}

// Running reports whether the machine is on.
func (m *Machine) Running() bool { return m.process.Running() }

// Kill switches the machine off at once.
func (m *Machine) Kill() { m.process.Kill9() }

// Pause freezes the machine until Continue. The clock of the machine continues to run.
func (m *Machine) Pause() { m.process.Pause() }

// Continue ends a pause. A running machine is not affected.
func (m *Machine) Continue() { m.process.Continue() }

// Cut disconnects the network cable.
func (m *Machine) Cut(ctx context.Context) error { return m.link.cut(ctx) }

// Heal connects the network cable again.
func (m *Machine) Heal(ctx context.Context) error { return m.link.restore(ctx) }

// CPU returns the CPU time of the machine. On a busy host, CPU time is a better measure than elapsed time. CPU returns
// 0 if the machine is off.
func (m *Machine) CPU() time.Duration {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", m.process.Pid()))
	if err != nil || !m.Running() {
		return 0
	}
	// The second field is the program name in parentheses and can contain spaces. User and system time are fields 14
	// and 15 in units of 10 ms, see proc(5).
	fields := strings.Fields(string(stat[strings.LastIndexByte(string(stat), ')')+1:]))
	if len(fields) < 13 {
		return 0
	}
	user, err1 := strconv.Atoi(fields[11])
	system, err2 := strconv.Atoi(fields[12])
	if err1 != nil || err2 != nil {
		return 0
	}
	return time.Duration(user+system) * 10 * time.Millisecond
}
