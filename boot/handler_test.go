package boot

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/plan/problem"
)

// server is a Handler that records the reports of nodes.
type server struct {
	*Handler
	mu      sync.Mutex
	inv     *inventory.Inventory
	reports []string
}

var clock = time.Date(2026, 9, 1, 12, 0, 0, 0, time.UTC)

func newServer(t *testing.T) *server {
	t.Helper()
	dir := t.TempDir()
	for digit, content := range map[string]string{"a": "the root", "b": "the kernel", "c": "the initrd"} {
		writeFile(t, filepath.Join(dir, hash(digit)), fmt.Appendf(nil, "%-1000s", content))
	}
	writeFile(t, dir+"/undionly.kpxe", []byte("a loader"))
	writeFile(t, dir+"/luna-install", []byte(plan.InstallerMark))
	s := &server{inv: fixture()}
	s.Handler = NewHandler(HandlerConfig{
		View: func() *inventory.Inventory { return s.inv },
		Files: &Files{Installers: &Installers{Path: dir + "/luna-install"}, Logger: slog.New(slog.DiscardHandler), Path: func(sha string) (string, bool) {
			path := filepath.Join(dir, sha)
			_, err := os.Stat(path)
			return path, err == nil
		}},
		Parts:   func(context.Context, string) ([]byte, error) { return []byte("the parts"), nil },
		Current: func() bool { return true },
		Queue:   new(Queue),
		Loaders: func() Loaders { return Loaders{"undionly.kpxe": dir + "/undionly.kpxe"} },
		Tracker: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, "tracker ", r.URL.Path) }),
		Torrent: func(sha string, heads []string) ([]byte, error) {
			switch sha {
			case hash("a"):
				return []byte(strings.Join(heads, " ")), nil
			case hash("b"):
				return nil, errors.New("disk full")
			}
			return nil, fs.ErrNotExist
		},
		BindMAC: func(_ context.Context, node string, mac inventory.MAC, _ netip.Addr) error {
			n, _ := s.inv.Node(node)
			moved := *n
			moved.MAC = mac
			tx := s.inv.Begin()
			tx.Put(&moved)
			s.inv = tx.Commit(s.inv.Index + 1)
			return nil
		},
		AssignByPort: func(context.Context, inventory.MAC) bool { return false },
		Report: func(n *inventory.Node, r plan.Report) {
			s.mu.Lock()
			defer s.mu.Unlock()
			report := fmt.Sprintf("%s %s %g", n.Name, r.Stage, r.Percent)
			if r.Failed {
				report += " failed: " + r.Message
			}
			s.reports = append(s.reports, report)
		},
		Logger: slog.New(slog.DiscardHandler),
		Now:    func() time.Time { return clock },
	})
	return s
}

// ask sends one request. Without a port in from, the request comes from a port that only root can use.
func (s *server) ask(method, target, from, token, body string) *http.Response {
	r := httptest.NewRequest(method, target, strings.NewReader(body))
	r.RemoteAddr = from
	if a, err := netip.ParseAddr(from); err == nil {
		r.RemoteAddr = netip.AddrPortFrom(a, 700).String()
	}
	if token != "" {
		r.Header.Set("User-Agent", plan.InstallerMark)
		r.Header.Set("Authorization", "Bearer "+token)
	}
	w := httptest.NewRecorder()
	s.ServeHTTP(w, r)
	return w.Result()
}

