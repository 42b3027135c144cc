package boot

import (
	"net/http"

	"github.com/clustervision/luna/inventory"
)

// This file keeps a head that may have old settings from beginning an installation. It refuses the request and reports nothing, so
// iPXE, GRUB and the installer ask the other heads and then repeat the request, all in the same boot.

// delayOf returns why a machine gets no boot script yet, or nil. Call it before View, because the delay ends with a newer state.
func (h *Handler) delayOf(mac inventory.MAC, ticket string) error {
	reason := h.Delay()
	if reason == nil {
		return nil
	}
	inv := h.View()
	n, isNode := inv.NodeByMAC(mac)
	if !isNode || sparesDisks(inv, n, ticket) {
		return nil
	}
	return reason
}

// sparesDisks reports whether a node boots from its disk, or starts a netboot entry that does not write to the disks.
func sparesDisks(inv *inventory.Inventory, n *inventory.Node, ticket string) bool {
	if entry, ok := netbootOf(inv, n, ticket); ok {
		return !entry.MayWrite()
	}
	return inv.BootsLocally(n)
}

// delays refuses a request if there is a reason for a delay, and reports whether there is.
func delays(w http.ResponseWriter, reason error) bool {
	if reason != nil {
		refuse(w, http.StatusServiceUnavailable, "this head %v", reason)
	}
	return reason != nil
}
