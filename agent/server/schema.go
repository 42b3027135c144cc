package server

import (
	"encoding/json"
	"reflect"

	"github.com/danielgtaylor/huma/v2"

	"github.com/clustervision/luna/inventory"
)

// about is the introduction of the OpenAPI description.
const about = `The API of the heads. Every head has the same API and accepts all requests.

Two connections are possible. Root on a head can use plain HTTP over the Unix socket
/run/luna/luna.sock. All users with a credential (luna credential add NAME --role ROLE) can
use HTTPS on port 7051, with the credential as the TLS client certificate. The
description of each operation names the lowest sufficient role: reader, operator,
admin, or root on the head.

    curl --unix-socket /run/luna/luna.sock http://luna/v1/nodes/node001
    curl --cacert admin.pem --cert admin.pem https://HEAD:7051/v1/nodes/node001

The API validates changes like the command luna. If one part of a change is refused,
nothing is changed. A change is answered after the answering head has applied the
change. With dry_run=true, the answer contains only the expected changes.

An error is a JSON object with kind and message. The HTTP status depends on the kind:
400 invalid, 403 denied, 404 not-found, 409 exists, in-use or refused, 503
unavailable, 504 unknown (the change may have been made).`

// describe returns the general part of the OpenAPI description.
func describe(version string) huma.Config {
	c := huma.DefaultConfig("Luna", version)
	c.DocsPath, c.SchemasPath = "", ""
	c.OpenAPIPath = "/v1/openapi"
	c.CreateHooks = nil // no field $schema in answers
	// The library's format refuses a repeated key, which all releases accept.
	format := huma.Format{Marshal: huma.DefaultJSONFormat.Marshal, Unmarshal: json.Unmarshal}
	c.Formats = map[string]huma.Format{"application/json": format, "json": format}
	c.Info.Description = about
	c.Info.License = &huma.License{Name: "Apache-2.0", Identifier: "Apache-2.0"}
	describeTypes(c.Components.Schemas)
	c.Components.SecuritySchemes = map[string]*huma.SecurityScheme{
		"credential": {Type: "mutualTLS", Description: "a credential of the cluster"},
	}
	c.Security = []map[string][]string{{"credential": {}}}
	return c
}

// describeTypes registers the types with a custom JSON encoding.
func describeTypes(r huma.Registry) {
	describePatch[inventory.ClusterSettings](r)
	describePatch[inventory.NetworkSettings](r)
	describePatch[inventory.OSImageSettings](r)
	describePatch[inventory.BMCSettings](r)
	describePatch[inventory.GroupSpec](r)
	describePatch[inventory.InterfaceSpec](r)
	describePatch[inventory.SwitchSpec](r)
	describePatch[inventory.OtherDevSpec](r)
	describePatch[inventory.NodeSpec](r)
	describePatch[inventory.AccountSettings](r)
	describePatch[inventory.FileSettings](r)
	r.RegisterTypeAlias(reflect.TypeFor[inventory.AddrRanges](), reflect.TypeFor[*string]())
}

func describePatch[T any](r huma.Registry) {
	r.RegisterTypeAlias(reflect.TypeFor[inventory.Patch[T]](), reflect.TypeFor[T]())
	r.RegisterTypeAlias(reflect.TypeFor[inventory.Objects[T]](), reflect.TypeFor[map[string]T]())
}
