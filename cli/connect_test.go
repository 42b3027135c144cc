package cli

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"io"
	"io/fs"
	"log"
	"math/big"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/kit"
)

// testCA is the certificate authority of a test cluster.
type testCA struct {
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

func newTestCA(t *testing.T, name string) *testCA {
	t.Helper()
	ca := &testCA{}
	ca.cert, ca.key = ca.sign(t, &x509.Certificate{Subject: pkix.Name{CommonName: name}, IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign})
	return ca
}

func (ca *testCA) sign(t *testing.T, template *x509.Certificate) (*x509.Certificate, *ecdsa.PrivateKey) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template.SerialNumber, template.NotBefore, template.NotAfter = big.NewInt(time.Now().UnixNano()), time.Now().Add(-time.Hour), time.Now().Add(time.Hour)
	parent, signer := ca.cert, ca.key
	if parent == nil {
		parent, signer = template, key
	}
	der, err := x509.CreateCertificate(rand.Reader, template, parent, key.Public(), signer)
	if err != nil {
		t.Fatal(err)
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	return cert, key
}

func pemOf(t *testing.T, cert *x509.Certificate, key *ecdsa.PrivateKey) string {
	t.Helper()
	text := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert.Raw}))
	if key == nil {
		return text
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	return text + string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}))
}

// credential returns a credential in the format of luna cluster init.
func (ca *testCA) credential(t *testing.T, name string) string {
	t.Helper()
	cert, key := ca.sign(t, &x509.Certificate{Subject: pkix.Name{CommonName: name}, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}})
	return pemOf(t, ca.cert, nil) + pemOf(t, cert, key)
}

// serveTLS starts a head of the cluster on loopback and returns its address.
func (ca *testCA) serveTLS(t *testing.T, h *testHead) string {
	t.Helper()
	cert, key := ca.sign(t, &x509.Certificate{
		Subject: pkix.Name{CommonName: "h1"}, DNSNames: []string{"h1"}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	})
	pool := x509.NewCertPool()
	pool.AddCert(ca.cert)
	h.Server().Identify = func(r *http.Request) api.Caller {
		if len(r.TLS.PeerCertificates) == 0 {
			return api.Caller{}
		}
		c := api.Caller{Name: r.TLS.PeerCertificates[0].Subject.CommonName, Role: api.RoleAdmin}
		if role := api.RoleNamed(c.Name); role != api.RoleNobody {
			c.Role = role
		}
		return c
	}
	srv := httptest.NewUnstartedServer(h.Agent)
	srv.Config.ErrorLog = log.New(io.Discard, "", 0) // the tests cause refused handshakes
	srv.TLS = &tls.Config{
		MinVersion: tls.VersionTLS13, ClientAuth: tls.VerifyClientCertIfGiven, ClientCAs: pool,
		Certificates: []tls.Certificate{{Certificate: [][]byte{cert.Raw}, PrivateKey: key}},
	}
	srv.StartTLS()
	t.Cleanup(srv.Close)
	return srv.Listener.Addr().String()
}

// runLuna runs a command line in the test process.
func runLuna(t *testing.T, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	var out, errs bytes.Buffer
	root := Root()
	root.SetIn(strings.NewReader(""))
	root.SetOut(&out)
	root.SetErr(&errs)
	code = Run(t.Context(), root, args)
	return code, out.String(), errs.String()
}

