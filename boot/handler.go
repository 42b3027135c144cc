package boot

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net/http"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"github.com/clustervision/luna/boot/racks"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/templates"
	"github.com/clustervision/luna/plan"
)

// HandlerConfig connects a Handler to its head. Only Delay, Live, Parts, RenewLease, StartNetboot, Sent and Now are optional.
type HandlerConfig struct {
	// View returns the current state of this head.
	View func() *inventory.Inventory
	// Current reports whether View is up to date. While it is not, machines are sent to the other heads,
	// because the settings of their nodes may have changed. Current may wait for a newer state, so call View after it.
	Current func() bool
	// Delay returns why this head begins no installation yet, or nil. The text continues "this head".
	Delay func() error
	// Live reports whether a head, by name, is alive and serves nodes. Nil: all heads are.
	Live func(head string) bool
	// Files has the artifacts and the installers of this head.
	Files *Files
	// Parts returns the list of the parts of an artifact, for other heads. Nil: heads download whole artifacts.
	Parts func(ctx context.Context, sha256 string) ([]byte, error)
	// Queue limits the downloads of kernels and initrds.
	Queue *Queue
	// Loaders returns the installed loaders. They are served by TFTP, and under /boot for UEFI HTTP boot.
	Loaders func() Loaders
	// Tracker answers /announce and /scrape.
	Tracker http.Handler
	// Torrent returns the .torrent file of an artifact with the trackers of the given heads ("address:port").
	// The error is fs.ErrNotExist if there is no such artifact.
	Torrent func(sha256 string, heads []string) ([]byte, error)
	// BindMAC assigns the MAC address to the node and returns when View contains the change. from is the address
	// of the machine that requests the change.
	BindMAC func(ctx context.Context, node string, mac inventory.MAC, from netip.Addr) error
	// AssignByPort assigns the MAC address of an unknown machine to the node that is configured for the switch port of
	// the machine, and reports whether View contains the change.
	AssignByPort func(ctx context.Context, mac inventory.MAC) bool
	// RenewLease extends the lease of an unknown machine if the lease ends soon. GRUB does not ask DHCP again.
	RenewLease func(ctx context.Context, lease *inventory.Lease)
	// StartNetboot commits the start of a netboot entry. Nil: only entries that need no record start.
	StartNetboot func(ctx context.Context, c inventory.StartNetboot, from netip.Addr) error
	// Report receives the reports of nodes. It may block for some seconds, until the end of an installation is
	// stored.
	Report func(node *inventory.Node, r plan.Report)
	// Sent is called when a node gets a boot script or a plan from the inventory. part is inventory.SentScript or inventory.SentPlan.
	Sent   func(inv *inventory.Inventory, node *inventory.Node, part string)
	Logger *slog.Logger
	// Now returns the time, for tests. Nil: time.Now.
	Now func() time.Time
}

// Handler answers the HTTP requests of nodes:
//
//	/luna?step=boot               the iPXE menu (Site.Menu)
//	/luna?step=discovery          the boot script for the machine with one of the MAC addresses in hwdata=
//	/luna?step=install            the install script, for people; with status=, a report in the form of Luna 1.2
//	/plan?node=N                  the install plan; status 304 if If-None-Match contains the ETag of the plan
//	/status?node=N                receives a Report
//	/boot/VERSION/vmlinuz         kernel of an image version; also available under the file name of Luna 1.2
//	/boot/VERSION/initrd          initrd of an image version; likewise
//	/boot/VERSION/initrd/TICKET   the initrd with the installer, and the boot token for the node of the machine
//	/boot/VERSION/shim.efi        the shim of an image version, for iPXE
//	/sb/..., /grub/...            signed boot loaders, and the scripts for GRUB: see signedFiles
//	/boot/LOADER                  undionly.kpxe, snponly.efi, ...
//	/netboot/ENTRY/FILE           a file of a netboot entry; without FILE, its script
//	/netboot-failed/ENTRY         the report of iPXE about a failed entry
//	/artifacts/SHA256             any artifact, with ranges
//	/artifacts/SHA256/parts       the list of its parts, only for heads
//	/torrents/SHA256.torrent      the .torrent file of an artifact
//	/announce, /scrape            the tracker
//
// Two kinds of credentials protect the secrets of a node from its ordinary users. A boot ticket (see NewTicket)
// proves that the request comes from the firmware of the machine. Without a ticket, only the menu and the masked
// install script are available. If a ticket is refused, the machine asks the next head, and finally DHCP. A boot
// token (see Token) gives access to the plan, the status, artifacts and torrents. The source address of a request
// proves nothing.
type Handler struct {
	HandlerConfig
	mux    *http.ServeMux
	setups templates.Cache
	racks  racks.Cache
}

