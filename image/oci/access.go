package oci

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/docker/cli/cli/config/configfile"
	"github.com/docker/cli/cli/config/types"
	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	"golang.org/x/net/http/httpproxy"

	"github.com/clustervision/luna/internal/textfile"
)

// Access is what a user has for a registry. The agent is a service without the home and the environment of the user, so
// the command line collects these values with [UserAccess] and sends them along.
type Access struct {
	Username, Password string
	Token              string // an identity token, in place of the password
	// The proxies. If all three are empty, the environment of this process applies.
	HTTPSProxy, HTTPProxy, NoProxy string
	CA                             string // further trusted certificates, in PEM
	Insecure                       bool   // allow plain HTTP, and any certificate
}

// UserAccess returns the proxies and the certificates in the environment of this process. With login, it also searches the
// credentials that podman, skopeo and docker have stored for the source.
func UserAccess(s Source, login bool) (Access, error) {
	if s.Path != "" {
		return Access{}, nil
	}
	ref, err := s.reference()
	if err != nil {
		return Access{}, err
	}
	proxies := httpproxy.FromEnvironment()
	a := Access{HTTPSProxy: proxies.HTTPSProxy, HTTPProxy: proxies.HTTPProxy, NoProxy: proxies.NoProxy}
	if a.CA, err = userCertificates(ref.Context().RegistryStr()); err != nil || !login {
		return a, err
	}
	for _, file := range authFiles() {
		found, err := storedLogin(file, ref.Context())
		if err != nil {
			return a, fmt.Errorf("read the credentials in %s: %w: correct the file, or use --username", file, err)
		}
		if found.Username != "" || found.IdentityToken != "" {
			a.Username, a.Password, a.Token = found.Username, found.Password, found.IdentityToken
			break
		}
	}
	return a, nil
}

// userConfig returns a path below ~/.config.
func userConfig(name string) string {
	dir, _ := os.UserConfigDir() // without a home, the path names no file of the user
	return filepath.Join("/", dir, name)
}

// authFiles returns the files with credentials, in the order of containers-auth.json(5).
func authFiles() []string {
	session := fmt.Sprintf("/run/containers/%d/auth.json", os.Getuid())
	if dir := os.Getenv("XDG_RUNTIME_DIR"); dir != "" {
		session = filepath.Join(dir, "containers/auth.json")
	}
	docker := cmp.Or(os.Getenv("DOCKER_CONFIG"), filepath.Join("/", os.Getenv("HOME"), ".docker"))
	return []string{cmp.Or(os.Getenv("REGISTRY_AUTH_FILE"), session), userConfig("containers/auth.json"), filepath.Join(docker, "config.json")}
}

// storedLogin returns the credentials for a repository from a file, or from the helper that the file names. The entry for
// the longest part of the repository's name applies.
func storedLogin(file string, repository name.Repository) (types.AuthConfig, error) {
	text, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) {
		return types.AuthConfig{}, nil
	}
	config := configfile.New(file)
	if err == nil {
		text, err = textfile.Read("the file", text)
	}
	if err == nil {
		err = config.LoadFromReader(bytes.NewReader(text))
	}
	if err != nil {
		return types.AuthConfig{}, err
	}
	host := repository.RegistryStr()
	hosts := []string{host}
	if host == name.DefaultRegistry {
		hosts, host = []string{"docker.io", host}, authn.DefaultAuthKey
	}
	for _, h := range hosts {
		for key := h + "/" + repository.RepositoryStr(); key != "."; key = path.Dir(key) {
			if found := config.AuthConfigs[key]; found.Username != "" && config.CredentialHelpers[h] == "" {
				return found, nil
			}
		}
		if config.CredentialHelpers[h] != "" {
			host = h
		}
	}
	// The library would use the entry of another repository in the same registry.
	maps.DeleteFunc(config.AuthConfigs, func(key string, _ types.AuthConfig) bool {
		return strings.Contains(key, "/") && !strings.Contains(key, "://")
	})
	return config.GetAuthConfig(host)
}

// userCertificates returns the certificates in SSL_CERT_FILE, SSL_CERT_DIR and the user's certs.d, each once.
func userCertificates(host string) (string, error) {
	files := matches(userConfig("containers/certs.d/"+host), ".crt")
	for _, dir := range filepath.SplitList(os.Getenv("SSL_CERT_DIR")) {
		files = append(files, matches(dir, "")...)
	}
	if file := os.Getenv("SSL_CERT_FILE"); file != "" {
		if _, err := os.ReadFile(file); err != nil {
			return "", fmt.Errorf("read SSL_CERT_FILE: %w", err)
		}
		files = append(files, file)
	}
	all := map[string]bool{}
	for _, file := range files {
		for block, rest := pem.Decode(readPEM(file)); block != nil; block, rest = pem.Decode(rest) {
			if block.Type == "CERTIFICATE" { // never a private key
				all[string(pem.EncodeToMemory(block))] = true
			}
		}
	}
	return strings.Join(slices.Sorted(maps.Keys(all)), ""), nil
}

// readPEM returns the text of a file, or nothing.
func readPEM(file string) []byte {
	text, _ := os.ReadFile(file) // the error of the connection names the remedy
	return textfile.Decode(text)
}

// matches returns the files of a directory with a suffix.
func matches(dir, suffix string) (files []string) {
	entries, _ := os.ReadDir(dir) // most of the directories do not exist
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), suffix) {
			files = append(files, filepath.Join(dir, e.Name()))
		}
	}
	return files
}

var (
	// certsDirs have a directory for each registry, as described in containers-certs.d(5).
	certsDirs = []string{"/etc/containers/certs.d", "/etc/docker/certs.d"}
	// systemBundles are read for each import. Package x509 reads them once, and would miss an authority that is newer than
	// the agent.
	systemBundles = []string{"/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/ca-bundle.pem"}
)

// tlsConfig returns the settings for a host. The authorities of the registry also apply to the hosts to which it redirects.
func (a Access) tlsConfig(registry, host string) (*tls.Config, error) {
	roots, err := x509.SystemCertPool()
	if err != nil {
		roots = x509.NewCertPool()
	}
	roots.AppendCertsFromPEM([]byte(a.CA))
	config := &tls.Config{RootCAs: roots, InsecureSkipVerify: a.Insecure} //nolint:gosec // only on request
	authorities := slices.Clone(systemBundles)
	for _, dir := range certsDirs {
		authorities = slices.Concat(authorities, matches(filepath.Join(dir, registry), ".crt"), matches(filepath.Join(dir, host), ".crt"))
		for _, file := range matches(filepath.Join(dir, host), ".cert") {
			pair, err := tls.X509KeyPair(readPEM(file), readPEM(strings.TrimSuffix(file, ".cert")+".key"))
			if err != nil {
				return nil, fmt.Errorf("read the client certificate %s and its .key: %w", file, err)
			}
			config.Certificates = append(config.Certificates, pair)
		}
	}
	for _, file := range authorities {
		roots.AppendCertsFromPEM(readPEM(file))
	}
	return config, nil
}
