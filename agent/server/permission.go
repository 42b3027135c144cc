package server

import (
	"context"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/clustervision/luna/agent/audit"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
)

// isCredential reports whether the caller has an accepted credential.
func isCredential(r api.Role) bool {
	return r == api.RoleReader || r == api.RoleOperator || r == api.RoleAdmin
}

// Permission defines the required role for an operation.
type Permission struct {
	Method, Path, Summary string
	// Role is the lowest sufficient role. RoleHead means only heads.
	Role api.Role
}

// usedByHeads lists the operations for both persons and heads.
var usedByHeads = []string{"GET /v1/head", "GET /v1/heads", "GET " + api.PathEvents}

func (p Permission) pattern() string { return p.Method + " " + p.Path }

// Allows reports whether a caller with the role can use the operation.
func (p Permission) Allows(role api.Role) bool {
	if role == api.RoleHead {
		return p.Role == api.RoleHead || p.Role == api.RoleNobody || slices.Contains(usedByHeads, p.pattern())
	}
	return role >= p.Role
}

// denied returns the error for a caller without the required role.
func denied(c api.Caller, need api.Role) *inventory.Error {
	refuse := func(format string, args ...any) *inventory.Error {
		return inventory.Errorf(inventory.KindDenied, "", "", format, args...)
	}
	switch {
	case c.Role == api.RoleHead:
		return refuse("head '%s' may not do this: heads use only what they need from each other", c.Name)
	case need == api.RoleHead:
		return refuse("'%s' may not do this: only heads may", c.Name)
	case need == api.RoleLocal:
		return refuse("'%s' (%s) may not do this: only root on the head itself may, over its socket", c.Name, c.Role)
	}
	return refuse("'%s' has the role %s, and this needs the role %s: root on a head makes such a credential with `luna credential add %s --role %s`", c.Name, c.Role, need, c.Name, need)
}

// routes registers the operations of the API with their permissions. The library registers every operation through
// HandleFunc, so that no operation is available without a permission.
type routes struct {
	*http.ServeMux
	permissions []Permission
	wrap        func(http.HandlerFunc) http.HandlerFunc // applies to each permitted request
}

// permit sets the permission of an operation. Call permit before the registration of the operation.
func (m *routes) permit(method, path, summary string, min api.Role) {
	m.permissions = append(m.permissions, Permission{method, path, summary, min})
}

// HandleFunc registers an operation. Only the library registers operations without an explicit permission: the
// operations with the description of the API.
func (m *routes) HandleFunc(pattern string, do func(http.ResponseWriter, *http.Request)) {
	at := slices.IndexFunc(m.permissions, func(p Permission) bool { return p.pattern() == pattern })
	if at < 0 {
		method, path, _ := strings.Cut(pattern, " ")
		at = len(m.permissions)
		m.permit(method, path, "Describe the API", api.RoleReader)
	}
	p := m.permissions[at]
	do = m.wrap(do)
	m.ServeMux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
		c := caller(r.Context())
		audit.Of(r.Context()).Begin(pattern, r.PathValue("name"))
		secrets, _ := strconv.ParseBool(r.URL.Query().Get("secrets"))
		switch {
		case !p.Allows(c.Role):
			writeError(w, denied(c, p.Role))
		case secrets && c.Role < api.RoleAdmin:
			writeError(w, denied(c, api.RoleAdmin))
		default:
			do(w, r)
		}
	})
}

// reveal reports whether the answer can contain secrets: the caller is an admin and wants secrets. reveal also
// marks the request for the audit log. Code must call reveal before adding a password, an SNMP community or a
// script to an answer.
func reveal(ctx context.Context, wanted bool) bool {
	if !wanted || caller(ctx).Role < api.RoleAdmin {
		return false
	}
	audit.Of(ctx).Reveal()
	return true
}

// masked returns the secret, or a placeholder if show is false.
func masked(secret string, show bool) string {
	if show || secret == "" {
		return secret
	}
	return inventory.Masked
}
