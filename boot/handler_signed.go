package boot

import (
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/inventory"
)

// signedFiles serves the chain for Secure Boot, with the same names by TFTP and by HTTP:
//
//	sb/TICKET/ARCH/shimARCH.efi   the shim; beside it, GRUB or iPXE and MokManager under the names that shims use
//	sb/TICKET/ARCH/grub.cfg       the first script, which requests boot.cfg from the heads until the node boots
//	sb/TICKET/ARCH/boot.cfg       the boot script; with node=, the name of the node is assigned to the machine first
//	sb/TICKET/ARCH/files.cfg      confirms that the head has the kernel and the initrds of version=
//	sb/TICKET/ARCH/menu.cfg       the list of the nodes without a MAC address
//	grub/grub.cfg                 leads a GRUB with a fixed prefix to the first script
type signedFiles struct{ *Handler }

// signedRequest is a request for a file in the directory of a machine.
type signedRequest struct {
	*http.Request // made up for TFTP
	signedName
	mac inventory.MAC
}

// ServeHTTP gets requests before http.ServeMux, which would redirect the path with two slashes that a shim requests.
func (h signedFiles) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	f, err := h.open(r)
	if err != nil {
		// GRUB takes the body for the file, so the body is a comment. After an empty body, a shim waits for ever.
		refuse(w, http.StatusNotFound, "# %v", err)
		return
	}
	defer f.Close()
	kind := "application/efi" // UEFI HTTP boot checks the type
	if _, isScript := f.(memoryFile); isScript {
		kind = plain
	}
	w.Header().Set("Content-Type", kind)
	http.ServeContent(w, r, "", time.Time{}, f)
}

// open returns the file for a request.
func (h signedFiles) open(r *http.Request) (io.ReadSeekCloser, error) {
	q := signedRequest{Request: r, signedName: parseSigned(r.URL.Path)}
	switch q.file {
	case "":
		return nil, fs.ErrNotExist
	case startScript:
		return memoryFile{strings.NewReader(render("grub-start", nil))}, nil
	}
	if _, ok := h.View().Cluster(); !ok || !h.Current() {
		return nil, fmt.Errorf("this head has not caught up with the cluster yet: %w", fs.ErrNotExist)
	}
	var err error
	if q.mac, err = h.machine(q.ticket); err != nil && q.file == "boot.cfg" {
		return memoryFile{strings.NewReader(render("grub-restart", script{Reason: err.Error()}))}, nil
	} else if err != nil {
		return nil, fmt.Errorf("%w: %w", err, fs.ErrNotExist)
	}
	if !strings.HasSuffix(q.file, ".cfg") {
		return h.program(q, role(q.file))
	}
	text, err := h.script(q)
	return memoryFile{strings.NewReader(text)}, err
}

// chain returns the signed loaders for the machine. The version is nil unless this head holds a suitable GRUB.
func (h signedFiles) chain(q signedRequest) (ipxe bool, _ *inventory.ImageVersion) {
	inv := h.View()
	n, _ := inv.NodeByMAC(q.mac)
	c := chainOf(inv, h.Loaders(), n, q.arch)
	for _, v := range c.versions {
		if h.holds(v.SecureBoot.Shim, v.SecureBoot.GRUB) {
			return false, v
		}
	}
	return c.ipxe, nil
}

// holds reports whether this head has complete files of the artifacts. An empty artifact needs no file.
func (h signedFiles) holds(artifacts ...inventory.Artifact) bool {
	return !slices.ContainsFunc(artifacts, func(a inventory.Artifact) bool {
		if a.SHA256 == "" {
			return false
		}
		path, ok := h.Files.Path(a.SHA256)
		info, err := os.Stat(path)
		return !ok || err != nil || info.Size() != a.Size
	})
}

var errNoChain = fmt.Errorf("this head has no such signed boot loader for the machine (yet): %w", fs.ErrNotExist)

// program opens a signed program for the machine.
//
// A node that boots from its disk gets no shim, so the firmware continues with its next entry. The command exit of Debian's GRUB
// always reports a success, after which the firmware opens its menu.
func (h signedFiles) program(q signedRequest, r role) (io.ReadSeekCloser, error) {
	s := h.site(remote(q.Request))
	if n, ok := s.Inventory.NodeByMAC(q.mac); ok && r == roleShim {
		if report := s.bootRequest(n); isLocal(report) {
			if q.Method != http.MethodHead {
				h.Report(n, report)
			}
			return nil, fmt.Errorf("the node %s: %w", inventory.MessageLocalBoot, fs.ErrNotExist)
		}
	}
	ipxe, v := h.chain(q)
	if path := h.Loaders()[signedKey(q.arch, r)]; ipxe && path != "" {
		return os.Open(path)
	}
	if v == nil {
		return nil, errNoChain
	}
	return h.Files.Open(map[role]inventory.Artifact{roleShim: v.SecureBoot.Shim, roleLoader: v.SecureBoot.GRUB, roleMokManager: v.SecureBoot.MokManager}[r])
}

// shim answers with the shim of a version.
func (h signedFiles) shim(w http.ResponseWriter, r *http.Request) {
	if v, ok := h.version(w, r); ok && v.SecureBoot.Shim.SHA256 == "" {
		refuse(w, http.StatusNotFound, "version %s has no shim", v.ID)
	} else if ok {
		h.serve(w, r, v.SecureBoot.Shim)
	}
}

// canBoot reports whether this head has all that a node loads for a version.
func (h signedFiles) canBoot(v *inventory.ImageVersion) bool {
	return h.holds(v.Kernel, v.Initrd, v.SmallInitrd) && h.Files.Installers.Check(h.Files.Architecture(v)) == nil
}

// openKernel serves boot/VERSION/vmlinuz and boot/VERSION/initrd/TICKET by TFTP, for a GRUB without HTTP.
func (h signedFiles) openKernel(name, card, cpus string) (io.ReadSeekCloser, error) {
	inv := h.View()
	id, file, _ := strings.Cut(strings.TrimPrefix(name, "boot/"), "/")
	v, ok := inv.Version(id)
	if ok && file == "vmlinuz" {
		return h.Files.Open(v.Kernel)
	}
	ticket, isInitrd := strings.CutPrefix(file, "initrd/")
	mac, err := h.machine(ticket)
	n, isNode := inv.NodeByMAC(mac)
	if !ok || !isInitrd || err != nil || !isNode {
		return nil, fmt.Errorf("%s: %w", name, fs.ErrNotExist)
	}
	return h.Files.Initrd(v, InitrdRequest{newToken(inv, n, mac), card, cpus})
}

// openTFTP returns a file of signedFiles for a TFTP name, which can have a query like a URL.
func (h signedFiles) openTFTP(name string, from netip.Addr) (io.ReadSeekCloser, error) {
	r := &http.Request{Method: http.MethodGet, URL: new(url.URL), RemoteAddr: netip.AddrPortFrom(from, 0).String()}
	r.URL.Path, r.URL.RawQuery, _ = strings.Cut(name, "?")
	if !isSigned(name) {
		return h.openKernel(r.URL.Path, r.URL.Query().Get("card"), r.URL.Query().Get("cpu"))
	}
	return h.open(r)
}
