package oci

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/tarball"

	"github.com/clustervision/luna/test/imagetest"
)

// startRegistry starts docker-registry, and returns the address of a port on loopback that leads to it.
func startRegistry(t *testing.T) string {
	t.Helper()
	s := httptest.NewServer(registryHandler(t))
	t.Cleanup(s.Close)
	return s.Listener.Addr().String()
}

// registryHandler starts docker-registry on a Unix socket, and returns a handler that forwards to it.
func registryHandler(t *testing.T) *httputil.ReverseProxy {
	t.Helper()
	needRoot(t, "docker-registry")
	dir := t.TempDir()
	config := fmt.Sprintf("version: 0.1\nstorage: {filesystem: {rootdirectory: %q}}\nhttp: {net: unix, addr: %q}\n", dir, dir+"/s")
	must(t, os.WriteFile(dir+"/config.yml", []byte(config), 0o600))
	cmd := exec.CommandContext(t.Context(), "docker-registry", "serve", dir+"/config.yml")
	must(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() })
	dial := func(context.Context, string, string) (net.Conn, error) { return net.Dial("unix", dir+"/s") }
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) {
		if c, err := dial(t.Context(), "", ""); err == nil {
			c.Close()
			break
		} else if time.Now().After(deadline) {
			t.Fatal(err)
		}
	}
	return &httputil.ReverseProxy{
		Rewrite:   func(r *httputil.ProxyRequest) { r.Out.URL.Scheme, r.Out.URL.Host = "http", "registry" },
		Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}, ErrorLog: log.New(io.Discard, "", 0),
	}
}

// imageOf returns an image for a platform with one layer.
func imageOf(t *testing.T, p v1.Platform, entries ...string) v1.Image {
	t.Helper()
	l, err := tarball.LayerFromFile(tarOf(t, entries...))
	must(t, err)
	image, err := mutate.ConfigFile(empty.Image, &v1.ConfigFile{OS: p.OS, Architecture: p.Architecture, RootFS: v1.RootFS{Type: "layers"}})
	must(t, err)
	image, err = mutate.AppendLayers(image, l)
	must(t, err)
	return image
}

// push stores an image or an index as "xx" in a registry.
func push(t *testing.T, registry http.Handler, what remote.Taggable) (source string) {
	t.Helper()
	s := httptest.NewServer(registry)
	t.Cleanup(s.Close)
	ref, err := name.ParseReference(s.Listener.Addr().String() + "/xx")
	must(t, err)
	must(t, remote.Push(ref, what))
	return "docker://" + ref.String()
}

func TestPlatforms(t *testing.T) {
	index := v1.ImageIndex(empty.Index)
	for _, text := range []string{"unknown/unknown", "linux/" + runtime.GOARCH + "/v9", "linux/" + runtime.GOARCH, "linux/riscv64"} {
		p, err := v1.ParsePlatform(text)
		must(t, err)
		index = mutate.AppendManifests(index, mutate.IndexAddendum{Add: imageOf(t, *p, "for="+text), Platform: p})
	}
	source := push(t, registryHandler(t), index)
	want, err := index.Digest()
	must(t, err)
	own := "linux/" + runtime.GOARCH
	for platform, content := range map[string]string{"": own, own + "/v9": own + "/v9", "linux/riscv64": "linux/riscv64"} {
		if tree, digest := mustUnpack(t, source, Options{Platform: platform}); read(t, tree, "for") != content || digest != want.String() {
			t.Errorf("the platform %q gets %s with the digest %s", platform, read(t, tree, "for"), digest)
		}
	}
	refused(t, source, Options{Platform: "linux/s390x"}, "choose one of ["+own+"/v9, "+own+", linux/riscv64] with --platform")
}

func TestEntriesWithoutPlatform(t *testing.T) {
	indexOf := func(entries ...mutate.Appendable) v1.ImageIndex {
		index := v1.ImageIndex(empty.Index)
		for _, e := range entries {
			index = mutate.AppendManifests(index, mutate.IndexAddendum{Add: e})
		}
		return index
	}
	own := imageOf(t, v1.Platform{OS: "linux", Architecture: runtime.GOARCH}, "file=right")
	other := imageOf(t, v1.Platform{OS: "linux", Architecture: "riscv64"}, "file=wrong")
	attestation := imageOf(t, v1.Platform{OS: "unknown", Architecture: "unknown"}, "file=wrong")
	registry := registryHandler(t)
	for name, index := range map[string]v1.ImageIndex{
		"images":             indexOf(attestation, other, own),
		"indexes":            indexOf(indexOf(other), indexOf(attestation, own)),
		"no platform at all": indexOf(attestation, imageOf(t, v1.Platform{}, "file=right")),
	} {
		dir := t.TempDir()
		_, err := layout.Write(dir+"/nested", indexOf(index))
		must(t, err)
		_, err = layout.Write(dir, index)
		must(t, err)
		for _, source := range []string{push(t, registry, index), "oci:" + dir, "oci:" + dir + "/nested"} {
			if tree, _ := mustUnpack(t, source, Options{}); read(t, tree, "file") != "right" {
				t.Errorf("%s: the wrong image of %s", name, source)
			}
		}
	}
	refused(t, push(t, registry, indexOf(attestation, indexOf(other))), Options{}, "choose one of [linux/riscv64]")
}

