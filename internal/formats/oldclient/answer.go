package oldclient

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"github.com/clustervision/luna/inventory"
)

// staleHeader is api.StaleHeader. It is the only text beside an export that the released clients print.
const staleHeader = "Luna-Stale"

// Serve passes a request to h, and adapts the answer to the client. After an error, the caller must write the answer.
func Serve(h http.Handler, w http.ResponseWriter, r *http.Request) error {
	c, err := identify(r)
	if err != nil {
		return err
	}
	if c.format >= inventory.FormatVersion {
		h.ServeHTTP(w, r)
		return nil
	}
	r = r.WithContext(context.WithValue(r.Context(), clientKey{}, c))
	keepsAll := !c.strict && c.valuesUpTo == inventory.FormatVersion
	isNetwork := r.Method == http.MethodGet && strings.HasPrefix(r.URL.Path, "/v1/networks/") // luna group change reads it between two exports
	if keepsAll || r.URL.Path != documentPath && !isNetwork {
		h.ServeHTTP(w, r)
		return nil
	}
	a := &answer{ResponseWriter: w, status: http.StatusOK}
	h.ServeHTTP(a, r)
	body := bytes.TrimSpace(a.body.Bytes())
	if c.strict && isExport(r) && a.status == http.StatusOK {
		var lost string
		body, lost, err = inventory.FilterExport(body, c.format, c.valuesUpTo)
		if err != nil {
			return fmt.Errorf("convert the export to format %d: %w", c.format, err)
		}
		if lost != "" && isWholeExport(r) {
			AddStale(w, "this client is older than the heads, so its exports lack newer values such as '"+lost+"': upgrade the client before you rebuild a cluster from an export")
		}
	}
	// The next request must use the same connection. A client keeps it only if the answer has a length, and ends with the JSON value.
	w.Header().Set("Content-Length", strconv.Itoa(len(body)))
	w.WriteHeader(a.status)
	_, _ = w.Write(body) // fails if the client is gone
	return nil
}

// AddStale adds a text to api.StaleHeader. Clients read only the first value of the header.
func AddStale(w http.ResponseWriter, text string) {
	earlier := w.Header().Get(staleHeader)
	if strings.Contains(earlier, text) {
		return // a request can make several changes
	}
	if earlier != "" {
		text = earlier + "; " + text
	}
	w.Header().Set(staleHeader, text)
}

// answer keeps an answer in memory.
type answer struct {
	http.ResponseWriter
	status int
	body   bytes.Buffer
}

func (a *answer) WriteHeader(status int)      { a.status = status }
func (a *answer) Write(b []byte) (int, error) { return a.body.Write(b) }
