package server

import (
	"bytes"
	"io"
	"net/http"
	"strings"

	"github.com/clustervision/luna/api"
)

// limitRequest limits the JSON in the body of a request. role is the role of the caller.
func limitRequest(r *http.Request, role api.Role) {
	isJSON := r.URL.Path != api.PathRestore && !strings.HasPrefix(r.URL.Path, api.PathUploads)
	isChecked := role == api.RoleHead && strings.HasPrefix(r.URL.Path, api.PathCommands) // by the sending head
	hasSmallLimit := r.URL.Path == api.PathAdmissions                                    // anybody can send this request: see operation
	if isJSON && !isChecked && !hasSmallLimit {
		r.Body = &limitedBody{ReadCloser: r.Body, path: r.URL.Path}
	}
}

// limitedBody reads and checks the whole body when a handler first asks for it, so a refused caller costs no memory.
type limitedBody struct {
	io.ReadCloser
	path    string
	checked io.Reader
	err     error
}

func (l *limitedBody) Read(p []byte) (int, error) {
	if l.checked == nil {
		var b []byte
		b, l.err = api.ReadRequest(l.path, l.ReadCloser)
		l.checked = io.MultiReader(bytes.NewReader(b)) // frees b at its end
	}
	if l.err != nil {
		return 0, l.err
	}
	return l.checked.Read(p)
}
