package api

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/clustervision/luna/inventory"
)

// Exported contains generated files for other servers, such as BIND.
type Exported struct {
	Files   []ExportedFile `json:"files"`
	Notices []string       `json:"notices" doc:"notices for the administrator, one text for each"`
}

// ExportedFile is a generated file.
type ExportedFile struct {
	Path    string `json:"path" doc:"absolute path on a head, or the name of the file"`
	Content string `json:"content"`
	Changed bool   `json:"changed,omitempty" doc:"before the request, the file on the head was missing or out of date; the serial number of a zone does not count"`
}

// KnownHosts are the SSH host keys of nodes.
type KnownHosts struct {
	Text    string   `json:"text" doc:"lines of a known_hosts file"`
	Without []string `json:"without" doc:"nodes with the SSH host keys of their osimage: Luna does not have these keys"`
}

// ExportJSON is Export without decoding. The result also has the fields that only the release of the head knows.
func (c *Client) ExportJSON(ctx context.Context, secrets bool) (json.RawMessage, error) {
	return fetch[json.RawMessage](ctx, c, "GET", fmt.Sprintf("/v1/document?secrets=%t", secrets), nil)
}

// exportedDocument is a document in the answer of a head, which can be newer than the client.
type exportedDocument struct{ inventory.Document }

func (d *exportedDocument) UnmarshalJSON(b []byte) (err error) {
	d.Document, err = inventory.ReadExport(b)
	return err
}

func fetchDocument(ctx context.Context, c *Client, query string) (inventory.Document, error) {
	d, err := fetch[exportedDocument](ctx, c, "GET", "/v1/document?"+query, nil)
	return d.Document, err
}