func read(t *testing.T, r *http.Response) string {
	t.Helper()
	b, err := io.ReadAll(r.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

const (
	fromNode1 = "10.30.0.1"
	fromNode2 = "10.30.0.2"
	fromHead  = "10.30.0.252"
	fromPool  = "10.30.128.1" // leased to 52:54:00:00:00:99
	stranger  = "10.30.200.1" // an address that the heads have not assigned
)

// nodeToken is a token of node001 before its first installation.
var nodeToken = Token{NodeToken, 51, 0, 0, ""}.String(secrets)

// bootedToken also names the card, like each token in an initrd.
var bootedToken = Token{NodeToken, 51, 0, 0, macOne}.String(secrets)

func ticketOf(mac inventory.MAC) string { return NewTicket(secrets, mac, clock) }

func TestHandler(t *testing.T) {
	const user = fromNode1 + ":40000"
	other := Token{NodeToken, 52, 0, 0, ""}.String(secrets)
	older := Token{2, 51, 0, 0, ""}.String(secrets) // from the kernel command line of release 2.2.0
	head := Token{Kind: HeadToken}.String(secrets)
	one, two, four, new := ticketOf(macOne), ticketOf(macTwo), ticketOf("52:54:00:00:00:04"), ticketOf(macNew)
	late := NewTicket(secrets, macOne, clock.Add(-48*time.Hour))
	for name, test := range map[string]struct {
		target, from, token string
		code                int
		want                string // text in the body; after '!': text that must not be in the body
		report              string
	}{
		"no step":                  {"/luna", stranger, "", 400, "the step is missing", ""},
		"unknown step":             {"/luna?step=dance", stranger, "", 400, "step 'dance' is unknown", ""},
		"menu":                     {"/luna?step=boot", stranger, "", 200, "\nitem node006 node006\n", ""},
		"menu of a known machine":  {"/luna?step=boot&ticket=" + one, fromNode1, "", 200, "\nprompt --key m", ""},
		"menu with its ticket":     {"/luna?step=boot&ticket=" + one, fromNode1, "", 200, "&ticket=" + one + "&hwdata=", ""},
		"menu without a ticket":    {"/luna?step=boot&mac=52:54:00:00:00:01", fromNode1, "", 200, "!ticket=", ""},
		"menu with an old ticket":  {"/luna?step=boot&ticket=" + late, fromNode1, "", 403, "must ask DHCP again", ""},
		"menu asks on its network": {"/luna?step=boot&mac=52:54:00:00:00:06", "fd00:30::6", "", 200, "http://[fd00:30::252]:7050/luna", ""},
		"menu of a bad MAC":        {"/luna?step=boot&mac=x;reboot", stranger, "", 200, "!reboot;", ""},

		"no hwdata":              {"/luna?step=discovery", fromNode1, "", 400, "hardware addresses are missing", ""},
		"known machine":          {"/luna?step=discovery&hwdata=|52-54-00-00-00-01|&ticket=" + one, fromNode1, "", 200, "/initrd/" + one, "node001 boot.request 0"},
		"no token on the line":   {"/luna?step=discovery&hwdata=|52-54-00-00-00-01|&ticket=" + one, fromNode1, "", 200, "!luna.token", "node001 boot.request 0"},
		"upper case":             {"/luna?step=discovery&hwdata=asset|AA:BB:CC:DD:EE:FF|52:54:00:00:00:0A|52:54:00:00:00:01&ticket=" + new, fromNode1, "", 200, "Luna: node001 boots from its NIC", ""},
		"unknown machine":        {"/luna?step=discovery&hwdata=" + string(macNew) + "&ticket=" + new, stranger, "", 404, "no node has one of these", ""},
		"unknown type":           {"/luna?step=discovery&hwdata=52:54:00:00:00:01&type=grub", fromNode1, "", 404, "type 'grub' is unknown", ""},
		"syslinux":               {"/luna?step=discovery&hwdata=x&type=syslinux&ticket=" + one, fromNode1, "", 200, "APPEND root=luna", "node001 boot.request 0"},
		"syslinux, not built":    {"/luna?step=discovery&hwdata=x&type=syslinux&ticket=" + four, stranger, "", 404, "is not built", "node004 boot.request 0 failed: osimage 'raw' is not built: luna osimage build raw"},
		"not built":              {"/luna?step=discovery&hwdata=x&ticket=" + four, stranger, "", 200, "osimage 'raw' is not built", "node004 boot.request 0 failed: osimage 'raw' is not built: luna osimage build raw"},
		"local boot":             {"/luna?step=discovery&hwdata=x&ticket=" + two, fromNode2, "", 200, "sanboot", "node002 boot.request 0"},
		"user of the node":       {"/luna?step=discovery&hwdata=52:54:00:00:00:01", user, "", 403, "only a machine that boots can ask for this", ""},
		"user, by IPv6":          {"/luna?step=discovery&hwdata=52:54:00:00:00:01", "[fe80::1%eth0]:40000", "", 403, "only a machine that boots can ask for this", ""},
		"user on a head":         {"/luna?step=discovery&hwdata=52:54:00:00:00:01", "127.0.0.1:40000", "", 403, "only a machine that boots can ask for this", ""},
		"with an old ticket":     {"/luna?step=discovery&hwdata=52:54:00:00:00:01&ticket=" + late, fromNode1, "", 403, "must ask DHCP again", ""},
		"with a made-up ticket":  {"/luna?step=discovery&hwdata=52:54:00:00:00:01&ticket=" + testTicket, fromNode1, "", 403, "must ask DHCP again", ""},
		"another node's machine": {"/luna?step=discovery&hwdata=52:54:00:00:00:01&ticket=" + two, fromNode2, "", 200, "node002 boots from its own disk", "node002 boot.request 0"},
		"booted from another NIC": {
			"/luna?step=discovery&hwdata=" + string(macNew) + "|52:54:00:00:00:01&ticket=" + new, fromPool, "", 200,
			"iseq ${net3/mac} 52:54:00:00:00:01 && set luna-nic net3", "",
		},

		"bind unknown node":         {"/luna?step=discovery&hwdata=x&node=nobody&ticket=" + new, fromPool, "", 400, "Object 'nobody' of type 'node' does not exist", ""},
		"bind without a ticket":     {"/luna?step=discovery&hwdata=52:54:00:00:00:99&node=node003", fromPool, "", 403, "only a machine that boots can ask for this", ""},
		"bind a name that is taken": {"/luna?step=discovery&hwdata=x&node=node001&ticket=" + new, fromPool, "", 403, "luna node set node001 mac=52:54:00:00:00:99", ""},
		"bind from elsewhere":       {"/luna?step=discovery&hwdata=x&node=node003&ticket=" + new, stranger, "", 403, "luna node set node003 mac=52:54:00:00:00:99", ""},
		"bind from another's lease": {"/luna?step=discovery&hwdata=x&node=node003&ticket=" + ticketOf("52:54:00:00:00:98"), fromPool, "", 403, "luna node set node003", ""},

		"install without node":      {"/luna?step=install", fromNode1, "", 400, "name of the node is missing", ""},
		"install of unknown node":   {"/luna?step=install&node=nobody", fromNode1, "", 400, "does not exist", ""},
		"install, not built":        {"/luna?step=install&node=node004", fromNode1, "", 404, "is not built", ""},
		"install, masked":           {"/luna?step=install&node=node001", fromNode1, "", 200, "!secret", ""},
		"install, from a head":      {"/luna?step=install&node=node001", fromHead, "", 200, "!secret", ""},
		"install, on a head":        {"/luna?step=install&node=node001", "127.0.0.1", "", 200, "!secret", ""},
		"install, with token":       {"/luna?step=install&node=node001", fromNode1, nodeToken, 200, hash("a"), "node001 install.request 0"},
		"1.2 status from the node":  {"/luna?step=install&node=node001&status=install.download", fromNode1, nodeToken, 200, "", "node001 install.download 0"},
		"1.2 status without token":  {"/luna?step=install&node=node001&status=install.success", fromNode1, "", 200, "", ""},
		"1.2 status on a head":      {"/luna?step=install&node=node001&status=install.success", "127.0.0.1", "", 200, "", ""},
		"1.2 status from another":   {"/luna?step=install&node=node001&status=install.success", fromNode2, other, 200, "", ""},
		"1.2 status, bad name":      {"/luna?step=install&node=node001&status=%3Cb%3E", fromNode1, nodeToken, 200, "", ""},
		"plan":                      {"/plan?node=node001", fromNode1, nodeToken, 200, `"image_version":"0123456789abcdef"`, ""},
		"plan of an old initrd":     {"/plan?node=node001", user, older, 401, "only from a port below 1024", ""},
		"plan without token":        {"/plan?node=node001", fromNode1, "", 401, "no boot token was sent", ""},
		"plan for a user":           {"/plan?node=node001", user, nodeToken, 401, "only from a port below 1024", ""},
		"plan with another's token": {"/plan?node=node001", fromNode1, other, 401, "not one of this node", ""},
		"plan with a head's token":  {"/plan?node=node001", fromHead, head, 401, "not one of this node", ""},
		"plan with a ticket":        {"/plan?node=node001", fromNode1, one, 401, "not one of this node", ""},
		"plan of unknown node":      {"/plan?node=nobody", fromNode1, nodeToken, 400, "does not exist", ""},

		"kernel":                   {"/boot/0123456789abcdef/vmlinuz", stranger, "", 200, "the kernel", ""},
		"initrd":                   {"/boot/0123456789abcdef/initrd", stranger, "", 200, "the initrd", ""},
		"initrd with a token":      {"/boot/0123456789abcdef/initrd/" + one, user, "", 200, bootedToken, ""},
		"initrd, old ticket":       {"/boot/0123456789abcdef/initrd/" + late, fromNode1, "", 403, "must ask DHCP again", ""},
		"initrd, masked ticket":    {"/boot/0123456789abcdef/initrd/" + masked, fromNode1, "", 403, "must ask DHCP again", ""},
		"initrd, unknown machine":  {"/boot/0123456789abcdef/initrd/" + new, fromNode1, "", 404, "no node has the MAC address", ""},
		"initrd, unknown version":  {"/boot/0000000000000000/initrd/" + one, fromNode1, "", 404, "no osimage has a version", ""},
		"kernel of no version":     {"/boot/0000000000000000/vmlinuz", stranger, "", 404, "no osimage has a version", ""},
		"kernel by its 1.2 name":   {"/boot/compute-vmlinuz-6.1.0-1-amd64", stranger, "", 200, "the kernel", ""},
		"initrd by its 1.2 name":   {"/boot/compute-initramfs-6.1.0-1-amd64", stranger, "", 200, "the initrd", ""},
		"kernel not built":         {"/boot/raw-vmlinuz-6.1.0-1-amd64", stranger, "", 404, "no loader, kernel or initrd", ""},
		"loader":                   {"/boot/undionly.kpxe", stranger, "", 200, "a loader", ""},
		"loader not there":         {"/boot/snponly.efi", stranger, "", 404, "no loader, kernel or initrd", ""},
		"artifact":                 {"/artifacts/" + hash("a"), fromNode1, nodeToken, 200, "the root", ""},
		"artifact for a head":      {"/artifacts/" + hash("a"), fromHead + ":40000", head, 200, "the root", ""},
		"artifact for a user":      {"/artifacts/" + hash("a"), user, nodeToken, 401, "only from a port below 1024", ""},
		"artifact without a token": {"/artifacts/" + hash("a"), "127.0.0.1", "", 401, "no boot token", ""},
		"artifact elsewhere":       {"/artifacts/" + hash("d"), fromNode1, nodeToken, 404, "ask another head", ""},
		"parts for a head":         {"/artifacts/" + hash("a") + "/parts", fromHead + ":40000", head, 200, "the parts", ""},
		"parts for a node":         {"/artifacts/" + hash("a") + "/parts", fromNode1, nodeToken, 401, "", ""},
		"parts without a token":    {"/artifacts/" + hash("a") + "/parts", stranger, "", 401, "no boot token", ""},
		"parts elsewhere":          {"/artifacts/" + hash("d") + "/parts", fromHead + ":40000", head, 404, "ask another head", ""},
		"artifacts are not listed": {"/artifacts/", stranger, "", 404, "", ""},
		"no path out":              {"/artifacts/..%2f..%2fetc%2fpasswd", stranger, "", 404, "an artifact is /artifacts/SHA256", ""},
		"torrent":                  {"/torrents/" + hash("a") + ".torrent", fromNode1, nodeToken, 200, "10.30.0.252:7050", ""},
		"torrent without a token":  {"/torrents/" + hash("a") + ".torrent", fromNode1, "", 401, "no boot token", ""},
		"torrent of nothing":       {"/torrents/" + hash("d") + ".torrent", fromNode1, nodeToken, 404, "no artifact of that hash", ""},
		"torrent that fails":       {"/torrents/" + hash("b") + ".torrent", fromNode1, nodeToken, 500, "disk full", ""},
		"torrent of no name":       {"/torrents/x", stranger, "", 404, "no such torrent", ""},
		"announce":                 {"/announce?info_hash=x", stranger, "", 200, "tracker /announce", ""},
		"scrape":                   {"/scrape", stranger, "", 200, "tracker /scrape", ""},
		"elsewhere":                {"/etc/passwd", stranger, "", 404, "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			s := newServer(t)
			resp := s.ask("GET", test.target, test.from, test.token, "")
			body := read(t, resp)
			if resp.StatusCode != test.code {
				t.Fatalf("got %d %s, want %d", resp.StatusCode, body, test.code)
			}
			if unwanted, not := strings.CutPrefix(test.want, "!"); not == strings.Contains(body, unwanted) {
				t.Errorf("got body\n%s\nwant %q", body, test.want)
			}
			if resp.StatusCode >= 400 && strings.Count(body, "\n") != 1 {
				t.Errorf("the refusal is not one line: %q", body)
			}
			if got := strings.Join(s.reports, ", "); got != test.report {
				t.Errorf("reported %q, want %q", got, test.report)
			}
		})
	}
}

// TestBind checks that a machine gets the name of a node without a MAC address from the boot menu. The MAC address
// comes from the boot ticket, not from hwdata.
func TestBind(t *testing.T) {
	s := newServer(t)
	bind := s.BindMAC
	s.BindMAC = func(context.Context, string, inventory.MAC, netip.Addr) error { return errors.New("no quorum") }
	refused := s.ask("GET", "/luna?step=discovery&node=node003&hwdata=x&ticket="+ticketOf(macNew), fromPool, "", "")
	if text := read(t, refused); refused.StatusCode != 503 || text != "node 'node003' cannot be given 52:54:00:00:00:99: no quorum\n" {
		t.Errorf("without quorum: %d %s", refused.StatusCode, text)
	}
	s.BindMAC = bind
	resp := s.ask("GET", "/luna?step=discovery&node=node003&hwdata=52:54:00:00:00:01|asset&ticket="+ticketOf(macNew), fromPool, "", "")
	body := read(t, resp)
	if resp.StatusCode != 200 || !strings.Contains(body, "luna.mac=52:54:00:00:00:99 luna.ip=10.30.0.3/16") {
		t.Errorf("got %d:\n%s", resp.StatusCode, body)
	}
	if got := strings.Join(s.reports, ", "); got != "node003 boot.mac_assigned 0, node003 boot.request 0" {
		t.Errorf("reported %s", got)
	}
	if archive := read(t, s.ask("GET", "/boot/"+versionA+"/initrd/"+ticketOf(macNew), fromPool, "", "")); !strings.Contains(archive, Token{NodeToken, 53, 0, 0, macNew}.String(secrets)) {
		t.Error("a machine that has just become a node, and still uses its pool address, gets no token")
	}
}

// TestAssignByPort: a machine with a boot ticket becomes the node of its switch port when the machine requests the menu or the
// boot script.
func TestAssignByPort(t *testing.T) {
	for request, want := range map[string]string{"step=boot": "Luna: node003. Hold m", "step=discovery&hwdata=" + string(macNew): "luna.node=node003"} {
		testAssignByPort(t, "/luna?"+request, want)
	}
}

func testAssignByPort(t *testing.T, request, want string) {
	t.Helper()
	s := newServer(t)
	asked := 0
	s.AssignByPort = func(ctx context.Context, mac inventory.MAC) bool {
		asked++
		return s.BindMAC(ctx, "node003", mac, netip.Addr{}) == nil
	}
	target := "/luna?step=discovery&hwdata=" + string(macNew)
	for name, request := range map[string][2]string{
		"menu without a ticket": {"GET", "/luna?step=boot&mac=" + string(macNew)}, "menu of a node": {"GET", "/luna?step=boot&ticket=" + ticketOf(macOne)},
		"list of nodes": {"GET", "/luna?step=boot&list=1&ticket=" + ticketOf(macNew)},
		"no ticket":     {"GET", target}, "HEAD": {"HEAD", target + "&ticket=" + ticketOf(macNew)},
		"a node": {"GET", target + "&ticket=" + ticketOf(macOne)}, "another NIC of a node": {"GET", target + "|" + string(macOne) + "&ticket=" + ticketOf(macNew)},
	} {
		if s.ask(request[0], request[1], fromPool, "", ""); asked != 0 {
			t.Fatalf("%s: the machine was assigned", name)
		}
	}
	if text := read(t, s.ask("GET", request+"&ticket="+ticketOf(macNew), fromPool, "", "")); asked != 1 || !strings.Contains(text, want) {
		t.Errorf("%s: %d assignments, and the script %q", request, asked, text)
	}
}

func TestStatus(t *testing.T) {
	token := nodeToken
	for name, test := range map[string]struct {
		token, body string
		code        int
		report      string
	}{
		"report":       {token, `{"stage":"install.download","percent":66.5}`, 204, "node001 install.download 66.5"},
		"out of range": {token, `{"stage":"install.download","percent":1e9}`, 204, "node001 install.download 100"},
		"no token":     {"", `{"stage":"install.success"}`, 401, ""},
		"no JSON":      {token, `stage`, 400, ""},
		"no stage":     {token, `{}`, 400, ""},
		"bad stage":    {token, `{"stage":"<b>"}`, 400, ""},
		"too long":     {token, `{"stage":"x","message":"` + strings.Repeat("x", maxReportBody) + `"}`, 400, ""},
	} {
		t.Run(name, func(t *testing.T) {
			s := newServer(t)
			resp := s.ask("POST", "/status?node=node001", fromNode1, test.token, test.body)
			if got := strings.Join(s.reports, ", "); resp.StatusCode != test.code || got != test.report {
				t.Errorf("got %d %s, reported %q", resp.StatusCode, read(t, resp), got)
			}
		})
	}
}

func TestProblemsAreBounded(t *testing.T) {
	all := make([]string, 60)
	all[0] = strings.Repeat("ü", 10_000)
	r := plan.Report{Stage: plan.StageSuccess, Problems: all}
	if err := limitReport(&r, "node001"); err != nil {
		t.Fatal(err)
	}
	got := r.Problems
	if len(got) != problem.Max+1 || got[0] != strings.Repeat("ü", maxProblem/2) || got[problem.Max] != "and 10 more" {
		t.Errorf("%d problems, the first of %d bytes, the last %q", len(got), len(got[0]), got[len(got)-1])
	}
	if len(r.Topics) != len(got) || len(r.Topics[0].Subject) > maxProblem || r.Topics[problem.Max].Kind != problem.More {
		t.Errorf("the topics are %.100v", r.Topics)
	}
}

func TestMethods(t *testing.T) {
	s := newServer(t)
	for _, test := range []struct {
		method, target string
		code           int
	}{
		{"HEAD", "/luna?step=discovery&hwdata=x&ticket=" + ticketOf(macOne), 200},
		{"HEAD", "/luna?step=discovery&hwdata=x&node=node003&ticket=" + ticketOf(macNew), 404},
		{"HEAD", "/boot/0123456789abcdef/vmlinuz", 200},
		{"POST", "/luna?step=boot", 200},
		{"PUT", "/luna?step=boot", 405},
		{"DELETE", "/artifacts/" + hash("a"), 405},
		{"POST", "/plan?node=node001", 405},
	} {
		if resp := s.ask(test.method, test.target, fromNode1, "", ""); resp.StatusCode != test.code {
			t.Errorf("%s %s: got %d, want %d", test.method, test.target, resp.StatusCode, test.code)
		}
	}
	if len(s.reports) != 0 {
		t.Errorf("HEAD was reported: %v", s.reports)
	}
	if n, _ := s.inv.Node("node003"); n.MAC != "" {
		t.Error("HEAD bound a hardware address")
	}
}

// TestOverTheWire checks lengths, ranges and the plan over a real connection.
func TestOverTheWire(t *testing.T) {
	s := newServer(t)
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.RemoteAddr = fromNode1 + ":700" // only root could connect from there
		s.ServeHTTP(w, r)
	}))
	defer web.Close()
	token := "Bearer " + nodeToken
	get := func(path string, header ...string) *http.Response {
		t.Helper()
		req, err := http.NewRequestWithContext(t.Context(), "GET", web.URL+path, nil)
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set("Authorization", token)
		req.Header.Set("User-Agent", plan.InstallerMark)
		for i := 0; i < len(header); i += 2 {
			req.Header.Set(header[i], header[i+1])
		}
		resp, err := web.Client().Do(req)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { resp.Body.Close() })
		return resp
	}
	for _, path := range []string{"/luna?step=boot", "/luna?step=discovery&hwdata=x&ticket=" + ticketOf(macOne), "/boot/" + versionA + "/vmlinuz", "/boot/" + versionA + "/initrd/" + ticketOf(macOne), "/boot/undionly.kpxe"} {
		resp := get(path)
		if body := read(t, resp); resp.ContentLength != int64(len(body)) {
			t.Errorf("%s: length %d, body %d", path, resp.ContentLength, len(body))
		}
	}
	resp := get("/artifacts/"+hash("a"), "Range", "bytes=4-5")
	if body := read(t, resp); resp.StatusCode != 206 || body != "ro" {
		t.Errorf("range: got %d %q", resp.StatusCode, body)
	}
	resp = get("/artifacts/"+hash("a"), "If-None-Match", `"`+hash("a")+`"`)
	if resp.StatusCode != 304 {
		t.Errorf("the hash is not the ETag: got %d", resp.StatusCode)
	}
	var p plan.Plan
	if err := json.NewDecoder(get("/plan?node=node001").Body).Decode(&p); err != nil {
		t.Fatal(err)
	}
	if p.Root.SHA256 != hash("a") || p.Version != plan.Version || len(p.Heads) != 3 {
		t.Errorf("got plan %+v", p)
	}
}

