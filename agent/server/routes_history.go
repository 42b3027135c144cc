package server

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/inventory/e94f7f4"
)

func entryOf(e *inventory.Entry) api.Entry {
	return api.Entry{
		ID: e.ID, At: e.At, By: e.By, From: e.From, Verb: e.Verb, Objects: e.Objects,
		UndoneBy: e.UndoneBy, Forgotten: e.Forgotten, Automatic: e.Automatic,
	}
}

// numbered is an input with only the number of a log entry in the path.
type numbered struct {
	ID uint64 `path:"id"`
}

func (s *Server) historyRoutes() {
	on(s, api.RoleReader, "GET", "/v1/log", "List the changes of the inventory, the newest first", func(ctx context.Context, in *struct {
		Object string `query:"object" doc:"type of the changed objects; all types by default"`
		Name   string `query:"name" doc:"name of the changed object; all objects by default"`
		Limit  int    `query:"limit" default:"100" doc:"maximum number of entries; 0 for all"`
		Check  bool   `query:"check_undo" doc:"set undoable; a request checks entries for one second, and the next request continues"`
	},
	) ([]api.Entry, error) {
		out := []api.Entry{}
		for e := range s.Mesh.View().Entries() {
			if in.Limit > 0 && len(out) == in.Limit {
				break
			}
			if e.Touches(in.Object, in.Name) {
				out = append(out, entryOf(e))
			}
		}
		if in.Check {
			s.undos.mark(ctx, s, out)
		}
		return out, nil
	})
	on(s, api.RoleAdmin, "GET", "/v1/log/{id}", "Show a change with the old and new values", func(ctx context.Context, in *struct {
		ID      uint64 `path:"id"`
		Secrets bool   `query:"secrets" doc:"include the passwords"`
	},
	) (api.Entry, error) {
		inv := s.Mesh.View()
		e, ok := inv.Entry(in.ID)
		if !ok {
			return api.Entry{}, inventory.Errorf(inventory.KindNotFound, "log", strconv.FormatUint(in.ID, 10), "there is no entry %d in the log: luna log lists them", in.ID)
		}
		out := entryOf(e)
		out.Changes = changesOf(ctx, inv, inv, e.Changes, in.Secrets)
		if !in.Secrets {
			maskLaterSecrets(inv, e, out.Changes)
		}
		return out, nil
	})
	on(s, api.RoleAdmin, "POST", "/v1/log/{id}/undo", "Revert a change", func(ctx context.Context, in *numbered) (*api.Written, error) {
		return s.write(ctx, inventory.UndoChange{Entry: in.ID})
	})
}

func (s *Server) documentRoutes() {
	on(s, api.RoleAdmin, "GET", "/v1/document", "Export the inventory or one object", func(ctx context.Context, in *struct {
		SecretsQuery
		Object string `query:"object" doc:"type of the object"`
		Name   string `query:"name" doc:"name of the object"`
	},
	) (inventory.Document, error) {
		inv := s.Mesh.View()
		if c, ok := inv.Cluster(); !ok || c.Deleted {
			return inventory.Document{}, inventory.NotFound("cluster", "general")
		}
		var d inventory.Document
		if in.Object == "" {
			d = inventory.DocumentOf(inv)
		} else {
			d = inventory.DocumentWith(inv, in.Object, in.Name)
		}
		reveal(ctx, true) // the document contains scripts, even without secrets=true
		if !in.Secrets {
			d.Mask()
		}
		if in.Object != "" && !d.Only(in.Object, in.Name) {
			return inventory.Document{}, inventory.NotFound(in.Object, in.Name)
		}
		return d, nil
	})
	on(s, api.RoleAdmin, "POST", "/v1/document", "Apply a document; if one change is refused, nothing is changed", func(ctx context.Context, in *struct {
		Mode    string          `query:"mode" enum:",replace,prune,add,change,delete,absent" doc:"empty: add new objects and change existing objects; replace: also delete the interfaces and connections of the groups and otherdevs in the document, if missing in the document; prune: also delete all objects missing in the document; add: no object may exist before; change: every object must exist before; delete: delete the objects, and every object must exist before; absent: delete the objects, and ignore missing objects"`
		RawBody json.RawMessage `contentType:"application/json"`
	},
	) (*api.Written, error) {
		mode := inventory.Mode(in.Mode)
		var d inventory.Document
		if err := readDocument(e94f7f4.Document(in.RawBody), &d); err != nil {
			return nil, err
		}
		s.keepUnknown(ctx, &d, mode)
		return s.write(ctx, inventory.Apply{Document: d, Mode: mode})
	})
	describeBody[inventory.Document](s, "/v1/document")
}

// readDocument decodes a document, and returns an error for an unknown field.
func readDocument(b []byte, d *inventory.Document) error {
	dec := json.NewDecoder(bytes.NewReader(b))
	dec.DisallowUnknownFields()
	err := dec.Decode(d)
	if err == nil && dec.More() {
		err = errors.New("unexpected data follows the JSON value")
	}
	if errors.Is(err, io.EOF) {
		err = errors.New("it is empty")
	}
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok { // the text of the library names Go types
		err = fmt.Errorf("%s cannot be a JSON %s", cmp.Or(wrong.Field, "a document"), wrong.Value)
	}
	if _, known := errors.AsType[*inventory.Error](err); err == nil || known {
		return err
	}
	return inventory.Errorf(inventory.KindInvalid, "document", "", "the input cannot be read: %s", strings.TrimPrefix(err.Error(), "json: "))
}