// NewHandler returns a Handler.
func NewHandler(c HandlerConfig) *Handler {
	if c.Now == nil {
		c.Now = time.Now
	}
	if c.Delay == nil {
		c.Delay = func() error { return nil }
	}
	if c.Sent == nil {
		c.Sent = func(*inventory.Inventory, *inventory.Node, string) {}
	}
	if c.StartNetboot == nil {
		c.StartNetboot = func(context.Context, inventory.StartNetboot, netip.Addr) error { return errors.ErrUnsupported }
	}
	h := &Handler{HandlerConfig: c, mux: http.NewServeMux()}
	h.mux.HandleFunc("/luna", h.luna)
	h.mux.HandleFunc("GET /plan", h.plan)
	h.mux.HandleFunc("POST /status", h.status)
	h.mux.HandleFunc("GET /boot/{version}/vmlinuz", h.kernel)
	h.mux.HandleFunc("GET /boot/{version}/initrd", h.initrd)
	h.mux.HandleFunc("GET /boot/{version}/initrd/{ticket}", h.initrdWithToken)
	h.mux.HandleFunc("GET /boot/{version}/shim.efi", signedFiles{h}.shim)
	h.mux.HandleFunc("GET /boot/{name}", h.bootFile)
	h.mux.HandleFunc("GET /netboot/{entry}/{file...}", netbootFiles{h}.file)
	h.mux.HandleFunc("GET /netboot-failed/{entry}", netbootFiles{h}.failed)
	h.mux.HandleFunc("GET /artifacts/{sha256}", h.artifact)
	h.mux.HandleFunc("GET /artifacts/{sha256}/parts", func(w http.ResponseWriter, r *http.Request) { serveParts(h, w, r) })
	h.mux.HandleFunc("GET /torrents/{file}", h.torrent)
	h.mux.Handle("/announce", c.Tracker)
	h.mux.Handle("/scrape", c.Tracker)
	return h
}

// ServeHTTP answers one request.
func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch r.Method {
	case http.MethodGet, http.MethodHead, http.MethodPost:
		if isSigned(r.URL.Path) {
			signedFiles{h}.ServeHTTP(w, r)
			return
		}
		h.mux.ServeHTTP(w, r)
	default:
		w.Header().Set("Allow", "GET, HEAD, POST")
		refuse(w, http.StatusMethodNotAllowed, "only GET, HEAD and POST are answered here")
	}
}

// refuse answers with an error message of one line.
func refuse(w http.ResponseWriter, code int, format string, args ...any) {
	http.Error(w, fmt.Sprintf(format, args...), code)
}

// send answers with a body and its length. iPXE needs the length to show the progress and to detect a truncated
// answer.
func send(w http.ResponseWriter, contentType string, body []byte) {
	w.Header().Set("Content-Type", contentType)
	w.Header().Set("Content-Length", strconv.Itoa(len(body)))
	w.Write(body) //nolint:errcheck,gosec // the client has closed the connection; no answer is HTML
}

const plain = "text/plain; charset=utf-8"

// current reports whether the state of this head is up to date, and refuses the request if not. A head that has just
// started may have an empty state. A boot menu from an empty state lists no heads, so the machine could never ask the
// next head.
func (h *Handler) current(w http.ResponseWriter) bool {
	if _, ok := h.View().Cluster(); ok && h.Current() {
		return true
	}
	refuse(w, http.StatusServiceUnavailable, "this head has not caught up with the cluster yet: ask another head")
	return false
}

// site returns the state for the reply to a machine with the address.
func (h *Handler) site(from netip.Addr) Site {
	s := Site{Inventory: h.View(), Live: h.Live}
	if network, ok := s.Inventory.NetworkOf(from); ok {
		s.At = network.Prefix
	}
	return s
}

// remote returns the source address of the request; zero if the address is unknown.
func remote(r *http.Request) netip.Addr {
	a, _ := netip.ParseAddrPort(r.RemoteAddr)
	return a.Addr().Unmap()
}

// node returns the node with the name in node=, or refuses the request.
func (h *Handler) node(w http.ResponseWriter, r *http.Request, inv *inventory.Inventory) (*inventory.Node, bool) {
	name := r.URL.Query().Get("node")
	if name == "" {
		refuse(w, http.StatusBadRequest, "the name of the node is missing: node=NAME")
		return nil, false
	}
	n, ok := inv.Node(name)
	if !ok {
		refuse(w, http.StatusBadRequest, "%s", inventory.NotFound("node", name).Text)
	}
	return n, ok
}

