package server

import (
	"context"
	"encoding/json"
	"reflect"
	"slices"

	"github.com/danielgtaylor/huma/v2"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
)

// clusterInput contains some settings of the cluster.
type clusterInput struct {
	RawBody json.RawMessage `contentType:"application/json"`
}

func (s *Server) clusterRoutes() {
	on(s, api.RoleReader, "GET", "/v1/cluster", "Show the cluster", func(context.Context, *none) (api.Cluster, error) {
		return clusterOf(s.Mesh.View())
	})
	on(s, api.RoleAdmin, "PATCH", "/v1/cluster", "Change the cluster", func(ctx context.Context, in *clusterInput) (*api.Written, error) {
		p, err := readPatch[inventory.ClusterSettings]("cluster", "general", in.RawBody)
		if err != nil {
			return nil, err
		}
		return s.write(ctx, inventory.Apply{Document: inventory.Document{Luna: inventory.DocumentVersion, Cluster: &p}, Mode: inventory.ModeChange})
	})
	describeBody[inventory.ClusterSettings](s, "/v1/cluster")
	on(s, api.RoleAdmin, "DELETE", "/v1/cluster", "Delete the cluster; the heads stay connected", func(ctx context.Context, in *struct {
		Force bool `query:"force" doc:"also delete all objects"`
	},
	) (*api.Written, error) {
		return s.write(ctx, inventory.DeleteCluster{Force: in.Force})
	})
	on(s, api.RoleAdmin, "POST", "/v1/rename", "Rename an object", func(ctx context.Context, in *body[inventory.Rename]) (*api.Written, error) {
		return s.write(ctx, in.Body)
	})
	on(s, api.RoleReader, "GET", "/v1/ca", "Show the CA certificates of the cluster in PEM", func(context.Context, *none) (string, error) {
		cluster, ok := s.Mesh.View().Cluster()
		if !ok {
			return "", inventory.NotFound("cluster", "general")
		}
		certificates := cluster.Secrets.CACert
		for _, keys := range cluster.Secrets.Trust.Accepted() {
			certificates += keys.CACert
		}
		return certificates, nil
	})
}

func (s *Server) credentialRoutes() {
	on(s, api.RoleAdmin, "GET", "/v1/credentials", "List the credentials that are accepted", func(context.Context, *none) ([]api.Credential, error) {
		return collect(s.Mesh.View().Credentials(), credentialOf), nil
	})
	on(s, api.RoleLocal, "POST", "/v1/credentials/{name}", "Issue a credential", func(ctx context.Context, in *struct {
		Name string `path:"name"`
		api.CredentialRequest
	},
	) (string, error) {
		return s.Authority.IssueCredential(ctx, caller(ctx).Asker(), in.Name, in.CredentialRequest)
	})
	on(s, api.RoleLocal, "DELETE", "/v1/credentials/{name}", "Revoke all credentials of a name", func(ctx context.Context, in *named) (*api.Written, error) {
		return s.write(ctx, inventory.RevokeCredential{Name: in.Name})
	})
}

// named is an input with only a name in the path.
type named struct {
	Name string `path:"name"`
}

// selection is an input with a selection of nodes in the path.
type selection struct {
	Name string `path:"name" doc:"name, hostlist such as node[001-003,007], @tag or %group"`
}

// change is an input with a name in the path and a body.
type change[T any] struct {
	Name string `path:"name"`
	Body T
}

// SecretsQuery is an input with an option for secrets.
type SecretsQuery struct {
	Secrets bool `query:"secrets" doc:"include passwords, SNMP communities, secret files and scripts; needs the role admin"`
}

// namedSecrets is SecretsQuery for one object.
type namedSecrets struct {
	Name string `path:"name"`
	SecretsQuery
}

// EditQuery contains the options of a change of objects.
type EditQuery struct {
	Increment bool `query:"increment" doc:"the address is for the first object, and each further object gets the next address"`
	Force     bool `query:"force" doc:"for reservedips-: take the address from a node; the node gets the lowest free address"`
}

// edit is an input with the names of objects and some of their fields.
type edit struct {
	Name string `path:"name" doc:"name, or a hostlist such as node[001-003,007]. Existing nodes can also be selected by tag or group: @TAG, %GROUP"`
	EditQuery
	RawBody json.RawMessage `contentType:"application/json"`
}

// readPatch reads some fields of an object.
func readPatch[T any](object, name string, b json.RawMessage) (p inventory.Patch[T], err error) {
	if err := p.UnmarshalJSON(b); err != nil {
		return p, inventory.Errorf(inventory.KindInvalid, object, name, "%v", err)
	}
	return p, nil
}