// TestStaleHead checks that a head with an empty or old state refuses to make scripts and plans, but still serves
// loaders and artifacts, which never change.
func TestStaleHead(t *testing.T) {
	for name, makeStale := range map[string]func(*server){
		"empty state": func(s *server) { s.inv = inventory.Empty() },
		"old state":   func(s *server) { s.Current = func() bool { return false } },
	} {
		t.Run(name, func(t *testing.T) {
			s := newServer(t)
			makeStale(s)
			for _, path := range []string{
				"/luna?step=boot", "/luna?step=boot&mac=52:54:00:00:00:01", "/luna?step=discovery&hwdata=52:54:00:00:00:01",
				"/luna?step=install&node=node001", "/plan?node=node001",
			} {
				r := s.ask("GET", path, fromNode1, nodeToken, "")
				if body := read(t, r); r.StatusCode != http.StatusServiceUnavailable || !strings.Contains(body, "ask another head") {
					t.Errorf("%s: %s %q", path, r.Status, body)
				}
			}
			served := []string{"/boot/undionly.kpxe"}
			if _, ok := s.inv.Cluster(); ok { // an empty state has no boot key to check the token
				served = append(served, "/artifacts/"+hash("a"))
			}
			for _, path := range served {
				if r := s.ask("GET", path, fromNode1, nodeToken, ""); r.StatusCode != http.StatusOK {
					t.Errorf("%s: %s", path, r.Status)
				}
			}
		})
	}
}

