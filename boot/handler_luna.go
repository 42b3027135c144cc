package boot

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"regexp"
	"strings"
	"time"

	"github.com/clustervision/luna/boot/method"
	"github.com/clustervision/luna/internal/released"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/plan/problem"
)

const (
	bindTimeout = 5 * time.Second // for the change of a MAC address; also the timeout of iPXE in the menu

	maxReportBody = 64 << 10 // bytes of a report
	maxReportText = 4 << 10  // bytes of the message that are kept, from its end
	maxReportWord = 64       // bytes of Version, of Run and of the kind of a problem
	maxProblem    = 500      // bytes that are kept of the text and of the subject of a problem
)

// stageRE matches the names of stages that Luna 1.2 accepted, with a limited length.
var stageRE = regexp.MustCompile(`^[ a-zA-Z0-9.\-_]{1,64}$`)

// luna answers /luna, which has the steps of Luna 1.2.
func (h *Handler) luna(w http.ResponseWriter, r *http.Request) {
	if !h.current(w) {
		return
	}
	switch step := r.URL.Query().Get("step"); step {
	case "boot":
		h.menu(w, r)
	case "discovery":
		h.discovery(w, r)
	case "install":
		h.install(w, r)
	case "":
		refuse(w, http.StatusBadRequest, "the step is missing: step=boot, step=discovery or step=install")
	default:
		refuse(w, http.StatusBadRequest, "step '%s' is unknown: step=boot, step=discovery or step=install", step)
	}
}

func (h *Handler) menu(w http.ResponseWriter, r *http.Request) {
	q := r.URL.Query()
	ticket := q.Get("ticket")
	mac, _ := inventory.ParseMAC(q.Get("mac")) // without a MAC address, iPXE inserts its own into the menu
	if ticket != "" {
		var err error
		if mac, err = h.machine(ticket); err != nil {
			refuse(w, http.StatusForbidden, "%v", err)
			return
		}
		if _, known := h.View().NodeByMAC(mac); !known && r.Method != http.MethodHead && !q.Has("list") {
			h.AssignByPort(r.Context(), mac) // the menu of a node has a shorter timeout
		}
	}
	send(w, plain, []byte(h.site(remote(r)).Menu(mac, ticket, q.Get("list") != "")))
}

// discovery answers with the boot script for a machine. The ticket contains the MAC address of the NIC from which the
// machine boots. hwdata is a list of further MAC addresses, separated by '|'. As in Luna 1.2, words that are no MAC
// address are ignored. With node=, the name of the node is assigned to the machine first.
func (h *Handler) discovery(w http.ResponseWriter, r *http.Request) {
	q := r.URL.Query()
	if q.Get("hwdata") == "" {
		refuse(w, http.StatusBadRequest, "the hardware addresses are missing: hwdata=MAC|MAC|...")
		return
	}
	kind := q.Get("type")
	if kind != "" && kind != "ipxe" && kind != "syslinux" {
		refuse(w, http.StatusNotFound, "type '%s' is unknown: ipxe or syslinux", kind)
		return
	}
	ticket := q.Get("ticket")
	mac, err := h.machine(ticket)
	if err != nil {
		refuse(w, http.StatusForbidden, "%v", err)
		return
	}
	if q.Has("node") && !h.bind(w, r, mac) {
		return
	}
	if delays(w, h.delayOf(mac, ticket)) {
		return
	}
	s := h.site(remote(r))
	n, ok := s.Inventory.NodeByMAC(mac)
	if !ok {
		if n, ok = nodeWithNIC(s.Inventory, q.Get("hwdata")); ok {
			send(w, plain, []byte(s.OtherNICScript(n, ticket)))
			return
		}
		// Only firmware gets boot tickets. Therefore a BMC on the same port never becomes the node.
		if r.Method != http.MethodHead && h.AssignByPort(r.Context(), mac) {
			s = h.site(remote(r))
			n, ok = s.Inventory.NodeByMAC(mac)
		}
		if !ok {
			refuse(w, http.StatusNotFound, "no node has one of these hardware addresses: luna node set NODE mac=MAC")
			return
		}
	}
	if entry, ok := netbootOf(s.Inventory, n, ticket); ok && kind != "syslinux" {
		netbootFiles{h}.start(w, r, s, n, entry)
		return
	}
	s.processor = processors[q.Get("arch")]
	if r.Method != http.MethodHead {
		h.reportScript(s, n, s.bootRequest(n))
	}
	if kind != "syslinux" {
		send(w, plain, []byte(s.BootScript(n, ticket)))
		return
	}
	config, err := s.Syslinux(n, ticket)
	if err != nil {
		refuse(w, http.StatusNotFound, "%v", err)
		return
	}
	send(w, plain, []byte(config))
}

