package api

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/clustervision/luna/inventory"
)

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