func TestOpenTFTP(t *testing.T) {
	s := newServer(t)
	one, new, late := ticketOf(macOne), ticketOf(macNew), NewTicket(secrets, macOne, clock.Add(-48*time.Hour))
	for name, want := range map[string]string{
		"undionly.kpxe":                     "a loader",
		"luna_undionly.kpxe":                "a loader",
		"pxelinux.cfg/" + one:               "/initrd/" + one,
		"pxelinux.cfg/" + new:               "",
		"pxelinux.cfg/" + late:              "",
		"pxelinux.cfg/01-52-54-00-00-00-01": "",
		"first/" + one:                      "set luna-menu /luna?step=boot&ticket=" + one + "\n",
		"first/" + new:                      "ticket=" + new + "\n",
		"first/" + late:                     "",
		"first/52-54-00-00-00-01":           "",
		"second/" + one:                     "",
		one:                                 "",
		"first/../../etc/passwd":            "",
		"pxelinux.cfg/01-":                  "",
		"pxelinux.cfg/default":              "",
		"snponly.efi":                       "",
		"/etc/passwd":                       "",
		"../../etc/passwd":                  "",
	} {
		f, err := s.OpenTFTP(name, netip.MustParseAddr(fromNode1))
		if want == "" {
			if !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("%s: got error %v", name, err)
			}
			continue
		}
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		b, err := io.ReadAll(f)
		if err != nil || !strings.Contains(string(b), want) {
			t.Errorf("%s: got %q, %v", name, b, err)
		}
		f.Close()
	}
}