func store(t *testing.T, file, text string) string {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func TestCredentials(t *testing.T) {
	home := t.TempDir()
	t.Setenv("HOME", home)
	one, two, stranger := newTestCA(t, "one"), newTestCA(t, "two"), newTestCA(t, "stranger")
	first, second := one.serveTLS(t, newTestHead(t)), two.serveTLS(t, newTestHead(t))

	expect := func(code int, words string, args ...string) {
		t.Helper()
		got, out, errs := runLuna(t, args...)
		if got != code || !strings.Contains(out+errs, words) {
			t.Errorf("luna %s: exit code %d, want %d and %q in\n%s%s", strings.Join(args, " "), got, code, words, out, errs)
		}
	}
	const answered = "+---------+" // the head answers: an empty list
	expect(1, "none is in ~/.luna", "--server", "https://"+first, "network", "list")

	store(t, home+"/.luna/one.pem", one.credential(t, "alice"))
	store(t, home+"/.luna/two.pem", two.credential(t, "bob"))
	expect(0, answered, "--server", "https://"+first, "network", "list")
	expect(0, answered, "--server", "https://"+second, "network", "list")
	t.Setenv("LUNA_SERVER", "https://"+second+"/")
	expect(0, answered, "network", "list")

	_, port, _ := net.SplitHostPort(first)
	expect(1, "certificate is valid for h1, not localhost", "--server", "https://localhost:"+port, "network", "list")
	expect(1, "is the agent running on that head?", "--server", "https://127.0.0.1:1", "network", "list")

	// With several heads, the command uses the first head that answers.
	expect(0, answered, "--server", "https://127.0.0.1:1,https://"+first, "network", "list")
	expect(0, "WARNING:luna:127.0.0.1:1 cannot be asked (dial tcp 127.0.0.1:1: connect: connection refused): now "+first+" is",
		"--server", "https://127.0.0.1:1, https://"+first+",https://127.0.0.1:2", "network", "list")
	expect(1, "is the agent running on that head?", "--server", "https://127.0.0.1:1,https://127.0.0.1:2", "network", "list")

	// The only credential belongs to a different cluster.
	only := store(t, t.TempDir()+"/only.pem", stranger.credential(t, "eve"))
	expect(1, "belongs to a cluster without a credential on this machine", "--credential", only, "--server", "https://"+first, "network", "list")
	t.Setenv("LUNA_CREDENTIAL", only)
	expect(1, "belongs to a cluster without a credential on this machine", "network", "list")
	// The user trusts the cluster, but a different authority signed the user's certificate.
	cert, key := stranger.sign(t, &x509.Certificate{Subject: pkix.Name{CommonName: "eve"}})
	store(t, only, pemOf(t, one.cert, nil)+pemOf(t, cert, key))
	expect(1, "a client certificate of this cluster is needed", "--server", "https://"+first, "network", "list")

	for words, text := range map[string]string{
		"there is no CA certificate in it":            "nonsense",
		"it does not hold a certificate with its key": pemOf(t, one.cert, nil),
	} {
		store(t, only, text)
		expect(1, "cannot use the credential "+only+": "+words, "network", "list")
	}
	t.Setenv("LUNA_CREDENTIAL", "")
	store(t, home+"/.luna/broken.pem", "nonsense")
	expect(0, "WARNING:luna:the credential "+home+"/.luna/broken.pem is passed over", "network", "list")
	expect(1, "cannot use the credential /nowhere", "--credential", "/nowhere", "network", "list")
}

func TestServerAddresses(t *testing.T) {
	t.Setenv("HOME", t.TempDir())
	file := store(t, t.TempDir()+"/c.pem", newTestCA(t, "one").credential(t, "alice"))
	for _, tc := range []struct{ server, base string }{
		{"", api.SocketBase},
		{"unix:///run/other.sock", api.SocketBase},
		{"https://h1", "https://h1:7051"},
		{"https://h1/", "https://h1:7051"},
		{"https://h1:17051", "https://h1:17051"},
		{"https://[fd00:1::1]", "https://[fd00:1::1]:7051"},
		{"http://h1", ""},
		{"https://", ""},
		{"https://h1/path", ""},
		{"unix://run/luna.sock", ""},
		{"h1", ""},
		{"https://h1:port", ""},
		{"https://h1,https://h2:17051", "https://h1:7051"},
		{"https://h1,unix:///run/other.sock", ""},
		{"unix:///run/other.sock,https://h1", ""},
		{"https://h1,", ""},
	} {
		a := &app{server: tc.server, credential: file}
		client, err := a.connect(io.Discard)
		switch {
		case err != nil && tc.base != "":
			t.Errorf("%q: %v", tc.server, err)
		case err == nil && client.Base != tc.base:
			t.Errorf("%q: base %s, want %q", tc.server, client.Base, tc.base)
		}
	}
}

func TestSocketPermissionDenied(t *testing.T) {
	tr := &transport{server: "unix:///run/luna/luna.sock", timeout: time.Second}
	// The kernel returns EACCES to users other than root.
	err := tr.explain(httptest.NewRequest("GET", "/v1/networks", nil), &net.OpError{Op: "dial", Err: os.NewSyscallError("connect", syscall.EACCES)})
	if !strings.Contains(err.Error(), "/run/luna/luna.sock is accessible only for root: use sudo") {
		t.Error(err)
	}
}

// TestCommandWaitsForTheAgent verifies that the first commands wait until the agent has started,
// because README and scripts start the agent and create the cluster without a pause. Later
// commands do not wait for a stopped agent.
func TestCommandWaitsForTheAgent(t *testing.T) {
	socket := filepath.Join(t.TempDir(), "s")
	tr := &transport{starting: agentStart}
	connected := make(chan error, 1)
	go func() {
		c, err := tr.dialAgent(t.Context(), socket)
		if err == nil {
			c.Close()
		}
		connected <- err
	}()
	time.Sleep(200 * time.Millisecond) // the first attempts fail
	l, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if err := <-connected; err != nil {
		t.Errorf("an agent that starts late: %v", err)
	}
	if _, err := (&transport{}).dialAgent(t.Context(), socket+"2"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("no agent: %v", err)
	}
}

func TestRequestsEnd(t *testing.T) {
	serveAsHead(t, hang)
	code, _, errs := runLuna(t, "network", "list", "--timeout", "50ms")
	if code != exitRefused || !strings.Contains(errs, "no answer within 50ms: does the agent have a problem?") {
		t.Errorf("a read: exit code %d\n%s", code, errs)
	}

	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	var b bytes.Buffer
	root := Root()
	root.SetOut(&b)
	root.SetErr(&b)
	if code := Run(ctx, root, []string{"network", "list"}); code != exitInterrupted || b.String() != "luna network list: interrupted\n" {
		t.Errorf("Ctrl-C: exit code %d\n%s", code, b.String())
	}
}

// serveAsHead lets the commands of a test talk to a handler.
func serveAsHead(t *testing.T, handler http.HandlerFunc) {
	t.Helper()
	socket := filepath.Join(t.TempDir(), "s")
	l, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	head := httptest.NewUnstartedServer(handler)
	_ = head.Listener.Close()
	head.Listener = l
	head.Start()
	t.Cleanup(head.Close)
	t.Setenv("LUNA_SERVER", "unix://"+socket)
}

// hang is a head that describes itself, and answers no other request.
func hang(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path != "/v1/head" {
		<-r.Context().Done()
		return
	}
	reply(w, api.HeadStatus{Name: "h1", Format: inventory.FormatVersion}, nil)
}

func TestHeadEndsDuringChange(t *testing.T) {
	serveAsHead(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet {
			panic(http.ErrAbortHandler)
		}
		_, _ = io.WriteString(w, "{}")
	})

	const advice = "may have been made or not, so check `luna log`"
	if code, _, errs := runLuna(t, "bmcsetup", "add", "base"); code == 0 || !strings.Contains(errs, advice) {
		t.Errorf("a change: exit code %d\n%s", code, errs)
	}
	if code, _, errs := runLuna(t, "bmcsetup", "add", "base", "--dry-run"); code == 0 || !strings.Contains(errs, "cannot reach the luna agent") {
		t.Errorf("a dry run: exit code %d\n%s", code, errs)
	}
}

