package boot

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/clustervision/luna/internal/released"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/templates"
	"github.com/clustervision/luna/plan"
)

// unmarkedFormat is the format of release 2.2.0, the last one whose installer does not name its format.
const unmarkedFormat = 11

// errOldInstaller has status 401, after which an installer restarts its machine.
var errOldInstaller = errors.New(released.OldInstaller + ": reset the node, or wait until it restarts in ten minutes")

// plan answers with the install plan of a node.
func (h *Handler) plan(w http.ResponseWriter, r *http.Request) {
	if !h.current(w) || delays(w, h.Delay()) {
		return
	}
	s := h.site(remote(r))
	n, ok := h.node(w, r, s.Inventory)
	if !ok {
		return
	}
	if _, err := h.checkToken(r, s.Inventory, n); err != nil {
		unauthorized(w, fmt.Errorf("node '%s': %w", n.Name, err))
		return
	}
	format := cmp.Or(plan.InstallerFormat([]byte(r.UserAgent())), unmarkedFormat)
	if format < s.Inventory.Format() {
		h.Report(n, plan.Report{Stage: plan.StageRequest, Failed: true, Message: errOldInstaller.Error()}) // the installer would tell only after ten minutes
		unauthorized(w, errOldInstaller)
		return
	}
	s.racks = h.racks.Of(s.Inventory)
	p, err := s.Plan(n, r.URL.Query().Get("version"))
	if err != nil {
		refuse(w, http.StatusNotFound, "%v", err)
		return
	}
	if v, _ := s.Inventory.Version(p.ImageVersion); format == unmarkedFormat && hasOlderInstaller(v) {
		unauthorized(w, errOldInstaller) // a head of the previous release may still answer
		return
	}
	p.Setup = h.setup(s.Inventory, n)
	p.Microcode = microcodeOf(s.Inventory, n, p.ImageVersion)
	body, err := json.Marshal(p)
	if err != nil {
		h.Logger.Error("cannot encode the install plan", "node", n.Name, "err", err)
		refuse(w, http.StatusInternalServerError, "the plan of node '%s' cannot be encoded: %v", n.Name, err)
		return
	}
	// After a failed installation, a node polls its plan every few seconds and starts again when the plan changes.
	tag := fmt.Sprintf(`"%x"`, sha256.Sum256(body))
	w.Header().Set("ETag", tag)
	if r.Header.Get("If-None-Match") == tag {
		w.WriteHeader(http.StatusNotModified)
		return
	}
	h.Sent(s.Inventory, n, inventory.SentPlan)
	send(w, "application/json", append(body, '\n'))
}

// hasOlderInstaller reports whether a version contains an installer from before 2.2.0, which would ignore parts of the plan. A head of
// 2.2.0 still sends that installer to nodes.
func hasOlderInstaller(v *inventory.ImageVersion) bool {
	const featureOfPreviousRelease = "mac"
	hasInstaller := v.TokenInInitrd || v.Features != nil
	return hasInstaller && !slices.Contains(v.Features, featureOfPreviousRelease)
}

// setup returns the files and the accounts of a node, or nil. They can be secret, so only the plan for an installer has them.
func (h *Handler) setup(inv *inventory.Inventory, n *inventory.Node) *plan.Setup {
	if inv = inv.Trying(inv.HeldFiles(n)); !templates.Needed(inv, n) {
		return nil
	}
	setup, problems := h.setups.For(inv).Setup(n)
	for _, problem := range problems {
		h.Logger.Warn("cannot render a file", "node", n.Name, "problem", problem)
	}
	return &setup
}
