package server

import (
	"io"
	"net/http"
	"strings"

	"github.com/clustervision/luna/api"
)

// limitRequest limits the JSON in the body of a request. role is the role of the caller.
func limitRequest(r *http.Request, role api.Role) {
	isJSON := r.URL.Path != api.PathRestore && !strings.HasPrefix(r.URL.Path, api.PathUploads)
	if !isJSON || role == api.RoleHead && strings.HasPrefix(r.URL.Path, api.PathCommands) { // the sending head has already checked a command
		return
	}
	r.Body = struct {
		io.Reader
		io.Closer
	}{api.LimitRequest(r.URL.Path, r.Body), r.Body}
}