// TestReportsAreBounded checks that long fields of a report are refused.
func TestReportsAreBounded(t *testing.T) {
	s := newServer(t)
	long := strings.Repeat("a", 65)
	s.ask("GET", "/luna?step=install&node=node001&status="+long, fromNode1, "", "")
	for _, body := range []string{`{"stage":"` + long + `"}`, `{"stage":"install.request","version":"` + long + `"}`, `{"stage":"install.request","run":"` + long + `"}`} {
		if r := s.ask("POST", "/status?node=node001", fromNode1, nodeToken, body); r.StatusCode != http.StatusBadRequest {
			t.Errorf("%.40s...: %s", body, r.Status)
		}
	}
	if len(s.reports) > 0 {
		t.Errorf("reported: %v", s.reports)
	}
}

// TestPlanUnchanged checks the answer to a node that polls its plan.
func TestPlanUnchanged(t *testing.T) {
	s := newServer(t)
	token := nodeToken
	tag := s.ask("GET", "/plan?node=node001", fromNode1, token, "").Header.Get("ETag")
	for want, known := range map[int]string{http.StatusNotModified: tag, http.StatusOK: `"another"`} {
		r := httptest.NewRequest("GET", "/plan?node=node001", nil)
		r.RemoteAddr = fromNode1 + ":700"
		r.Header.Set("Authorization", "Bearer "+token)
		r.Header.Set("If-None-Match", known)
		r.Header.Set("User-Agent", plan.InstallerMark)
		w := httptest.NewRecorder()
		s.ServeHTTP(w, r)
		if w.Code != want || w.Code == http.StatusNotModified && w.Body.Len() > 0 {
			t.Errorf("tag %s: got %d and %d bytes, want %d", known, w.Code, w.Body.Len(), want)
		}
	}
	if len(s.reports) > 0 {
		t.Errorf("reported: %v", s.reports)
	}
}

