// Package oldclient lets clients of earlier releases work with the documents of this release.
//
// Each client has a format. An export has only the fields that the client can decode. A document of the client changes no later
// field and no later type of objects, unless the document names them. Other answers need no filter, because all released clients
// ignore unknown fields outside of documents.
package oldclient

import (
	"context"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/clustervision/luna/inventory"
)

// Header is the request header in which a client states its newest format. Such a client must ignore unknown fields in answers.
const Header = "Luna-Format"

// The formats of the releases whose clients do not send Header.
const (
	format033978d = 1
	format0b8a2b7 = 8
)

// goAgent begins the User-Agent of Go programs.
const goAgent = "Go-http-client/"

// client describes what the sender of a request knows.
type client struct {
	format     int  // the client knows all fields up to this format
	valuesUpTo int  // the client also keeps later fields up to this format, if they have a value
	strict     bool // an unknown field in an export is an error for the client
	connection *connection
}

// connection has what a head has learned from the earlier requests on a connection.
type connection struct {
	first  sync.Once
	probed bool                  // the first request was for the status of the head
	group  atomic.Pointer[group] // the last group that was exported alone
}

type (
	connectionKey struct{}
	clientKey     struct{}
)

// WithConnection returns the context of a new connection.
func WithConnection(ctx context.Context) context.Context {
	return context.WithValue(ctx, connectionKey{}, new(connection))
}

// Predates reports whether the client of a request is a Go program from before a format.
func Predates(ctx context.Context, format int) bool {
	c, isOld := ctx.Value(clientKey{}).(client)
	return isOld && c.strict && c.format < format
}

// Lacks reports whether the client of a request has not stated that it knows a format.
func Lacks(ctx context.Context, format int) bool {
	c, isOld := ctx.Value(clientKey{}).(client)
	return isOld && c.format < format
}

// identify returns the client of a request. Clients without Header differ in these points:
//   - Only Go programs decode an export strictly.
//   - The program luna turns compression off, unlike the default of Go.
//   - The luna of 0b8a2b7 begins with a request for /v1/head.
func identify(r *http.Request) (client, error) {
	conn, ok := r.Context().Value(connectionKey{}).(*connection)
	if !ok {
		conn = new(connection)
	}
	conn.first.Do(func() { conn.probed = r.URL.Path == "/v1/head" })
	switch stated := r.Header.Get(Header); {
	case stated != "":
		format, err := strconv.Atoi(stated)
		if err != nil || format < 1 {
			return client{}, inventory.Errorf(inventory.KindInvalid, "", "", "the header %s is %.20q: write the number of a format, such as %d", Header, stated, inventory.FormatVersion)
		}
		return client{format: format, valuesUpTo: format, connection: conn}, nil
	case !strings.HasPrefix(r.UserAgent(), goAgent):
		return client{format: format0b8a2b7, valuesUpTo: inventory.FormatVersion, connection: conn}, nil
	case r.Header.Get("Accept-Encoding") != "": // the api.Client of either release
		return client{format: format033978d, valuesUpTo: format0b8a2b7, strict: true, connection: conn}, nil
	case conn.probed && isWholeExport(r): // luna export prints the answer without decoding it
		return client{format: format0b8a2b7, valuesUpTo: inventory.FormatVersion, strict: true, connection: conn}, nil
	case conn.probed:
		return client{format: format0b8a2b7, valuesUpTo: format0b8a2b7, strict: true, connection: conn}, nil
	}
	return client{format: format033978d, valuesUpTo: format033978d, strict: true, connection: conn}, nil
}

const documentPath = "/v1/document"

func isExport(r *http.Request) bool { return r.Method == http.MethodGet && r.URL.Path == documentPath }

func isWholeExport(r *http.Request) bool { return isExport(r) && r.URL.Query().Get("object") == "" }