// selfSigned returns a certificate for a host name, also in PEM.
func selfSigned(t *testing.T, host string) (tls.Certificate, string) {
	t.Helper()
	public, key, err := ed25519.GenerateKey(nil)
	must(t, err)
	template := &x509.Certificate{DNSNames: []string{host}, NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, key)
	must(t, err)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
}

// TestPrivateRegistry: a registry with a private authority and a login, which only a proxy can reach.
func TestPrivateRegistry(t *testing.T) {
	const source = "docker://registry.invalid/xx"
	registry := registryHandler(t)
	push(t, registry, imageOf(t, v1.Platform{}, "file=1"))
	private := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch user, password, _ := r.BasicAuth(); {
		case r.URL.Path == "/token" && user == "ann" && password == "sesame":
			fmt.Fprint(w, `{"token":"granted"}`)
		case r.Header.Get("Authorization") == "Bearer granted":
			registry.ServeHTTP(w, r)
		default:
			w.Header().Set("WWW-Authenticate", `Bearer realm="https://registry.invalid/token"`)
			w.WriteHeader(http.StatusUnauthorized)
		}
	}))
	certificate, ca := selfSigned(t, "registry.invalid")
	private.TLS, private.Config.ErrorLog = &tls.Config{Certificates: []tls.Certificate{certificate}}, log.New(io.Discard, "", 0)
	private.StartTLS()
	defer private.Close()
	plain := httptest.NewServer(registry)
	defer plain.Close()
	var plainRequests atomic.Int64
	proxyTo := func(target *httptest.Server) string {
		proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method != http.MethodConnect {
				plainRequests.Add(1)
				registry.ServeHTTP(w, r)
				return
			}
			tunnel(w, target.Listener.Addr().String())
		}))
		t.Cleanup(proxy.Close)
		return proxy.URL
	}
	with := func(proxy string, a Access) Options {
		a.HTTPSProxy, a.HTTPProxy = proxy, proxy
		return Options{Access: a}
	}
	proxy := proxyTo(private)
	refused(t, source, with(proxy, Access{}), "copy the certificate of its authority to /etc/containers/certs.d/registry.invalid/ca.crt")
	refused(t, source, with(proxy, Access{CA: ca}), "needs a login")
	_, _, err := unpack(t, source, with(proxy, Access{CA: ca, Username: "ann", Password: "misspelt"}))
	if err == nil || !strings.Contains(err.Error(), "refuses the user 'ann'") || strings.Contains(err.Error(), "misspelt") {
		t.Errorf("a wrong password: %v", err)
	}
	mustUnpack(t, source, with(proxy, Access{CA: ca, Username: "ann", Password: "sesame"}))

	defer func(old []string) { certsDirs = old }(certsDirs)
	certsDirs = []string{t.TempDir()}
	imagetest.Write(t, certsDirs[0], map[string]string{"registry.invalid/ca.crt": "\ufeff" + strings.ReplaceAll(ca, "\n", "\r\n")})
	mustUnpack(t, source, with(proxy, Access{Username: "ann", Password: "sesame"}))

	proxy = proxyTo(plain)
	if refused(t, source, with(proxy, Access{}), "allow plain HTTP with --insecure"); plainRequests.Load() != 0 {
		t.Error("plain HTTP was used without a request")
	}
	mustUnpack(t, source, with(proxy, Access{Insecure: true}))

	all := &transports{access: Access{HTTPSProxy: proxy, NoProxy: ".invalid"}, byHost: map[string]*http.Transport{}}
	direct, err := all.of("registry.invalid")
	must(t, err)
	if through, err := direct.Proxy(&http.Request{URL: &url.URL{Scheme: "https", Host: "registry.invalid"}}); through != nil || err != nil {
		t.Errorf("NO_PROXY has no effect: %v, %v", through, err)
	}
}

