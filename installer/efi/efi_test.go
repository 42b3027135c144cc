package efi

import (
	"bytes"
	"encoding/binary"
	"net"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"unicode/utf16"
)

// loadOption returns the value of a variable Boot#### with device path nodes of the given types and subtypes.
func loadOption(description string, nodes ...uint16) []byte {
	var path []byte
	for _, n := range append(nodes, 0x7fff) {
		path = binary.BigEndian.AppendUint16(path, n)
		path = binary.LittleEndian.AppendUint16(path, 8)
		path = append(path, 1, 2, 3, 4)
	}
	b := binary.LittleEndian.AppendUint32(nil, 1)
	b = binary.LittleEndian.AppendUint16(b, uint16(len(path)))
	for _, c := range append(utf16.Encode([]rune(description)), 0) {
		b = binary.LittleEndian.AppendUint16(b, c)
	}
	return append(b, path...)
}

var (
	pxe4    = loadOption("UEFI PXEv4", 0x0201, 0x0101, 0x030b, 0x030c)
	http4   = loadOption("UEFI HTTPv4", 0x0201, 0x0101, 0x030b, 0x030c, 0x0318)
	vendor  = loadOption("NIC.PxeDevice.1-1", 0x0104) // as some firmware names its network entries
	debian  = loadOption("debian", 0x0401, 0x0404)
	sata    = loadOption("UEFI disk", 0x0201, 0x0101, 0x0312)
	usb     = loadOption("USB stick", 0x0201, 0x0101, 0x0305, 0x0401)
	another = loadOption("rocky", 0x0401, 0x0404)
)

func TestWithCards(t *testing.T) {
	t.Parallel()
	// The data of the nodes of loadOption stands for the MAC address.
	ofCard := func(last byte, entry []byte) []byte {
		return bytes.ReplaceAll(entry, []byte{1, 2, 3, 4}, []byte{1, 2, 3, last})
	}
	entries := map[uint16][]byte{1: pxe4, 2: http4, 3: ofCard(5, pxe4), 4: ofCard(5, http4), 5: ofCard(6, pxe4), 6: debian, 7: vendor}
	cards := []net.HardwareAddr{{1, 2, 3, 4}, {1, 2, 3, 5}}
	for _, c := range []struct {
		name        string
		cards       []net.HardwareAddr
		order, want []uint16
	}{
		{"PXE", cards, []uint16{3, 6, 2, 1, 4, 5}, []uint16{3, 1, 6, 2, 4, 5}},
		{"HTTP", cards, []uint16{2, 6, 1, 3, 4}, []uint16{2, 4, 6, 1, 3}},
		{"one card", nil, []uint16{1, 6, 3}, []uint16{1, 6, 3}},
		{"switched off in the firmware", cards, []uint16{1, 6}, []uint16{1, 6}},
		{"an entry of the vendor", cards, []uint16{7, 6, 1}, []uint16{7, 6, 1}},
		{"no order", cards, nil, nil},
	} {
		if got := withCards(c.order, entries, c.cards); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}

func TestKeepFirst(t *testing.T) {
	t.Parallel()
	type entries = map[uint16][]byte
	state := func(booted int, order []uint16, all entries) efiBoot {
		return efiBoot{known: true, order: order, booted: uint16(max(0, booted)), hasBoot: booted >= 0, entries: all}
	}
	old := entries{1: pxe4, 2: http4, 3: sata}
	for _, c := range []struct {
		name        string
		before, now efiBoot
		want        []uint16
	}{
		{"grub in front", state(1, []uint16{1, 2, 3}, old), state(1, []uint16{6, 1, 2, 3}, entries{1: pxe4, 2: http4, 3: sata, 6: debian}), []uint16{1, 6, 2, 3}},
		{"nothing changed", state(1, []uint16{1, 2, 3}, old), state(1, []uint16{1, 2, 3}, old), []uint16{1, 2, 3}},
		{"the disk was first and empty", state(1, []uint16{3, 1}, old), state(1, []uint16{6, 3, 1}, entries{1: pxe4, 3: sata, 6: debian}), []uint16{1, 6, 3}},
		{"removed from the order", state(1, []uint16{1, 3}, old), state(1, []uint16{6}, entries{1: pxe4, 6: debian}), []uint16{1, 6}},
		{"deleted and made again", state(1, []uint16{1, 2}, old), state(1, []uint16{1, 4, 5}, entries{1: debian, 4: http4, 5: pxe4}), []uint16{5, 1, 4}},
		{"deleted, with another network entry", state(1, []uint16{1, 2}, old), state(1, []uint16{1, 4}, entries{1: debian, 4: http4}), []uint16{4, 1}},
		{"deleted, and none left", state(1, []uint16{1}, old), state(1, []uint16{1}, entries{1: debian}), []uint16{1}},
		{"kexec from the disk", state(6, []uint16{1, 6}, entries{1: pxe4, 6: debian}), state(6, []uint16{7, 1, 6}, entries{1: pxe4, 6: debian, 7: another}), []uint16{1, 7, 6}},
		{"iPXE on a USB stick", state(4, []uint16{3, 4}, entries{3: sata, 4: usb}), state(4, []uint16{6, 3, 4}, entries{3: sata, 4: usb, 6: debian}), []uint16{4, 6, 3}},
		{"an entry of the vendor", state(1, []uint16{1}, entries{1: vendor}), state(1, []uint16{6, 1}, entries{1: vendor, 6: debian}), []uint16{1, 6}},
		{"no BootCurrent", state(-1, []uint16{2, 3}, old), state(-1, []uint16{6, 2, 3}, entries{2: http4, 3: sata, 6: debian}), []uint16{2, 6, 3}},
	} {
		if got := keepFirst(c.before, c.now); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}

// TestEFIVariables uses files in the format of efivarfs.
func TestEFIVariables(t *testing.T) {
	t.Parallel()
	v := efiVariables{t.TempDir()}
	put := func(name string, value ...byte) {
		t.Helper()
		if err := os.WriteFile(filepath.Join(v.dir, name+efiGlobal), append([]byte{7, 0, 0, 0}, value...), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	put("BootOrder", 0x0a, 0x00, 0x01, 0x20)
	put("BootCurrent", 0x01, 0x20)
	put("Boot2001", pxe4...)
	put("Boot000A", debian...)
	s, err := v.state()
	if err != nil || !slices.Equal(s.order, []uint16{0x000a, 0x2001}) || !s.hasBoot || s.booted != 0x2001 || !isNetwork(s.entries[0x2001]) || !isDisk(s.entries[0x000a]) {
		t.Fatalf("got %+v, %v", s, err)
	}
	if err := v.write("BootOrder", []byte{7, 0, 0, 0}, []byte{0x01, 0x20, 0x0a, 0x00}); err != nil {
		t.Fatal(err)
	}
	if s, err := v.state(); err != nil || !slices.Equal(s.order, []uint16{0x2001, 0x000a}) {
		t.Errorf("after writing: %v, %v", s.order, err)
	}
	for n := range len(pxe4) { // damaged entries
		hasNode(pxe4[:n], 0x7fff)
	}
}
