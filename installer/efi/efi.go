// Package efi keeps the network first in the boot order of UEFI, and reads the settings of Secure Boot.
package efi

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// efiGlobal is the vendor GUID of the variables in the UEFI specification (2.10, section 3.3).
const efiGlobal = "-8be4df61-93ca-11d2-aa0d-00e098032b8c"

// efiVariables reads and writes boot variables in efivarfs. Each file has four bytes of attributes before the
// value.
type efiVariables struct{ dir string }

// efiBoot has the boot settings of the firmware.
type efiBoot struct {
	known   bool
	order   []uint16
	booted  uint16            // the entry of this boot, if hasBoot
	hasBoot bool              // the firmware has the variable BootCurrent
	entries map[uint16][]byte // the values of Boot####
}

// immutable is FS_IMMUTABLE_FL of linux/fs.h.
const immutable = 0x10

// read returns the attributes and the value of a variable.
func (v efiVariables) read(name string) (attributes, value []byte, err error) {
	b, err := os.ReadFile(filepath.Join(v.dir, name+efiGlobal))
	if err == nil && len(b) < 4 {
		err = fmt.Errorf("the EFI variable %s has %d bytes", name, len(b))
	}
	if err != nil {
		return nil, nil, err
	}
	return b[:4], b[4:], nil
}

// write changes a variable. efivarfs requires a single write(2).
func (v efiVariables) write(name string, attributes, value []byte) error {
	path := filepath.Join(v.dir, name+efiGlobal)
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	// efivarfs protects unknown variables from "rm -rf" with the immutable flag.
	if flags, err := unix.IoctlGetInt(int(f.Fd()), unix.FS_IOC_GETFLAGS); err == nil && flags&immutable != 0 {
		if err := unix.IoctlSetPointerInt(int(f.Fd()), unix.FS_IOC_SETFLAGS, flags&^immutable); err != nil {
			return fmt.Errorf("make %s writable: %w", name, err)
		}
	}
	w, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = w.Write(slices.Concat(attributes, value))
	return errors.Join(err, w.Close())
}

// numbers parses BootOrder or BootCurrent.
func numbers(value []byte) []uint16 {
	list := make([]uint16, len(value)/2)
	for i := range list {
		list[i] = binary.LittleEndian.Uint16(value[2*i:])
	}
	return list
}

// state reads the boot settings.
func (v efiVariables) state() (efiBoot, error) {
	s := efiBoot{known: true, entries: map[uint16][]byte{}}
	_, order, err := v.read("BootOrder")
	if err != nil {
		return efiBoot{}, err
	}
	s.order = numbers(order)
	if _, current, err := v.read("BootCurrent"); err == nil && len(current) == 2 {
		s.booted, s.hasBoot = numbers(current)[0], true
	}
	files, err := filepath.Glob(filepath.Join(v.dir, "Boot[0-9A-F][0-9A-F][0-9A-F][0-9A-F]"+efiGlobal))
	if err != nil {
		return efiBoot{}, err
	}
	for _, file := range files {
		name := strings.TrimSuffix(filepath.Base(file), efiGlobal)
		var number uint16
		if _, err := fmt.Sscanf(name, "Boot%04X", &number); err != nil {
			continue
		}
		if _, value, err := v.read(name); err == nil {
			s.entries[number] = value
		}
	}
	return s, nil
}

// keepFirst returns the new boot order, with the entry that started this boot in front. before has the settings
// before the scripts ran.
//
// If the machine was started from a disk, by kexec or by an iPXE on the disk, the first entry of the old order
// stays in front. If a script has deleted the entry and created the same entry again, keepFirst finds the entry
// by its content. If the entry is missing, the first network entry takes its place.
func keepFirst(before, now efiBoot) []uint16 {
	first := before.booted
	if !before.hasBoot || isDisk(before.entries[first]) {
		if len(before.order) == 0 {
			return now.order
		}
		first = before.order[0]
	}
	want := before.entries[first]
	candidates := append([]uint16{first}, now.order...)
	at := slices.IndexFunc(candidates, func(n uint16) bool { return want != nil && bytes.Equal(now.entries[n], want) })
	if at < 0 {
		at = slices.IndexFunc(candidates, func(n uint16) bool { return isNetwork(now.entries[n]) })
	}
	if at < 0 {
		return now.order
	}
	first = candidates[at]
	rest := slices.DeleteFunc(slices.Clone(now.order), func(n uint16) bool { return n == first })
	return append([]uint16{first}, rest...)
}

// withCards moves the entries behind the first one that boot in the same way from the other cards of the node. Entries for other
// protocols stay, because each of them would delay a boot from the disk.
func withCards(order []uint16, entries map[uint16][]byte, cards []net.HardwareAddr) []uint16 {
	if len(order) == 0 {
		return order
	}
	wanted := protocolOf(entries[order[0]], cards)
	if wanted == nil {
		return order
	}
	var front, rest []uint16
	for _, n := range order {
		if slices.Equal(protocolOf(entries[n], cards), wanted) {
			front = append(front, n)
		} else {
			rest = append(rest, n)
		}
	}
	return append(front, rest...)
}

