package boot

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"strings"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
)

// script returns a script for GRUB.
func (h signedFiles) script(q signedRequest) (string, error) {
	s := h.site(remote(q.Request))
	switch q.file {
	case "files.cfg":
		if v, ok := s.Inventory.Version(q.URL.Query().Get("version")); ok && h.canBoot(v) {
			return "set luna_files=1\n", nil
		}
		return "", fmt.Errorf("this head does not hold that version (yet): %w", fs.ErrNotExist)
	case "menu.cfg":
		var menu grubScript
		for n := range s.Inventory.Nodes() {
			if n.MAC == "" && len(menu.Names) < maxMenu {
				menu.Names = append(menu.Names, n.Name)
			} else if n.MAC == "" {
				menu.Omitted++
			}
		}
		return render("grub-menu", menu), nil
	case "boot.cfg":
		if err := h.delayOf(q.mac, q.ticket); err != nil {
			return "", fmt.Errorf("this head %w: %w", err, fs.ErrNotExist)
		}
		return h.bootScript(q), nil
	}
	_, loader := h.chain(q)
	if loader == nil {
		return "", errNoChain
	}
	return render("grub-first", newGRUBScript(waiting(s, q), q.dir(), loader)), nil
}

// waiting returns the data of a script that asks the heads again. The list also has the failed heads, because GRUB cannot ask
// DHCP for a new list.
func waiting(s Site, q signedRequest) script {
	_, all := s.heads(q.mac, s.At, nil)
	return script{Heads: all, MAC: q.mac}
}

// bootScript returns the script that boots the machine, or that prints why the machine must wait. In the query, loader is the
// version from which GRUB came, and failed is STEP-VERSION if GRUB has given up a version.
func (h signedFiles) bootScript(q signedRequest) string {
	query := q.URL.Query()
	loader, ok := h.View().Version(query.Get("loader"))
	if !ok {
		return render("grub-restart", script{Reason: "the version of this GRUB was deleted"})
	}
	refusal := h.identify(q)
	s := h.site(remote(q.Request))
	s.processor = map[string]string{"x64": "amd64", "aa64": "arm64"}[q.arch]
	wait := newGRUBScript(waiting(s, q), q.dir(), loader)
	n, ok := s.Inventory.NodeByMAC(q.mac)
	if !ok {
		wait.Reason = refusal
		return render("grub-unknown", wait)
	}
	report := s.bootRequest(n)
	if isLocal(report) { // see program
		return render("grub-restart", script{Reason: n.Name + " " + inventory.MessageLocalBoot})
	}
	data, err := grubKernel(s, n, q.ticket)
	if step, version, _ := strings.Cut(query.Get("failed"), "-"); err == nil && version == data.Version {
		// An unknown machine may have got the shim of another distribution.
		if ipxe, own := h.chain(q); ipxe || own != nil && own.SecureBoot.Shim.SHA256 != loader.SecureBoot.Shim.SHA256 {
			return render("grub-restart", script{Reason: "the kernel of " + n.Name + " needs another shim"})
		}
		v, _ := s.Inventory.Version(version) // exists, because the node boots it
		err, wait.Retry = errors.New(grubFailure(step, data.Image, v)), !v.SecureBoot.UnsignedKernel
	}
	if err != nil {
		report = plan.Report{Stage: inventory.StageRequest, Failed: true, Message: err.Error()}
	}
	if q.Method != http.MethodHead {
		h.reportScript(s, n, report)
	}
	if report.Failed {
		wait.Node, wait.Reason = n.Name, report.Message
		return render("grub-wait", wait)
	}
	boot := newGRUBScript(data, q.dir(), loader)
	boot.Words = grubWords(data.Args)
	if data.SmallInitrd {
		boot.Card = cardsOf(s.Inventory, n)
	}
	return render("grub-boot", boot)
}

// isLocal reports whether the node of the report boots from its disk.
func isLocal(r plan.Report) bool { return r.Message == inventory.MessageLocalBoot }

// identify makes an unknown machine a node, by the name in node= or by its switch port. The result says why the name was
// refused. GRUB never renews its lease, so each request of a waiting machine does.
func (h signedFiles) identify(q signedRequest) (refusal string) {
	inv, from := h.View(), remote(q.Request)
	if _, known := inv.NodeByMAC(q.mac); known || q.Method == http.MethodHead {
		return ""
	}
	if l, ok := inv.LeaseAt(from); ok && l.MAC == q.mac && h.RenewLease != nil {
		ctx, cancel := context.WithTimeout(q.Context(), bindTimeout)
		defer cancel()
		h.RenewLease(ctx, l)
	}
	name := q.URL.Query().Get("node")
	if name == "" {
		h.AssignByPort(q.Context(), q.mac)
		return ""
	}
	n, ok := inv.Node(name)
	if !ok {
		return inventory.NotFound("node", name).Text
	}
	if _, err := claim(q.Context(), h.Handler, n, q.mac, from); err != nil {
		return err.Error()
	}
	return ""
}
