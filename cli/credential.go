package cli

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/cli/internal/input"
	"github.com/clustervision/luna/cli/internal/view"
	"github.com/clustervision/luna/internal/text/textfile"
	"github.com/clustervision/luna/inventory"
)

// maxCredential limits a credential and a join token, in bytes.
const maxCredential = 1 << 20

// credentials has the credentials of a user for one or more clusters. A credential is a PEM file
// with the CA certificate of the cluster, the certificate of the user, and the private key.
type credentials struct {
	roots *x509.CertPool
	certs []tls.Certificate
}

// read adds the credential in a file.
func (c *credentials) read(file string) error {
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	b, err := input.ReadUpTo(f, file, maxCredential)
	if err != nil {
		return err
	}
	var cas []*x509.Certificate
	var chain, key []byte
	for block, rest := pem.Decode(textfile.Decode(b)); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != "CERTIFICATE" {
			key = append(key, pem.EncodeToMemory(block)...)
			continue
		}
		cert, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return err
		}
		if cert.IsCA {
			cas = append(cas, cert)
		} else {
			chain = append(chain, pem.EncodeToMemory(block)...)
		}
	}
	if len(cas) == 0 {
		return errors.New("there is no CA certificate in it")
	}
	cert, err := tls.X509KeyPair(chain, key)
	if err != nil {
		return fmt.Errorf("it does not hold a certificate with its key: %w", err)
	}
	for _, ca := range cas {
		c.roots.AddCert(ca)
	}
	c.certs = append(c.certs, cert)
	return nil
}

// config returns a TLS configuration that trusts the heads of all clusters in the credentials.
// Each head receives the credential for its own cluster.
func (c *credentials) config() *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13,
		RootCAs:    c.roots,
		GetClientCertificate: func(request *tls.CertificateRequestInfo) (*tls.Certificate, error) {
			for i := range c.certs {
				if request.SupportsCertificate(&c.certs[i]) == nil {
					return &c.certs[i], nil
				}
			}
			return &tls.Certificate{}, nil // the head returns the error
		},
	}
}

// keepCredential stores a credential in ~/.luna, where commands find the file, and returns the
// path.
func keepCredential(cluster, credential string) (string, error) {
	home, err := os.UserHomeDir()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(home, ".luna")
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", err
	}
	file := filepath.Join(dir, cluster+".pem")
	return file, replaceFile(file, credential, 0o600)
}

// keepCredential stores the credential of the first administrator and prints the path.
func (s *session) keepCredential(cluster, credential string) {
	file, err := keepCredential(cluster, credential)
	if err != nil {
		s.warn("the admin credential could not be stored: %v; make another with `luna cluster credential`", err)
		return
	}
	s.note("the admin credential, for luna on any machine, is in %s", file)
}

func clusterCredential(a *app) *cobra.Command {
	var out output
	var r api.CredentialRequest
	var list, revoke bool
	r.Role = "admin"
	c := named(&cobra.Command{
		Use:   "credential [NAME]",
		Short: "Issue, list and revoke credentials of users",
		Long: `Print a new credential for NAME (default admin). luna and programs on other machines
use the credential for the API of the heads. The credential contains the private key:
keep the file in ~/.luna with mode 0600. The role defines the rights of the owner:

  reader    read the inventory and the state of the cluster, except passwords and scripts
  operator  also switch nodes on and off, and change their localboot and service mode
  admin     everything except operations for root on a head; includes root access to nodes

A credential is valid for one year, or for --days. --list shows all credentials.
--revoke NAME revokes all credentials of the name at once. Only root on a head can
issue and revoke credentials. Root on a head needs no credential.`,
		Example: `  luna cluster credential alice --role operator > alice.pem
  luna cluster credential --list
  luna cluster credential alice --revoke`,
		RunE: a.do(func(ctx context.Context, s *session) error {
			switch {
			case list:
				all, err := s.Credentials(ctx)
				if err != nil {
					return err
				}
				if s.name != "" {
					all = slices.DeleteFunc(all, func(c api.Credential) bool { return c.Name != s.name })
				}
				return out.print(s.stdout(), nonNil(all), func() *view.Table { return view.CredentialTable(all) })
			case revoke && s.name == "":
				return usagef("argument --revoke: the NAME of the credential is needed, `luna cluster credential --list` shows them")
			case revoke:
				return s.done(s.RevokeCredential(ctx, s.name))
			case s.given("days") && r.Days < 1:
				return inventory.Errorf(inventory.KindInvalid, "credential", s.name, "a credential is valid for at least one day, not %d", r.Days)
			}
			credential, err := s.IssueCredential(ctx, cmp.Or(s.name, "admin"), r)
			if err != nil {
				return err
			}
			_, err = fmt.Fprint(s.stdout(), credential)
			return err
		}),
	})
	c.Args = cobra.MaximumNArgs(1)
	out.list(c, view.FormatNames)
	f := c.Flags()
	f.Var(choice{&r.Role, inventory.CredentialRoles}, "role", "role of the owner")
	f.IntVar(&r.Days, "days", 365, "lifetime in days")
	f.BoolVar(&list, "list", false, "list the credentials")
	f.BoolVar(&revoke, "revoke", false, "revoke all credentials of the name")
	c.MarkFlagsMutuallyExclusive("list", "revoke", "role")
	c.MarkFlagsMutuallyExclusive("list", "revoke", "days")
	return c
}
