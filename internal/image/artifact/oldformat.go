package artifact

import (
	"encoding/binary"
	"io"
	"os"
)

// HasOldTrailer reports whether a file is a tree that release e94f7f4 has packed. The trailer of such a tree has 8 bytes of
// data, and only the installer of the same release accepts the trailer.
func HasOldTrailer(path string) bool {
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	var header [2]uint32
	_, err = f.Seek(-16, io.SeekEnd)
	return err == nil && binary.Read(f, binary.LittleEndian, &header) == nil && header == [2]uint32{trailerMagic, 8}
}