func TestTimeoutOfChange(t *testing.T) {
	tr := &transport{server: "unix:///s", timeout: time.Second}
	err := tr.explain(httptest.NewRequest("POST", "/v1/networks", nil), context.DeadlineExceeded)
	if !strings.Contains(err.Error(), "may have been made or not") {
		t.Error(err)
	}
	err = tr.explain(httptest.NewRequest("POST", "/v1/networks?dry_run=true", nil), context.DeadlineExceeded)
	if strings.Contains(err.Error(), "may have been made") {
		t.Errorf("a dry run: %v", err)
	}
}

// triggerWriter calls a function when the written data contains a text.
type triggerWriter struct {
	bytes.Buffer
	text string
	then func()
}

func (w *triggerWriter) Write(p []byte) (int, error) {
	if strings.Contains(string(p), w.text) {
		w.then()
	}
	return w.Buffer.Write(p)
}

func TestOneWarningForADeadHead(t *testing.T) {
	var stderr bytes.Buffer
	dial := dialFirst([]string{"127.0.0.1:1", "127.0.0.1:2"}, nil, &stderr)
	for range 3 {
		if _, err := dial(t.Context(), "tcp", ""); err == nil {
			t.Fatal("a closed port answers")
		}
	}
	if strings.Count(stderr.String(), "WARNING") != 1 {
		t.Errorf("the warnings are:\n%s", &stderr)
	}
}

