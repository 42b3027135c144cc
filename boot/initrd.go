package boot

import (
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"sync"

	"github.com/clustervision/luna/internal/install/excerpt"
	"github.com/clustervision/luna/internal/install/microcode"
	"github.com/clustervision/luna/smallinitrd"
)

// maxInitrds limits an initrdCache. A cluster has few combinations of versions, cards and CPUs, but a client can invent more.
const maxInitrds = 1024

// initrdCache remembers which parts of a file make the initrd for a kind of machine. To find the parts, a head reads hundreds of
// headers of drivers and of microcode.
type initrdCache struct {
	mu    sync.Mutex
	parts map[[sha256.Size]byte]excerpt.Parts
}

// open returns the initrd for a node, after an archive with its token. The file has the small initrd, or the complete initrd if
// card is empty. An error closes the file.
func (c *initrdCache) open(f *os.File, token, card, cpus string) (*excerpt.File, error) {
	parts, err := c.partsOf(f, card, cpus)
	if err != nil {
		f.Close()
		return nil, err
	}
	return excerpt.Join(excerpt.Bytes(tokenArchive(token)), parts).Open(f), nil
}

func (c *initrdCache) partsOf(f *os.File, card, cpus string) (excerpt.Parts, error) {
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	// The time changes when the head replaces a damaged file. The hash limits the size of the values from the client.
	key := sha256.Sum256(fmt.Appendf(nil, "%q %d %q %q", f.Name(), info.ModTime().UnixNano(), card, cpus))
	c.mu.Lock()
	parts, ok := c.parts[key]
	c.mu.Unlock()
	if ok {
		return parts, nil
	}
	if card == "" {
		parts = microcode.Parts(io.NewSectionReader(f, 0, info.Size()), cpus)
	} else if parts, err = smallinitrd.Parts(f, card, cpus); err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.parts == nil || len(c.parts) >= maxInitrds {
		c.parts = map[[sha256.Size]byte]excerpt.Parts{}
	}
	c.parts[key] = parts
	return parts, nil
}
