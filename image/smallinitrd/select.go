package smallinitrd

import (
	"archive/zip"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/clustervision/luna/image/microcode"
	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/internal/sendfile"
)

// ErrUnknownCard is wrapped by the error of [Parts] for a network card without a driver in the small initrd.
var ErrUnknownCard = errors.New("the small initrd has no driver for the network card")

// Parts returns the parts of a small initrd for a network card, with the microcode for the CPUs of a hardware report, or for all if cpus
// is "". file was written by [Build]. busID is the value of the iPXE setting busid: the type of the bus, the vendor and the device, in hex
// digits with colons. busID can also be a list of such values with commas, if the card that boots is one of several.
func Parts(file *os.File, busID, cpus string) (sendfile.Parts, error) {
	info, err := file.Stat()
	if err != nil {
		return nil, err
	}
	parts, err := zip.NewReader(file, info.Size())
	if err != nil {
		return nil, err
	}
	table, err := parts.Open(driversEntry)
	if err != nil {
		return nil, err
	}
	cards, err := io.ReadAll(table)
	if err != nil {
		return nil, err
	}
	var names []string
	for id := range strings.SplitSeq(busID, ",") {
		found := entries(string(cards), id)
		if found == nil {
			return nil, fmt.Errorf("%w: '%s'", ErrUnknownCard, id)
		}
		names = append(names, slices.DeleteFunc(found, func(name string) bool { return slices.Contains(names, name) })...)
	}
	byName := map[string]*zip.File{}
	for _, f := range parts.File {
		byName[f.Name] = f
	}
	if byName[microcodeEntry] != nil { // the files of earlier releases have no microcode
		names = slices.Insert(names, 0, microcodeEntry)
	}
	var all sendfile.Parts
	for _, name := range names {
		part := byName[name]
		if part == nil {
			return nil, fmt.Errorf("the small initrd has no archive '%s'", name)
		}
		selected, err := selectFrom(file, part, cpus)
		if err != nil {
			return nil, err
		}
		all = sendfile.Join(all, selected)
	}
	return all, nil
}

// selectFrom returns what a machine with the CPUs needs from an archive of the file.
func selectFrom(file *os.File, part *zip.File, cpus string) (sendfile.Parts, error) {
	start, err := part.DataOffset()
	if err != nil {
		return nil, err
	}
	size := int64(part.CompressedSize64)
	if part.Name != microcodeEntry {
		return sendfile.Range(start, size), nil
	}
	return microcode.Parts(io.NewSectionReader(file, start, size), cpus), nil
}

// entries returns the names of the archives for a card, or nil if the table of the cards has no line for the card. A driver for
// all devices of a vendor has a line without the ID of a device.
func entries(cards, busID string) []string {
	const pci = "01"
	b := strings.Split(strings.ToLower(busID), ":")
	if len(b) != 5 || b[0] != pci {
		return nil
	}
	vendor, device := b[1]+b[2]+":", b[3]+b[4]
	var found []string
	for line := range strings.Lines(cards) {
		switch id, names, _ := strings.Cut(strings.TrimSpace(line), " "); id {
		case vendor + device, vendor:
			found = lists.AppendNew(found, baseEntry)
			found = lists.AppendNew(found, strings.Fields(names)...)
		}
	}
	return found
}