// describeBody adds the fields of an object to the OpenAPI description of the requests on a path. The library
// cannot derive the fields, because the handlers read raw JSON.
func describeBody[T any](s *Server, path string) {
	o := s.api.OpenAPI()
	for _, op := range []*huma.Operation{o.Paths[path].Post, o.Paths[path].Patch} {
		if op != nil && op.RequestBody != nil {
			op.RequestBody.Content["application/json"].Schema = o.Components.Schemas.Schema(reflect.TypeFor[T](), true, "")
		}
	}
}

// readObjects registers the read operations for a type of objects. S is the type in the state, and W is the type in
// answers.
func readObjects[S, W any](s *Server, object string, render func(*inventory.Inventory, *S) W) {
	path := "/v1/" + inventory.SectionOf(object)
	show := func(ctx context.Context, o any, secrets bool) W {
		w := render(s.Mesh.View(), o.(*S))
		if !reveal(ctx, secrets) {
			inventory.Hide(&w)
		}
		return w
	}
	on(s, api.RoleReader, "GET", path, "List "+inventory.SectionOf(object), func(ctx context.Context, in *SecretsQuery) ([]W, error) {
		return collect(s.Mesh.View().All(object), func(o any) W { return show(ctx, o, in.Secrets) }), nil
	})
	on(s, api.RoleReader, "GET", path+"/{name}", "Show one "+object, func(ctx context.Context, in *namedSecrets) (W, error) {
		o := s.Mesh.View().Named(object, in.Name)
		if o == nil {
			return *new(W), inventory.NotFound(object, in.Name)
		}
		return show(ctx, o, in.Secrets), nil
	})
}

// writeObjects registers the operations to add, change and delete objects of a type. An operation changes either
// all named objects or no object. T is the type in documents. Callers with a lower role than admin can change only
// the listed fields.
func writeObjects[T any](s *Server, object string, role api.Role, fields ...string) {
	section := inventory.SectionOf(object)
	path := "/v1/" + section + "/{name}"
	existing := func(ctx context.Context, names string) ([]string, error) {
		if object == "node" {
			return s.Mesh.View().SelectNodes(names)
		}
		return inventory.ExpandNames(object, names)
	}
	on(s, api.RoleAdmin, "POST", path, "Add "+section, func(ctx context.Context, in *edit) (*api.Written, error) {
		names, err := inventory.ExpandNames(object, in.Name)
		if err != nil {
			return nil, err
		}
		p, err := readPatch[T](object, in.Name, in.RawBody)
		if err != nil {
			return nil, err
		}
		return apply(ctx, s, names, p, in.EditQuery, inventory.ModeAdd)
	})
	on(s, role, "PATCH", path, "Change "+section, func(ctx context.Context, in *edit) (*api.Written, error) {
		p, err := readPatch[T](object, in.Name, in.RawBody)
		if err != nil {
			return nil, err
		}
		if c := caller(ctx); c.Role < api.RoleAdmin && slices.ContainsFunc(p.Names(), func(name string) bool { return !slices.Contains(fields, name) }) {
			return nil, denied(c, api.RoleAdmin)
		}
		names, err := existing(ctx, in.Name)
		if err != nil {
			return nil, err
		}
		return apply(ctx, s, names, p, in.EditQuery, inventory.ModeChange)
	})
	describeBody[T](s, path)
	on(s, api.RoleAdmin, "DELETE", path, "Delete "+section, func(ctx context.Context, in *named) (*api.Written, error) {
		names, err := existing(ctx, in.Name)
		if err != nil {
			return nil, err
		}
		return apply(ctx, s, names, inventory.Patch[T]{}, EditQuery{}, inventory.ModeDelete)
	})
}

func (s *Server) objectRoutes() {
	readObjects(s, "network", networkOf)
	writeObjects[inventory.NetworkSettings](s, "network", api.RoleAdmin)
	readObjects(s, "osimage", osimageOf)
	writeObjects[inventory.OSImageSettings](s, "osimage", api.RoleAdmin)
	readObjects(s, "bmcsetup", bmcsetupOf)
	writeObjects[inventory.BMCSettings](s, "bmcsetup", api.RoleAdmin)
	readObjects(s, "group", groupOf)
	writeObjects[inventory.GroupSpec](s, "group", api.RoleAdmin)
	readObjects(s, "switch", switchOf)
	writeObjects[inventory.SwitchSpec](s, "switch", api.RoleAdmin)
	readObjects(s, "otherdev", otherdevOf)
	writeObjects[inventory.OtherDevSpec](s, "otherdev", api.RoleAdmin)
	writeObjects[inventory.NodeSpec](s, "node", api.RoleOperator, "localboot", "service", "maintenance")
	on(s, api.RoleReader, "GET", "/v1/osimages/{name}/kernels", "List the kernels in an image directory on this head", func(_ context.Context, in *named) ([]string, error) {
		return s.Preparer.Kernels(in.Name)
	})
}
