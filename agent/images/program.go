package images

import (
	"debug/pe"
	"encoding/binary"
	"os"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan/uefica"
)

// efiMachines has iPXE's names for the machine types of PE files.
var efiMachines = map[uint16]string{
	pe.IMAGE_FILE_MACHINE_I386: "i386", pe.IMAGE_FILE_MACHINE_AMD64: "x86_64", pe.IMAGE_FILE_MACHINE_ARM64: "arm64",
	pe.IMAGE_FILE_MACHINE_RISCV64: "riscv64", pe.IMAGE_FILE_MACHINE_LOONGARCH64: "loong64",
}

// describeUpload finds out which firmware can start a file. It reads only the headers, because package pe refuses the symbol
// tables of some kernels.
func describeUpload(path, sha256 string) (inventory.UploadFacts, error) {
	const linuxMagicAt, headerOffsetAt, subsystemAt = 0x202, 0x3c, 92
	facts := inventory.UploadFacts{SHA256: sha256}
	f, err := os.Open(path)
	if err != nil {
		return facts, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return facts, err
	}
	read := func(offset int64, n int) []byte {
		b := make([]byte, n)
		_, _ = f.ReadAt(b, offset) // a short file gives zeros
		return b
	}
	facts.Size = info.Size()
	facts.Linux = string(read(linuxMagicAt, 4)) == "HdrS"
	header := int64(binary.LittleEndian.Uint32(read(headerOffsetAt, 4)))
	isPE := string(read(0, 2)) == "MZ" && string(read(header, 4)) == "PE\x00\x00"
	subsystem := binary.LittleEndian.Uint16(read(header+subsystemAt, 2))
	if isPE && subsystem >= pe.IMAGE_SUBSYSTEM_EFI_APPLICATION { // lower numbers are for Windows
		facts.EFI = efiMachines[binary.LittleEndian.Uint16(read(header+4, 2))]
		facts.Signed = uefica.IsSigned(f)
	}
	return facts, nil
}