// machine returns the MAC address of the machine to which the ticket was given.
func (h *Handler) machine(ticket string) (inventory.MAC, error) {
	c, ok := h.View().Cluster()
	if !ok {
		return "", ErrTicketWrong
	}
	return CheckTicket(c.Secrets, ticket, h.Now())
}

// token returns the boot token of a request. The token may belong to any node.
func (h *Handler) token(r *http.Request, inv *inventory.Inventory) (Token, error) {
	c, ok := inv.Cluster()
	if !ok {
		return Token{}, ErrTokenWrong
	}
	sent, _ := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
	t, err := ParseToken(c.Secrets, strings.TrimSpace(sent))
	if err != nil {
		return Token{}, err
	}
	from, err := netip.ParseAddrPort(r.RemoteAddr)
	if t.Kind != HeadToken && (err != nil || from.Port() >= firstUnprivilegedPort) {
		return Token{}, ErrTokenPort
	}
	return t, nil
}

// firstUnprivilegedPort is the first port that every user of a machine can use.
const firstUnprivilegedPort = 1024

// checkToken returns the boot token of a request. The token must be for the present machine and the present boot of the node.
func (h *Handler) checkToken(r *http.Request, inv *inventory.Inventory, n *inventory.Node) (Token, error) {
	t, err := h.token(r, inv)
	switch {
	case err != nil:
		return t, err
	case t.Kind == HeadToken || t.Node != n.ID:
		return t, ErrTokenWrong
	case t.Machine != inv.StoredStatus(n.ID).Machine: // also on a head with an older state, whose plan is for the earlier machine
		return t, ErrTokenMachine
	case t.Card != "" && !n.HasMAC(t.Card):
		return t, ErrTokenCard
	case isOtherMachine(inv, n, remote(r)):
		return t, ErrTokenElsewhere
	case t.Boots < inv.FinishedBoots(n.ID): // a higher number comes from a head with a newer state
		return t, ErrTokenExpired
	}
	return t, nil
}

// isOtherMachine reports whether a request comes from the range for unknown machines, although the node has a fixed address. The
// installer asks DHCP if no card has the MAC address of its node. It keeps the address when the heads lose its lease, as in a restore.
func isOtherMachine(inv *inventory.Inventory, n *inventory.Node, from netip.Addr) bool {
	network, ok := inv.NetworkOf(from)
	isInRange := ok && network.Range.Contains(from)
	lease, isLeased := inv.LeaseAt(from)
	isOwnLease := isLeased && n.HasMAC(lease.MAC)
	hasFixedAddress := n.MAC != "" && Site{Inventory: inv}.bootAddress(n).IsValid()
	return isInRange && hasFixedAddress && !isOwnLease
}

// mayFetch reports whether the request may have artifacts, and refuses the request if not. Heads and booting nodes
// may fetch artifacts.
func (h *Handler) mayFetch(w http.ResponseWriter, r *http.Request) bool {
	inv := h.View()
	t, err := h.token(r, inv)
	if err == nil && t.Kind != HeadToken {
		n, ok := inv.NodeByID(t.Node)
		if !ok {
			err = ErrTokenWrong
		} else {
			_, err = h.checkToken(r, inv, n)
		}
	}
	if err != nil {
		unauthorized(w, err)
	}
	return err == nil
}

func unauthorized(w http.ResponseWriter, err error) {
	w.Header().Set("WWW-Authenticate", `Bearer realm="luna boot"`)
	refuse(w, http.StatusUnauthorized, "%v", err)
}

func (h *Handler) torrent(w http.ResponseWriter, r *http.Request) {
	sha, ok := strings.CutSuffix(r.PathValue("file"), ".torrent")
	if !ok || !inventory.IsSHA256(sha) {
		refuse(w, http.StatusNotFound, "no such torrent: a torrent is /torrents/SHA256.torrent")
		return
	}
	if !h.mayFetch(w, r) {
		return
	}
	s := h.site(remote(r))
	heads, _ := s.heads("", s.At, nil)
	body, err := h.Torrent(sha, heads)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		refuse(w, http.StatusNotFound, "no artifact of that hash is known")
	case err != nil:
		h.Logger.Error("cannot make a torrent file", "err", err)
		refuse(w, http.StatusInternalServerError, "the torrent cannot be made: %v", err)
	default:
		send(w, "application/x-bittorrent", body)
	}
}
