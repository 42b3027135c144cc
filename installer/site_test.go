package installer

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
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

	"github.com/clustervision/luna/image/artifact"
	"github.com/clustervision/luna/installer/nodetest"
	"github.com/clustervision/luna/installer/root"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/swarm"
)

// head simulates a head: plan, status and artifacts. Tests replace handlers to simulate errors.
type head struct {
	*httptest.Server
	site *site

	mu      sync.Mutex
	trouble map[string]http.HandlerFunc // by the first part of the path
	asked   map[string]int              // requests, by the same
}

// site has the common state of the heads.
type site struct {
	plan     plan.Plan
	artifact string // path
	heads    []*head

	mu      sync.Mutex
	reports []plan.Report
}

const testToken = "T0ken"

// newSite packs a small tree and starts heads with the artifact. The heads have no tracker and no peers, so the
// artifact is downloaded by HTTP.
func newSite(t *testing.T, heads int) *site {
	t.Helper()
	return newSiteWith(t, heads, 3*mib)
}

// newSmallSite is like newSite, for tests that need neither a long download nor checkTree.
func newSmallSite(t *testing.T, heads int) *site {
	t.Helper()
	return newSiteWith(t, heads, 1000)
}

func newSiteWith(t *testing.T, heads, noiseSize int) *site {
	t.Helper()
	s := &site{plan: goodPlan()}
	s.plan.PartScript, s.plan.PostScript = "true", ""
	s.pack(t, "/etc/machine = of the image\n", noiseSize)
	for range heads {
		s.start(t)
	}
	return s
}

// start adds a head to the site and to the plan.
func (s *site) start(t *testing.T) *head {
	t.Helper()
	h := &head{site: s, trouble: map[string]http.HandlerFunc{}, asked: map[string]int{}}
	h.Server = httptest.NewServer(h)
	t.Cleanup(h.Close)
	s.heads = append(s.heads, h)
	s.plan.Heads = nil
	for _, h := range s.heads {
		s.plan.Heads = append(s.plan.Heads, h.Listener.Addr().String())
	}
	return h
}

// pack creates an artifact with the given file (see plant) and a file with noise.
func (s *site) pack(t *testing.T, file string, noiseSize int) {
	t.Helper()
	dir := t.TempDir()
	tree := filepath.Join(dir, "tree")
	nodetest.Plant(t, tree, []string{
		strings.TrimPrefix(file, "/"), "etc/os-release = ID=test\n", "sbin/init -> /usr/lib/systemd/systemd",
		"usr/lib/systemd/systemd-networkd", "etc/systemd/system/multi-user.target.wants/systemd-networkd.service -> /lib/systemd/system/systemd-networkd.service",
	})
	nodetest.StaticProgram(t, filepath.Join(tree, "usr/lib/systemd/systemd"))
	noise := make([]byte, noiseSize)
	for i, x := 0, uint32(1); i < len(noise); i++ {
		x = x*1664525 + 1013904223
		noise[i] = byte(x >> 24)
	}
	if err := os.WriteFile(filepath.Join(tree, "usr/noise"), noise, 0o644); err != nil {
		t.Fatal(err)
	}
	s.artifact = filepath.Join(dir, "artifact")
	f, err := os.Create(s.artifact)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	sum, err := artifact.Pack(t.Context(), tree, f, nil)
	if err != nil {
		t.Fatal(err)
	}
	desc, err := swarm.Describe(t.Context(), s.artifact, "test")
	if err != nil {
		t.Fatal(err)
	}
	s.describe(t, desc)
	s.plan.Root.UnpackedSize = sum.Unpacked
}

func (s *site) describe(t *testing.T, desc swarm.Descriptor) {
	t.Helper()
	data, err := json.Marshal(desc)
	if err != nil {
		t.Fatal(err)
	}
	s.plan.Root.SHA256, s.plan.Root.Size, s.plan.Root.Descriptor = desc.SHA256, desc.Size, data
}

// boot returns the parameters of the kernel command line.
func (s *site) boot() Boot {
	return Boot{Node: s.plan.Node, Hostname: s.plan.Node, Heads: s.plan.Heads, Token: testToken, Console: "/dev/console"}
}