// TestTruncatedFileIsNotServed checks that a truncated kernel is refused, because firmware would boot the kernel.
func TestTruncatedFileIsNotServed(t *testing.T) {
	s := newServer(t)
	path, _ := s.Files.Path(hash("b"))
	if err := os.Truncate(path, 999); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"/boot/" + versionA + "/vmlinuz", "/boot/compute-vmlinuz-6.1.0-1-amd64"} {
		if r := s.ask("GET", name, fromNode1, "", ""); r.StatusCode != http.StatusNotFound || !strings.Contains(read(t, r), "ask another head") {
			t.Errorf("%s: %s", name, r.Status)
		}
	}
	if r := s.ask("GET", "/boot/"+versionA+"/initrd", fromNode1, "", ""); r.StatusCode != http.StatusOK {
		t.Errorf("the complete initrd: %s", r.Status)
	}
}

// TestTFTPOfAStaleHead checks that a head with an old state serves loaders, but no scripts.
func TestTFTPOfAStaleHead(t *testing.T) {
	s := newServer(t)
	s.Current = func() bool { return false }
	for name, given := range map[string]bool{"undionly.kpxe": true, "pxelinux.cfg/" + ticketOf(macOne): false, "first/" + ticketOf(macOne): false} {
		f, err := s.OpenTFTP(name, netip.MustParseAddr(fromNode1))
		if given != (err == nil) {
			t.Errorf("%s: %v", name, err)
		}
		if err == nil {
			f.Close()
		}
	}
}

// Each unknown machine fetches its menu every 13 s.
func BenchmarkMenu(b *testing.B) {
	tx := fixture().Begin()
	for i := range 10000 {
		tx.Put(&inventory.Node{ID: inventory.ID(1000 + i), Name: fmt.Sprintf("n%05d", i), Group: 40})
	}
	site := Site{Inventory: tx.Commit(2)}
	for _, list := range []bool{false, true} {
		b.Run(fmt.Sprintf("list=%v", list), func(b *testing.B) {
			for b.Loop() {
				site.Menu(macNew, testTicket, list)
			}
		})
	}
}

func BenchmarkBootScript(b *testing.B) {
	inv := fixture()
	n, _ := inv.Node("node001")
	site := Site{Inventory: inv}
	for b.Loop() {
		site.BootScript(n, testTicket)
	}
}
