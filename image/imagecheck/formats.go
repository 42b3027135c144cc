package imagecheck

import (
	"bytes"
	"fmt"
	"io"
	"strings"

	"github.com/clustervision/luna/image/oci"
	"github.com/clustervision/luna/internal/shellword"
)

const (
	cpioCommand  = "mkdir DIR && cpio -idm --no-absolute-filenames -D DIR <FILE"
	guestCommand = "mkdir DIR && guestfish --ro -a FILE -i tar-out / - numericowner:true xattrs:true | tar -x --xattrs --xattrs-include='*' -C DIR"
	mountCommand = "mount -o loop,ro FILE /mnt && cp -a /mnt DIR && umount /mnt"
)

// formats has the files that an import cannot read. The first match decides: an ISO image can also have a partition table.
var formats = []struct {
	offset               int
	magic, name, command string
}{
	{0, "07070", "a cpio archive", cpioCommand},
	{0, "\xc7\x71", "a cpio archive", cpioCommand},
	{0, "hsqs", "a squashfs image", "unsquashfs -d DIR FILE"},
	{32, "SIF_MAGIC", "a SIF image of Apptainer or Singularity", "apptainer build --sandbox DIR FILE"},
	{0, "QFI\xfb", "a qcow2 disk image", guestCommand},
	{0, "KDMV", "a VMDK disk image", guestCommand},
	{0, "vhdxfile", "a VHDX disk image", guestCommand},
	{0, "PK\x03\x04", "a zip archive", "unzip -K -X -d DIR FILE"},
	{0, "\x04\x22\x4d\x18", "compressed with lz4", "mkdir DIR && lz4 -dc FILE | tar -x --numeric-owner -C DIR"},
	{32769, "CD001", "an ISO image, which has a root file system only if it is a live system", "mount -o loop,ro FILE /mnt && unsquashfs -d DIR /mnt/PATH_OF_THE_SQUASHFS"},
	{0, "XFSB", "an XFS file system", mountCommand},
	{1024, "\xe2\xe1\xf5\xe0", "an EROFS file system", mountCommand},
	{510, "\x55\xaa", "a raw disk image", guestCommand},
	{1080, "\x53\xef", "an ext2, ext3 or ext4 file system", mountCommand},
}

// OtherFormat returns an error with the format of a file that an import cannot read, and with the command that unpacks the file.
// The result is nil for a tar file and for an unknown format.
func OtherFormat(file string) error {
	start, compressor := plainStart(file)
	if hasMagic(start, 257, "ustar") {
		return nil
	}
	quoted := shellword.Quote(file)
	for _, f := range formats {
		if !hasMagic(start, f.offset, f.magic) {
			continue
		}
		name := f.name
		command := strings.ReplaceAll(f.command, "FILE", quoted)
		if compressor != "" {
			name += ", compressed with " + compressor
			command = compressor + " -dc <" + quoted + " >DIR.plain && " + strings.ReplaceAll(f.command, "FILE", "DIR.plain")
		}
		return fmt.Errorf("the file is %s, and not a tar file: as root, unpack it into a new directory DIR with `%s`, and run `luna osimage add NAME path=DIR`", name, command)
	}
	return nil
}

func hasMagic(data []byte, offset int, magic string) bool {
	return len(data) > offset && bytes.HasPrefix(data[offset:], []byte(magic))
}

// plainStart returns the first bytes of a file after decompression, and the program for its compression.
func plainStart(file string) (start []byte, compressor string) {
	start = readStart(file, 2<<20) // bzip2 needs a complete block
	r, compressor, err := oci.Decompress(bytes.NewReader(start))
	if err != nil {
		return nil, compressor
	}
	defer r.Close()
	start, _ = io.ReadAll(io.LimitReader(r, 64<<10)) // the input can end in the middle of the stream
	return start, compressor
}