// nodeWithNIC returns the first node that has one of the MAC addresses in hwdata.
func nodeWithNIC(inv *inventory.Inventory, hwdata string) (*inventory.Node, bool) {
	for field := range strings.SplitSeq(hwdata, "|") {
		if mac, err := inventory.ParseMAC(field); err == nil {
			if n, ok := inv.NodeByMAC(mac); ok {
				return n, true
			}
		}
	}
	return nil, false
}

// bootRequest returns the report that the node has requested its boot script. The report has failed if the node
// cannot boot.
func (s Site) bootRequest(n *inventory.Node) plan.Report {
	r := plan.Report{Stage: inventory.StageRequest}
	if s.sendsToDisk(n) {
		r.Message = inventory.MessageLocalBoot
	} else if data, err := s.kernel(n, masked); err != nil {
		r.Failed, r.Message = true, err.Error()
	} else if n.Service {
		r.Message = released.Service
	} else if method.NoInstallerStarted(s.Inventory, n) {
		r.CompleteInitrd = data.Version
	}
	return r
}

// reportScript reports the request for a boot script, and the settings in the script.
func (h *Handler) reportScript(s Site, n *inventory.Node, r plan.Report) {
	h.Report(n, r)
	if !r.Failed && !isLocal(r) {
		h.Sent(s.Inventory, n, inventory.SentScript)
	}
}

// bind assigns the MAC address from a boot ticket to the node with the name in node=, or refuses the request.
func (h *Handler) bind(w http.ResponseWriter, r *http.Request, mac inventory.MAC) bool {
	n, ok := h.node(w, r, h.View())
	if !ok || r.Method == http.MethodHead {
		return ok
	}
	code, err := claim(r.Context(), h, n, mac, remote(r))
	if err != nil {
		refuse(w, code, "%v", err)
	}
	return err == nil
}

// claim assigns the MAC address of a machine to a node. code is the HTTP status for an error. Two conditions protect the
// existing nodes. The node must have no MAC address: only an administrator can replace the machine of a node. And
// the request must come from the address that the heads have leased to this machine.
func claim(ctx context.Context, h *Handler, n *inventory.Node, mac inventory.MAC, from netip.Addr) (code int, _ error) {
	lease, leased := h.View().LeaseAt(from)
	switch {
	case n.HasMAC(mac):
		return 0, nil
	case n.MAC != "":
		h.Logger.Warn("a machine selected the name of another machine in the boot menu", "node", n.Name, "mac", mac, "addr", from)
		return http.StatusForbidden, fmt.Errorf("node '%s' is the machine with %s: luna node set %s mac=%s", n.Name, n.MAC, n.Name, mac)
	case !leased || lease.MAC != mac:
		return http.StatusForbidden, fmt.Errorf("%s is not the address that the heads gave to %s: luna node set %s mac=%s", from, mac, n.Name, mac)
	}
	ctx, cancel := context.WithTimeout(ctx, bindTimeout)
	defer cancel()
	if err := h.BindMAC(ctx, n.Name, mac, from); err != nil {
		h.Logger.Warn("cannot assign a MAC address from the boot menu", "node", n.Name, "mac", mac, "addr", from, "err", err)
		return http.StatusServiceUnavailable, fmt.Errorf("node '%s' cannot be given %s: %w", n.Name, mac, err)
	}
	h.Logger.Info("MAC address assigned from the boot menu", "node", n.Name, "mac", mac, "addr", from)
	if claimed, ok := h.View().NodeByMAC(mac); ok {
		h.Report(claimed, plan.Report{Stage: state.StageMACAssigned})
	}
	return 0, nil
}

