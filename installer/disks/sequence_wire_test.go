package disks

import (
	"bytes"
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"time"

	"github.com/cavaliergopher/cpio"

	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/plan"
)

type report = inventory.NodeStatus

// wire connects the machines to the real HTTP handler of the heads, which decides about tokens, plans and reports.
type wire struct {
	handler  *boot.Handler
	accepted []report // by the handler, during the present request
}

// installers supplies any file with the mark of an installer.
var installers = &boot.Installers{Path: "../../plan/boot.go"}

func (w *world) startHandler() {
	w.handler = boot.NewHandler(boot.HandlerConfig{
		View:    w.View,
		Current: func() bool { return true },
		Files:   &boot.Files{Path: func(string) (string, bool) { return os.DevNull, true }, Installers: installers},
		Tracker: http.NotFoundHandler(),
		Logger:  slog.New(slog.DiscardHandler),
		Now:     func() time.Time { return w.now },
		Report:  func(n *inventory.Node, r plan.Report) { w.accepted = append(w.accepted, w.recordOf(n, r)) },
	})
}

func (w *world) recordOf(n *inventory.Node, r plan.Report) report {
	s := state.OfReport(w.View(), n, r)
	s.Time = w.now
	return report{Name: n.Name, Status: s}
}

func (w *world) store(r report) {
	w.must(w.commit(inventory.RecordStatus{Statuses: []report{r}}))
}

// caller is what an installer has from its kernel command line, its initrd and its network.
type caller struct {
	nodeName, token string
	address         netip.Addr
}

func (w *world) request(c caller, method, path string, body []byte) *httptest.ResponseRecorder {
	r, err := http.NewRequestWithContext(w.t.Context(), method, path+"?node="+c.nodeName, bytes.NewReader(body))
	w.must(err)
	r.RemoteAddr = netip.AddrPortFrom(c.address, 900).String()
	r.Header.Set("Authorization", "Bearer "+c.token)
	r.Header.Set("User-Agent", plan.InstallerMark)
	answer := httptest.NewRecorder()
	w.accepted = nil
	w.handler.ServeHTTP(answer, r)
	return answer
}

// initrdFor downloads the initrd as the firmware of a machine does.
func (w *world) initrdFor(mac inventory.MAC, version string) []byte {
	c, _ := w.View().Cluster()
	return w.request(caller{}, "GET", "/boot/"+version+"/initrd/"+boot.NewTicket(c.Secrets, mac, w.now), nil).Body.Bytes()
}

func (w *world) tokenIn(initrd []byte) string {
	archive := cpio.NewReader(bytes.NewReader(initrd))
	if _, err := archive.Next(); err != nil {
		w.t.Fatalf("the initrd has no token: %v: %s", err, initrd)
	}
	token, err := io.ReadAll(archive)
	w.must(err)
	return string(token)
}

// addressFor returns the address that DHCP gives to a machine, if any.
func (w *world) addressFor(mac inventory.MAC) netip.Addr {
	network, ok := w.View().Network("cluster")
	if !ok {
		return netip.Addr{}
	}
	if n, isNode := w.View().NodeByMAC(mac); isNode {
		address, _ := w.View().BootAddress(n, network.ID)
		return address
	}
	w.must(w.commit(inventory.LeaseAddress{Network: network.Name, MAC: mac, TTL: time.Hour}))
	lease, _ := w.View().Lease(network.ID, mac)
	return lease.Addr
}

// askForPlan returns the plan and the status of the answer.
func (w *world) askForPlan(c caller) (p plan.Plan, code int) {
	answer := w.request(c, "GET", "/plan", nil)
	for _, r := range w.accepted {
		w.store(r)
	}
	if answer.Code == http.StatusOK {
		w.must(json.Unmarshal(answer.Body.Bytes(), &p))
	} else {
		w.t.Logf("no plan: %s", bytes.TrimSpace(answer.Body.Bytes()))
	}
	return p, answer.Code
}

// send returns the record that the heads have made of a report. ok is false if they refuse the report.
func (w *world) send(c caller, r plan.Report) (_ report, ok bool) {
	body, err := json.Marshal(r)
	w.must(err)
	w.request(c, "POST", "/status", body)
	if w.accepted == nil {
		return report{}, false
	}
	return w.accepted[0], true
}