func (h *head) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	part := strings.Split(r.URL.Path, "/")[1]
	h.mu.Lock()
	h.asked[part]++
	trouble := h.trouble[part]
	h.mu.Unlock()
	from, err := netip.ParseAddrPort(r.RemoteAddr)
	switch {
	case part == "announce": // needs no proof
	case r.Header.Get("Authorization") != "Bearer "+testToken:
		http.Error(w, "this is not the token", http.StatusForbidden)
		return
	case os.Geteuid() == 0 && (err != nil || from.Port() >= 1024):
		http.Error(w, "this port proves nothing", http.StatusForbidden)
		return
	}
	if trouble != nil {
		trouble(w, r)
		return
	}
	switch part {
	case "plan":
		plan := h.site.planJSON()
		tag := fmt.Sprintf(`"%x"`, sha256.Sum256(plan))
		if w.Header().Set("ETag", tag); r.Header.Get("If-None-Match") == tag {
			w.WriteHeader(http.StatusNotModified)
			return
		}
		w.Write(plan)
	case "status":
		var rep plan.Report
		if err := json.NewDecoder(r.Body).Decode(&rep); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		h.site.mu.Lock()
		defer h.site.mu.Unlock()
		h.site.reports = append(h.site.reports, rep)
	case "artifacts":
		offered := h.site.plan.Root
		if strings.HasSuffix(h.site.artifact, ".squashfs") {
			offered = *h.site.plan.CompressedRoot
		}
		if !strings.HasSuffix(r.URL.Path, "/"+offered.SHA256) {
			http.NotFound(w, r)
			return
		}
		http.ServeFile(w, r, h.site.artifact)
	default:
		http.NotFound(w, r)
	}
}

// replan changes the plan while nodes request it.
func (s *site) replan(change func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change()
}

func (s *site) planJSON() []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	data, err := json.Marshal(s.plan)
	if err != nil {
		panic(err)
	}
	return data
}

// set replaces a handler. With nil it restores the normal handler.
func (h *head) set(part string, trouble http.HandlerFunc) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.trouble[part] = trouble
}

// times returns the number of requests for a path.
func (h *head) times(part string) int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.asked[part]
}

// stages returns the reported stages in order, without repetitions. A failed stage has a "!".
func (s *site) stages() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	var all []string
	for _, r := range s.reports {
		name := strings.TrimPrefix(r.Stage, "install.")
		if r.Failed {
			// The report of a failure may replace the queued report of the stage's start.
			if n := len(all); n > 0 && all[n-1] == name {
				all = all[:n-1]
			}
			name += "!"
		}
		if len(all) == 0 || all[len(all)-1] != name {
			all = append(all, name)
		}
	}
	return all
}

// failure returns the message of the first reported failure.
func (s *site) failure() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range s.reports {
		if r.Failed {
			return r.Message
		}
	}
	return ""
}

// config returns the configuration of a simulated node.
func (s *site) config(t *testing.T) Config {
	t.Helper()
	return Config{
		Boot: s.boot(), Root: filepath.Join(t.TempDir(), "root"), Environment: Simulation,
		Backoff: 10 * time.Millisecond, Console: nodetest.Log(t), Logger: slog.New(slog.NewTextHandler(nodetest.Log(t), nil)),
	}
}

// install runs an installer to its end.
func install(t *testing.T, cfg Config) error {
	t.Helper()
	in, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeoutCause(t.Context(), 60*time.Second, errors.New("the test ran out of time"))
	defer cancel()
	return in.Run(ctx)
}

// checkTree checks the content of the image, the name of the node, and that the installer has left no files.
func checkTree(t *testing.T, dir string) {
	t.Helper()
	for path, want := range map[string]string{
		"etc/machine":  "of the image\n",
		"etc/hostname": "node001.cluster\n",
	} {
		if got, err := os.ReadFile(filepath.Join(dir, path)); err != nil || string(got) != want {
			t.Errorf("/%s is %q (%v), want %q", path, got, err, want)
		}
	}
	if st, err := os.Stat(filepath.Join(dir, "usr/noise")); err != nil || st.Size() != 3*mib {
		t.Errorf("/usr/noise: %v", err)
	}
	if _, err := os.Lstat(filepath.Join(dir, root.WorkName)); err == nil {
		t.Errorf("/%s is left in the tree", root.WorkName)
	}
}

// serving returns a handler with a fixed answer.
func serving(status int, body []byte) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		w.Write(body)
	}
}

// cutting returns a handler that closes the connection in the middle of the answer.
func cutting(body []byte) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Length", fmt.Sprint(len(body)))
		w.Write(body[:len(body)/2])
		w.(http.Flusher).Flush()
		panic(http.ErrAbortHandler)
	}
}

func unmarshal(t *testing.T, data []byte, into any) {
	t.Helper()
	if err := json.Unmarshal(data, into); err != nil {
		t.Fatal(err)
	}
}
