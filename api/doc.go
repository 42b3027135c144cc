// Package api defines the HTTP API of a head: the types, the errors and a client ([Client]). Package agent/server has the routes.
// Administrators, programs and heads use the API over TLS, or over the local Unix socket.
//
// Objects are resources: GET /v1/nodes/node001. A name in a path can be a hostlist, as in node[001-003], where
// Luna 1.2 accepted a hostlist. Every error is an [inventory.Error] in JSON. The HTTP status depends on the kind of
// the error: see [StatusOf].
package api