// tunnel answers CONNECT with a connection to the address.
func tunnel(w http.ResponseWriter, address string) {
	server, err := net.Dial("tcp", address)
	if err != nil {
		panic(err)
	}
	defer server.Close()
	client, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		panic(err)
	}
	defer client.Close()
	fmt.Fprint(client, "HTTP/1.1 200 OK\r\n\r\n")
	go func() { _, _ = io.Copy(server, client); server.Close() }()
	_, _ = io.Copy(client, server)
}

// TestBrokenDownloads: a download continues after broken connections, and wrong data is refused.
func TestBrokenDownloads(t *testing.T) {
	registry, content := registryHandler(t), make([]byte, 300<<10)
	_, _ = rand.Read(content)
	text := base64.StdEncoding.EncodeToString(content)
	source := push(t, registry, imageOf(t, v1.Platform{}, "file="+text))
	var alter atomic.Bool
	var connections atomic.Int64
	registry.ModifyResponse = func(r *http.Response) error {
		if r.ContentLength > 100<<10 {
			connections.Add(1)
			part, err := io.ReadAll(io.LimitReader(r.Body, 100<<10))
			if alter.Load() {
				part[4] ^= 1 // at the start of the layer, only the time in the header of gzip
			}
			r.Body.Close()
			r.Body = io.NopCloser(strings.NewReader(string(part)))
			return err
		}
		return nil
	}
	if tree, _ := mustUnpack(t, source, Options{}); read(t, tree, "file") != text || connections.Load() < 3 {
		t.Errorf("the file differs, or %d connections are too few for the test", connections.Load())
	}
	alter.Store(true)
	refused(t, source, Options{}, "layer 1 of 1: ")
}

func TestUserAccess(t *testing.T) {
	home := t.TempDir()
	_, ca := selfSigned(t, "registry.invalid")
	auth := func(key, user string) string {
		return fmt.Sprintf(`%q: {"auth": %q}`, key, base64.StdEncoding.EncodeToString([]byte(user+":of-"+user)))
	}
	imagetest.Write(t, home, map[string]string{
		".docker/config.json": "\ufeff{\r\n" + `"credHelpers": {"helped.invalid": "test"}, "auths": {` +
			auth("https://index.docker.io/v1/", "hub") + "," + auth("a.invalid", "docker") + "," + auth("https://b.invalid:5000", "port") + "}}",
		"run/containers/auth.json":     `{"auths": {` + auth("a.invalid/team", "team") + "," + auth("docker.io/site", "site") + "}}",
		".config/containers/auth.json": `{"auths": {` + auth("c.invalid", "config") + "}}",
		"named.json":                   `{"auths": {` + auth("a.invalid", "named") + "}}",
		"broken.json":                  "{",
		"docker-credential-test":       "#!/bin/sh\necho '{\"Username\": \"helper\", \"Secret\": \"of-helper\"}'\n",
		"bundle.pem":                   ca + ca + string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY"})),
	})
	must(t, os.Chmod(home+"/docker-credential-test", 0o755))
	for variable, value := range map[string]string{
		"HOME": home, "XDG_RUNTIME_DIR": home + "/run", "XDG_CONFIG_HOME": "", "DOCKER_CONFIG": "", "REGISTRY_AUTH_FILE": "", "PATH": home,
		"HTTPS_PROXY": "http://proxy.invalid", "NO_PROXY": "a.invalid", "SSL_CERT_FILE": home + "/bundle.pem", "SSL_CERT_DIR": "",
	} {
		t.Setenv(variable, value)
	}
	check := func(image, user string) {
		t.Helper()
		a, err := UserAccess(Source{prefix: registryPrefix, name: image}, true)
		if err != nil || a.Username != user || user != "" && a.Password != "of-"+user {
			t.Errorf("%s: want the user %q, got %q, %v", image, user, a.Username, err)
		}
		if a.HTTPSProxy != "http://proxy.invalid" || a.NoProxy != "a.invalid" || a.CA != ca {
			t.Errorf("%s: %+v", image, a)
		}
	}
	for image, user := range map[string]string{
		"debian": "hub", "docker.io/site/x": "site", "a.invalid/team/x": "team", "a.invalid/other/x": "docker", "b.invalid:5000/xx": "port",
		"b.invalid/xx": "", "c.invalid/xx": "config", "helped.invalid/xx": "helper",
	} {
		check(image, user)
	}
	t.Setenv("REGISTRY_AUTH_FILE", filepath.Join(home, "named.json"))
	check("a.invalid/team/x", "named")
	t.Setenv("REGISTRY_AUTH_FILE", filepath.Join(home, "broken.json"))
	if _, err := UserAccess(Source{prefix: registryPrefix, name: "debian"}, true); err == nil || !strings.Contains(err.Error(), "broken.json") {
		t.Errorf("a broken file: %v", err)
	}
}