// protocolOf returns the kinds of the nodes from the MAC address on, or nil if the entry boots from none of the cards.
func protocolOf(entry []byte, cards []net.HardwareAddr) (kinds []uint16) {
	for _, n := range nodesOf(entry) {
		isCard := func(mac net.HardwareAddr) bool { return n.kind == macNode && bytes.HasPrefix(n.data, mac) }
		if kinds != nil || slices.ContainsFunc(cards, isCard) {
			kinds = append(kinds, n.kind)
		}
	}
	return kinds
}

// macNode is the kind of a node with a MAC address.
const macNode = 0x030b

// Types and subtypes of device path nodes (UEFI 2.10, section 10.3).
func isDisk(entry []byte) bool {
	return hasNode(entry, 0x0401, 0x0301, 0x0302, 0x0312, 0x0317) && // hard drive partition, ATAPI, SCSI, SATA, NVMe
		!hasNode(entry, 0x0305) && !isNetwork(entry) // a USB stick may have an iPXE for booting from the network
}

func isNetwork(entry []byte) bool {
	return hasNode(entry, macNode, 0x030c, 0x030d, 0x0318) // IPv4, IPv6, URI
}

// hasNode reports whether the device path of a boot entry has a node of one of the kinds.
func hasNode(entry []byte, kinds ...uint16) bool {
	return slices.ContainsFunc(nodesOf(entry), func(n node) bool { return slices.Contains(kinds, n.kind) })
}

// node is a part of a device path. Its kind has the type and the subtype.
type node struct {
	kind uint16
	data []byte
}

// nodesOf returns the device path of a boot entry, whose format is EFI_LOAD_OPTION (UEFI 2.10, section 3.1.3).
func nodesOf(entry []byte) (nodes []node) {
	if len(entry) < 8 {
		return nil
	}
	size := int(binary.LittleEndian.Uint16(entry[4:]))
	at := 6
	for at+1 < len(entry) && (entry[at] != 0 || entry[at+1] != 0) { // the description, in UTF-16
		at += 2
	}
	if at += 2; at > len(entry) {
		return nil
	}
	for path := entry[at:min(len(entry), at+size)]; len(path) >= 4; {
		kind, length := binary.BigEndian.Uint16(path), int(binary.LittleEndian.Uint16(path[2:]))
		if length < 4 || length > len(path) {
			return append(nodes, node{kind: kind})
		}
		nodes = append(nodes, node{kind, path[4:length]})
		path = path[length:]
	}
	return nodes
}

// BootOrder protects the boot order of the firmware from the scripts of a group.
type BootOrder struct {
	WorkDir string             // for a mount point
	Cards   []net.HardwareAddr // of a node with several boot cards, which all stay before the disks
	Log     *slog.Logger
	before  efiBoot // the settings before the first script
}

// Remember reads the boot settings before the first script runs. Later calls do nothing.
func (b *BootOrder) Remember() {
	if b.before.known {
		return
	}
	err := withVariables(b.WorkDir, func(v efiVariables) (err error) {
		b.before, err = v.state()
		return err
	})
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		b.Log.Warn("cannot read the boot order of the firmware", "err", err)
	}
}

// Restore restores the network as the first boot entry. The installation of a boot loader puts the
// boot loader first in the boot order of UEFI, and the machine would not boot from the network again. The
// firmware is only written if the order must change.
func (b *BootOrder) Restore() {
	if !b.before.known {
		return
	}
	err := withVariables(b.WorkDir, func(v efiVariables) error {
		now, err := v.state()
		if err != nil {
			return fmt.Errorf("read the boot order of the firmware: %w", err)
		}
		order := withCards(keepFirst(b.before, now), now.entries, b.Cards)
		if slices.Equal(order, now.order) {
			return nil
		}
		attributes, _, err := v.read("BootOrder")
		if err != nil {
			return err
		}
		var value []byte
		for _, n := range order {
			value = binary.LittleEndian.AppendUint16(value, n)
		}
		if err := v.write("BootOrder", attributes, value); err != nil {
			return fmt.Errorf("put the network first in the boot order of the firmware: %w", err)
		}
		b.Log.Info("restored the network as first boot entry", "entry", fmt.Sprintf("Boot%04X", order[0]))
		return nil
	})
	if err != nil {
		b.Log.Warn("cannot restore the boot order: the machine may boot from its disk", "err", err)
	}
}

// withVariables mounts efivarfs and calls do. On a machine without UEFI it returns fs.ErrNotExist.
func withVariables(workDir string, do func(efiVariables) error) error {
	if _, err := os.Stat("/sys/firmware/efi"); err != nil {
		return err
	}
	dir := filepath.Join(workDir, "efivars")
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	if err := unix.Mount("efivarfs", dir, "efivarfs", unix.MS_NOSUID|unix.MS_NODEV|unix.MS_NOEXEC, ""); err != nil {
		return fmt.Errorf("mount efivarfs: %w", err)
	}
	defer unix.Unmount(dir, unix.MNT_DETACH) //nolint:errcheck // cannot fail
	return do(efiVariables{dir})
}
