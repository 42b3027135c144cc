package boot

import (
	"net/http"

	"github.com/clustervision/luna/inventory"
)

// serveParts answers another head with the list of the parts of an artifact. Nodes get no list, because the head must read the
// whole artifact for it.
func serveParts(h *Handler, w http.ResponseWriter, r *http.Request) {
	t, err := h.token(r, h.View())
	if err == nil && t.Kind != HeadToken {
		err = ErrTokenWrong
	}
	if err != nil {
		unauthorized(w, err)
		return
	}
	sum := r.PathValue("sha256")
	if _, ok := h.Files.Path(sum); !ok || !inventory.IsSHA256(sum) || h.Parts == nil {
		refuse(w, http.StatusNotFound, "this head does not hold that file (yet): ask another head")
		return
	}
	list, err := h.Parts(r.Context(), sum)
	if err != nil {
		h.Logger.Warn("cannot list the parts of an artifact", "file", sum, "err", err)
		refuse(w, http.StatusNotFound, "this head cannot read that file: ask another head")
		return
	}
	send(w, "application/octet-stream", list)
}