// install answers with the install script. With status= it receives a report in the form of Luna 1.2.
func (h *Handler) install(w http.ResponseWriter, r *http.Request) {
	s := h.site(remote(r))
	n, ok := h.node(w, r, s.Inventory)
	if !ok {
		return
	}
	token, err := h.checkToken(r, s.Inventory, n)
	installer := err == nil && r.Method != http.MethodHead
	if q := r.URL.Query(); q.Has("status") {
		// As in Luna 1.2, a report that is not accepted is dropped without an error.
		if stage := q.Get("status"); installer && stageRE.MatchString(stage) {
			h.Report(n, token.finish(plan.Report{Stage: stage}))
		}
		send(w, plain, nil)
		return
	}
	if installer && delays(w, h.Delay()) {
		return
	}
	p, err := s.Plan(n, "")
	if err != nil {
		refuse(w, http.StatusNotFound, "%v", err)
		return
	}
	detail := Masked
	if installer {
		detail = Full
		h.Report(n, plan.Report{Stage: plan.StageRequest, Version: p.ImageVersion})
	}
	send(w, plain, []byte(InstallScript(p, detail)))
}

// status receives a report of the installer.
func (h *Handler) status(w http.ResponseWriter, r *http.Request) {
	inv := h.View()
	n, ok := h.node(w, r, inv)
	if !ok {
		return
	}
	token, refused := h.checkToken(r, inv, n)
	if refused != nil && !errors.Is(refused, ErrTokenExpired) {
		unauthorized(w, fmt.Errorf("node '%s': %w", n.Name, refused))
		return
	}
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxReportBody))
	if err != nil {
		refuse(w, http.StatusBadRequest, "the report cannot be read: %v", err)
		return
	}
	var report plan.Report
	if err := json.Unmarshal(body, &report); err != nil {
		refuse(w, http.StatusBadRequest, "the report is not valid JSON: %v", err)
		return
	}
	// The token expires with the last report of an installation. If the answer was lost, the node repeats the report.
	// Therefore an expired token is still valid for reports of the last run.
	last, ok := inv.Status(n.ID)
	repeated := ok && report.Run != "" && report.Run == last.Run && token.Boots+1 == last.FinishedBoots
	if refused != nil && !repeated {
		unauthorized(w, fmt.Errorf("node '%s': %w", n.Name, refused))
		return
	}
	if err := limitReport(&report, n.Name); err != nil {
		refuse(w, http.StatusBadRequest, "%v", err)
		return
	}
	h.Report(n, token.finish(h.site(remote(r)).withIgnored(n, report)))
	w.WriteHeader(http.StatusNoContent)
}

// withIgnored adds a problem to the report of a success, if root=compressed or fips=1 had no effect.
func (s Site) withIgnored(n *inventory.Node, r plan.Report) plan.Report {
	if r.Stage != plan.StageSuccess {
		return r
	}
	in, err := s.installation(n, r.Version)
	if err != nil {
		return r
	}
	all := problem.Join(r.Problems, r.Topics)
	g, _ := s.Inventory.GroupByID(n.Group) // exists, because the node has a version
	for _, text := range method.NotCompressed(s.Inventory, g, n, in.version) {
		all = append(all, problem.New(problem.CompressedRoot, "", text))
	}
	if err := method.CheckFIPS(in.image.Name, in.image.OSImageSettings); err != nil { // stored by an earlier release
		all = append(all, problem.New(problem.FIPS, "", err.Error()))
	}
	r.Problems, r.Topics = problem.Split(all)
	return r
}

// limitReport checks a report and truncates long texts, because every head stores the reports of all nodes.
func limitReport(r *plan.Report, node string) error {
	if !stageRE.MatchString(r.Stage) {
		return fmt.Errorf("'%s' cannot name a stage: use up to 64 letters, digits, blanks, '.', '_' and '-'", first(r.Stage, 64))
	}
	if len(r.Version) > maxReportWord || len(r.Run) > maxReportWord {
		return fmt.Errorf("the version or the run of the report is longer than %d bytes", maxReportWord)
	}
	if r.BMC != nil {
		if err := inventory.BMCLogin(*r.BMC).Validate(node); err != nil {
			return err
		}
	}
	r.Percent = min(max(r.Percent, 0), 100)
	r.Message = r.Message[max(0, len(r.Message)-maxReportText):]
	cut := func(text string, n int) string { return strings.ToValidUTF8(first(text, n), "") }
	problems := problem.Limit(problem.Join(r.Problems, r.Topics), problem.Max)
	for i, p := range problems {
		kind := problem.Kind(cut(string(p.Kind), maxReportWord))
		problems[i] = problem.New(kind, cut(p.Subject, maxProblem), cut(p.Text, maxProblem))
	}
	r.Problems, r.Topics = problem.Split(problems)
	return nil
}

// first returns the first n bytes of a text.
func first(s string, n int) string { return s[:min(n, len(s))] }
