package boot

import (
	"crypto/sha256"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"sync"

	"github.com/clustervision/luna/boot/method"
	"github.com/clustervision/luna/image/imagecheck"
	"github.com/clustervision/luna/image/microcode"
	"github.com/clustervision/luna/image/smallinitrd"
	"github.com/clustervision/luna/internal/sendfile"
	"github.com/clustervision/luna/inventory"
)

// maxInitrds limits the cache of Files. A cluster has few combinations of versions, cards and CPUs, but a client can invent more.
const maxInitrds = 1024

// Files opens the artifacts of a head, and joins the initrds that nodes boot. Its errors are for machines, which then ask the next head.
type Files struct {
	// Path returns the path of an artifact by its SHA-256 in lower-case hex. ok is false if the head does not hold the artifact.
	Path       func(sha256 string) (path string, ok bool)
	Installers *Installers
	Logger     *slog.Logger

	// parts remembers which parts of a file make the initrd for a kind of machine. To find the parts, a head reads hundreds of
	// headers of drivers and of microcode.
	mu    sync.Mutex
	parts map[[sha256.Size]byte]sendfile.Parts
}

// missingError is an fs.ErrNotExist with its own text.
type missingError string

func (e missingError) Error() string      { return string(e) }
func (missingError) Is(target error) bool { return target == fs.ErrNotExist }

// Open opens an artifact. A truncated file is an error, because firmware would boot a truncated kernel.
func (all *Files) Open(a inventory.Artifact) (*os.File, error) {
	path, ok := all.Path(a.SHA256)
	if !ok {
		return nil, missingError("this head does not hold that file (yet)")
	}
	f, err := os.Open(path)
	if err != nil {
		all.Logger.Error("cannot open an artifact", "path", path, "err", err)
		return nil, missingError("this head cannot read that file")
	}
	if st, err := f.Stat(); err != nil || a.Size > 0 && st.Size() != a.Size {
		f.Close()
		all.Logger.Error("the size of an artifact is wrong", "path", path, "size", a.Size, "err", err)
		return nil, missingError("this head's copy of that file is damaged")
	}
	return f, nil
}

// Architecture returns the architecture of a version, or "". Versions from before format 8 tell it only by their kernel.
func (all *Files) Architecture(v *inventory.ImageVersion) string {
	if v.Arch != "" {
		return v.Arch
	}
	kernel, _ := all.Path(v.Kernel.SHA256)
	return imagecheck.ArchitectureOf(kernel)
}

// InitrdRequest describes the initrd for one node.
type InitrdRequest struct {
	Token string // "": the caller puts the archive with the token in front
	Card  string // bus ID of the network card for the small initrd; "" or an unknown card selects the complete initrd
	CPUs  string // whose microcode the initrd has; "": all
}

// Initrd returns the initrd that a node boots: an archive with its token, an initrd of the version, and an archive with the installer
// of this head. The kernel unpacks them in this order, so the installer replaces the one that an earlier release has put into the version.
func (all *Files) Initrd(v *inventory.ImageVersion, r InitrdRequest) (*sendfile.File, error) {
	f, parts, err := all.storedInitrd(v, r)
	if err != nil {
		return nil, err
	}
	installer, size, err := all.installer(v)
	if err != nil {
		f.Close()
		all.Logger.Error("cannot add the installer to an initrd", "image", v.ID, "err", err)
		return nil, missingError("this head has no usable installer for that version")
	}
	if r.Token != "" {
		parts = sendfile.Join(sendfile.Bytes(tokenArchive(r.Token)), parts)
	}
	// Linux finds the end of an lz4 stream by four zeros, and expects a multiple of four bytes after an uncompressed archive.
	padding := sendfile.Bytes(make([]byte, 8-parts.Size()%4))
	return sendfile.Join(parts, padding, sendfile.Whole(1, size)).Open(f, installer), nil
}

func (all *Files) installer(v *inventory.ImageVersion) (_ *os.File, size int64, _ error) {
	program, err := all.Installers.find(all.Architecture(v))
	if err != nil {
		return nil, 0, err
	}
	f, err := program.open(v.Compression, all.Installers.Dir)
	if err != nil {
		return nil, 0, err
	}
	size, _ = f.Seek(0, io.SeekEnd) // cannot fail for a regular file
	return f, size, nil
}

// storedInitrd opens the small initrd if it has a driver for the card, and otherwise the complete initrd.
func (all *Files) storedInitrd(v *inventory.ImageVersion, r InitrdRequest) (*os.File, sendfile.Parts, error) {
	if r.Card != "" && method.HasSmallInitrd(v) {
		f, err := all.Open(v.SmallInitrd)
		if err != nil {
			return nil, nil, err
		}
		parts, err := all.partsOf(f, r.Card, r.CPUs)
		if err == nil {
			return f, parts, nil
		}
		f.Close()
		all.Logger.Info("sending the complete initrd", "image", v.ID, "err", err)
	}
	f, err := all.Open(v.Initrd)
	if err != nil {
		return nil, nil, err
	}
	parts, err := all.partsOf(f, "", r.CPUs)
	if err != nil {
		f.Close()
		return nil, nil, err
	}
	return f, parts, nil
}

// partsOf selects from a small initrd, or from a complete initrd if card is empty.
func (all *Files) partsOf(f *os.File, card, cpus string) (sendfile.Parts, error) {
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	// The time changes when the head replaces a damaged file. The hash limits the size of the values from the client.
	key := sha256.Sum256(fmt.Appendf(nil, "%q %d %q %q", f.Name(), info.ModTime().UnixNano(), card, cpus))
	all.mu.Lock()
	parts, ok := all.parts[key]
	all.mu.Unlock()
	if ok {
		return parts, nil
	}
	if card == "" {
		parts = microcode.Parts(io.NewSectionReader(f, 0, info.Size()), cpus)
	} else if parts, err = smallinitrd.Parts(f, card, cpus); err != nil {
		return nil, err
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.parts == nil || len(all.parts) >= maxInitrds {
		all.parts = map[[sha256.Size]byte]sendfile.Parts{}
	}
	all.parts[key] = parts
	return parts, nil
}