// TestInterruptedBuildKeepsTheVersion interrupts a build after it has said why it waits.
func TestInterruptedBuildKeepsTheVersion(t *testing.T) {
	h := newTestHead(t)
	const full = "image version 0123456789abcdef: fetch root: no space left on device"
	h.warnings = []string{"its clock is ahead", full}
	if _, err := h.initCluster(frontend("10.30.255.254")); err != nil {
		t.Fatal(err)
	}
	if err := h.secondHead(); err != nil {
		t.Fatal(err)
	}
	if err := h.propose(kit.AddOSImage{Name: "compute", Path: "/img", KernVer: "6.1"}); err != nil {
		t.Fatal(err)
	}
	t.Setenv("LUNA_SERVER", "unix://"+h.serve(t))
	ctx, cancel := context.WithCancel(t.Context())
	errs := &triggerWriter{text: "is held by 1 of 2 required heads", then: cancel}
	var out bytes.Buffer
	root := Root()
	root.SetOut(&out)
	root.SetErr(errs)
	code := Run(ctx, root, []string{"osimage", "pack", "compute"})
	if code != exitInterrupted || out.String() != "0123456789abcdef\n" || !strings.Contains(errs.String(), "is built; the other heads fetch it by themselves") {
		t.Errorf("exit code %d\n%s%s", code, out.String(), errs.String())
	}
	if !strings.Contains(errs.String(), "is held by 1 of 2 required heads (h2: "+full+")\n") {
		t.Errorf("the pack does not say why it waits:\n%s", errs.String())
	}
}

// TestCommandsOfReadersAndOperators verifies that every role can run commands that show objects,
// and that the output contains no secrets. The error of a denied command names the required role.
func TestCommandsOfReadersAndOperators(t *testing.T) {
	ca, h, secret := newTestCA(t, "one"), newTestHead(t), "Secret4711"
	prefix, addr := netip.MustParsePrefix("10.30.0.0/16"), netip.MustParseAddr("10.30.255.254")
	_, err := h.initCluster(frontend("10.30.255.254"))
	for _, c := range []inventory.Command{
		kit.AddNetwork{Name: "cluster", Prefix: prefix, NSHostname: "h1", NSIP: addr},
		kit.AddOSImage{Name: "compute", Path: "/tree", KernVer: "6.1"},
		kit.AddBMCSetup{Name: "base", Password: &secret},
		kit.AddGroup{Name: "compute", OSImage: "compute", Network: "cluster", BMCSetup: "base"},
		kit.ChangeGroup{Name: "compute", PostScript: &secret},
		kit.AddSwitches{Names: []string{"sw1"}, Network: "cluster", Read: &secret, RW: &secret},
		kit.AddNodes{Group: "compute", Names: []string{"node001"}},
	} {
		if err == nil {
			err = h.propose(c)
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("HOME", t.TempDir())
	t.Setenv("LUNA_SERVER", "https://"+ca.serveTLS(t, h))
	const needsRole = "and this needs the role "
	for line, want := range map[string]struct {
		reader, operator int
		words            string
	}{
		"node list":                            {0, 0, "node001"},
		"node show node001":                    {0, 0, "compute"},
		"node show node001 --origin":           {0, 0, "compute"},
		"group list -o json":                   {0, 0, "compute"},
		"group show compute":                   {0, 0, "********"},
		"switch show sw1":                      {0, 0, "********"},
		"bmcsetup show base":                   {0, 0, "********"},
		"network show cluster":                 {0, 0, "10.30.0.0"},
		"osimage list":                         {0, 0, "compute"},
		"cluster show":                         {0, 0, "10.30.255.254"},
		"log":                                  {0, 0, "add node"},
		"__complete node show n":               {0, 0, "node001"},
		"__complete group show c":              {0, 0, "compute"},
		"node change node001 --service y":      {1, 0, ""},
		"node change node001 --localboot n":    {1, 0, ""},
		"node change node001 --setupbmc n":     {1, 1, needsRole},
		"node delete node001":                  {1, 1, needsRole},
		"bmcsetup show base --secrets":         {1, 1, needsRole},
		"log --diff":                           {1, 1, needsRole},
		"export":                               {1, 1, needsRole},
		"node show node001 --script install":   {1, 1, needsRole},
		"head invite":                          {1, 1, needsRole},
		"cluster credential eve --role admin":  {1, 1, "only root on the head itself may"},
		"cluster backup " + t.TempDir() + "/b": {1, 1, "only root on the head itself may"},
	} {
		for role, code := range map[string]int{"reader": want.reader, "operator": want.operator} {
			file := store(t, t.TempDir()+"/c.pem", ca.credential(t, role))
			got, out, errs := runLuna(t, append([]string{"--credential", file}, strings.Fields(line)...)...)
			if got != code || !strings.Contains(out+errs, want.words) || strings.Contains(out+errs, secret) {
				t.Errorf("%s: luna %s: exit code %d, want %d and %q in\n%s%s", role, line, got, code, want.words, out, errs)
			}
			if code != 0 && !strings.Contains(errs, "'"+role+"'") {
				t.Errorf("%s: luna %s does not name the user: %s", role, line, errs)
			}
		}
	}
}
