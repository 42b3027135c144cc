package boot

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/netip"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/clustervision/luna/internal/sendfile"
	"github.com/clustervision/luna/inventory"
)

// IsFirmwareFile reports whether the path of a URL leads to a loader, a kernel, an initrd or a file of a netboot entry.
func IsFirmwareFile(path string) bool {
	return strings.HasPrefix(path, "/boot/") || strings.HasPrefix(path, "/netboot/") || strings.HasPrefix(path, "/"+SignedPrefix)
}

func (h *Handler) kernel(w http.ResponseWriter, r *http.Request) {
	if v, ok := h.version(w, r); ok {
		h.serve(h.Queue.Response(w, r, h.View()), r, v.Kernel)
	}
}

func (h *Handler) initrd(w http.ResponseWriter, r *http.Request) {
	if v, ok := h.version(w, r); ok {
		h.serve(h.Queue.Response(w, r, h.View()), r, v.Initrd)
	}
}

// version returns the image version in the path, or refuses the request.
func (h *Handler) version(w http.ResponseWriter, r *http.Request) (*inventory.ImageVersion, bool) {
	v, ok := h.View().Version(r.PathValue("version"))
	if !ok {
		refuse(w, http.StatusNotFound, "no osimage has a version '%s'", r.PathValue("version"))
	}
	return v, ok
}

// initrdWithToken answers with the initrd that a machine boots, which has the boot token for
// the machine's node. Ordinary users of the node cannot read the initrd, but they can read the kernel command line.
//
// With card=, the bus ID of a network card, the answer is the small initrd for this card. For an unknown card, the answer is
// the complete initrd. With cpu=, the initrd has only the microcode for these CPUs.
func (h *Handler) initrdWithToken(w http.ResponseWriter, r *http.Request) {
	mac, err := h.machine(r.PathValue("ticket"))
	if err != nil {
		refuse(w, http.StatusForbidden, "%v", err)
		return
	}
	inv := h.View()
	n, ok := inv.NodeByMAC(mac)
	if !ok {
		refuse(w, http.StatusNotFound, "no node has the MAC address %s", mac)
		return
	}
	if entry, ok := netbootOf(inv, n, r.PathValue("ticket")); ok {
		refuse(w, http.StatusForbidden, "node '%s' boots netboot entry '%s', which gets no boot token", n.Name, entry.Name)
		return
	}
	v, ok := h.version(w, r)
	if !ok {
		return
	}
	query := r.URL.Query()
	initrd, err := h.Files.Initrd(v, InitrdRequest{newToken(inv, n, mac), query.Get("card"), query.Get("cpu")})
	if err != nil {
		refuse(w, http.StatusNotFound, "%v: ask another head", err)
		return
	}
	defer initrd.Close()
	w.Header().Set("Content-Type", "application/octet-stream")
	queued := h.Queue.Response(sendfile.Response{ResponseWriter: w}, r, inv)
	http.ServeContent(queued, r, "", time.Time{}, initrd)
}

// bootFile serves loaders. It also serves kernels and initrds under their file names in Luna 1.2.
func (h *Handler) bootFile(w http.ResponseWriter, r *http.Request) {
	name := r.PathValue("name")
	if path, ok := h.Loaders().lookup(name); ok {
		http.ServeFile(w, r, path)
		return
	}
	inv := h.View()
	for image := range inv.OSImages() {
		if v, ok := inv.BootVersion(image.ID); ok {
			switch name {
			case image.Name + "-vmlinuz-" + v.KernVer:
				h.serve(h.Queue.Response(w, r, inv), r, v.Kernel)
				return
			case image.Name + "-initramfs-" + v.KernVer:
				h.serve(h.Queue.Response(w, r, inv), r, v.Initrd)
				return
			}
		}
	}
	refuse(w, http.StatusNotFound, "no loader, kernel or initrd has that name")
}

func (h *Handler) artifact(w http.ResponseWriter, r *http.Request) {
	if !inventory.IsSHA256(r.PathValue("sha256")) {
		refuse(w, http.StatusNotFound, "an artifact is /artifacts/SHA256, in lower case hex")
		return
	}
	if h.mayFetch(w, r) {
		h.serve(w, r, inventory.Artifact{SHA256: r.PathValue("sha256")}) // without a size: the client verifies the hash
	}
}

// serve answers with an artifact. The content of an artifact never changes, so its hash is the ETag, and the
// answer has no modification time.
func (h *Handler) serve(w http.ResponseWriter, r *http.Request, a inventory.Artifact) {
	f, err := h.Files.Open(a)
	if err != nil {
		refuse(w, http.StatusNotFound, "%v: ask another head", err)
		return
	}
	defer f.Close()
	w.Header().Set("ETag", `"`+a.SHA256+`"`)
	w.Header().Set("Content-Type", "application/octet-stream")
	http.ServeContent(w, r, "", time.Time{}, f)
}

// OpenTFTP returns the file with the name for the machine with the address, for the TFTP server. The files are the
// loaders, first/TICKET for iPXE, pxelinux.cfg/TICKET for petitboot, and those of signedFiles. For unknown names the error is
// fs.ErrNotExist. A name is never used as a path.
func (h *Handler) OpenTFTP(name string, from netip.Addr) (io.ReadSeekCloser, error) {
	if path, ok := h.Loaders().lookup(name); ok {
		return os.Open(path)
	}
	if isSigned(name) || strings.HasPrefix(name, "boot/") {
		return signedFiles{h}.openTFTP(name, from)
	}
	if !h.Current() {
		return nil, fmt.Errorf("%s: this head has not caught up with the cluster yet: %w", name, fs.ErrNotExist)
	}
	kind, ticket, _ := strings.Cut(name, "/")
	kind += "/"
	ticket, networkID, _ := strings.Cut(ticket, "/")
	mac, err := h.machine(ticket)
	if err != nil || kind != firstPrefix && kind != ConfigPrefix {
		return nil, fmt.Errorf("%s: %w", name, fs.ErrNotExist)
	}
	if err := h.delayOf(mac, ticket); err != nil && kind == ConfigPrefix {
		return nil, fmt.Errorf("%s: this head %w: %w", name, err, fs.ErrNotExist)
	}
	s := h.site(from)
	if kind == firstPrefix {
		id, _ := strconv.ParseUint(networkID, 10, 64) // only with IPv6
		if network, ok := s.Inventory.NetworkByID(inventory.ID(id)); ok {
			s.At = network.Prefix
		}
		return memoryFile{strings.NewReader(s.FirstScript(mac, ticket))}, nil
	}
	n, ok := s.Inventory.NodeByMAC(mac)
	if !ok && h.AssignByPort(context.Background(), mac) {
		s = h.site(from)
		n, ok = s.Inventory.NodeByMAC(mac)
	}
	if !ok {
		return nil, fmt.Errorf("%s: no node has the MAC address %s: %w", name, mac, fs.ErrNotExist)
	}
	h.reportScript(s, n, s.bootRequest(n))
	config, err := s.Syslinux(n, ticket)
	if err != nil {
		return nil, err
	}
	return memoryFile{strings.NewReader(config)}, nil
}

// memoryFile is a file in memory.
type memoryFile struct{ *strings.Reader }

func (memoryFile) Close() error { return nil }
